//! Runs a drill in step with the real world, so that clients outside can take part: `redrill serve`.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use redrill_reports::summary::command_line;
use redrill_sim::live::{Conductor, Moment, Order, live_world, run_live, time_to_form_us};
use redrill_sim::program::Program;
use redrill_sim::scenario::login::Login;
use redrill_sim::scenario::{Per, Scenario, Step, Trigger};
use toml::{Table, Value};

use crate::builder::Drill;
use crate::drill::{DrillFile, InvalidDrill};
use crate::run::judge::judge;
use crate::run::outcome::Outcome;
use crate::run::{RunDrillError, client, finished::FinishedRun};

/// A drill without an end runs for at most this time, one day, in microseconds.
const LONGEST_US: u64 = 86_400_000_000;

/// In simulated time, a program that hangs would never end its drill. We end it this long after its duration, µs.
const OVERTIME_US: u64 = 600_000_000;

/// A drill that is prepared for clients outside of the simulation.
#[derive(Clone, Debug)]
pub struct LiveDrill {
    drill: Drill,
    scenario: Scenario,
    /// The steps of the drill, which are in the scenario only if they run by themselves.
    script: Vec<LiveStep>,
    /// The steps of the scenario.
    planned: Vec<LiveStep>,
    keys: Table,
}

/// A step, and how it was written.
#[derive(Clone, Debug)]
pub struct LiveStep {
    pub step: Step,
    pub keys: Table,
}

impl LiveDrill {
    /// Prepares a drill. The nodes get these addresses, and the only client is `name`, unless its servers
    /// have client programs. The drill lasts until its conductor ends it. With `manual`, its steps run only when the conductor orders them.
    #[must_use]
    pub fn new(drill: Drill, addresses: &[SocketAddr], name: &str, manual: bool) -> Self {
        let mut scenario = drill.scenario().clone();
        for (node, address) in scenario.cluster.nodes.iter_mut().zip(addresses) {
            node.ip = Some(address.ip());
            node.port = address.port();
        }
        if !addresses.is_empty() {
            scenario.announce_own_addresses();
        }
        if !scenario.processes.is_empty() {
            scenario.workload.clients.retain(|it| it.is_program);
            scenario.duration_us = scenario.duration_us.saturating_add(OVERTIME_US);
        } else {
            scenario.workload.clients.clear();
            client::add(&mut scenario, name, None, 0);
            scenario.duration_us = LONGEST_US;
        }
        (scenario.workload.clients.iter_mut()).for_each(|it| it.must_work = false);
        let keys = drill.keys();
        let written = keys
            .get("step")
            .and_then(Value::as_array)
            .into_iter()
            .flatten();
        // The steps for the states of nodes come last, and have no keys.
        let written = written
            .filter_map(Value::as_table)
            .cloned()
            .chain(std::iter::repeat_with(Table::new));
        let steps = scenario.steps.iter().cloned().zip(written);
        let mut planned = Vec::from_iter(steps.map(|(step, keys)| LiveStep { step, keys }));
        let is_before = |step: &Step| step.trigger == Trigger::Before;
        let script = planned
            .iter()
            .filter(|it| !is_before(&it.step))
            .cloned()
            .collect();
        if manual {
            scenario.steps.retain(is_before);
            planned.retain(|it| is_before(&it.step));
        }
        Self {
            drill,
            scenario,
            script,
            planned,
            keys,
        }
    }

    /// The drill as it was written, with its overrides.
    #[must_use]
    pub const fn keys(&self) -> &Table {
        &self.keys
    }

    /// The `requirepass` of the drill.
    #[must_use]
    pub fn password(&self) -> Option<&str> {
        self.scenario.config.requirepass.as_deref()
    }

    /// How clients get in.
    #[must_use]
    pub fn login(&self) -> Login {
        Login::of(&self.scenario)
    }

    /// Gives redrill's own user on real servers this password, in place of one that everybody knows.
    #[must_use]
    pub fn with_secret(mut self, secret: String) -> Self {
        if let Some(servers) = &mut self.scenario.servers {
            Arc::make_mut(servers).secret = Some(secret);
        }
        self
    }

    /// The simulated time until the drill begins, µs; `None` if the cluster does not form. This simulates it.
    #[must_use]
    pub fn time_to_form_us(&self, seed: u64) -> Option<u64> {
        time_to_form_us(&self.scenario, seed)
    }

    /// The steps of the drill in their order.
    #[must_use]
    pub fn script(&self) -> &[LiveStep] {
        &self.script
    }

    /// The steps that run by themselves, by their numbers in the event log.
    #[must_use]
    pub fn planned(&self) -> &[LiveStep] {
        &self.planned
    }

