//! Words for a fork or a slow command that has blocked a node, and for what avoids it.

use redrill_reports::diagnostics::NextStep;

use super::names_and_times::length;
use crate::incident::read::ForkFor;
use crate::incident::read::slowlog::SlowCommand;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::stalls::{Stall, StallCause};

const FASTER_FORKS: &str = "Keep less data on each node: a fork takes longer with more memory. latest_fork_usec in INFO \
                            stats has the time of the last one";

impl Analysis {
    /// Continues the name of its node. A pause from outside looks the same if it falls into that time.
    pub(crate) fn stall_title(&self, stall: &Stall<'_>) -> String {
        let suspect = match stall.cause {
            StallCause::Fork { purpose, .. } => format!("a fork {}", fork_for(purpose)),
            StallCause::Command(command) => format!("the command {}", self.command(command)),
        };
        format!(
            "was blocked for {}; suspect: {suspect}",
            length(stall.took_ms)
        )
    }

    /// A sentence, and the lines that show it.
    pub(crate) fn stall_evidence(&self, stall: &Stall<'_>) -> (String, Vec<Sign>) {
        let took = length(stall.took_ms);
        match stall.cause {
            StallCause::Fork {
                lines,
                lacks_backlog,
                ..
            } => {
                let trigger = if lacks_backlog {
                    " A replica had asked for more than its backlog had."
                } else {
                    ""
                };
                let began = self.time(lines[0]);
                let sentence = format!(
                    "It began a fork at {began}, and logged the pid of its child only {took} later.{trigger}"
                );
                (sentence, lines.to_vec())
            }
            StallCause::Command(command) => (
                format!(
                    "Its SLOWLOG has {} at that time, which took {took}.",
                    self.command(command)
                ),
                Vec::new(),
            ),
        }
    }

    fn command(&self, command: &SlowCommand) -> String {
        match &command.key {
            Some(key) if !self.hides => format!("{} {key}", command.name),
            Some(_) | None => command.name.clone(),
        }
    }
}

/// The remedy for its cause, and then the timeout that would tolerate it.
pub(crate) fn stall_steps(stall: &Stall<'_>) -> Vec<NextStep> {
    let remedy = match stall.cause {
        StallCause::Fork {
            lacks_backlog: true,
            ..
        } => "Raise repl-backlog-size, so that a replica that reconnects needs no full sync, and no fork".to_owned(),
        StallCause::Fork { .. } => FASTER_FORKS.to_owned(),
        StallCause::Command(command) => instead_of(&command.name),
    };
    let seconds = stall.took_ms.unsigned_abs().div_ceil(1000);
    let tune = NextStep {
        when: Some("it can recur".into()),
        ..NextStep::new("find a node-timeout that tolerates it")
            .command(format!("redrill tune --pause {seconds}s"))
    };
    vec![NextStep::new(remedy), tune]
}

const fn fork_for(purpose: ForkFor) -> &'static str {
    match purpose {
        ForkFor::Sync => "for a full sync",
        ForkFor::Save => "for a snapshot",
        ForkFor::Rewrite => "to rewrite its append-only file",
    }
}

fn instead_of(name: &str) -> String {
    let in_parts = |scan| format!("Use {scan} instead of {name}: it reads a part at a time");
    match name {
        "DEL" => "Use UNLINK instead of DEL: it frees the memory in the background".to_owned(),
        "FLUSHALL" | "FLUSHDB" => {
            format!("Add ASYNC to {name}: it then frees the memory in the background")
        }
        "SAVE" => "Use BGSAVE instead of SAVE".to_owned(),
        // These fork.
        "BGSAVE" | "BGREWRITEAOF" | "PSYNC" => FASTER_FORKS.to_owned(),
        "KEYS" => in_parts("SCAN"),
        "SMEMBERS" => in_parts("SSCAN"),
        "HGETALL" | "HKEYS" | "HVALS" => in_parts("HSCAN"),
        _ => {
            format!("Find the client of this {name} in SLOWLOG, and let it do less in one command")
        }
    }
}
