// Starts the lab, and shows each new state of it.

import { clickedData, find, showHtml } from "run/dom.js";
import { RunView } from "run/run.js";
import { mountTheme } from "run/theme.js";
import { mountActions, showActions } from "./actions.js";
import { NodeConsole } from "./console.js";
import { mountEditor, showEditor } from "./editor.js";
import { GameDay } from "./game.js";
import { Handles } from "./handles.js";
import { mountLasso } from "./lasso.js";
import { mountSeeds, showSeeds } from "./seeds.js";
import { Server, fetchJson, notify } from "./server.js";
import { mountSettings, showSettings } from "./settings.js";
import { mountTabs, showTab } from "./tabs.js";

/** The time at which a drill without faults opens: the clients have written something by then. */
const FIRST_US = 5_000_000;

class LabPage {
  server = new Server((state) => this.#show(state));
  #handles = new Handles(this.server);
  #console = new NodeConsole(this.server, () => this.#bench);
  #game = new GameDay(this.server, () => this.#atMs());
  /** @type {LabState | null} */
  #state = null;
  /** @type {import("./actions.js").Bench | null} */
  #bench = null;
  /** @type {{shown: string, headline: string} | null} */
  #picture = null;
  #isLoading = false;
  /** Whether the next picture is of another drill, so that the present time means nothing for it. */
  #isNew = false;
  /** @type {number | null} */
  #observer = null;
  #setup;

  /** @param {Setup} setup */
  constructor(setup) {
    this.#setup = setup;
    mountTheme();
    mountTabs();
    mountSettings(this.server, setup);
    mountEditor(this.server, setup, () => this.#atMs());
    mountSeeds(this.server);
    find("suggest", HTMLButtonElement).addEventListener("click", () => this.server.send({ request: "repair" }));
    find("library", HTMLElement).addEventListener("change", () => {
      this.#isNew = true;
      showTab("tab-why");
    });
    find("remedies", HTMLElement).addEventListener("click", async (event) => {
      const remedy = clickedData(event, "remedy");
      if (remedy && (await this.server.send({ request: "try", remedy: Number(remedy) }))) showTab("tab-seeds");
    });
  }

  #atMs() {
    const view = this.#bench?.view;
    return view ? Math.max(Math.round((view.player.us - view.data.origin) / 1000), 0) : 0;
  }

  /** @param {LabState} state */
  #show(state) {
    this.#state = state;
    this.#game.show(state);
    this.#console.offer(state.nodes);
    this.#console.show(state.console);
    if (state.drill) this.#showDrill(state.drill, state.nodes.length);
    else this.#isNew = true;
    if (state.failure) notify(`This drill cannot run: ${state.failure}`);
    const isRunning = state.drill ? state.drill.progress !== null : !state.game?.observed;
    document.body.ariaBusy = String(this.server.isBehind() || this.#isLoading || isRunning);
  }

  /**
   * @param {DrillState} drill
   * @param {number} nodes
   */
  #showDrill(drill, nodes) {
    this.#handles.allowed = drill.handles;
    // Otherwise the controls would jump back to what the user has just changed.
    if (!this.server.isBehind()) {
      showSettings(drill, this.#setup, nodes);
      showEditor(drill, this.#isNew);
    }
    showSeeds(drill, this.#setup);
    showHtml("headline", drill.current.top ?? this.#picture?.headline ?? "");
    showHtml("remedies", drill.remedies ?? "");
    const searching = `Searching: ${drill.searchStage ?? "running the seeds"}…`;
    find("searching", HTMLElement).textContent = drill.remedies ? "" : (drill.remediesFailure ?? searching);
    find("about", HTMLElement).hidden = !drill.question;
    for (const id of /** @type {const} */ (["question", "comment"])) find(id, HTMLElement).textContent = drill[id];
    const progress = find("progress", HTMLProgressElement);
    progress.hidden = !drill.progress;
    progress.value = drill.progress ?? 0;
    if (drill.shown && drill.shown !== this.#picture?.shown && !this.#isLoading) this.#load(drill.shown).catch(notify);
    this.#isNew &&= this.#isLoading || this.server.isBehind() || drill.progress !== null;
  }

  /** @param {string} shown */
  async #load(shown) {
    this.#isLoading = true;
    try {
      /** @type {RunPicture} */
      const picture = await fetchJson("picture");
      this.#showPicture(picture);
      this.#picture = { shown, headline: picture.texts.headline };
    } finally {
      this.#isLoading = false;
    }
    if (this.#state) this.#show(this.#state);
  }

  /** @param {RunPicture} picture */
  #showPicture({ texts, data }) {
    // Another seed forms its cluster at another time, so we keep the time of the drill.
    const keptMs = this.#bench ? this.#atMs() : sessionStorage.getItem(location.pathname);
    const hasMoved = data.origin !== this.#bench?.view.data.origin;
    for (const id of /** @type {const} */ (["answers", "why", "repair", "legend"])) showHtml(id, texts[id]);
    find("suggest", HTMLButtonElement).hidden = !texts.canRepair;
    document.body.dataset.traceHash = texts.traceHash;
    this.#bench?.view.load(data);
    const { view } = (this.#bench ??= this.#mount(data));
    const telling = view.tellingTime();
    find("hint", HTMLElement).hidden = telling !== undefined;
    find("help", HTMLElement).hidden = telling === undefined;
    if (this.#isNew || keptMs === null) view.player.go(telling ?? data.origin + FIRST_US);
    else if (hasMoved) view.player.go(data.origin + Number(keptMs) * 1000);
  }

  /** @param {RunData} data */
  #mount(data) {
    const view = new RunView(data, {
      onStrip: (bars, usPerPixel) => this.#handles.draw(bars, usPerPixel),
      onPicture: () => this.#onPicture(),
      onStory: () => showTab("tab-why"),
    });
    /** @type {import("./actions.js").Bench} */
    const bench = { server: this.server, view, atMs: () => this.#atMs(), canResize: (step) => this.#handles.allowed[step]?.canResize };
    addEventListener("pagehide", () => sessionStorage.setItem(location.pathname, String(bench.atMs())));
    mountActions(bench);
    mountLasso(bench);
    return bench;
  }

  #onPicture() {
    if (!this.#bench) return;
    showActions(this.#bench);
    const observer = this.#bench.view.picture.observer();
    if (observer !== null && observer !== this.#observer) find("asked", HTMLSelectElement).selectedIndex = observer;
    this.#observer = observer;
  }
}

fetchJson("setup")
  .then((setup) => new LabPage(setup).server.watch())
  .catch(notify);
