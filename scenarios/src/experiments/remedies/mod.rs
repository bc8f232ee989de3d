//! What would help: the same drill again, with one change at a time.
//!
//! The rules know no cause, so we try all that apply on the worst seeds. Among so many, some win by luck. So only fresh seeds
//! decide, and give the figures. The price: a harm that few seeds have gets no confirmed remedy.

mod actions;
mod hits;
mod layouts;
mod neighbours;
mod other_lengths;
mod proposals;
mod runs;
mod variant;

use std::io::Write;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use indexmap::IndexSet;
use redrill_reports::remedies::{Harm, Remedies, Remedy};
use redrill_reports::summary::RunSummary;
use redrill_reports::text::counted;
use redrill_reports::tuning::pause_cost;
use redrill_sim::RunError;

use self::neighbours::{Finding, Neighbours};
use self::runs::{NoAnswer, run_all};
use self::variant::{Runs, Variant, setup};
use super::tuning;
use crate::advice::failures::prices::{Price, Prices};
use crate::builder::Drill;
use crate::run::RunDrillError;
use crate::run::runner::Runner;

const MOST_SHOWN: usize = 4;

/// We add fresh seeds up to each of these numbers, until the best change is certain.
const FRESH_SEEDS: [u64; 3] = [10, 30, MOST_FRESH_SEEDS];
const MOST_FRESH_SEEDS: u64 = 80;

/// Of two alternatives, the milder is shown unless the other has a score that is this much higher.
const CLEARLY_BETTER: f64 = 0.5;

impl Drill {
    /// Tries single changes, as `redrill run --what-helps` does: settings, `WAIT`, client timeouts, more replicas, the placement and
    /// the engine. Scripts and programs run each time, which is about a hundred times. So it prints each stage to stderr.
    ///
    /// ```no_run
    /// let found = redrill::Drill::from_library("minority-partition")?.what_helps()?;
    /// println!("{found}");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`RunDrillError`] if the drill cannot run, or its programs run in real time.
    pub fn what_helps(&self) -> Result<Remedies, RunDrillError> {
        if self.why_real_time()?.is_some() {
            let why = "what_helps() compares runs of the same seed, and in real time a seed does not repeat";
            return Err(RunError::Threads(why.to_owned()).into());
        }
        let outcome = self.simulate(&|_| ())?;
        // `cargo test` would keep an `eprintln!` until the test is over.
        let progress = |stage: &str| drop(writeln!(std::io::stderr(), "what_helps(): {stage}"));
        match self.what_helps_with(&outcome.summary.runs, &AtomicBool::new(false), &progress) {
            Ok(found) => Ok(found),
            Err(NoAnswer::Run(error)) => Err(error.into()),
            Err(why @ (NoAnswer::Interrupted | NoAnswer::NotMeasured | NoAnswer::Costs(_))) => {
                Err(RunError::Threads(why.to_string()).into())
            }
        }
    }

    /// [`Self::what_helps`] for a caller that has run its seeds. `progress` gets the words for each stage.
    ///
    /// # Errors
    /// Why there is no answer.
    #[doc(hidden)]
    pub fn what_helps_with(
        &self,
        runs: &[RunSummary],
        stop: &AtomicBool,
        progress: &dyn Fn(&str),
    ) -> Result<Remedies, NoAnswer> {
        if runs.iter().all(|run| run.measures.is_none()) {
            return Err(NoAnswer::NotMeasured);
        }
        let mut found = Remedies::default();
        let worst = worst_seeds(runs);
        if worst.is_empty() {
            return Ok(found);
        }
        let jobs = self.threads()?;
        let mut search = Search {
            drill: self,
            runner: Runner::until(jobs, stop),
            progress,
            before: Runs::default(),
            variants: Vec::new(),
        };
        search.run(&worst)?;
        search.propose()?;
        found.tried = search.titles();
        progress(&format!(
            "trying {}",
            counted(found.tried.len() as u64, "change")
        ));
        let last = runs.iter().map(|run| run.seed).fold(0, u64::max);
        let first_fresh = (last % (1 << 62) + 1).next_multiple_of(1000);
        search.screen(&worst, first_fresh + MOST_FRESH_SEEDS)?;
        if !search.variants.is_empty() {
            found.seeds = search.confirm(first_fresh)?;
            found.as_it_is = Harm::means(&search.before.summaries);
            search.add_remedies(&mut found)?;
            if found.remedies.is_empty() && found.not_advised.is_empty() {
                found.unconfirmed = search.titles();
            }
        }
        if search.runner.is_stopped() {
            return Err(NoAnswer::Interrupted);
        }
        Ok(found)
    }
}

