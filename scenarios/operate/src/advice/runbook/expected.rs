//! What people will see after a step, and when.

use std::fmt::Write;

use redrill_reports::lead::Spread;
use redrill_reports::measures::{Failover, FailoverHow, Measures};

type Time = fn(&Failover) -> Option<f64>;

/// Only words that all versions of Redis and Valkey have.
const SIGNS: [(Time, &str); 5] = [
    (
        |it| it.first_pfail_ms,
        "`CLUSTER NODES` of another node shows the old master with `fail?`",
    ),
    (
        |it| it.fail_ms,
        "a log has `Marking node … as failing`, the others `FAIL message received`",
    ),
    (
        |it| it.election_start_ms,
        "the log of a replica has `Starting a failover election`",
    ),
    (
        |it| Some(it.won_ms),
        "its log has `Failover election won`, and `ROLE` says `master`",
    ),
    (
        |it| it.state_ok_ms,
        "all logs that had `Cluster state changed: fail` have `Cluster state changed: ok`",
    ),
];

/// A table in Markdown, or a sentence.
pub(super) fn after(step: u16, runs: &[&Measures]) -> String {
    let is_its = |it: &&Failover| it.step == Some(step);
    let failovers = Vec::from_iter(runs.iter().flat_map(|it| &it.failovers).filter(is_its));
    let with_one = runs
        .iter()
        .filter(|run| run.failovers.iter().any(|it| is_its(&it)))
        .count();
    if failovers.is_empty() {
        let outages = runs
            .iter()
            .flat_map(|it| &it.outages)
            .filter(|it| it.step == Some(step));
        let stops = match outages.clone().any(|it| it.is_open) {
            true => Some(" A shard takes no writes until the step ends.".to_owned()),
            false => Spread::of_ms(outages.map(|it| it.lasted_ms))
                .map(|it| format!(" A shard takes no writes for {}.", it.range())),
        };
        return format!("Expect no failover.{}\n", stops.unwrap_or_default());
    }
    let mut text = match with_one == runs.len() {
        true => String::new(),
        false => format!(
            "There was a failover in {with_one} of {} runs. Then:\n\n",
            runs.len()
        ),
    };
    text += "| after | expect |\n| --- | --- |\n";
    let is_takeover = failovers.iter().all(|it| it.how == FailoverHow::Takeover);
    for (time, sign) in SIGNS {
        let sign = if is_takeover {
            "`ROLE` says `master`"
        } else {
            sign
        };
        if let Some(times) = Spread::of_ms(failovers.iter().filter_map(|it| time(it))) {
            let _ = writeln!(text, "| {} | {sign} |", times.range());
        }
    }
    text
}
