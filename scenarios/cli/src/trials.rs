//! What `sweep --find` and `tune` share: their progress, their files and their output.

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::input_warnings;
use indicatif::{ProgressBar, ProgressStyle};
use redrill::internal::Shard;
use redrill::internal::{Tuner, Watch, file_name};
use redrill::sweep::SweepError;
use redrill_reports::brief::Brief;
use redrill_reports::charts::Charted;
use redrill_reports::html::brief_report;
use redrill_reports::summary::DrillOutcome;
use redrill_reports::theme::Theme;

use super::output::Styled;
use super::{Exit, Format, files, interrupt, one_result, output};

pub(crate) const SEARCH_FILE: &str = "search.json";
pub(crate) const TUNING_FILE: &str = "tuning.json";

/// How a result is shown.
pub(crate) struct View<'a> {
    pub(crate) folder: &'a Path,
    pub(crate) format: Format,
    pub(crate) details: bool,
    /// It reproduces the result.
    pub(crate) command: String,
    /// It knows the real names of the nodes. Saved results do not.
    pub(crate) tuner: Option<&'a Tuner>,
}

/// The same command finds the same folder again, and so continues. `kind` is `search` or `tuning`.
pub(crate) fn default_folder(name: &str, kind: &str, digest: &str, shard: Shard) -> PathBuf {
    let digest: String = digest.chars().take(8).collect();
    let folder = Path::new("redrill-out").join(format!("{}-{kind}-{digest}", file_name(name)));
    if shard.is_whole() {
        return folder;
    }
    folder.join(shard.to_string().replace('/', "-of-"))
}

/// Makes the runs, with a counter on a terminal.
pub(crate) fn run<T>(
    folder: &Path,
    run: impl FnOnce(Watch<'_>) -> Result<Option<T>, SweepError>,
) -> Result<T, Exit> {
    let style = ProgressStyle::with_template("{spinner} {pos} runs, {per_sec}");
    let progress = ProgressBar::no_length()
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
    progress.enable_steady_tick(Duration::from_millis(250));
    let result = run(Watch {
        folder: Some(folder),
        stop: &interrupt::flag(),
        each: &|| progress.inc(1),
    });
    progress.finish_and_clear();
    result.map_err(super::sweep::failed)?.ok_or_else(|| {
        output::message(&format!(
            "interrupted: all finished runs are in {}. To continue, run the same command again",
            folder.display()
        ));
        Exit::of(DrillOutcome::Inconclusive)
    })
}

/// Writes the files of a result, and prints it.
pub(crate) fn report(result: Charted<'_>, view: &View<'_>) -> Exit {
    let (brief, file, json) = match result {
        Charted::Search(found) => (found.brief(), SEARCH_FILE, serde_json::to_value(found)),
        Charted::Tuning(tuned) => (
            match view.tuner {
                Some(tuner) => tuner.with_real_names(tuned).brief(),
                None => tuned.brief(),
            },
            TUNING_FILE,
            serde_json::to_value(tuned),
        ),
    };
    let json = match json {
        Ok(json) => json,
        Err(error) => return Exit::Usage.because(error),
    };
    one_result::begin(view.folder);
    let written = files::write_json(&view.folder.join(file), &json)
        .and_then(|()| write_page(result, &brief, file, view));
    let exit = Exit::of(brief.outcome());
    if view.format != Format::Human {
        let printed = output::print_as(view.format, &json, String::new);
        return exit.max(printed).max(failure(written));
    }
    Styled::new(|style| brief.text(style.color, view.details)).print();
    if written.is_ok() {
        let [results, report] = [file, "report.html"].map(|name| view.folder.join(name));
        output::result(&format!(
            "\nresults  {}\nreport   {}\n",
            results.display(),
            report.display()
        ));
    }
    exit.max(failure(written))
}

fn write_page(
    result: Charted<'_>,
    brief: &Brief,
    file: &str,
    view: &View<'_>,
) -> Result<(), String> {
    let page = brief_report(brief, result, &input_warnings::all(), &view.command, file);
    files::write_text(&view.folder.join("report.html"), &page)?;
    files::write_chart(&result.chart(Theme::LIGHT), view.folder)
}

fn failure(written: Result<(), String>) -> Exit {
    written.map_or_else(|error| Exit::Usage.because(error), |()| Exit::Pass)
}
