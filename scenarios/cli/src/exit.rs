//! Exit codes.

use std::fmt::Display;
use std::process::{ExitCode, Termination};

use redrill::InvalidDrill;
use redrill_reports::summary::DrillOutcome;

/// Printed at the end of `redrill --help`.
pub(crate) const HELP: &str = "\
Exit codes:
  0    passed
  2    wrong command line, or a result could not be written
  3    invalid drill file, or an input file could not be read
  4    nothing ran
  100  a limit was missed, the cluster stayed down, or your program failed
  102  an invariant was violated
  103  inconclusive: a fault hit nothing, or a result is unknown or missing

Results go to standard output, messages and progress to standard error.";

/// How the command ended, from best to worst: the order decides which code wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Exit {
    Pass,
    /// The command line is wrong, or a result could not be written.
    Usage,
    /// The drill is invalid, or an input file could not be read.
    InvalidDrill,
    NothingRan,
    Failed(DrillOutcome),
}

impl Exit {
    pub(crate) fn of(outcome: DrillOutcome) -> Self {
        match outcome {
            DrillOutcome::Pass => Self::Pass,
            DrillOutcome::Inconclusive
            | DrillOutcome::ExpectationMissed
            | DrillOutcome::InvariantBroken => Self::Failed(outcome),
        }
    }

    /// Prints the error with which the command ends in this way.
    pub(crate) fn because(self, error: impl Display) -> Self {
        crate::output::error(&error.to_string());
        self
    }

    const fn code(self) -> u8 {
        match self {
            Self::Pass => 0,
            Self::Usage => 2,
            Self::InvalidDrill => 3,
            Self::NothingRan => 4,
            Self::Failed(outcome) => outcome.exit_code(),
        }
    }
}

/// Prints the mistakes of the drill.
impl From<InvalidDrill> for Exit {
    fn from(bad: InvalidDrill) -> Self {
        crate::output::invalid_drill(&bad);
        Self::InvalidDrill
    }
}

pub(crate) trait OrExit<T> {
    /// Prints the error, and replaces it with the exit code.
    fn or_exit(self, exit: Exit) -> Result<T, Exit>;
}

impl<T, E: Display> OrExit<T> for Result<T, E> {
    fn or_exit(self, exit: Exit) -> Result<T, Exit> {
        self.map_err(|error| exit.because(error))
    }
}

impl Termination for Exit {
    fn report(self) -> ExitCode {
        ExitCode::from(self.max(crate::output::exit()).code())
    }
}
