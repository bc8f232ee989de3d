// Handles on the faults of the strip: drag a fault or its end, or use the arrow keys.

import { element, find, place } from "run/dom.js";
import { BUTTON_WIDTH } from "run/strip.js";
import { newGesture } from "./server.js";

/** A drag changes times in steps of this, and an arrow key by ten times as much. */
const GRID_MS = 100;

/** Pixels. A command has no length, so its handle covers its label. */
const LEAST_WIDTH = 14;

export class Handles {
  /**
   * By step. They stay while the strip is drawn again, and so do the focus and a drag.
   * @type {Map<number, {bar: DrawnBar, whole: HTMLElement, end: HTMLElement, remove: HTMLElement}>}
   */
  #steps = new Map();
  /** @type {DrillState["handles"]} */
  allowed = [];
  #usPerPixel = 1;
  #isHeld = false;
  #server;

  /** @param {import("./server.js").Server} server */
  constructor(server) {
    this.#server = server;
  }

  /**
   * @param {DrawnBar[]} bars
   * @param {number} usPerPixel
   */
  draw(bars, usPerPixel) {
    this.#usPerPixel = usPerPixel;
    const shown = new Set();
    for (const bar of bars) {
      const { step, box } = bar;
      // A step for pods can cause several faults. The first one has its handles.
      if (step === null || !this.allowed[step] || shown.has(step)) continue;
      shown.add(step);
      const handle = this.#steps.get(step) ?? this.#create(step, bar);
      handle.bar = bar;
      const width = Math.max(this.allowed[step].canResize ? box.width : bar.width, LEAST_WIDTH);
      place(handle.whole, box.x, box.y, width, box.height);
      place(handle.end, box.x + width - LEAST_WIDTH / 2, box.y, LEAST_WIDTH, box.height);
      place(handle.remove, (bar.start ?? 0) - BUTTON_WIDTH, box.y, BUTTON_WIDTH, box.height);
      handle.remove.hidden = bar.start === null;
      handle.remove.title = handle.remove.ariaLabel = `Remove step ${step + 1}`;
      handle.whole.title = `Step ${step + 1}: ${bar.words}. Drag it, or use the arrow keys. Delete removes it.`;
      handle.end.title = `The end of step ${step + 1}. Drag it, or use the arrow keys.`;
      handle.end.hidden = !this.allowed[step].canResize;
    }
    for (const [step, { whole, end, remove }] of this.#steps) {
      if (shown.has(step) || this.#isHeld) continue;
      for (const button of [whole, end, remove]) {
        if (document.activeElement === button) find("time", HTMLElement).focus({ preventScroll: true });
        button.remove();
      }
      this.#steps.delete(step);
    }
  }

  /**
   * @param {number} step
   * @param {DrawnBar} bar
   */
  #create(step, bar) {
    const handle = { bar, whole: element("button", "handle"), end: element("button", "handle end"), remove: element("button", "remove", "×") };
    handle.remove.addEventListener("click", () => this.#server.send({ request: "edit", edit: { kind: "remove", step } }));
    /** @type {() => (byMs: number) => Edit} */
    const move = () => (byMs) => ({ kind: "move", step, byMs });
    /** @type {() => (byMs: number) => Edit} */
    const resize = () => {
      const oldMs = onGrid((handle.bar.to - handle.bar.from) / 1000);
      return (byMs) => ({ kind: "resize", step, lastsMs: Math.max(oldMs + byMs, GRID_MS) });
    };
    this.#listen(handle.whole, step, move);
    this.#listen(handle.end, step, resize);
    find("faults", HTMLElement).append(handle.whole, handle.end, handle.remove);
    this.#steps.set(step, handle);
    return handle;
  }

  /**
   * @param {HTMLElement} button
   * @param {number} step
   * @param {() => (byMs: number) => Edit} begin Gives the edits of one gesture.
   */
  #listen(button, step, begin) {
    button.addEventListener("pointerdown", (start) => {
      if (start.button === 0) this.#drag(button, start, begin());
    });
    /** @type {{gesture: number, edit: (byMs: number) => Edit, byMs: number} | null} */
    let pressed = null;
    button.addEventListener("keydown", (event) => {
      const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (direction) {
        // Keys can come faster than pictures, so they add up, as the moves of a drag do.
        pressed ??= { gesture: newGesture(), edit: begin(), byMs: 0 };
        pressed.byMs += direction * GRID_MS * (event.shiftKey ? 1 : 10);
        this.#server.send({ request: "edit", edit: pressed.edit(pressed.byMs), gesture: pressed.gesture });
      } else if (event.key === "Delete" || event.key === "Backspace") {
        this.#server.send({ request: "edit", edit: { kind: "remove", step } });
      }
      if (direction || event.key === "Backspace") event.preventDefault();
      if (!direction && event.key !== "Shift") pressed = null;
    });
    for (const name of ["blur", "pointerdown"]) button.addEventListener(name, () => (pressed = null));
  }

  /**
   * @param {HTMLElement} button
   * @param {PointerEvent} start
   * @param {(byMs: number) => Edit} edit
   */
  #drag(button, start, edit) {
    const [gesture, usPerPixel] = [newGesture(), this.#usPerPixel];
    const listening = new AbortController();
    let sentMs = 0;
    const move = (/** @type {PointerEvent} */ now) => {
      const byMs = onGrid(((now.clientX - start.clientX) * usPerPixel) / 1000);
      if (byMs === sentMs) return;
      sentMs = byMs;
      this.#server.send({ request: "edit", edit: edit(byMs), gesture });
    };
    const end = () => {
      listening.abort();
      this.#isHeld = false;
    };
    this.#isHeld = true;
    button.setPointerCapture(start.pointerId);
    button.addEventListener("pointermove", move, { signal: listening.signal });
    button.addEventListener("lostpointercapture", end, { signal: listening.signal });
  }
}

/** @param {number} ms */
function onGrid(ms) {
  return Math.round(ms / GRID_MS) * GRID_MS;
}
