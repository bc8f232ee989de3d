// The present time of a page: play, pause, drag, or go to the next event.

import { find } from "./dom.js";

/** Playing stops so long before the drill undoes its faults, where a command still meets them. */
const BEFORE_END_US = 100_000;

export class Player {
  #first = 0;
  #last = 0;
  #stop = 0;
  /** The frame that was asked for while it plays. */
  #frame = 0;
  #slider = find("time", HTMLInputElement);
  #button = find("play", HTMLButtonElement);
  #onTime;

  /**
   * @param {number} us
   * @param {(us: number) => void} onTime
   * @param {() => number[]} events The times to which Next and Back go.
   */
  constructor(us, onTime, events) {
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
      this.go(events().find((event) => event > this.us) ?? Math.max(this.#stop, this.us));
    });
    find("previous", HTMLButtonElement).addEventListener("click", () => {
      this.go(events().findLast((event) => event < this.us) ?? this.#first);
    });
  }

  /** @param {RunData} data */
  load({ origin: first, ended, run: [, last] }) {
    this.#first = first;
    this.#last = last;
    this.#stop = Math.floor((ended - BEFORE_END_US) / 1000) * 1000;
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
    const end = this.us < this.#stop ? this.#stop : this.#last;
    let exactUs = this.us;
    let lastMs = performance.now();
    const nextFrame = () => {
      const nowMs = performance.now();
      // A tab in the background gets no frames, and must not jump to the end when it returns.
      exactUs += Math.min(nowMs - lastMs, 200) * 1000 * Number(find("speed", HTMLSelectElement).value);
      lastMs = nowMs;
      this.#show(Math.min(exactUs, end));
      if (exactUs >= end) this.pause();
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
