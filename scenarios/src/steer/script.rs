//! Runs the script of a user, and turns the run into a drill.

use std::error::Error;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;
use std::time::Duration;

use redrill_reports::summary::RunSummary;
use redrill_sim::client::Logins;
use redrill_sim::fault::Effect;
use redrill_sim::limits::{OPERATIONS, STEPS};
use redrill_sim::live::{Controls, Finished, Progress, Setup, TICK_US, run_steered};
use redrill_sim::scenario::{Scenario, Step, Trigger};
use redrill_sim::words::duration_text;
use redrill_sim::{Run, RunError, panics};
use toml::Table;

use super::error::{Kind, ScriptError};
use super::{Failover, LiveStep, Session, SteeredCluster, StepReader, Transcript};
use crate::drill::InvalidDrill;
use crate::drill::stand_ins::replace_passwords;
use crate::run::servers::RealServers;

/// A script that takes longer than this probably waits in an endless loop.
const LONGEST_US: u64 = 3_600_000_000;

/// The least time for which a script waits for a failover, or for a healthy cluster.
const PATIENCE_US: u64 = 60_000_000;

type Code = dyn Fn(&SteeredCluster<'_>) -> Result<(), Box<dyn Error>> + Send + Sync;

/// Parses a drill for the servers and clients of the script.
pub(crate) type Parse<'a> = &'a (dyn Fn(String) -> Result<Scenario, InvalidDrill> + Sync);

#[derive(Clone)]
pub(crate) struct Script(pub(crate) Arc<Code>);

// Each run has a cluster of its own, so tests may catch the panic of one.
impl UnwindSafe for Script {}
impl RefUnwindSafe for Script {}

impl fmt::Debug for Script {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Script")
    }
}

/// What all seeds of a script share.
pub(crate) struct ScriptedDrill {
    script: Script,
    scenario: Scenario,
    transcript: Transcript,
    reader: StepReader,
    length: Length,
    /// Otherwise the first fault of the script would hit them while they connect.
    pub(crate) waits_for_programs: bool,
}

/// How long a drill with a script lasts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Length {
    /// The drill describes only a cluster.
    OfScript,
    /// As long as without the script, or longer if the script takes longer.
    AtLeastOwn,
    /// Some faults were planned for the duration of the drill, so another one would give other events.
    Own,
}

/// A run of a script that has ended.
pub(crate) struct ScriptedRun {
    pub(crate) run: Result<Run, RunError>,
    pub(crate) end: ScriptEnd,
}

impl ScriptedRun {
    pub(crate) fn without_script(scenario: &Scenario, seed: u64, setup: &Setup<'_>) -> Self {
        Self {
            run: run_steered(scenario, seed, setup, &mut |controls| controls.finish()),
            end: ScriptEnd::default(),
        }
    }
}

#[derive(Default)]
pub(crate) struct ScriptEnd {
    /// `None` if the cluster did not form.
    pub(crate) whole: Option<WholeDrill>,
    pub(crate) failure: Option<String>,
    /// What limits the result, and is not in the event log.
    pub(crate) notes: Vec<String>,
    /// What programs have handed over, as JSON, with their names. The last one of each counts.
    pub(crate) values: Vec<(String, String)>,
}

/// The drill with the steps of the script.
pub(crate) struct WholeDrill {
    pub(crate) scenario: Scenario,
    pub(crate) text: String,
    first_added_step: u16,
}

impl WholeDrill {
    /// The words about an outage advise a key for the step, which `crash` and its like do not take.
    pub(crate) fn advise(&self, summary: &mut RunSummary, has_failed: bool) {
        let mut outages = summary.measures.iter().flat_map(|run| &run.outages);
        let Some(outage) = outages.rfind(|outage| outage.step >= Some(self.first_added_step))
        else {
            return;
        };
        // A script that has failed, for example in a wait, did not choose to return.
        let has_returned = outage.is_open && !has_failed;
        summary.advise_script(has_returned);
    }
}

impl ScriptedDrill {
    /// `keys` are those of `scenario`.
    pub(crate) fn new(
        script: Script,
        scenario: Scenario,
        keys: Table,
        servers: RealServers,
    ) -> Self {
        let transcript = Transcript::of(keys);
        let has = |key| transcript.keys().contains_key(key);
        let mut steps = transcript.steps.iter();
        let length = if has("weather") || steps.clone().any(|step| plans_until_the_end(step)) {
            Length::Own
        } else if has("duration") || steps.any(|step| !step.contains_key("before")) {
            Length::AtLeastOwn
        } else {
            Length::OfScript
        };
        Self {
            script,
            scenario,
            reader: StepReader::new(&transcript, servers),
            transcript,
            length,
            waits_for_programs: false,
        }
    }

    /// The time that a script must not pass.
    fn limit_us(&self) -> u64 {
        let own_us = self.scenario.duration_us;
        if self.length == Length::Own {
            return own_us;
        }
        let operations_per_us = self.scenario.operations() / own_us as f64;
        let supported_us = (OPERATIONS.most as f64 / operations_per_us) as u64;
        LONGEST_US.min(supported_us).max(own_us)
    }

