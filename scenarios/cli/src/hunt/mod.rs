//! `redrill hunt`: searches for broken invariants with random drills.

use std::cell::RefCell;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use redrill::hunt::{self, AlarmKind, Hunt, HuntReport, Regression, Servers};
use redrill::internal::Shard;
use redrill_node::Engine;
use redrill_reports::summary::{DrillOutcome, command_line};
use redrill_reports::text::counted;

use self::finding::Finding;
pub(super) use self::page::{HuntJson, merged_page};
use self::page::{how_to_accept, main_reasons, verdict};
use self::real::RealSearch;
use self::search::Search;
use super::servers::ServerArguments;
use super::{Exit, Format, files, interrupt, one_result, output};
use crate::cluster::{ClusterArguments, Wanted};
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::sweep::Seeds;

/// Search for broken invariants with random drills, or for faults that break your program.
///
/// Each seed is one random drill and one run of it. Without --server and --client, a few more drills look for known
/// bugs. With a drill file, the random faults happen in the cluster of that drill. For each kind of problem found, the
/// smallest drill that shows it is written to the folder and added to the file of regressions, whose drills run first
/// in the next hunt.
#[derive(Debug, clap::Args)]
pub(crate) struct HuntArguments {
    /// A drill whose cluster, configuration and load to use; or HOST:PORT, or a list of nodes. Otherwise these are random too.
    #[arg(id = "source", conflicts_with = "cluster", value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The seeds: 500 for the seeds 0 to 499, or a range such as 500..1000.
    #[arg(long, value_name = "N|A..B", conflicts_with = "time")]
    seeds: Option<Seeds>,
    /// Search for this long, for example 60s or 2h, from the first seed on. The default is 60s; with --client, the search
    /// then goes on until each fault has met each kind of command.
    #[arg(long = "for", value_name = "TIME")]
    time: Option<Time>,
    /// After the search, take at most this long to compare alarms with the baseline and to shrink their drills.
    #[arg(long, value_name = "TIME", default_value = "10m")]
    follow_up: Time,
    /// The first seed of a search with --for.
    #[arg(long = "seed", value_name = "N", default_value_t = 0)]
    from: u64,
    /// Server versions for the random clusters, separated by commas; all by default.
    #[arg(long, value_delimiter = ',', value_name = "ENGINE,...", value_parser = crate::engines::ByName, conflicts_with_all = ["source", "cluster", "server"])]
    engine: Vec<Engine>,
    #[command(flatten)]
    servers: ServerArguments,
    /// Search for the faults with which this program fails, for example 'python service.py'. They are aimed at its
    /// commands.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["engine", "baseline", "baseline_server"])]
    pub(crate) client: Vec<String>,
    /// With --client: override a value of the drill, for example config.cluster-node-timeout=5000.
    #[arg(long, value_name = "PATH=VALUE", requires = "client")]
    set: Vec<String>,
    /// Fail only for what --server does more often than this one: the same server without your patch.
    #[arg(long, value_name = "PATH", requires = "server")]
    baseline_server: Option<PathBuf>,
    /// Run only a part, for example 2/8 for the second of eight; `redrill merge` combines them. Slurm
    /// array jobs, GitLab and indexed Kubernetes jobs need no option.
    #[arg(long, value_name = "K/N")]
    shard: Option<Shard>,
    /// Report only problems that another build lacks with the same seeds: an earlier `redrill`, or its hunt.json.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["shard", "server"])]
    baseline: Option<PathBuf>,
    /// Keep the drills that show something new in this folder, and continue with those that it has.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["baseline", "client"])]
    corpus: Option<PathBuf>,
    /// The folder for the drills that show a problem.
    #[arg(long, short, default_value = "redrill-hunt", value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The file of regressions.
    #[arg(long, default_value = "redrill-regressions.toml", value_name = "FILE")]
    regressions: PathBuf,
    /// Print each problem and each known bug in full, instead of what fits on a screen.
    #[arg(long)]
    details: bool,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

mod baseline;
mod budget;
mod early;
mod examples;
mod finding;
mod page;
mod programs;
mod real;
mod regressions;
mod search;

/// The value of `--for`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Time(pub(crate) Duration);

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected a time such as 60s, 10m or 2h")]
pub(crate) struct BadTime;

impl FromStr for Time {
    type Err = BadTime;

