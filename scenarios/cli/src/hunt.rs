//! `redrill hunt`: searches for broken invariants with random drills.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use redrill::hunt::{
    self, AlarmKind, Difference, Group, Hunt, HuntReport, Hunted, Known, Reason, Regression,
    Servers, Shrunk,
};
use redrill::reports::summary::DrillOutcome;
use redrill::reports::text::{TERMINAL_WIDTH, counted, grouped, percent, wrapped};
use redrill::sim::WorldKind;
use redrill_node::Engine;

use super::{Exit, HuntArguments, files, output};

mod baseline;

/// Most drills that are tried to make one smaller.
const SHRINK_TRIES: usize = 400;

/// The search for known bugs takes this part of the time of the search for new ones.
const RELEASED_SHARE: u32 = 5;

/// Drills that each thread runs before we look at the clock.
const RUNS_PER_LOOK: usize = 8;

/// The value of `--for`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Time(pub(crate) Duration);

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected a time such as 60s, 10m or 2h")]
pub(crate) struct BadTime;

impl FromStr for Time {
    type Err = BadTime;

    fn from_str(text: &str) -> Result<Self, BadTime> {
        redrill::duration(text).map(Self).ok_or(BadTime)
    }
}

pub(crate) fn hunt(arguments: &HuntArguments) -> Exit {
    let hunt = match &arguments.drill {
        None if arguments.engine.is_empty() => Hunt::new(Engine::ALL),
        None => Hunt::new(&arguments.engine),
        Some(drill) => match Hunt::in_drill(drill) {
            Ok(hunt) => hunt,
            Err(bad) => {
                output::invalid_drill(&bad);
                return Exit::InvalidDrill;
            }
        },
    };
    let regressions = match hunt::read(&arguments.regressions) {
        Ok(regressions) => regressions,
        Err(error) => {
            output::error(&error.to_string());
            return Exit::InvalidDrill;
        }
    };
    let again = still_broken(&regressions);
    let began = Instant::now();
    let released = hunt.clone().in_servers(Servers::Released);
    let searched = search(arguments, &hunt, 1)
        .and_then(|new| Ok((new, search(arguments, &released, RELEASED_SHARE)?)));
    let (mut hunted, mut known) = match searched {
        Ok(searched) => searched,
        Err(error) => {
            output::error(&error.to_string());
            return Exit::NothingRan;
        }
    };
    let took_s = began.elapsed().as_secs_f64();
    let mut new = hunted.clone();
    let compared = match &arguments.baseline {
        None => String::new(),
        Some(old) => match baseline::keep_new(old, arguments, &mut new) {
            Ok(compared) => format!("{compared}\n"),
            Err(error) => {
                output::error(&error);
                return Exit::Usage;
            }
        },
    };
    let mut news = name_new(&hunt, &mut new);
    hunted.name_causes(&new);
    news.extend(name_known(&released, &mut known, &hunted));
    let report = HuntReport {
        took_s,
        hunted,
        released: known,
        ..HuntReport::default()
    };
    let hunted = &report.hunted;
    let mut page = summary(&report);
    page.push_str(&compared);
    page.push_str(&again);
    page.push_str(&known_findings(&report));
    let mut errors: Vec<String> = save_report(&report, &arguments.out)
        .err()
        .into_iter()
        .collect();
    for reason in main_reasons(hunted) {
        let seed = reason.first_seed;
        let file = arguments.out.join(format!("inconclusive-{seed}.toml"));
        let command = format!("# redrill run {} --seed {seed}", file.display());
        let text = format!("{command}\n\n{}", hunt.case(seed).text());
        errors.extend(files::write_text(&file, &text).err());
    }
    for finding in &news {
        page.push_str(&finding.text(&arguments.out));
        errors.extend(finding.save(arguments).err());
    }
    page.push_str(&unseen(hunted));
    output::result(&page);
    for error in &errors {
        output::error(error);
    }
    match news.is_empty() && again.is_empty() {
        true if errors.is_empty() => Exit::Pass,
        true => Exit::Usage,
        false => Exit::of(DrillOutcome::InvariantBroken),
    }
}

/// Alarms in servers without known bugs are new, unless the protocol is designed so.
fn name_new(hunt: &Hunt, hunted: &mut Hunted) -> Vec<Finding> {
    let mut news = Vec::new();
    for group in &mut hunted.groups {
        group.cause = Known::by_design(&group.alarm).map(|known| known.name.to_owned());
        if group.cause.is_none() {
            news.push(Finding::smallest(hunt, group));
        }
    }
    news
}

/// Names the bugs behind alarms in released servers.
fn name_known(released: &Hunt, hunted: &mut Hunted, new: &Hunted) -> Vec<Finding> {
    let mut news = Vec::new();
    for group in &mut hunted.groups {
        let first = group.seeds.first().copied().unwrap_or_default();
        let known = Known::behind(&released.case(first), &group.alarm);
        group.cause = known.map(|known| known.name.to_owned());
        if group.cause.is_none() && !new.groups.iter().any(|it| it.is_same(group)) {
            news.push(Finding::smallest(released, group));
        }
    }
    news
}

