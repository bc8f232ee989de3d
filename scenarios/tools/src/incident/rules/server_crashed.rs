use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::Ending;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Who;
use crate::incident::wording::single_lines::ending_in_words;

impl Analysis {
    pub(crate) fn cause_of_ending(
        &self,
        nodes: impl Iterator<Item = Who>,
        ending: Ending,
    ) -> Diagnostic {
        let action = match ending {
            Ending::InOrder => {
                "Find out who stopped the server. Before a planned stop of a master, run CLUSTER FAILOVER on its replica"
            }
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
        let code = if ending == Ending::InOrder {
            codes::SERVER_SHUT_DOWN
        } else {
            codes::SERVER_CRASHED
        };
        self.problem(code, nodes, &ending_in_words(ending))
            .cautions(caution)
            .next(NextStep::new(action))
    }
}
