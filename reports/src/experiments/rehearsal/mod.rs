//! The result of a rehearsal: what each usual failure does to a cluster, before and after the plan.

mod answer;
pub mod compare;
mod effect;
pub mod limits;
mod migrate;
pub(crate) mod plan;
mod prometheus;
mod screen;
mod table;
#[cfg(test)]
pub(crate) mod tests;
mod unknown;

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::diagnostics::{Diagnostic, RealNames, Sentence, sentence};
use crate::results::advice::Advice;
use crate::results::summary::DrillOutcome;
pub use effect::{Effect, Loss, Stop};
use limits::Judged;
pub use plan::{Plan, Risk, Window, script_comment};
pub use unknown::{Otherwise, UnknownFact};

/// Version of the JSON. In version 1, a failure ended at a fixed time, and there was no plan. Version 2 has no unknown
/// facts, and its [`PLAIN_RESTART`] was done with failovers.
pub const SCHEMA_VERSION: u32 = 3;

pub const PLAIN_RESTART: &str = "all nodes restart in turn";
pub const CAREFUL_RESTART: &str = "all restart in turn, failover first";

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Rehearsal {
    pub schema_version: u32,
    /// Such as `6 nodes in 3 zones, redis-7.0, node-timeout 15 s`.
    pub cluster: String,
    /// What the result depends on, although the cluster's file does not say it.
    pub assumed: Vec<Sentence>,
    /// The worst first. Results up to 0.6 have none.
    #[serde(default)]
    pub diagnostics: Vec<Diagnostic>,
    pub failures: Vec<Rehearsed>,
    /// The overrides of `--set`. With some, this is not the cluster as it is.
    #[serde(default)]
    pub what_if: Vec<Sentence>,
    #[serde(default)]
    pub nodes: Vec<PlacedNode>,
    /// Where the sources disagree, such as `INFO` and a `redis.conf`, as sentences.
    #[serde(default)]
    pub conflicts: Vec<String>,
    #[serde(default)]
    pub unknowns: Vec<UnknownFact>,
    /// What is wrong before any failure, as sentences, the worst first.
    #[serde(default)]
    pub wrong_now: Vec<String>,
    /// `None` if the rehearsal did not search for a plan.
    #[serde(default)]
    pub plan: Option<Plan>,
    /// The ways out of the failures after which the cluster stays down, also with the plan.
    #[serde(default)]
    pub on_the_day: Vec<Emergency>,
    #[serde(default)]
    pub limits: Vec<Judged>,
    /// Whether Ctrl-C has ended it, so that runs, failures or the plan are missing.
    #[serde(default)]
    pub is_interrupted: bool,
    /// For the terminal and the page. All other fields have the names of the drill.
    #[serde(skip)]
    pub real_names: RealNames,
}

/// One failure, with all its seeds.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Rehearsed {
    pub name: Sentence,
    /// The failures that were not run, because they hit nodes with the same roles and settings.
    #[serde(default)]
    pub alike: Vec<Sentence>,
    #[serde(flatten)]
    pub result: Runs,
    /// The title of the change that helps with it.
    pub fix: Option<String>,
    pub afterwards: Option<Afterwards>,
    /// The same failure, or the worst of those that are alike, when the plan is applied. `None`: there is no plan, or it has no such failure.
    #[serde(default)]
    pub with_plan: Option<Runs>,
    /// The node that fails, if it is one.
    #[serde(default)]
    pub node: Option<String>,
    /// The cases of the unknown facts in which the result is clearly different.
    #[serde(default)]
    pub otherwise: Vec<Otherwise>,
    /// What is not simulated and can change this result, as sentences.
    #[serde(default)]
    pub notes: Vec<Sentence>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Runs {
    /// The command that repeats them.
    pub command: String,
    /// The report of the worst seed, relative to the page.
    pub report: Option<String>,
    pub runs: usize,
    #[serde(flatten)]
    pub effect: Effect,
    /// A broken invariant.
    pub broken: Option<Sentence>,
    /// What Kubernetes was still at when a run ended, such as a drain that a budget blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished: Option<Sentence>,
    /// What happened in the worst seed.
    pub explanation: Option<Sentence>,
}

