//! Compares a replica with its master in what `DEBUG DIGEST` leaves out: when keys and hash fields expire, and the
//! counters and consumer groups of streams.
//!
//! Servers do not replicate idle times and the counters of reads and deliveries exactly, so these are not compared.

use redrill_node::{Reply, Word};

use super::RealWorld;
use super::views::field;
use crate::director::world::World;
use crate::log::trace::NodeNumber;
use crate::scenario::command_table::items;
use crate::scenario::commands::SPARE_KEYS;

/// Of each master. All replies must fit into one turn of its event loop.
const MOST_KEYS: usize = 200;

/// What `PEXPIRETIME` and `HPEXPIRETIME` say about something that has expired. The clocks of two nodes can differ.
const EXPIRED: Reply = Reply::Integer(-2);

#[derive(Clone, Copy)]
struct Pair {
    master: NodeNumber,
    replica: NodeNumber,
}

/// What both have answered to the same command.
struct Answers {
    master: Reply,
    replica: Reply,
}

impl RealWorld<'_> {
    /// What follows the name of a replica in a sentence about its first difference.
    pub(super) fn difference_from_master(&mut self, replica: NodeNumber) -> Option<String> {
        let (master, name) = self.name(self.myself(replica)?.replica_of?)?;
        let name = name.to_owned();
        let pair = Pair { master, replica };
        let mut keys = self.list(master, &["KEYS", "*"])?;
        // The keys of the workload are many, and all alike.
        keys.sort_by_key(|key| (!key.starts_with(SPARE_KEYS.as_bytes()), key.clone()));
        keys.truncate(MOST_KEYS);
        self.question(replica, &["READONLY"])?;
        let found = self.first_difference(pair, &keys);
        self.question(replica, &["READWRITE"]);
        let what = found.filter(|_| self.is_in_sync(pair))?;
        Some(format!("is in sync with {name}, but has {what}"))
    }

    fn is_in_sync(&self, pair: Pair) -> bool {
        let info = |node| (self as &dyn World).status(node, |status| status.info());
        info(pair.master)
            .zip(info(pair.replica))
            .is_some_and(|(master, replica)| {
                replica.in_sync
                    && replica.replication_id == master.replication_id
                    && replica.replication_offset == master.replication_offset
            })
    }

    fn first_difference(&mut self, pair: Pair, keys: &[Word]) -> Option<String> {
        let for_each_key = |name: &'static [u8]| -> Vec<Vec<&[u8]>> {
            keys.iter().map(|key| vec![name, &key[..]]).collect()
        };
        let expiries = self.ask_both(pair, &for_each_key(b"PEXPIRETIME"))?;
        let types = self.ask_both(pair, &for_each_key(b"TYPE"))?;
        keys.iter()
            .zip(expiries)
            .zip(types)
            .find_map(|((key, expiry), types)| {
                let what = if are_other_times(&expiry.master, &expiry.replica) {
                    "another expiry time"
                } else if types.master == Reply::Simple("hash".into()) {
                    self.difference_in_hash(pair, key)?
                } else if types.master == Reply::Simple("stream".into()) {
                    self.difference_in_stream(pair, key)?
                } else {
                    return None;
                };
                Some(format!(
                    "{what} for a key in slot {}",
                    redrill_node::key_slot(key)
                ))
            })
    }

    fn ask_both(&mut self, pair: Pair, commands: &[Vec<&[u8]>]) -> Option<Vec<Answers>> {
        let of_master = self.ask(pair.master, |questions| questions.ask(commands))?;
        let of_replica = self.ask(pair.replica, |questions| questions.ask(commands))?;
        let both = of_master.into_iter().zip(of_replica);
        Some(
            both.map(|(master, replica)| Answers { master, replica })
                .collect(),
        )
    }

    fn difference_in_hash(&mut self, pair: Pair, key: &[u8]) -> Option<&'static str> {
        let fields = self.ask(pair.master, |questions| {
            questions.ask(&[[b"HKEYS", key]])?.pop()
        })?;
        let fields: Vec<&[u8]> = items(&fields)
            .iter()
            .filter_map(bytes)
            .take(MOST_KEYS)
            .collect();
        let count = fields.len().to_string();
        let mut command: Vec<&[u8]> = vec![b"HPEXPIRETIME", key, b"FIELDS", count.as_bytes()];
        command.extend(fields);
        let times = self.ask_both(pair, &[command])?.pop()?;
        let mut both = items(&times.master).iter().zip(items(&times.replica));
        both.any(|(master, replica)| are_other_times(master, replica))
            .then_some("another expiry time of a hash field")
    }

    fn difference_in_stream(&mut self, pair: Pair, key: &[u8]) -> Option<&'static str> {
        let command: Vec<&[u8]> = vec![b"XINFO", b"STREAM", key, b"FULL", b"COUNT", b"100"];
        let Answers { master, replica } = self.ask_both(pair, &[command])?.pop()?;
        if groups(&master)? != groups(&replica)? {
            return Some("other consumer groups or pending entries of a stream");
        }
        let counters = ["last-generated-id", "max-deleted-entry-id", "entries-added"];
        let differs = |name| field(&master, name) != field(&replica, name);
        counters
            .into_iter()
            .any(differs)
            .then_some("other counters of a stream")
    }
}

fn are_other_times(one: &Reply, other: &Reply) -> bool {
    let is_time = |reply: &Reply| matches!(reply, Reply::Integer(_)) && *reply != EXPIRED;
    is_time(one) && is_time(other) && one != other
}

/// The name and position of each group, and the id and consumer of its pending entries.
fn groups(stream: &Reply) -> Option<Vec<&Reply>> {
    let mut parts = Vec::new();
    for group in items(field(stream, "groups")?) {
        parts.extend([field(group, "name")?, field(group, "last-delivered-id")?]);
        for pending in items(field(group, "pending")?) {
            parts.extend(items(pending).iter().take(2));
        }
    }
    Some(parts)
}

fn bytes(reply: &Reply) -> Option<&[u8]> {
    let Reply::Bulk(word) = reply else {
        return None;
    };
    Some(word)
}
