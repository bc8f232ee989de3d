//! `redrill merge`: puts the parts of a sweep or a hunt together.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use redrill::hunt::HuntReport;
use redrill::reports::saved as results;
use redrill::reports::summary::{DrillOutcome, command_line};
use redrill::reports::sweep::{Sweep, SweepData};

use super::{Exit, files, hunt, output, saved};
use crate::exit::OrExit;

/// Combine the parts of a sweep or a hunt that several machines have run.
///
/// The order does not matter, and the results are the same as those of one machine. If a part is missing, the
/// exit code is 103.
#[derive(Debug, clap::Args)]
pub(crate) struct MergeArguments {
    /// The folders of the parts.
    #[arg(required = true, value_name = "DIR")]
    parts: Vec<PathBuf>,
    /// Print all tables of a sweep, not only the advice.
    #[arg(long)]
    details: bool,
    /// The folder for the combined results.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

/// The result of a part, in its folder.
enum Part {
    Sweep(Box<SweepData>),
    Hunt(Box<HuntReport>),
}

pub(crate) fn merge(arguments: &MergeArguments) -> Result<Exit, Exit> {
    let mut sweeps = Vec::new();
    let mut hunts = Vec::new();
    for folder in &arguments.parts {
        match read(folder).or_exit(Exit::InvalidDrill)? {
            Part::Sweep(data) => sweeps.push(*data),
            Part::Hunt(report) => hunts.push(*report),
        }
    }
    match (sweeps.is_empty(), hunts.is_empty()) {
        (false, true) => merge_sweeps(arguments, sweeps),
        (true, false) => merge_hunts(arguments, hunts),
        _ => Err(Exit::Usage
            .because("these are parts of a sweep and of a hunt; merge only one kind at a time")),
    }
}

fn read(folder: &Path) -> Result<Part, String> {
    let path = saved::find(folder, &["sweep.json", "hunt.json"])?;
    let text = saved::text(&path)?;
    let part = results::json(&text).and_then(|json| match json.get("hunted") {
        Some(_) => HuntReport::read(json).map(|report| Part::Hunt(Box::new(report))),
        None => results::sweep(json).map(|data| Part::Sweep(Box::new(data))),
    });
    part.map_err(|error| format!("cannot read {}: {error}", path.display()))
}

fn merge_sweeps(arguments: &MergeArguments, parts: Vec<SweepData>) -> Result<Exit, Exit> {
    let data = SweepData::merged(parts).or_exit(Exit::Usage)?;
    let sweep = Sweep::new(data);
    let folder = &arguments.out;
    let _lock = files::lock_folder(folder);
    let written = files::write_sweep(&sweep, folder)
        .and_then(|()| files::write_charts(&sweep, &[], &command(arguments), folder));
    super::sweep::print_tables(&sweep, arguments.details, Some(folder));
    Ok(Exit::of(sweep.outcome()).max(end(written, sweep.data.missing_parts())))
}

fn merge_hunts(arguments: &MergeArguments, parts: Vec<HuntReport>) -> Result<Exit, Exit> {
    if !parts.windows(2).all(|it| it[0].has_same_servers(&it[1])) {
        return Err(Exit::Usage.because(
            "these parts searched in different servers or programs; merge only those of one build",
        ));
    }
    let mut whole = HuntReport::default();
    let mut digests = BTreeSet::new();
    for (part, folder) in parts.into_iter().zip(&arguments.parts) {
        let folder = folder.display();
        let is_known = part.parts.iter().any(|it| whole.parts.contains(it));
        if is_known || part.hunted.runs > 0 && !digests.insert(part.hunted.digest) {
            return Err(Exit::Usage.because(format!(
                "{folder} contains runs that another part contains too"
            )));
        }
        if part.interrupted {
            output::message(&format!("{folder} was interrupted"));
        }
        whole.merge(part);
    }
    let missing = whole.missing_parts();
    if missing.is_none() {
        whole.parts.clear();
    }
    let has_news = whole.hunted.has_news() || whole.released.has_news();
    let mut outcome = hunt::outcome(&whole, has_news);
    if outcome == DrillOutcome::Pass && missing.is_some() {
        outcome = DrillOutcome::Inconclusive;
    }
    output::result(&hunt::merged_page(&whole, outcome, &arguments.parts));
    let _lock = files::lock_folder(&arguments.out);
    Ok(Exit::of(outcome).max(end(hunt::save_report(&whole, &arguments.out), missing)))
}

/// Reports the problems of the merge itself.
fn end(written: Result<(), String>, missing: Option<String>) -> Exit {
    let written = output::print_result(written.map(|()| String::new()), Exit::Usage);
    let Some(missing) = missing else {
        return written;
    };
    output::error(&format!("{missing}, so the results are incomplete"));
    Exit::of(DrillOutcome::Inconclusive)
}

/// The command that reproduces the merged result.
fn command(arguments: &MergeArguments) -> String {
    let text = |path: &PathBuf| path.display().to_string();
    let mut words = vec!["redrill".to_owned(), "merge".into()];
    words.extend(arguments.parts.iter().map(text));
    words.extend(["--out".to_owned(), text(&arguments.out)]);
    command_line(&words)
}
