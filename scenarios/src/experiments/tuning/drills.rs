//! The three experiments of a tuning: their drills, and what a run of each one measures.
//!
//! A drill is written once. Its node-timeout and the times that follow from it are overrides, so that one command repeats a run.

use std::sync::{Mutex, OnceLock, PoisonError};

use redrill_reports::diagnostics::RealNames;
use redrill_reports::measures::{Measures, Value};
use redrill_reports::search::{Exception, Trial};
use redrill_reports::summary::{DrillOutcome, Invocation, Issue, ON_CLUSTER, RunSummary};
use redrill_reports::sweep::NODE_TIMEOUT;
use redrill_reports::tuning::Experiment;
use redrill_sim::RunError;
use redrill_sim::judge::cluster_state::Ending;
use redrill_sim::judge::renamed::rename_nodes;
use redrill_sim::live::{Setup, run_steered};
use redrill_sim::plan::Plan;
use redrill_sim::scenario::{Measure, Scenario};
use redrill_sim::trace::Phase;
use rustc_hash::FxHashMap;
use toml::{Table, Value as Toml};

use super::early_end::{Awaited, EarlyEnd};
use crate::advice::change::durations::seconds;
use crate::advice::trial::client_name;
use crate::drill::written::{NewDrill, NewStep};
use crate::experiments::breaking_point::{BreakingPoint, first_reaction};
use crate::layout::{Layout, Place};
use crate::run::finished::FinishedRun;
use crate::run::judge::judge;

const CLUSTER_FILE: &str = "cluster.toml";

/// At first, nodes ping in step and notice a silence later than usual. The fault comes after that time, and after a random
/// one that covers all phases of the pings.
const WARM_UP_US: u64 = 4_000_000;
const JITTER_US: u64 = 5_000_000;

/// We look for a breaking point from this length on.
const SHORTEST_PAUSE_US: u64 = 10_000;

#[derive(Debug)]
pub(super) struct Drills {
    /// All its nodes have the same node-timeout, also after a restart.
    pub(super) layout: Layout,
    /// Reading a drill takes a good part of the time of a run.
    read: Mutex<FxHashMap<(&'static str, u64), Scenario>>,
}

/// The times of a drill that depend on its node-timeout.
#[derive(Clone, Copy)]
struct Times {
    timeout_ms: u64,
    jitter_us: u64,
    /// Long enough for a second election.
    longest_fault_us: u64,
}

impl Times {
    fn of(timeout_ms: u64) -> Self {
        let timeout_us = timeout_ms * 1000;
        Self {
            timeout_ms,
            jitter_us: JITTER_US.max(timeout_us / 2),
            longest_fault_us: 6 * timeout_us + 10_000_000,
        }
    }

    const fn duration_us(self) -> u64 {
        WARM_UP_US + self.jitter_us + self.longest_fault_us
    }
}

impl Drills {
    pub(super) fn new(layout: &Layout) -> Result<Self, String> {
        let masters = layout.masters();
        if let Some(down) = masters.iter().find(|master| !layout.runs(**master)) {
            return Err(format!(
                "master {} is down, so the cluster cannot be tuned. Give it to `redrill check`, which says how to repair it",
                layout.real_names.of(layout.name(*down))
            ));
        }
        let drills = Self {
            layout: layout.with_setting(None, "cluster-node-timeout", "15000")?,
            read: Mutex::default(),
        };
        for experiment in Experiment::ALL {
            drills.scenario(experiment, Times::of(15_000))?;
        }
        Ok(drills)
    }

    pub(super) const fn cluster(&self) -> &Scenario {
        &self.layout.scenario
    }

    pub(super) fn identity(&self) -> Vec<String> {
        let builds = serde_json::to_string(&self.cluster().builds()).unwrap_or_default();
        self.files()
            .into_iter()
            .map(|(_, text)| text)
            .chain([builds])
            .collect()
    }