    pub(crate) fn run(
        self: &Arc<Self>,
        seed: u64,
        setup: &Setup<'_>,
        parse: Parse<'_>,
    ) -> ScriptedRun {
        let mut end = ScriptEnd::default();
        let run = run_steered(&self.scenario, seed, setup, &mut |controls| {
            self.steer(controls, seed, parse, &mut end)
        });
        ScriptedRun { run, end }
    }

    fn steer(
        self: &Arc<Self>,
        mut controls: Controls<'_>,
        seed: u64,
        parse: Parse<'_>,
        end: &mut ScriptEnd,
    ) -> Finished {
        let first_added_step = self.transcript.steps.len() as u16;
        controls.hold(first_added_step);
        if !controls.form() {
            return controls.finish();
        }
        let cluster = SteeredCluster::new(Steered {
            session: Session::new(controls, &self.scenario, self.transcript.clone()),
            seed,
            limit_us: self.limit_us(),
            drill: Arc::clone(self),
            open_stalls: Vec::new(),
            failovers_seen: 0,
            disturbed_at: Duration::ZERO,
        });
        if self.waits_for_programs {
            cluster.wait_until_programs_work();
        }
        let returned = panics::catch_with_place(|| (self.script.0)(&cluster));
        let mut steered = cluster.into_inner();
        let mut why = match returned {
            Ok(result) => result.err().map(|error| with_causes(&*error)),
            Err(panic) => Some(format!("{}\nat {}", panic.text.trim_end(), panic.place)),
        };
        let ending = steered.ending();
        match parse(ending.text(ending.keys.clone())) {
            Ok(scenario) => {
                steered.session.controls.describe_as(scenario.clone());
                let text = ending.text_to_save();
                end.whole = Some(WholeDrill {
                    scenario,
                    text,
                    first_added_step,
                });
            }
            Err(invalid) => why = why.or(Some(invalid.to_string())),
        }
        end.failure = why.map(|why| {
            let time = duration_text(steered.session.now_us() as f64);
            format!(
                "script failed at {time}:\n{}",
                textwrap::indent(&why, "    ")
            )
        });
        steered.finish(&ending)
    }
}

/// A disk that hangs must know at once when it will answer again.
fn plans_until_the_end(step: &Table) -> bool {
    step.contains_key("hang-disk") && !step.contains_key("for")
}

fn with_causes(error: &dyn Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| (*cause).source());
    let lines = causes.map(|cause| format!("\ncaused by: {cause}"));
    error.to_string() + &lines.collect::<String>()
}

/// The state of one run of a script.
pub(super) struct Steered<'a> {
    pub(super) session: Session<'a>,
    pub(super) seed: u64,
    drill: Arc<ScriptedDrill>,
    limit_us: u64,
    open_stalls: Vec<u16>,
    /// The number of failovers that a wait has returned or passed over.
    failovers_seen: usize,
    /// When the script last did something that may cause a failover.
    disturbed_at: Duration,
}

/// The drill that a run becomes if its script returns now.
pub(super) struct Ending {
    keys: Table,
    duration_us: u64,
    how_to_run: String,
}

impl Ending {
    fn text(&self, keys: Table) -> String {
        format!("# What a script has done. {}\n\n{keys}", self.how_to_run)
    }

    pub(super) fn text_to_save(&self) -> String {
        let mut keys = self.keys.clone();
        replace_passwords(&mut keys);
        self.text(keys)
    }
}

