// The cluster at one moment. With one node selected, it is the cluster as that node believes it to be.

import { cardOf, fillCard, showWait } from "./card.js";
import { find, findAll } from "./dom.js";
import { drawFlows } from "./flows.js";
import { Layout, contains } from "./layout.js";
import { drawLinks } from "./links.js";
import { momentAt, versionAt } from "./moment.js";
import { NodeSearch } from "./search.js";
import { drawWalls } from "./walls.js";

export class Picture {
  /** @type {Moments | null} */
  moments = null;
  /** @type {Layout | null} */
  layout = null;
  /** @type {Selected} */
  selected = { nodes: [], clients: [] };
  /** @type {Moment | null} */
  moment = null;
  /** @type {Lane[]} */
  #lanes = [];
  /** @type {RunData["nodes"]} */
  #nodes = [];
  #search = new NodeSearch((nodes) => {
    this.select({ nodes, clients: [] });
    if (nodes.length !== 1) return undefined;
    const { name, address } = this.#nodes[nodes[0]];
    return `${name} at ${address}, ${this.#roles[nodes[0]]}`;
  });
  /** @type {string[]} */
  #roles = [];
  #us = 0;
  /** What is drawn. */
  #version = "";
  /** What the layout depends on. It stays, with the focus in it, if only the course of the run changes. */
  #places = "";
  #hooks;
  #onObserver;

  /**
   * @param {RunHooks} hooks
   * @param {() => void} onObserver
   */
  constructor(hooks, onObserver) {
    this.#hooks = hooks;
    this.#onObserver = onObserver;
    const box = find("picture", HTMLElement);
    addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.select({ nodes: [], clients: [] });
    });
    box.addEventListener("click", (event) => {
      if (event.target instanceof Element && event.target.matches(".cell, .label")) this.select({ nodes: [], clients: [] });
    });
    new ResizeObserver(() => this.#drawAgain()).observe(box);
  }

  /** @param {RunData} data */
  load(data) {
    const { moments, lanes, nodes } = data;
    this.#search.load(data);
    this.#nodes = nodes;
    this.#lanes = lanes;
    this.moments = moments;
    const places = JSON.stringify([moments?.grid, moments?.nodes, moments?.columns]);
    if (places !== this.#places) {
      this.#places = places;
      this.layout = moments && new Layout(moments);
      find("picture", HTMLElement).hidden = !moments;
      for (const { button, members } of this.layout?.choices ?? []) {
        button.addEventListener("click", (event) => this.#choose(members, event.shiftKey || event.ctrlKey || event.metaKey));
      }
      this.select({ nodes: [], clients: [] });
    }
    this.#drawAgain();
  }

  /** @param {number} us */
  showTime(us) {
    this.#us = us;
    if (this.#versionNow() !== this.#version) this.#drawAgain();
    else this.#showWaits();
  }

  #showWaits() {
    this.moment?.notes.forEach((notes, node) => {
      const wait = notes.find(({ runs }) => runs);
      if (wait && this.layout) showWait(this.layout.cards[node], wait, this.#us);
    });
  }

  /** What the picture shows instead of the cluster as it is. */
  caption() {
    const { moments, moment } = this;
    const observer = this.observer();
    if (!moments || !moment) return "This cluster, or its history, is too large for a picture of each moment.";
    if (observer === null || moment.states[observer].process === "down") return null;
    const [{ name, address }, { epoch }] = [this.#nodes[observer], moment.states[observer]];
    return `This is the cluster as ${name} (${address}) believes it to be, in its epoch ${epoch}. Escape shows all again.`;
  }

  #versionNow() {
    return [this.moments && versionAt(this.moments, this.#us), ...this.#statuses().map((part) => part?.from)].join();
  }

  /** By row. */
  #statuses() {
    return this.#lanes.map(({ parts }) => parts.find(({ from, to }) => from <= this.#us && this.#us < to));
  }

  /** The node that is selected alone. */
  observer() {
    const { nodes, clients } = this.selected;
    return nodes.length === 1 && !clients.length ? nodes[0] : null;
  }

  /** @param {Selected} selected */
  select(selected) {
    this.selected = selected;
    this.#search.clear();
    for (const { button, members } of this.layout?.choices ?? []) {
      button.setAttribute("aria-pressed", String(contains(selected, members)));
    }
    this.#drawAgain();
    this.#onObserver();
  }

  /**
   * @param {Selected} members
   * @param {boolean} wantsMore
   */
  #choose(members, wantsMore) {
    const had = contains(this.selected, members);
    if (!wantsMore || !this.#hooks.onPicture) {
      this.select(had && contains(members, this.selected) ? { nodes: [], clients: [] } : members);
      return;
    }
    const change = (/** @type {number[]} */ old, /** @type {number[]} */ more) =>
      had ? old.filter((one) => !more.includes(one)) : [...new Set([...old, ...more])];
    this.select({ nodes: change(this.selected.nodes, members.nodes), clients: change(this.selected.clients, members.clients) });
  }

  #drawAgain() {
    const { moments, layout } = this;
    if (!moments || !layout) return;
    this.#version = this.#versionNow();
    const moment = (this.moment = momentAt(moments, this.#us));
    const chosen = this.observer();
    const observer = chosen !== null && moment.states[chosen].process !== "down" ? chosen : null;
    const cards = moments.nodes.map((name, node) => {
      const card = cardOf(moments, moment, node, observer, this.#nodes[node].address);
      fillCard(layout.cards[node], name, card);
      return card;
    });
    layout.seat(moment.rows);
    this.#statuses().forEach((part, row) => {
      Object.assign(findAll(layout.rows[row], ".status")[0], { className: `status ${part?.look}`, textContent: part?.words ?? "" });
    });
    this.#showWaits();
    drawFlows(observer === null ? moment.flows : [], layout);
    this.#roles = cards.map(({ role }) => role);
    drawLinks(moment, cards, layout.cards);
    drawWalls(moment.split, layout);
    this.#hooks.onPicture?.();
  }
}
