//! `redrill tune`: chooses a node-timeout without any data about the weather.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::str::FromStr;

use redrill::Drill;
use redrill::internal::Shard;
use redrill::internal::{Tuner, TuningOptions};
use redrill_node::ServerVersion;
use redrill_reports::charts::Charted;
use redrill_reports::summary::command_line;
use redrill_reports::tuning::Needs;

use super::trials::{self, View};
use super::{Exit, Format, files};
use crate::cluster::ClusterArguments;
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::servers::ServerArguments;
use crate::sweep::Seeds;

/// No cluster waits this long, and each run would have to.
const LONGEST_MS: f64 = 600_000.0;

/// Show what each cluster-node-timeout tolerates and costs, and which values meet your limits.
///
/// For each value, a master is paused, loses power, and is cut off with a client. With --pause and
/// --resume-within, the result names the range of values that does both. It needs no data about how
/// often such faults happen; `redrill sweep` turns that into rates per year.
#[derive(Debug, clap::Args)]
pub(crate) struct TuneArguments {
    /// HOST:PORT, a file with a list of nodes, or a drill. Without it, three masters with one replica each.
    #[arg(id = "source", conflicts_with = "cluster", value_name = "CLUSTER", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The longest pause of a healthy host, for example 3s. It must not cause a failover.
    #[arg(long, value_name = "TIME")]
    pause: Option<Time>,
    /// Writes must resume within this time after a master has died, for example 12s.
    #[arg(long, value_name = "TIME")]
    resume_within: Option<Time>,
    /// The server version; that of the cluster by default.
    #[arg(long, value_name = "ENGINE", value_parser = crate::engines::AnyVersion)]
    pub(crate) engine: Option<ServerVersion>,
    /// Override a value of the cluster, for example cluster.masters=12.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The number of runs behind each figure, or a range of seeds. 40 by default, and 10 with --server.
    #[arg(long, value_name = "N|A..B")]
    seeds: Option<Seeds>,
    #[command(flatten)]
    servers: ServerArguments,
    /// Run only a part of the seeds, for example 2/8; `redrill merge` combines the parts.
    #[arg(long, value_name = "K/N")]
    shard: Option<Shard>,
    /// Also print the commands that repeat the worst runs.
    #[arg(long)]
    details: bool,
    /// The folder for the output files; redrill-out/CLUSTER-tuning-DIGEST by default.
    #[arg(long, short, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The format of the results on standard output. ndjson prints the same object as json, on one line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

impl TuneArguments {
    fn file(&self) -> Option<&PathBuf> {
        self.drill.as_ref().or(self.cluster.file.as_ref())
    }
}

/// A limit, as it was written.
#[derive(Clone, Debug)]
struct Time {
    text: String,
    ms: f64,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected a time with its unit, from 1ms to 10m, for example 3s or 500ms")]
struct BadTime;

impl FromStr for Time {
    type Err = BadTime;

    fn from_str(text: &str) -> Result<Self, BadTime> {
        let ms = redrill::internal::duration(text)
            .ok_or(BadTime)?
            .as_micros() as f64
            / 1000.0;
        let text = text.to_owned();
        (1.0..=LONGEST_MS)
            .contains(&ms)
            .then_some(Self { text, ms })
            .ok_or(BadTime)
    }
}

pub(crate) fn tune(arguments: &TuneArguments) -> Result<Exit, Exit> {
    let shard = super::sweep::shard(arguments.shard)?;
    let servers = arguments.servers.find()?;
    let changes = super::changes(None, arguments.engine, &arguments.set);
    let file = arguments.file();
    let drill = files::checked(match file {
        Some(file) => Drill::from_file_on(file, &changes, servers),
        None => Drill::default_cluster(&changes, servers),
    })?;
    let cluster = file.map(|_| drill.scenario().name.clone());
    let name = cluster.clone().unwrap_or_else(|| "default".to_owned());
    let options = TuningOptions {
        needs: Needs {
            pause_ms: arguments.pause.as_ref().map(|time| time.ms),
            resume_within_ms: arguments.resume_within.as_ref().map(|time| time.ms),
        },
        cluster,
        seeds: arguments.seeds.as_ref().map(|seeds| seeds.0.clone()),
        shard,
        jobs: super::threads(arguments.jobs),
    };
    let tuner = Tuner::new(&drill, options).or_exit(Exit::InvalidDrill)?;
    let default_folder = || trials::default_folder(&name, "tuning", &tuner.digest(), shard);
    let folder = arguments.out.clone().unwrap_or_else(default_folder);
    let input = file.and_then(|file| file.canonicalize().ok());
    let mut outputs = tuner
        .files()
        .into_iter()
        .map(|(name, _)| folder.join("drills").join(name));
    if let Some(path) = outputs.find(|path| input.is_some() && path.canonicalize().ok() == input) {
        return Err(Exit::Usage.because(format!(
            "tune would overwrite its input {}. Choose another --out",
            path.display()
        )));
    }
    let _lock = files::lock_folder(&folder);
    let tuned = trials::run(&folder, |watch| tuner.run(watch))?;
    crate::one_result::begin(&folder);
    for (name, text) in tuner.files() {
        files::write_text(&folder.join("drills").join(name), &text).or_exit(Exit::Usage)?;
    }
    let view = View {
        folder: &folder,
        format: arguments.format,
        details: arguments.details,
        command: command(arguments),
        tuner: Some(&tuner),
    };
    Ok(trials::report(Charted::Tuning(&tuned), &view))
}

/// The command that reproduces the tuning.
fn command(arguments: &TuneArguments) -> String {
    let mut words = vec!["redrill".to_owned(), "tune".to_owned()];
    words.extend(arguments.file().map(|file| file.display().to_string()));
    let mut option = |name: &str, value: String| words.extend([name.to_owned(), value]);
    if let Some(pause) = &arguments.pause {
        option("--pause", pause.text.clone());
    }
    if let Some(limit) = &arguments.resume_within {
        option("--resume-within", limit.text.clone());
    }
    if let Some(engine) = arguments.engine {
        option("--engine", engine.to_string());
    }
    for set in &arguments.set {
        option("--set", set.clone());
    }
    if let Some(Seeds(seeds)) = &arguments.seeds {
        option("--seeds", format!("{}..{}", seeds.start, seeds.end));
    }
    for (name, path) in arguments.servers.options() {
        option(name, path.display().to_string());
    }
    if let Some(shard) = arguments.shard {
        option("--shard", shard.to_string());
    }
    command_line(&words)
}
