//! Tries a plan with mishaps, and names the windows in which a fault does more harm than before the plan.
//!
//! The budget is simulated time, not real time, so that the result is the same on each machine.

use indexmap::IndexMap;
use redrill_reports::rehearsal::{Effect, Loss, Risk, Stop, Window};

use super::mishaps::{self, Fault, Mishap};
use crate::advice::rehearsal::folder::Folder;
use crate::advice::script::plan::Stage;
use redrill::advice::failures::bench::{Bench, Tested, effect};
use redrill::advice::trial::Trial;
use redrill::drill::written::NewDrill;
use redrill::layout::Layout;

/// So many runs start together, whatever the number of threads is.
const BATCH: usize = 4;

struct Runner<'a> {
    bench: Bench<'a>,
    /// The cluster before the plan.
    layout: &'a Layout,
    left_us: u64,
    /// A plan moves the masters, and with them the short outage of a failover. That is no window.
    usual: Effect,
    without_plan: IndexMap<Fault, Effect>,
}

/// A mishap that did more harm than its fault before the plan.
struct Found<'m> {
    mishap: &'m Mishap,
    effect: Effect,
    without_plan: Effect,
}

/// The risk of each stage, without its length. `results` are those of the failures before and after the plan.
pub(super) fn risks(
    bench: Bench<'_>,
    stages: &[Stage<'_>],
    results: &[&Tested],
    folder: &mut Folder<'_>,
) -> Result<Vec<Risk>, String> {
    let mut runner = Runner {
        bench,
        layout: stages.first().ok_or("the plan has no change")?.before,
        left_us: budget_us(results),
        usual: usual(results),
        without_plan: IndexMap::new(),
    };
    let mishaps = mishaps::all(stages);
    let mut risks = vec![Risk::default(); stages.len()];
    mishaps
        .iter()
        .for_each(|mishap| risks[mishap.stage].faults += 1);
    let mut found = Vec::new();
    for batch in mishaps.chunks(BATCH) {
        if runner.left_us == 0 || bench.runner.is_stopped() {
            break;
        }
        let drills = batch.iter().map(|mishap| {
            let stage = &stages[mishap.stage];
            Ok((stage.prepared, mishap.drill(stage)?))
        });
        let effects = runner.run(&drills.collect::<Result<Vec<_>, String>>()?)?;
        for (mishap, effect) in batch
            .iter()
            .zip(effects)
            .filter(|(_, effect)| effect.stop != Stop::Unknown)
        {
            risks[mishap.stage].tried += 1;
            found.extend(runner.judge(mishap, effect)?);
        }
    }
    for (index, (risk, stage)) in risks.iter_mut().zip(stages).enumerate() {
        let own: Vec<_> = found
            .iter()
            .filter(|found| found.mishap.stage == index)
            .collect();
        risk.harmful = own.len();
        risk.windows = windows(&own, stage, index + 1, folder)?;
    }
    Ok(risks)
}

/// A part of what the failures and their pages have taken.
fn budget_us(results: &[&Tested]) -> u64 {
    let trials = results
        .iter()
        .flat_map(|tested| tested.trials.iter().chain([tested.worst()]));
    trials.map(Trial::lasted_us).sum::<u64>() / 2
}

fn usual(results: &[&Tested]) -> Effect {
    let ended = results
        .iter()
        .filter_map(|tested| tested.effect.stop.worst_ms())
        .filter(|ms| ms.is_finite());
    let worst_ms = ended.fold(0.0, f64::max);
    Effect {
        stop: Stop::Ends {
            worst_ms,
            typical_ms: worst_ms,
        },
        loss: Loss::Nothing,
    }
}

impl Runner<'_> {
    fn run(&mut self, drills: &[(&Layout, NewDrill)]) -> Result<Vec<Effect>, String> {
        let scenarios = drills
            .iter()
            .map(|(layout, drill)| layout.scenario_of("mishap", drill));
        let scenarios = scenarios.collect::<Result<Vec<_>, _>>()?;
        let work: Vec<_> = scenarios.iter().map(|scenario| (scenario, 1)).collect();
        let trials = self.bench.trials("applying the plan with faults", &work)?;
        self.left_us = self
            .left_us
            .saturating_sub(trials.iter().flatten().map(Trial::lasted_us).sum());
        Ok(trials.iter().map(|trials| effect(trials)).collect())
    }

    fn judge<'m>(
        &mut self,
        mishap: &'m Mishap,
        effect: Effect,
    ) -> Result<Option<Found<'m>>, String> {
        if effect.worse_than(self.usual).is_empty() {
            return Ok(None);
        }
        let without_plan = self.without_plan(&mishap.fault)?;
        // What is unknown excuses nothing.
        let mut allowed = self.usual;
        if without_plan.stop > allowed.stop && without_plan.stop != Stop::Unknown {
            allowed.stop = without_plan.stop;
        }
        if without_plan.loss != Loss::Unknown {
            allowed.loss = without_plan.loss;
        }
        Ok((!effect.worse_than(allowed).is_empty()).then_some(Found {
            mishap,
            effect,
            without_plan,
        }))
    }

    fn without_plan(&mut self, fault: &Fault) -> Result<Effect, String> {
        let layout = self.layout;
        if !self.without_plan.contains_key(fault) {
            let step = fault.step(|name| layout.find(name).is_some_and(|node| layout.runs(node)));
            let effects = self.run(&[(layout, mishaps::drill(layout, &[], step)?)])?;
            self.without_plan.insert(fault.clone(), effects[0]);
        }
        Ok(self.without_plan[fault])
    }
}

/// The worst loss and the worst outage of a change, each with a drill in the folder.
fn windows(
    found: &[&Found<'_>],
    stage: &Stage<'_>,
    number: usize,
    folder: &mut Folder<'_>,
) -> Result<Vec<Window>, String> {
    let losing = found
        .iter()
        .filter(|found| found.effect.loss > found.without_plan.loss);
    let by_loss = losing.reduce(|worst, next| {
        if next.effect.loss > worst.effect.loss {
            next
        } else {
            worst
        }
    });
    let by_stop = found.iter().reduce(|worst, next| {
        if next.effect.stop > worst.effect.stop {
            next
        } else {
            worst
        }
    });
    let by_stop = by_stop
        .filter(|longest| by_loss.is_none_or(|named| longest.effect.stop > named.effect.stop));
    let cluster = format!("change-{number}.toml");
    folder
        .files
        .extend((!found.is_empty()).then(|| (format!("plan/{cluster}"), stage.prepared.text())));
    let each = (1..)
        .zip(by_loss.into_iter().chain(by_stop))
        .map(|(index, found)| {
            let file = format!("plan/change-{number}-fault-{index}.toml");
            let invocation = folder.add_drill(
                stage.prepared,
                (&file, &cluster),
                &found.mishap.drill(stage)?,
            );
            Ok(Window {
                fault: found.mishap.fault.words(),
                after_step: found.mishap.label.clone(),
                effect: found.effect,
                without_plan: found.without_plan,
                command: invocation.repeat(0),
            })
        });
    each.collect()
}
