//! Searches for broken invariants with random drills.
//!
//! From each seed, we generate one drill (`generate`, `faults`) and run it once. A run that breaks an invariant, panics
//! or does not end raises an alarm. Alarms about the same problem are grouped (`alarm`), and the first drill of
//! each group is made as small as possible (`shrink`). Findings are kept in a file, so that tests and later hunts
//! run them first (`regressions`). Real servers need more than that (`real`), and the programs of users have a hunt of
//! their own (`programs`).

mod abilities;
mod alarm;
mod case;
mod coverage;
mod deployment;
mod dice;
mod difference;
mod faults;
mod generate;
mod guide;
mod identity;
mod incidents;
mod known;
mod limits;
mod migrate;
mod museum;
mod programs;
mod real;
mod regressions;
mod report;
mod search;
mod shrink;
mod source;
mod steps;
#[cfg(test)]
mod tests;
mod tolerated;

pub use programs::{ProgramHuntError, ProgramHunted};
pub use regressions::{assert_regressions_pass, assert_regressions_pass_on};
// For the command. Any release may change these.
#[doc(hidden)]
pub use {
    abilities::Learned,
    alarm::{Alarm, AlarmKind},
    case::{Case, CaseResult},
    coverage::Coverage,
    difference::{Difference, first_difference},
    known::Known,
    museum::Exhibit,
    programs::{ProgramFailure, ProgramHunt, TriedFaults, TriedPairs},
    real::{Baseline, BaselineReport, Counts, Origin, Real},
    regressions::{FailedRegression, Regression, RegressionsError, Repeated, append, read},
    report::{Group, HuntReport, Hunted, Reason},
    shrink::{Shrunk, shrink, smallest},
    source::{Hunt, Servers, Style},
    tolerated::{Excuse, Tolerated},
};