/// A failure that the cluster survived before, but not with the roles that remain after this one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Afterwards {
    pub risk: String,
    /// The commands that restore the roles.
    pub restore: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Emergency {
    /// Such as `zone a fails`.
    pub when: Sentence,
    /// Where its script is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<PathBuf>,
    #[serde(flatten)]
    pub advice: Advice,
}

/// A node for the picture of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PlacedNode {
    pub name: String,
    pub zone: String,
    pub host: Option<Sentence>,
    /// `None` if it is not known, as that of a new node.
    pub address: Option<String>,
    /// Counted from 1 in the order of the slots. `None`: it belongs to no shard.
    pub shard: Option<usize>,
    pub is_master: bool,
    /// Its `state` in the drill, such as `down`. Without one, `cut-off` if the drill says that.
    pub state: Option<String>,
}

impl Rehearsal {
    /// Reads the JSON of any version.
    ///
    /// # Errors
    /// Why it is no rehearsal that this release can read.
    pub fn read(json: &str) -> Result<Self, String> {
        let rehearsal: Self = serde_json::from_str(json).map_err(|error| error.to_string())?;
        match rehearsal.schema_version {
            1..=SCHEMA_VERSION => Ok(migrate::rehearsal(rehearsal)),
            version => Err(format!(
                "it has version {version}, and this redrill reads up to {SCHEMA_VERSION}: update redrill"
            )),
        }
    }

    /// A finding is no failure of the command, unless it misses a limit. A broken invariant is one, and so is a failure
    /// without any result.
    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        let of = |it: &Rehearsed| match (&it.result.broken, it.result.effect.stop) {
            (Some(_), _) => DrillOutcome::InvariantBroken,
            // A drain or an update that does not end is a result. A limit on its outage is still unknown.
            (None, Stop::Unknown) if it.result.unfinished.is_none() => DrillOutcome::Inconclusive,
            (None, _) => DrillOutcome::Pass,
        };
        let is_partial = self.is_interrupted || self.failures.is_empty();
        (self.failures.iter().map(of))
            .chain(self.limits.iter().map(|it| it.outcome.into()))
            .chain(is_partial.then_some(DrillOutcome::Inconclusive))
            .fold(DrillOutcome::Pass, DrillOutcome::max)
    }

    /// The changes of the plan.
    #[must_use]
    pub fn changes(&self) -> &[Advice] {
        self.plan.as_ref().map_or(&[], |it| &it.changes)
    }

    /// The name and the result of each failure of the cluster with the plan applied.
    pub(crate) fn with_plan(&self) -> impl Iterator<Item = (&Sentence, &Runs)> {
        let failures = self.plan.iter().flat_map(|it| &it.failures);
        failures.map(|failure| (&failure.name, &failure.result))
    }

    pub(crate) fn new_failures(&self) -> impl Iterator<Item = &Rehearsed> {
        self.plan.iter().flat_map(|plan| {
            plan.failures
                .iter()
                .filter(|it| plan.new_failures.contains(&it.name))
        })
    }

    /// What the plan makes worse, as sentences.
    #[must_use]
    pub fn price(&self) -> Vec<Sentence> {
        let known = self.failures.iter().filter_map(|it| {
            let after = it.with_plan.as_ref()?;
            let broken = after.broken.clone().filter(|_| it.result.broken.is_none());
            let worse = Vec::from_iter(
                after
                    .effect
                    .worse_than(it.result.effect)
                    .into_iter()
                    .chain(after.effect.has_worse_run_than(it.result.effect))
                    .map(Sentence::from)
                    .chain(broken)
                    .chain(
                        after
                            .unfinished
                            .clone()
                            .filter(|_| it.result.unfinished.is_none()),
                    ),
            );
            (!worse.is_empty()).then(|| {
                sentence!(
                    "If {}, {}.",
                    it.name,
                    Sentence::join(worse, "; ").without_full_stop()
                )
            })
        });
        let new = self
            .new_failures()
            .filter(|it| it.result.effect.is_serious());
        let new = new.map(|it| {
            let Effect { stop, loss } = it.result.effect;
            sentence!(
                "If {}, writes stop: {}; lost: {}.",
                it.name,
                stop.words(),
                loss.words()
            )
        });
        known.chain(new).collect()
    }
}
