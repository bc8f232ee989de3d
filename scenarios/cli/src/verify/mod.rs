//! `redrill verify`: compares the built-in nodes with real servers in the same simulation.

mod random;
mod text;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use redrill::{Drill, RealServers};
use redrill_operate::verify::Comparison;
use redrill_reports::summary::DrillOutcome;

use crate::completions::DrillPath;
use crate::servers::ServerArguments;
use crate::sweep::Seeds;
use crate::{Exit, Format, files, hunt, interrupt, output};

const SEEDS: u64 = 20;

/// Check that the built-in nodes behave as your real server does.
///
/// Runs a drill with the same seeds on both kinds of node, and compares the phases of failovers and the outcomes. Without
/// a drill, it uses random drills, and shrinks those that differ. The exit code is 100 if they differ.
#[derive(Debug, clap::Args)]
#[command(mut_arg("server", |it| it.required(true)))]
pub(crate) struct VerifyArguments {
    /// The drill: a file, or a name from `redrill drills`.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drill: Option<PathBuf>,
    #[command(flatten)]
    servers: ServerArguments,
    /// The seeds of the drill; 20 by default. Without a drill, each seed is one random drill.
    #[arg(long, value_name = "N|A..B", conflicts_with = "time")]
    seeds: Option<Seeds>,
    /// Compare random drills for this long, for example 60s or 2h.
    #[arg(
        long = "for",
        value_name = "TIME",
        default_value = "60s",
        conflicts_with = "drill"
    )]
    time: hunt::Time,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE", requires = "drill")]
    set: Vec<String>,
    /// The folder for the random drills that differ.
    #[arg(
        long,
        short,
        default_value = "redrill-verify",
        value_name = "DIR",
        conflicts_with = "drill"
    )]
    out: PathBuf,
    /// The format of the results on standard output. ndjson prints the same object as json, on one line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

pub(crate) fn verify(arguments: &VerifyArguments) -> Exit {
    let servers = match arguments.servers.find() {
        Ok(servers) => servers,
        Err(exit) => return exit,
    };
    let stop = interrupt::flag();
    match &arguments.drill {
        Some(drill) => verify_drill(arguments, drill, servers, &stop),
        None => random::verify(arguments, servers, &stop),
    }
}

fn verify_drill(
    arguments: &VerifyArguments,
    drill: &Path,
    servers: RealServers,
    stop: &AtomicBool,
) -> Exit {
    let drill = match files::checked(Drill::from_file_on(drill, &arguments.set, servers)) {
        Ok(drill) => drill,
        Err(exit) => return exit,
    };
    let seeds = arguments.seeds.clone().map_or(0..SEEDS, |it| it.0);
    let comparison = match Comparison::of(&drill, seeds, crate::threads(arguments.jobs), stop) {
        Ok(comparison) => comparison,
        Err(error) => return Exit::NothingRan.because(error),
    };
    if comparison.interrupted {
        output::message("interrupted: these are the results of the runs that had finished");
    }
    let page = || text::verdict(&comparison) + &text::tables(&comparison);
    let differs = !comparison.differences().is_empty();
    let printed = output::print_as(arguments.format, &comparison, page);
    let outcome = DrillOutcome::of_comparison(differs, comparison.is_conclusive());
    Exit::of(outcome).max(printed)
}
