//! Whether a master that was down had ended, refused connections, restarted, or was only silent.

use redrill_sim::server_lines::words::{Ending, Said};

use super::lines_about_nodes::Clue;
use super::nodes::Sign;
use super::outages::Down;
use crate::incident::read::{Line, Role};

/// How a master failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    Ended(Ending),
    Refused,
    Restarted,
    Silent,
}

impl Failure {
    /// `None` unless the line has the last words of the server. Those of a child process do not count.
    pub(crate) fn in_line(line: &Line) -> Option<Self> {
        match line.said {
            Said::Ends(ending) if line.role != Role::Child => Some(Self::Ended(ending)),
            _ => None,
        }
    }

    /// What happened to a process after its FAIL mark is not the reason for that mark.
    pub(crate) fn of(down: &Down) -> Self {
        let absence = &down.absence;
        let last_words = absence.find(|clue| clue == Clue::Ends);
        let is_before_mark = |sign: &Sign| {
            absence
                .mark()
                .is_none_or(|mark| sign.at_ms() <= mark.at_ms())
        };
        match last_words.filter(is_before_mark).map(|sign| sign.line.said) {
            Some(Said::Ends(ending)) => Self::Ended(ending),
            _ if absence.process_end().is_some() => Self::Refused,
            _ if last_words.is_none()
                && absence
                    .find(|clue| matches!(clue, Clue::Starts { .. }))
                    .is_some() =>
            {
                Self::Restarted
            }
            _ => Self::Silent,
        }
    }
}
