//! Reads and writes the files of the commands.

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use crate::input_warnings;
use clap::builder::{PathBufValueParser, TypedValueParser};
use redrill::{Drill, FinishedRun};
use redrill_node::ServerVersion;
use redrill_reports::calibration::measured::{self, Cell};
use redrill_reports::calibration::{Comparison, picture, table};
use redrill_reports::charts::{self, Chart, ReferencePoint};
use redrill_reports::html::RunsReport;
use redrill_reports::summary::Summary;
use redrill_reports::sweep::{self, Sweep};
use redrill_reports::theme::Theme;
use redrill_reports::{html, terminal, timeline};
use redrill_sim::limits::TEXT_MB;
use redrill_sim::scenario::{Step, StepAction, Trigger};
use redrill_sim::trace::{Event, Trace};
use redrill_sim::trace_io;
use tempfile::NamedTempFile;

use super::output::Styled;
use super::{Exit, changes, one_result, output, own_files};

/// Reads a drill file with the overrides of `--engine` and `--set`, and prints its errors and warnings.
///
/// # Errors
/// The exit code if the drill is invalid.
pub(crate) fn read_drill(
    path: &Path,
    engine: Option<ServerVersion>,
    set: &[String],
) -> Result<Drill, Exit> {
    checked(Drill::from_file_with(path, &changes(None, engine, set)))
}

/// Prints the errors or the warnings of a drill that was read. Its runs search for repairs.
pub(crate) fn checked(read: Result<Drill, redrill::InvalidDrill>) -> Result<Drill, Exit> {
    let drill = read?.with_repairs(redrill_operate::add_repair);
    input_warnings::of_drill(drill.warnings(), &drill.assumptions());
    Ok(drill)
}

/// Warns if nothing can fail in a drill: it probably lacks its steps.
pub(crate) fn warn_without_fault(drill: &Drill) {
    let scenario = drill.scenario();
    let only_prepares = |step: &Step| {
        step.trigger == Trigger::Before && !matches!(step.action, StepAction::Crash { .. })
    };
    if scenario.steps.iter().all(only_prepares) && scenario.weather.is_calm() && !scenario.has_exam
    {
        input_warnings::give(
            "warning",
            "nothing fails in this drill, because it has no [[step]] and no [weather]. \
             Add a step such as at = \"10s\", crash = \"m1\", or see `redrill drills`",
        );
    }
}

/// Writes the event log, the timelines and the report of a run into a folder. Creates the folder.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_run(run: &FinishedRun<'_>, folder: &Path) -> Result<(), String> {
    create_folder(folder)?;
    let Some(trace) = run.trace else {
        return Ok(());
    };
    write_log(trace, folder)?;
    write_outputs(trace, &folder.join("logs"))?;
    let options = timeline::Options::default();
    let svg = timeline::svg(trace, &options).map_err(|error| error.to_string())?;
    write(&folder.join("timeline.svg"), svg.as_bytes())?;
    let png = timeline::png(trace, &options).map_err(|error| error.to_string())?;
    write(&folder.join("timeline.png"), &png)?;
    match run.report_with(&input_warnings::all(), None) {
        Some(report) => write(&folder.join("report.html"), report.as_bytes()),
        None => Ok(()),
    }
}

/// Writes the log of each real server, and the output of each client's process.
fn write_outputs(trace: &Trace, folder: &Path) -> Result<(), String> {
    let (nodes, clients) = (&trace.header.nodes, &trace.header.clients);
    let mut outputs: BTreeMap<&str, String> = BTreeMap::new();
    for record in &trace.records {
        let (name, line) = if let Event::Logged { node, line } = &record.event {
            (nodes.get(usize::from(*node)).map(|it| &it.name), line)
        } else if let Event::Printed { client, line } = &record.event {
            (clients.get(usize::from(*client)).map(|it| &it.name), line)
        } else {
            continue;
        };
        outputs
            .entry(name.map_or("unknown", |it| it))
            .or_default()
            .extend([line, "\n"]);
    }
    for (name, output) in outputs {
        let file = folder.join(redrill::internal::file_name(name) + ".log");
        write_text(&file, &output)?;
    }
    Ok(())
}

/// Writes the event log.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_log(trace: &Trace, folder: &Path) -> Result<(), String> {
    let log = folder.join("events.ndjson");
    write_own(&log, &|file| trace_io::write(trace, BufWriter::new(file)))
}

/// Writes `report.html` about many seeds. `worst` is the run whose timeline it shows.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_runs(
    summary: &Summary,
    worst: Option<&FinishedRun<'_>>,
    command: &str,
    folder: &Path,
) -> Result<(), String> {
    create_folder(folder)?;
    let worst = worst.and_then(|run| run.report_data());
    let report = html::runs_report(&RunsReport {
        summary,
        worst: worst.as_ref(),
        input_warnings: &input_warnings::all(),
        command,
    });
    write(&folder.join("report.html"), report.as_bytes())
}

