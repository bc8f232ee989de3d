//! The story of one key: its acknowledged writes, and why some were lost.

use redrill_node::{key_digest, key_slot};
use redrill_sim::checkers::{Findings, StepWrites};
use redrill_sim::trace::{Event, Outcome, Trace};

use super::{Log, Loss, Story, StoryEvent, StoryEventKind};
use crate::history::History;
use crate::text::{counted, grouped};

impl Story {
    /// What happened to the writes to a key. A command with several keys counts for its first.
    #[must_use]
    pub fn of_key(trace: &Trace, findings: &Findings, key: &str) -> Self {
        let digest = key_digest(key.as_bytes());
        let history = History::new(trace, findings);
        let log = Log::new(trace);
        let of_steps = StepWrites::of(trace);
        let writes = acknowledged(trace, &of_steps, digest);
        let lost: Vec<_> = findings
            .ledger
            .lost
            .iter()
            .filter(|write| write.key == digest)
            .cloned()
            .collect();
        let losses = Loss::all(&history, &log, &lost);
        let mut events = losses
            .first()
            .map(|loss| loss.story().events)
            .unwrap_or_default();
        let last = writes.iter().rfind(|index| {
            lost.binary_search_by_key(&Some(*index), |write| write.evidence.first())
                .is_err()
        });
        let is_known = findings.ledger.unchecked == 0
            && of_steps
                .unchecked
                .iter()
                .all(|(_, write)| write.key != digest);
        events.extend(last.and_then(|index| {
            let fate = if is_known {
                "was kept"
            } else {
                "may have been kept"
            };
            let text = format!("{}, the last that {fate}.", log.acknowledgement(*index)?);
            Some(log.event(*index, StoryEventKind::Write, &[], text))
        }));
        events.extend(
            writes
                .first()
                .and_then(|first| last_move(&history, &log, key, *first)),
        );
        let mut title = format!(
            "The key {key:?} has {} in the log",
            counted(writes.len() as u64, "acknowledged write")
        );
        if !lost.is_empty() || is_known && !writes.is_empty() {
            title += &format!(", and lost {}", grouped(lost.len() as u64));
        }
        let has_any_commands = !of_steps.checked.is_empty()
            || trace.header.clients.iter().any(|client| client.is_program);
        let notes = [
            has_any_commands
                .then(|| "A command with several keys counts only for its first.".to_owned()),
            (losses.len() > 1)
                .then(|| format!("This is the largest of its {} losses.", losses.len())),
            (!is_known).then(|| "Not all writes of this run could be checked.".to_owned()),
        ];
        Self {
            lost_writes: lost.len() as u64,
            notes: notes.into_iter().flatten().collect(),
            ..Self::new(title, events)
        }
    }
}

/// The last time after a record that the slot of a key went to another shard.
fn last_move(history: &History<'_>, log: &Log<'_>, key: &str, after: usize) -> Option<StoryEvent> {
    let slot = key_slot(key.as_bytes());
    let intervals = history.intervals(history.slots.ranges().find(|range| range.contains(slot))?);
    let pair = intervals
        .windows(2)
        .rfind(|pair| pair[0].shard != pair[1].shard)?;
    let nodes = [pair[0].node, pair[1].node];
    let index = log
        .change(nodes[1], pair[1].span.from_us)
        .filter(|index| *index > after)?;
    let [from, to] = nodes.map(|node| log.name(node));
    Some(log.event(
        index,
        StoryEventKind::Change,
        &nodes,
        format!("Its slot {slot} moved from {from} to {to}."),
    ))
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
            operation.key == key && operation.write.is_some() && operation.outcome == Outcome::Ok
        })
        .map(|(index, _)| index)
        .collect();
    indexes.sort_unstable();
    indexes
}
