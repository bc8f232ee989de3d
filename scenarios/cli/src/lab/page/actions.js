// The buttons that break what is selected, at the present time.

import { find } from "run/dom.js";
import { contains } from "run/picture.js";

/** The time moves on by this after a step, so that the picture shows its effect. */
export const AFTER_STEP_US = 100_000;

/** @type {Record<string, Fault>} */
const FAULT_KEYS = { k: "kill", s: "stall", c: "cut" };

/**
 * @typedef {object} Bench
 * @property {import("./server.js").Server} server
 * @property {import("run/run.js").RunView} view
 * @property {() => number} atMs The present time in the drill.
 * @property {() => string[]} namedHosts
 */

/** @param {Bench} bench */
export function mountActions(bench) {
  for (const fault of /** @type {const} */ (["kill", "stall", "cut", "start"])) {
    find(fault, HTMLButtonElement).addEventListener("click", () => cause(bench, fault));
  }
  find("lasts", HTMLSelectElement).addEventListener("change", () => showTarget(bench));
  find("picture", HTMLElement).addEventListener("keydown", (event) => {
    const fault = FAULT_KEYS[event.key];
    if (fault && !event.ctrlKey && !event.metaKey && !event.altKey) find(fault, HTMLButtonElement).click();
  });
  showTarget(bench);
}

/** @param {Bench} bench */
export function showTarget(bench) {
  const { nodes } = bench.view.picture.selected;
  const targets = selectors(bench);
  const hint = "Select a node or a zone; Shift adds more. Or draw a box for a partition.";
  find("target", HTMLElement).textContent = targets.length ? targets.join(", ") : hint;
  find("target", HTMLElement).className = targets.length ? "chosen" : "note";
  for (const id of ["kill", "start"]) find(id, HTMLButtonElement).disabled = !nodes.length;
  find("stall", HTMLButtonElement).disabled = !nodes.length || lastsMs() === null;
  find("cut", HTMLButtonElement).disabled = !targets.length;
}

/**
 * @param {Bench} bench
 * @param {Fault} fault
 */
export async function cause(bench, fault) {
  const { picture, player } = bench.view;
  const isOfNetwork = fault === "cut" || fault === "partition";
  const clients = picture.moments?.clients.map((client) => client.name) ?? [];
  const targets = selectors(bench).filter((target) => isOfNetwork || !clients.includes(target));
  player.pause();
  const worked = await bench.server.send({
    request: "edit",
    edit: { kind: "fault", fault, targets, atMs: bench.atMs(), lastsMs: lastsMs() },
  });
  if (!worked) return;
  // The button is about to be disabled, and would drop the focus.
  const hadFocus = document.activeElement instanceof HTMLButtonElement && document.activeElement.closest(".actions");
  picture.select({ nodes: [], clients: [] });
  if (hadFocus) find("play", HTMLButtonElement).focus();
  player.go(player.us + AFTER_STEP_US);
}

function lastsMs() {
  const { value } = find("lasts", HTMLSelectElement);
  return value ? Number(value) : null;
}

/**
 * A whole zone or host gets its own name, so that the drill says what the user meant.
 * @param {Bench} bench
 */
function selectors(bench) {
  const { moments, selected } = bench.view.picture;
  if (!moments) return [];
  /** @type {<T>(all: T[], isIn: (one: T) => boolean) => number[]} */
  const within = (all, isIn) => all.flatMap((one, index) => (isIn(one) ? [index] : []));
  const zones = moments.zones.map((name, zone) => ({
    selector: `zone:${name}`,
    nodes: within(moments.nodes, (node) => node.zone === zone),
    clients: within(moments.clients, (client) => client.zone === zone),
  }));
  const hosts = [...new Set(bench.namedHosts())].map((name) => ({
    selector: `host:${name}`,
    nodes: within(moments.nodes, (node) => node.host === name),
    clients: [],
  }));
  let { nodes, clients } = selected;
  const groups = [];
  for (const group of [...zones, ...hosts]) {
    if (group.nodes.length + group.clients.length < 2 || !contains({ nodes, clients }, group)) continue;
    groups.push(group.selector);
    nodes = nodes.filter((node) => !group.nodes.includes(node));
    clients = clients.filter((client) => !group.clients.some((member) => member === client));
  }
  return [...groups, ...nodes.map((node) => moments.nodes[node].name), ...clients.map((client) => moments.clients[client].name)];
}
