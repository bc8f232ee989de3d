//! Passes the effects of commands on to replicas and to the append-only file. Those of a transaction
//! or a script go together, at its end.

use redrill_cluster::Fact;

use super::feed_replicas;
use crate::contract::input::CommandLine;
use crate::data::{Data, persistence, slot_migration};
use crate::lua::Targets;
use crate::word::Word;

/// The effects of a transaction or a script so far.
#[derive(Debug)]
pub(super) struct Pending {
    effects: Vec<Effect>,
    /// Who gets the next write.
    targets: Targets,
}

#[derive(Debug)]
struct Effect {
    command: CommandLine,
    write: Option<u64>,
    targets: Targets,
}

/// Adds a command to the stream and to the append-only file. `write` is the digest of the client's
/// write that caused it, for the checkers.
pub(crate) fn propagate(data: &mut Data, command: impl Into<CommandLine>, write: Option<u64>) {
    let command = command.into();
    if let Some(pending) = &mut data.replication.transaction {
        // A key that expires is deleted everywhere, whatever a script has asked for.
        let is_expiry = write.is_none() && command[0] == "DEL";
        let targets = if is_expiry {
            Targets::all()
        } else {
            pending.targets
        };
        if !targets.is_empty() {
            pending.effects.push(Effect {
                command,
                write,
                targets,
            });
        }
    } else if replicate(data, command, Targets::all()) {
        note_write(data, write);
    }
}

/// Returns whether the stream got a command about keys.
#[inline]
fn replicate(data: &mut Data, command: CommandLine, targets: Targets) -> bool {
    let is_streamed = targets.contains(Targets::REPLICAS);
    let changes_data = is_streamed && data.advance_version(&command);
    if targets.contains(Targets::AOF) {
        persistence::append(data, &command);
    }
    if is_streamed {
        slot_migration::feed(data, &command);
        feed_replicas(data, command);
    }
    changes_data
}

fn note_write(data: &mut Data, write: Option<u64>) {
    data.note(Fact::Wrote {
        write: write.unwrap_or_default(),
        offset: data.replication.offset,
        version: data.version,
    });
}

/// From now on, collects propagated commands, because they belong to one transaction.
pub(crate) fn begin_transaction(data: &mut Data) {
    data.replication.transaction = Some(Pending {
        effects: Vec::new(),
        targets: Targets::all(),
    });
}

/// Propagates the collected commands, between `MULTI` and `EXEC` if there are several
/// (`propagatePendingCommands`).
pub(crate) fn end_transaction(data: &mut Data) {
    let Some(Pending { effects, .. }) = data.replication.transaction.take() else {
        return;
    };
    let wraps = effects.len() > 1;
    if wraps {
        replicate(data, [Word::from_static(b"MULTI")].into(), Targets::all());
    }
    let mut writes = Vec::with_capacity(effects.len());
    for effect in effects {
        if replicate(data, effect.command, effect.targets) {
            writes.push(effect.write);
        }
    }
    if wraps {
        replicate(data, [Word::from_static(b"EXEC")].into(), Targets::all());
    }
    // A replica executes a transaction as a whole, so all its writes get the version after the transaction.
    for write in writes {
        note_write(data, write);
    }
}

/// Begins a transaction for a script. If one is open already, returns the number of its effects.
pub(crate) fn begin_script(data: &mut Data) -> Option<usize> {
    let before = (data.replication.transaction.as_ref()).map(|pending| pending.effects.len());
    if before.is_none() {
        begin_transaction(data);
    }
    before
}

/// `redis.set_repl`
pub(crate) const fn set_targets(data: &mut Data, targets: Targets) {
    if let Some(pending) = &mut data.replication.transaction {
        pending.targets = targets;
    }
}

/// The writes of the script become one, with the digest of the command that the client sent.
/// `before` is the result of [`begin_script`].
pub(crate) fn end_script(data: &mut Data, before: Option<usize>, digest: u64) {
    if let Some(pending) = &mut data.replication.transaction {
        let mut digest = Some(digest);
        for effect in pending.effects.iter_mut().skip(before.unwrap_or(0)) {
            if effect.write.is_some() && effect.targets.contains(Targets::REPLICAS) {
                effect.write = digest.take();
            }
        }
    }
    if before.is_none() {
        end_transaction(data);
    }
}
