//! The commands of the programs in a run, as moments for which a step can wait.

use std::collections::BTreeMap;

use redrill_node::key_slot;
use redrill_sim::judge::programs::{Patterns, cut_short, own_end_us};
use redrill_sim::log::attempt::{Attempt, End, Purpose, VERBS, constant_part};
use redrill_sim::trace::{Event, Header, NodeInfo, Phase, Trace};

use super::kinds::Kind;

/// A fault hits a subscription this long after its command, when the program relies on it, ms.
const SUBSCRIBED_MS: u64 = 1_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Moments {
    pub(super) seed: u64,
    pub(super) patterns: Patterns,
    /// In the order in which they were sent. A program has many commands of one kind and few of another, and each kind
    /// deserves the same number of faults.
    pub(super) kinds: BTreeMap<Kind, Vec<Moment>>,
    /// Of the drill.
    pub(super) duration_ms: u64,
    /// The programs that ended by themselves, and when.
    pub(super) ends_ms: BTreeMap<String, u64>,
    /// When the last test suite would have ended that the end of the drill has killed.
    pub(super) unreached_end_ms: Option<u64>,
    /// The text of each command, for [`Moments::nth`].
    lines: Vec<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Moment {
    pub(super) program: String,
    /// The `after` of a step, and the index of this command among all. `None` for a mere time.
    pub(super) after: Option<(String, usize)>,
    pub(super) at_ms: u64,
    /// Until its reply, rounded up.
    pub(super) took_ms: u64,
    pub(super) slot: u16,
    /// `key:NAME` or `slot:N`, for selectors.
    pub(super) place: String,
    pub(super) expires_ms: Option<u64>,
    /// The node of a command without a key, such as a subscription. It need not be a master.
    pub(super) node: Option<String>,
}

#[derive(Clone, Copy)]
struct Sent {
    at_ms: u64,
    took_ms: u64,
    /// Among all commands.
    index: usize,
}

impl Moments {
    /// `first` is the run with seed 0, unless this is that run. All runs use its patterns, so that they have the same kinds.
    pub(super) fn of(trace: &Trace, first: Option<&Self>) -> Self {
        let begins = |phase| trace.records.iter().find(|it| it.event.begins(phase));
        let [from_us, to_us] =
            [Phase::Disturb, Phase::Heal].map(|it| begins(it).map_or(0, |it| it.at_us));
        let own_ends_us = cut_short(trace).filter_map(|program| own_end_us(trace, program));
        let mut moments = Self {
            seed: trace.header.seed,
            patterns: first.map_or_else(
                || Patterns::learn(&trace.records),
                |first| first.patterns.clone(),
            ),
            duration_ms: to_us.saturating_sub(from_us) / 1000,
            unreached_end_ms: own_ends_us.max().map(|end_us| end_us / 1000),
            ..Self::default()
        };
        for record in trace.records.iter().take_while(|it| it.at_us < to_us) {
            let at_ms = record.at_us.saturating_sub(from_us) / 1000;
            if let Event::Attempt(attempt) = &record.event {
                let program = &trace.header.clients[usize::from(attempt.client)].name;
                let took_us = attempt.ended_us.unwrap_or(0).saturating_sub(record.at_us);
                let sent = Sent {
                    at_ms,
                    took_ms: took_us.div_ceil(1000),
                    index: moments.lines.len(),
                };
                if let Some(moment) = Moment::of(attempt, &trace.header, sent) {
                    let kind = Kind::of(attempt, &moments.patterns);
                    moments.kinds.entry(kind).or_default().push(moment);
                }
                moments
                    .lines
                    .extend(attempt.line(program).map(|it| it.to_lowercase()));
            } else if let Event::ProgramEnded { client, .. } = record.event {
                let program = &trace.header.clients[usize::from(client)];
                moments.ends_ms.insert(program.name.clone(), at_ms);
            }
        }
        moments
    }

    /// When the last of the programs ended that do so by themselves.
    pub(super) fn last_end_ms(&self) -> Option<u64> {
        self.ends_ms.values().copied().max()
    }

    /// The `nth` of a step that waits for the command with this index.
    pub(super) fn nth(&self, (text, index): &(String, usize)) -> usize {
        let (text, lines) = (text.to_lowercase(), self.lines.iter().take(index + 1));
        lines.filter(|it| it.starts_with(&text)).count()
    }
}

impl Moment {
    /// `None` for upkeep, and for a command that has failed.
    fn of(attempt: &Attempt, header: &Header, sent: Sent) -> Option<Self> {
        let program = &header.clients.get(usize::from(attempt.client))?.name;
        let node = header.nodes.get(usize::from(attempt.node?))?;
        let slot = match attempt.key {
            Some(_) => attempt.slot?,
            None => slot_in_shard_of(node, attempt.slot, header)?,
        };
        // The log has only the beginning of a long key, and no binary one.
        let is_whole = |key: &&str| {
            *key == constant_part(key) && key_slot(key.as_bytes()) == slot && !key.is_empty()
        };
        let place = match attempt.key.as_deref().filter(is_whole) {
            Some(key) => format!("key:{key}"),
            None => format!("slot:{slot}"),
        };
        let moment = Self {
            program: program.clone(),
            after: Some((trigger(attempt, program), sent.index)),
            at_ms: sent.at_ms,
            took_ms: sent.took_ms,
            slot,
            place,
            expires_ms: attempt.expires_ms,
            node: attempt.key.is_none().then(|| node.name.clone()),
        };
        if attempt.is_subscription() {
            return Some(Self {
                after: None,
                at_ms: sent.at_ms + SUBSCRIBED_MS,
                took_ms: 0,
                ..moment
            });
        }
        (attempt.purpose == Purpose::Work && attempt.end == End::Succeeded).then_some(moment)
    }
}

/// The `after` of a step that waits for such a command. It still applies if the program draws other ids.
fn trigger(attempt: &Attempt, program: &str) -> String {
    let [writes, reads, sends] = VERBS;
    let (verb, object) = match (&attempt.key, attempt.write) {
        (Some(key), Some(_)) => (writes, constant_part(key)),
        (Some(key), None) => (reads, constant_part(key)),
        (None, _) => (sends, &*attempt.command),
    };
    format!("{program} {verb} {object}").trim_end().to_owned()
}

/// The `wanted` slot, or else any. `None` if the node is of another shard, and so only redirects the program.
fn slot_in_shard_of(node: &NodeInfo, wanted: Option<u16>, header: &Header) -> Option<u16> {
    let master = match node.replica_of {
        Some(master) => header.nodes.get(usize::from(master))?,
        None => node,
    };
    let slot = wanted.unwrap_or(master.slots.first()?.first);
    let is_owned = master.slots.iter().any(|range| range.contains(slot));
    is_owned.then_some(slot)
}
