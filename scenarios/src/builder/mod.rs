//! Running drills from Rust, for example in `cargo test`.

mod code;
mod failures;
mod for_command;
pub(crate) mod live;
mod rerun;
pub(crate) mod seeds;
pub(crate) mod warnings;

use std::ops::Range;
use std::path::Path;

use redrill_reports::summary::RunSummary;
use redrill_sim::scenario::Scenario;
use redrill_sim::scenario::subject::Clients;
use redrill_sim::{Baselines, RunError, WorldKind};
use rustc_hash::FxHashSet;

use crate::drill::written::NewDrill;
use crate::drill::{self, DrillFile, InvalidDrill, ParsedDrill};
use crate::run::finished::FinishedRun;
use crate::run::outcome::Outcome;
use crate::run::servers::RealServers;
use crate::run::{RunDrillError, memory};
use crate::steer::script::Script;
use code::TestClient;
use rerun::Rerun;

/// Searches for the repair of a run that has left a problem. The scenario has the steps of a script too.
type AddRepair = fn(&Drill, &Scenario, &mut RunSummary);

/// A valid drill with the seeds, the world and the threads to run it with.
#[derive(Clone, Debug)]
pub struct Drill {
    /// [`Drill::set`] parses its text again with one more override.
    file: DrillFile,
    overrides: Vec<String>,
    /// The file from which most overrides come, and the others. Commands name the file, because they would be long.
    kubernetes: Option<(String, Vec<String>)>,
    pub(crate) servers: RealServers,
    loaded: ParsedDrill,
    seeds: Range<u64>,
    world: WorldKind,
    world_is_given: bool,
    jobs: usize,
    pub(crate) add_repair: Option<AddRepair>,
    /// The clients that the test adds.
    clients: Vec<TestClient>,
    script: Option<Script>,
    wants_real_time: bool,
    /// Whether `redrill run` finds the drill under the name of [`Self::file`].
    has_file: bool,
    /// What repeats a run in place of `redrill run`.
    rerun: Option<Rerun>,
    baselines: Baselines,
}

impl Drill {
    /// Reads a drill file. If there is no such file, takes the drill of the library with this name, as the command does.
    ///
    /// ```no_run
    /// # use redrill::*;
    /// Drill::from_file("drills/failover.toml")?.run()?.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors in the file, or if the file cannot be read.
    pub fn from_file(path: impl AsRef<Path>) -> Result<Self, InvalidDrill> {
        Self::from_file_with(path, &[])
    }