/// Runs random drills for the time or the seeds of the command, divided by `share`.
fn search(
    arguments: &HuntArguments,
    hunt: &Hunt,
    share: u32,
) -> Result<Hunted, redrill::sim::RunError> {
    let jobs = super::threads(arguments.jobs);
    let shard = super::sweep::shard(arguments.shard);
    let chunk = jobs * RUNS_PER_LOOK;
    let seeds: Range<u64> = match &arguments.seeds {
        Some(super::sweep::Seeds(seeds)) => {
            seeds.start..seeds.start + (seeds.end - seeds.start).div_ceil(share.into())
        }
        None => arguments.from..u64::MAX,
    };
    let end = arguments
        .seeds
        .is_none()
        .then(|| Instant::now() + arguments.time.0 / share);
    let progress = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{pos} drills, {per_sec}  {msg}") {
        progress.set_style(style);
    }
    let mut hunted = Hunted::default();
    let mut own = shard.seeds(seeds);
    while end.is_none_or(|end| Instant::now() < end) {
        let next: Vec<u64> = own.by_ref().take(chunk).collect();
        if next.is_empty() {
            break;
        }
        hunted.merge(hunt.run(&next, jobs)?);
        progress.set_position(hunted.runs);
        progress.set_message(format!(
            "{} found",
            counted(hunted.groups.len() as u64, "problem")
        ));
    }
    progress.finish_and_clear();
    Ok(hunted)
}

/// Runs the drills of earlier findings.
fn still_broken(regressions: &[Regression]) -> String {
    let mut text = String::new();
    for regression in regressions {
        let alarms = regression.case.run(WorldKind::Event).alarms;
        if let Some(alarm) = alarms.first() {
            let words = alarm.to_string();
            let _ = writeln!(text, "\nstill broken: {}", wrapped(&words, TERMINAL_WIDTH));
        }
    }
    text
}

fn summary(report: &HuntReport) -> String {
    let HuntReport { hunted, took_s, .. } = report;
    let runs = hunted.runs + report.released.runs;
    let per_s = runs as f64 / took_s.max(0.001);
    let mut text = format!(
        "{} random drills in {took_s:.0} s ({per_s:.1} per second)\n",
        grouped(runs)
    );
    let alarmed: usize = hunted.groups.iter().map(|group| group.seeds.len()).sum();
    let _ = writeln!(
        text,
        "{} in {}, {} of runs inconclusive",
        counted(alarmed as u64, "alarm"),
        counted(hunted.groups.len() as u64, "group"),
        percent(hunted.inconclusive as f64 / hunted.runs.max(1) as f64)
    );
    let _ = writeln!(text, "digest of all event logs: {:016x}", hunted.digest);
    for reason in main_reasons(hunted) {
        let (drills, first) = (counted(reason.runs, "drill"), reason.first_seed);
        let words = format!(
            "inconclusive: {drills}, the first with seed {first}: {}",
            reason.words
        );
        let _ = writeln!(text, "  {}", wrapped(&words, TERMINAL_WIDTH - 2));
    }
    text
}

/// The most frequent reasons why runs proved nothing.
fn main_reasons(hunted: &Hunted) -> impl Iterator<Item = &Reason> {
    let mut reasons: Vec<&Reason> = hunted.reasons.iter().collect();
    reasons.sort_by_key(|reason| Reverse(reason.runs));
    reasons.into_iter().take(3)
}

/// Alarms that are caused by bugs that the servers are known to have.
fn known_findings(report: &HuntReport) -> String {
    let mut known: BTreeMap<Known, Vec<u64>> = BTreeMap::new();
    for group in report.hunted.groups.iter().chain(&report.released.groups) {
        if let Some(cause) = group.cause.as_deref().and_then(Known::named) {
            known.entry(cause).or_default().extend(&group.seeds);
        }
    }
    let mut text = String::new();
    for (cause, mut seeds) in known {
        seeds.sort_unstable();
        seeds.dedup();
        let drills = counted(seeds.len() as u64, "drill");
        let Some(first) = seeds.first() else { continue };
        let words = format!(
            "known: {} in {drills}, the first with seed {first}. {}",
            cause.name,
            cause.words.trim()
        );
        let _ = writeln!(text, "\n{}", wrapped(&words, TERMINAL_WIDTH));
    }
    text
}

fn unseen(hunted: &Hunted) -> String {
    match &hunted.coverage.missing()[..] {
        [] => String::new(),
        missing => {
            let text = format!("Situations that never occurred: {}.", missing.join(", "));
            format!("\n{}\n", wrapped(&text, TERMINAL_WIDTH))
        }
    }
}

/// Writes `hunt.json`.
pub(super) fn save_report(report: &HuntReport, folder: &Path) -> Result<(), String> {
    let path = folder.join("hunt.json");
    let text = serde_json::to_string_pretty(report);
    let text = text.map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    files::write_text(&path, &(text + "\n"))
}

