//! What an operator would do first: a failover before a planned stop, and one or free space for a full disk.

use toml::{Table, Value};

use super::neighbours::time_us;
use super::proposals::Proposal;
use crate::advice::change::durations::seconds;

/// A failover on request takes much less.
const HEAD_START_US: u64 = 1_000_000;

/// We assume that an alarm is answered in this time.
const REACTION_US: u64 = 10_000_000;

const HANDOVER: &str =
    "The replica takes over while its master still runs, so nobody waits for a timeout.";

pub(super) fn all(keys: &Table) -> Vec<Proposal> {
    let steps = keys.get("step").and_then(Value::as_array);
    let steps = steps.map_or(&[][..], Vec::as_slice);
    let all = [
        before_stops(steps),
        keys.get("supervisor")
            .and_then(Value::as_table)
            .map(|_| pre_stop()),
        after_full_disk(steps),
        free_space(steps),
    ];
    all.into_iter().flatten().collect()
}

fn before_stops(steps: &[Value]) -> Option<Proposal> {
    let failovers = steps.iter().filter_map(|step| {
        let is_planned = step.get("how").and_then(Value::as_str) == Some("shutdown");
        let master = step.get(if is_planned { "crash" } else { "restart" })?;
        Some((
            time_us(step, "at")?.checked_sub(HEAD_START_US)?,
            master.as_str()?,
        ))
    });
    Some(Proposal::new(
        "handover",
        "CLUSTER FAILOVER before the stop".to_owned(),
        HANDOVER,
        with_failovers(steps, failovers)?,
        "It needs a replica that is in sync. Wait until that has taken over.",
    ))
}

fn pre_stop() -> Proposal {
    Proposal::new(
        "handover",
        "CLUSTER FAILOVER in a preStop hook".to_owned(),
        HANDOVER,
        vec!["supervisor.pre-stop=failover".to_owned()],
        "It needs a replica that is in sync, and does not help if a host fails.",
    )
}

fn after_full_disk(steps: &[Value]) -> Option<Proposal> {
    let failovers = steps.iter().filter_map(|step| {
        Some((
            time_us(step, "at")? + REACTION_US,
            step.get("fill-disk")?.as_str()?,
        ))
    });
    Some(Proposal::new(
        "way out",
        format!("CLUSTER FAILOVER after {}", seconds(REACTION_US)),
        "The replica has room on its disk, and takes over with all writes.",
        with_failovers(steps, failovers)?,
        "The old master exits when it cannot save its new role.",
    ))
}

fn free_space(steps: &[Value]) -> Option<Proposal> {
    let numbered = (1..).zip(steps);
    let full = numbered.filter(|(_, step)| step.get("fill-disk").is_some());
    let set =
        full.map(|(number, _): (u32, _)| format!("step.{number}.for={}", seconds(REACTION_US)));
    Some(Proposal::new(
        "space",
        format!("free disk space after {}", seconds(REACTION_US)),
        "The master takes writes again once it can save them.",
        Some(Vec::from_iter(set)).filter(|set| !set.is_empty())?,
        "It needs an alarm. If a snapshot has failed, send BGSAVE too.",
    ))
}

/// Each with its time and its master. The steps keep their numbers.
fn with_failovers<'s>(
    steps: &[Value],
    failovers: impl Iterator<Item = (u64, &'s str)>,
) -> Option<Vec<String>> {
    let set = (steps.len() + 1..).zip(failovers).map(|(number, (at_us, master))| {
        let (at, on) = (seconds(at_us), Value::from(format!("one:replica-of:{master}")));
        format!("step.{number}={{ at = \"{at}\", run = \"CLUSTER FAILOVER\", on = {on}, optional = true }}")
    });
    Some(Vec::from_iter(set)).filter(|set| !set.is_empty())
}
