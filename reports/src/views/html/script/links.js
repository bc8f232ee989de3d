// The lines from masters to their replicas. Each stays within its row.

import { boxAround, find, overlap, shape } from "./dom.js";

/** A line passes above other cards at this distance, pixels. */
const RAIL = 7;

/**
 * @param {Moment} moment
 * @param {import("./card.js").Card[]} cards
 * @param {HTMLElement[]} buttons
 */
export function drawLinks(moment, cards, buttons) {
  const canvas = find("links", SVGElement);
  const boxes = buttons.map((button) => boxAround([button], canvas));
  const paths = cards.flatMap(({ master }, node) => {
    const { process, isInSync } = moment.states[node];
    if (master === null || process === "down" || moment.rows[master] !== moment.rows[node] || buttons[node].closest(".folded")) return [];
    const flows = isInSync && process === "running" && moment.states[master].process === "running" && moment.notes[node].every(({ topic }) => topic !== "sync");
    const d = route(boxes[master], boxes[node], boxes);
    const hasWrites = moment.flows.some((flow) => flow.node === master);
    return [shape("path", { d, class: flows ? "flows" : "lags" }), ...(flows && hasWrites ? [shape("path", { d, class: "dots" })] : [])];
  });
  canvas.querySelector(".lines")?.replaceChildren(...paths);
}

/**
 * @param {DOMRect} from
 * @param {DOMRect} to
 * @param {DOMRect[]} all
 */
function route(from, to, all) {
  const y = to.top + to.height / 2;
  const [start, end] = from.left < to.left ? [from.right, to.left - 1] : [from.left, to.right + 1];
  const x = from.left + from.width / 2;
  if (from.left < to.right && to.left < from.right) return from.top < to.top ? `M${x} ${from.bottom}V${to.top}` : `M${x} ${from.top}V${to.bottom}`;
  const others = all.filter((box) => box !== from && box !== to && overlap(box, new DOMRect(start, y, end - start, 1)));
  if (!others.length) return `M${start} ${from.top + from.height / 2}L${end} ${y}`;
  const rail = Math.min(...[from, to, ...others].map((box) => box.top)) - RAIL;
  return `M${x} ${from.top}V${rail}H${end - Math.sign(end - start) * 2 * RAIL}V${y}H${end}`;
}
