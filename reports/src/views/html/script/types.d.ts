// The data that `data.rs` and the folder `stage` write. Times are microseconds of the event log, and nodes are numbers.

/** The master (-1 for none), the mark, the config epoch, and an index into `Moments.slots`. */
type BeliefRow = [master: number, mark: number, epoch: number, slots: number];

interface Moments {
  /** When the cluster had formed. */
  began: number;
  /** HTML, without the cards. */
  grid: string;
  /** By node. */
  columns: number[];
  hosts: (string | null)[];
  /** The node that takes the writes of a client for a row, from this time on. `null`: they fail. */
  flows: Flow[];
  rows: [time: number, node: number, row: number][];
  /** Names. */
  nodes: string[];
  clients: string[];
  slots: string[];
  /** What each node believes about each peer, until `beliefs` says otherwise. */
  first: BeliefRow[];
  beliefs: [time: number, observer: number, peer: number, belief: BeliefRow][];
  states: [time: number, node: number, process: Process, isOk: boolean, isInSync: boolean, epoch: number][];
  notes: [time: number, node: number, topic: string, note: Omit<Note, "topic"> | null][];
  splits: [time: number, split: Split | null][];
  cutOff: [time: number, node: number, isCutOff: boolean][];
  elections: [time: number, candidate: number, needed: number, received: number][];
  votes: [time: number, voter: number, candidate: number, isGranted: boolean][];
}

interface Flow {
  us: number;
  client: number;
  row: number;
  node: number | null;
}

interface Caption {
  us: number;
  text: string;
  isEvent: boolean;
}

/** A line on a card. Its gauge has `of` boxes. */
interface Note {
  topic: string;
  words: string;
  done: number;
  of: number;
  /** The start and the end of a countdown, which comes before the words. */
  runs?: [number, number];
}

interface Split {
  label: string;
  /** The one with the most masters first. */
  sides: Selected[];
}

interface Bar extends Selected {
  from: number;
  to: number;
  words: string;
  /** `null` for weather. */
  step: number | null;
}

interface LanePart {
  from: number;
  to: number;
  look: string;
  words: string;
  story: string | null;
}

interface Lane {
  title: string;
  parts: LanePart[];
  losses: LanePart[];
}

type Process = "running" | "paused" | "down";

/** The part of a run that the typed modules read. The timeline reads more. */
interface RunData {
  /** When the drill began, and when it ended. */
  origin: number;
  ended: number;
  opens: number | null;
  bars: Bar[];
  /** By row. */
  lanes: Lane[];
  /** The first is from the start. */
  captions: Caption[];
  run: [number, number];
  nodes: { name: string; address: string }[];
  /** `null` if the cluster or its history is too large. */
  moments: Moments | null;
}

/** Where the strip has drawn a fault. */
interface DrawnBar extends Bar {
  box: DOMRect;
  /** That of its label too. */
  width: number;
  /** Where it or its label begins. `null` if other bars share its place. */
  start: number | null;
}

interface Timeline {
  load(data: RunData): void;
  showTime(us: number): void;
  /** A time as its axis writes it. */
  at(us: number): string;
}

interface Belief {
  /** `null` for a master. */
  master: number | null;
  mark: "none" | "suspected" | "failed" | "unknown";
  epoch: number;
  slots: string;
}

interface NodeState {
  process: Process;
  isOk: boolean;
  isInSync: boolean;
  epoch: number;
}

/** The cluster at one time. */
interface Moment {
  states: NodeState[];
  belief(observer: number, peer: number): Belief;
  split: Split | null;
  flows: Flow[];
  /** By node. */
  rows: number[];
  notes: Note[][];
  /** By node: whether it cannot exchange messages with a quorum of the masters. */
  isCutOff: boolean[];
  /** The votes that each recent candidate has, of those that it needs. */
  candidates: Map<number, { done: number; of: number }>;
  votes: { voter: number; candidate: number; isGranted: boolean }[];
}

interface Selected {
  nodes: number[];
  clients: number[];
}

interface RunHooks {
  /** The selection or the picture has changed. With this, several things can be selected at once. */
  onPicture?(): void;
  onStrip?(bars: DrawnBar[], usPerPixel: number): void;
  /** An outage or a loss was clicked. */
  onStory?(): void;
}
