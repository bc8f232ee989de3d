// What the page and the server send each other. `view.rs`, `runs.rs`, `requests.rs` and `edit.rs` have the other end.

interface Setup {
  fileName: string;
  hasFile: boolean;
  hasServers: boolean;
  engines: string[];
  library: { title: string; drills: { name: string; question: string }[] }[];
  plotted: { name: string; meaning: string }[];
  seeds: number;
}

interface LabState {
  version: number;
  /** The label has the first address, as replies show it. */
  nodes: { name: string; label: string }[];
  console: Exchange[];
  failure: string | null;
  /** One of these two is `null`. */
  game: GameState | null;
  drill: DrillState | null;
}

interface GameState {
  number: number;
  nowMs: number;
  endMs: number;
  /** `null` while the drill runs again. */
  observed: Observed | null;
}

interface Observed {
  seconds: [ok: number, failed: number][];
  /** HTML. */
  errors: string;
  log: string;
}

interface DrillState {
  question: string | null;
  comment: string | null;
  backup: string | null;
  tours: string[];
  /** These three are HTML. */
  grade: string | null;
  debrief: string | null;
  remedies: string | null;
  searchStage: string | null;
  remediesFailure: string | null;
  text: string;
  mistakes: Mistake[];
  isValid: boolean;
  isSaved: boolean;
  canUndo: boolean;
  canRedo: boolean;
  command: string;
  seed: string;
  /** By step. */
  handles: { canMove: boolean; canResize: boolean }[];
  /** Changes with the picture. */
  shown: string | null;
  /** `null` unless the run for the picture goes on. */
  progress: number | null;
  current: Variant;
  pinned: Variant | null;
}

interface Mistake {
  line: number | null;
  message: string;
  help: string | null;
  isError: boolean;
}

interface Variant {
  id: number;
  /** Its keys that the other variant does not have. */
  difference: string | null;
  nodeTimeout: number;
  slowestFailoverMs: number;
  hasAllSeeds: boolean;
  cannotRun: boolean;
  assumesTimeout: boolean;
  /** Its `[expect]`, as TOML. */
  limits: string | null;
  persistence: string;
  engine: string;
  /** HTML, when several seeds have run. */
  otherSeeds: string | null;
  /** These three are about all runs so far. */
  passes: boolean;
  verdict: string | null;
  answers: [question: string, answer: string][] | null;
  /** Each has a value for each of `Setup.plotted`, unless that is unknown. */
  points: { seed: string; values: ({ value: number; words: string } | null)[] }[];
}

interface Exchange {
  node: string;
  command: string;
  atMs: number;
  reply: string;
  isError: boolean;
  isStep: boolean;
}

interface RunPicture {
  /** The first five are HTML, in which the server has escaped all names. */
  texts: { headline: string; answers: string; why: string; repair: string; legend: string; canRepair: boolean; isCalm: boolean; traceHash: string };
  data: RunData;
}

type Fault = "kill" | "stall" | "cut" | "partition" | "start";

type Edit =
  | { kind: "fault"; fault: Fault; targets: string[]; atMs: number; lastsMs: number | null }
  | { kind: "add-replica"; master: string; atMs: number }
  | { kind: "move-slots"; slots: string; from: string; to: string; atMs: number }
  | { kind: "move"; step: number; byMs: number }
  | { kind: "resize"; step: number; lastsMs: number }
  | { kind: "remove"; step: number }
  | { kind: "node-timeout"; ms: number }
  | { kind: "persistence"; persistence: string }
  | { kind: "engine"; engine: string };

type GameMove =
  | { move: "begin"; number: number }
  | { move: "advance"; byMs: number }
  | { move: "start" | "stop"; node: string }
  | { move: "retry"; atMs: number }
  | { move: "finish" | "leave" };

type LabRequest =
  | ({ request: "game" } & GameMove)
  | { request: "try"; remedy: number }
  | { request: "edit"; edit: Edit; gesture?: number }
  | { request: "text"; text: string; gesture: number }
  | { request: "library"; name: string }
  | { request: "tour"; tour: string }
  | { request: "cluster"; text: string; zones: string }
  | { request: "show"; seed: string; pinned: boolean }
  | { request: "ask"; node: string; command: string; atMs: number }
  | { request: "undo" | "redo" | "make-test" | "repair" | "pin" | "unpin" | "save" | "downloaded" };
