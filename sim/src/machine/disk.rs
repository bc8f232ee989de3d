//! The disk of a host: how long an fsync takes, and what a loss of power leaves of each file.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;

use crate::machine::network::{Distribution, FaultNumber};
use crate::machine::rng::{Purpose, Streams, draw, scale};
use crate::scenario::Latency;

/// A host's disk.
///
/// A process reads what was written last, and so does the next process after a kill. After a loss
/// of power, a file that was replaced by renaming has its last synced content again, and a file
/// that was written in place is torn.
#[derive(Clone, Debug)]
pub struct HostDisk {
    host: u64,
    time_key: u64,
    torn_key: u64,
    /// How long an fsync takes without faults.
    usual: Distribution,
    /// How long an fsync takes with a slow disk, by fault. The last fault counts.
    slow: LiteMap<FaultNumber, Distribution>,
    /// The faults during which there is no space left.
    full: BTreeSet<FaultNumber>,
    /// Until when the disk does nothing, microseconds since the run began.
    blocked_until_us: u64,
    files: BTreeMap<String, File>,
}

#[derive(Clone, Default, Debug)]
struct File {
    /// What a process reads.
    content: Option<Vec<u8>>,
    /// What a loss of power leaves, unless the file would be torn.
    synced: Option<Vec<u8>>,
    /// The file was written in place and not synced.
    torn_by_power_loss: bool,
}

impl HostDisk {
    /// An empty disk.
    #[must_use]
    pub fn new(host: u64, fsync: Latency, streams: &Streams) -> Self {
        Self {
            host,
            time_key: streams.key(Purpose::Disk),
            torn_key: streams.key(Purpose::TornFile),
            usual: Distribution::new(fsync),
            slow: LiteMap::new(),
            full: BTreeSet::new(),
            blocked_until_us: 0,
            files: BTreeMap::new(),
        }
    }

    /// The content of a file, or `None` if it does not exist.
    #[must_use]
    pub fn read(&self, name: &str) -> Option<&[u8]> {
        self.files.get(name)?.content.as_deref()
    }

    /// Replaces a file by renaming a new one. A loss of power before [`Self::sync`] leaves the old
    /// content.
    pub fn replace(&mut self, name: &str, content: Vec<u8>) {
        let file = self.file(name);
        file.content = Some(content);
    }

    /// Truncates a file and writes it again. A loss of power before [`Self::sync`] leaves a part of
    /// the new content.
    pub fn overwrite(&mut self, name: &str, content: Vec<u8>) {
        let file = self.file(name);
        file.content = Some(content);
        file.torn_by_power_loss = true;
    }

    /// Removes all files.
    pub fn erase(&mut self) {
        self.files.clear();
    }

    /// Makes the content of a file durable. The caller has to let [`Self::sync_time_us`] pass.
    pub fn sync(&mut self, name: &str) {
        let file = self.file(name);
        file.synced.clone_from(&file.content);
        file.torn_by_power_loss = false;
    }

    /// How long an fsync takes if it begins now, microseconds.
    #[must_use]
    pub fn sync_time_us(&self, now_us: u64) -> u64 {
        let times = self.slow.last().map_or(&self.usual, |(_, slow)| slow);
        let waits_us = self.blocked_until_us.saturating_sub(now_us);
        waits_us + times.at(draw(self.time_key, self.host, now_us))
    }

    /// Blocks the disk until a time. An fsync that begins before waits for it.
    pub fn hold_up(&mut self, until_us: u64) {
        self.blocked_until_us = self.blocked_until_us.max(until_us);
    }

    /// Sets how long an fsync takes during a fault. `None` ends the fault.
    pub fn set_slow(&mut self, fault: FaultNumber, fsync: Option<Latency>) {
        match fsync {
            Some(fsync) => self.slow.insert(fault, Distribution::new(fsync)),
            None => self.slow.remove(&fault),
        };
    }

    /// Begins or ends a fault during which there is no space left.
    pub fn set_full(&mut self, fault: FaultNumber, full: bool) {
        match full {
            true => self.full.insert(fault),
            false => self.full.remove(&fault),
        };
    }

    /// Whether all writes fail.
    #[must_use]
    pub fn is_full(&self) -> bool {
        !self.full.is_empty()
    }

    /// Removes everything that was not synced.
    pub fn lose_power(&mut self, now_us: u64) {
        let (key, host) = (self.torn_key, self.host);
        for file in self.files.values_mut() {
            if file.torn_by_power_loss {
                let bits = draw(key, host, now_us);
                if let Some(content) = &mut file.content {
                    content.truncate(scale(bits, content.len() as u64) as usize);
                }
                file.synced.clone_from(&file.content);
                file.torn_by_power_loss = false;
            } else {
                file.content.clone_from(&file.synced);
            }
        }
    }

    fn file(&mut self, name: &str) -> &mut File {
        self.files.entry(name.to_owned()).or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disk() -> HostDisk {
        let mut disk = HostDisk::new(0, Latency::Constant { value_us: 500.0 }, &Streams::new(1));
        disk.replace("nodes.conf", b"old".to_vec());
        disk.sync("nodes.conf");
        disk
    }

    #[test]
    fn a_synced_file_survives_a_loss_of_power() {
        let mut disk = disk();
        disk.replace("nodes.conf", b"new".to_vec());
        disk.sync("nodes.conf");
        disk.lose_power(7);
        assert_eq!(disk.read("nodes.conf"), Some(&b"new"[..]));
    }

    #[test]
    fn an_unsynced_file_can_be_read_but_does_not_survive_a_loss_of_power() {
        let mut disk = disk();
        disk.replace("nodes.conf", b"new".to_vec());
        disk.replace("other", b"x".to_vec());
        assert_eq!(disk.read("nodes.conf"), Some(&b"new"[..]));
        disk.lose_power(7);
        assert_eq!(disk.read("nodes.conf"), Some(&b"old"[..]));
        assert_eq!(disk.read("other"), None);
    }

    #[test]
    fn a_loss_of_power_tears_a_file_that_was_written_in_place() {
        let mut lengths = Vec::new();
        for at_us in 0..50 {
            let mut disk = disk();
            disk.overwrite("nodes.conf", b"0123456789".to_vec());
            disk.lose_power(at_us);
            let left = disk.read("nodes.conf").unwrap().to_vec();
            assert!(b"0123456789".starts_with(&left));
            disk.lose_power(at_us + 1);
            assert_eq!(
                disk.read("nodes.conf"),
                Some(&left[..]),
                "a second loss of power changes nothing"
            );
            lengths.push(left.len());
        }
        lengths.sort_unstable();
        lengths.dedup();
        assert!(lengths.len() > 5 && !lengths.contains(&10), "{lengths:?}");
    }

    #[test]
    fn an_fsync_waits_for_a_blocked_disk() {
        let mut disk = disk();
        disk.hold_up(70_000);
        disk.hold_up(50_000);
        assert_eq!(disk.sync_time_us(20_000), 50_500);
        assert_eq!(disk.sync_time_us(70_000), 500);
    }

    #[test]
    fn a_slow_disk_is_slow_until_the_fault_ends() {
        let mut disk = disk();
        disk.set_slow(3, Some(Latency::Constant { value_us: 90_000.0 }));
        assert_eq!(disk.sync_time_us(1), 90_000);
        disk.set_slow(3, None);
        assert_eq!(disk.sync_time_us(1), 500);
    }
}
