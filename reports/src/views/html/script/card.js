// The card of a node: as the node sees itself, or as an observer sees it.

import { counted, element } from "./dom.js";

/** A longer gauge is scaled down. */
const MOST_BOXES = 10;

/** A card shows the first note of each of these lists: its state, what goes on, and its data. Its title has all. */
const SHOWN_TOPICS = [
  ["down", "paused", "cut-off", "fault", "links", "pod", "believed-down"],
  ["candidate", "voter", "failed", "suspected", "wait", "sync", "slots"],
  ["doomed", "writes", "lost"],
];

/**
 * @typedef {object} Card
 * @property {string} kind
 * @property {string} role
 * @property {string} detail
 * @property {string[]} more Only for its title.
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
 * @param {string} address The one with which it began.
 * @returns {Card}
 */
export function cardOf(moments, moment, node, observer, address) {
  const { master, mark, epoch, slots } = moment.belief(observer ?? node, node);
  /** @type {Card} */
  const card = {
    kind: master === null ? (slots ? "master" : "empty") : "replica",
    role: master === null ? (slots ? "master" : "master without slots") : `replica of ${moments.nodes[master] ?? "an unknown node"}`,
    detail: moment.notes[node].find(({ topic }) => topic === "address")?.words ?? address,
    more: master === null ? [`epoch ${epoch}`, slots && `slots ${slots}`] : [],
    notes: [],
    master,
  };
  if (observer === null || observer === node) {
    addOwnState(card, moments, moment, node);
    const others = observer === null ? ["address"] : ["address", "failed", "suspected", "wait"];
    card.notes.push(...moment.notes[node].filter(({ topic }) => !others.includes(topic)));
  } else if (mark === "unknown") {
    return { kind: "stranger", role: "not in its table", detail: "", more: [], notes: [], master: null };
  } else if (mark !== "none") {
    card.notes.push(plainNote(mark, mark === "failed" ? "FAIL" : "PFAIL"));
  }
  if (observer !== null && master === null && slots) card.detail = `${shortened(slots)}, epoch ${epoch}`;
  if (observer === node && card.notes.some(({ topic }) => topic === "refuses")) card.notes.push(plainNote("believed-down", "cluster_state:fail"));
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
  if (card.master !== null && moment.notes[node].every(({ topic }) => topic !== "sync")) card.more.push(isInSync ? "link up" : "link down");
  if (moment.isCutOff[node]) card.notes.push(plainNote("cut-off", "cut off from the majority"));
  if (!isOk) card.notes.push(plainNote("refuses", "CLUSTERDOWN"));
  const election = moment.candidates.get(node);
  if (election) card.notes.push({ topic: "candidate", words: `${counted(election.done, "vote")}, ${election.of} needed`, ...election });
  const vote = moment.votes.findLast(({ voter }) => voter === node);
  if (vote) card.notes.push(plainNote("voter", `${vote.isGranted ? "voted for" : "refused"} ${moments.nodes[vote.candidate] ?? "an unknown node"}`));
}

/** @param {string} slots */
function shortened(slots) {
  const ranges = slots.split(", ");
  return ranges.length > 2 ? `${ranges[0]} and ${ranges.length - 1} more` : slots;
}

/**
 * @param {HTMLElement} button
 * @param {string} name
 * @param {Card} card
 */
export function fillCard(button, name, { kind, role, detail, more, notes }) {
  const title = [name, role, detail, ...more, ...notes.map((note) => (note.runs ? "the others wait for cluster-node-timeout" : note.words))];
  const version = JSON.stringify([title, notes]);
  if (button.dataset.version === version) return;
  button.dataset.version = version;
  button.className = ["node", kind, ...notes.map((note) => `is-${note.topic}`)].join(" ");
  button.title = title.filter(Boolean).join("; ");
  const shown = SHOWN_TOPICS.flatMap((topics) => topics.flatMap((topic) => notes.filter((note) => note.topic === topic)).slice(0, 1));
  button.replaceChildren(
    element("span", "head", element("b", "", name), " ", element("span", "role", role)),
    " ",
    element("span", "detail", detail),
    ...shown.flatMap((note) => [" ", element("span", `sign of-${note.topic}`, element("span", "", note.words), gauge(note))]),
  );
}

/** @param {Note} note */
function gauge({ topic, done, of, runs }) {
  if (runs || topic === "doomed" || topic === "writes") {
    const filled = element("i", "");
    filled.style.width = `${(100 * done) / (of || 1)}%`;
    return element("span", "meter", filled);
  }
  const length = Math.min(of, MOST_BOXES);
  return of ? element("span", "gauge", ...Array.from({ length }, (_, index) => element("i", (index + 1) * of <= done * length ? "done" : ""))) : "";
}

/**
 * Lets the node-timeout run down. This is all of a card that changes with each frame.
 * @param {HTMLElement} button
 * @param {Note} note
 * @param {number} us
 */
export function showWait(button, { runs, words }, us) {
  const [text, filled] = [button.querySelector(".of-wait > span"), button.querySelector(".of-wait i")];
  if (!runs || !text || !(filled instanceof HTMLElement)) return;
  const [from, to] = runs;
  const leftUs = Math.max(to - us, 0);
  const now = leftUs ? `node-timeout: ${(Math.ceil(leftUs / 1e5) / 10).toFixed(1)} s left` : words;
  if (text.textContent !== now) text.textContent = now;
  filled.style.width = `${(100 * leftUs) / (to - from)}%`;
}
