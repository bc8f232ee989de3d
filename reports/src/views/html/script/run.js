// One run on a page: the picture of the cluster, its stories, the strip and the timeline, all at the same time.

import { mountTimeline } from "../report.js";
import { element, find } from "./dom.js";
import { Picture } from "./picture.js";
import { Player } from "./player.js";
import { Stories } from "./story.js";
import { Strip } from "./strip.js";

/** Of the lines within this time, the one that matters most is shown. */
const TOGETHER_US = 3000;

export class RunView {
  /** @type {Timeline} */
  #timeline;
  #strip;
  #stories = new Stories((us) => this.player.go(us));

  /**
   * @param {RunData} data
   * @param {RunHooks} hooks
   */
  constructor(data, hooks) {
    this.data = data;
    /** @type {Player} */
    this.player = new Player(data.opens ?? this.tellingTime() ?? data.origin, (us) => this.#showTime(us), () => this.#stops());
    this.picture = new Picture(hooks, () => this.#showLine());
    this.#strip = new Strip(data, hooks, (us, story) => {
      if (story) {
        hooks.onStory?.();
        this.#stories.open(story);
      }
      this.player.go(us);
    });
    this.#timeline = mountTimeline(data, { onTime: (/** @type {number} */ chosen) => this.player.go(chosen) });
    this.#loadRest();
  }

  /** @param {RunData} data */
  load(data) {
    this.data = data;
    this.#timeline.load(data);
    this.#loadRest();
  }

  /** A time at which one sees what is wrong: shortly before the longest outage ends, or else after the first fault. */
  tellingTime() {
    const { lanes, bars, origin, ended } = this.data;
    const parts = lanes.flatMap((lane) => lane.parts).filter(({ look, from }) => (look === "down" || look === "losing") && from < ended);
    const [longest] = parts.sort((one, other) => other.to - other.from - (one.to - one.from));
    return longest ? longest.to - 2000 : bars.find(({ from }) => from >= origin)?.from;
  }

  #loadRest() {
    this.#stories.origin = this.data.origin;
    this.#strip.load(this.data);
    this.picture.load(this.data);
    this.player.load(this.data);
  }

  /** The events of the open story, each suspicion and vote, and outside the story's time the important ones of the log. */
  #stops() {
    const told = this.#stories.times();
    const logged = this.#timeline.events().flatMap(({ important, time }) => (important ? time : []));
    const others = logged.filter((us) => us < Math.min(...told) || us > Math.max(...told) + TOGETHER_US);
    const { notes = [], elections = [] } = this.data.moments ?? {};
    const counts = [...notes.filter(([, , topic, note]) => topic === "suspected" && note), ...elections].map(([us]) => us);
    return [...told, ...counts, ...others].map((us) => Math.ceil(us / 1000) * 1000).sort((one, other) => one - other);
  }

  /** @param {number} us */
  #showTime(us) {
    const now = this.#timeline.at(us);
    find("now", HTMLOutputElement).value = now;
    find("time", HTMLInputElement).setAttribute("aria-valuetext", now);
    for (const part of [this.#timeline, this.#strip, this.#stories, this.picture]) part.showTime(us);
    this.#showLine();
  }

  /** The last line of the selected node, or else the last important one of all. */
  #showLine() {
    const observer = this.picture.observer();
    const past = this.#timeline.events().filter(({ time, node, important }) => {
      return time >= this.data.origin && time <= this.player.us && (observer === null ? important : node === observer);
    });
    const [line] = past.filter(({ time }) => time > past[past.length - 1].time - TOGETHER_US).sort((one, other) => one.rank - other.rank);
    const box = find("last-line", HTMLElement);
    const words = line ? `${this.#timeline.at(line.time)} ${this.data.nodes[line.node]?.name ?? "drill"}: ${line.text}` : "";
    if (box.title !== words) box.replaceChildren(element("span", "log", (box.title = words)));
  }
}