    /// A drill of the [`LIBRARY`](crate::LIBRARY), for example `kill-master`.
    ///
    /// ```
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let drill = redrill::Drill::from_library("kill-master")?;
    /// drill.set("config.cluster-node-timeout=2000")?.run()?.assert_valid();
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`InvalidDrill`] with similar names if the library has no such drill.
    pub fn from_library(name: impl AsRef<str>) -> Result<Self, InvalidDrill> {
        Self::read(DrillFile::in_library(name.as_ref())?, &[])
    }

    /// Reads the text of a drill.
    ///
    /// ```
    /// # use redrill::*;
    /// let drill = Drill::parse("step = [{ at = '1s', crash = 'm1' }]")?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors in the text.
    pub fn parse(text: impl AsRef<str>) -> Result<Self, InvalidDrill> {
        Self::parse_with(text.as_ref(), &[])
    }

    fn read(file: DrillFile, overrides: &[String]) -> Result<Self, InvalidDrill> {
        Self::read_for(file, overrides, RealServers::default())
    }

    pub(crate) fn read_for(
        file: DrillFile,
        overrides: &[String],
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        let loaded = servers.parse(&file, overrides)?;
        Ok(Self {
            file,
            servers,
            overrides: overrides.to_vec(),
            kubernetes: None,
            loaded,
            seeds: 0..1,
            world: WorldKind::Event,
            world_is_given: false,
            jobs: crate::run::cores(),
            add_repair: None,
            clients: Vec::new(),
            script: None,
            wants_real_time: false,
            has_file: true,
            rerun: None,
            baselines: Baselines::default(),
        })
    }

    /// Overrides a value of the drill, like `--set path=value` on the command line:
    /// `config.cluster-node-timeout=2000`.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// let drill = drill.set("config.appendonly=yes")?.set("expect.write-gap=max < 6s")?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`InvalidDrill`] if the drill is not valid with this value.
    pub fn set(mut self, change: impl AsRef<str>) -> Result<Self, InvalidDrill> {
        self.overrides.push(change.as_ref().to_owned());
        self.parse_again()
    }

    /// Runs a real server in place of the built-in nodes, like `--server` on the command line: its path, or a name in
    /// `PATH`. The engine of the drill becomes that of the server. This needs Linux on x86-64.
    ///
    /// ```no_run
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let drill = redrill::Drill::from_library("kill-master")?;
    /// drill.server("redis-server")?.seeds(0..5).run()?.assert_valid();
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`InvalidDrill`] if the file is no server, or if real servers cannot run this drill.
    pub fn server(self, server: impl AsRef<Path>) -> Result<Self, InvalidDrill> {
        let servers = self.servers.clone().server(server)?;
        self.servers(servers)
    }

    /// As [`Drill::server`], with a server for each engine of the drill, or with modules.
    ///
    /// ```no_run
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// let servers = RealServers::default().server("redis-server")?.load_module("bloom.so")?;
    /// drill.servers(servers)?.run()?.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`InvalidDrill`] if an engine has no server, or if real servers cannot run this drill.
    pub fn servers(mut self, servers: RealServers) -> Result<Self, InvalidDrill> {
        self.servers = servers;
        self.parse_again()
    }

    /// Another drill with the same servers and clients.
    pub(crate) fn with_text(&self, file: &Path, text: String) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new(&file.to_string_lossy(), &self.file.default_name, text);
        let overrides = Vec::new();
        Self {
            file,
            overrides,
            ..self.clone()
        }
        .parse_again()
    }

    fn parse_again(mut self) -> Result<Self, InvalidDrill> {
        self.loaded = self.parse_with_clients(&self.file, &self.overrides)?;
        Ok(self)
    }

    fn parse_with_clients(
        &self,
        file: &DrillFile,
        overrides: &[String],
    ) -> Result<ParsedDrill, InvalidDrill> {
        let mut parsed = self.servers.parse(file, overrides)?;
        for (given, client) in (self.servers.client_count()..).zip(&self.clients) {
            client.add_to(&mut parsed.scenario, given);
        }
        Ok(parsed)
    }

    /// Sets the seeds to run. The default is one run with seed 0.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// assert_eq!(drill.seeds(0..3).run()?.summary.seeds, [0, 1, 2]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn seeds(mut self, seeds: Range<u64>) -> Self {
        self.seeds = seeds;
        self
    }

    /// Sets a single seed to run.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// assert_eq!(drill.seed(17).run()?.summary.seeds, [17]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn seed(self, seed: u64) -> Self {
        self.seeds(seed..seed.saturating_add(1))
    }

    /// Sets the number of threads. The default is one per core. The results do not depend on it.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// drill.seeds(0..4).jobs(1).run()?.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn jobs(mut self, jobs: usize) -> Self {
        self.jobs = jobs;
        self
    }

    pub(crate) fn written_steps(&self) -> Vec<toml::Value> {
        drill::written_steps(&self.file.shown, &self.file.text, &self.overrides)
    }

    /// Runs all seeds. If the drill fails, the report and the drill of its worst run are written to a folder in `target/redrill`.
    ///
    /// The environment variable `REDRILL_SEED` selects a single seed.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// let outcome = drill.run()?;
    /// assert!(outcome.passed(), "{outcome}");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`RunDrillError`] if there is no seed or the scenario cannot be run. Failures within a run
    /// are part of the [`Outcome`].
    pub fn run(&self) -> Result<Outcome, RunDrillError> {
        self.run_with(|_| ())
    }

    /// Does the same as [`Drill::run`], and calls `each` for every finished run, on the thread that did the run and
    /// in any order.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// let outcome = drill.run_with(|run| println!("{} events", run.summary.events))?;
    /// outcome.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Drill::run`].
    ///
    /// # Panics
    /// If `each` does. The message also has the seed, the command that repeats it, and the path of its report.
    pub fn run_with(
        &self,
        each: impl Fn(&FinishedRun<'_>) + Sync,
    ) -> Result<Outcome, RunDrillError> {
        self.run_for_user(&each)
    }

    const fn used_world(&self) -> WorldKind {
        self.servers.world_instead_of(self.world)
    }

    /// The number of threads that get enough memory.
    pub(crate) fn threads(&self) -> Result<usize, RunError> {
        let threads = memory::threads(self.scenario(), self.jobs);
        threads.map_err(|error| RunError::Threads(error.to_string()))
    }

    /// A test adds its clients after the drill was read, so only now do we know their names.
    pub(crate) fn check_client_names(&self) -> Result<(), RunError> {
        let scenario = self.scenario();
        let names: Vec<&str> = scenario
            .workload
            .clients
            .iter()
            .map(|client| client.name.as_str())
            .collect();
        let mut seen = FxHashSet::default();
        // Drills with only async clients have always been free in their names.
        if let Some(name) = names.iter().find(|name| !seen.insert(**name))
            && !self.functions().is_empty()
        {
            return Err(RunError::Threads(format!(
                "two clients are called {name:?}. Give each program its own name"
            )));
        }
        for limit in &scenario.expectations {
            if let Some(Clients::Named(name)) = &limit.subject.clients
                && !names.contains(&name.as_str())
            {
                return Err(RunError::Threads(format!(
                    "[expect.client.{name}] names no client of this run. Its clients are {names:?}"
                )));
            }
        }
        Ok(())
    }
}

impl NewDrill {
    /// Checks the drill.
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors. They refer to lines of [`Self::text`].
    pub fn build(&self) -> Result<Drill, InvalidDrill> {
        Drill::parse(self.text())
    }
}
