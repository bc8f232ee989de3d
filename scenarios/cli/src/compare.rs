//! `redrill compare`: compares two results measure by measure.

use std::path::{Path, PathBuf};

use redrill_reports::rehearsal::{self, Rehearsal};
use redrill_reports::sweep::compare::{Comparison, Results, render};

use super::{Exit, Format, output, saved};
use crate::exit::OrExit;

/// Compare two results: two sweeps, two rehearsals, or two outputs of run --format json.
///
/// Runs of the same drill are compared in pairs with the same configuration and seed, because they
/// met the same faults. All others are compared without pairs. The output says which method was
/// used, what differs, and how certain that is.
#[derive(Debug, clap::Args)]
pub(crate) struct CompareArguments {
    /// The baseline.
    #[arg(value_name = "A.json")]
    first: PathBuf,
    /// The result to compare with the baseline.
    #[arg(value_name = "B.json")]
    second: PathBuf,
    /// The format of the results on standard output. ndjson prints one line per configuration.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
}

pub(crate) fn compare(arguments: &CompareArguments) -> Result<Exit, Exit> {
    match [&arguments.first, &arguments.second].map(|it| rehearsal(it)) {
        [None, None] => {}
        [Some(Ok(first)), Some(Ok(second))] => {
            let comparison = rehearsal::compare::Comparison::of(&first, &second);
            return Ok(output::print_as(arguments.format, &comparison, || {
                comparison.text()
            }));
        }
        [Some(Err(error)), _] | [_, Some(Err(error))] => {
            return Err(Exit::InvalidDrill.because(error));
        }
        _ => {
            let error =
                "only one of the two is a rehearsal, and it can be compared only with another one";
            return Err(Exit::Usage.because(error));
        }
    }
    let [first, second] =
        [&arguments.first, &arguments.second].map(|it| read(it).or_exit(Exit::InvalidDrill));
    let comparison = Comparison::of(&first?, &second?).or_exit(Exit::Usage)?;
    Ok(output::print_result(
        printed(arguments, &comparison),
        Exit::Usage,
    ))
}

/// `None` if the path is not that of a rehearsal.
fn rehearsal(path: &Path) -> Option<Result<Rehearsal, String>> {
    /// Only the JSON of a rehearsal has both.
    #[derive(serde::Deserialize)]
    struct Marks {
        #[serde(rename = "cluster")]
        _cluster: String,
        #[serde(rename = "failures")]
        _failures: serde::de::IgnoredAny,
    }
    let path = saved::find(path, &["rehearsal.json"]).ok()?;
    let text = saved::text(&path).ok()?;
    serde_json::from_str::<Marks>(&text).ok()?;
    Some(Rehearsal::read(&text).map_err(|error| format!("cannot read {}: {error}", path.display())))
}

fn read(path: &Path) -> Result<Results, String> {
    let path = saved::find(path, &["sweep.json", "summary.json"])?;
    let results = Results::read(&saved::text(&path)?);
    results.map_err(|error| format!("cannot read {}: {error}", path.display()))
}

fn printed(
    arguments: &CompareArguments,
    comparison: &Comparison,
) -> Result<String, serde_json::Error> {
    let (first, second) = (arguments.first.display(), arguments.second.display());
    let text = || {
        format!(
            "first   {first}\nsecond  {second}\n\n{}",
            render(comparison)
        )
    };
    let lines = || output::json_lines(&comparison.configurations);
    output::formatted(arguments.format, comparison, lines, text)
}