    fn from_str(text: &str) -> Result<Self, BadTime> {
        redrill::internal::duration(text).map(Self).ok_or(BadTime)
    }
}

impl HuntArguments {
    /// `--cluster` alone is the drill to hunt on.
    pub(crate) fn wanted_cluster(&mut self) -> Wanted<'_> {
        self.drill = self.drill.take().or(self.cluster.file.take());
        Wanted {
            own: self.drill.as_mut(),
            out: Some(&self.out),
            takes_both: false,
            ..Wanted::of(&mut self.cluster)
        }
    }

    fn time(&self) -> Duration {
        self.time.map_or(Duration::from_secs(60), |time| time.0)
    }
}

pub(crate) fn hunt(arguments: &HuntArguments) -> Exit {
    try_hunt(arguments).unwrap_or_else(|exit| exit)
}

/// An error has been printed when this returns it.
fn try_hunt(arguments: &HuntArguments) -> Result<Exit, Exit> {
    let regressions = hunt::read(&arguments.regressions).or_exit(Exit::InvalidDrill)?;
    let shard = super::sweep::shard(arguments.shard)?;
    let stop = interrupt::flag();
    let search = Search {
        arguments,
        shard,
        stop: &stop,
        early_drills: RefCell::default(),
    };
    match arguments.client.is_empty() {
        true => in_cluster(&search, &regressions),
        false => programs::hunt(&search, &regressions),
    }
}

fn in_cluster(search: &Search<'_>, regressions: &[Regression]) -> Result<Exit, Exit> {
    let arguments = search.arguments;
    let mut hunt = choose(arguments, &arguments.servers)?;
    if arguments.baseline_server.is_some() {
        hunt = hunt.without_causes();
    }
    let old = arguments.baseline_server.as_deref();
    let old = old
        .map(|old| choose(arguments, &arguments.servers.with_server(old)))
        .transpose()?;
    // With --seeds, the parts of several machines must add up to the whole, and a baseline must run the same drills.
    if arguments.corpus.is_some() || arguments.seeds.is_none() && arguments.baseline.is_none() {
        hunt = hunt
            .guided(arguments.corpus.as_deref())
            .or_exit(Exit::Usage)?;
    }
    if arguments.corpus.is_some() {
        let drills = counted(hunt.inherited() as u64, "drill");
        output::message(&format!("the corpus has {drills} for this hunt"));
    }
    // A mistake in its name must cost neither the search nor the earlier result.
    if let Some(file) = &arguments.baseline
        && baseline::is_saved(file)
    {
        baseline::read(file).or_exit(Exit::Usage)?;
    }
    let _lock = search.take_folder()?;
    let (mut report, compared, mut news) = match hunt.real().cloned() {
        None => in_built_in_nodes(search, &mut hunt, regressions)?,
        Some(new) => {
            let search = RealSearch {
                search,
                new: &new,
                old: old.as_ref().and_then(Hunt::real),
            };
            let mut report = search.report(&mut hunt, regressions)?;
            save_early(&report, &arguments.out);
            let news = search.news(&hunt, &mut report).or_exit(Exit::NothingRan)?;
            (report, String::new(), news)
        }
    };
    regressions::add_new_alarms(&hunt, &mut report, &mut news);
    finding::give_own_files(&mut news);
    // One of many machines may get no seed.
    let nothing_ran = report.hunted.runs == 0 && regressions.is_empty() && report.parts.is_empty();
    let outcome = outcome(&report, !news.is_empty());
    let shown = if nothing_ran {
        DrillOutcome::Inconclusive
    } else {
        outcome
    };
    // Such a drill may have another name now, or its alarm may have an excuse.
    for drill in search.early_drills.take() {
        one_result::take_back(&drill.file);
    }
    let errors = save(arguments, &hunt, &report, &news);
    let page = page::body(arguments, &report, &compared, &news) + &verdict(shown);
    let found = news
        .iter()
        .map(|finding| finding.json(&arguments.out))
        .collect();
    let printed = HuntJson {
        outcome: shown,
        found,
        report: &report,
    }
    .print(arguments.format, &page);
    errors.iter().for_each(|error| output::error(error));
    let saved = errors.first().map_or(Exit::Pass, |_| Exit::Usage);
    let exit = Exit::of(outcome).max(saved).max(printed);
    match nothing_ran {
        true => Ok(exit.max(Exit::NothingRan.because("no drill ran"))),
        false => Ok(exit),
    }
}

