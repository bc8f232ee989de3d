// Starts the lab, and shows each new state of it.

import { clickedData, find, findAll, showHtml, showText } from "run/dom.js";
import { RunView } from "run/run.js";
import { mountTheme } from "run/theme.js";
import { AFTER_STEP_US, mountActions, offerLengths, showActions } from "./actions.js";
import { NodeConsole } from "./console.js";
import { mountEditor, showEditor } from "./editor.js";
import { GameDay } from "./game.js";
import { Handles } from "./handles.js";
import { mountLasso } from "./lasso.js";
import { mountPaste } from "./paste.js";
import { mountSeeds, showSeeds } from "./seeds.js";
import { Server, fetchJson, notify } from "./server.js";
import { mountSettings, showSettings } from "./settings.js";
import { mountTabs, showTab } from "./tabs.js";
import { TestDialog } from "./test-dialog.js";

/** The time at which a drill without faults opens: the clients have written something by then. */
const FIRST_US = 5_000_000;

/** Without a fault, the page plays this time again and again. */
const CALM_US = 10_000_000;

/** A story plays from so long before its first event until so long after its last one. */
const MARGIN_US = 1_500_000;

const wantsMotion = () => !matchMedia("(prefers-reduced-motion: reduce)").matches;

class LabPage {
  server = new Server((state) => this.#show(state));
  #handles = new Handles(this.server);
  #console = new NodeConsole(this.server, () => this.#bench);
  #game = new GameDay(this.server, () => this.#atMs());
  /** @type {LabState | null} */
  #state = null;
  /** @type {import("./actions.js").Bench | null} */
  #bench = null;
  /** @type {{shown: string, headline: string, isCalm: boolean} | null} */
  #picture = null;
  #isLoading = false;
  /** Whether the next picture is of another drill, so that the present time means nothing for it. */
  #isNew = false;
  /** @type {number | null} */
  #observer = null;
  /**
   * From where the picture is to play, once it has the last edit.
   * @type {"start" | "here" | null}
   */
  #playsFrom = null;
  #test;
  #setup;

  /** @param {Setup} setup */
  constructor(setup) {
    this.#setup = setup;
    mountTheme();
    mountTabs();
    mountSettings(this.server, setup);
    mountEditor(this.server, setup, () => this.#atMs());
    mountSeeds(this.server);
    this.#test = new TestDialog(this.server, setup);
    // With a file, one slip would save another cluster over it.
    if (!setup.hasFile) mountPaste((text, zones) => this.#open({ request: "cluster", text, zones }));
    find("tours", HTMLElement).addEventListener("click", async (event) => {
      const tour = clickedData(event, "tour");
      if (tour && (await this.#open({ request: "tour", tour }))) this.#playWhenShown("start");
    });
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

  /** @param {LabRequest} request It opens another drill. */
  #open(request) {
    this.#isNew = true;
    this.#bench?.view.picture.select({ nodes: [], clients: [] });
    showTab("tab-why");
    return this.server.send(request);
  }

  /** @param {"start" | "here"} from */
  #playWhenShown(from) {
    this.#playsFrom = from;
    if (this.#state) this.#show(this.#state);
  }

  #playStory() {
    const view = this.#bench?.view;
    const times = view?.data.captions.flatMap(({ us, isEvent }) => (isEvent ? us : [])) ?? [];
    if (view && times.length) {
      if (this.#playsFrom === "start") view.player.go(times[0] - MARGIN_US);
      else view.player.go(view.player.us - AFTER_STEP_US - 1000);
      // The story is over when the cards are, for example after a sync.
      const notes = view.data.moments?.notes.flatMap(([us, , , note]) => (note || us >= view.data.ended ? [] : us)) ?? [];
      view.player.play(Math.max(times[times.length - 1], notes.at(-1) ?? 0) + MARGIN_US);
    }
    this.#playsFrom = null;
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
    const isBusy = this.server.isBehind() || this.#isLoading || isRunning;
    if (!isBusy && this.#playsFrom) this.#playStory();
    document.body.ariaBusy = String(isBusy);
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
    this.#test.show(drill);
    offerLengths(drill.current.slowestFailoverMs);
    this.#showTop(drill);
    showHtml("remedies", drill.remedies ?? "");
    const searching = `Searching: ${drill.searchStage ?? "running the seeds"}…`;
    find("searching", HTMLElement).textContent = drill.remedies ? "" : (drill.remediesFailure ?? searching);
    find("about", HTMLElement).hidden = !drill.question;
    for (const id of /** @type {const} */ (["question", "comment"])) showText(id, drill[id] ?? "");
    const progress = find("progress", HTMLProgressElement);
    progress.hidden = !drill.progress;
    progress.value = drill.progress ?? 0;
    if (drill.shown && drill.shown !== this.#picture?.shown && !this.#isLoading) this.#load(drill.shown).catch(notify);
    this.#isNew &&= this.#isLoading || this.server.isBehind() || drill.progress !== null;
  }

  /** @param {DrillState} drill */
  #showTop({ grade, tours, current }) {
    const isCalm = this.#picture?.isCalm === true && !grade;
    document.body.classList.toggle("calm", isCalm);
    find("welcome", HTMLElement).hidden = !isCalm;
    showHtml("headline", grade ?? (isCalm ? "" : (this.#picture?.headline ?? "")));
    showHtml("played", grade ? (this.#picture?.headline ?? "") : "");
    showHtml("other-seeds", isCalm || grade ? "" : (current.otherSeeds ?? ""));
    for (const button of findAll(document, "[data-tour]")) button.hidden = !tours.includes(button.dataset.tour ?? "");
    find("tours", HTMLElement).hidden = !tours.length;
  }

  /** @param {string} shown */
  async #load(shown) {
    this.#isLoading = true;
    try {
      /** @type {RunPicture} */
      const picture = await fetchJson("picture");
      this.#showPicture(picture);
      this.#picture = { shown, headline: picture.texts.headline, isCalm: picture.texts.isCalm };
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
    if (this.#isNew || keptMs === null) {
      view.player.go(telling ?? data.origin + FIRST_US);
      if (texts.isCalm && wantsMotion()) view.player.repeat(data.origin + FIRST_US, data.origin + FIRST_US + CALM_US);
    } else if (hasMoved || (this.#picture?.isCalm && !texts.isCalm)) {
      view.player.go(data.origin + Number(keptMs) * 1000);
    }
  }

  /** @param {RunData} data */
  #mount(data) {
    const view = new RunView(data, {
      onStrip: (bars, usPerPixel) => this.#handles.draw(bars, usPerPixel),
      onPicture: () => this.#onPicture(),
      onStory: () => showTab("tab-why"),
    });
    /** @type {import("./actions.js").Bench} */
    const bench = {
      server: this.server,
      view,
      atMs: () => this.#atMs(),
      canResize: (step) => this.#handles.allowed[step]?.canResize,
      onFault: () => wantsMotion() && this.#playWhenShown("here"),
    };
    // One selects something in order to act at this time.
    find("picture", HTMLElement).addEventListener("pointerdown", () => this.#stopOnGrid());
    for (const id of ["picture", "node-search", "line"]) find(id, HTMLElement).addEventListener("focusin", () => this.#stopOnGrid());
    addEventListener("pagehide", () => sessionStorage.setItem(location.pathname, String(bench.atMs())));
    mountActions(bench);
    mountLasso(bench);
    return bench;
  }

  #stopOnGrid() {
    const view = this.#bench?.view;
    const gridMs = this.#picture?.isCalm ? 1000 : 100;
    if (view?.player.isPlaying()) view.player.go(view.data.origin + Math.ceil(this.#atMs() / gridMs) * gridMs * 1000);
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
