//! The fork or the slow command that has blocked a node, and what avoids it. Two codes name it.

use redrill_reports::diagnostics::{Code, Diagnostic, NextStep};

use crate::incident::read::ForkFor;
use crate::incident::read::slowlog::SlowCommand;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::stalls::{Stall, StallCause};
use crate::incident::wording::names_and_times::length;

const FASTER_FORKS: &str = "Keep less data on each node: a fork takes longer with more memory. latest_fork_usec in INFO \
                            stats has the time of the last one";

pub(super) const INSTEAD_OF_SAVE: &str = "Use BGSAVE instead of SAVE";

impl Analysis {
    /// Only a suspect, because a pause from outside looks the same if it falls into that time.
    pub(super) fn cause_of_stall(&self, code: Code, who: Who, stall: &Stall<'_>) -> Diagnostic {
        let suspect = match stall.cause {
            StallCause::Fork { purpose, .. } => format!("a fork {}", fork_for(purpose)),
            StallCause::Command { command, .. } => {
                format!("the command {}", self.command(command))
            }
        };
        let took = length(stall.took_ms);
        let title = format!("was blocked for {took}; suspect: {suspect}");
        self.problem(code, [who], &title)
            .next(NextStep::new(remedy(stall.cause)))
            .next(tuning_step("that tolerates it", stall.took_ms))
    }

    /// A sentence, and the lines that show it.
    pub(super) fn stall_evidence(&self, who: Who, stall: &Stall<'_>) -> (String, Vec<Sign>) {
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
            StallCause::Command { command, zone_ms } => {
                let zone = match zone_ms {
                    0 => String::new(),
                    _ => format!(" That is if the log has the time zone {}.", zone(zone_ms)),
                };
                let own = self.last_address(who);
                let list = if own.is_some_and(|own| command.server == own.into()) {
                    "Its SLOWLOG"
                } else {
                    "A SLOWLOG that may be its own"
                };
                let command = self.command(command);
                let sentence =
                    format!("{list} has {command} at that time, which took {took}.{zone}");
                (sentence, Vec::new())
            }
        }
    }

    fn command(&self, command: &SlowCommand) -> String {
        match &command.key {
            Some(key) if !self.hides => format!("{} {key}", command.name),
            Some(_) | None => command.name.clone(),
        }
    }
}

/// `which` continues "a node-timeout".
pub(super) fn tuning_step(which: &str, pause_ms: i64) -> NextStep {
    let seconds = pause_ms.unsigned_abs().div_ceil(1000).max(1);
    NextStep {
        when: Some("it can recur".into()),
        ..NextStep::new(format!("find a node-timeout {which}"))
            .command(format!("redrill tune --pause {seconds}s"))
    }
}

fn remedy(cause: StallCause<'_>) -> String {
    match cause {
        StallCause::Fork {
            lacks_backlog: true,
            ..
        } => "Raise repl-backlog-size, so that a replica that reconnects needs no full sync, and no fork".to_owned(),
        StallCause::Fork { .. } => FASTER_FORKS.to_owned(),
        StallCause::Command { command, .. } => instead_of(command),
    }
}

fn zone(ahead_ms: i64) -> String {
    let sign = if ahead_ms < 0 { '-' } else { '+' };
    let minutes = ahead_ms.abs() / 60_000;
    format!("UTC{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

const fn fork_for(purpose: ForkFor) -> &'static str {
    match purpose {
        ForkFor::Sync => "for a full sync",
        ForkFor::Save => "for a snapshot",
        ForkFor::Rewrite => "to rewrite its append-only file",
    }
}

fn instead_of(command: &SlowCommand) -> String {
    let name = command.name.as_str();
    let in_parts = |scan| format!("Use {scan} instead of {name}: it reads a part at a time");
    match name {
        "DEL" => "Use UNLINK instead of DEL: it frees the memory in the background".to_owned(),
        "FLUSHALL" | "FLUSHDB" => {
            format!("Add ASYNC to {name}: it then frees the memory in the background")
        }
        "SAVE" => INSTEAD_OF_SAVE.to_owned(),
        // These fork.
        "BGSAVE" | "BGREWRITEAOF" | "PSYNC" => FASTER_FORKS.to_owned(),
        "MIGRATE" if command.moves_several_keys => {
            "Move fewer keys in one MIGRATE (--cluster-pipeline), and split large keys".to_owned()
        }
        "MIGRATE" | "DUMP" | "RESTORE" | "RESTORE-ASKING" => format!(
            "Split this key, or raise cluster-node-timeout on all nodes while it moves: {name} handles a key in one piece"
        ),
        "KEYS" => in_parts("SCAN"),
        "SMEMBERS" => in_parts("SSCAN"),
        "HGETALL" | "HKEYS" | "HVALS" => in_parts("HSCAN"),
        _ => {
            format!("Find the client of this {name} in SLOWLOG, and let it do less in one command")
        }
    }
}
