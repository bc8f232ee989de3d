// One run on a page: the picture of the cluster, its stories, the strip and the timeline, all at the same time.

import { mountTimeline } from "../report.js";
import { find, showText } from "./dom.js";
import { Picture } from "./picture.js";
import { Player } from "./player.js";
import { Stories } from "./story.js";
import { Strip } from "./strip.js";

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
    this.picture = new Picture(hooks, () => this.#showCaption());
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

  /** The events of the open story and of the captions, and each suspicion and vote. */
  #stops() {
    const told = [...this.#stories.times(), ...this.data.captions.flatMap(({ us, isEvent }) => (isEvent ? us : []))];
    const { notes = [], elections = [] } = this.data.moments ?? {};
    const counts = [...notes.filter(([, , topic, note]) => topic === "suspected" && note), ...elections].map(([us]) => us);
    return [...told, ...counts].map((us) => Math.ceil(us / 1000) * 1000).sort((one, other) => one - other);
  }

  /** @param {number} us */
  #showTime(us) {
    const now = this.#timeline.at(us);
    find("now", HTMLOutputElement).value = now;
    find("time", HTMLInputElement).setAttribute("aria-valuetext", now);
    for (const part of [this.#timeline, this.#strip, this.#stories, this.picture]) part.showTime(us);
    this.#showCaption();
  }

  #showCaption() {
    const own = this.picture.caption();
    const last = this.data.captions.findLast(({ us }) => us <= this.player.us);
    const time = !own && last?.isEvent ? `${((last.us - this.data.origin) / 1e6).toFixed(1)} s ` : "";
    showText("caption-time", time);
    showText("caption-text", own ?? last?.text ?? "");
  }
}