fn choose(arguments: &HuntArguments, servers: &ServerArguments) -> Result<Hunt, Exit> {
    let servers = servers.find()?;
    let hunt = match &arguments.drill {
        None if arguments.engine.is_empty() => Ok(Hunt::new(Engine::ALL)),
        None => Ok(Hunt::new(&arguments.engine)),
        Some(drill) => Hunt::in_drill_for(drill, &servers),
    };
    let hunt = match servers.is_empty() {
        true => hunt,
        false => hunt.and_then(|hunt| hunt.on(servers)),
    };
    hunt?.with_abilities().or_exit(Exit::NothingRan)
}

/// Returns the results, the lines about `--baseline`, and the new problems.
fn in_built_in_nodes(
    search: &Search<'_>,
    hunt: &mut Hunt,
    regressions: &[Regression],
) -> Result<(HuntReport, String, Vec<Finding>), Exit> {
    let mut released = hunt.unguided().in_servers(Servers::Released);
    let mut report = search.report(hunt, Some(&mut released), regressions, None)?;
    save_early(&report, &search.arguments.out);
    let compared = search.compare_with_baseline(&mut report);
    let compared = compared.or_exit(Exit::Usage)?;
    let budget = search.budget();
    let mut news: Vec<Finding> = Vec::new();
    for (hunt, hunted) in [(&*hunt, &report.hunted), (&released, &report.released)] {
        for group in &hunted.groups {
            let is_reported = news.iter().any(|finding| finding.is_about(&group.alarm));
            if group.cause.is_none() && !is_reported {
                news.push(Finding::smallest(hunt, group, budget.half()));
            }
        }
    }
    Ok((report, compared, news))
}

/// The next steps can take minutes, and a second Ctrl-C must not lose the seeds. The last save reports errors.
fn save_early(report: &HuntReport, folder: &Path) {
    // As the baseline, this report would excuse each of its own alarms.
    if one_result::is_input(&folder.join("hunt.json")) {
        return;
    }
    let report = HuntReport {
        interrupted: true,
        ..report.clone()
    };
    let _ = save_report(&report, folder);
}

/// `has_news` says whether an alarm is neither known nor tolerated.
pub(super) fn outcome(report: &HuntReport, has_news: bool) -> DrillOutcome {
    let has_failed = has_news || !report.still_broken.is_empty();
    if has_failed && report.is_of_programs {
        DrillOutcome::ExpectationMissed
    } else if has_failed {
        DrillOutcome::InvariantBroken
    } else if report.is_conclusive() {
        DrillOutcome::Pass
    } else {
        DrillOutcome::Inconclusive
    }
}

/// Writes as many files as possible. Returns the errors.
fn save(
    arguments: &HuntArguments,
    hunt: &Hunt,
    report: &HuntReport,
    news: &[Finding],
) -> Vec<String> {
    let mut errors = Vec::from_iter(save_report(report, &arguments.out).err());
    let examples = examples::all(hunt, report, &arguments.out);
    errors.extend(examples.iter().filter_map(|example| example.save().err()));
    errors.extend(news.iter().filter_map(|it| it.save(arguments).err()));
    errors
}

/// Writes `hunt.json`.
pub(super) fn save_report(report: &HuntReport, folder: &Path) -> Result<(), String> {
    let path = folder.join("hunt.json");
    let text = serde_json::to_string_pretty(report);
    let text = text.map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    files::write_text(&path, &(text + "\n"))
}

fn file_name(kind: AlarmKind, seed: u64) -> String {
    format!("{}-{seed}.toml", kind.code().to_lowercase())
}

/// [`repeat`], if this hunt could save the drill.
fn repeat_if_saved(file: &Path, seed: u64, servers: &[String]) -> Option<String> {
    one_result::has_written(file).then(|| repeat(file, seed, servers))
}

/// The command that runs a saved drill.
fn repeat(file: &Path, seed: u64, servers: &[String]) -> String {
    let words = [
        "redrill",
        "run",
        &file.to_string_lossy(),
        "--seed",
        &seed.to_string(),
    ];
    command_line(&[&words.map(str::to_owned), servers].concat())
}
