//! The commands of the programs in a run, as moments for which a step can wait.

use std::collections::BTreeMap;

use redrill_node::key_slot;
use redrill_sim::judge::programs::{Patterns, cut_short, own_end_us};
use redrill_sim::log::attempt::{Attempt, End, VERBS, constant_part};
use redrill_sim::trace::{Event, Header, Phase, Trace};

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
    /// The node of a subscription. It need not be a master.
    pub(super) node: Option<String>,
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
                let times = (at_ms, took_us.div_ceil(1000));
                let moment = Moment::of(attempt, program, times, moments.lines.len())
                    .or_else(|| Moment::of_subscription(attempt, &trace.header, at_ms));
                if let Some(moment) = moment {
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
    fn of(
        attempt: &Attempt,
        program: &str,
        (at_ms, took_ms): (u64, u64),
        index: usize,
    ) -> Option<Self> {
        let key = attempt
            .key
            .as_deref()
            .filter(|_| attempt.end == End::Succeeded);
        let (key, slot) = key.zip(attempt.slot)?;
        let [writes, reads, _] = VERBS;
        let verb = attempt.write.map_or(reads, |_| writes);
        // The drill still applies if the program draws other ids.
        let after = format!("{program} {verb} {}", constant_part(key));
        // The log has only the beginning of a long key, and no binary one.
        let is_whole =
            key == constant_part(key) && key_slot(key.as_bytes()) == slot && !key.is_empty();
        Some(Self {
            program: program.to_owned(),
            after: Some((after.trim_end().to_owned(), index)),
            at_ms,
            took_ms,
            slot,
            place: match is_whole {
                true => format!("key:{key}"),
                false => format!("slot:{slot}"),
            },
            expires_ms: attempt.expires_ms,
            node: None,
        })
    }

    fn of_subscription(attempt: &Attempt, header: &Header, at_ms: u64) -> Option<Self> {
        if !attempt.is_subscription() {
            return None;
        }
        let info = |node| header.nodes.get(usize::from(node));
        let node = info(attempt.node?)?;
        let master = node.replica_of.and_then(info).unwrap_or(node);
        let slot = attempt
            .slot
            .or(master.slots.first().map(|range| range.first))?;
        // A node of another shard only redirects the subscriber.
        master.slots.iter().find(|range| range.contains(slot))?;
        Some(Self {
            program: header
                .clients
                .get(usize::from(attempt.client))?
                .name
                .clone(),
            after: None,
            at_ms: at_ms + SUBSCRIBED_MS,
            took_ms: 0,
            slot,
            place: format!("slot:{slot}"),
            expires_ms: None,
            node: Some(node.name.clone()),
        })
    }
}
