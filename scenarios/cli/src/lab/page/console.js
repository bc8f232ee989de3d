// A console as with redis-cli, for any node at the present time.

import { element, find } from "run/dom.js";
import { AFTER_STEP_US } from "./actions.js";

export class NodeConsole {
  /** @type {Exchange[]} */
  #exchanges = [];
  #version = "";
  /** How many commands the arrow keys have gone back. */
  #back = 0;

  /**
   * @param {import("./server.js").Server} server
   * @param {() => import("./actions.js").Bench | null} currentBench A game has none, and its own time.
   */
  constructor(server, currentBench) {
    const line = find("line", HTMLInputElement);
    find("prompt", HTMLFormElement).addEventListener("submit", async (event) => {
      event.preventDefault();
      const command = line.value.trim();
      if (!command) return;
      const bench = currentBench();
      const player = bench?.view.player;
      player?.pause();
      line.value = "";
      this.#back = 0;
      const worked = await server.send({ request: "ask", node: find("asked", HTMLSelectElement).value, command, atMs: bench?.atMs() ?? 0 });
      if (!worked) line.value ||= command;
      else if (this.#exchanges.at(-1)?.isStep) player?.go(player.us + AFTER_STEP_US);
    });
    line.addEventListener("keydown", (event) => {
      const direction = { ArrowUp: 1, ArrowDown: -1 }[event.key];
      if (!direction || (direction < 0 && !this.#back)) return;
      event.preventDefault();
      this.#back = Math.min(this.#back + direction, this.#exchanges.length);
      line.value = this.#exchanges[this.#exchanges.length - this.#back]?.command ?? "";
    });
  }

  /** @param {LabState["nodes"]} nodes */
  offer(nodes) {
    const asked = find("asked", HTMLSelectElement);
    if ([...asked.options].map((option) => option.text).join() === nodes.map(({ label }) => label).join()) return;
    asked.replaceChildren(...nodes.map(({ name, label }) => new Option(label, name)));
  }

  /** @param {Exchange[]} exchanges */
  show(exchanges) {
    this.#exchanges = exchanges;
    const version = JSON.stringify([exchanges.length, exchanges.slice(-2)]);
    if (version === this.#version) return;
    this.#version = version;
    const transcript = find("transcript", HTMLElement);
    const rows = exchanges.map(({ node, atMs, command, reply, isError, isStep }) =>
      element(
        "div",
        "exchange",
        element("div", "asked", element("span", "note", `${node} at ${atMs / 1000} s> `), command),
        element("pre", isError ? "invalid" : "", ...reply.replaceAll("\r", "").trimEnd().split(/^/m).map((line) => element("span", "", line))),
        isStep ? element("div", "note no-game", "Added to the drill as a step.") : "",
      ),
    );
    transcript.replaceChildren(...rows);
    // The start of a long reply matters most.
    transcript.scrollTop = rows.at(-1)?.offsetTop ?? 0;
  }
}
