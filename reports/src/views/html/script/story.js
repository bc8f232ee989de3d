// The stories beside the picture. One is open, and its events set the time.

import { clickedData, find, findAll } from "./dom.js";

export class Stories {
  /** When the drill began. */
  origin = 0;
  #box = find("why", HTMLElement);

  /** @param {(us: number) => void} onTime */
  constructor(onTime) {
    this.#box.addEventListener("click", (event) => {
      const ms = clickedData(event, "ms");
      if (ms) onTime(this.#us(ms));
    });
  }

  /** @param {string} key */
  open(key) {
    const story = findAll(this.#box, ".story").find((one) => one.dataset.story === key);
    if (!story) return;
    Object.assign(story, { hidden: false, open: true });
    story.scrollIntoView({ block: "nearest" });
  }

  /** Those of the open story. */
  times() {
    return findAll(this.#box, "[open] [data-ms]").map((event) => this.#us(event.dataset.ms));
  }

  /** @param {number} us */
  showTime(us) {
    const last = this.times().findLast((time) => time <= us);
    for (const event of findAll(this.#box, ".story:not([hidden]) [data-ms]")) {
      event.classList.toggle("past", this.#us(event.dataset.ms) <= us);
      event.ariaCurrent = this.#us(event.dataset.ms) === last ? "step" : null;
    }
  }

  /**
   * The first whole millisecond at which an event has happened.
   * @param {string | undefined} ms
   */
  #us(ms) {
    return Math.ceil((this.origin + Math.round(Number(ms) * 1000)) / 1000) * 1000;
  }
}
