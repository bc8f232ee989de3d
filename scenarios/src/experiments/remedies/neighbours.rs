//! The user's next failure will not be this drill. So a change is also tried with shorter and longer faults, and with a
//! supervisor if it lets a node exit. The price is a few runs for each of them, which are too few to show a rare loss.

use std::ops::Range;

use redrill_reports::remedies::{Harm, Neighbour, Objection};
use redrill_reports::summary::RunSummary;
use toml::Value;

use super::runner::{NoAnswer, Runner};
use super::variant::{Runs, Variant};
use crate::advice::change::durations::seconds;
use crate::advice::rules::trade_offs::HIGHER_TIMEOUT;
use crate::builder::Drill;

const SEEDS: u64 = 4;

/// The keys of a step that say how long its fault lasts.
const LENGTHS: [&str; 2] = ["for", "restart-after"];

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
    /// Where it loses more writes, with their means before and after.
    pub(super) losses: Vec<(Neighbour, [f64; 2])>,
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
        let losses = pairs
            .iter()
            .filter(|pair| loses_more(&pair.before, &pair.after))
            .map(|pair| (pair.neighbour, pair.lost()))
            .collect();
        let objection = pairs
            .iter()
            .find_map(|pair| pair.objection(variant, before))
            .or_else(|| worse_loss(&pairs, before));
        Ok(Finding { objection, losses })
    }

    /// `None` if the drill has no such neighbour.
    fn pair(&mut self, neighbour: Neighbour, variant: &Variant) -> Result<Option<Pair>, NoAnswer> {
        let Some(set) = overrides(self.drill, neighbour) else {
            return Ok(None);
        };
        let both = [self.drill, &variant.drill].map(|drill| drill.with_changes(&set));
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
        let runs = self.runner.run(&work)?.into_iter();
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
        let still_helps = |harm: &Harm| harm.reduction(&self.before, &self.after).is_some();
        match self.neighbour {
            Neighbour::Shorter => None,
            // A master that only pauses is best waited for.
            Neighbour::Longer => {
                let outlasts = variant.proposal.family == HIGHER_TIMEOUT
                    && !reduced.contains(&Harm::FailoversWithoutCrash)
                    && !reduced.iter().any(still_helps);
                outlasts.then(|| Objection::Outlasts(self.lost()))
            }
            Neighbour::Supervised => (!reduced.iter().any(still_helps)).then_some(Objection::Exits),
        }
    }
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
    let keys = drill.keys();
    let scaled: fn(u64) -> u64 = match neighbour {
        Neighbour::Shorter => |us| (us / 3).next_multiple_of(1000),
        Neighbour::Longer => |us| us.saturating_mul(3),
        Neighbour::Supervised => {
            return (!keys.contains_key("supervisor"))
                .then(|| vec!["supervisor.kind=process".to_owned()]);
        }
    };
    let steps = keys.get("step").and_then(Value::as_array)?;
    let (mut set, mut added_us) = (Vec::new(), 0);
    for (number, step) in (1..).zip(steps) {
        for key in LENGTHS {
            let Some(us) = time_us(step, key) else {
                continue;
            };
            set.push(format!("step.{number}.{key}={}", seconds(scaled(us))));
            added_us = scaled(us).saturating_sub(us).max(added_us);
        }
    }
    let duration = format!(
        "duration={}",
        seconds(drill.scenario().duration_us + added_us)
    );
    (!set.is_empty()).then(|| [set, vec![duration]].concat())
}

/// `None` if the step lacks the key, or draws its value.
pub(super) fn time_us(step: &Value, key: &str) -> Option<u64> {
    let time = crate::drill::duration(step.get(key)?.as_str()?)?;
    u64::try_from(time.as_micros()).ok()
}
