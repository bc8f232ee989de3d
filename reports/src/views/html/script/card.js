// The card of a node: as the node sees itself, or as an observer sees it.

import { counted, element } from "./dom.js";

/** A longer gauge is scaled down. */
const MOST_BOXES = 20;

/**
 * @typedef {object} Card
 * @property {string} kind
 * @property {string} role
 * @property {string} detail
 * @property {Note[]} notes Their topics are classes of the card too.
 * @property {number | null} master
 */

/** @type {(topic: string, words: string) => Note} */
const plainNote = (topic, words) => ({ topic, words, done: 0, of: 0 });

/**
 * @param {Moments} moments
 * @param {Moment} moment
 * @param {number} node
 * @param {number | null} observer
 * @returns {Card}
 */
export function cardOf(moments, moment, node, observer) {
  const { master, mark, epoch, slots } = moment.belief(observer ?? node, node);
  /** @type {Card} */
  const card = {
    kind: master === null ? (slots ? "master" : "empty") : "replica",
    role: master === null ? `master, epoch ${epoch}` : `replica of ${moments.nodes[master] ?? "an unknown node"}`,
    detail: slots || (master === null ? "no slots" : ""),
    notes: [],
    master,
  };
  if (observer === null || observer === node) {
    addOwnState(card, moments, moment, node);
    card.notes.push(...moment.notes[node].filter(({ topic }) => observer === null || (topic !== "failed" && topic !== "suspected")));
  } else if (mark === "unknown") {
    return { kind: "stranger", role: "not in its table", detail: "", notes: [], master: null };
  } else if (mark !== "none") {
    card.notes.push(plainNote(mark, mark === "failed" ? "FAIL" : "PFAIL"));
  }
  return card;
}

/**
 * @param {Card} card
 * @param {Moments} moments
 * @param {Moment} moment
 * @param {number} node
 */
function addOwnState(card, moments, moment, node) {
  const { process, isOk, isInSync } = moment.states[node];
  if (process !== "running") card.notes.push(plainNote(process, process));
  if (process === "down") {
    card.role = `was ${card.role}`;
    return;
  }
  if (card.master !== null && moment.notes[node].every(({ topic }) => topic !== "sync")) card.detail ||= isInSync ? "link up" : "link down";
  if (moment.isCutOff[node]) card.notes.push(plainNote("cut-off", "reaches no majority"));
  if (!isOk) card.notes.push(plainNote("refuses", "CLUSTERDOWN"));
  const election = moment.candidates.get(node);
  if (election) card.notes.push({ topic: "candidate", words: `${counted(election.done, "vote")}, ${election.of} needed`, ...election });
  const vote = moment.votes.findLast(({ voter }) => voter === node);
  if (vote) card.notes.push(plainNote("voter", `${vote.isGranted ? "voted for" : "refused"} ${moments.nodes[vote.candidate] ?? "an unknown node"}`));
}

/**
 * @param {HTMLElement} button
 * @param {string} name
 * @param {Card} card
 */
export function fillCard(button, name, { kind, role, detail, notes }) {
  const words = [name, role, detail, ...notes.map((note) => note.words)].filter(Boolean).join("; ");
  if (button.title === words) return;
  button.className = ["node", kind, ...notes.map((note) => `is-${note.topic}`)].join(" ");
  button.title = words;
  const ranges = detail.split(", ");
  button.replaceChildren(
    element("span", "head", element("b", "", name), " ", element("span", "role", role)),
    " ",
    element("span", "detail", ranges.length > 2 ? `${ranges[0]} and ${ranges.length - 1} more` : detail),
    ...notes.flatMap((note) => [" ", element("span", `sign of-${note.topic}`, note.words, note.of ? gauge(note) : "")]),
  );
}

/** @param {Note} note */
function gauge({ done, of }) {
  const length = Math.min(of, MOST_BOXES);
  return element("span", "gauge", ...Array.from({ length }, (_, index) => element("i", (index + 1) * of <= done * length ? "done" : "")));
}
