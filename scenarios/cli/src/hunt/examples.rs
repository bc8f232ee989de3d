//! The random drills that a hunt saves as they are, so that each line of its result can be repeated.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use redrill::hunt::{Case, Excuse, Hunt, HuntReport, Known, Servers};

use super::page::main_reasons;
use super::repeat;
use crate::files;

pub(super) struct Example {
    path: PathBuf,
    /// It runs the file.
    pub(super) command: String,
    case: Case,
}

/// The drills in which a known bug has shown.
#[derive(Default)]
pub(super) struct Sightings {
    /// Ascending.
    pub(super) seeds: Vec<u64>,
    /// Whether the first one is of the search in released versions. Otherwise it is of the main search.
    is_of_released: bool,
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
    let known = known_bugs(report).into_iter().map(|(known, sightings)| {
        let source = if sightings.is_of_released {
            &released
        } else {
            hunt
        };
        let seed = sightings.seeds[0];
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
    old.zip(1..).map(move |(failure, number)| {
        let path = folder.join(format!("regression-{number}.toml"));
        Example::new(failure.case.clone(), path, report)
    })
}

/// Each has at least one seed.
pub(super) fn known_bugs(report: &HuntReport) -> BTreeMap<Known, Sightings> {
    let mut bugs: BTreeMap<Known, Sightings> = BTreeMap::new();
    for (hunted, is_released) in [(&report.hunted, false), (&report.released, true)] {
        for group in &hunted.groups {
            let cause = group.cause.as_deref().and_then(Known::named);
            let Some((cause, first)) = cause.zip(group.seeds.first()) else {
                continue;
            };
            let sightings = bugs.entry(cause).or_default();
            if sightings
                .seeds
                .first()
                .is_none_or(|earlier| first < earlier)
            {
                sightings.is_of_released = is_released;
            }
            sightings.seeds.extend(&group.seeds);
            sightings.seeds.sort_unstable();
            sightings.seeds.dedup();
        }
    }
    bugs
}

/// The name of the file with the first drill of a known bug.
pub(super) fn known_file(known: &Known, seed: u64) -> String {
    format!("known-{}-{seed}.toml", known.name)
}
