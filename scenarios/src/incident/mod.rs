//! Explains real incidents from the logs of the servers.
//!
//! The logs are read twice. The first time only those lines are kept that say when outages were and which node wrote which
//! log. The second time all lines of one outage are read. They become an event log as a simulated run has it, so reports,
//! causes and timelines are the same. What only a simulator knows is missing there.

#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "each part looks for a few kinds of lines, and ignores all others"
)]

mod analysis;
mod clocks;
mod cluster;
mod dates;
mod drill;
mod entry;
mod episodes;
mod event_log;
mod explained;
mod facts;
mod faults;
mod files;
mod following;
mod hidden;
mod losses;
mod members;
mod reader;
mod signs;
mod statements;
mod timeout;
mod topology;

use std::path::{Path, PathBuf};

use redrill_reports::measures::Measures;
use redrill_sim::checkers::check;
use redrill_sim::server_lines::{phrases, words};

use crate::import::{ImportError, NodeSettings, RealCluster};
use analysis::Analysis;
use files::LogFile;
use reader::{Keep, Logs};

pub use drill::{RepeatError, Repetition};
pub use explained::{Evidence, Incident, LogLine};

/// If the logs show more outages, only the longest ones are measured.
const MOST_OUTAGES: usize = 2000;

/// The longest node-timeout that is possible, ms.
const LONGEST_TIMEOUT_MS: i64 = 86_400_000;

/// The logs of a cluster, and the outages that they show.
#[derive(Debug)]
pub struct Incidents {
    files: Vec<LogFile>,
    analysis: Analysis,
    outages: Vec<Outage>,
    hides_addresses: bool,
    settings: NodeSettings,
}

/// What is known besides the logs.
#[derive(Clone, Debug, Default)]
pub struct Knowledge {
    /// The output of `CLUSTER NODES`.
    pub nodes: Option<RealCluster>,
    /// The settings of all nodes.
    pub settings: NodeSettings,
    /// Use names and texts that say nothing about the network.
    pub hides_addresses: bool,
}

impl Knowledge {
    /// Adds the settings of a `redis.conf`, or of a saved output of `CONFIG GET`.
    ///
    /// # Errors
    /// [`ImportError`] if the text has no settings, or one with an invalid value.
    pub fn add_settings(&mut self, text: &str) -> Result<(), ImportError> {
        self.settings.read(text)
    }
}

/// An outage in the list of all outages.
#[derive(Clone, PartialEq, Debug)]
pub struct Outage {
    /// When it began, by the clocks of the servers, ms.
    from_ms: i64,
    pub lasted_ms: f64,
    /// Whether the logs end before it does.
    pub is_open: bool,
    /// The masters that failed.
    pub shards: Vec<String>,
    /// The replicas that took over.
    pub successors: Vec<String>,
    /// The index of its episode.
    episode: usize,
}

/// Why there is nothing to explain.
#[derive(Debug, thiserror::Error)]
pub enum IncidentError {
    #[error("cannot read {file}: {error}")]
    Unreadable { file: String, error: std::io::Error },
    #[error(
        "these files contain no lines of a Redis or Valkey server. redrill reads the logs of servers, also as kubectl, \
         docker compose and journalctl print them"
    )]
    NoServer,
    #[error(
        "these are logs of Sentinel, not of a cluster. redrill explains failovers of Redis Cluster, where the nodes do that \
         themselves"
    )]
    Sentinel,
    #[error("these are logs of single servers, not of a cluster: they run with cluster-enabled no")]
    SingleServer,
    #[error(
        "{0:?} is no time. Write it as in the logs, for example \"24 Dec 2026 05:00\", or only 05:00:36"
    )]
    NoTime(String),
}

impl Outage {
    /// The day, as `24 Dec 2026`.
    #[must_use]
    pub fn day(&self) -> String {
        dates::day(self.from_ms)
    }

