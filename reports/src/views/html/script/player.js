// The present time of a page: play, pause, drag, or go to the next event.

import { find } from "./dom.js";

export class Player {
  #first = 0;
  #last = 0;
  /** @type {number[]} */
  #events = [];
  /** The frame that was asked for while it plays. */
  #frame = 0;
  #slider = find("time", HTMLInputElement);
  #button = find("play", HTMLButtonElement);
  #onTime;

  /**
   * @param {number} us
   * @param {(us: number) => void} onTime
   */
  constructor(us, onTime) {
    this.us = us;
    this.#onTime = onTime;
    this.#slider.addEventListener("input", () => this.go(this.#first + this.#slider.valueAsNumber * 1000));
    // The slider's own step is a millisecond.
    this.#slider.addEventListener("keydown", (event) => {
      const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (!direction) return;
      event.preventDefault();
      this.go(this.us + direction * (event.shiftKey ? 100_000 : 1_000_000));
    });
    this.#button.addEventListener("click", () => (this.#frame ? this.pause() : this.#play()));
    find("next", HTMLButtonElement).addEventListener("click", () => {
      this.go(this.#events.find((event) => event > this.us) ?? this.#last);
    });
    find("previous", HTMLButtonElement).addEventListener("click", () => {
      this.go(this.#events.findLast((event) => event < this.us) ?? this.#first);
    });
  }

  /**
   * @param {number} first
   * @param {number} last
   * @param {number[]} events The times of those that matter.
   */
  load(first, last, events) {
    this.#first = first;
    this.#last = last;
    // The time is a whole millisecond, at which the event has happened.
    this.#events = events.map((us) => Math.ceil(us / 1000) * 1000).filter((us) => us >= first);
    this.#slider.max = String(Math.ceil((last - first) / 1000));
    this.#show(this.us);
  }

  /** @param {number} us */
  go(us) {
    this.pause();
    this.#show(us);
  }

  pause() {
    cancelAnimationFrame(this.#frame);
    this.#frame = 0;
    this.#button.textContent = "Play";
  }

  #play() {
    if (this.us >= this.#last) this.#show(this.#first);
    let exactUs = this.us;
    let lastMs = performance.now();
    const nextFrame = () => {
      const nowMs = performance.now();
      // A tab in the background gets no frames, and must not jump to the end when it returns.
      exactUs += Math.min(nowMs - lastMs, 200) * 1000 * Number(find("speed", HTMLSelectElement).value);
      lastMs = nowMs;
      this.#show(exactUs);
      if (exactUs >= this.#last) this.pause();
      else this.#frame = requestAnimationFrame(nextFrame);
    };
    this.#button.textContent = "Pause";
    this.#frame = requestAnimationFrame(nextFrame);
  }

  /** @param {number} us */
  #show(us) {
    this.us = Math.min(Math.max(Math.round(us / 1000) * 1000, this.#first), this.#last);
    this.#slider.value = String((this.us - this.#first) / 1000);
    this.#onTime(this.us);
  }
}
