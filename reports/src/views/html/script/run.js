// One run on a page: the picture of the cluster, the player and the timeline, all at the same time.

import { mountTimeline } from "../report.js";
import { element, find } from "./dom.js";
import { Picture } from "./picture.js";
import { Player } from "./player.js";

/** The picture shows so many of the last lines of a log. */
const LINES_SHOWN = 3;

/** @typedef {PictureHooks & Pick<TimelineHooks, "onDraw">} RunHooks */

export class RunView {
  /** @type {Timeline} */
  #timeline;
  /** @type {LogEvent | undefined} */
  #lastLine;

  /**
   * @param {RunData} data
   * @param {number} us The time that it shows first.
   * @param {RunHooks} hooks
   */
  constructor(data, us, hooks) {
    this.player = new Player(us, (now) => this.#showTime(now));
    this.picture = new Picture(hooks, () => this.#showLines(true));
    this.#timeline = mountTimeline(data, { onTime: (/** @type {number} */ chosen) => this.player.go(chosen), onDraw: hooks.onDraw });
    this.#loadRest(data);
  }

  /** @param {RunData} data */
  load(data) {
    this.#timeline.load(data);
    this.#loadRest(data);
  }

  /** @param {RunData} data */
  #loadRest(data) {
    const important = this.#timeline.events().filter((event) => event.important);
    this.picture.load(data.moments);
    this.player.load(data.moments?.began ?? data.run[0], data.run[1], important.map((event) => event.time));
    this.#showLines(true);
  }

  /** @param {number} us */
  #showTime(us) {
    const now = this.#timeline.at(us);
    find("now", HTMLOutputElement).value = now;
    find("time", HTMLInputElement).setAttribute("aria-valuetext", now);
    this.#timeline.showTime(us);
    this.picture.showTime(us);
    this.#showLines(false);
  }

  /**
   * The last lines of the selected node, or else the last important ones of all.
   * @param {boolean} hasChanged
   */
  #showLines(hasChanged) {
    const observer = this.picture.observer();
    const began = this.picture.moments?.began ?? 0;
    const isShown = (/** @type {LogEvent} */ event) =>
      event.time >= began && event.time <= this.player.us && (observer === null ? event.important : event.node === observer);
    const lines = this.#timeline.events().filter(isShown).slice(-LINES_SHOWN);
    if (!hasChanged && lines.at(-1) === this.#lastLine) return;
    this.#lastLine = lines.at(-1);
    const rows = lines.map((event) => {
      const name = this.picture.moments?.nodes[event.node]?.name ?? "";
      const text = event.note ? `${event.text} (${event.note})` : event.text;
      const row = element("li", "", element("span", "when", this.#timeline.at(event.time)), element("b", "", name), element("span", "log", text));
      row.title = text;
      return row;
    });
    find("lines", HTMLElement).replaceChildren(...rows);
  }
}
