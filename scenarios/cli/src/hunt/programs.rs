//! `redrill hunt --client`: searches for the faults with which a program fails.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Instant;

use redrill::hunt::{self, AlarmKind, HuntReport, ProgramFailure, ProgramHunt, ProgramHunted};
use redrill::reports::summary::DrillOutcome;
use redrill::reports::text::{TERMINAL_WIDTH, counted, wrapped};

use super::search::{Search, progress};
use super::{file_name, main_reasons, repeat, save_report};
use crate::exit::OrExit;
use crate::{Exit, files, output};

pub(super) fn hunt(search: &Search<'_>, regressions: &[hunt::Regression]) -> Result<Exit, Exit> {
    let (arguments, began) = (search.arguments, Instant::now());
    let servers = arguments.servers.find_with(&arguments.client)?;
    let server_arguments = servers.arguments().to_vec();
    let drill = files::checked(ProgramHunt::read(
        arguments.drill.as_deref(),
        &arguments.set,
        servers,
    ))?;
    let (nodes, builds) = (drill.scenario().nodes_in_words(), drill.scenario().builds());
    let hunt = ProgramHunt::new(drill.jobs(crate::threads(arguments.jobs)));
    let progress = progress();
    let has_time = |_: &u64| arguments.seeds.is_some() || began.elapsed() < arguments.time.0;
    let numbers = search.shard.seeds(search.seeds(1)).take_while(has_time);
    let is_stopped = || search.stop.load(Ordering::Relaxed);
    let found = hunt.search(
        &mut numbers.inspect(|_| progress.inc(1)),
        regressions,
        &is_stopped,
    );
    progress.finish_and_clear();
    let found = found.or_exit(Exit::NothingRan)?;
    let report = HuntReport {
        took_s: began.elapsed().as_secs_f64(),
        parts: search.shard.part(search.seeds(1)).into_iter().collect(),
        interrupted: is_stopped(),
        servers: builds,
        server_arguments,
        ..HuntReport::of_programs(&found)
    };
    let _lock = files::lock_folder(&arguments.out);
    let mut page = found.to_string();
    let mut errors = Vec::from_iter(save_report(&report, &arguments.out).err());
    if let Some(failure) = &found.failure {
        errors.extend(
            hunt.keep(failure, &arguments.regressions)
                .err()
                .map(|it| it.to_string()),
        );
        match save(&hunt, failure, &arguments.out, &report.server_arguments) {
            Ok(lines) => page += &lines,
            Err(error) => errors.push(error),
        }
    }
    page += &basis(&report, &nodes);
    page += &inconclusive(&found, &report, &arguments.out, &mut errors);
    output::result(&page);
    errors.iter().for_each(|error| output::error(error));
    let exit = Exit::of(match found.failure {
        Some(_) => DrillOutcome::ExpectationMissed,
        None if found.passed() && !report.interrupted => DrillOutcome::Pass,
        None => DrillOutcome::Inconclusive,
    });
    Ok(exit.max(errors.first().map_or(Exit::Pass, |_| Exit::Usage)))
}

/// Writes the drill, and runs it again for its report. Returns the lines that name them.
fn save(
    hunt: &ProgramHunt,
    failure: &ProgramFailure,
    out: &Path,
    servers: &[String],
) -> Result<String, String> {
    let (case, words) = (&failure.shrunk.case, &failure.shrunk.alarm.words);
    let name = failure.number.map(|it| file_name(AlarmKind::Program, it));
    let file = out.join(name.as_deref().unwrap_or("regression.toml"));
    let (folder, head) = (
        file.with_extension(""),
        wrapped(words, 98).replace('\n', "\n# "),
    );
    files::write_text(
        &file,
        &format!(
            "# {head}\n# It needs --seed {}.\n\n{}",
            case.seed,
            case.text()
        ),
    )?;
    let drill = hunt.drill_of(case, &file).map_err(|it| it.to_string())?;
    let written = Mutex::new(Ok(()));
    let runs = drill.run_again(&[case.seed], |run| {
        if let Ok(mut written) = written.lock() {
            *written = files::write_run(run, &folder);
        }
    });
    let runs = runs.map_err(|it| it.to_string())?;
    written.into_inner().unwrap_or(Ok(()))?;
    let mut lines = format!(
        "\nrepeat  {}\nreport  {}\n",
        repeat(&file, case.seed, servers),
        folder.join("report.html").display()
    );
    if runs.iter().all(|it| it.client_errors.is_empty()) {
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
            let _ = writeln!(
                lines,
                "  {}",
                repeat(&file, case.seed, &report.server_arguments)
            );
        }
    }
    lines
}
