//! The user's next failure will not be this drill. So a change is also tried with shorter and longer faults, and with a
//! supervisor if it lets a node exit. The price is a few runs for each of them, which are too few to show a rare loss.

use std::ops::Range;

use redrill_reports::remedies::{Harm, Neighbour, Objection, restart_loss};
use redrill_reports::summary::RunSummary;

use super::hits::Hits;
use super::other_lengths::scaled;
use super::proposals::Mechanism;
use super::runs::{NoAnswer, run_all};
use super::variant::{Runs, Variant};
use crate::advice::change::durations::seconds;
use crate::builder::Drill;
use crate::run::runner::Runner;

const SEEDS: u64 = 4;

/// Avoiding one failover is not worth a longer outage.
const MOST_ADDED_WAIT_MS: f64 = 10_000.0;

/// A replica has won this long after its master was marked FAIL.
const ELECTION_US: u64 = 2_000_000;

pub(super) struct Neighbours<'a> {
    drill: &'a Drill,
    seeds: Range<u64>,
    runner: Runner<'a>,
    /// The runs without a change.
    before: Vec<(Neighbour, Vec<RunSummary>)>,
}

/// The runs of one neighbour, without and with a change.
struct Pair {
    neighbour: Neighbour,
    before: Vec<RunSummary>,
    after: Vec<RunSummary>,
}

/// What the neighbours show about a change.
pub(super) struct Finding {
    pub(super) objection: Option<Objection>,
    /// Where it loses more writes, as sentences.
    pub(super) losses: Vec<String>,
}

impl<'a> Neighbours<'a> {
    pub(super) fn new(drill: &'a Drill, first_seed: u64, runner: Runner<'a>) -> Self {
        Self {
            drill,
            seeds: first_seed..first_seed + SEEDS,
            runner,
            before: Vec::new(),
        }
    }

    /// `before` are the runs of the drill itself.
    pub(super) fn judge(&mut self, variant: &Variant, before: &Runs) -> Result<Finding, NoAnswer> {
        let mut all = vec![Neighbour::Shorter, Neighbour::Longer];
        all.extend(
            (variant.runs.has_exit() && !before.has_exit()).then_some(Neighbour::Supervised),
        );
        let mut pairs = Vec::new();
        for neighbour in all {
            pairs.extend(self.pair(neighbour, variant)?);
        }
        let objection = pairs
            .iter()
            .find_map(|pair| pair.objection(variant, before))
            .or_else(|| worse_loss(&pairs, before))
            .or_else(|| longer_outage(variant, before));
        let mut losses = Vec::new();
        if objection.is_none() && variant.proposal.mechanism == Mechanism::NodesWait {
            losses.extend(self.loss_by_restart(variant)?);
        }
        let losing = pairs
            .iter()
            .filter(|pair| loses_more(&pair.before, &pair.after));
        losses.extend(losing.map(|pair| pair.neighbour.loss(pair.lost())));
        Ok(Finding { objection, losses })
    }

    /// Of a master that returns just after today's failover. It is another fault, so it is only a cost.
    fn loss_by_restart(&self, variant: &Variant) -> Result<Option<String>, NoAnswer> {
        let timeout_us = self.drill.scenario().config.node_timeout_us();
        let after_us = (timeout_us * 3 / 2 + ELECTION_US).next_multiple_of(1_000_000);
        let set = [
            format!(
                "step=[{{ at = '3s', crash = 'master-of:slot:0', restart-after = '{}' }}]",
                seconds(after_us)
            ),
            format!("duration={}", seconds(after_us + 10_000_000)),
        ];
        let [Ok(unchanged), Ok(changed)] =
            [self.drill, &variant.drill].map(|drill| drill.with_changes(&set))
        else {
            return Ok(None);
        };
        let is_worse = loses_more(&self.run(&unchanged)?, &self.run(&changed)?);
        Ok(is_worse.then(|| restart_loss(after_us)))
    }