    /// Reads one more step, written as the content of a `[[step]]` table. Without a time it runs at once. A stall
    /// without `for` lasts until it is ended.
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors in the step.
    pub fn parse_step(&self, text: &str) -> Result<LiveStep, InvalidDrill> {
        let text = &with_open_end(text);
        let keys: Table = text.parse().unwrap_or_default();
        let has_trigger = keys.contains_key("at") || keys.contains_key("after");
        let at_once = if has_trigger { "" } else { "at = \"0s\"" };
        // The selectors of the step need the cluster of the drill, and its slots may have moved in earlier steps.
        let mut before = self.keys.clone();
        before.retain(|key, _| {
            !["duration", "weather"].contains(&key) && (key != "step" || !self.script.is_empty())
        });
        let with_step = format!("{before}\n[[step]]\n{at_once}\n{text}\n");
        let file = DrillFile::new("step", "step", with_step);
        let mut steps = self.drill.servers.parse(&file, &[])?.scenario.steps;
        steps.retain(|it| it.trigger != Trigger::Before);
        match steps.get(self.script.len()..) {
            Some([step]) => Ok(LiveStep {
                step: step.clone(),
                keys,
            }),
            Some(_) | None => {
                let why = "send the content of one [[step]], such as crash = \"m1\"";
                Err(InvalidDrill::about_file("the step", why))
            }
        }
    }

    /// Runs the drill until the conductor ends it, and passes the result to `each` too. `repeat` is the path of a drill
    /// that will repeat the run.
    ///
    /// # Errors
    /// [`RunDrillError`] if the scenario cannot be run.
    pub fn run(
        self,
        seed: u64,
        repeat: &Path,
        program: Program,
        conductor: &mut dyn Conductor,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        self.run_with(seed, repeat, &[program], conductor, each)
    }

    /// As [`Self::run`], if the clients are the programs of its servers.
    ///
    /// # Errors
    /// As [`Self::run`].
    pub fn run_processes(
        self,
        seed: u64,
        repeat: &Path,
        conductor: &mut dyn Conductor,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        self.run_with(seed, repeat, &[], conductor, each)
    }

    fn run_with(
        self,
        seed: u64,
        repeat: &Path,
        programs: &[Program],
        conductor: &mut dyn Conductor,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        let mut recording = Recording {
            conductor,
            ordered: Vec::new(),
        };
        let mut run = run_live(&self.scenario, seed, programs, &mut recording);
        let mut scenario = self.scenario;
        let is_of_script = |step: &Step| self.script.iter().any(|it| it.step.action == step.action);
        let mut steps = scenario.steps.iter().chain(&recording.ordered);
        if !self.script.is_empty() && !steps.any(is_of_script) {
            // These limits are about the failovers of steps that the user has not run.
            (scenario.expectations).retain(|it| it.measure.per() != Per::Failover);
        }
        scenario.steps.append(&mut recording.ordered);
        if let Ok(run) = &mut run {
            run.trace.header.expected = Some(scenario.expected());
        }
        let command = [
            "redrill",
            "serve",
            &repeat.to_string_lossy(),
            "--seed",
            &seed.to_string(),
        ]
        .map(str::to_owned);
        let command = command_line(&[&command, self.drill.servers.arguments()].concat());
        let summary = judge(&scenario, seed, &|_| (), run, &command, each)?;
        let world = live_world(&scenario).name();
        let mut outcome = Outcome::new(&scenario, world, &self.drill.invocation(), vec![summary]);
        for failure in &mut outcome.summary.failures {
            failure.repeat.clone_from(&command);
        }
        Ok(outcome)
    }
}

/// Adds what a stall without `for` lacks. `DEBUG SLEEP` could not be interrupted.
fn with_open_end(step: &str) -> String {
    let keys: Table = step.parse().unwrap_or_default();
    let is_open = keys.contains_key("stall") && !keys.contains_key("for");
    match keys.get("how").map(Value::as_str) {
        None if is_open => format!("{step}\nhow = \"sigstop\"\nfor = \"24h\""),
        Some(Some("sigstop")) if is_open => format!("{step}\nfor = \"24h\""),
        Some(_) | None => step.to_owned(),
    }
}

/// Remembers the steps that a conductor adds, because reports need them.
struct Recording<'a> {
    conductor: &'a mut dyn Conductor,
    ordered: Vec<Step>,
}

impl Conductor for Recording<'_> {
    fn tick(&mut self, now: Moment<'_>) -> Vec<Order> {
        let orders = self.conductor.tick(now);
        for order in &orders {
            if let Order::Run(step) = order {
                self.ordered.push((**step).clone());
            }
        }
        orders
    }

    fn epoch_ms(&mut self, drawn_ms: i64) -> i64 {
        self.conductor.epoch_ms(drawn_ms)
    }

    fn respond(&mut self, connection: u64, request: &[u8]) -> Option<Vec<u8>> {
        self.conductor.respond(connection, request)
    }
}
