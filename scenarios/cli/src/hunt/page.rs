//! The result of a hunt on standard output.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::PathBuf;

use redrill::hunt::{Group, HuntReport, Hunted, Known, Reason};
use redrill_reports::summary::DrillOutcome;
use redrill_reports::text::{TERMINAL_WIDTH, counted, grouped, wrapped};

use super::examples::{known_bugs, known_file, still_broken};
use super::finding::Finding;
use super::{HuntArguments, file_name, real, repeat};
use crate::one_result::has_written;
use crate::{Exit, Format, output};

/// `hunt.json`, with what only the page adds to it.
#[derive(serde::Serialize)]
pub(crate) struct HuntJson<'a> {
    pub(crate) outcome: DrillOutcome,
    /// The smallest drills of new alarms.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) found: Vec<serde_json::Value>,
    #[serde(flatten)]
    pub(crate) report: &'a HuntReport,
}

impl HuntJson<'_> {
    pub(crate) fn print(&self, format: Format, page: &str) -> Exit {
        output::print_as(format, self, || page.to_owned())
    }
}

/// The last line.
pub(super) fn verdict(outcome: DrillOutcome) -> String {
    let line = match outcome {
        DrillOutcome::Pass => "PASS  the hunt showed no new problem",
        DrillOutcome::Inconclusive => {
            "INCONCLUSIVE  the hunt is incomplete, or could judge no drill"
        }
        DrillOutcome::ExpectationMissed => "MISSED  your program failed",
        DrillOutcome::InvariantBroken => {
            "BROKEN  the hunt found a problem that is neither known nor accepted"
        }
    };
    format!("\n{line}\n")
}

/// `compared` has the lines about the baseline.
pub(super) fn body(
    arguments: &HuntArguments,
    report: &HuntReport,
    compared: &str,
    news: &[Finding],
) -> String {
    let mut page = summary(report, arguments.details);
    for example in still_broken(report, &arguments.out).filter(|example| has_written(&example.path))
    {
        page.extend(["  ", &example.command, "\n"]);
    }
    page += compared;
    let in_full = if arguments.details {
        news.len()
    } else {
        news.len().min(1)
    };
    page.extend(
        news[..in_full]
            .iter()
            .map(|finding| finding.text(&arguments.out)),
    );
    page.extend(
        news[in_full..]
            .iter()
            .map(|finding| finding.brief(&arguments.out)),
    );
    if !news.is_empty() || !report.still_broken.is_empty() {
        page += &how_to_accept(arguments);
    }
    let known = known_findings(report, &|name| {
        Some(arguments.out.join(name)).filter(|file| has_written(file))
    });
    with_rest(
        page,
        report,
        &(known + &unseen(report, arguments.details)),
        arguments.details,
    )
}

pub(super) fn how_to_accept(arguments: &HuntArguments) -> String {
    let file = arguments.regressions.display();
    let text = format!("To accept a problem, add accepted = \"REASON\" to its entry in {file}.");
    format!("\n{}\n", wrapped(&text, TERMINAL_WIDTH))
}

/// How many drills ran, and how many of them went wrong.
fn found(report: &HuntReport) -> String {
    let HuntReport {
        hunted,
        released,
        took_s,
        ..
    } = report;
    let drills = counted(hunted.runs + released.runs, "random drill");
    let seeds = |hunted: &Hunted| {
        let all = hunted.groups.iter().flat_map(|group| &group.seeds);
        all.collect::<BTreeSet<_>>().len() as u64
    };
    let mut text = match seeds(hunted) + seeds(released) {
        0 if hunted.runs + released.runs == 0 => "No random drill ran.".to_owned(),
        0 => format!("{drills} ran in {took_s:.0} s, and none found a new problem."),
        count => format!(
            "{drills} ran in {took_s:.0} s, and {} found a problem.",
            grouped(count)
        ),
    };
    if released.runs > 0 {
        let runs = grouped(released.runs);
        let _ = write!(
            text,
            " Of all drills, {runs} looked for the known bugs of released servers."
        );
    }
    if hunted.inconclusive > 0 {
        let _ = write!(
            text,
            " {} could not be judged.",
            counted(hunted.inconclusive, "drill")
        );
    }
    wrapped(&text, TERMINAL_WIDTH) + "\n"
}

