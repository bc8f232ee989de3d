//! The results of a drill, and how a test prints them.

use std::fmt;
use std::path::{Path, PathBuf};

use redrill_reports::measures::Story;
use redrill_reports::remedies::Harm;
use redrill_reports::summary::{
    DrillOutcome, Failure, Invocation, RunSummary, Summary, command_line,
};
use redrill_reports::text::counted;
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

    pub(crate) fn files_in_words(report: &Path, seed: u64) -> String {
        let [drill, log] = [DRILL_FILE, LOG_FILE].map(|name| report.with_file_name(name));
        let quoted = |path: &Path| command_line(&[path.display().to_string()]);
        let opened = if log.exists() {
            quoted(&log)
        } else {
            format!("{} --seed {seed}", quoted(&drill))
        };
        format!(
            "  report: {}\n  drill:  {}\n  lab:    redrill lab {opened}\n",
            report.display(),
            drill.display()
        )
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

/// Seeds whose failures are printed.
const MAX_SHOWN: usize = 3;

/// Further seeds whose numbers are printed.
const MAX_LISTED: usize = 12;

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let failed = self.summary.failures_by_seed();
        let runs = self.summary.runs.len();
        writeln!(
            formatter,
            "{}: {}",
            self.summary.drill,
            counted(runs as u64, "run")
        )?;
        let assessment = self.summary.assessment();
        writeln!(formatter, "{}", assessment.headline())?;
        for (question, answer) in assessment.answers() {
            writeln!(formatter, "  {question} {answer}")?;
        }
        for line in assessment.account() {
            writeln!(formatter, "{}", line.text)?;
            formatter.write_str(&line.story.map(Story::body).unwrap_or_default())?;
        }
        if Harm::is_any_in(&self.summary.runs) {
            writeln!(formatter, "Drill::what_helps() tries remedies.")?;
        }
        let mut report = self.report.as_deref();
        let reported_seed = self.summary.worst_seed();
        for (seed, failures) in failed.iter().take(MAX_SHOWN) {
            writeln!(formatter)?;
            for failure in failures {
                match seed {
                    Some(seed) => writeln!(formatter, "seed {seed}: {}", failure.words)?,
                    None => writeln!(formatter, "{}", failure.words)?,
                }
            }
            for failure in failures.iter().take(1) {
                writeln!(formatter, "  repeat: {}", failure.repeat)?;
            }
            if let Some((report, seed)) = report.take_if(|_| *seed == reported_seed).zip(*seed) {
                formatter.write_str(&Self::files_in_words(report, seed))?;
            }
        }
        let mut others: Vec<u64> = failed
            .iter()
            .skip(MAX_SHOWN)
            .filter_map(|(seed, _)| *seed)
            .collect();
        others.sort_unstable();
        if !others.is_empty() {
            let listed: Vec<String> = others.iter().take(MAX_LISTED).map(u64::to_string).collect();
            let rest = if others.len() > MAX_LISTED {
                ", ..."
            } else {
                ""
            };
            let count = counted(others.len() as u64, "more seed");
            writeln!(formatter, "\n{count} failed: {}{rest}", listed.join(", "))?;
        }
        if let Some((report, seed)) = report.zip(reported_seed) {
            write!(
                formatter,
                "\nseed {seed}:\n{}",
                Self::files_in_words(report, seed)
            )?;
        }
        Ok(())
    }
}
