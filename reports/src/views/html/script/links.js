// The lines between the cards: replication, cut links and votes.

import { shape } from "./dom.js";

/** With more lines of one kind, we draw only those of the selected node. */
const MOST_LINES = 12;

/**
 * @typedef {object} Link
 * @property {number} from
 * @property {number} to
 * @property {"replicates" | "lags" | "cut" | "cut one-way" | "vote" | "refusal"} kind
 */

/**
 * @param {Moment} moment
 * @param {(number | null)[]} masters By node, as the cards show them.
 * @param {number | null} observer
 * @returns {Link[]}
 */
export function linksOf(moment, masters, observer) {
  /** @type {Link[]} */
  const replication = [];
  masters.forEach((master, node) => {
    const { process, isInSync } = moment.states[node];
    const knowsLink = observer === null || observer === node;
    if (master === null || (knowsLink && process === "down")) return;
    replication.push({ from: master, to: node, kind: knowsLink && !isInSync ? "lags" : "replicates" });
  });

  const isCut = new Set(moment.cuts.map((pair) => pair.join()));
  /** @type {Link[]} */
  const cuts = [];
  for (const [from, to] of moment.cuts) {
    if (!isCut.has([to, from].join())) cuts.push({ from, to, kind: "cut one-way" });
    else if (from < to) cuts.push({ from, to, kind: "cut" });
  }

  /** @type {Link[]} */
  const votes = moment.votes.map((vote) => ({ from: vote.voter, to: vote.candidate, kind: vote.isGranted ? "vote" : "refusal" }));

  const isOfObserver = (/** @type {Link} */ link) => link.from === observer || link.to === observer;
  return [cuts, replication, votes].flatMap((links) => (links.length <= MOST_LINES ? links : links.filter(isOfObserver)));
}

/**
 * The point at which the line to `toward` leaves a box.
 * @param {DOMRect} box
 * @param {{x: number, y: number}} toward
 */
function edgeOf(box, toward) {
  const x = box.x + box.width / 2;
  const y = box.y + box.height / 2;
  const share = Math.min((box.width / 2 + 3) / Math.abs(toward.x - x), (box.height / 2 + 3) / Math.abs(toward.y - y), 1);
  return { x: x + (toward.x - x) * share, y: y + (toward.y - y) * share };
}

/** Each kind has its own bend, so that two lines between the same nodes do not cover each other. */
const BENDS = { replicates: 0, lags: 0, cut: 0.09, "cut one-way": 0.09, vote: -0.12, refusal: -0.12 };

/**
 * @param {SVGElement} canvas
 * @param {Link[]} links
 * @param {HTMLElement[]} cards
 */
export function drawLinks(canvas, links, cards) {
  const origin = canvas.getBoundingClientRect();
  const paths = links.map(({ from, to, kind }) => {
    const [one, other] = [cards[from].getBoundingClientRect(), cards[to].getBoundingClientRect()];
    const [dx, dy] = [other.x - one.x, other.y - one.y];
    const bend = {
      x: one.x + one.width / 2 + dx / 2 - dy * BENDS[kind],
      y: one.y + one.height / 2 + dy / 2 + dx * BENDS[kind],
    };
    const [start, middle, end] = [edgeOf(one, bend), bend, edgeOf(other, bend)].map(({ x, y }) => `${x - origin.x} ${y - origin.y}`);
    return shape("path", { d: `M${start}Q${middle} ${end}`, class: kind });
  });
  canvas.querySelector(".lines")?.replaceChildren(...paths);
}
