//! Why a drill has passed, or has not.

use redrill_sim::checkers::Invariant;
use redrill_sim::scenario::caveat::CaveatKind;
use redrill_sim::scenario::{DEFAULT_LOSS_MS, StepExpectation};

use super::lead::share;
use super::{Names, Said, exact_time, list, losses};
use crate::results::expectations::EvaluatedStep;
use crate::results::facts::{Accepted, Scope, Unanswered, Unexpected};
use crate::results::measures::{Extent, ShardLoss};
use crate::text::counted;

pub(crate) fn passed(limits: usize) -> Said {
    let met = match limits {
        0 => "The drill sets no limit",
        1 => "The limit is met",
        2 => "Both limits are met",
        _ => &format!("All {limits} limits are met"),
    };
    say!("{met}, and the checks of elections, slot coverage and data found no bug.")
}

pub(crate) fn allowed_loss() -> Said {
    say!("The drill allows this loss.")
}

pub(crate) fn normal_loss() -> Said {
    say!(
        "A normal failover loses at most {} of writes.",
        exact_time(DEFAULT_LOSS_MS as u64 * 1000)
    )
}

/// `is_alone`: no lead has said what was lost.
pub(crate) fn unexpected_loss(loss: &ShardLoss, is_alone: bool) -> Vec<Said> {
    let (what, limit) = if loss.extent == Extent::SomeWrites {
        // Other seeds lose a little more.
        let seconds = (1.15 * loss.span_ms / 1000.0).ceil();
        (losses::span(loss), format!("max < {seconds}s"))
    } else {
        (losses::all_keys(&[&loss.shard]), "any".to_owned())
    };
    let how =
        say!("If the drill is meant to show this loss, add loss = \"{limit}\" to its [expect].");
    is_alone
        .then_some(what)
        .into_iter()
        .chain([normal_loss(), how])
        .collect()
}

pub(crate) fn how_to_accept(kinds: &[CaveatKind]) -> Said {
    let words: Vec<&str> = kinds.iter().map(|kind| kind.word()).collect();
    say!("If that is intended, add accept = {words:?} at the top of the drill.")
}

pub(crate) fn no_verdict_of_program() -> Said {
    say!("But your program gave no verdict.")
}

pub(crate) fn broken(code: Invariant, words: &str) -> Said {
    say!(
        "The check {} failed: {}.",
        code.label(),
        words.trim_end_matches('.')
    )
}

pub(crate) fn not_recovered() -> Said {
    say!("The cluster did not recover.")
}

pub(crate) fn refused_replica() -> Said {
    say!("A replica cannot sync until its masterauth is corrected.")
}

pub(crate) fn code_failed(is_program: bool) -> Said {
    say!(
        "Your {} failed.",
        if is_program { "program" } else { "code" }
    )
}

impl Accepted {
    /// As in a drill.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Any => "any",
            Self::Failover => "failover",
            Self::NoFailover => "no-failover",
        }
    }
}

pub(crate) fn unexpected(outages: &[&Unexpected], names: &Names) -> Vec<Said> {
    let mut all = Vec::new();
    for why in [
        Unanswered::NoFailover,
        Unanswered::AfterFailover,
        Unanswered::Refused,
    ] {
        let meant = outages.iter().filter(|outage| outage.why == why);
        let mut shards: Vec<_> = meant.map(|outage| outage.shard).collect();
        shards.sort_unstable();
        shards.dedup();
        if shards.is_empty() {
            continue;
        }
        let shards = names.scope(&Scope::Shards(shards));
        all.push(match why {
            Unanswered::NoFailover => say!("No replica took over for {shards}."),
            Unanswered::AfterFailover => say!("The outage of {shards} went on after its failover."),
            Unanswered::Refused => {
                say!("The drill does not expect writes to {shards} to stop for longer than cluster-node-timeout.")
            }
        });
    }
    all
}

pub(crate) fn for_script(has_returned: bool) -> Said {
    if has_returned {
        say!(
            "The script returned during this outage: let it wait for the end, or call allow_outage() on the step."
        )
    } else {
        say!("If the script is meant to show that, call allow_outage() on the step.")
    }
}

/// `has_failover` says whether the step with a number has caused one in any run.
pub(crate) fn how_to_expect(
    outages: &[&Unexpected],
    has_failover: impl Fn(u32) -> bool,
) -> Option<Said> {
    let mut steps: Vec<_> = outages
        .iter()
        .filter_map(|outage| outage.accepted_by)
        .collect();
    steps.sort_unstable();
    let each = steps
        .chunk_by(|(one, _), (next, _)| one == next)
        .map(|own| {
            let (step, first) = own[0];
            let is_always = first != Accepted::NoFailover || !has_failover(step);
            let accepted = if is_always && own.iter().all(|(_, other)| *other == first) {
                first
            } else {
                Accepted::Any
            };
            format!("expect = \"{}\" to step {step}", accepted.word())
        });
    let each: Vec<String> = each.collect();
    (!each.is_empty()).then(|| say!("If the drill is meant to show that, add {}.", list(&each)))
}

pub(crate) fn missed_step(step: &EvaluatedStep, number: u32) -> Said {
    match (step.failovers, step.expected) {
        (None, _) => say!("Step {number} has an `expect`, but was skipped."),
        (_, StepExpectation::NoFailover) => {
            say!("Step {number} expects no failover, but a replica was promoted.")
        }
        _ if step.not_replaced.is_empty() => {
            say!("Step {number} expects a failover, but caused none.")
        }
        _ => say!(
            "Step {number} expects a failover, but nobody took over for {}.",
            list(&step.not_replaced)
        ),
    }
}

pub(crate) fn missed_limit(limit: &str, measured: &str) -> Said {
    say!("{limit}: it was {measured}.")
}

pub(crate) fn missed_limit_in_runs(limit: &str, measured: &str, runs: u64, all: u64) -> Said {
    say!(
        "{limit}: missed in {}, at worst with {measured}.",
        share(runs, all)
    )
}

pub(crate) fn undecided_limit(limit: &str, why: &str) -> Said {
    say!("{limit} is undecided: {why}.")
}

pub(crate) fn other_limits(met: usize) -> Said {
    say!(
        "{} {} met.",
        counted(met as u64, "other limit"),
        if met == 1 { "is" } else { "are" }
    )
}

pub(crate) fn not_judged(reasons: &[&str]) -> Said {
    let each: Vec<&str> = reasons
        .iter()
        .map(|why| why.trim_end_matches('.'))
        .collect();
    say!("redrill cannot judge this: {}.", each.join("; "))
}

pub(crate) fn interrupted(seeds: usize) -> Said {
    say!(
        "The run was interrupted after {}.",
        counted(seeds as u64, "seed")
    )
}

pub(crate) fn in_runs(runs: u64, all: u64) -> Said {
    say!("That happened in {}.", share(runs, all))
}

pub(crate) fn basis(servers: &str, are_real: bool, seeds: &[u64]) -> Option<Said> {
    let seeds = match seeds {
        [] => return None,
        [seed] => format!(" {seed}"),
        [first, .., last] => format!("s {first} to {last}"),
    };
    Some(say!(
        "{} {servers}, seed{seeds}.",
        if are_real { "Ran on" } else { "Simulated" }
    ))
}