fn summary(report: &HuntReport, details: bool) -> String {
    let hunted = &report.hunted;
    let mut text = found(report);
    if report.interrupted {
        text.push_str("interrupted: these are the results of the drills that had finished\n");
    }
    for unknown in &report.unknown_servers {
        let _ = writeln!(text, "{}", wrapped(&unknown.to_string(), TERMINAL_WIDTH));
    }
    text.push_str(&real::summary(report));
    if let Some(kept) = report.kept {
        let _ = writeln!(text, "{} showed something new", counted(kept, "drill"));
    }
    if details {
        let _ = writeln!(text, "digest of all event logs: {:016x}", hunted.digest);
    }
    for reason in main_reasons(hunted) {
        let (drills, first) = (counted(reason.runs, "drill"), reason.first_seed);
        let words = format!(
            "  inconclusive: {drills}, the first in inconclusive-{first}.toml: {}",
            reason.words
        );
        let _ = writeln!(text, "{}", wrapped(&words, TERMINAL_WIDTH));
    }
    for tolerated in &report.tolerated {
        let _ = writeln!(
            text,
            "\n{}",
            wrapped(&tolerated.to_string(), TERMINAL_WIDTH)
        );
    }
    for problem in &report.still_broken {
        let words = format!("still broken: {problem}");
        let _ = writeln!(text, "\n{}", wrapped(&words, TERMINAL_WIDTH));
    }
    text
}

/// The most frequent reasons why runs proved nothing.
pub(super) fn main_reasons(hunted: &Hunted) -> impl Iterator<Item = &Reason> {
    let mut reasons: Vec<&Reason> = hunted.reasons.iter().collect();
    reasons.sort_by_key(|reason| Reverse(reason.runs));
    reasons.into_iter().take(3)
}

/// Alarms that are caused by bugs that the servers are known to have. `find` gives the path of a saved drill.
fn known_findings(report: &HuntReport, find: &dyn Fn(&str) -> Option<PathBuf>) -> String {
    let mut text = String::new();
    for (cause, seeds) in known_bugs(report) {
        let (drills, first) = (counted(seeds.len() as u64, "drill"), seeds[0]);
        let words = format!(
            "known: {} in {drills}, the first with seed {first}. {}",
            cause.name,
            cause.words.trim()
        );
        let _ = writeln!(text, "\n{}", wrapped(&words, TERMINAL_WIDTH));
        if let Some(file) = find(&known_file(&cause, first)) {
            let _ = writeln!(text, "  {}", repeat(&file, first, &report.server_arguments));
        }
    }
    text
}

/// Adds the known bugs and the coverage. If they do not fit on a screen, only the names of the bugs are left.
fn with_rest(page: String, report: &HuntReport, rest: &str, details: bool) -> String {
    const SCREEN_LINES: usize = 40;
    if details || page.lines().chain(rest.lines()).count() <= SCREEN_LINES {
        return page + rest;
    }
    let names: Vec<_> = known_bugs(report).into_keys().map(|bug| bug.name).collect();
    let known = if names.is_empty() {
        String::new()
    } else {
        format!("known: {}. ", names.join(", "))
    };
    format!(
        "{page}\n{}\n",
        wrapped(&(known + "--details prints more."), TERMINAL_WIDTH)
    )
}

fn unseen(report: &HuntReport, details: bool) -> String {
    const MOST_NAMED: usize = 4;
    if report.is_of_programs {
        return report
            .faults
            .as_ref()
            .map_or_else(String::new, |faults| format!("\n{faults}{}", report.pairs));
    }
    let coverage = &report.hunted.coverage;
    let (title, missing) = match report.servers {
        // Most other situations are decisions that a real server does not show.
        Some(_) => ("Faults that were not tried", coverage.missing_faults()),
        None => ("Situations that never occurred", coverage.missing()),
    };
    if missing.is_empty() {
        return String::new();
    }
    let text = if details || missing.len() <= MOST_NAMED + 1 {
        format!("{title}: {}.", missing.join(", "))
    } else {
        let (named, more) = (missing[..MOST_NAMED].join(", "), missing.len() - MOST_NAMED);
        format!(
            "{title}: {named}, and {more} more. A longer hunt covers more, and --details lists all."
        )
    };
    format!("\n{}\n", wrapped(&text, TERMINAL_WIDTH))
}

/// The combined results of several machines. `parts` are their folders, which contain the drills.
pub(crate) fn merged_page(report: &HuntReport, outcome: DrillOutcome, parts: &[PathBuf]) -> String {
    let hunted = &report.hunted;
    let mut page = summary(report, true);
    let find = |name: &str| {
        let mut files = parts.iter().map(|part| part.join(name));
        files.find(|file| file.exists())
    };
    page.push_str(&known_findings(report, &find));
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
        if let Some(file) = find(&file_name(group.alarm.kind, first)) {
            let seed = report.seed_of_drill(first);
            let _ = writeln!(page, "  {}", repeat(&file, seed, &report.server_arguments));
        }
    }
    for caveat in &report.caveats {
        let _ = writeln!(page, "\n{}", wrapped(caveat, TERMINAL_WIDTH));
    }
    page + &unseen(report, true) + &verdict(outcome)
}
