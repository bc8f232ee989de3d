// The whole run in a few lanes: the faults, and when each shard took writes.

import { clickedData, element, find, findAll, place } from "./dom.js";

/** Pixels. */
const BAR_HEIGHT = 20;
const TICK_WIDTH = 70;
/** The lab has a button before each bar. */
export const BUTTON_WIDTH = 18;

/** Further faults have no label, and share one more row. */
const MOST_BAR_ROWS = 3;

export class Strip {
  #track = find("faults", HTMLElement);
  #data;
  #hooks;

  /**
   * @param {RunData} data
   * @param {RunHooks} hooks
   * @param {(us: number, story: string | null) => void} onClick
   */
  constructor(data, hooks, onClick) {
    this.#data = data;
    this.#hooks = hooks;
    for (const id of ["bars", "lanes"]) {
      find(id, HTMLElement).addEventListener("click", (event) => {
        const pointed = this.#data.origin + (event.clientX - this.#track.getBoundingClientRect().x) * this.#usPerPixel();
        const own = clickedData(event, "us");
        // A key has no place, and a loss no length.
        const isExact = !event.detail || (event.target instanceof Element && event.target.matches(".loss"));
        onClick(own && isExact ? Number(own) + 500 : pointed, clickedData(event, "story"));
      });
    }
    new ResizeObserver(() => this.load(this.#data)).observe(find("ticks", HTMLElement));
  }

  /** @param {RunData} data */
  load(data) {
    this.#data = data;
    if (!this.#track.clientWidth) return;
    this.#drawTicks();
    const lanes = data.lanes.map(({ title, parts, losses }) =>
      element("div", "lane", element("span", "", title), element("div", "track", ...[...parts, ...losses].map((part) => this.#part(title, part)))),
    );
    find("lanes", HTMLElement).replaceChildren(...lanes);
    const labels = findAll(find("lanes", HTMLElement), ".track span");
    for (const label of labels.filter((one) => one.offsetWidth > (one.parentElement?.offsetWidth ?? 0))) label.remove();
    place(find("after", HTMLElement), this.#x(data.ended));
    const bars = this.#drawBars();
    this.#hooks.onStrip?.(bars, this.#usPerPixel());
  }

  /** @param {number} us */
  showTime(us) {
    find("needle", HTMLElement).style.left = `${(100 * (us - this.#data.origin)) / (this.#data.run[1] - this.#data.origin)}%`;
  }

  #usPerPixel() {
    return (this.#data.run[1] - this.#data.origin) / this.#track.clientWidth;
  }

  /** @param {number} us */
  #x(us) {
    return Math.max(us - this.#data.origin, 0) / this.#usPerPixel();
  }

  #drawTicks() {
    const least = (TICK_WIDTH * this.#usPerPixel()) / 1e6;
    const step = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600].find((seconds) => seconds >= least) ?? Math.ceil(least / 1800) * 1800;
    const width = (step * 1e6) / this.#usPerPixel();
    const length = Math.ceil((this.#track.clientWidth - TICK_WIDTH / 2) / width);
    find("ticks", HTMLElement).replaceChildren(...Array.from({ length }, (_, index) => place(element("span", "", `${index * step} s`), index * width)));
  }

  /**
   * @param {string} lane
   * @param {LanePart} part
   */
  #part(lane, { from, to, look, words, story }) {
    const box = element(story ? "button" : "div", look, look === "served" || look === "loss" ? "" : element("span", "", words));
    box.title = `${lane}: ${words}`;
    if (story) Object.assign(box.dataset, { story, us: from });
    return place(box, this.#x(from), 0, this.#x(to) - this.#x(from));
  }

  /** @returns {DrawnBar[]} */
  #drawBars() {
    const holder = find("bars", HTMLElement);
    const labels = this.#data.bars.map(({ words }) => element("span", "", words));
    holder.replaceChildren(...labels);
    const widths = labels.map((label) => label.offsetWidth);
    const [room, usPerPixel] = [this.#track.clientWidth, this.#usPerPixel()];
    const ends = Array.from({ length: MOST_BAR_ROWS }, () => 0);
    const drawn = this.#data.bars.map((bar, index) => {
      const [left, right] = [bar.from, bar.to].map((us) => Math.max(us - this.#data.origin, 0) / usPerPixel);
      const start = Math.min(left, room - widths[index]);
      const labelled = ends.findIndex((end) => end <= start);
      const row = [labelled, ends.findIndex((end) => end <= left), MOST_BAR_ROWS].find((found) => found >= 0) ?? 0;
      if (labelled < 0) labels[index].remove();
      const end = Math.max(right, labelled < 0 ? 0 : start + widths[index]);
      if (row < MOST_BAR_ROWS) ends[row] = end + (this.#hooks.onStrip ? BUTTON_WIDTH : 3);
      const box = new DOMRect(left, row * BAR_HEIGHT, right - left, BAR_HEIGHT - 2);
      place(labels[index], start, box.y);
      holder.prepend(Object.assign(place(element("div", ""), box.x, box.y, box.width, box.height), { title: bar.words }));
      return { ...bar, box, width: end - left, start: row === MOST_BAR_ROWS ? null : labelled < 0 ? left : Math.min(left, start) };
    });
    this.#track.style.height = `${Math.max(BAR_HEIGHT - 2, ...drawn.map(({ box }) => box.bottom))}px`;
    return drawn;
  }
}
