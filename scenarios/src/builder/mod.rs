//! Running drills from Rust, for example in `cargo test`.

mod code;
mod failures;
pub(crate) mod live;
mod rerun;
pub(crate) mod seeds;
pub(crate) mod warnings;

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use redrill_reports::advice::Advice;
use redrill_reports::summary::{Invocation, RunSummary};
use redrill_sim::judge::programs::OwnEnds;
use redrill_sim::limits::RUNS;
use redrill_sim::scenario::subject::Clients;
use redrill_sim::scenario::{Cluster as ClusterSpec, Scenario};
use redrill_sim::weather::Weather;
use redrill_sim::{RunError, WorldKind};
use rustc_hash::FxHashSet;

use crate::advice::rehearsal;
use crate::advice::repair::of_run::Patient;
use crate::advice::runbook;
use crate::advice::trial::Trial;
use crate::drill::node_patterns::ZoneRule;
use crate::drill::unknown::Unknown;
use crate::drill::written::NewDrill;
use crate::drill::{self, Diagnostic, DrillFile, InvalidDrill, ParsedDrill};
use crate::layout::Layout;
use crate::run::finished::FinishedRun;
use crate::run::outcome::Outcome;
use crate::run::servers::RealServers;
use crate::run::{RunDrillError, memory};
use crate::steer::script::Script;
use code::TestClient;
use rerun::{Rerun, test_name};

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
    tries_repairs: bool,
    /// The clients that the test adds.
    clients: Vec<TestClient>,
    script: Option<Script>,
    wants_real_time: bool,
    /// Whether `redrill run` finds the drill under the name of [`Self::file`].
    has_file: bool,
    /// What repeats a run in place of `redrill run`.
    rerun: Option<Rerun>,
    /// When its programs end by themselves, once a run has had to find that out.
    own_ends: Arc<OnceLock<Result<OwnEnds, RunError>>>,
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

    /// Reads a drill as [`Drill::from_file`] does, and applies overrides, each written as `path=value`.
    ///
    /// ```
    /// # use redrill::*;
    /// let overrides = ["cluster.masters=5".to_owned()];
    /// let drill = Drill::from_file_with("kill-master", &overrides)?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Drill::from_file`].
    pub fn from_file_with(
        path: impl AsRef<Path>,
        overrides: &[String],
    ) -> Result<Self, InvalidDrill> {
        Self::from_file_on(path, overrides, RealServers::default())
    }

    /// As [`Drill::from_file_with`], for real servers. The drill may have directives that only their engine knows.
    ///
    /// ```no_run
    /// # use redrill::*;
    /// let servers = RealServers::default().server("valkey-server")?;
    /// let drill = Drill::from_file_on("drills/tls.toml", &[], servers)?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Drill::from_file`] and [`Drill::servers`].
    pub fn from_file_on(
        path: impl AsRef<Path>,
        overrides: &[String],
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        Self::read_for(DrillFile::find(path.as_ref())?, overrides, servers)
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
    pub fn from_library(name: &str) -> Result<Self, InvalidDrill> {
        Self::read(DrillFile::in_library(name)?, &[])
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
    pub fn parse(text: &str) -> Result<Self, InvalidDrill> {
        Self::parse_with(text, &[])
    }

    /// A drill without any keys, except for the overrides.
    ///
    /// # Errors
    /// As [`Drill::from_file_on`].
    #[doc(hidden)]
    pub fn default_cluster(
        overrides: &[String],
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new("the default cluster", "default", String::new());
        Self::read_for(file, overrides, servers)
    }

    /// Reads a text as if it were in the file `path`.
    ///
    /// # Errors
    /// As [`Drill::from_file_on`].
    #[doc(hidden)]
    pub fn from_text(
        path: &Path,
        text: &str,
        overrides: &[String],
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        let file = DrillFile::new(&path.to_string_lossy(), &name, text.to_owned());
        Self::read_for(file, overrides, servers)
    }

    /// If it has overrides, or takes its cluster from another file: the text of one drill that has all, without their passwords.
    #[doc(hidden)]
    #[must_use]
    pub fn merged(&self) -> Option<String> {
        if self.loaded.cluster_text.is_none() && self.overrides.is_empty() {
            return None;
        }
        let mut keys = self.keys();
        drill::stand_ins::replace_passwords(&mut keys);
        Some(keys.to_string())
    }

    pub(crate) fn parse_with(text: &str, overrides: &[String]) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new("drill.toml", "drill", text.to_owned());
        Ok(Self {
            has_file: false,
            ..Self::read(file, overrides)?
        })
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
            tries_repairs: true,
            clients: Vec::new(),
            script: None,
            wants_real_time: false,
            has_file: true,
            rerun: None,
            own_ends: Arc::default(),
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
    pub fn set(mut self, change: &str) -> Result<Self, InvalidDrill> {
        self.overrides.push(change.to_owned());
        self.parse_again()
    }

    /// For changes that do not decide whether a program ends by itself. Finding that out takes a long run.
    #[doc(hidden)]
    pub fn with_changes(&self, changes: &[String]) -> Result<Self, InvalidDrill> {
        let mut drill = self.clone();
        drill.overrides.extend_from_slice(changes);
        Ok(Self {
            own_ends: Arc::clone(&self.own_ends),
            ..drill.parse_again()?
        })
    }

    /// Takes the nodes, zones and settings from another drill, like `--cluster` on the command line.
    ///
    /// ```no_run
    /// # use redrill::*;
    /// let drill = Drill::from_library("kill-master")?.on_cluster("production.toml")?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`InvalidDrill`] if the file cannot be read, or if the steps do not fit its cluster.
    pub fn on_cluster(self, file: impl AsRef<Path>) -> Result<Self, InvalidDrill> {
        self.set(&drill::on_cluster(file.as_ref()))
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

    /// Says that the overrides are those of `--kubernetes file`, followed by `given`.
    #[doc(hidden)]
    #[must_use]
    pub fn with_kubernetes_option(mut self, file: &Path, given: Vec<String>) -> Self {
        self.kubernetes = Some((file.display().to_string(), given));
        self
    }

    /// Another drill with the same servers and clients.
    pub(crate) fn with_text(&self, file: &Path, text: String) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new(&file.to_string_lossy(), &self.file.default_name, text);
        let overrides = Vec::new();
        let mut drill = Self {
            file,
            overrides,
            ..self.clone()
        }
        .parse_again()?;
        drill.own_ends = Arc::clone(&self.own_ends);
        Ok(drill)
    }

    fn parse_again(mut self) -> Result<Self, InvalidDrill> {
        self.loaded = self.parse_with_clients(&self.file, &self.overrides)?;
        self.own_ends = Arc::default();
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

    /// Sets the world that simulates the runs. The default is [`WorldKind::Event`].
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// drill.world(sim::WorldKind::Turmoil).run()?.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn world(mut self, world: WorldKind) -> Self {
        self.world = world;
        self.world_is_given = true;
        self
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

    /// Warnings about settings that are valid but probably not intended.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// assert!(drill.warnings().is_empty(), "{:?}", drill.warnings());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.loaded.warnings
    }

    /// The first node that the drill describes as down or out of sync, with its `state`.
    #[doc(hidden)]
    #[must_use]
    pub fn troubled_node(&self) -> Option<(&str, &'static str)> {
        let mut nodes = self
            .scenario()
            .cluster
            .nodes
            .iter()
            .zip(&self.loaded.troubles);
        nodes.find_map(|(node, trouble)| Some((node.name.as_str(), trouble.condition?.word())))
    }

    /// What its runs assume for the values that are `"unknown"`, as clauses.
    #[doc(hidden)]
    #[must_use]
    pub fn assumptions(&self) -> Vec<String> {
        self.loaded
            .unknowns
            .iter()
            .map(Unknown::assumption)
            .collect()
    }

    /// Whether the drill lacks this fact, so that an override of it describes the same cluster.
    #[doc(hidden)]
    #[must_use]
    pub fn lacks_fact(&self, key: &str) -> bool {
        let lacks_size = key == "data.size" && self.scenario().cold_bytes == 0;
        lacks_size || self.loaded.unknowns.iter().any(|fact| fact.has_key(key))
    }

    /// The text of the drill file, without overrides.
    ///
    /// ```
    /// # use redrill::*;
    /// assert!(Drill::from_library("kill-master")?.text().contains("[[step]]"));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn text(&self) -> &str {
        &self.file.text
    }

    /// The drill as data, with its overrides and defaults.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// assert_eq!(drill.scenario().cluster.nodes[0].name, "m1");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn scenario(&self) -> &Scenario {
        &self.loaded.scenario
    }

    /// A plain-text description of the drill, as printed by `redrill check`.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// println!("{}", drill.describe());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn describe(&self) -> String {
        drill::describe::describe(&self.loaded.scenario)
    }

    /// The name of the drill as a part of file names: other characters than letters, digits, `-`, `_` and `.` become `-`.
    ///
    /// ```
    /// # use redrill::*;
    /// assert_eq!(Drill::parse("name = 'zone a'")?.file_name(), "zone-a");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn file_name(&self) -> String {
        crate::drill::text_file::file_name(&self.scenario().name)
    }

    /// What the cluster survives: a table with each node, host and zone that could fail, as printed by `redrill check`.
    /// It comes from short runs of the built-in nodes. Nodes with the same address share a host; `hosts` are further ones.
    ///
    /// ```no_run
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// println!("{}", drill.survival(&[])?);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// A host without a node.
    pub fn survival(&self, hosts: &[ZoneRule]) -> Result<String, String> {
        Ok(rehearsal::survival(&self.layout(hosts)?, self.jobs)?.text())
    }

    /// The same as data, with the real names of imported nodes in its table.
    #[doc(hidden)]
    pub fn examine(&self, hosts: &[ZoneRule]) -> Result<rehearsal::Survival, String> {
        rehearsal::survival(&self.layout(hosts)?.with_real_names(), self.jobs)
    }

    /// The drill as instructions for people, in Markdown. It runs all seeds, and sends nothing to any real server.
    ///
    /// ```no_run
    /// # use redrill::*;
    /// std::fs::write("runbook.md", Drill::from_library("kill-master")?.runbook()?)?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Drill::run`].
    pub fn runbook(&self) -> Result<String, RunDrillError> {
        let (seeds, jobs) = self.seeds_and_jobs()?;
        let layout = self.layout(&[]).map_err(RunError::Threads)?;
        let mut options = self.invocation();
        options.further.clear();
        if let Some((file, given)) = &self.kubernetes {
            options.set.clone_from(given);
            options.further = vec!["--kubernetes".to_owned(), file.clone()];
        }
        let drill = (self.scenario(), &options);
        Ok(runbook::write(drill, &layout, &seeds, jobs)?)
    }

    /// Runs the usual failures of its cluster, as `redrill rehearse` does.
    #[doc(hidden)]
    pub fn rehearse(
        &self,
        options: &rehearsal::Options<'_>,
    ) -> Result<rehearsal::Finished, String> {
        rehearsal::rehearse(&self.layout(options.hosts)?.with_real_names(), options)
    }

    /// The repair of a run whose faults go on at its end, and the run with it. `None` if it needs none, or there is none.
    #[doc(hidden)]
    #[must_use]
    pub fn repaired_at_end(&self, seed: u64) -> Option<(Advice, RunSummary)> {
        let patient = Patient {
            layout: &self.layout(&[]).ok()?,
            scenario: self.scenario(),
            seed,
            after_healing: false,
        };
        let repair = patient.repair(&Trial::run(self.scenario(), seed).ok()?)?;
        Some((
            patient.advice(&repair.change, &repair.trial).in_drill(),
            repair.trial.summary,
        ))
    }

    pub(crate) fn layout(&self, hosts: &[ZoneRule]) -> Result<Layout, String> {
        Layout::of(self.keys(), &self.servers, hosts)
    }

    /// The drill as it was written, with its overrides.
    #[doc(hidden)]
    #[must_use]
    pub fn keys(&self) -> toml::Table {
        drill::resolved(&self.file.shown, &self.file.text, &self.overrides)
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
        self.run_until(&AtomicBool::new(false), each)
    }

    /// Does the same as [`Drill::run_with`], but starts no more runs once `stop` is true. The outcome is that of the seeds that
    /// have finished, and inconclusive at best if some are missing.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// use std::sync::atomic::{AtomicBool, Ordering};
    ///
    /// let stop = AtomicBool::new(false);
    /// let outcome = drill.seeds(0..9).jobs(1).run_until(&stop, |_| stop.store(true, Ordering::Relaxed))?;
    /// assert_eq!(outcome.summary.runs.len(), 1);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Drill::run`].
    pub fn run_until(
        &self,
        stop: &AtomicBool,
        each: impl Fn(&FinishedRun<'_>) + Sync,
    ) -> Result<Outcome, RunDrillError> {
        self.run_for_user(stop, &each)
    }

    /// For redrill itself: as [`Drill::run_until`], but it reads no variable and writes no file, and its commands are those of
    /// `redrill run`.
    #[doc(hidden)]
    pub fn simulate_until(
        &self,
        stop: &AtomicBool,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        self.run_all(&|| stop.load(Ordering::Relaxed), &|seen| each(seen.run))
    }

    /// [`Drill::simulate_until`] for all seeds.
    #[doc(hidden)]
    pub fn simulate(
        &self,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        self.simulate_until(&AtomicBool::new(false), each)
    }

    /// Runs some seeds, which need not be a range, and calls `each` as [`Drill::run_with`] does. Runs
    /// are deterministic. So a program can run many seeds without keeping their event logs, and then
    /// run the interesting ones again to write their reports.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// let runs = drill.run_again(&[3, 17], |run| assert!(run.report().is_some()))?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`RunDrillError`] if the scenario cannot be run.
    pub fn run_again(
        &self,
        seeds: &[u64],
        each: impl Fn(&FinishedRun<'_>) + Sync,
    ) -> Result<Vec<RunSummary>, RunDrillError> {
        self.run_seeds(seeds, true, &|| false, &|seen| each(seen.run))
    }

    /// Skips the search for repairs, for callers that do not print them.
    #[doc(hidden)]
    #[must_use]
    pub const fn without_repairs(mut self) -> Self {
        self.tries_repairs = false;
        self
    }

    const fn used_world(&self) -> WorldKind {
        self.servers.world_instead_of(self.world)
    }

    /// The number of threads that get enough memory.
    pub(crate) fn threads(&self) -> Result<usize, RunError> {
        let threads = memory::threads(self.scenario(), self.jobs);
        threads.map_err(|error| RunError::Threads(error.to_string()))
    }

    /// The command that runs all seeds.
    ///
    /// ```
    /// # use redrill::*;
    /// assert!(Drill::from_library("kill-master")?.command().starts_with("redrill run kill-master"));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn command(&self) -> String {
        let seeds: Vec<u64> = self.seeds.clone().collect();
        self.invocation().repeat_all(&seeds)
    }

    /// Starts the cluster without clients and faults, to find out whether its nodes can form one, and
    /// whether a run gets enough memory.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// drill.set("cluster.formation=meet")?.check_formation()?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`RunDrillError`] with what the cluster still waited for.
    pub fn check_formation(&self) -> Result<(), RunDrillError> {
        self.threads()?;
        let mut scenario = self.scenario().clone();
        scenario.workload.clients.clear();
        scenario.weather = Weather::default();
        scenario.steps.clear();
        scenario.duration_us = 1;
        scenario.converge_within_us = 1;
        keep_few_nodes(&mut scenario.cluster);
        redrill_sim::run(&scenario, self.seeds.start, self.used_world())?;
        Ok(())
    }

    pub(crate) fn seeds_and_jobs(&self) -> Result<(Vec<u64>, usize), RunDrillError> {
        let count = self.seeds.end.saturating_sub(self.seeds.start);
        if count == 0 || RUNS.check(count).is_err() {
            return Err(RunDrillError::NoSeeds(self.seeds.clone()));
        }
        self.check_client_names()?;
        Ok((self.seeds.clone().collect(), self.threads()?))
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

    #[doc(hidden)]
    #[must_use]
    pub fn invocation(&self) -> Invocation {
        Invocation {
            drill: self.file.shown.clone(),
            world: (self.world_is_given && self.servers.is_empty())
                .then(|| self.world.name().to_owned()),
            set: self.overrides.clone(),
            further: self.servers.arguments().to_vec(),
            test: self
                .has_user_code()
                .then(|| test_name().unwrap_or_default()),
        }
    }
}

impl NewDrill {
    /// Checks the drill.
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors. They refer to lines of [`Self::text`].
    pub fn build(&self) -> Result<Drill, InvalidDrill> {
        Drill::parse(&self.text())
    }
}

/// Reduces a large cluster to its first masters with a few replicas. They own all slots. A large
/// cluster takes minutes to form in a simulation, and a wrong configuration also shows in a small one.
fn keep_few_nodes(cluster: &mut ClusterSpec) {
    const MASTERS: usize = 10;
    const REPLICAS: usize = 2;
    const LARGE: usize = (1 + REPLICAS) * MASTERS;
    if cluster.nodes.len() <= LARGE {
        return;
    }
    // Masters come first, so the indexes of those that stay do not change.
    let mut slots = Vec::new();
    let mut replicas = [0; MASTERS];
    let mut index = 0;
    cluster.nodes.retain_mut(|node| {
        let stays = match node.replica_of {
            Some(master) if master < MASTERS => {
                replicas[master] += 1;
                replicas[master] <= REPLICAS
            }
            master => master.is_none() && index < MASTERS,
        };
        if !stays {
            slots.append(&mut node.slots);
        }
        index += 1;
        stays
    });
    if let Some(first) = cluster.nodes.first_mut() {
        first.slots.append(&mut slots);
    }
}
