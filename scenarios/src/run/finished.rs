//! One run that has ended, and its report.

use redrill_reports::expectations::EvaluatedExpectation;
use redrill_reports::html::{self, RunReport};
use redrill_reports::measures::Story;
use redrill_reports::summary::RunSummary;
use redrill_sim::checkers::Findings;
use redrill_sim::trace::Trace;

/// The result of one run. It is passed to the callback of [`Drill::run_with`](crate::Drill::run_with) on the thread that
/// did the run.
#[derive(Clone, Copy, Debug)]
pub struct FinishedRun<'a> {
    /// Verdict and measurements.
    pub summary: &'a RunSummary,
    /// The event log. If the cluster did not form, the log up to that point.
    pub trace: Option<&'a Trace>,
    /// Results of the invariant checkers; `None` if the run did not finish.
    pub findings: Option<&'a Findings>,
    /// The drill's expectations, evaluated for this run only.
    pub expectations: &'a [EvaluatedExpectation],
    /// The command that reproduces this run.
    pub command: &'a str,
}

impl FinishedRun<'_> {
    /// What happened to the acknowledged writes to a key; `None` if the run was aborted.
    #[must_use]
    pub fn story_of_key(&self, key: &str) -> Option<Story> {
        Some(Story::of_key(self.trace?, self.findings?, key))
    }

    /// The report of this run as an HTML page; `None` if the run was aborted.
    #[must_use]
    pub fn report(&self) -> Option<String> {
        self.report_with(&[], None)
    }
}

/// For the command. Any release may change these.
#[doc(hidden)]
impl FinishedRun<'_> {
    /// With a time of the drill, the page opens at that.
    pub fn report_with(&self, input_warnings: &[String], opens_ms: Option<u32>) -> Option<String> {
        Some(html::report(&self.report_data()?, input_warnings, opens_ms))
    }

    /// What its report contains; `None` if the run was aborted.
    pub fn report_data(&self) -> Option<RunReport<'_>> {
        Some(RunReport {
            summary: self.summary,
            trace: self.trace?,
            findings: self.findings?,
            measures: self.summary.measures.as_ref()?,
            expectations: self.expectations,
            command: self.command,
        })
    }
}
