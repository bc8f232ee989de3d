// The writes of the clients: down the edge of their column, and along the top of a row to its master. Those that fail get a label.

import { boxAround, find, shape } from "./dom.js";

/** From the edge of a cell, pixels. */
const INSET = 6;

/**
 * @param {Flow[]} flows
 * @param {import("./layout.js").Layout} layout
 */
export function drawFlows(flows, layout) {
  const canvas = find("links", SVGElement);
  const labelled = new Set();
  const paths = flows.flatMap(({ client, row, node }) => {
    const [chip] = layout.elementsOf({ nodes: [], clients: [client] });
    const [head, cell] = [chip?.closest(".cell"), layout.rows[row].querySelector(".cell")];
    if (!head || !cell || layout.rows[row].hidden) return [];
    const [start, x, y] = [boxAround([chip], canvas), boxAround([head], canvas).right - INSET, boxAround([cell], canvas).top + INSET];
    const down = `M${start.left + start.width / 2} ${start.bottom}V${boxAround([head], canvas).bottom + INSET}${row ? `H${x}V${y}` : ""}`;
    if (node === null) {
      // The clients of a column share one.
      if (labelled.has(`${x} ${y}`)) return [];
      labelled.add(`${x} ${y}`);
      return Object.assign(shape("text", { x: x - INSET, y: y + INSET - 1, class: "fails" }), { textContent: "writes fail ×" });
    }
    const card = boxAround([layout.cards[node]], canvas);
    const d = `${down}H${card.left + card.width / 2}V${card.top}`;
    return [shape("path", { d, class: "way" }), shape("path", { d, class: "dots" })];
  });
  canvas.querySelector(".writes")?.replaceChildren(...paths);
}
