//! The story of one key: its acknowledged writes, and why some were lost.

use redrill_node::{key_digest, key_slot};
use redrill_sim::checkers::{Findings, StepWrites};
use redrill_sim::trace::{Event, Outcome, Trace};

use super::{Log, Loss, Moment, Story, StoryEventKind, arranged};
use crate::history::History;
use crate::results::facts::{DataFact, StoryFact};
use crate::results::words::losses;

impl Story {
    /// What happened to the writes to a key. A command with several keys counts for its first.
    #[must_use]
    pub fn of_key(trace: &Trace, findings: &Findings, key: &str) -> Self {
        let digest = key_digest(key.as_bytes());
        let history = History::new(trace, findings);
        let log = Log::new(&history);
        let of_steps = StepWrites::of(trace);
        let writes = acknowledged(trace, &of_steps, digest);
        let lost: Vec<_> = findings
            .ledger
            .lost
            .iter()
            .filter(|write| write.key == digest)
            .cloned()
            .collect();
        let all_losses = Loss::all(&log, &lost);
        let mut moments = all_losses
            .first()
            .map_or_else(Vec::new, |loss| loss.tale().moments);
        let last = writes.iter().rfind(|index| {
            lost.binary_search_by_key(&Some(*index), |write| write.evidence.first())
                .is_err()
        });
        let is_known = findings.ledger.unchecked == 0
            && of_steps
                .unchecked
                .iter()
                .all(|(_, write)| write.key != digest);
        moments.extend(last.and_then(|index| {
            let fact = DataFact::LastKept {
                write: log.write(*index)?,
                is_known,
            };
            Some(log.moment(*index, StoryEventKind::Write, &[], StoryFact::Data(fact)))
        }));
        moments.extend(
            writes
                .first()
                .and_then(|first| last_move(&log, key, *first)),
        );
        let lost_writes = lost.len() as u64;
        let has_count = lost_writes > 0 || is_known && !writes.is_empty();
        let title = losses::of_key(key, writes.len() as u64, has_count.then_some(lost_writes));
        let has_any_commands = !of_steps.checked.is_empty()
            || trace.header.clients.iter().any(|client| client.is_program);
        let notes = [
            has_any_commands.then(losses::only_first_key),
            (all_losses.len() > 1).then(|| losses::largest_of(all_losses.len())),
            (!is_known).then(losses::not_all_checked),
        ];
        Self {
            lost_writes,
            notes: notes.into_iter().flatten().map(|note| note.text).collect(),
            ..Self::new(&title, &arranged(moments), &log.names)
        }
    }
}

/// The last time after a record that the slot of a key went to another shard.
fn last_move(log: &Log<'_>, key: &str, after: usize) -> Option<Moment> {
    let history = log.history;
    let slot = key_slot(key.as_bytes());
    let intervals = history.intervals(history.slots.ranges().find(|range| range.contains(slot))?);
    let pair = intervals
        .windows(2)
        .rfind(|pair| pair[0].shard != pair[1].shard)?;
    let nodes = [pair[0].node, pair[1].node];
    let index = log
        .change(nodes[1], pair[1].span.from_us)
        .filter(|index| *index > after)?;
    let [from, to] = nodes;
    let fact = StoryFact::Data(DataFact::SlotMoved { slot, from, to });
    Some(log.moment(index, StoryEventKind::Change, &nodes, fact))
}

/// The indexes of their records, in order.
fn acknowledged(trace: &Trace, of_steps: &StepWrites, key: u64) -> Vec<usize> {
    let of_clients = trace
        .records
        .iter()
        .enumerate()
        .filter_map(|(index, record)| {
            let Event::Operation(operation) = record.event else {
                return None;
            };
            Some((index, operation))
        });
    let mut indexes: Vec<usize> = of_clients
        .chain(of_steps.checked.iter().copied())
        .filter(|(_, operation)| {
            operation.key == key && operation.write().is_some() && operation.outcome == Outcome::Ok
        })
        .map(|(index, _)| index)
        .collect();
    indexes.sort_unstable();
    indexes
}
