// Talks to `redrill lab`. Requests go one after the other, so the drill gets the edits in the order in which they were made.

import { find } from "run/dom.js";

/**
 * @param {string} path
 * @param {RequestInit} [options]
 */
export async function fetchOk(path, options) {
  const response = await fetch(path, options).catch(() => {
    throw new Error("the lab does not answer. If you have stopped it, your last edits are in the folder redrill-out");
  });
  if (!response.ok) throw new Error(await response.text());
  return response;
}

/** @type {(path: string, options?: RequestInit) => Promise<any>} */
export const fetchJson = async (path, options) => (await fetchOk(path, options)).json();

/** @param {unknown} problem Nothing hides the notice. */
export function notify(problem) {
  const notice = find("notice", HTMLElement);
  const words = problem instanceof Error ? problem.message : String(problem ?? "");
  notice.textContent = words && `${words[0].toUpperCase()}${words.slice(1).replace(/\.$/, "")}.`;
  notice.hidden = !words;
}

/** A number for the edits that are undone together. It differs between tabs and reloads. */
export function newGesture() {
  return Math.floor(Math.random() * 2 ** 48);
}

export class Server {
  /** @type {{request: LabRequest, done: (worked: boolean) => void}[]} */
  #waiting = [];
  #isSending = false;
  /** @type {LabState | null} */
  #newest = null;
  #onState;

  /** @param {(state: LabState) => void} onState */
  constructor(onState) {
    this.#onState = onState;
  }

  /** Whether the state lacks something that the user has done. */
  isBehind() {
    return this.#isSending;
  }

  /**
   * A request that still waits is dropped if this one is of the same gesture.
   * @param {LabRequest} request
   * @returns {Promise<boolean>} Whether it has worked.
   */
  send(request) {
    const gestureOf = (/** @type {LabRequest | undefined} */ one) => (one && "gesture" in one ? one.gesture : undefined);
    if (gestureOf(request) !== undefined && gestureOf(request) === gestureOf(this.#waiting.at(-1)?.request)) {
      this.#waiting.pop()?.done(true);
    }
    document.body.ariaBusy = "true";
    return new Promise((done) => {
      this.#waiting.push({ request, done });
      if (!this.#isSending) this.#sendAll();
    });
  }

  async #sendAll() {
    this.#isSending = true;
    for (let next = this.#waiting.shift(); next; next = this.#waiting.shift()) {
      let worked = true;
      /** @type {LabState | null} */
      const state = await fetchJson("do", { method: "POST", body: JSON.stringify(next.request) }).catch((error) => {
        worked = false;
        notify(error);
        // A control that was refused shows the old value again.
        return fetchJson("state").catch(() => null);
      });
      if (worked) notify(null);
      this.#isSending = this.#waiting.length > 0;
      if (state) this.#take(state);
      next.done(worked);
      if (!this.#isSending) return;
    }
  }

  /** @param {LabState} state */
  #take(state) {
    if (!this.#newest || state.version >= this.#newest.version) this.#newest = state;
    this.#onState(this.#newest);
  }

  /** Passes each new state on, until the lab is stopped. */
  async watch() {
    for (;;) this.#take(await fetchJson(`state?after=${this.#newest?.version ?? 0}`));
  }
}
