// Puts a card for each node into the grid that `stage/grid.rs` has drawn.

import { element, find, findAll } from "./dom.js";

export class Layout {
  #hasWidths = false;

  /** @param {Moments} moments */
  constructor(moments) {
    const grid = find("grid", HTMLElement);
    grid.innerHTML = moments.grid;
    this.columns = moments.columns;
    this.heads = findAll(grid, ".heads .cell");
    this.rows = findAll(grid, ".shard");
    /** By node. */
    this.cards = moments.nodes.map(() => element("button", "node"));
    /**
     * Everything that can be selected.
     * @type {{button: HTMLElement, members: Selected}[]}
     */
    this.choices = this.cards.map((button, node) => ({ button, members: { nodes: [node], clients: [] } }));
    for (const button of findAll(grid, "[data-nodes]")) {
      this.choices.push({ button, members: { nodes: JSON.parse(button.dataset.nodes ?? ""), clients: JSON.parse(button.dataset.clients ?? "") } });
    }
  }

  /** @param {number[]} rows By node. A replica is in the row of its master. */
  seat(rows) {
    this.cards.forEach((card, node) => {
      const cell = this.rows[rows[node]].children[this.columns[node] + 1];
      if (card.parentElement !== cell) cell.insertBefore(card, this.cards.slice(node).find((later) => later.parentElement === cell) ?? null);
    });
    this.rows.forEach((row, index) => (row.hidden = !rows.includes(index)));
    if (!this.#hasWidths) this.#fitColumns();
  }

  /** A column is as wide as its fullest cell needs at first. */
  #fitColumns() {
    this.#hasWidths = true;
    this.heads.forEach((head, column) => {
      const cells = this.rows.map((row) => findAll(row, ".cell")[column]);
      const most = Math.max(1, ...cells.map((cell) => (cell.closest(".folded") ? 0 : cell.children.length)));
      for (const cell of [head, ...cells]) cell.style.flexGrow = String(most);
    });
  }

  /**
   * The cards and the labels of some nodes and clients.
   * @param {Selected} hosts
   */
  elementsOf(hosts) {
    return this.choices.filter(({ button, members }) => !button.dataset.selector && contains(hosts, members)).map(({ button }) => button);
  }
}

/**
 * @param {Selected} whole
 * @param {Selected} part
 */
export function contains(whole, part) {
  return part.nodes.every((node) => whole.nodes.includes(node)) && part.clients.every((client) => whole.clients.includes(client));
}