    /// The time of the day, as `05:00:36.374`.
    #[must_use]
    pub fn time(&self) -> String {
        dates::time_of_day(self.from_ms)
    }
}

impl Incidents {
    /// Reads the logs. A folder stands for all files in it; `-` is standard input.
    ///
    /// # Errors
    /// [`IncidentError`] if a file cannot be read, or if no log is that of a cluster.
    pub fn read(paths: &[PathBuf], known: &Knowledge) -> Result<Self, IncidentError> {
        let mut files = Vec::new();
        for path in paths {
            let unreadable = |error| IncidentError::Unreadable {
                file: path.display().to_string(),
                error,
            };
            for file in inside(path).map_err(unreadable)? {
                files.push(LogFile::new(&file).map_err(unreadable)?);
            }
        }
        let unreadable = |(file, error): (usize, _)| IncidentError::Unreadable {
            file: files[file].shown.clone(),
            error,
        };
        let logs = Logs::read(&files, &Keep::Landmarks).map_err(unreadable)?;
        check_kind(&logs)?;
        let names: Vec<&str> = files.iter().map(|file| &*file.log).collect();
        let nodes = known.nodes.as_ref().map_or(&[][..], RealCluster::nodes);
        let timeout_ms = known
            .settings
            .get("cluster-node-timeout")
            .and_then(|ms| ms.parse::<i64>().ok())
            .map(|ms| ms.clamp(1, LONGEST_TIMEOUT_MS));
        let mut analysis = Analysis::new(logs, &names, nodes, timeout_ms);
        if known.hides_addresses {
            analysis.hide();
        }
        let mut longest: Vec<usize> = (0..analysis.episodes.len()).collect();
        longest.sort_by_key(|episode| std::cmp::Reverse(analysis.episodes[*episode].length_ms()));
        longest.truncate(MOST_OUTAGES);
        longest.sort_unstable();
        let outages = longest
            .into_iter()
            .filter_map(|episode| outage(&analysis, episode));
        Ok(Self {
            outages: outages.collect(),
            files,
            analysis,
            hides_addresses: known.hides_addresses,
            settings: known.settings.clone(),
        })
    }

    /// All outages in the order of time.
    #[must_use]
    pub fn outages(&self) -> &[Outage] {
        &self.outages
    }

    /// The index of the longest outage; `None` if there was none.
    #[must_use]
    pub fn longest(&self) -> Option<usize> {
        let length = |index: &usize| self.outages[*index].lasted_ms;
        (0..self.outages.len()).max_by(|one, other| length(one).total_cmp(&length(other)))
    }

    /// The index of the outage at a time, or of the one that is nearest to it.
    ///
    /// # Errors
    /// [`IncidentError::NoTime`]
    pub fn at(&self, time: &str) -> Result<Option<usize>, IncidentError> {
        let last_ms = self.outages.last().map_or(0, |outage| outage.from_ms);
        let at_ms =
            dates::given(time, last_ms).ok_or_else(|| IncidentError::NoTime(time.to_owned()))?;
        let distance_ms = |index: &usize| {
            let outage = &self.outages[*index];
            let to_ms = outage.from_ms + outage.lasted_ms as i64;
            (outage.from_ms - at_ms).max(at_ms - to_ms).max(0)
        };
        Ok((0..self.outages.len()).min_by_key(distance_ms))
    }

    /// Explains an outage. `index` is that in [`Self::outages`].
    ///
    /// # Errors
    /// [`IncidentError::Unreadable`] if a file cannot be read again.
    pub fn explain(&self, index: usize) -> Result<Incident, IncidentError> {
        let episode = self.outages[index].episode;
        let (from_ms, to_ms) = self.analysis.window_of(episode);
        let members = &self.analysis.members;
        let ahead_ms = |run: usize| self.analysis.clocks.ahead_ms[usize::from(members.of_run[run])];
        let times = (0..self.analysis.logs.runs.len())
            .map(|run| (from_ms + ahead_ms(run), to_ms + ahead_ms(run)));
        let times: Vec<(i64, i64)> = times.collect();
        let mut logs = Logs::read(&self.files, &Keep::Times(&times)).map_err(|(file, error)| {
            IncidentError::Unreadable {
                file: self.files[file].shown.clone(),
                error,
            }
        })?;
        self.analysis.clocks.correct(&mut logs, members);
        Ok(Incident::new(self, episode, &logs))
    }

