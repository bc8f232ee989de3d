// The cluster at one moment. With one node selected, it is the cluster as that node believes it to be.

import { cardOf } from "./card.js";
import { element, find } from "./dom.js";
import { layOut } from "./layout.js";
import { drawLinks, linksOf } from "./links.js";
import { momentAt, versionAt } from "./moment.js";

export class Picture {
  /** @type {Moments | null} */
  moments = null;
  /** @type {import("./layout.js").Layout | null} */
  layout = null;
  /** @type {Selected} */
  selected = { nodes: [], clients: [] };
  #us = 0;
  /** What is drawn. */
  #version = "";
  /** What the layout depends on. It stays, with the focus in it, if only the course of the run changes. */
  #places = "";
  #hooks;
  #onObserver;

  /**
   * @param {PictureHooks} hooks
   * @param {() => void} onObserver
   */
  constructor(hooks, onObserver) {
    this.#hooks = hooks;
    this.#onObserver = onObserver;
    const box = find("picture", HTMLElement);
    box.addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.select({ nodes: [], clients: [] });
    });
    new ResizeObserver(() => this.#drawAgain()).observe(box);
  }

  /** @param {Moments | null} moments */
  load(moments) {
    this.moments = moments;
    const places = JSON.stringify([moments?.zones, moments?.nodes, moments?.clients]);
    if (places !== this.#places) {
      this.#places = places;
      this.layout = moments && layOut(moments, Boolean(this.#hooks.onSelect));
      find("zones", HTMLElement).replaceChildren(...(this.layout?.zones ?? []));
      find("picture", HTMLElement).classList.toggle("compact", this.layout?.isCompact === true);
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
    if (this.moments && versionAt(this.moments, us) !== this.#version) this.#drawAgain();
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
    this.#hooks.onSelect?.(selected);
  }

  /**
   * @param {Selected} members
   * @param {boolean} wantsMore
   */
  #choose(members, wantsMore) {
    const had = contains(this.selected, members);
    if (!wantsMore || !this.#hooks.onSelect) {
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
    this.#version = versionAt(moments, this.#us);
    const moment = momentAt(moments, this.#us);
    const chosen = this.observer();
    const observer = chosen !== null && moment.states[chosen].process !== "down" ? chosen : null;
    const cards = moments.nodes.map(({ name }, node) => {
      const card = cardOf(moments, moment, node, observer);
      fillCard(layout.cards[node], name, card);
      return card;
    });
    const masters = cards.map((card) => card.master);
    drawLinks(find("links", SVGElement), linksOf(moment, masters, chosen), layout.cards);
    caption.textContent = captionOf(moments, moment, chosen);
    if (moments.nodes.some(({ host }) => host !== null)) caption.append(" Nodes are drawn on the hosts on which they began.");
  }
}

/**
 * @param {Selected} whole
 * @param {Selected} part
 */
export function contains(whole, part) {
  return part.nodes.every((node) => whole.nodes.includes(node)) && part.clients.every((client) => whole.clients.includes(client));
}

/**
 * @param {HTMLElement} button
 * @param {string} name
 * @param {import("./card.js").Card} card
 */
function fillCard(button, name, card) {
  const words = [name, card.role, card.detail, ...card.notes].filter(Boolean).join("; ");
  button.className = ["node", ...card.classes].join(" ");
  if (button.title === words) return;
  button.title = words;
  button.setAttribute("aria-label", words);
  button.replaceChildren(
    element("span", "head", element("b", "", name), " ", element("span", "role", card.role)),
    element("span", "detail", card.detail),
    element("span", "notes", card.notes.join(", ")),
  );
}

/**
 * @param {Moments} moments
 * @param {Moment} moment
 * @param {number | null} observer
 */
function captionOf(moments, moment, observer) {
  if (observer === null) return "Each node as it sees itself. Select one to see the cluster as it believes it to be.";
  const { name } = moments.nodes[observer];
  const { process, epoch } = moment.states[observer];
  if (process === "down") return `${name} is down, so it believes nothing. Each node is shown as it sees itself.`;
  return `The cluster as ${name} believes it to be. Its current epoch is ${epoch}.`;
}
