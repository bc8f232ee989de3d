//! One random drill with its seed, and what happens when it runs.

use std::collections::BTreeSet;

use redrill_node::Bug;
use redrill_sim::checkers::{Verdict, check};
use redrill_sim::failure::Failure;
use redrill_sim::run::try_run;
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, Outcome, Trace};
use redrill_sim::{RunError, WorldKind, panics};
use toml::{Table, Value};

use super::abilities::verdicts;
use super::alarm::{Alarm, AlarmKind};
use super::generate::table;
use super::identity::Identity;
use crate::drill::{DrillFile, InvalidDrill, ParsedDrill};
use crate::run::servers::RealServers;

const NO_WRITE: &str = "the clients tried to write, but no write was acknowledged";

/// A drill as a table, so that it can be changed, and the seed with which it runs.
#[derive(Clone, PartialEq, Debug)]
pub struct Case {
    pub drill: Table,
    pub seed: u64,
}

/// The result of a case.
#[derive(Clone, Debug, Default)]
pub struct CaseResult {
    /// Empty if the run passed or was inconclusive.
    pub alarms: Vec<Alarm>,
    /// Why the run proves nothing, if it does not.
    pub inconclusive: Option<String>,
    /// The event log; `None` if the drill could not run.
    pub trace: Option<Trace>,
    /// See [`redrill_sim::Run::reached`].
    pub(super) reached: BTreeSet<u64>,
}

impl CaseResult {
    /// A run that did not get to its end. Without an alarm, it is inconclusive for this reason.
    fn unfinished(alarm: Option<Alarm>, why: String, trace: Option<Trace>) -> Self {
        Self {
            inconclusive: alarm.is_none().then_some(why),
            alarms: Vec::from_iter(alarm),
            trace,
            reached: BTreeSet::new(),
        }
    }

    pub(super) fn of_error(Failure { error, halt }: Failure, scenario: &Scenario) -> Self {
        let words = error.to_string();
        if let Some(halt) = halt {
            return Self::unfinished(Some(Alarm::of_halt(*halt, scenario)), words, None);
        }
        let RunError::NotFormed { trace, .. } = error else {
            return Self::unfinished(None, words, None);
        };
        let crash = Alarm::all(&trace, &check(&trace))
            .into_iter()
            .find(Alarm::is_crash);
        // Faults may prevent that the cluster forms, but the settings of a random drill do not.
        let is_calm = trace.records.iter().all(|it| it.event.fault().is_none());
        let alarm = crash.or_else(|| {
            is_calm.then(|| Alarm::endless(Identity::NotFormed, words.clone(), &trace))
        });
        Self::unfinished(alarm, words, Some(*trace))
    }

    /// Whether the drill ran and raised no alarm of this kind.
    pub(super) fn is_without(&self, kind: AlarmKind) -> bool {
        self.trace.is_some() && self.alarms.iter().all(|alarm| alarm.kind != kind)
    }
}

impl Case {
    /// The same drill in servers that have none of the known bugs.
    #[must_use]
    pub(super) fn without_known_bugs(mut self) -> Self {
        let Some(scenario) = self.scenario() else {
            return self;
        };
        let engines = scenario.engines();
        let is_known = |bug: &&Bug| engines.iter().any(|engine| bug.is_in(*engine));
        // The drill may have a bug on purpose.
        let is_planted = |bug: &&Bug| scenario.config.bugs.contains(bug);
        let known = Bug::ALL
            .iter()
            .filter(|bug| is_known(bug) && !is_planted(bug));
        let fixes: Vec<&str> = known.map(|bug| bug.name()).collect();
        self.drill.insert("fixes".into(), fixes.into());
        self
    }

