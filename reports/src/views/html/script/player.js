// The present time of a page: play, pause, drag, or go to the next event.

import { find } from "./dom.js";

/** Playing stops so long before the drill undoes its faults, where a command still meets them. */
const BEFORE_END_US = 100_000;

/** At the usual speed, playing waits at an event for so long for each letter of its caption, and within these bounds. */
const READING_MS = 24;
const [SHORTEST_HOLD_MS, LONGEST_HOLD_MS] = [1200, 3600];
const USUAL_SPEED = 2;

/** It waits so long after the event, when all nodes have heard of it. */
const SETTLED_US = 50_000;

export class Player {
  #first = 0;
  #last = 0;
  #stop = 0;
  /** @type {Caption[]} */
  #events = [];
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
    this.#button.addEventListener("click", () => (this.#frame ? this.pause() : this.play()));
    find("next", HTMLButtonElement).addEventListener("click", () => {
      this.go(events().find((event) => event > this.us) ?? Math.max(this.#stop, this.us));
    });
    find("previous", HTMLButtonElement).addEventListener("click", () => {
      this.go(events().findLast((event) => event < this.us) ?? this.#first);
    });
  }

  /** @param {RunData} data */
  load({ origin: first, ended, run: [, last], captions }) {
    this.#events = captions.flatMap((caption) => (caption.isEvent ? { ...caption, us: caption.us + SETTLED_US } : []));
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
    document.body.classList.remove("playing");
  }

  /** @param {number} [until] */
  play(until = Infinity) {
    if (this.us >= this.#last) this.#show(this.#first);
    const end = Math.min(until, this.us < this.#stop ? this.#stop : this.#last);
    let [exactUs, holdMs] = [this.us, 0];
    this.#animate((passedMs) => {
      holdMs -= passedMs;
      if (holdMs > 0) return true;
      const speed = Number(find("speed", HTMLSelectElement).value);
      const nextUs = Math.min(exactUs + passedMs * 1000 * speed, end);
      const event = this.#events.find(({ us }) => exactUs < us && us <= nextUs);
      if (event) holdMs = Math.min(Math.max(event.text.length * READING_MS, SHORTEST_HOLD_MS), LONGEST_HOLD_MS) * Math.min(USUAL_SPEED / speed, 1);
      exactUs = event?.us ?? nextUs;
      this.#show(exactUs);
      return exactUs < end;
    });
  }

  /**
   * Plays a time in which nothing happens again and again, at the speed of real time.
   * @param {number} from
   * @param {number} to
   */
  repeat(from, to) {
    let exactUs = from;
    this.#animate((passedMs) => {
      exactUs = exactUs < Math.min(to, this.#stop) ? exactUs + passedMs * 1000 : from;
      this.#show(exactUs);
      return true;
    });
  }

  isPlaying() {
    return this.#frame !== 0;
  }

  /** @param {(passedMs: number) => boolean} step Returns whether to go on. */
  #animate(step) {
    this.pause();
    let lastMs = performance.now();
    const nextFrame = () => {
      const nowMs = performance.now();
      // A tab in the background gets no frames, and must not jump to the end when it returns.
      const goesOn = step(Math.min(nowMs - lastMs, 200));
      lastMs = nowMs;
      if (goesOn) this.#frame = requestAnimationFrame(nextFrame);
      else this.pause();
    };
    this.#button.textContent = "Pause";
    document.body.classList.add("playing");
    this.#frame = requestAnimationFrame(nextFrame);
  }

  /** @param {number} us */
  #show(us) {
    this.us = Math.min(Math.max(Math.round(us / 1000) * 1000, this.#first), this.#last);
    this.#slider.value = String((this.us - this.#first) / 1000);
    this.#onTime(this.us);
  }
}
