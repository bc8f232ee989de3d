// Replays the changes of a run up to one time. It has no rule about clusters: the folder `stage` sends the answers.

/** An election takes a few milliseconds. We show it for longer, so that it is visible while the run plays. */
const ELECTION_SHOWN_US = 1_500_000;

/** @type {Belief["mark"][]} */
const MARKS = ["none", "suspected", "failed", "unknown"];

/**
 * The number of changes up to a time.
 * @param {[number, ...unknown[]][]} changes
 * @param {number} us
 */
function countUntil(changes, us) {
  let low = 0;
  let high = changes.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (changes[middle][0] <= us) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * @template {[number, ...unknown[]]} Change
 * @param {Change[]} changes
 * @param {number} from
 * @param {number} to
 */
function between(changes, from, to) {
  return changes.slice(countUntil(changes, from), countUntil(changes, to));
}

/**
 * Equal for two times between which nothing has changed.
 * @param {Moments} moments
 * @param {number} us
 */
export function versionAt(moments, us) {
  const { beliefs, states, rows, notes, splits, cutOff, elections, votes } = moments;
  const now = [beliefs, states, rows, notes, splits, cutOff, elections, votes].map((changes) => countUntil(changes, Math.max(us, moments.began)));
  const past = [elections, votes].map((changes) => countUntil(changes, us - ELECTION_SHOWN_US));
  return [...now, ...past, moments.flows.findLastIndex((flow) => flow.us <= us)].join();
}

/**
 * Before the cluster had formed, it is the moment at which it had.
 * @param {Moments} moments
 * @param {number} time
 * @returns {Moment}
 */
export function momentAt(moments, time) {
  const us = Math.max(time, moments.began);
  const count = moments.nodes.length;

  /** @type {NodeState[]} */
  const states = [];
  for (const [, node, process, isOk, isInSync, epoch] of between(moments.states, -1, us)) {
    states[node] = { process, isOk, isInSync, epoch };
  }

  /** @type {Map<number, BeliefRow>} */
  const rows = new Map();
  for (const [, observer, peer, row] of between(moments.beliefs, -1, us)) rows.set(observer * count + peer, row);

  /** @type {number[]} */
  const seats = [];
  for (const [, node, row] of between(moments.rows, -1, us)) seats[node] = row;

  /** @type {Map<string, Note>[]} */
  const notes = moments.nodes.map(() => new Map());
  for (const [, node, topic, note] of between(moments.notes, -1, us)) {
    if (note) notes[node]?.set(topic, { topic, ...note });
    else notes[node]?.delete(topic);
  }

  const isCutOff = moments.nodes.map(() => false);
  for (const [, node, is] of between(moments.cutOff, -1, us)) isCutOff[node] = is;

  const flows = new Map(moments.flows.filter((flow) => flow.us <= us).map((flow) => [`${flow.client} ${flow.row}`, flow]));

  const since = us - ELECTION_SHOWN_US;
  return {
    states,
    belief(observer, peer) {
      const [master, mark, epoch, slots] = rows.get(observer * count + peer) ?? moments.first[peer];
      return { master: master < 0 ? null : master, mark: MARKS[mark], epoch, slots: moments.slots[slots] };
    },
    split: between(moments.splits, -1, us).at(-1)?.[1] ?? null,
    flows: [...flows.values()],
    rows: seats,
    notes: notes.map((own) => [...own.values()]),
    isCutOff,
    candidates: new Map(between(moments.elections, since, us).map(([, candidate, of, done]) => [candidate, { of, done }])),
    votes: between(moments.votes, since, us).map(([, voter, candidate, isGranted]) => ({ voter, candidate, isGranted })),
  };
}
