//! What 0.1 and 0.2 have documented, and later releases have renamed or hidden. Programs that use it still compile.

#![allow(deprecated, reason = "this file keeps the old names")]

use redrill_reports::summary::RunSummary;

#[doc(hidden)]
pub use crate::builder::live::LiveDrill;
#[doc(hidden)]
pub use crate::drill::unused::Unused;
#[doc(hidden)]
pub use crate::drill::{ParsedDrill, duration, load, parse, read_text};
#[doc(hidden)]
pub use crate::experiments::bench::BenchDrill;
#[doc(hidden)]
pub use crate::experiments::calibration::{self, NotSimulated};
#[doc(hidden)]
pub use crate::run::cores;
use crate::sweep::{Journal, JournalError};
use crate::{Diagnostic, FinishedRun, InvalidDrill, RunDrillError, TextStyle};

#[deprecated(since = "0.2.0", note = "is now called `InvalidDrill`")]
pub type BadDrill = InvalidDrill;

#[deprecated(since = "0.2.0", note = "is now called `FinishedRun`")]
pub type Ended<'a> = FinishedRun<'a>;

#[deprecated(since = "0.2.0", note = "is now called `ParsedDrill`")]
pub type Loaded = ParsedDrill;

#[deprecated(since = "0.2.0", note = "is now called `TextStyle`")]
pub type Look = TextStyle;

#[deprecated(since = "0.2.0", note = "is now called `Diagnostic`")]
pub type Mistake = Diagnostic;

#[deprecated(since = "0.2.0", note = "is now called `RunDrillError`")]
pub type NothingRan = RunDrillError;

#[deprecated(since = "0.2.0", note = "is now called `STARTER_DRILL`")]
pub const STARTER: &str = crate::STARTER_DRILL;

impl Journal {
    #[doc(hidden)]
    #[deprecated(since = "0.2.0", note = "is now called `append`")]
    #[allow(clippy::missing_errors_doc, reason = "see `append`")]
    pub fn keep(&self, configuration: usize, run: &RunSummary) -> Result<(), JournalError> {
        self.append(configuration, run)
    }
}

impl BenchDrill {
    #[doc(hidden)]
    #[deprecated(since = "0.2.0", note = "is now called `default_node_timeout_ms`")]
    #[must_use]
    pub const fn usual_node_timeout_ms(nodes: u16) -> u32 {
        Self::default_node_timeout_ms(nodes)
    }
}
