//! Runs a scenario with one seed.

use std::collections::BTreeSet;

pub use super::threads::in_parallel;
use crate::director::node_infos;
use crate::director::plan::{Plan, PlanError};
use crate::director::world::{Hosts, WorldKind};
use crate::judge::programs::compare;
use crate::log::trace::{
    ClientInfo, Event, Evidence, Header, Record, SCHEMA_VERSION, SIMULATION, StepNumbers, Trace,
};
use crate::log::trace_io::TraceHash;
use crate::scenario::Scenario;
use crate::scenario::limits::CLIENTS;
use crate::worlds;
use crate::worlds::failure::{Failure, Halt};
use crate::worlds::live::{Setup, Steer};
use crate::worlds::program::{Program, passwords};

/// The variable that a program has in its baseline.
pub const WITHOUT_FAULTS: &str = "REDRILL_WITHOUT_FAULTS";

/// The variable that the function of a test has if it never returns.
pub const ENDLESS: &str = "REDRILL_ENDLESS";

/// The result of a run.
#[derive(Clone, PartialEq, Debug)]
pub struct Run {
    /// The event log.
    pub trace: Trace,
    pub trace_hash: TraceHash,
    /// How many events the simulation handled (segments that arrived, event loop turns, timers);
    /// `None` in a world that does not count them.
    pub scheduled_events: Option<u64>,
    /// If the servers were built with coverage: a number for each part of their code that has run.
    pub reached: BTreeSet<u64>,
}

/// Why a run has no result.
#[derive(Clone, PartialEq, thiserror::Error)]
pub enum RunError {
    #[error(transparent)]
    Plan(#[from] PlanError),
    #[error("the workload has {0} clients, at most {max} can be simulated", max = CLIENTS.most)]
    TooManyClients(usize),
    /// The cluster did not form in time, so no step was run.
    #[error("the cluster did not form: {pending}")]
    NotFormed {
        /// What the cluster still waited for.
        pending: String,
        /// The event log until then.
        trace: Box<Trace>,
    },
    /// The code of a client needs sockets.
    #[error("clients with their own code do not run in the event world")]
    NeedsSockets,
    /// A `[[program]]` of the drill has neither a command nor async code.
    #[error(
        "nothing runs as the program `{0}` of the drill. Add --client COMMAND, or in Rust .program({0:?}, ...) or .client({0:?}, ...)"
    )]
    NoCode(String),
    /// The simulation itself failed.
    #[error("the {world} world failed: {why}")]
    World { world: WorldKind, why: String },
    /// The threads cannot be started, or do not get enough memory.
    #[error("{0}")]
    Threads(String),
}

crate::scenario::words::debug_as_display!(RunError);

/// Runs a scenario once. The same scenario, seed and world always give the same event log, byte for
/// byte, in any build and on any thread.
///
/// # Errors
/// [`RunError`] if the scenario cannot be run or its cluster does not form. Everything that goes
/// wrong later is in the event log.
pub fn run(scenario: &Scenario, seed: u64, world: WorldKind) -> Result<Run, RunError> {
    run_programs(scenario, seed, world, &[])
}

/// The same with clients whose code is the user's own. `programs` belong to the clients with
/// [`crate::scenario::ClientSpec::is_program`], in the same order.
///
/// # Errors
/// As [`run`], and [`RunError::NeedsSockets`].
pub fn run_programs(
    scenario: &Scenario,
    seed: u64,
    world: WorldKind,
    programs: &[Program],
) -> Result<Run, RunError> {
    try_run(scenario, seed, world, programs).map_err(|failure| failure.error)
}

/// [`run_programs`] for a caller that must know whether a server has caused an error.
///
/// # Errors
/// As [`run_programs`].
pub fn try_run(
    scenario: &Scenario,
    seed: u64,
    world: WorldKind,
    programs: &[Program],
) -> Result<Run, Failure> {
    let setup = Setup {
        programs,
        ..Setup::in_world(world)
    };
    run_and_compare(scenario, seed, &setup, &mut |controls| controls.finish())
}

/// Runs a scenario as `steer` leads it. The event log is that of [`run_programs`] if `steer` only advances and looks.
///
/// # Errors
/// As [`run_programs`].
pub fn run_steered(
    scenario: &Scenario,
    seed: u64,
    setup: &Setup<'_>,
    steer: Steer<'_>,
) -> Result<Run, RunError> {
    run_and_compare(scenario, seed, setup, steer).map_err(|failure| failure.error)
}

fn run_and_compare(
    scenario: &Scenario,
    seed: u64,
    setup: &Setup<'_>,
    steer: Steer<'_>,
) -> Result<Run, Failure> {
    let mut run = run_once(scenario, seed, setup, steer)?;
    let clients = (0..).zip(&scenario.workload.clients);
    let endless = clients.filter(|(_, spec)| spec.program.is_endless);
    run.trace
        .add_after_load(endless.map(|(client, _)| Event::Endless { client }));
    if let Some(baseline) = setup.baseline {
        compare(&mut run.trace, scenario, baseline);
        run.trace_hash = TraceHash::of(&run.trace);
    }
    Ok(run)
}