pub(crate) const REPAIR_SCRIPT: &str = "repair.sh";

/// Writes `summary.json`, and the script of the repair if there is one.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_summary(summary: &Summary, folder: &Path) -> Result<(), String> {
    create_folder(folder)?;
    if let Some(script) = summary.repair().and_then(|repair| repair.script.as_ref()) {
        write_script(&folder.join(REPAIR_SCRIPT), script)?;
    }
    write_json(&folder.join("summary.json"), summary)
}

/// Writes `calibration.md`, `calibration.json`, and a chart of each cell as SVG and PNG.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_calibration(cells: &[Comparison], folder: &Path) -> Result<(), String> {
    create_folder(folder)?;
    let tables: Vec<String> = cells.iter().map(table::cell).collect();
    let text = format!("{}\n{}", table::overview(cells), tables.join("\n"));
    write(&folder.join("calibration.md"), text.as_bytes())?;
    let mut names: Vec<String> = Vec::new();
    for cell in cells {
        let name = redrill::internal::file_name(&cell.cell);
        let same = names.iter().filter(|it| **it == name).count();
        names.push(name.clone());
        let name = match same {
            0 => name,
            _ => format!("{name}-{}", same + 1),
        };
        let draw = |error: timeline::DrawError| error.to_string();
        let svg = picture::svg(cell).map_err(draw)?;
        write(&folder.join(format!("{name}.svg")), svg.as_bytes())?;
        let png = picture::png(cell).map_err(draw)?;
        write(&folder.join(format!("{name}.png")), &png)?;
    }
    write_json(&folder.join("calibration.json"), cells)
}

/// Reads files of trials that were measured on real servers.
///
/// # Errors
/// A message that names the file.
pub(crate) fn measured(paths: &[PathBuf]) -> Result<Vec<Cell>, String> {
    let mut cells = Vec::new();
    for path in paths {
        let text = redrill::internal::read_text_file(path, TEXT_MB)
            .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        let more = measured::read(&text).map_err(|error| format!("{}: {error}", path.display()))?;
        cells.extend(more);
    }
    Ok(cells)
}

/// Writes `report.html` and the charts of a sweep. The charts have a light background for printing.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_charts(
    sweep: &Sweep,
    references: &[ReferencePoint],
    command: &str,
    folder: &Path,
) -> Result<(), String> {
    let report = html::sweep_report(sweep, references, &input_warnings::all(), command);
    write(&folder.join("report.html"), report.as_bytes())?;
    let charts = charts::charts(sweep, references, Theme::LIGHT);
    charts
        .iter()
        .try_for_each(|chart| write_chart(chart, folder))
}

/// Writes a chart as SVG and PNG into `charts` in a folder.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_chart(chart: &Chart, folder: &Path) -> Result<(), String> {
    let path = folder.join("charts").join(&chart.name);
    let svg = chart.svg().map_err(|error| error.to_string())?;
    write_text(&path.with_extension("svg"), &svg)?;
    let png = chart.png().map_err(|error| error.to_string())?;
    write(&path.with_extension("png"), &png)
}

/// A sweep as JSON, with what programs would otherwise have to derive from its runs.
#[derive(serde::Serialize)]
pub(crate) struct SweepJson<'a> {
    #[serde(flatten)]
    pub(crate) sweep: &'a Sweep,
    /// For each configuration.
    pub(crate) unrecovered_seeds: Vec<Vec<u64>>,
    pub(crate) assumed: Vec<&'a str>,
}

impl<'a> SweepJson<'a> {
    pub(crate) fn new(sweep: &'a Sweep) -> Self {
        let configurations = sweep.data.configurations.iter();
        Self {
            sweep,
            assumed: sweep.assumed(),
            unrecovered_seeds: configurations
                .map(sweep::Configuration::unrecovered_seeds)
                .collect(),
        }
    }
}

/// Writes `sweep.json` and `runs.csv`.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_sweep(sweep: &Sweep, folder: &Path) -> Result<(), String> {
    create_folder(folder)?;
    write_json(&folder.join("sweep.json"), &SweepJson::new(sweep))?;
    write(&folder.join("runs.csv"), sweep::csv(sweep).as_bytes())
}

/// The timeline of a run, formatted for the terminal on standard output.
pub(crate) fn timeline(trace: &Trace) -> Styled {
    Styled::new(|style| {
        let options = terminal::Options {
            width: style.width_columns,
            colour: style.color,
            ..terminal::Options::default()
        };
        terminal::render(trace, &options) + "\n"
    })
}

/// Writes a text file, unless one is there that is [not ours](own_files). Creates its folder.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_text(path: &Path, text: &str) -> Result<(), String> {
    write(path, text.as_bytes())
}

