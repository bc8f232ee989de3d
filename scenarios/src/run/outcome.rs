//! The results of a drill, and how a test prints them.

use std::fmt;
use std::path::{Path, PathBuf};

use redrill_reports::document::Document;
use redrill_reports::summary::{
    Asker, DrillOutcome, Failure, Invocation, Label, Reader, RunSummary, Summary, command_line,
};
use redrill_sim::scenario::Scenario;

/// The name of the drill of a failed run, beside its report.
pub(crate) const DRILL_FILE: &str = "drill.toml";

/// Its event log, if the lab could not repeat the run from that drill alone.
pub(crate) const LOG_FILE: &str = "events.ndjson";

/// The results of all runs of a drill.
#[derive(Clone, PartialEq, Debug)]
#[must_use = "a drill that has failed does not fail the test by itself: call `assert_valid()`"]
pub struct Outcome {
    pub summary: Summary,
    /// The report of the worst run, if one failed and [`crate::Drill::run`] could write it. Its drill is beside it, in `drill.toml`.
    pub report: Option<PathBuf>,
}

impl Outcome {
    pub(crate) fn new(
        scenario: &Scenario,
        world: &str,
        invocation: &Invocation,
        runs: Vec<RunSummary>,
    ) -> Self {
        Self {
            summary: Summary::new(scenario, world, invocation, runs),
            report: None,
        }
    }

    /// The paths of a failed run, and the command that opens it.
    pub(crate) fn files(report: &Path, seed: u64) -> [(Label, String); 3] {
        let [drill, log] = [DRILL_FILE, LOG_FILE].map(|name| report.with_file_name(name));
        let quoted = |path: &Path| command_line(&[path.display().to_string()]);
        let opened = if log.exists() {
            quoted(&log)
        } else {
            format!("{} --seed {seed}", quoted(&drill))
        };
        [
            (Label::Drill, drill.display().to_string()),
            (Label::Lab, format!("redrill lab {opened}")),
            (Label::Report, report.display().to_string()),
        ]
    }

    #[must_use]
    pub fn passed(&self) -> bool {
        self.summary.outcome == DrillOutcome::Pass
    }

    /// All failures, worst first, each with the command that reproduces it.
    #[must_use]
    pub fn failures(&self) -> &[Failure] {
        &self.summary.failures
    }

    /// Panics unless the drill passed.
    ///
    /// # Panics
    /// If a run is not valid or an expectation is not met. The message lists the failures and the
    /// commands that reproduce them.
    #[track_caller]
    #[allow(clippy::panic, reason = "a test fails by panicking")]
    pub fn assert_valid(&self) -> &Self {
        if !self.passed() {
            panic!("{self}");
        }
        self
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut answer = self.summary.answer(Asker {
            reader: Reader::OfTest,
            ..Asker::default()
        });
        if let Some((report, seed)) = self.report.as_deref().zip(self.summary.worst_seed()) {
            for (label, line) in Self::files(report, seed) {
                answer.add_line(label, line);
            }
        }
        let mut sections = answer.sections();
        sections.push(answer.verdict_section());
        let text = Document::new(sections).text(false);
        write!(formatter, "{}\n\n{text}", self.summary.drill)
    }
}
