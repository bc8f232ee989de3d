//! Runs a drill in step with the real world, so that clients outside can take part: `redrill serve`.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use redrill_reports::summary::command_line;
use redrill_sim::WorldKind;
use redrill_sim::client::Logins;
use redrill_sim::live::{Setup, run_steered};
use redrill_sim::program::Program;
use redrill_sim::scenario::login::Login;
use redrill_sim::scenario::{Per, Scenario, Step, Trigger};
use redrill_sim::trace::Phase;
use toml::Table;

use crate::builder::Drill;
use crate::drill::InvalidDrill;
use crate::real_time::clock;
use crate::run::judge::judge;
use crate::run::outcome::Outcome;
use crate::run::{RunDrillError, client, finished::FinishedRun};
use crate::steer::{LiveStep, Session, StepReader, Transcript};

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
    /// Has the steps of the scenario.
    transcript: Transcript,
    reader: Arc<StepReader>,
}

/// Steers a run for somebody outside.
pub trait Leader {
    /// Called before each millisecond of the run. It may block until it is time for that.
    fn tick(&mut self, session: &mut Session<'_>);

    /// The Unix time at which the run begins, ms. `drawn_ms` is the one of its seed.
    fn epoch_ms(&mut self, drawn_ms: i64) -> i64 {
        drawn_ms
    }
}

impl LiveDrill {
    /// Prepares a drill. The nodes get these addresses, and the only client is `name`, unless its servers
    /// have client programs. The drill lasts until its leader ends it. With `manual`, its steps run only when the leader adds them.
    #[must_use]
    pub fn new(drill: Drill, addresses: &[SocketAddr], name: &str, manual: bool) -> Self {
        let mut scenario = drill.scenario().clone();
        scenario.move_to(addresses);
        if !scenario.processes.is_empty() {
            scenario.workload.clients.retain(|it| it.is_program);
            scenario.duration_us = scenario.duration_us.saturating_add(OVERTIME_US);
        } else {
            scenario.workload.clients.clear();
            client::add(&mut scenario, name, None, 0);
            scenario.duration_us = LONGEST_US;
        }
        (scenario.workload.clients.iter_mut()).for_each(|it| it.must_work = false);
        let mut transcript = Transcript::of(drill.keys());
        // The steps for the states of nodes come last, and have no keys.
        transcript
            .steps
            .resize(scenario.steps.len(), Arc::default());
        let is_before = |step: &Step| step.trigger == Trigger::Before;
        let steps = scenario.steps.iter().cloned().zip(transcript.steps.clone());
        let (before, script): (Vec<_>, Vec<_>) = steps.partition(|(step, _)| is_before(step));
        if manual {
            (scenario.steps, transcript.steps) = before.into_iter().unzip();
        }
        let script = script.into_iter().map(|(step, keys)| LiveStep {
            step,
            keys: Table::clone(&keys),
            is_open: false,
            logins: Logins::default(),
        });
        Self {
            reader: Arc::new(StepReader::new(&transcript, drill.servers.clone())),
            drill,
            scenario,
            script: script.collect(),
            transcript,
        }
    }

    /// The drill as it was written, with its overrides, and with the steps that run by themselves.
    #[must_use]
    pub const fn transcript(&self) -> &Transcript {
        &self.transcript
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
        self.scenario.set_secret(secret);
        self
    }

    /// Without it, nodes announce their address in place of the host name that the drill gives them.
    pub fn announce(&mut self, host_name: &str) {
        self.scenario.replace_host_names(host_name);
    }

    /// The simulated time until the drill begins, µs; `None` if the cluster does not form. This simulates it.
    #[must_use]
    pub fn time_to_form_us(&self, seed: u64) -> Option<u64> {
        clock::time_to_form_us(&self.scenario, seed, self.world())
    }

    const fn world(&self) -> WorldKind {
        match self.scenario.servers {
            Some(_) => WorldKind::Real,
            None => WorldKind::Turmoil,
        }
    }

    /// The steps of the drill in their order.
    #[must_use]
    pub fn script(&self) -> &[LiveStep] {
        &self.script
    }

    /// Reads one more step, written as the content of a `[[step]]` table.
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors in the step.
    pub fn parse_step(&self, text: &str) -> Result<LiveStep, InvalidDrill> {
        self.reader.read(text)
    }

    /// Runs the drill until the leader ends it, and passes the result to `each` too. `repeat` is the path of a drill
    /// that will repeat the run. `programs` is empty if the clients are the programs of its servers.
    ///
    /// # Errors
    /// [`RunDrillError`] if the scenario cannot be run.
    pub fn run(
        &self,
        seed: u64,
        repeat: &Path,
        programs: &[Program],
        leader: &mut dyn Leader,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        let leader = RefCell::new(leader);
        let setup = Setup {
            world: self.world(),
            programs,
            takes_requests: true,
            pace: None,
            baseline: None,
            move_epoch: Some(&|drawn_ms| leader.borrow_mut().epoch_ms(drawn_ms)),
        };
        let mut whole = None;
        let run = run_steered(&self.scenario, seed, &setup, &mut |controls| {
            let mut session = Session::new(controls, &self.scenario, self.transcript.clone());
            while !session.controls.is_over() {
                if whole.is_none() && session.controls.phase() > Phase::Disturb {
                    let whole = whole.insert(self.with_steps(session.added_steps()));
                    session.controls.describe_as(whole.clone());
                }
                leader.borrow_mut().tick(&mut session);
                session.controls.tick();
            }
            session.controls.finish()
        });
        let scenario = whole.as_ref().unwrap_or(&self.scenario);
        let command = [
            "redrill",
            "serve",
            &repeat.to_string_lossy(),
            "--seed",
            &seed.to_string(),
        ]
        .map(str::to_owned);
        let command = command_line(&[&command, self.drill.servers.arguments()].concat());
        let summary = judge(scenario, seed, &|_| (), run, &command, each)?;
        let world = self.world().name();
        let mut outcome = Outcome::new(scenario, world, &self.drill.invocation(), vec![summary]);
        for failure in &mut outcome.summary.failures {
            failure.repeat.clone_from(&command);
        }
        Ok(outcome)
    }

    fn with_steps(&self, added: &[Step]) -> Scenario {
        let mut scenario = self.scenario.clone();
        scenario.steps.extend_from_slice(added);
        let is_of_script = |step: &Step| self.script.iter().any(|it| it.step.action == step.action);
        if !self.script.is_empty() && !scenario.steps.iter().any(is_of_script) {
            // The library's limits for failovers are about steps that the user has not run.
            scenario
                .expectations
                .retain(|limit| limit.is_of_user() || limit.measure.per() != Per::Failover);
        }
        scenario
    }
}