/// One for each harm that occurs.
fn worst_seeds(runs: &[RunSummary]) -> Vec<u64> {
    let worst = Harm::ALL.into_iter().filter_map(|harm| {
        let harmed = runs.iter().rev().filter(|run| harm.is_in(run));
        Some(
            harmed
                .max_by(|one, other| harm.of(one).value.total_cmp(&harm.of(other).value))?
                .seed,
        )
    });
    worst.collect::<IndexSet<_>>().into_iter().collect()
}

struct Search<'a> {
    drill: &'a Drill,
    runner: Runner<'a>,
    progress: &'a dyn Fn(&str),
    before: Runs,
    /// Those that may still help.
    variants: Vec<Variant>,
}

impl Search<'_> {
    fn propose(&mut self) -> Result<(), NoAnswer> {
        let layout = setup(self.drill)?.layout;
        let (scenario, keys) = (self.drill.scenario(), self.drill.keys());
        let steps = self.drill.written_steps();
        let runs = &self.before.summaries;
        let all = [
            actions::all(scenario, &keys, &steps, &self.before.hits[0]),
            proposals::of_settings(&layout, &keys, runs),
            proposals::of_clients(scenario, &keys, runs),
            layouts::all(&layout, &self.before.hits[0]),
            proposals::of_engines(scenario, &steps),
        ];
        for proposal in all.concat() {
            if !self.titles().contains(&proposal.title) {
                self.variants.extend(Variant::new(self.drill, proposal));
            }
        }
        Ok(())
    }

    fn titles(&self) -> Vec<String> {
        self.variants
            .iter()
            .map(|variant| variant.proposal.title.clone())
            .collect()
    }

    /// Drops the variants that do not help. One lost election can spoil a run, so those that have made any difference get
    /// another seed.
    fn screen(&mut self, worst: &[u64], other: u64) -> Result<(), NoAnswer> {
        self.run(worst)?;
        self.variants.retain_mut(|variant| {
            variant.may_help(&self.before) || variant.makes_a_difference(&self.before)
        });
        if self.variants.iter().all(Variant::has_hopes) {
            return Ok(());
        }
        self.forget_runs();
        self.run(&[other])?;
        self.variants
            .retain_mut(|variant| variant.has_hopes() || variant.may_help(&self.before));
        Ok(())
    }

    fn forget_runs(&mut self) {
        self.before = Runs::default();
        for variant in &mut self.variants {
            variant.runs = Runs::default();
        }
    }

    /// Gives all drills the runs that they lack of these seeds.
    fn run(&mut self, seeds: &[u64]) -> Result<(), NoAnswer> {
        let variants = self
            .variants
            .iter_mut()
            .map(|variant| (&variant.drill, &mut variant.runs));
        let mut all: Vec<_> = variants.chain([(self.drill, &mut self.before)]).collect();
        let missing = |index: usize| {
            seeds[all[index].1.summaries.len()..]
                .iter()
                .map(move |seed| (index, *seed))
        };
        let work: Vec<_> = (0..all.len()).flat_map(missing).collect();
        let drills = work.iter().map(|(index, seed)| (all[*index].0, *seed));
        let done = run_all(self.runner, &Vec::from_iter(drills))?;
        for ((index, _), (summary, hits)) in work.into_iter().zip(done) {
            all[index].1.summaries.push(summary);
            all[index].1.hits.push(hits);
        }
        Ok(())
    }

    /// Returns the seeds that have run.
    fn confirm(&mut self, first: u64) -> Result<Range<u64>, NoAnswer> {
        self.forget_runs();
        let mut seeds = first..first;
        for count in FRESH_SEEDS {
            seeds.end = first + count;
            let left = counted(self.variants.len() as u64, "change");
            (self.progress)(&format!("confirming {left} on {count} fresh seeds"));
            self.run(&seeds.clone().collect::<Vec<_>>())?;
            self.variants
                .retain_mut(|variant| variant.may_help(&self.before));
            let is_certain =
                |variant: &Variant| !variant.certain_reductions(&self.before).is_empty();
            let best = self.variants.iter().max_by(|one, other| {
                one.score(&self.before)
                    .total_cmp(&other.score(&self.before))
            });
            if best.is_none_or(is_certain) {
                break;
            }
        }
        Ok(seeds)
    }

    fn best(&self) -> Vec<&Variant> {
        let score = |variant: &Variant| variant.score(&self.before);
        let mut best: Vec<&Variant> = Vec::new();
        for variant in self
            .variants
            .iter()
            .filter(|variant| !variant.certain_reductions(&self.before).is_empty())
        {
            let is_alternative =
                |other: &&mut &Variant| other.proposal.family == variant.proposal.family;
            match best.iter_mut().find(is_alternative) {
                Some(milder) if score(variant) > score(milder) + CLEARLY_BETTER => {
                    *milder = variant
                }
                Some(_) => {}
                None => best.push(variant),
            }
        }
        best.sort_by(|one, other| score(other).total_cmp(&score(one)));
        best
    }

    fn add_remedies(&self, found: &mut Remedies) -> Result<(), NoAnswer> {
        let mut neighbours = Neighbours::new(self.drill, found.seeds.start, self.runner);
        let mut advised = Vec::new();
        for variant in self.best() {
            if advised.len() == MOST_SHOWN {
                break;
            }
            (self.progress)(&format!(
                "trying {} with other faults",
                variant.proposal.title
            ));
            let finding = neighbours.judge(variant, &self.before)?;
            match finding.objection {
                Some(objection) => found
                    .not_advised
                    .push(objection.words(&variant.proposal.title)),
                None => advised.push((variant, finding)),
            }
        }
        if !advised.is_empty() {
            let prices = Prices::new(setup(self.drill)?, self.runner).map_err(NoAnswer::Costs)?;
            for (variant, finding) in advised {
                found
                    .remedies
                    .push(self.remedy(variant, &finding, &prices)?);
            }
        }
        Ok(())
    }

    fn remedy(
        &self,
        variant: &Variant,
        finding: &Finding,
        prices: &Prices<'_>,
    ) -> Result<Remedy, NoAnswer> {
        (self.progress)(&format!("measuring the cost of {}", variant.proposal.title));
        let mut remedy = Remedy::default();
        remedy.title.clone_from(&variant.proposal.title);
        remedy.how = variant.proposal.how.to_owned();
        remedy.set.clone_from(&variant.proposal.set);
        remedy.cautions.clone_from(&variant.proposal.cautions);
        remedy.means = Harm::means(&variant.runs.summaries);
        remedy.reduces = variant.certain_reductions(&self.before);
        remedy.increases = variant
            .increases(&self.before)
            .map(|(harm, _)| harm)
            .filter(|harm| !remedy.reduces.contains(harm))
            .collect();
        let Price { losses, others } = prices
            .of(&setup(&variant.drill)?)
            .map_err(NoAnswer::Costs)?;
        remedy.losses = [&finding.losses[..], &losses].concat();
        remedy.prices.clone_from(&remedy.losses);
        remedy.prices.extend(self.pause(&variant.drill)?);
        remedy.prices.extend(others);
        Ok(remedy)
    }

    /// What `tune` says about a lower node-timeout.
    fn pause(&self, changed: &Drill) -> Result<Option<String>, NoAnswer> {
        let [old_us, new_us] =
            [self.drill, changed].map(|drill| drill.scenario().config.node_timeout_us());
        if new_us >= old_us {
            return Ok(None);
        }
        let tolerated_ms = tuning::tolerated_pause_ms(&setup(changed)?.layout, self.runner);
        Ok(tolerated_ms.map_err(NoAnswer::Costs)?.map(pause_cost))
    }
}