    fn masters(&self, is_meant: impl Fn(usize) -> bool) -> Vec<String> {
        let masters = self
            .layout
            .masters()
            .into_iter()
            .filter(|master| is_meant(*master));
        masters
            .map(|master| self.layout.name(master).to_owned())
            .collect()
    }

    pub(super) fn without_successor(&self) -> Vec<String> {
        self.masters(|master| self.layout.state().candidates(master).is_empty())
    }

    /// The masters whose host also has all replicas that could take over.
    pub(super) fn on_one_host(&self) -> Vec<String> {
        let mut hosts = self.layout.places();
        hosts.retain(|place| place.kind == "host");
        self.masters(|master| {
            let successors = self.layout.state().candidates(master);
            let has_all = |host: &Place| {
                successors
                    .iter()
                    .chain([&master])
                    .all(|node| host.nodes.contains(node))
            };
            !successors.is_empty() && hosts.iter().any(has_all)
        })
    }

    /// What it means if a probe restarts a master. Unless every node is known to keep its data, it can be a loss.
    fn by_probe(&self) -> Exception {
        let state = self.layout.state();
        let keeps_data = |node| state.after_restart(node, Ending::Process) == Ok(None);
        if (0..state.members.len()).all(keeps_data) {
            Exception::RestartedWithData
        } else {
            Exception::StoppedByProbe
        }
    }

    pub(super) fn files(&self) -> Vec<(String, String)> {
        let drills = Experiment::ALL.map(|experiment| {
            let drill = self
                .drill(experiment, Times::of(15_000))
                .set(ON_CLUSTER, CLUSTER_FILE);
            (file(experiment), self.layout.text_of(drill))
        });
        [(CLUSTER_FILE.to_owned(), self.layout.text())]
            .into_iter()
            .chain(drills)
            .collect()
    }

    /// It works beside a folder `drills` with the [`Self::files`].
    pub(super) fn command(&self, experiment: Experiment, timeout_ms: u64) -> String {
        let times = Times::of(timeout_ms);
        // What the experiment is meant to do would fail its run.
        let intended = match experiment {
            Experiment::Pause => "accept=short-faults",
            Experiment::Death | Experiment::Cut => "expect.loss=any",
        };
        let invocation = Invocation {
            drill: format!("drills/{}", file(experiment)),
            set: vec![
                format!("{NODE_TIMEOUT}={timeout_ms}"),
                format!("step.1.jitter={}", seconds(times.jitter_us)),
                format!("duration={}", seconds(times.duration_us())),
                intended.to_owned(),
            ],
            further: self.layout.servers().arguments().to_vec(),
            ..Invocation::default()
        };
        invocation.repeat_all(&[])
    }

    fn drill(&self, experiment: Experiment, times: Times) -> NewDrill {
        let layout = &self.layout;
        let name = client_name(layout, "writer");
        let client = |keys: &[(&str, Toml)]| {
            let common = [("name", name.as_str().into()), ("timeout", "200ms".into())];
            let keys = keys.iter().chain(&common);
            keys.map(|(key, value)| ((*key).to_owned(), value.clone()))
                .collect::<Table>()
        };
        let rate = ("rate", Toml::from("20/s"));
        let (step, client) = match experiment {
            Experiment::Pause => (
                NewStep::new("stall", "one:master")
                    .set("how", "sigstop")
                    .set("for", seconds(times.longest_fault_us))
                    .set("expect", "any"),
                client(&[("count", 1.into()), ("rate", "1/day".into())]),
            ),
            Experiment::Death => (
                NewStep::new("crash", "one:master").set("how", "power-off"),
                client(&[("per-master", 1.into()), ("hedge", "50ms".into()), rate]),
            ),
            Experiment::Cut => {
                // Without a successor, a master loses nothing.
                let masters = layout.masters().into_iter();
                let master =
                    masters.min_by_key(|master| self.layout.state().candidates(*master).is_empty());
                let master = layout.name(master.unwrap_or(0));
                let groups: Vec<Toml> = vec![vec![master, &name].into(), "rest".into()];
                let keys = [
                    ("count", 1.into()),
                    ("sticky", true.into()),
                    ("slots-of", master.into()),
                    rate,
                ];
                (NewStep::new("partition", groups), client(&keys))
            }
        };
        NewDrill::new()
            .set("duration", seconds(times.duration_us()))
            .set("workload.clients", client)
            .set("workload.keys", "unique")
            .set("workload.writes", 1.0)
            .step(
                step.at(&seconds(WARM_UP_US))
                    .set("jitter", seconds(times.jitter_us)),
            )
    }