    /// `None` if the drill has no such neighbour.
    fn pair(&mut self, neighbour: Neighbour, variant: &Variant) -> Result<Option<Pair>, NoAnswer> {
        let Some(set) = overrides(self.drill, neighbour) else {
            return Ok(None);
        };
        let changed = if variant.proposal.mechanism == Mechanism::EndsTheFault {
            self.drill
                .with_changes(&[&set[..], &variant.proposal.set].concat())
        } else {
            // A remedy can add steps, so its drill has its own overrides.
            let own = overrides(&variant.drill, neighbour).unwrap_or_default();
            variant.drill.with_changes(&own)
        };
        let both = [self.drill.with_changes(&set), changed];
        let [Ok(unchanged), Ok(changed)] = both else {
            return Ok(None);
        };
        let known = self.before.iter().find(|(own, _)| *own == neighbour);
        let before = match known {
            Some((_, runs)) => runs.clone(),
            None => {
                let runs = self.run(&unchanged)?;
                self.before.push((neighbour, runs.clone()));
                runs
            }
        };
        Ok(Some(Pair {
            neighbour,
            before,
            after: self.run(&changed)?,
        }))
    }

    fn run(&self, drill: &Drill) -> Result<Vec<RunSummary>, NoAnswer> {
        let work = Vec::from_iter(self.seeds.clone().map(|seed| (drill, seed)));
        let runs = run_all(self.runner, &work)?.into_iter();
        Ok(runs.map(|(summary, _)| summary).collect())
    }
}

impl Pair {
    fn lost(&self) -> [f64; 2] {
        [lost(&self.before), lost(&self.after)]
    }

    /// If the change helps in the drill for a reason that this neighbour takes away.
    fn objection(&self, variant: &Variant, before: &Runs) -> Option<Objection> {
        let reduced = variant.certain_reductions(before);
        let here = variant.proposal.reductions(&self.before, &self.after);
        let still_helps = here.iter().any(|(harm, _)| reduced.contains(harm));
        match self.neighbour {
            Neighbour::Shorter => {
                let is_replaced = |run: &RunSummary| Harm::FailoversWithoutCrash.is_in(run);
                let is_new =
                    !self.before.iter().any(is_replaced) && self.after.iter().all(is_replaced);
                (is_new && before.summaries.iter().any(is_replaced))
                    .then_some(Objection::ReplacesSooner)
            }
            // A master that only pauses is best waited for.
            Neighbour::Longer => {
                let waits = matches!(
                    variant.proposal.mechanism,
                    Mechanism::NodesWait | Mechanism::ClientsWait
                ) && !reduced.contains(&Harm::FailoversWithoutCrash)
                    && !before.hits.iter().all(Hits::are_pauses);
                (waits && !still_helps).then(|| Objection::Outlasts(self.lost()))
            }
            Neighbour::Supervised => (!still_helps).then_some(Objection::Exits),
        }
    }
}

/// If a change only avoids the failover of a pause that is too long to wait for.
fn longer_outage(variant: &Variant, before: &Runs) -> Option<Objection> {
    let outages = [before, &variant.runs].map(|runs| Harm::means(&runs.summaries)[&Harm::OutageMs]);
    let [old_ms, new_ms] = outages.map(|outage| outage.value);
    let only_waits = variant.certain_reductions(before) == [Harm::FailoversWithoutCrash];
    (only_waits && new_ms > old_ms + MOST_ADDED_WAIT_MS).then_some(Objection::Prolongs(outages))
}

/// The mean of the runs.
fn lost(runs: &[RunSummary]) -> f64 {
    Harm::means(runs)[&Harm::LostWrites].value
}

fn loses_more(before: &[RunSummary], after: &[RunSummary]) -> bool {
    lost(after) > lost(before) && Harm::LostWrites.increase(before, after).is_some()
}

/// If its worst loss is higher than the worst one of the drill and its neighbours.
fn worse_loss(pairs: &[Pair], before: &Runs) -> Option<Objection> {
    let unchanged = pairs.iter().map(|pair| &pair.before);
    let worst_before = unchanged
        .chain([&before.summaries])
        .max_by(|one, other| lost(one).total_cmp(&lost(other)))?;
    let worst = pairs
        .iter()
        .max_by(|one, other| lost(&one.after).total_cmp(&lost(&other.after)))?;
    loses_more(worst_before, &worst.after)
        .then(|| Objection::LosesMore(worst.neighbour, worst.lost()))
}

fn overrides(drill: &Drill, neighbour: Neighbour) -> Option<Vec<String>> {
    match neighbour {
        Neighbour::Shorter => scaled(drill, |us| (us / 3).next_multiple_of(1000)),
        Neighbour::Longer => scaled(drill, |us| us.saturating_mul(3)),
        Neighbour::Supervised if drill.keys().contains_key("supervisor") => None,
        Neighbour::Supervised => Some(vec!["supervisor.kind=process".to_owned()]),
    }
}
