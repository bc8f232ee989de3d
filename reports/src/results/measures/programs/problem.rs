//! Why a program has failed, or cannot be judged.

use redrill_sim::log::output::last_lines;
use redrill_sim::scenario::Expectation;
use serde::{Deserialize, Serialize};

use crate::text::short_time;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Problem {
    pub kind: ProblemKind,
    /// Time of the drill at which it began, ms.
    pub at_ms: f64,
    /// `client shop failed: it exited with code 1`
    pub words: String,
    /// What follows that in a sentence, and differs between runs.
    pub details: Option<String>,
    /// The part of its output that says most.
    pub output: Vec<String>,
    /// The program's own error message, or the command that has stopped.
    pub subject: Option<String>,
    /// The tests of pytest that have failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_tests: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProblemKind {
    /// Its own verdict: an exit code, a signal, an error or a panic.
    Error,
    /// It did not end when it was told to.
    Hung,
    NeverWorked,
    /// A kind of command has stopped for good.
    Stopped,
    /// A kind of command stays clearly below its usual rate.
    Slow,
    /// A kind of command seems not to have recovered, but is too rare to tell.
    TooRare,
    /// It ended without an error right after a failure.
    GaveUp,
    /// It sent no command, or it is a test suite that did not get to its end.
    Idle,
    /// Only in a hunt: its retries miss the limit for repeated writes.
    Repeated,
    /// Only in a hunt: it misses a limit for its gap, although it could reach a serving master.
    Late,
}

impl ProblemKind {
    /// Otherwise the result is unknown.
    #[must_use]
    pub const fn is_failure(self) -> bool {
        match self {
            Self::Error
            | Self::Hung
            | Self::NeverWorked
            | Self::Stopped
            | Self::Slow
            | Self::Repeated
            | Self::Late => true,
            Self::TooRare | Self::GaveUp | Self::Idle => false,
        }
    }
}

impl Problem {
    #[must_use]
    pub fn late(program: &str, limit: &Expectation, gap_ms: f64) -> Self {
        Self {
            kind: ProblemKind::Late,
            at_ms: 0.0,
            words: format!(
                "client {program} does not meet the limit {} {}",
                limit.measure.name(),
                limit.written()
            ),
            details: Some(format!(
                "it had no success for {}, although it could reach a serving master",
                short_time(gap_ms)
            )),
            output: Vec::new(),
            subject: None,
            failed_tests: Vec::new(),
        }
    }

    #[must_use]
    pub fn sentence(&self) -> String {
        format!("The {}.", self.clause().trim_end_matches(['.', ':']))
    }

    /// With the output.
    pub(super) fn message(&self) -> String {
        if self.output.is_empty() {
            return self.clause();
        }
        format!("{}. {}", self.clause(), last_lines(&self.output))
    }

    fn clause(&self) -> String {
        match &self.details {
            Some(details) => format!("{}; {details}", self.words),
            None => self.words.clone(),
        }
    }

    /// The least is shown first. One program that ends can stop the others.
    pub(super) fn rank(&self) -> impl Ord + use<> {
        (
            !self.kind.is_failure(),
            self.kind != ProblemKind::Error,
            (self.at_ms * 1000.0) as i64,
        )
    }
}
