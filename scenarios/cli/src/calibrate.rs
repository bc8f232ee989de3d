//! `redrill calibrate`: compares the simulation with measurements on real servers.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::Ordering;

use redrill::internal::calibration::compare_on;
use redrill_reports::calibration::terminal;
use redrill_reports::summary::DrillOutcome;

use super::{Exit, Format, files, interrupt, output};
use crate::exit::OrExit;
use crate::servers::ServerArguments;
use crate::sweep::Seeds;

/// Compare the simulation with failovers measured on real servers.
///
/// Each measured experiment is repeated as a drill with many seeds. The output lists measured and
/// simulated values of each phase of the failover. The exit code is 100 if a value is outside of
/// the measured range.
#[derive(Debug, clap::Args)]
pub(crate) struct CalibrateArguments {
    /// Measured trials, one JSON object per line.
    #[arg(required = true, value_name = "MEASURED.jsonl")]
    measured: Vec<PathBuf>,
    #[command(flatten)]
    servers: ServerArguments,
    /// The number of simulated trials per experiment, or a range of seeds.
    #[arg(long, default_value = "200", value_name = "N|A..B")]
    seeds: Seeds,
    /// The folder for tables, charts and values. Without it no files are written.
    #[arg(long, short, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

pub(crate) fn calibrate(arguments: &CalibrateArguments) -> Result<Exit, Exit> {
    let cells = files::measured(&arguments.measured).or_exit(Exit::InvalidDrill)?;
    if cells.is_empty() {
        return Err(Exit::NothingRan.because("these files contain no measured trials"));
    }
    let servers = arguments.servers.find()?;
    let jobs = super::threads(arguments.jobs);
    let mut comparisons = Vec::new();
    let (mut all_ran, mut is_interrupted) = (true, false);
    let say = if arguments.format == Format::Human {
        output::result
    } else {
        output::message
    };
    let stop = interrupt::flag();
    for cell in &cells {
        if stop.load(Ordering::Relaxed) {
            (all_ran, is_interrupted) = (false, true);
            break;
        }
        match compare_on(cell, arguments.seeds.0.clone(), jobs, &servers) {
            Ok(comparison) => {
                say(&(terminal::cell(&comparison) + "\n"));
                comparisons.push(comparison);
            }
            Err(error) => {
                output::error(&error.to_string());
                all_ran = false;
            }
        }
    }
    if !comparisons.is_empty() {
        say(&terminal::overview(&comparisons));
    }
    if is_interrupted {
        say("interrupted: the other experiments were not compared\n");
    }
    let printed = output::print_as(arguments.format, &comparisons, String::new);
    let _lock = arguments.out.as_deref().and_then(files::lock_folder);
    if let Some(folder) = &arguments.out {
        crate::one_result::begin(folder);
        files::write_calibration(&comparisons, folder).or_exit(Exit::Usage)?;
    }
    let differs = all_ran && comparisons.iter().any(|it| !it.outside().is_empty());
    Ok(Exit::of(DrillOutcome::of_comparison(differs, all_ran)).max(printed))
}
