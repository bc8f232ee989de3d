// The chart of a game: the commands of each second, with its axes.

import { element, find } from "run/dom.js";

const SECONDS_PER_TICK = 20;

/**
 * @param {Observed["seconds"]} seconds
 * @param {number} length Of the game, in seconds.
 */
export function drawTraffic(seconds, length) {
  const highest = Math.max(1, ...seconds.map(([ok, failed]) => ok + failed));
  const unit = 10 ** Math.floor(Math.log10(highest));
  const most = Math.ceil(highest / unit) * unit;
  const columns = seconds.map((counts) => {
    const parts = [element("i", "ok"), element("i", "failed")];
    parts.forEach((part, index) => (part.style.height = `${(100 * counts[index]) / most}%`));
    const column = element("div", "", ...parts);
    column.style.width = `${100 / length}%`;
    return column;
  });
  find("traffic", HTMLElement).replaceChildren(...columns);
  find("counts", HTMLElement).replaceChildren(...[seconds.length ? most : "", 0].map((count) => element("span", "", String(count))));
  const step = SECONDS_PER_TICK * Math.ceil(length / SECONDS_PER_TICK / 8);
  const ticks = Array.from({ length: Math.ceil(length / step - 0.4) }, (_, index) => {
    const tick = element("span", "", `${index * step} s`);
    tick.style.left = `${(100 * index * step) / length}%`;
    return tick;
  });
  find("seconds", HTMLElement).replaceChildren(...ticks);
}