impl Steered<'_> {
    #[track_caller]
    pub(super) fn advance(&mut self, time_us: u64) -> Result<(), ScriptError> {
        self.check_time(time_us)?;
        let controls = &mut self.session.controls;
        controls.advance_to(controls.now_us() + time_us);
        if !controls.is_in_drill() {
            return Err(ScriptError::new(Kind::Other, "the simulation has stopped"));
        }
        Ok(())
    }

    #[track_caller]
    fn check_time(&self, time_us: u64) -> Result<(), ScriptError> {
        if self.session.now_us().saturating_add(time_us) <= self.limit_us {
            return Ok(());
        }
        let limit = duration_text(self.limit_us as f64);
        let message = if self.drill.length == Length::Own {
            format!(
                "the drill ends after {limit}, because its faults were planned for that time. Set a longer `duration`"
            )
        } else {
            format!(
                "the script takes longer than {limit} of simulated time. If it should, set a longer `duration`"
            )
        };
        Err(ScriptError::new(Kind::Other, message))
    }

    /// Plans a step. Returns its number too.
    #[track_caller]
    pub(super) fn add(&mut self, text: &str) -> Result<(u16, Step), ScriptError> {
        let written = match self.read(text) {
            Ok(written) => written,
            Err(why) => return Err(ScriptError::new(Kind::Other, why)),
        };
        let step = written.step.clone();
        self.check_time(latest_start_us(&step) + 2 * TICK_US)?;
        if may_cause_failover(&written) {
            self.disturbed_at = Duration::from_micros(self.session.now_us());
        }
        let is_open = written.is_open;
        let number = self.session.add(written);
        self.open_stalls.extend(is_open.then_some(number));
        Ok((number, step))
    }

    /// Also refuses what a file would do differently from the start.
    fn read(&self, text: &str) -> Result<LiveStep, String> {
        let count = self.session.transcript().steps.len() as u64 + 1;
        STEPS.check(count).map_err(|error| error.to_string())?;
        let written = self
            .drill
            .reader
            .read(text)
            .map_err(|invalid| invalid.to_string())?;
        if plans_until_the_end(&written.keys) {
            return Err("a disk that hangs cannot be healed. Add `for` to the step".to_owned());
        }
        let known = Logins::of(&self.drill.scenario);
        let mut passwords = written.logins.passwords().iter();
        if passwords.any(|password| !known.passwords().contains(password)) {
            return Err(
                "the clients of a drill must know each password from the start. \
                        Put the step that sets a new one into the drill"
                    .to_owned(),
            );
        }
        Ok(written)
    }

    /// The numbers and names of the user's own clients.
    pub(super) fn programs(&self) -> Vec<(u16, String)> {
        let scenario = &self.drill.scenario;
        scenario
            .program_clients()
            .map(|client| {
                (
                    client,
                    scenario.workload.clients[usize::from(client)].name.clone(),
                )
            })
            .collect()
    }

    pub(super) fn patience_us(&self) -> u64 {
        PATIENCE_US.max(self.drill.scenario.converge_within_us)
    }

    /// How long it may take until a new step begins.
    pub(super) fn patience_for(&self, step: &Step) -> u64 {
        self.patience_us() + latest_start_us(step)
    }

    /// The `for` of a step that the script has added; 0 if it has none.
    pub(super) fn length_us(&self, step: u16) -> u64 {
        if self.open_stalls.contains(&step) {
            return 0;
        }
        let index = usize::from(step) - self.drill.transcript.steps.len();
        self.session.added_steps()[index].length_us().unwrap_or(0)
    }

    pub(super) fn next_failover(&mut self) -> Option<Failover> {
        let unseen = &self.session.failovers()[self.failovers_seen..];
        let is_new = |failover: &Failover| failover.promoted_at >= self.disturbed_at;
        let index = unseen.iter().position(is_new)?;
        self.failovers_seen += index + 1;
        Some(unseen[index].clone())
    }

    pub(super) fn ending(&mut self) -> Ending {
        let session = &self.session;
        let own_us = match self.drill.length {
            Length::OfScript => TICK_US,
            Length::AtLeastOwn => session.in_drill_us(session.controls.planned_end_us()),
            Length::Own => self.drill.scenario.duration_us,
        };
        let duration_us = own_us.max(session.now_us());
        let mut transcript = session.transcript().clone();
        for step in self.stalls_that_last() {
            if let Some(began_us) = self.session.began_us(step) {
                transcript.set_length(step.into(), duration_us - began_us);
            }
        }
        // A `wait` leaves no trace in the log, but as the last step of a file it would end the drill.
        while let Some(last) = transcript.steps.last()
            && last.contains_key("wait")
            && self
                .session
                .controls
                .has_finished_waiting(transcript.steps.len() as u16 - 1)
        {
            transcript.steps.pop();
        }
        Ending {
            keys: transcript.drill(duration_us),
            duration_us,
            how_to_run: self.drill.reader.servers.how_to_run(self.seed),
        }
    }

    fn stalls_that_last(&self) -> Vec<u16> {
        let lasts = |step: &u16| self.session.controls.progress(*step) == Progress::Active;
        self.open_stalls.iter().copied().filter(lasts).collect()
    }

    fn finish(self, ending: &Ending) -> Finished {
        let (stalls, end_us) = (
            self.stalls_that_last(),
            self.session.in_log_us(ending.duration_us),
        );
        let mut controls = self.session.controls;
        for step in stalls {
            controls.end_step(step, end_us);
        }
        controls.end_drill_at(end_us);
        controls.finish()
    }
}

/// The part of the time until a new step begins that is known in advance.
const fn latest_start_us(step: &Step) -> u64 {
    match step.trigger {
        Trigger::At { at_us, jitter_us } => at_us + jitter_us,
        Trigger::After { delay_us, .. } | Trigger::Then { delay_us } => delay_us,
        Trigger::Before | Trigger::Repair { .. } => 0,
    }
}

fn may_cause_failover(written: &LiveStep) -> bool {
    let action = &written.step.action;
    match written.keys.get("run").and_then(toml::Value::as_str) {
        Some(command) if matches!(action.effect(), Effect::Operates { .. }) => {
            let words: Vec<String> = command.split_whitespace().map(str::to_uppercase).collect();
            words.starts_with(&["CLUSTER".to_owned(), "FAILOVER".to_owned()])
        }
        Some(_) | None => !action.is_waiting(),
    }
}