    /// The same drill without the sessions and settings that only real servers understand.
    pub(super) fn for_built_in_nodes(&self) -> Self {
        let mut case = self.clone();
        if let Some(Value::Array(steps)) = case.drill.get_mut("step") {
            steps.retain(|it| it.get("session").is_none());
        }
        let (Some(Value::Table(config)), Some(engine)) =
            (case.drill.get_mut("config"), self.drill.get("engine"))
        else {
            return case;
        };
        config.retain(|name, value| {
            let alone = table([(name, value.clone())]);
            let drill = table([("engine", engine.clone()), ("config", alone.into())]);
            value.is_table() || Self { drill, seed: 0 }.scenario().is_some()
        });
        case
    }

    /// The drill as a file.
    #[must_use]
    pub fn text(&self) -> String {
        // Tables without dates or special numbers can always be written.
        toml::to_string(&self.drill).unwrap_or_default()
    }

    #[must_use]
    pub fn step_count(&self) -> usize {
        self.steps().len()
    }

    /// Number of nodes; 0 if the drill is invalid.
    #[must_use]
    pub fn node_count(&self) -> usize {
        self.scenario()
            .map_or(0, |scenario| scenario.cluster.nodes.len())
    }

    /// `None` if the drill is invalid.
    pub(super) fn scenario(&self) -> Option<Scenario> {
        Some(self.parse_for(&RealServers::default()).ok()?.scenario)
    }

    pub fn parse_for(&self, servers: &RealServers) -> Result<ParsedDrill, InvalidDrill> {
        servers.parse(&DrillFile::new("drill.toml", "drill", self.text()), &[])
    }

    /// Whether the drill runs and raises no alarm of this kind.
    pub(super) fn is_without(&self, kind: AlarmKind) -> bool {
        self.run(WorldKind::Event).is_without(kind)
    }

    /// The steps of the drill.
    pub(super) fn steps(&self) -> &[Value] {
        match self.drill.get("step") {
            Some(Value::Array(steps)) => steps,
            _ => &[],
        }
    }

    /// Runs the drill and judges the run. A panic becomes an alarm.
    #[must_use]
    pub fn run(&self, world: WorldKind) -> CaseResult {
        self.run_on(&RealServers::default(), world)
    }

    pub(super) fn run_on(&self, servers: &RealServers, world: WorldKind) -> CaseResult {
        match panics::catch(|| self.judge(servers, world)) {
            Ok(result) => result,
            Err(message) => CaseResult {
                alarms: vec![Alarm::panic(message)],
                ..CaseResult::default()
            },
        }
    }

    fn judge(&self, servers: &RealServers, world: WorldKind) -> CaseResult {
        let parsed = match self.parse_for(servers) {
            Ok(parsed) => parsed,
            Err(invalid) => {
                let errors = Vec::from_iter(invalid.errors.iter().map(ToString::to_string));
                let why = format!("the drill is invalid: {}", errors.join("; "));
                return CaseResult::unfinished(None, why, None);
            }
        };
        let run = match try_run(&parsed.scenario, self.seed, world, &[]) {
            Ok(run) => run,
            Err(error) => return CaseResult::of_error(error, &parsed.scenario),
        };
        let mut findings = check(&run.trace);
        if world == WorldKind::Real {
            verdicts::keep_certain(&mut findings, &run.trace);
        }
        let alarms = Alarm::all(&run.trace, &findings);
        let unknown = findings
            .unknowns
            .first()
            .map(|unknown| unknown.words.clone());
        let unknown = unknown.filter(|_| findings.verdict() == Verdict::Unknown);
        let refused = || has_refused_all_writes(&run.trace).then(|| NO_WRITE.to_owned());
        CaseResult {
            inconclusive: unknown.or_else(refused).filter(|_| alarms.is_empty()),
            alarms,
            trace: Some(run.trace),
            reached: run.reached,
        }
    }
}

/// A server that refuses every write breaks no invariant, but its run shows little.
fn has_refused_all_writes(trace: &Trace) -> bool {
    let outcomes = trace.records.iter().filter_map(|record| {
        let Event::Operation(operation) = &record.event else {
            return None;
        };
        operation.write().map(|_| operation.outcome)
    });
    let mut outcomes = outcomes.peekable();
    outcomes.peek().is_some() && outcomes.all(|outcome| outcome != Outcome::Ok)
}
