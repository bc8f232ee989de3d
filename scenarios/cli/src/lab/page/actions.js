// The buttons at the selection. They act at the present time.

import { boxAround, find, place } from "run/dom.js";
import { contains } from "run/layout.js";
import { showTab } from "./tabs.js";

/** The time moves on by this after a step, so that the picture shows its effect. */
export const AFTER_STEP_US = 100_000;

/** @type {Record<string, string>} */
const ACTION_KEYS = { k: "kill", s: "stall", c: "cut", h: "heal" };

/** The lengths that a fault can have, besides one that follows the node-timeout. */
const LENGTHS_MS = [2000, 5000, 20_000, 60_000];

/** Time to look at the new master. */
const AFTER_FAILOVER_MS = 5000;

/** The form proposes to move so many. */
const SLOTS_MOVED = 100;

/**
 * @typedef {object} Bench
 * @property {import("./server.js").Server} server
 * @property {import("run/run.js").RunView} view
 * @property {() => number} atMs The present time in the drill.
 * @property {(step: number) => boolean} canResize
 * @property {() => void} onFault The user has caused one.
 */

/** @param {Bench} bench */
export function mountActions(bench) {
  for (const fault of /** @type {const} */ (["kill", "stall", "cut", "start"])) {
    find(fault, HTMLButtonElement).addEventListener("click", () => cause(bench, fault));
  }
  find("heal", HTMLButtonElement).addEventListener("click", () => act(bench, healing(bench)));
  find("add-replica", HTMLButtonElement).addEventListener("click", () => {
    act(bench, [{ kind: "add-replica", master: selectors(bench)[0], atMs: bench.atMs() }]);
  });
  find("fail-over", HTMLButtonElement).addEventListener("click", () => failOver(bench));
  find("its-host", HTMLButtonElement).addEventListener("click", () => bench.view.picture.select({ nodes: onItsHost(bench), clients: [] }));
  find("move-slots", HTMLButtonElement).addEventListener("click", () => moveSlots(bench));
  find("lasts", HTMLSelectElement).addEventListener("change", () => showActions(bench));
  const picture = find("picture", HTMLElement);
  picture.append(find("actions", HTMLElement));
  picture.addEventListener("keydown", (event) => {
    const button = ACTION_KEYS[event.key] && find(ACTION_KEYS[event.key], HTMLButtonElement);
    if (button && button.offsetWidth && !event.ctrlKey && !event.metaKey && !event.altKey) button.click();
  });
}

/**
 * By default, a fault outlasts a failover.
 * @param {number} failoverMs
 */
export function offerLengths(failoverMs) {
  const lasts = find("lasts", HTMLSelectElement);
  const usualMs = Math.max(Math.ceil(failoverMs / 1000) * 1000 + AFTER_FAILOVER_MS, 20_000);
  if (lasts.dataset.usual === String(usualMs)) return;
  lasts.dataset.usual = String(usualMs);
  const all = [...new Set([...LENGTHS_MS, usualMs])].sort((one, other) => one - other);
  lasts.replaceChildren(...all.map((ms) => new Option(`for ${ms / 1000} s`, String(ms), false, ms === usualMs)), new Option("for good", ""));
}

/**
 * The nodes on the host of the one that is selected alone.
 * @param {Bench} bench
 */
function onItsHost({ view: { picture } }) {
  const [hosts, node] = [picture.moments?.hosts ?? [], picture.observer()];
  return hosts.flatMap((host, other) => (node !== null && host !== null && host === hosts[node] ? other : []));
}

/** @param {Bench} bench */
export function showActions(bench) {
  const { selected, layout } = bench.view.picture;
  const [picture, actions] = [find("picture", HTMLElement), find("actions", HTMLElement)];
  const members = layout?.elementsOf(selected) ?? [];
  actions.hidden = !members.length || picture.querySelector(".lasso") !== null;
  if (actions.hidden) return;
  const isMaster = masters(bench).some(({ node }) => node === bench.view.picture.observer());
  for (const id of ["kill", "stall", "start"]) find(id, HTMLElement).hidden = !selected.nodes.length;
  for (const id of ["add-replica", "move-slots"]) find(id, HTMLElement).hidden = !isMaster;
  find("fail-over", HTMLElement).hidden = !running(bench).some(({ node, master }) => master !== null && node === bench.view.picture.observer());
  find("its-host", HTMLElement).hidden = onItsHost(bench).length < 2;
  find("heal", HTMLElement).hidden = !healing(bench).length;
  find("stall", HTMLButtonElement).disabled = lastsMs() === null;
  // In a folded row, the buttons would cover other nodes.
  const box = boxAround([members[0].closest(".folded .cell") ?? members[0]], picture);
  const { offsetWidth: width, offsetHeight: height } = actions;
  const left = Math.max(Math.min(box.left, picture.clientWidth - width), 0);
  place(actions, left, box.bottom + 4 + height <= picture.clientHeight ? box.bottom + 4 : box.top - 4 - height);
}

