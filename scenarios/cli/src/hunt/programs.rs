//! `redrill hunt --client`: searches for the faults with which a program fails.

use std::cell::LazyCell;
use std::fmt::Write as _;
use std::path::Path;
use std::sync::Mutex;
use std::time::Instant;

use redrill::hunt::{
    self, AlarmKind, HuntReport, ProgramFailure, ProgramHunt, ProgramHunted, Shrunk,
};
use redrill_reports::summary::DrillOutcome;
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};

use super::search::{Search, progress};
use super::{
    HuntJson, early, file_name, how_to_accept, main_reasons, repeat, repeat_if_saved, save_report,
    verdict,
};
use crate::exit::OrExit;
use crate::{Exit, files, output};

pub(super) fn hunt(search: &Search<'_>, regressions: &[hunt::Regression]) -> Result<Exit, Exit> {
    let (arguments, began) = (search.arguments, Instant::now());
    let servers = arguments.servers.find_with(&arguments.client)?;
    let server_arguments = servers.arguments().to_vec();
    let client_hashes = servers.client_hashes();
    let drill = files::checked(ProgramHunt::read(
        arguments.drill.as_deref(),
        &arguments.set,
        servers,
    ))?;
    let (nodes, builds) = (drill.scenario().nodes_in_words(), drill.scenario().builds());
    let hunt = ProgramHunt::new(drill.jobs(crate::threads(arguments.jobs)));
    let _lock = search.take_folder()?;
    let found = search_and_shrink(search, &hunt, regressions, &server_arguments)?;
    let report = HuntReport {
        took_s: began.elapsed().as_secs_f64(),
        parts: search.shard.part(search.seeds(1)).into_iter().collect(),
        interrupted: search.is_stopped(),
        servers: builds,
        server_arguments,
        client_hashes,
        ..HuntReport::of_programs(&found)
    };

    let mut errors = Vec::from_iter(save_report(&report, &arguments.out).err());
    let mut regression_files = super::examples::regression_files();
    let mut page = found.page(&mut |failure, is_first| {
        let kept = hunt.keep(failure, &arguments.regressions);
        errors.extend(kept.err().map(|error| error.to_string()));
        let name = failure
            .number
            .map(|number| file_name(AlarmKind::Program, number));
        let mut file = arguments.out.clone();
        file.extend(name.or_else(|| regression_files.next()));
        let mut lines = vec![save(failure, &file, &report.server_arguments)];
        lines.extend(is_first.then(|| write_report(&hunt, failure, &file)));
        let lines = lines
            .into_iter()
            .filter_map(|line| line.map_err(|error| errors.push(error)).ok());
        lines.collect()
    });
    if found.failures.iter().any(ProgramFailure::needs_fault) {
        page += &how_to_accept(arguments);
    }
    page = format!("{}\n", page.trim_end());
    page += &basis(&report, &nodes);
    page += &inconclusive(&found, &report, &arguments.out, &mut errors);
    let outcome = match found.failures.first() {
        Some(_) => DrillOutcome::ExpectationMissed,
        None if found.passed() && !report.interrupted => DrillOutcome::Pass,
        None => DrillOutcome::Inconclusive,
    };
    let printed = HuntJson {
        outcome,
        found: Vec::new(),
        report: &report,
    }
    .print(arguments.format, &(page + &verdict(outcome)));
    errors.iter().for_each(|error| output::error(error));
    Ok(Exit::of(outcome).max(errors.first().map_or(printed, |_| Exit::Usage)))
}

