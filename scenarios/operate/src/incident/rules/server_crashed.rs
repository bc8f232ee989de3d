//! ## server-crashed
//!
//! The process logged why it ended:
//!
//! - A signal, a failed assertion or an internal error is a bug of the server or of a module, or a hardware fault. Keep the
//!   crash report, and search for its first lines.
//! - If it ran out of memory, leave more room between `maxmemory` and the limit of the host or container.
//! - If it could not read or write a file, check the disk. Copy a damaged file before you repair it.

use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::Ending;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::kinds_of_failure::Failure;
use crate::incident::timeline::nodes::Who;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::ending_in_words;

impl Analysis {
    pub(crate) fn server_crashed(&self, nodes: &[Who], failure: Failure) -> Option<Diagnostic> {
        let Failure::Ended(ending) = failure else {
            return None;
        };
        let action = match ending {
            Ending::InOrder => return None,
            Ending::Signal(_) | Ending::Assertion | Ending::Panic => {
                "Keep the crash report, and search the issues and release notes of the server for its first lines"
            }
            Ending::OutOfMemory | Ending::KilledForMemory => {
                "Compare maxmemory with the memory of the host or container. Leave room for forks and buffers"
            }
            Ending::CannotReadStateFile => {
                "Check whether nodes.conf is damaged, or in use by another process"
            }
            Ending::CannotWriteStateFile | Ending::CannotWriteAof => {
                "Check the free space and the permissions of the data folder"
            }
            Ending::CannotLoadData => {
                "Check the data files with redis-check-aof or redis-check-rdb"
            }
            Ending::CannotListen => {
                "Check the settings port and bind, and whether another process has the port"
            }
        };
        let caution = match ending {
            Ending::CannotReadStateFile => {
                Some("Do not delete nodes.conf: the node would lose its id and its slots.")
            }
            Ending::CannotLoadData => Some(
                "Copy the files first: redis-check-aof --fix drops all writes after the damage.",
            ),
            _ => None,
        };
        let cause = self.problem(
            codes::SERVER_CRASHED,
            nodes.iter().copied(),
            &ending_in_words(ending),
        );
        Some(cause.cautions(caution).next(NextStep::new(action)))
    }

    pub(crate) fn logged_crash(&self, statement: &Statement) -> Option<Diagnostic> {
        self.server_crashed(
            &statement.nodes(),
            Failure::in_line(&statement.signs[0].line)?,
        )
    }
}
