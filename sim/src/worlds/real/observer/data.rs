//! The writes that a node executes, its replication, and which data it has when these change.

use redrill_node::{CommandLine, Fact, KeyspaceChange, Reply, SlotChange, SlotSet, Word};

use super::table::{Table, is_master};
use super::traffic::is;
use super::{History, Observer};
use crate::director::status::Info;
use crate::scenario::commands::SPARE_KEYS;
use crate::worlds::real::questions::Questions;

impl Observer {
    /// Records the writes whose replies the node has written.
    pub(super) fn record_writes(
        &mut self,
        history: &mut History,
        questions: &mut Questions<'_, '_>,
    ) {
        for (command, reply) in std::mem::take(&mut self.executed) {
            let fact = match (&command[..], reply) {
                ([_, key, ..], _) if key.starts_with(SPARE_KEYS.as_bytes()) => None,
                (_, Reply::Simple(text)) if text == "QUEUED" => None,
                ([_, key, value, options @ ..], Reply::Simple(_)) if is(&command, &["SET"]) => {
                    let expires_us = expiry_us(options, questions.outside.now_us);
                    Some(history.set(self.node, key, value, expires_us))
                }
                ([_, key, ..], Reply::Simple(_)) if is(&command, &["RESTORE-ASKING"]) => {
                    let digest = questions
                        .value_digests([key].into_iter())
                        .and_then(|mut it| it.pop());
                    digest.and_then(|digest| history.restored(self.node, key, digest, questions))
                }
                (_, Reply::Simple(_)) if is_flush(&command) => {
                    self.facts.push(Fact::Flushed { keys: self.keys });
                    Some(history.flushed(self.node))
                }
                _ => None,
            };
            self.facts.extend(fact);
        }
        self.record_served(history, questions);
        for (write, replicas) in self.waits.drain(..) {
            let offset = history.offset_of(self.node, write);
            self.facts
                .extend(offset.map(|offset| Fact::WaitAnswered { offset, replicas }));
        }
    }

    /// `old` is `None` for the first answer of a process.
    pub(super) fn compare_data(
        &mut self,
        (old, new): (Option<&Table>, &Table),
        info: &Info,
        history: &mut History,
        questions: &mut Questions<'_, '_>,
    ) {
        let (before, myself) = (old.map(Table::myself), new.myself());
        history.numbers.insert(myself.id, self.node);
        let has_new_master = before.is_none_or(|it| it.replica_of != myself.replica_of);
        if let Some(master) = myself.replica_of.filter(|_| has_new_master) {
            history.replicates(self.node, master);
        }
        self.is_refused &= before.is_none() || !has_new_master;
        let is_released = is_master(myself) && before.is_some_and(|it| !is_master(it));
        let (id, offset, keys) = (info.replication_id, info.replication_offset, info.keys);
        let came_and_went =
            self.logged.was_in_sync && !(self.in_sync || info.in_sync || has_new_master);
        let why = match (self.in_sync, info.in_sync || came_and_went) {
            _ if before.is_none() => Some(KeyspaceChange::Loaded),
            _ if is_released => Some(KeyspaceChange::Released),
            (false, true) if self.copies > 0 => {
                self.facts.push(Fact::FullResyncDone { id, offset, keys });
                Some(KeyspaceChange::Copied)
            }
            (false, true) => {
                self.facts.push(Fact::PartialResyncDone { id, offset });
                Some(KeyspaceChange::Continued)
            }
            (true, false) if !has_new_master => {
                self.facts.push(Fact::MasterLinkLost);
                None
            }
            _ => None,
        };
        if is_released && keys == 0 && (self.copies > 0 && self.keys > 0 || myself.slots.is_empty())
        {
            self.record_deletion(myself.slots.is_empty());
            history.begin_line(self.node, 0);
        }
        self.record_imports(history, questions);
        self.look_for_evictions(history, questions);
        let has_lost_slots = before.is_some_and(|it| it.slots.len() > myself.slots.len());
        if has_lost_slots && is_master(myself) && keys < self.keys && self.commands.is_empty() {
            self.facts.push(Fact::DirtySlotsDeleted {
                keys: self.keys - keys,
            });
        }
        if let Some(why) = why {
            self.record_version(why, history, questions);
            self.copies = 0;
        }
        self.facts
            .extend(came_and_went.then_some(Fact::MasterLinkLost));
        (self.in_sync, self.keys) = (info.in_sync && before.is_some(), keys);
    }

    pub(in crate::worlds::real) fn look_for_evictions(
        &mut self,
        history: &mut History,
        questions: &mut Questions<'_, '_>,
    ) {
        if self.signs.may_evict && !history.has_evicted {
            self.has_evicted = questions.has_evicted();
            history.has_evicted = self.has_evicted;
        }
    }

    /// The keys that have come with the atomic slot migrations of this answer.
    fn record_imports(&mut self, history: &mut History, questions: &mut Questions<'_, '_>) {
        let mut imported = SlotSet::new();
        for fact in &self.facts {
            if let Fact::SlotsOwned {
                slots,
                why: SlotChange::Migrated,
                ..
            } = fact
            {
                imported.insert_all(&slots.iter().collect());
            }
        }
        if !imported.is_empty() {
            self.facts
                .extend(history.imported(self.node, &imported, questions));
        }
    }

    /// A replica has deleted its data, for a full copy or because an operator has reset it.
    fn record_deletion(&mut self, by_operator: bool) {
        let (version, why) = (0, KeyspaceChange::Emptied);
        self.facts.push(Fact::Keyspace { version, why });
        self.facts
            .extend(by_operator.then_some(Fact::Flushed { keys: self.keys }));
    }

    pub(in crate::worlds::real) fn record_version(
        &mut self,
        why: KeyspaceChange,
        history: &mut History,
        questions: &mut Questions<'_, '_>,
    ) {
        let version = history.version_after(why, self.node, questions);
        self.facts
            .extend(version.map(|version| Fact::Keyspace { version, why }));
    }
}

/// From when on the key of a `SET` with these options may be gone. The workload uses only `PX`.
fn expiry_us(options: &[Word], now_us: u64) -> Option<u64> {
    /// Servers round the time of the command and that of the expiry.
    const ROUNDING_MS: u64 = 2;
    match options {
        [] => None,
        [name, ttl] if name.eq_ignore_ascii_case(b"PX") => {
            let ttl_ms: u64 = std::str::from_utf8(ttl).ok()?.parse().ok()?;
            Some(now_us.saturating_add(ttl_ms.saturating_sub(ROUNDING_MS).saturating_mul(1000)))
        }
        _ => Some(u64::MAX),
    }
}

fn is_flush(command: &CommandLine) -> bool {
    is(command, &["FLUSHALL"]) || is(command, &["FLUSHDB"])
}
