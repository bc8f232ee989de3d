// The cluster at one moment. With one node selected, it is the cluster as that node believes it to be.

import { cardOf, fillCard } from "./card.js";
import { find, findAll } from "./dom.js";
import { Layout, contains } from "./layout.js";
import { drawLinks } from "./links.js";
import { momentAt, versionAt } from "./moment.js";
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
    box.addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.select({ nodes: [], clients: [] });
    });
    box.addEventListener("click", (event) => {
      if (event.target instanceof Element && event.target.matches(".cell, .label")) this.select({ nodes: [], clients: [] });
    });
    new ResizeObserver(() => this.#drawAgain()).observe(box);
  }

  /** @param {RunData} data */
  load({ moments, lanes }) {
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
    const caption = find("caption", HTMLElement);
    if (!moments || !layout) {
      caption.textContent = "This cluster, or its history, is too large for a picture of each moment.";
      return;
    }
    this.#version = this.#versionNow();
    const moment = (this.moment = momentAt(moments, this.#us));
    const chosen = this.observer();
    const observer = chosen !== null && moment.states[chosen].process !== "down" ? chosen : null;
    const cards = moments.nodes.map((name, node) => {
      const card = cardOf(moments, moment, node, observer);
      fillCard(layout.cards[node], name, card);
      return card;
    });
    layout.seat(moment.rows);
    this.#statuses().forEach((part, row) => {
      Object.assign(findAll(layout.rows[row], ".status")[0], { className: `status ${part?.look}`, textContent: part?.words ?? "" });
    });
    caption.textContent = captionOf(moments, moment, chosen);
    drawLinks(moment, cards, layout.cards);
    drawWalls(moment.split, layout);
    this.#hooks.onPicture?.();
  }
}

/**
 * @param {Moments} moments
 * @param {Moment} moment
 * @param {number | null} observer
 */
function captionOf(moments, moment, observer) {
  if (observer === null) return moment.split?.words ?? "Each node as it sees itself. Select one to see the cluster as it believes it to be.";
  const name = moments.nodes[observer];
  const { process, epoch } = moment.states[observer];
  if (process === "down") return `${name} is down, so it believes nothing. Each node is shown as it sees itself.`;
  return `The cluster as ${name} believes it to be. Its current epoch is ${epoch}. Escape shows all again.`;
}
