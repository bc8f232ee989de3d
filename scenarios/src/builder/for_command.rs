//! What the command needs of a [`Drill`], and a test does not. Any release may change it.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use redrill_reports::summary::{Invocation, RunSummary};
use redrill_sim::WorldKind;
use redrill_sim::limits::RUNS;
use redrill_sim::scenario::{Cluster as ClusterSpec, Scenario};
use redrill_sim::weather::Weather;

use super::rerun::test_name;
use super::{AddRepair, Drill};
use crate::drill::unknown::Unknown;
use crate::drill::{self, Diagnostic, DrillFile, InvalidDrill};
use crate::run::RunDrillError;
use crate::run::finished::FinishedRun;
use crate::run::outcome::Outcome;
use crate::run::servers::RealServers;

#[doc(hidden)]
impl Drill {
    /// Reads a drill as [`Drill::from_file`] does, and applies overrides, each written as `path=value`.
    pub fn from_file_with(
        path: impl AsRef<Path>,
        overrides: &[String],
    ) -> Result<Self, InvalidDrill> {
        Self::from_file_on(path, overrides, RealServers::default())
    }

    /// As [`Drill::from_file_with`], for real servers. The drill may have directives that only their engine knows.
    pub fn from_file_on(
        path: impl AsRef<Path>,
        overrides: &[String],
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        Self::read_for(DrillFile::find(path.as_ref())?, overrides, servers)
    }

    /// A drill without any keys, except for the overrides.
    pub fn default_cluster(
        overrides: &[String],
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new("the default cluster", "default", String::new());
        Self::read_for(file, overrides, servers)
    }

    /// Reads a text as if it were in the file `path`.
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
    pub fn merged(&self) -> Option<String> {
        if self.loaded.cluster_text.is_none() && self.overrides.is_empty() {
            return None;
        }
        let mut keys = self.keys();
        drill::stand_ins::replace_passwords(&mut keys);
        Some(keys.to_string())
    }

    pub fn with_changes(&self, changes: &[String]) -> Result<Self, InvalidDrill> {
        let mut drill = self.clone();
        drill.overrides.extend_from_slice(changes);
        drill.parse_again()
    }

    /// Says that the overrides are those of `--kubernetes file`, followed by `given`.
    pub fn with_kubernetes_option(mut self, file: &Path, given: Vec<String>) -> Self {
        self.kubernetes = Some((file.display().to_string(), given));
        self
    }

    /// Sets the world that simulates the runs. The default is [`WorldKind::Event`].
    pub fn world(mut self, world: WorldKind) -> Self {
        self.world = world;
        self.world_is_given = true;
        self
    }

    /// Warnings about settings that are valid but probably not intended.
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.loaded.warnings
    }

    /// The first node that the drill describes as down or out of sync, with its `state`.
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
    pub fn assumptions(&self) -> Vec<String> {
        self.loaded
            .unknowns
            .iter()
            .map(Unknown::assumption)
            .collect()
    }

    /// Whether the drill lacks this fact, so that an override of it describes the same cluster.
    pub fn lacks_fact(&self, key: &str) -> bool {
        let lacks_size = key == "data.size" && self.scenario().cold_bytes == 0;
        lacks_size || self.loaded.unknowns.iter().any(|fact| fact.has_key(key))
    }

    /// The text of the drill file, without overrides.
    pub fn text(&self) -> &str {
        &self.file.text
    }

    /// The drill as data, with its overrides and defaults.
    pub fn scenario(&self) -> &Scenario {
        &self.loaded.scenario
    }

    /// A plain-text description of the drill, as printed by `redrill check`.
    pub fn describe(&self) -> String {
        drill::describe::describe(&self.loaded.scenario)
    }

    /// The name of the drill as a part of file names: other characters than letters, digits, `-`, `_` and `.` become `-`.
    pub fn file_name(&self) -> String {
        crate::drill::text_file::file_name(&self.scenario().name)
    }

    /// The drill as it was written, with its overrides.
    pub fn keys(&self) -> toml::Table {
        drill::resolved(&self.file.shown, &self.file.text, &self.overrides)
    }

    /// As [`Drill::run_with`], but it reads no variable and writes no file, and its commands are those of `redrill run`.
    /// It starts no more runs once `stop` is true. The outcome is then inconclusive at best.
    pub fn simulate_until(
        &self,
        stop: &AtomicBool,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        self.run_all(stop, &|seen| each(seen.run))
    }

    /// [`Drill::simulate_until`] for all seeds.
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
    /// # Errors
    /// [`RunDrillError`] if the scenario cannot be run.
    pub fn run_again(
        &self,
        seeds: &[u64],
        each: impl Fn(&FinishedRun<'_>) + Sync,
    ) -> Result<Vec<RunSummary>, RunDrillError> {
        self.run_seeds(seeds, true, &AtomicBool::new(false), &|seen| each(seen.run))
    }

    /// The command that runs all seeds.
    pub fn command(&self) -> String {
        let seeds: Vec<u64> = self.seeds.clone().collect();
        self.invocation().repeat_all(&seeds)
    }

    /// Starts the cluster without clients and faults, to find out whether its nodes can form one, and
    /// whether a run gets enough memory.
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

    pub fn seeds_and_jobs(&self) -> Result<(Vec<u64>, usize), RunDrillError> {
        let count = self.seeds.end.saturating_sub(self.seeds.start);
        if count == 0 || RUNS.check(count).is_err() {
            return Err(RunDrillError::NoSeeds(self.seeds.clone()));
        }
        self.check_client_names()?;
        Ok((self.seeds.clone().collect(), self.threads()?))
    }

    pub fn parse_with(text: &str, overrides: &[String]) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new("drill.toml", "drill", text.to_owned());
        Ok(Self {
            has_file: false,
            ..Self::read(file, overrides)?
        })
    }

    /// Lets its runs search for repairs. That code is in the crate `redrill-operate`, which a test does not compile.
    pub fn with_repairs(mut self, add_repair: AddRepair) -> Self {
        self.add_repair = Some(add_repair);
        self
    }

    /// [`Self::invocation`] for instructions that people follow: without servers and clients, and with `--kubernetes` in place of
    /// the overrides that come from it.
    pub fn invocation_for_people(&self) -> Invocation {
        let mut options = self.invocation();
        options.further.clear();
        if let Some((file, given)) = &self.kubernetes {
            options.set.clone_from(given);
            options.further = vec!["--kubernetes".to_owned(), file.clone()];
        }
        options
    }

    pub const fn job_count(&self) -> usize {
        self.jobs
    }

    /// Its cluster, without steps and load. Nodes with the same address share a host; `hosts` are further ones.
    #[cfg(feature = "experiments")]
    pub fn layout(
        &self,
        hosts: &[crate::drill::node_patterns::ZoneRule],
    ) -> Result<crate::layout::Layout, String> {
        crate::layout::Layout::of(self.keys(), &self.servers, hosts)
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