fn search_and_shrink(
    search: &Search<'_>,
    hunt: &ProgramHunt,
    regressions: &[hunt::Regression],
    servers: &[String],
) -> Result<ProgramHunted, Exit> {
    let arguments = search.arguments;
    let progress = progress();
    // The regressions do not use up the time of the search.
    let began = LazyCell::new(Instant::now);
    // The drills of one shard cannot have all pairs.
    let covers_all = arguments.time.is_none() && search.shard.is_whole();
    let wants_more = |found: &ProgramHunted| {
        arguments.seeds.is_some()
            || began.elapsed() < arguments.time()
            || covers_all && found.lacks_pairs()
    };
    let keep = |failure: &ProgramFailure| {
        let Shrunk { alarm, case, .. } = &failure.shrunk;
        progress.suspend(|| match failure.number {
            Some(number) => {
                let file = arguments.out.join(file_name(AlarmKind::Program, number));
                early::keep(alarm, case, &file, servers);
            }
            None => early::print_regression(alarm),
        });
    };
    let numbers = search.shard.seeds(search.seeds(1));
    let found = hunt.search(
        &mut numbers.inspect(|_| progress.inc(1)),
        regressions,
        &|| search.is_stopped(),
        &wants_more,
        &keep,
    );
    progress.finish_and_clear();
    let mut found = found.or_exit(Exit::NothingRan)?;
    let budget = search.budget();
    for failure in &mut found.failures {
        let budget = budget.half();
        hunt.shrink(failure, &|| budget.is_spent());
    }
    Ok(found)
}

/// Writes the drill, and returns the line that repeats it.
fn save(failure: &ProgramFailure, file: &Path, servers: &[String]) -> Result<String, String> {
    let case = &failure.shrunk.case;
    files::write_text(file, &early::drill_text(&failure.shrunk.alarm, case))?;
    Ok(format!("repeat  {}\n", repeat(file, case.seed, servers)))
}

/// Runs the drill in `file` again, and returns the lines about its report.
fn write_report(
    hunt: &ProgramHunt,
    failure: &ProgramFailure,
    file: &Path,
) -> Result<String, String> {
    let case = &failure.shrunk.case;
    let folder = file.with_extension("");
    let drill = hunt.drill_of(case, file).map_err(|it| it.to_string())?;
    let written = Mutex::new(Ok(()));
    let runs = drill.run_again(&[case.seed], |run| {
        if let Ok(mut written) = written.lock() {
            *written = files::write_run(run, &folder);
        }
    });
    let runs = runs.map_err(|it| it.to_string())?;
    written.into_inner().unwrap_or(Ok(()))?;
    let mut lines = format!("report  {}\n", folder.join("report.html").display());
    if runs.iter().all(|run| hunt.failures(case, run).is_empty()) {
        let doubt = "The drill passed when it ran again, so the program depends on something outside of the simulation, such \
                     as files.";
        let _ = writeln!(lines, "{}", wrapped(doubt, TERMINAL_WIDTH));
    }
    Ok(lines)
}

fn basis(report: &HuntReport, nodes: &str) -> String {
    let drills = counted(report.hunted.runs, "drill");
    let interrupted = if report.interrupted {
        ", until the interrupt"
    } else {
        ""
    };
    let line = format!("{drills} on {nodes} in {:.0} s{interrupted}", report.took_s);
    format!("\n{}\n", wrapped(&line, TERMINAL_WIDTH))
}

/// Writes a drill for each of the main reasons why runs proved nothing, and returns their lines.
fn inconclusive(
    found: &ProgramHunted,
    report: &HuntReport,
    out: &Path,
    errors: &mut Vec<String>,
) -> String {
    let mut lines = String::new();
    for reason in main_reasons(&found.hunted) {
        let words = format!(
            "  {} inconclusive: {}",
            counted(reason.runs, "drill"),
            reason.words
        );
        let _ = writeln!(lines, "{}", wrapped(&words, TERMINAL_WIDTH));
        if let Some(case) = found.inconclusive.get(&reason.first_seed) {
            let file = out.join(format!("inconclusive-{}.toml", reason.first_seed));
            errors.extend(files::write_text(&file, &case.text()).err());
            if let Some(command) = repeat_if_saved(&file, case.seed, &report.server_arguments) {
                let _ = writeln!(lines, "  {command}");
            }
        }
    }
    lines
}
