// Finds nodes by their name, address or host. The field selects what it finds.

import { counted, find } from "./dom.js";

/** With fewer nodes, one sees them all. */
const FEWEST_SEARCHED = 9;

export class NodeSearch {
  #field = find("node-search", HTMLInputElement);
  /**
   * By node.
   * @type {string[][]}
   */
  #words = [];

  /** @param {(nodes: number[]) => string | undefined} onFound Returns what the card of a single node says. */
  constructor(onFound) {
    this.#field.addEventListener("input", () => {
      const found = this.#find(this.#field.value.trim().toLowerCase());
      const names = onFound(found) ?? counted(found.length, "node");
      find("found", HTMLElement).textContent = this.#field.value.trim() && `Found ${names}`;
    });
  }

  /** @param {RunData} data */
  load({ nodes, moments }) {
    this.#field.hidden = !moments || nodes.length < FEWEST_SEARCHED;
    this.#words = nodes.map(({ name, address }, node) => [name, address, address.replace(/:\d+$/, ""), moments?.hosts[node] ?? ""]);
  }

  clear() {
    if (document.activeElement === this.#field) return;
    this.#field.value = "";
    find("found", HTMLElement).textContent = "";
  }

  /**
   * A whole word wins, so that 10.0.0.1 does not find 10.0.0.11.
   * @param {string} text
   */
  #find(text) {
    const matching = (/** @type {(word: string) => boolean} */ fits) =>
      this.#words.flatMap((words, node) => (text && words.some((word) => fits(word.toLowerCase())) ? node : []));
    const whole = matching((word) => word === text);
    return whole.length ? whole : matching((word) => word.includes(text));
  }
}
