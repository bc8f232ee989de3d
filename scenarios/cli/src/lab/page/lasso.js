// A box that is drawn around nodes and clients separates them from the rest.

import { element, find, place } from "run/dom.js";
import { cause, showActions } from "./actions.js";

/** A shorter drag is a click, pixels. */
const LEAST_DRAG = 12;

/** @param {import("./actions.js").Bench} bench */
export function mountLasso(bench) {
  const picture = find("picture", HTMLElement);
  picture.addEventListener("pointerdown", (start) => {
    // A finger scrolls the page.
    if (start.button !== 0 || start.pointerType === "touch" || (start.target instanceof Element && start.target.closest(".actions"))) return;
    const box = element("div", "lasso");
    const listening = new AbortController();
    const stop = () => {
      listening.abort();
      box.remove();
      showActions(bench);
    };
    const move = (/** @type {PointerEvent} */ now) => {
      const area = new DOMRect(start.clientX, start.clientY, now.clientX - start.clientX, now.clientY - start.clientY);
      if (!box.isConnected && Math.hypot(area.width, area.height) < LEAST_DRAG) return;
      // The click at the end then goes to the picture, and not to a node.
      picture.setPointerCapture(now.pointerId);
      const origin = picture.getBoundingClientRect();
      picture.append(place(box, area.left - origin.left, area.top - origin.top, Math.abs(area.width), Math.abs(area.height)));
      bench.view.picture.select(enclosed(bench, area));
    };
    const end = () => {
      const { selected, moments } = bench.view.picture;
      const separates = selected.nodes.length + selected.clients.length > 0 && selected.nodes.length !== moments?.nodes.length;
      if (box.isConnected && separates) cause(bench, "partition");
      stop();
    };
    const options = { signal: listening.signal };
    addEventListener("pointermove", move, options);
    addEventListener("pointerup", end, options);
    addEventListener("pointercancel", stop, options);
    addEventListener("keydown", (event) => event.key === "Escape" && stop(), options);
  });
}

/**
 * @param {import("./actions.js").Bench} bench
 * @param {DOMRect} area
 * @returns {Selected}
 */
function enclosed(bench, area) {
  const inside = (bench.view.picture.layout?.choices ?? []).filter(({ button }) => {
    const { x, y, width, height } = button.getBoundingClientRect();
    const isGroup = button.classList.contains("group");
    const [middleX, middleY] = [x + width / 2, y + height / 2];
    return !isGroup && area.left <= middleX && middleX <= area.right && area.top <= middleY && middleY <= area.bottom;
  });
  return { nodes: inside.flatMap(({ members }) => members.nodes), clients: inside.flatMap(({ members }) => members.clients) };
}
