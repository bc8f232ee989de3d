//! The operations of clients, and the writes that they lost.

use redrill_sim::checkers::LossCause;
use redrill_sim::scenario::{Measure, Unit};

use crate::document::{Block, Section};
use crate::results::measures::{Measures, Operations};
use crate::results::summary::Summary;
use crate::text::{grouped, time};

pub(super) fn of_run(summary: &Summary, measures: &Measures) -> Section {
    let mut lines = vec![succeeded(&measures.operations)];
    lines.extend(failed(&measures.operations));
    lines.extend(measures.programs.iter().map(|program| program.words()));
    lines.extend(measures.headlines().map(|(measure, value)| {
        if value.at_least || value.value > 0.0 {
            format!("{}: {}", measure.meaning(), value.words(measure.unit()))
        } else {
            format!("{}: none", measure.meaning())
        }
    }));
    lines.extend(lost_writes(summary));
    let doubt = measures.lower_bounds.get(&Measure::LostAckedWrites);
    let causes = measures.losses.iter().map(|group| {
        let cause = LossCause::label_of(&group.cause);
        format!("{} {cause}: {}", grouped(group.writes), group.why)
    });
    let causes = Block::list(doubt.cloned().into_iter().chain(causes));
    Section::indented("Clients", [Block::list(lines), Block::indented([causes])])
}

pub(super) fn losses_of_runs(summary: &Summary) -> Section {
    let runs = summary.measures();
    let causes = LossCause::ALL.iter().filter_map(|cause| {
        let each = runs.iter().map(|run| run.lost_by_cause.get(cause.code()));
        let count: u64 = each.flatten().sum();
        (count > 0).then(|| format!("{} {}: {}", grouped(count), cause.label(), cause.words()))
    });
    let causes = Block::indented([Block::list(causes)]);
    Section::indented("Lost writes", [Block::list(lost_writes(summary)), causes])
}

fn succeeded(operations: &Operations) -> String {
    if operations.total == 0 {
        return "no operation on a key was seen".to_owned();
    }
    let [ok, total] = [operations.ok, operations.total].map(grouped);
    let mut line = format!("{ok} of {total} operations succeeded");
    line.extend(operations.latency.map(|latency| {
        let [median, tail] = [latency.p50_ms, latency.p99_ms].map(time);
        format!("; latency p50 {median}, p99 {tail}")
    }));
    line
}

fn failed(operations: &Operations) -> Option<String> {
    let each = operations.failed.iter();
    let each = each.map(|(outcome, count)| match outcome.as_str() {
        // Everywhere else, "lost" is about data.
        "lost" => format!("{} disconnected", grouped(*count)),
        outcome => format!("{} {outcome}", grouped(*count)),
    });
    let each: Vec<String> = each.collect();
    (!each.is_empty()).then(|| format!("failed: {}", each.join(", ")))
}

fn lost_writes(summary: &Summary) -> Vec<String> {
    let runs = summary.measures();
    let evicted = match runs.iter().filter_map(|run| run.evicted_keys).sum() {
        0 if runs.iter().any(|run| run.has_evicted) => {
            Some("some, which redrill could not count".to_owned())
        }
        0 => None,
        count => Some(grouped(count)),
    };
    let evicted = evicted.map(|keys| format!("keys evicted because of maxmemory: {keys}"));
    let lost = summary.lost_writes().words(Unit::Number);
    let lost = format!("acknowledged writes lost: {lost}");
    evicted.into_iter().chain([lost]).collect()
}
