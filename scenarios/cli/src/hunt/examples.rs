//! The random drills that a hunt saves as they are, so that each line of its result can be repeated.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use redrill::hunt::{Case, Excuse, Group, Hunt, HuntReport, Known, Servers};

use super::page::main_reasons;
use super::repeat;
use crate::files;

pub(super) struct Example {
    pub(super) path: PathBuf,
    /// It runs the file.
    pub(super) command: String,
    case: Case,
}

impl Example {
    fn new(case: Case, path: PathBuf, report: &HuntReport) -> Self {
        let command = repeat(&path, case.seed, &report.server_arguments);
        Self {
            path,
            command,
            case,
        }
    }

    pub(super) fn save(&self) -> Result<(), String> {
        let text = format!("# {}\n\n{}", self.command, self.case.text());
        files::write_text(&self.path, &text)
    }
}

/// All files of a hunt but those of its new problems.
pub(super) fn all(hunt: &Hunt, report: &HuntReport, folder: &Path) -> Vec<Example> {
    let inconclusive =
        main_reasons(&report.hunted).map(|reason| ("inconclusive", reason.first_seed));
    let tolerated = report.tolerated.iter().filter(|_| hunt.real().is_some());
    let compared = tolerated.flat_map(|tolerated| {
        let name = match tolerated.why {
            Excuse::Baseline => Some("shared"),
            Excuse::Undecided => Some("undecided"),
            Excuse::Accepted(_) | Excuse::Known(_) => None,
        };
        (tolerated.seeds.iter()).filter_map(move |seed| Some((name?, *seed)))
    });
    let random = inconclusive.chain(compared).map(|(name, seed)| {
        let path = folder.join(format!("{name}-{seed}.toml"));
        Example::new(hunt.case(seed), path, report)
    });
    let released = hunt.unguided().in_servers(Servers::Released);
    let known = known_bugs(report).into_iter().map(|(known, seeds)| {
        let seed = seeds[0];
        let shows_it = |group: &Group| {
            group.cause.as_deref() == Some(known.name) && group.seeds.contains(&seed)
        };
        let is_of_main_search = report.hunted.groups.iter().any(shows_it);
        let source = if is_of_main_search { hunt } else { &released };
        Example::new(
            source.case(seed),
            folder.join(known_file(&known, seed)),
            report,
        )
    });
    random
        .chain(known)
        .chain(still_broken(report, folder))
        .collect()
}

/// The drills of the regressions that still fail.
pub(super) fn still_broken(report: &HuntReport, folder: &Path) -> impl Iterator<Item = Example> {
    let failures = report.failed_regressions.iter();
    let old = failures.filter(|failure| !failure.is_new);
    old.zip(regression_files())
        .map(move |(failure, name)| Example::new(failure.case.clone(), folder.join(name), report))
}

pub(super) fn regression_files() -> impl Iterator<Item = String> {
    (1..).map(|number| format!("regression-{number}.toml"))
}

/// The seeds of the drills in which each has shown: at least one, and ascending.
pub(super) fn known_bugs(report: &HuntReport) -> BTreeMap<Known, Vec<u64>> {
    let mut bugs: BTreeMap<Known, Vec<u64>> = BTreeMap::new();
    let groups = report.hunted.groups.iter().chain(&report.released.groups);
    for group in groups.filter(|group| !group.seeds.is_empty()) {
        if let Some(cause) = group.cause.as_deref().and_then(Known::named) {
            let seeds = bugs.entry(cause).or_default();
            seeds.extend(&group.seeds);
            seeds.sort_unstable();
            seeds.dedup();
        }
    }
    bugs
}

/// The name of the file with the first drill of a known bug.
pub(super) fn known_file(known: &Known, seed: u64) -> String {
    format!("known-{}-{seed}.toml", known.name)
}
