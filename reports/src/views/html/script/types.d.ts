// The data that `data.rs` and `moments.rs` write. Times are microseconds of the event log, and nodes are numbers.

/** The master (-1 for none), the mark, the config epoch, and an index into `Moments.slots`. */
type BeliefRow = [master: number, mark: number, epoch: number, slots: number];

interface Moments {
  /** When the cluster had formed. */
  began: number;
  zones: string[];
  nodes: { name: string; zone: number; host: string | null }[];
  clients: { name: string; zone: number }[];
  slots: string[];
  /** What each node believes about each peer, until `beliefs` says otherwise. */
  first: BeliefRow[];
  beliefs: [time: number, observer: number, peer: number, belief: BeliefRow][];
  states: [time: number, node: number, process: Process, isOk: boolean, isInSync: boolean, epoch: number][];
  links: [time: number, from: number, to: number, isCut: boolean][];
  cutOff: [time: number, node: number, isCutOff: boolean][];
  elections: [time: number, candidate: number, needed: number][];
  votes: [time: number, voter: number, candidate: number, isGranted: boolean][];
}

type Process = "running" | "paused" | "down";

/** The part of a run that the typed modules read. The timeline reads more. */
interface RunData {
  origin: number;
  run: [number, number];
  window: [number, number];
  nodes: { name: string }[];
  failovers: { won: number }[];
  /** `null` if the cluster or its history is too large. */
  moments: Moments | null;
}

interface LogEvent {
  time: number;
  /** -1 if it is about no node. */
  node: number;
  important: boolean;
  text: string;
  note: string;
}

/** Where the timeline has drawn the fault of a step, in pixels. */
interface FaultBar {
  step: number;
  from: number;
  to: number;
  lasts: boolean;
  words: string;
  l: number;
  t: number;
  r: number;
  b: number;
}

interface TimelineHooks {
  /** The user has chosen a time. */
  onTime(us: number): void;
  onDraw?(bars: FaultBar[], usPerPixel: number): void;
}

interface Timeline {
  load(data: RunData): void;
  showTime(us: number): void;
  events(): LogEvent[];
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
  /** Sender and receiver. */
  cuts: [number, number][];
  /** By node: whether it cannot exchange messages with a quorum of the masters. */
  isCutOff: boolean[];
  /** The number of votes that each recent candidate needs. */
  candidates: Map<number, number>;
  votes: { voter: number; candidate: number; isGranted: boolean }[];
}

interface Selected {
  nodes: number[];
  clients: number[];
}

interface PictureHooks {
  /** With this, zones, hosts and clients can be selected too, and several things at once. */
  onSelect?(selected: Selected): void;
}