/**
 * @param {Bench} bench
 * @param {Fault} fault
 */
export async function cause(bench, fault) {
  const isOfNetwork = fault === "cut" || fault === "partition";
  const targets = selectors(bench).filter((target) => isOfNetwork || !bench.view.data.moments?.clients.includes(target));
  if (await act(bench, [{ kind: "fault", fault, targets, atMs: bench.atMs(), lastsMs: lastsMs() }])) bench.onFault();
}

/**
 * @param {Bench} bench
 * @param {Edit[]} edits
 */
async function act({ view: { picture, player }, server }, edits) {
  player.pause();
  const worked = await Promise.all(edits.map((edit) => server.send({ request: "edit", edit })));
  if (worked.includes(false)) return false;
  // The buttons are about to be hidden, and would drop the focus.
  if (document.activeElement?.closest(".actions")) find("play", HTMLButtonElement).focus();
  picture.select({ nodes: [], clients: [] });
  player.go(player.us + AFTER_STEP_US);
  return true;
}

/**
 * The edits that end the present faults of the selection.
 * @param {Bench} bench
 * @returns {Edit[]}
 */
function healing({ view: { data, picture, player }, canResize }) {
  const { nodes, clients } = picture.selected;
  return data.bars.flatMap(({ step, from, to, ...hit }) => {
    const isHit = hit.nodes.some((node) => nodes.includes(node)) || hit.clients.some((client) => clients.includes(client));
    if (step === null || !canResize(step) || !isHit || player.us < from || player.us >= to) return [];
    return [{ kind: "resize", step, lastsMs: Math.round((player.us - from) / 1000) }];
  });
}

/**
 * Those that run, as they see themselves.
 * @param {Bench} bench
 */
function running({ view: { picture: { moments, moment } } }) {
  if (!moments || !moment) return [];
  const all = moments.nodes.map((name, node) => ({ name, node, ...moment.belief(node, node) }));
  return all.filter(({ node }) => moment.states[node].process === "running");
}

/** @param {Bench} bench */
function masters(bench) {
  return running(bench).filter(({ master }) => master === null);
}

/**
 * The console shows the reply, also a refusal.
 * @param {Bench} bench
 */
function failOver(bench) {
  showTab("tab-console");
  find("asked", HTMLSelectElement).value = selectors(bench)[0];
  find("line", HTMLInputElement).value = "CLUSTER FAILOVER";
  find("prompt", HTMLFormElement).requestSubmit();
  find("line", HTMLInputElement).focus();
  bench.view.picture.select({ nodes: [], clients: [] });
}

/** @param {Bench} bench */
function moveSlots(bench) {
  bench.view.player.pause();
  const [dialog, slots, receiver] = [find("move", HTMLDialogElement), find("slots", HTMLInputElement), find("receiver", HTMLSelectElement)];
  const [from] = selectors(bench);
  const [first, last = first] = masters(bench).find(({ name }) => name === from)?.slots.split(",")[0].match(/\d+/g)?.map(Number) ?? [];
  slots.value = first === undefined ? "" : `${first}-${Math.min(last, first + SLOTS_MOVED - 1)}`;
  receiver.replaceChildren(...masters(bench).flatMap(({ name }) => (name === from ? [] : new Option(name))));
  dialog.onsubmit = ({ submitter }) => {
    if (submitter?.matches(".primary")) act(bench, [{ kind: "move-slots", slots: slots.value, from, to: receiver.value, atMs: bench.atMs() }]);
  };
  dialog.showModal();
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
  const { moments, selected, layout } = bench.view.picture;
  if (!moments || !layout) return [];
  let { nodes, clients } = selected;
  const groups = [];
  for (const { button, members } of layout.choices) {
    const { selector } = button.dataset;
    if (!selector || members.nodes.length + members.clients.length < 2 || !contains({ nodes, clients }, members)) continue;
    groups.push(selector);
    nodes = nodes.filter((node) => !members.nodes.includes(node));
    clients = clients.filter((client) => !members.clients.includes(client));
  }
  return [...groups, ...nodes.map((node) => moments.nodes[node]), ...clients.map((client) => moments.clients[client])];
}
