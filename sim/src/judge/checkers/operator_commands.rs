//! Remembers which kinds of command operators have sent.
//!
//! `CLUSTER SETSLOT`, `FORGET`, `RESET` and others may legally produce states that would otherwise
//! break an invariant. Checkers ask here before they report one.

use crate::scenario::commands::has_spare_keys;

/// When operators last sent each kind of command, in microseconds since the run began. Commands
/// that were refused do not count, except in `last_us`.
#[derive(Clone, Debug, Default)]
pub struct OperatorCommands {
    /// Slots were assigned or removed (`ADDSLOTS`, `DELSLOTS`, `SETSLOT`, ...).
    pub slots_us: Option<u64>,
    /// Keys were written or deleted.
    pub data_us: Option<u64>,
    /// The configuration was changed (`CONFIG SET`, or a step with `edit-config`).
    pub config_us: Option<u64>,
    /// The same for `maxmemory` and `maxmemory-policy`.
    pub maxmemory_us: Option<u64>,
    /// A node was given another master, or had to forget one (`CLUSTER REPLICATE`, `FORGET`).
    pub roles_us: Option<u64>,
    /// A command that can pause writes: `CLIENT PAUSE`, `SHUTDOWN` or an atomic slot migration.
    pub pause_us: Option<u64>,
    /// Any command was sent, even if it was refused.
    pub last_us: Option<u64>,
    /// Number of commands, refused ones included.
    pub count: u64,
}

/// Commands that change keys.
const WRITES: &[&str] = &[
    "SET",
    "DEL",
    "UNLINK",
    "FLUSHALL",
    "FLUSHDB",
    "INCR",
    "INCRBY",
    "DECR",
    "DECRBY",
    "APPEND",
    "MSET",
    "EXPIRE",
    "PEXPIRE",
    "EXPIREAT",
    "PEXPIREAT",
    "PERSIST",
    "GETDEL",
    "GETSET",
    "RENAME",
    "MIGRATE",
    "RESTORE",
    "EVAL",
    "FCALL",
    "SWAPDB",
    "MOVE",
    "COPY",
    "SETEX",
    "PSETEX",
    "SETNX",
];

impl OperatorCommands {
    pub(super) fn note(&mut self, command: &str, failed: bool, at_us: u64) {
        self.last_us = Some(at_us);
        self.count += 1;
        let mut words = command.split_whitespace().map(str::to_ascii_uppercase);
        let name = words.next().unwrap_or_default();
        let subcommand = words.next().unwrap_or_default();
        if failed || has_spare_keys(command) {
            return;
        }
        let seen = match (name.as_str(), subcommand.as_str()) {
            ("CLUSTER", "ADDSLOTS" | "ADDSLOTSRANGE" | "DELSLOTS" | "DELSLOTSRANGE")
            | ("CLUSTER", "FLUSHSLOTS" | "SETSLOT") => &mut self.slots_us,
            ("CLUSTER", "RESET") => {
                self.slots_us = Some(at_us);
                &mut self.data_us
            }
            ("CLUSTER", "REPLICATE" | "FORGET") => &mut self.roles_us,
            ("CLIENT", "PAUSE") | ("SHUTDOWN", _) | ("CLUSTER", "MIGRATION" | "MIGRATESLOTS") => {
                &mut self.pause_us
            }
            ("CONFIG", "SET") | ("EDIT", "REDIS.CONF:") => {
                if words.any(|it| it == "MAXMEMORY" || it == "MAXMEMORY-POLICY") {
                    self.maxmemory_us = Some(at_us);
                }
                &mut self.config_us
            }
            (name, _) if WRITES.contains(&name) => &mut self.data_us,
            _ => return,
        };
        *seen = Some(at_us);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_commands_are_not_remembered() {
        let mut acts = OperatorCommands::default();
        acts.note("cluster flushslots", true, 5);
        assert_eq!(acts.slots_us, None);
        acts.note("cluster flushslots", false, 6);
        assert_eq!(acts.slots_us, Some(6));
        acts.note("FLUSHALL", false, 7);
        assert_eq!(acts.data_us, Some(7));
        acts.note("DEL spare:x", false, 8);
        acts.note("GET x", false, 8);
        assert_eq!((acts.data_us, acts.last_us), (Some(7), Some(8)));
    }
}