    fn scenario(&self, experiment: Experiment, times: Times) -> Result<Scenario, String> {
        let mut read = self.read.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (experiment.name(), times.timeout_ms);
        if let Some(scenario) = read.get(&key) {
            return Ok(scenario.clone());
        }
        let timeout = times.timeout_ms.to_string();
        let layout = self
            .layout
            .with_setting(None, "cluster-node-timeout", &timeout)?;
        let scenario = layout.scenario_of(experiment.name(), &self.drill(experiment, times))?;
        read.insert(key, scenario.clone());
        Ok(scenario)
    }

    /// Its words have the real names of the nodes.
    pub(super) fn trial(
        &self,
        experiment: Experiment,
        timeout_ms: &str,
        seed: u64,
    ) -> Result<Trial, RunError> {
        let unknown = |why: String| Trial::new(seed, DrillOutcome::Inconclusive, Some(why));
        let times = timeout_ms
            .parse()
            .map(Times::of)
            .map_err(|_| format!("{timeout_ms} is no node-timeout"));
        let planned = times.and_then(|times| Ok((self.scenario(experiment, times)?, times)));
        let (scenario, times) = match planned {
            Ok(planned) => planned,
            Err(why) => return Ok(unknown(why)),
        };
        let begins_us = Plan::new(&scenario, seed)?.steps[0].due_us.unwrap_or(0);
        let names = &self.layout.real_names;
        let trial = match experiment {
            Experiment::Pause => tolerated_pause(scenario, seed, begins_us, times, self.by_probe()),
            Experiment::Death => write_gap(&scenario, seed, names),
            Experiment::Cut => losing_time(&scenario, seed, begins_us, names),
        };
        match trial {
            Err(error @ RunError::NotFormed { .. }) => Ok(unknown(error.to_string())),
            other => other,
        }
    }
}

fn file(experiment: Experiment) -> String {
    format!("{}.toml", experiment.name())
}

fn tolerated_pause(
    mut scenario: Scenario,
    seed: u64,
    begins_us: u64,
    times: Times,
    by_probe: Exception,
) -> Result<Trial, RunError> {
    let mut is_by_probe = false;
    let point = BreakingPoint::search(SHORTEST_PAUSE_US..times.longest_fault_us, |lasts_us| {
        scenario.steps[0].lasts_us = Some(lasts_us);
        scenario.duration_us = begins_us + lasts_us + 1;
        let reaction = first_reaction(&scenario, seed)?;
        is_by_probe |= reaction.is_some_and(|it| it.is_by_probe);
        Ok(reaction.map(|it| it.after_us.saturating_sub(begins_us)))
    })?;
    let mut trial = Trial::new(seed, DrillOutcome::Pass, None);
    trial.measured_ms = Some(point.harmless_us.map_or(0.0, |us| (us / 1000) as f64));
    trial.at_least = point.harmful_us.is_none();
    trial.exception = is_by_probe.then_some(by_probe);
    Ok(trial)
}

fn write_gap(scenario: &Scenario, seed: u64, names: &RealNames) -> Result<Trial, RunError> {
    let summary = run_until(Awaited::AllClientsWrite, scenario, seed, names, &|_| ())?;
    let gaps = summary
        .measures
        .iter()
        .flat_map(|run| run.values(Measure::WriteGap));
    let mut trial = trial_of(
        &summary,
        gaps.max_by(|one, other| one.value.total_cmp(&other.value)),
    );
    // A replica waits for its votes for two node-timeouts, and then as long again before it asks once more.
    let patience_ms = 2.0 * scenario.config.cluster_node_timeout_ms.max(1000) as f64;
    let mut failovers = summary.measures.iter().flat_map(|run| &run.failovers);
    let is_retried = failovers.any(|failover| failover.vote_ms() > Some(patience_ms));
    trial.exception = is_retried.then_some(Exception::SecondElection);
    let outages = summary.measures.iter().flat_map(|run| &run.outages);
    let endless = outages
        .filter(|outage| outage.is_open)
        .min_by_key(|outage| outage.reason.is_knock_on());
    if let Some(outage) = endless.filter(|_| trial.outcome != DrillOutcome::InvariantBroken) {
        trial.outcome = DrillOutcome::ExpectationMissed;
        trial.why = Some(outage.explanation.clone());
    }
    Ok(trial)
}

/// From the cut to the last acknowledgement of a write that is lost. When the cut ends, the old master can take a write or two
/// again, before it hears of its successor. That does not count, because the length of the cut is our choice.
fn losing_time(
    scenario: &Scenario,
    seed: u64,
    begins_us: u64,
    names: &RealNames,
) -> Result<Trial, RunError> {
    let lost_us = OnceLock::new();
    let summary = run_until(Awaited::NoClientWrites, scenario, seed, names, &|run| {
        lost_us.get_or_init(|| {
            let began_us = |phase| {
                let mut records = run.trace?.records.iter();
                Some(records.find(|record| record.event.begins(phase))?.at_us)
            };
            let cut_us = began_us(Phase::Disturb)? + begins_us..began_us(Phase::Heal)?;
            let lost = run.findings?.ledger.lost.iter();
            let times_us = lost
                .map(|write| write.acknowledged_us)
                .filter(|us| cut_us.contains(us));
            Some(times_us.max().map_or(0, |us| us - cut_us.start))
        });
    })?;
    let is_incomplete = |run: &Measures| run.lower_bounds.contains_key(&Measure::LostAckedWrites);
    let time = lost_us.into_inner().flatten().map(|us| Value {
        value: (us / 1000) as f64,
        at_least: summary.measures.as_ref().is_some_and(is_incomplete),
    });
    Ok(trial_of(&summary, time))
}

/// What happens after the fault has ended is a matter for a rehearsal. Only a broken invariant counts here too.
fn trial_of(summary: &RunSummary, measured: Option<Value>) -> Trial {
    let issues = summary.issues();
    let (outcome, why) = match (issues.first(), measured) {
        (Some(Issue::Broken(rule)), _) => (
            DrillOutcome::InvariantBroken,
            Some(format!("{}: {}", rule.code.label(), rule.words)),
        ),
        (_, Some(_)) => (DrillOutcome::Pass, None),
        (_, None) => {
            let why = summary
                .unknowns
                .iter()
                .chain(&summary.error)
                .next()
                .cloned();
            (
                DrillOutcome::Inconclusive,
                why.or_else(|| Some("no client could write".to_owned())),
            )
        }
    };
    let mut trial = Trial::new(summary.seed, outcome, why);
    trial.measured_ms = measured.map(|it| it.value);
    trial.at_least = measured.is_some_and(|it| it.at_least);
    trial
}

fn run_until(
    awaited: Awaited,
    scenario: &Scenario,
    seed: u64,
    names: &RealNames,
    look: &(dyn Fn(&FinishedRun<'_>) + Sync),
) -> Result<RunSummary, RunError> {
    let mut early_end = EarlyEnd::new(awaited, scenario);
    let setup = Setup::fastest(scenario);
    let mut run = run_steered(scenario, seed, &setup, &mut |controls| {
        early_end.steer(controls)
    });
    if let Ok(run) = &mut run {
        rename_nodes(&mut run.trace, names);
    }
    judge(scenario, seed, &|_| (), run, "", look)
}
