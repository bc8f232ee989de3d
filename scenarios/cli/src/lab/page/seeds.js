// The runs with other seeds as points, beside those of a pinned variant. A point opens its run.

import { element, find } from "run/dom.js";

/** Points with nearly the same value are piled up. A row has this many piles. */
const PILES = 24;

/** @param {import("./server.js").Server} server */
export function mountSeeds(server) {
  for (const request of /** @type {const} */ (["pin", "unpin"])) {
    find(request, HTMLButtonElement).addEventListener("click", () => server.send({ request }));
  }
  for (const id of ["points", "other-seeds"]) {
    find(id, HTMLElement).addEventListener("click", (event) => {
      const { seed, pinned } = event.target instanceof HTMLElement ? event.target.dataset : {};
      if (seed) server.send({ request: "show", seed, pinned: pinned === "true" });
    });
  }
}

/**
 * @param {DrillState} state
 * @param {Setup} setup
 */
export function showSeeds(state, setup) {
  const { current, pinned } = state;
  const points = find("points", HTMLElement);
  const version = [current.id, current.points.length, pinned?.id, pinned?.points.length, state.seed].join();
  if (points.dataset.version === version) return;
  points.dataset.version = version;
  find("seeds-done", HTMLElement).textContent = `${current.points.length} of ${Math.max(setup.seeds, current.points.length)} runs`;
  find("unpin", HTMLButtonElement).hidden = !pinned;

  const focused = points.contains(document.activeElement) ? document.activeElement?.id : undefined;
  points.replaceChildren(...setup.plotted.map((measure, index) => plot(state, measure, index)));
  if (focused) document.getElementById(focused)?.focus();
  const variants = pinned ? [describe("Pinned", pinned), describe("Now", current)] : [describe("", current)];
  find("variants", HTMLElement).replaceChildren(...variants);
}

/**
 * @param {DrillState} state
 * @param {Setup["plotted"][number]} measure
 * @param {number} index
 */
function plot({ current, pinned, seed }, measure, index) {
  const variants = pinned ? [pinned, current] : [current];
  const values = variants.flatMap((variant) => variant.points.flatMap((point) => point.values[index] ?? []));
  const largest = values.reduce((most, one) => (one.value > most.value ? one : most), { value: 0, words: "" });
  const rows = variants.map((variant, position) => {
    const isPinned = pinned !== null && position === 0;
    const piles = Array.from({ length: PILES }, () => element("div", "pile"));
    for (const point of variant.points) {
      const measured = point.values[index];
      if (!measured) continue;
      const button = element("button", "point");
      button.id = `point-${index}-${position}-${point.seed}`;
      button.title = `${isPinned ? "Pinned, seed" : "Seed"} ${point.seed}: ${measured.words}`;
      button.ariaPressed = String(!isPinned && point.seed === seed);
      Object.assign(button.dataset, { seed: point.seed, pinned: isPinned });
      piles[largest.value && Math.round((measured.value / largest.value) * (PILES - 1))].append(button);
    }
    const unknown = variant.points.filter((point) => !point.values[index]).length;
    const name = pinned ? (isPinned ? "pinned" : "now") : "";
    const note = [name, unknown ? `${unknown} unknown` : ""].filter(Boolean).join(", ");
    return element("div", isPinned ? "points pinned" : "points", ...piles, element("span", "note", note));
  });
  const axis = element("div", "axis note", element("span", "", "0"), element("span", "", largest.words));
  return element("figure", "plot", element("figcaption", "", element("b", "", measure.name), `: ${measure.meaning}`), ...rows, axis);
}

/**
 * @param {string} name
 * @param {Variant} variant
 */
function describe(name, { difference, passes, verdict, limits, answers }) {
  const settings = difference ? `: ${difference}` : "";
  const rows = (answers ?? []).map(([question, answer]) => element("li", "", element("span", "note", question), " ", answer));
  const words = verdict && (limits || !passes) ? element("p", passes ? "" : "invalid", verdict) : "";
  return element("div", "variant", name && element("p", "", element("b", "", name), settings), words, element("ul", "", ...rows));
}
