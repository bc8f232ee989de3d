// "Make this a test". The limits follow from all seeds, so the dialog waits for these.

import { find } from "run/dom.js";

export class TestDialog {
  #box = find("test-box", HTMLDialogElement);
  /** @type {"seeds" | "limits" | "verdict"} */
  #awaited = "seeds";
  /** @type {DrillState | null} */
  #state = null;
  #server;
  #seeds;

  /**
   * @param {import("./server.js").Server} server
   * @param {Setup} setup
   */
  constructor(server, { seeds, hasFile }) {
    this.#server = server;
    this.#seeds = seeds;
    find("make-test", HTMLButtonElement).addEventListener("click", () => {
      this.#awaited = "seeds";
      this.#box.showModal();
      if (this.#state) this.show(this.#state);
    });
    const keep = find("keep-test", HTMLButtonElement);
    if (hasFile) keep.textContent = "Save the test";
    keep.addEventListener("click", () => {
      this.#box.close();
      find(hasFile ? "save" : "download", HTMLButtonElement).click();
    });
    find("close-test", HTMLButtonElement).addEventListener("click", () => this.#box.close());
  }

  /** @param {DrillState} state */
  show(state) {
    this.#state = state;
    if (!this.#box.open) return;
    const { points, passes, verdict, limits, cannotRun, hasAllSeeds: isDone } = state.current;
    // The notice says why.
    if (cannotRun) this.#box.close();
    if (isDone && this.#awaited === "seeds") this.#addLimits();
    const hasVerdict = isDone && this.#awaited === "verdict";
    const words = passes ? `It passes with all ${this.#seeds} seeds.` : `It fails today. ${verdict}`;
    const status = find("test-state", HTMLElement);
    status.textContent = hasVerdict ? words : `Running seed ${Math.min(points.length + 1, this.#seeds)} of ${this.#seeds}…`;
    status.className = hasVerdict ? (passes ? "valid" : "invalid") : "";
    find("test-made", HTMLElement).hidden = this.#awaited !== "verdict";
    find("limits", HTMLElement).textContent = `[expect]\n${limits ?? ""}`;
    find("command", HTMLElement).textContent = state.command;
  }

  async #addLimits() {
    this.#awaited = "limits";
    if (!(await this.#server.send({ request: "make-test" }))) this.#box.close();
    this.#awaited = "verdict";
    if (this.#state) this.show(this.#state);
  }
}
