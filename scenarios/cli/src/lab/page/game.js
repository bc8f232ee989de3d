// Game day. The lab keeps its clock, and sends only the past.

import { find, showHtml } from "run/dom.js";
import { showTab } from "./tabs.js";
import { drawTraffic } from "./traffic.js";

const TICK_MS = 250;
const SKIP_MS = 5000;
const INPUTS = ["tick", "skip", "finish", "send", "power-start", "power-stop"];

export class GameDay {
  #isSecret = false;
  /** Whether the page has seen the first moment of this game. */
  #hasBegun = false;
  #timer = 0;
  #server;

  /**
   * @param {import("./server.js").Server} server
   * @param {() => number} atMs The time of the picture.
   */
  constructor(server, atMs) {
    this.#server = server;
    const number = find("number", HTMLInputElement);
    number.valueAsNumber = 1 + Math.floor(Math.random() * 999);
    find("begin", HTMLFormElement).addEventListener("submit", async (event) => {
      event.preventDefault();
      find("game-day", HTMLDetailsElement).open = false;
      if (await server.send({ request: "game", move: "begin", number: number.valueAsNumber })) number.stepUp();
    });
    /** @type {Record<string, () => GameMove>} */
    const moves = {
      skip: () => ({ move: "advance", byMs: SKIP_MS }),
      finish: () => ({ move: "finish" }),
      leave: () => ({ move: "leave" }),
      retry: () => ({ move: "retry", atMs: 0 }),
      "retry-here": () => ({ move: "retry", atMs: atMs() }),
      "power-start": () => ({ move: "start", node: find("asked", HTMLSelectElement).value }),
      "power-stop": () => ({ move: "stop", node: find("asked", HTMLSelectElement).value }),
    };
    for (const [id, move] of Object.entries(moves)) {
      find(id, HTMLButtonElement).addEventListener("click", async () => {
        // The next tick would hide the notice.
        if (!(await server.send({ request: "game", ...move() }))) this.#run(false);
      });
    }
    find("tick", HTMLButtonElement).addEventListener("click", () => this.#run(!this.#timer));
  }

  /** @param {LabState} state */
  show({ game, drill }) {
    document.body.classList.toggle("secret", game !== null);
    for (const id of ["game", "power"]) find(id, HTMLElement).hidden = !game;
    find("leave", HTMLElement).hidden = !game && !drill?.debrief;
    find("after-game", HTMLElement).hidden = !drill?.debrief;
    showHtml("debrief", drill?.debrief ?? "");
    if (this.#isSecret !== (game !== null)) {
      this.#isSecret = game !== null;
      showTab(game ? "tab-console" : "tab-why");
      showObserved({ seconds: [], errors: "", log: "" }, 1);
      find("clock", HTMLOutputElement).value = "Preparing…";
      this.#hasBegun = false;
      if (!game) find("tab-why", HTMLElement).focus();
    }
    const begins = !this.#hasBegun && Boolean(game?.observed);
    this.#hasBegun ||= begins;
    for (const id of INPUTS) find(id, HTMLButtonElement).disabled = game !== null && !this.#hasBegun;
    if (begins) find("tick", HTMLElement).focus();
    if (!game || game.nowMs >= game.endMs) this.#run(false);
    if (!game) return;
    find("game-title", HTMLElement).textContent = `Game ${game.number}`;
    // The clock waits for the run, so that old errors never stand under a new time.
    if (!game.observed) return;
    find("clock", HTMLOutputElement).value = `${(game.nowMs / 1000).toFixed(1)} s of ${game.endMs / 1000} s`;
    showObserved(game.observed, game.endMs / 1000);
  }

  /** @param {boolean} runs */
  #run(runs) {
    clearInterval(this.#timer);
    const tick = () => this.#server.isBehind() || this.#server.send({ request: "game", move: "advance", byMs: TICK_MS });
    this.#timer = runs ? setInterval(tick, TICK_MS) : 0;
    find("tick", HTMLButtonElement).textContent = runs ? "Pause" : "Play";
  }
}

/**
 * @param {Observed} observed
 * @param {number} length Of the game, in seconds.
 */
function showObserved({ seconds, errors, log }, length) {
  drawTraffic(seconds, length);
  showHtml("errors", errors);
  showHtml("logs", log);
}
