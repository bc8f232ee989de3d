//! `redrill merge`: puts the parts of a sweep, a search, a tuning or a hunt together.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use redrill::hunt::HuntReport;
use redrill_reports::charts::Charted;
use redrill_reports::saved as results;
use redrill_reports::search::{Breaks, SearchData, Trials};
use redrill_reports::summary::{DrillOutcome, command_line};
use redrill_reports::sweep::{MergeError, Sweep, SweepData};
use redrill_reports::tuning::{Tuning, TuningData};

use super::trials::{self, SEARCH_FILE, TUNING_FILE, View};
use super::{Exit, Format, files, hunt, one_result, output, saved};
use crate::exit::OrExit;

/// Combine the parts of a sweep, a tuning or a hunt that several machines have run.
///
/// The order does not matter, and the results are the same as those of one machine. If a part is missing, the
/// exit code is 103.
#[derive(Debug, clap::Args)]
pub(crate) struct MergeArguments {
    /// The folders of the parts.
    #[arg(required = true, value_name = "DIR")]
    parts: Vec<PathBuf>,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Print all tables of a sweep, not only the advice.
    #[arg(long)]
    details: bool,
    /// The folder for the combined results.
    #[arg(long, short, value_name = "DIR")]
    out: PathBuf,
}

/// The result of a part, in its folder.
enum Part {
    Sweep(Box<SweepData>),
    Search(Box<SearchData>),
    Tuning(Box<TuningData>),
    Hunt(Box<HuntReport>),
}

pub(crate) fn merge(arguments: &MergeArguments) -> Result<Exit, Exit> {
    let (mut sweeps, mut searches, mut tunings, mut hunts) = (vec![], vec![], vec![], vec![]);
    for folder in &arguments.parts {
        match read(folder).or_exit(Exit::InvalidDrill)? {
            Part::Sweep(data) => sweeps.push(*data),
            Part::Search(data) => searches.push(*data),
            Part::Tuning(data) => tunings.push(*data),
            Part::Hunt(report) => hunts.push(*report),
        }
    }
    let count = arguments.parts.len();
    if sweeps.len() == count {
        merge_sweeps(arguments, sweeps)
    } else if searches.len() == count {
        let found = Breaks::new(merged(searches, |part| &mut part.trials)?);
        Ok(report(
            arguments,
            Charted::Search(&found),
            &found.data.trials,
        ))
    } else if tunings.len() == count {
        let tuned = Tuning::new(merged(tunings, |part| &mut part.trials)?);
        Ok(report(
            arguments,
            Charted::Tuning(&tuned),
            &tuned.data.trials,
        ))
    } else if hunts.len() == count {
        merge_hunts(arguments, hunts)
    } else {
        Err(Exit::Usage.because(
            "these are parts of different commands, such as a sweep and a hunt; merge only one kind at a time",
        ))
    }
}

fn read(folder: &Path) -> Result<Part, String> {
    let path = saved::find(
        folder,
        &["sweep.json", "hunt.json", SEARCH_FILE, TUNING_FILE],
    )?;
    // The merged result can name the drills in it.
    one_result::add_input(folder);
    let text = saved::text(&path)?;
    let part = results::json(&text).and_then(|json| match json["kind"].as_str() {
        Some(SearchData::KIND) => results::search(json).map(|data| Part::Search(Box::new(data))),
        Some(TuningData::KIND) => results::tuning(json).map(|data| Part::Tuning(Box::new(data))),
        _ if json.get("hunted").is_some() => {
            HuntReport::read(json).map(|report| Part::Hunt(Box::new(report)))
        }
        _ => results::sweep(json).map(|data| Part::Sweep(Box::new(data))),
    });
    part.map_err(|error| format!("cannot read {}: {error}", path.display()))
}

/// Joins the runs of searches or tunings, which must agree in all else.
fn merged<T: PartialEq>(mut parts: Vec<T>, trials: fn(&mut T) -> &mut Trials) -> Result<T, Exit> {
    let runs = parts
        .iter_mut()
        .map(|part| std::mem::take(trials(part)))
        .collect();
    if let Some(index) = parts.iter().position(|part| *part != parts[0]) {
        return Err(Exit::Usage.because(MergeError::OtherSweep(index + 1)));
    }
    let runs = Trials::merged(runs).or_exit(Exit::Usage)?;
    let mut whole = parts.swap_remove(0);
    *trials(&mut whole) = runs;
    Ok(whole)
}

fn report(arguments: &MergeArguments, result: Charted<'_>, runs: &Trials) -> Exit {
    let _lock = files::lock_folder(&arguments.out);
    let view = View {
        folder: &arguments.out,
        format: arguments.format,
        details: arguments.details,
        command: command(arguments),
        tuner: None,
    };
    trials::report(result, &view).max(end(Ok(()), runs.missing_parts()))
}

fn merge_sweeps(arguments: &MergeArguments, parts: Vec<SweepData>) -> Result<Exit, Exit> {
    let data = SweepData::merged(parts).or_exit(Exit::Usage)?;
    let sweep = Sweep::new(data);
    let folder = &arguments.out;
    let _lock = files::lock_folder(folder);
    one_result::begin(folder);
    let written = files::write_sweep(&sweep, folder)
        .and_then(|()| files::write_charts(&sweep, &[], &command(arguments), folder));
    let saved_in = written.is_ok().then_some(folder.as_path());
    let exit = super::sweep::print(arguments.format, arguments.details, &sweep, saved_in);
    Ok(exit.max(end(written, sweep.data.missing_parts())))
}

fn merge_hunts(arguments: &MergeArguments, parts: Vec<HuntReport>) -> Result<Exit, Exit> {
    if !parts.windows(2).all(|it| it[0].has_same_servers(&it[1])) {
        return Err(Exit::Usage.because(
            "these parts searched in different servers or programs; merge only those of one build, and of one release of redrill",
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
    let page = hunt::merged_page(&whole, outcome, &arguments.parts);
    let printed = hunt::HuntJson {
        outcome,
        found: Vec::new(),
        report: &whole,
    }
    .print(arguments.format, &page);
    let _lock = files::lock_folder(&arguments.out);
    one_result::begin(&arguments.out);
    Ok(Exit::of(outcome)
        .max(printed)
        .max(end(hunt::save_report(&whole, &arguments.out), missing)))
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