fn run_once(
    scenario: &Scenario,
    seed: u64,
    setup: &Setup<'_>,
    steer: Steer<'_>,
) -> Result<Run, Failure> {
    let Setup {
        world, programs, ..
    } = *setup;
    check_clients(scenario)?;
    check_code(scenario, programs)?;
    let mut plan = Plan::new(scenario, seed).map_err(RunError::Plan)?;
    if let Some(move_epoch) = setup.move_epoch {
        plan.epoch_ms = move_epoch(plan.epoch_ms);
    }
    let hosts = Hosts {
        nodes: plan.nodes.len() as u16,
        clients: scenario.workload.clients.len() as u16,
    };
    let passwords = passwords::of(scenario, &plan);
    let steer: Steer<'_> = &mut |mut controls| {
        controls.pace = setup.pace.cloned();
        controls.director.baseline = setup.baseline.cloned();
        steer(controls)
    };
    let ended = match world {
        WorldKind::Event if !programs.is_empty() => return Err(RunError::NeedsSockets.into()),
        WorldKind::Event => worlds::event::run(scenario, &plan, hosts, steer),
        WorldKind::Turmoil => worlds::turmoil::run(scenario, &plan, hosts, setup, steer),
        WorldKind::Real => worlds::real::run(scenario, &plan, hosts, &passwords, setup, steer),
    };
    let secret = match scenario.program_clients().next() {
        Some(_) => &passwords[..],
        None => &[],
    };
    let mut ended = ended.map_err(|Failure { error, mut halt }| {
        if let Some(text) = halt.as_deref_mut().map(Halt::server_text) {
            *text = passwords::hidden(text, secret);
        }
        let why = passwords::hidden(&error, secret);
        let error = RunError::World { world, why };
        Failure { error, halt }
    })?;
    passwords::hide_in_log(&mut ended.records, secret);
    let whole_drill = ended.whole_drill.as_ref().unwrap_or(scenario);
    let header = header(whole_drill, &plan, seed, world, &ended);
    let trace = Trace {
        header,
        records: ended.records,
    };
    if let Some(pending) = ended.not_formed {
        return Err(RunError::NotFormed {
            pending,
            trace: Box::new(trace),
        }
        .into());
    }
    let trace_hash = TraceHash::of(&trace);
    Ok(Run {
        trace,
        trace_hash,
        scheduled_events: ended.scheduled_events,
        reached: ended.reached,
    })
}

/// Checks the limits that a scenario must not exceed, without running it.
///
/// # Errors
/// [`RunError`] if [`run`] fails with every seed because of the nodes or clients.
pub fn check_limits(scenario: &Scenario) -> Result<(), RunError> {
    check_clients(scenario)?;
    Ok(Plan::check(scenario)?)
}

fn check_clients(scenario: &Scenario) -> Result<(), RunError> {
    let clients = scenario.workload.clients.len();
    let fits = CLIENTS.check(clients as u64);
    fits.map_err(|_| RunError::TooManyClients(clients))
}

/// Processes belong to the first programs of a scenario, and async code to the last ones.
fn check_code(scenario: &Scenario, programs: &[Program]) -> Result<(), RunError> {
    let processes = scenario.launches().len();
    let all = scenario.workload.clients.iter().filter(|it| it.must_work);
    let is_missing = all.clone().count() > processes + programs.len();
    let first = { all }.nth(processes).filter(|_| is_missing);
    first.map_or(Ok(()), |it| Err(RunError::NoCode(it.name.clone())))
}

/// What a world returns at the end of a run.
pub(crate) struct Ended {
    pub(crate) records: Vec<Record>,
    /// The drill with the steps that were added while it ran.
    pub(crate) whole_drill: Option<Scenario>,
    /// What the records can show.
    pub(crate) evidence: Vec<Evidence>,
    /// See [`Header::not_simulated`].
    pub(crate) not_simulated: Vec<(String, String)>,
    /// What the cluster still waited for, if it did not form.
    pub(crate) not_formed: Option<String>,
    /// See [`Run::scheduled_events`].
    pub(crate) scheduled_events: Option<u64>,
    /// See [`Run::reached`].
    pub(crate) reached: BTreeSet<u64>,
}

fn header(scenario: &Scenario, plan: &Plan, seed: u64, world: WorldKind, ended: &Ended) -> Header {
    let clients = scenario.workload.clients.iter();
    let clients = clients.map(|client| ClientInfo {
        name: client.name.clone(),
        zone: client.zone,
        is_program: client.is_program,
        must_work: client.must_work,
        keys_expire: scenario.workload.ttl_ms.is_some(),
    });
    Header {
        schema_version: SCHEMA_VERSION,
        drill: scenario.name.clone(),
        question: scenario.question.clone(),
        seed,
        world: world.name().to_owned(),
        engine: scenario.engine,
        node_timeout_ms: scenario.config.cluster_node_timeout_ms,
        config: scenario.config_text.clone(),
        zones: scenario.cluster.zones.clone(),
        nodes: node_infos(scenario, plan),
        clients: clients.collect(),
        epoch_ms: plan.epoch_ms,
        converge_within_us: scenario.converge_within_us,
        simulation: Some(SIMULATION),
        expected: Some(scenario.expected()),
        evidence: ended.evidence.iter().copied().collect(),
        not_simulated: ended.not_simulated.clone(),
        step_numbers: StepNumbers::new(&scenario.steps),
        servers: scenario.builds().filter(|_| world == WorldKind::Real),
    }
}