/// The combined results of several machines. `parts` are their folders, which contain the drills.
pub(super) fn merged_page(report: &HuntReport, parts: &[PathBuf]) -> String {
    let hunted = &report.hunted;
    let mut page = summary(report);
    page.push_str(&known_findings(report));
    // Another version of redrill may have known a cause that this one does not know.
    let known = |group: &&Group| group.cause.as_deref().and_then(Known::named).is_some();
    let groups = hunted.groups.iter().chain(&report.released.groups);
    for group in groups.filter(|group| !known(group)) {
        let first = group.seeds.first().copied().unwrap_or_default();
        let drills = counted(group.seeds.len() as u64, "drill");
        let _ = writeln!(
            page,
            "\n{}",
            wrapped(&group.alarm.to_string(), TERMINAL_WIDTH)
        );
        let _ = writeln!(page, "  {drills}, the first with seed {first}");
        let name = file_name(group.alarm.kind, first);
        let file = parts
            .iter()
            .map(|part| part.join(&name))
            .find(|file| file.exists());
        if let Some(file) = file {
            let _ = writeln!(page, "  redrill run {} --seed {first}", file.display());
        }
    }
    page.push_str(&unseen(hunted));
    page
}

fn file_name(kind: AlarmKind, seed: u64) -> String {
    format!("{}-{seed}.toml", kind.to_string().to_lowercase())
}

/// The smallest drill that shows a problem, and what is known about it.
struct Finding {
    /// All seeds whose random drills show it.
    seeds: Vec<u64>,
    shrunk: Shrunk,
    difference: Option<Difference>,
    in_turmoil: bool,
}

impl Finding {
    fn smallest(hunt: &Hunt, group: &Group) -> Self {
        let first = group.seeds.first().copied().unwrap_or_default();
        let shrunk = hunt::shrink(hunt.case(first), group.alarm.clone(), SHRINK_TRIES);
        Self::new(shrunk, &group.seeds)
    }

    fn new(shrunk: Shrunk, seeds: &[u64]) -> Self {
        let bad = shrunk.case.run(WorldKind::Event).trace;
        let difference = bad.and_then(|bad| hunt::first_difference(&shrunk.case, &bad));
        let alarms = shrunk.case.run(WorldKind::Turmoil).alarms;
        let in_turmoil = alarms.iter().any(|alarm| alarm.kind == shrunk.alarm.kind);
        Self {
            seeds: seeds.to_vec(),
            shrunk,
            difference,
            in_turmoil,
        }
    }

    fn file(&self, folder: &Path) -> PathBuf {
        let Shrunk { case, alarm, .. } = &self.shrunk;
        folder.join(file_name(alarm.kind, case.seed))
    }

    fn text(&self, folder: &Path) -> String {
        let Shrunk { case, alarm, .. } = &self.shrunk;
        let rule = match alarm.kind {
            AlarmKind::Broken(invariant) => invariant.rule(),
            AlarmKind::Panic => "redrill must not panic",
            AlarmKind::Endless => "every run ends",
        };
        let line = |text: String| wrapped(&text, TERMINAL_WIDTH);
        let mut text = format!("\n{}\n", line(format!("{}: {rule}", alarm.kind)));
        let _ = writeln!(text, "{}", line(format!("  {}", alarm.words)));
        let _ = writeln!(
            text,
            "  {}, the first with seed {}",
            counted(self.seeds.len() as u64, "drill"),
            self.seeds.first().copied().unwrap_or_default()
        );
        if let Some(Difference {
            words,
            at_us,
            good_seed,
        }) = &self.difference
        {
            let at_s = *at_us as f64 / 1e6;
            let words = format!(
                "  first difference from seed {good_seed}, which passes: {at_s:.3} s, {words}"
            );
            let _ = writeln!(text, "{}", line(words));
        }
        let also = if self.in_turmoil { "also" } else { "not" };
        let _ = writeln!(text, "  {also} in the turmoil world");
        let _ = writeln!(
            text,
            "  redrill run {} --seed {}",
            self.file(folder).display(),
            case.seed
        );
        text
    }

    fn save(&self, arguments: &HuntArguments) -> Result<(), String> {
        let Shrunk { case, alarm, .. } = &self.shrunk;
        let file = self.file(&arguments.out);
        let head = wrapped(&alarm.to_string(), 98).replace('\n', "\n# ");
        let name = format!("{}_{}", alarm.kind.to_string().to_lowercase(), case.seed);
        let test = format!(
            "#[test]\n\
             fn {name}_is_fixed() -> Result<(), Box<dyn std::error::Error>> {{\n    \
             redrill::Drill::from_file({:?})?.seed({}).run()?.assert_valid();\n    \
             Ok(())\n}}\n",
            file.display().to_string(),
            case.seed
        );
        let test = test.trim_end().replace('\n', "\n# ");
        let text = format!("# {head}\n#\n# As a test:\n# {test}\n\n{}", case.text());
        files::write_text(&file, &text)?;
        hunt::append(&arguments.regressions, &self.shrunk).map_err(|error| error.to_string())
    }
}
