//! Finds the first event by which a bad run differs from the most similar good one.
//!
//! Two runs never have the same events in the same order, because messages take different times. So we only
//! compare what the nodes decided, and how often. The first decision that the good run does not have as often is
//! where the bad run went wrong, or the first consequence of it.

use redrill_node::Fact;
use redrill_sim::WorldKind;
use redrill_sim::trace::{Event, Trace};
use rustc_hash::FxHashMap;

use super::case::Case;

/// The first event that a similar run without the problem does not have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// What happened, with the node that logged it.
    pub words: String,
    /// Microseconds since the run began.
    pub at_us: u64,
    /// The seed of the good run.
    pub good_seed: u64,
}

/// How many other seeds are tried to find a good run.
const SEEDS: u64 = 12;

/// Compares a run that raised an alarm with runs of the same drill under other seeds. `None` if these raise
/// alarms too.
#[must_use]
pub fn first_difference(case: &Case, bad: &Trace) -> Option<Difference> {
    let bad = decisions(bad);
    let seeds = (1..=SEEDS).map(|distance| case.seed.wrapping_add(distance));
    let good = seeds.filter_map(|seed| {
        let other = Case {
            drill: case.drill.clone(),
            seed,
        };
        let result = other.run(WorldKind::Event);
        let trace = result
            .trace
            .filter(|_| result.alarms.is_empty() && result.inconclusive.is_none())?;
        Some((seed, decisions(&trace)))
    });
    let (good_seed, good) = good.min_by_key(|(_, good)| distance(&bad, good))?;
    let mut left = counts(&good);
    let (at_us, _, words) = bad.into_iter().find(|(_, decision, _)| {
        let left = left.entry(decision.clone()).or_default();
        *left -= 1;
        *left < 0
    })?;
    Some(Difference {
        words,
        at_us,
        good_seed,
    })
}

/// Time, what it is without numbers, and the sentence.
type Decision = (u64, String, String);

fn decisions(trace: &Trace) -> Vec<Decision> {
    let name = |id| {
        let node = trace.header.nodes.iter().find(|node| node.id == id);
        node.map_or_else(|| "a new node".to_owned(), |node| node.name.clone())
    };
    let decided = trace.records.iter().filter_map(|record| {
        let Event::Node { node, fact } = &record.event else {
            return None;
        };
        if !is_decision(fact) {
            return None;
        }
        let node = &trace.header.nodes.get(usize::from(*node))?.name;
        let words = format!("{node}: {}", fact.log_line(&name));
        Some((record.at_us, without_numbers(&words), words))
    });
    decided.collect()
}

fn is_decision(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Role { .. }
            | Fact::ClusterState { .. }
            | Fact::PossiblyFailing { .. }
            | Fact::MarkedFailing { .. }
            | Fact::FailCleared { .. }
            | Fact::ElectionStarted { .. }
            | Fact::VoteGranted { .. }
            | Fact::VoteRefused { .. }
            | Fact::ElectionWon { .. }
            | Fact::ManualFailoverTimedOut
            | Fact::NodeRemoved { .. }
    )
}

/// Names of nodes keep their numbers.
fn without_numbers(words: &str) -> String {
    let words =
        words.split(' ').map(
            |word| match word.starts_with(|char: char| char.is_ascii_digit()) {
                true => "#",
                false => word,
            },
        );
    words.collect::<Vec<_>>().join(" ")
}

fn counts(decisions: &[Decision]) -> FxHashMap<String, i64> {
    let mut counts = FxHashMap::default();
    for (_, decision, _) in decisions {
        *counts.entry(decision.clone()).or_default() += 1;
    }
    counts
}

/// How many decisions only one of the runs has.
fn distance(one: &[Decision], other: &[Decision]) -> i64 {
    let mut difference = counts(one);
    for (decision, count) in counts(other) {
        *difference.entry(decision).or_default() -= count;
    }
    difference.values().map(|count| count.abs()).sum()
}
