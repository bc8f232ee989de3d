// Starts the lab, and shows each new state of it.

import { find } from "run/dom.js";
import { RunView } from "run/run.js";
import { mountActions, showTarget } from "./actions.js";
import { NodeConsole } from "./console.js";
import { mountEditor, showEditor } from "./editor.js";
import { Handles } from "./handles.js";
import { mountLasso } from "./lasso.js";
import { mountSeeds, showSeeds } from "./seeds.js";
import { Server, fetchJson, notify } from "./server.js";
import { mountSettings, showSettings } from "./settings.js";

/** The time at which a new page starts: the clients have written something by then. */
const FIRST_MS = 5000;

class LabPage {
  server = new Server((state) => this.#show(state));
  #handles = new Handles(this.server);
  /** @type {LabState | null} */
  #state = null;
  /** @type {{bench: import("./actions.js").Bench, console: NodeConsole} | null} */
  #mounted = null;
  /** @type {RunPicture | null} */
  #picture = null;
  /**
   * The `shown` of the picture.
   * @type {string | null}
   */
  #shown = null;
  #isLoading = false;
  #setup;

  /** @param {Setup} setup */
  constructor(setup) {
    this.#setup = setup;
    mountSettings(this.server, setup);
    mountEditor(this.server, setup);
    mountSeeds(this.server);
    find("suggest", HTMLButtonElement).addEventListener("click", () => this.server.send({ request: "repair" }));
  }

  /** @param {LabState} state */
  #show(state) {
    this.#state = state;
    this.#handles.allowed = state.handles;
    // Otherwise the controls would jump back to what the user has just changed.
    if (!this.server.isBehind()) {
      showSettings(state);
      showEditor(state, this.#setup);
    }
    showSeeds(state, this.#setup);
    this.#mounted?.console.show(state.console);
    const progress = find("progress", HTMLProgressElement);
    progress.hidden = !state.progress;
    progress.value = state.progress ?? 0;
    if (state.failure) notify(`This drill cannot run: ${state.failure}`);
    if (state.shown !== this.#shown && !this.#isLoading) this.#load(state.shown).catch(notify);
    document.body.ariaBusy = String(this.server.isBehind() || this.#isLoading || state.progress !== null);
  }

  /** @param {string | null} shown */
  async #load(shown) {
    this.#isLoading = true;
    try {
      this.#showPicture(await fetchJson("picture"));
      this.#shown = shown;
    } finally {
      this.#isLoading = false;
    }
    if (this.#state) this.#show(this.#state);
  }

  /** @param {RunPicture} picture */
  #showPicture(picture) {
    // Another seed forms its cluster at another time, so we keep the time of the drill.
    const atMs = this.#mounted?.bench.atMs() ?? Number(sessionStorage.getItem(location.pathname) ?? FIRST_MS);
    const hasMoved = picture.data.origin !== this.#picture?.data.origin;
    this.#picture = picture;
    for (const id of /** @type {const} */ (["answers", "explanations", "repair", "legend"])) find(id, HTMLElement).innerHTML = picture.texts[id];
    find("suggest", HTMLButtonElement).hidden = !picture.texts.canRepair;
    document.body.dataset.traceHash = picture.texts.traceHash;
    if (this.#mounted) this.#mounted.bench.view.load(picture.data);
    else this.#mounted = this.#mount(picture.data, picture.data.origin + atMs * 1000);
    if (hasMoved) this.#mounted.bench.view.player.go(picture.data.origin + atMs * 1000);
    this.#mounted.console.offer(picture.data.nodes.map((node) => node.name));
  }

  /**
   * @param {RunData} data
   * @param {number} us
   */
  #mount(data, us) {
    const view = new RunView(data, us, {
      onDraw: (bars, usPerPixel) => this.#handles.draw(bars, usPerPixel),
      onSelect: () => this.#onSelect(),
    });
    /** @type {import("./actions.js").Bench} */
    const bench = {
      server: this.server,
      view,
      atMs: () => Math.max(Math.round((view.player.us - (this.#picture?.data.origin ?? 0)) / 1000), 0),
      namedHosts: () => this.#picture?.texts.namedHosts ?? [],
    };
    addEventListener("pagehide", () => sessionStorage.setItem(location.pathname, String(bench.atMs())));
    mountActions(bench);
    mountLasso(bench);
    return { bench, console: new NodeConsole(bench) };
  }

  #onSelect() {
    if (!this.#mounted) return;
    const { bench } = this.#mounted;
    showTarget(bench);
    const observer = bench.view.picture.observer();
    if (observer !== null) find("asked", HTMLSelectElement).selectedIndex = observer;
  }
}

fetchJson("setup")
  .then((setup) => new LabPage(setup).server.watch())
  .catch(notify);