    /// The time that the logs cover, and the number of nodes.
    #[must_use]
    pub fn covers(&self) -> (String, usize) {
        let runs = || self.analysis.logs.runs.iter();
        let first_ms = runs().map(|run| run.first_ms).min().unwrap_or(0);
        let last_ms = runs().map(|run| run.last_ms).max().unwrap_or(0);
        let time = |ms| dates::time_of_day(ms)[..8].to_owned();
        let until = match dates::is_same_day(first_ms, last_ms) {
            true => time(last_ms),
            false => format!("{} {}", dates::day(last_ms), time(last_ms)),
        };
        let nodes = self
            .analysis
            .members
            .all
            .iter()
            .filter(|member| !member.runs.is_empty());
        (
            format!("{} {} to {until}", dates::day(first_ms), time(first_ms)),
            nodes.count(),
        )
    }
}

/// Reads the output of `CLUSTER NODES`.
///
/// # Errors
/// [`ImportError`] if it lists no nodes.
pub fn nodes(text: &str, shown: &str) -> Result<RealCluster, ImportError> {
    RealCluster::parse(text, shown)
}

/// The files in a folder, or the file itself.
fn inside(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries: Result<Vec<_>, _> = path.read_dir()?.collect();
    let files = entries?.into_iter().map(|entry| entry.path());
    let mut files: Vec<PathBuf> = files.filter(|path| path.is_file()).collect();
    files.sort();
    Ok(files)
}

fn check_kind(logs: &Logs) -> Result<(), IncidentError> {
    let has = |mode: &str| {
        logs.runs
            .iter()
            .any(|run| run.mode.as_deref() == Some(mode))
    };
    let speaks_of_cluster = || logs.lines.iter().any(|line| line.said.is_about_cluster());
    if logs.runs.is_empty() {
        Err(IncidentError::NoServer)
    } else if has("cluster") || speaks_of_cluster() {
        Ok(())
    } else if has("sentinel") || logs.runs.iter().any(reader::Run::is_sentinel) {
        Err(IncidentError::Sentinel)
    } else if has("standalone") {
        Err(IncidentError::SingleServer)
    } else {
        Ok(())
    }
}

/// `None` if the cluster served all the time.
fn outage(analysis: &Analysis, episode: usize) -> Option<Outage> {
    let told = analysis.tell(episode, None);
    let measures = Measures::of(&told.trace, &check(&told.trace));
    let has_cause = measures
        .outages
        .iter()
        .any(|outage| !outage.reason.is_knock_on());
    let causes = measures
        .outages
        .iter()
        .filter(|outage| !has_cause || !outage.reason.is_knock_on());
    let causes: Vec<_> = causes.collect();
    let first_ms = causes
        .iter()
        .map(|outage| outage.from_ms)
        .reduce(f64::min)?;
    let ends = causes
        .iter()
        .map(|outage| outage.from_ms + outage.lasted_ms);
    let mut shards: Vec<String> = causes.iter().map(|outage| outage.shard.clone()).collect();
    shards.sort_by_key(|name| (name.len(), name.clone()));
    Some(Outage {
        from_ms: told.origin_ms + first_ms as i64,
        lasted_ms: ends.fold(0.0, f64::max) - first_ms,
        is_open: causes.iter().any(|outage| outage.is_open),
        shards,
        successors: causes
            .iter()
            .filter_map(|outage| outage.successor.clone())
            .collect(),
        episode,
    })
}
