// What the card of a node says: as the node sees itself, or as an observer sees it.

import { counted } from "./dom.js";

/**
 * @typedef {object} Card
 * @property {string[]} classes
 * @property {string} role
 * @property {string} detail
 * @property {string[]} notes The most important first.
 * @property {number | null} master
 */

/**
 * @param {Moments} moments
 * @param {Moment} moment
 * @param {number} node
 * @param {number | null} observer
 * @returns {Card}
 */
export function cardOf(moments, moment, node, observer) {
  const belief = moment.belief(observer ?? node, node);
  if (belief.mark === "unknown" && observer !== null && observer !== node) {
    return { classes: ["stranger"], role: "not in its table", detail: "", notes: [], master: null };
  }
  const isMaster = belief.master === null;
  const card = {
    classes: [isMaster ? (belief.slots ? "master" : "empty") : "replica"],
    role: belief.master === null ? `master, epoch ${belief.epoch}` : `replica of ${moments.nodes[belief.master].name}`,
    detail: belief.slots || (isMaster ? "no slots" : ""),
    notes: /** @type {string[]} */ ([]),
    master: belief.master,
  };
  if (observer === null && moment.isCutOff[node]) {
    card.classes.push("cut-off");
    card.notes.push("cut off");
  }
  if (observer === null || observer === node) addOwnState(card, moment, node);
  if (observer === null) addMarksOfOthers(card, moment, node);
  else if (belief.mark === "failed" || belief.mark === "suspected") {
    card.classes.push(belief.mark);
    card.notes.push(belief.mark === "failed" ? "FAIL" : "PFAIL");
  }
  return card;
}

/**
 * @param {Card} card
 * @param {Moment} moment
 * @param {number} node
 */
function addOwnState(card, moment, node) {
  const { process, isOk, isInSync } = moment.states[node];
  if (process !== "running") {
    card.classes.push(process);
    card.notes.push(process);
  }
  if (process === "down") {
    card.role = `was ${card.role}`;
    return;
  }
  if (card.master !== null) card.detail ||= isInSync ? "link up" : "link down";
  const needed = moment.candidates.get(node);
  if (needed !== undefined) {
    const votes = moment.votes.filter((vote) => vote.candidate === node && vote.isGranted);
    card.notes.push(`${votes.length} of ${counted(needed, "vote")}`);
  }
  if (!isOk) {
    card.classes.push("refuses");
    card.notes.push("CLUSTERDOWN");
  }
}

/**
 * Nodes that are cut off suspect all others, so their marks show only in their own views.
 * @param {Card} card
 * @param {Moment} moment
 * @param {number} node
 */
function addMarksOfOthers(card, moment, node) {
  const counts = (/** @type {number} */ other) => moment.states[other].process !== "down" && !moment.isCutOff[other];
  const marks = moment.states.map((_, other) => (counts(other) ? moment.belief(other, node).mark : "none"));
  const failed = marks.filter((mark) => mark === "failed").length;
  const suspected = marks.filter((mark) => mark === "suspected").length;
  if (failed) {
    card.classes.push("failed");
    card.notes.push(`FAIL on ${failed}`);
  } else if (suspected) {
    card.classes.push("suspected");
    card.notes.push(`PFAIL on ${suspected}`);
  }
}