/// Parses the name of a file for a result. `--junit drills/*.toml` would otherwise replace the first drill.
pub(crate) fn result_path() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|path| {
        let is_input = path.extension().is_some_and(|ending| ending == "toml" || ending == "conf");
        if is_input && path.is_file() {
            return Err("this option writes to its file, and that is a drill or a configuration. Give it another name");
        }
        Ok(path)
    })
}

/// Writes a file that the user has named, whatever is there.
pub(crate) fn write_named(path: &Path, text: &str) -> Result<(), String> {
    replace(path, |_, _| Ok(()), &|mut file| {
        file.write_all(text.as_bytes())
    })
}

/// Writes a file for `sh`, and makes it executable if the file system can.
///
/// # Errors
/// A message that names the file.
pub(crate) fn write_script(path: &Path, text: &str) -> Result<(), String> {
    write_text(path, text)?;
    #[cfg(unix)]
    if let Ok(file) = path.metadata() {
        use std::os::unix::fs::PermissionsExt;
        let mode = file.permissions().mode() | 0o100;
        let _ = std::fs::set_permissions(path, PermissionsExt::from_mode(mode));
    }
    Ok(())
}

/// Appends to a text file, or creates it.
///
/// # Errors
/// A message that names the file.
pub(crate) fn append_text(path: &Path, text: &str) -> Result<(), String> {
    path.parent().map_or(Ok(()), create_folder)?;
    let file = File::options().create(true).append(true).open(path);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| cannot_write(path, &error))
}

pub(crate) fn create_folder(folder: &Path) -> Result<(), String> {
    std::fs::create_dir_all(folder)
        .map_err(|error| format!("cannot create the folder {}: {error}", folder.display()))
}

/// Creates a folder, and tries to write a file in it. For a command that would otherwise notice it after hours.
pub(crate) fn check_folder(folder: &Path) -> Result<(), String> {
    create_folder(folder)?;
    tempfile::tempfile_in(folder)
        .and_then(|mut file| file.write_all(b"\n"))
        .map_err(|error| format!("cannot write to the folder {}: {error}", folder.display()))
}

/// Waits until no other process writes to a folder, and keeps others out until the result is dropped. Otherwise the
/// folder could have the event log of one run and the report of another. Creates the folder.
///
/// `None` if the file system cannot lock folders. If the folder is unusable, the first write reports it.
#[must_use]
pub(crate) fn lock_folder(folder: &Path) -> Option<File> {
    std::fs::create_dir_all(folder).ok()?;
    let lock = File::open(folder).ok()?;
    if let Err(TryLockError::WouldBlock) = lock.try_lock() {
        output::message(&format!(
            "waiting for another redrill that writes to {}",
            folder.display()
        ));
        lock.lock().ok()?;
    }
    Some(lock)
}

pub(crate) fn write_json(
    path: &Path,
    value: &(impl serde::Serialize + ?Sized),
) -> Result<(), String> {
    let json =
        serde_json::to_vec_pretty(value).map_err(|error| cannot_write(path, &error.into()))?;
    write(path, &json)
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), String> {
    write_own(path, &|mut file| file.write_all(bytes))
}

fn write_own(path: &Path, fill: &dyn Fn(&File) -> io::Result<()>) -> Result<(), String> {
    let claim = |path: &Path, new: &Path| {
        one_result::mark_folders_of(path)?;
        own_files::claim(path, new)
    };
    replace(path, claim, fill)?;
    one_result::add_written(path);
    Ok(())
}

/// Replaces a file atomically: an interrupt or a full disk leaves the old file, never a part of the new one. We write
/// directly to links, to devices such as /dev/stdout, and in folders that allow no new file.
fn replace(
    path: &Path,
    claim: fn(&Path, &Path) -> io::Result<()>,
    fill: &dyn Fn(&File) -> io::Result<()>,
) -> Result<(), String> {
    path.parent().map_or(Ok(()), create_folder)?;
    let is_special = path.symlink_metadata().is_ok_and(|old| !old.is_file());
    let folder = path.parent().filter(|_| !is_special);
    let create = |folder| {
        tempfile::Builder::new()
            .make_in(folder, |new| File::create_new(new))
            .ok()
    };
    let prepare = |new: &NamedTempFile| fill(new.as_file()).and_then(|()| claim(path, new.path()));
    let directly = || fill(&File::create(path)?);
    let written = match folder.and_then(create) {
        Some(new) => prepare(&new).and_then(|()| Ok(new.into_temp_path().persist(path)?)),
        None if path.is_file() => NamedTempFile::new()
            .and_then(|new| prepare(&new))
            .and_then(|()| directly()),
        None => directly(),
    };
    written.map_err(|error| cannot_write(path, &error))
}

pub(crate) fn cannot_write(path: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {error}", path.display())
}
