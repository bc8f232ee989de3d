//! Loading the keyspace at start (`loadDataFromDisk`).

use redrill_cluster::{
    Adopted, Bug, DataPlane, KeyspaceChange, LogLevel, MYSELF, Now, Quirk, Slot, SlotSet,
};

use crate::contract::input::CommandLine;
use crate::data::cold;
use crate::data::commands;
use crate::data::loading;
use crate::data::replication;
use crate::data::scripts;
use crate::data::slot_migration;
use crate::formats::rdb::Rdb;
use crate::node::Node;

use super::log;

/// Number of keys in the last load.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Counts {
    pub(crate) keys: u64,
    /// Keys that were skipped because they had expired.
    pub(crate) expired: u64,
}

/// A command of an append-only file that cannot be run.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ReplayError {
    /// The command does not exist.
    #[error("Unknown command '{0}'")]
    UnknownCommand(String),
}

/// The source of the loaded keyspace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LoadedFrom {
    /// `dbfilename`, or nothing.
    Rdb,
    /// The append-only file.
    AppendOnly {
        /// Size of all its parts, bytes.
        size_bytes: u64,
        /// Size of its base, bytes.
        base_bytes: u64,
    },
}

/// Loading happens between [`Node::new`] and the first input. Its log lines and facts are reported
/// with the first input.
impl Node {
    /// Loads `dbfilename` (`rdbLoad`). A master skips expired keys. If the file records a
    /// replication history, it continues: a replica asks its master only for what is missing, and a
    /// master accepts partial resyncs of its former replicas.
    ///
    /// Returns the number of loaded keys and of skipped keys.
    pub fn load_rdb(&mut self, now: Now, rdb: &Rdb) -> (u64, u64) {
        self.data.now = now;
        let is_master = self.cluster.myself().is_master();
        if let Some((id, offset)) = rdb.aux.replication {
            replication::restore(self, id, offset);
        }
        self.data.version = rdb.snapshot.stream_digest;
        let mut counts = Counts::default();
        for entry in rdb.snapshot.entries.iter() {
            let expired = entry.expires_at_ms.is_some_and(|at_ms| at_ms < now.wall.0);
            if is_master && expired {
                counts.expired += 1;
                if rdb.aux.replication.is_some() {
                    if counts.expired == 1 {
                        // The deletions descend from the file, not from what the last process had.
                        self.data
                            .set_version(self.data.version, KeyspaceChange::Loaded);
                    }
                    commands::tell_expired(&mut self.data, &entry.key);
                }
                continue;
            }
            counts.keys += 1;
            let (key, value) = (entry.key.clone(), entry.value.clone());
            self.data.store.set(key, value, entry.expires_at_ms);
        }
        self.data.store.cold_bytes = rdb.snapshot.cold_bytes;
        slot_migration::load_imports(&mut self.data, &rdb.snapshot.imports);
        scripts::load_libraries(&mut self.data, &rdb.snapshot.libraries);
        self.data.persistence.loaded = counts;
        (counts.keys, counts.expired)
    }

    /// Loads the base of an append-only file. Expired keys are kept, because later commands may
    /// refer to them.
    pub fn load_base(&mut self, now: Now, rdb: &Rdb) {
        self.data.now = now;
        self.data.version = rdb.snapshot.stream_digest;
        self.data.store.load(&rdb.snapshot.entries);
        self.data.store.cold_bytes = rdb.snapshot.cold_bytes;
        slot_migration::load_imports(&mut self.data, &rdb.snapshot.imports);
        scripts::load_libraries(&mut self.data, &rdb.snapshot.libraries);
        self.data.persistence.loaded = Counts {
            keys: self.data.store.len() as u64,
            expired: 0,
        };
    }

    /// Runs a command of the append-only file, without checks of slots, roles and expiries and
    /// without a reply.
    ///
    /// # Errors
    /// [`ReplayError`] if there is no such command.
    pub fn replay(&mut self, now: Now, command: &CommandLine) -> Result<(), ReplayError> {
        self.data.now = now;
        self.data.persistence.is_replaying = true;
        let is_known = commands::replay(self, command);
        self.data.advance_version(command);
        self.data.persistence.is_replaying = false;
        if is_known {
            return Ok(());
        }
        let name = command.first().map(|name| String::from_utf8_lossy(name));
        Err(ReplayError::UnknownCommand(
            name.unwrap_or_default().into_owned(),
        ))
    }

    /// Ends loading. If a master has keys in slots without an owner, it takes these slots. If
    /// another node owns the slot, the master sets it to importing (`verifyClusterConfigWithData`).
    pub fn loaded(&mut self, now: Now, from: LoadedFrom) {
        self.data.now = now;
        let persistence = &mut self.data.persistence;
        persistence.changes = 0;
        if let LoadedFrom::AppendOnly {
            size_bytes,
            base_bytes,
        } = from
        {
            persistence.aof.size_bytes = size_bytes;
            persistence.aof.base_size_bytes = base_bytes;
        }
        (self.data).set_version(self.data.version, KeyspaceChange::Loaded);
        slot_migration::loaded(self);
        if self.cluster.myself().is_master() {
            verify_slots(self);
        }
        let store = &self.data.store;
        let takes_us = cold::load_time_us(&self.data, store.len(), store.cold_bytes);
        if takes_us > 0 {
            loading::begin(&mut self.data, loading::Source::Disk, takes_us);
        }
    }
}

/// Takes the slots that have keys here but no owner. Deletes the keys of other nodes' slots, or imports these slots.
fn verify_slots(node: &mut Node) {
    if node.data.has_quirk(Quirk::DeletesForeignKeys) {
        node.cluster.delete_foreign_keys(&mut node.data);
    }
    let used: Vec<Slot> = node.data.store.used_slots().collect();
    for slot in used {
        let is_importing = node.cluster.nodes().importing_from(slot).is_some();
        if node.cluster.owner(slot) == Some(MYSELF) || is_importing {
            continue;
        }
        if node.cluster.owner(slot).is_none() && !node.data.has_bug(Bug::TakesSlotsOfOldKeys) {
            let slots: SlotSet = [slot].into_iter().collect();
            node.data.delete_keys_in(&slots);
            continue;
        }
        let line = match node.cluster.adopt_slot_with_keys(&mut node.data, slot) {
            Adopted::Owned => {
                format!("I have keys for unassigned slot {slot}. Taking responsibility for it.")
            }
            Adopted::Importing => format!(
                "I have keys for slot {slot}, but the slot is assigned to another node. Setting it \
                 to importing state."
            ),
        };
        log(&mut node.data, LogLevel::Warning, line);
    }
}
