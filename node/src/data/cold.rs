//! Cold data: keys that no client uses, as most keys of a large keyspace.
//!
//! A node only knows their size (`DEBUG COLD-DATA`). They have no content, but it takes time to save,
//! send and load them, and this time decides how long a node is away after a restart or a resync. So a
//! drill can have shards of 50 GB without the memory for them.
//!
//! The hidden directives `key-load-delay` and `rdb-key-save-delay` of Redis's own tests add a delay for
//! each real key.

use crate::contract::action::{Action, SleepReason};
use crate::data::Data;

/// How fast cold data is saved and loaded.
///
/// Measured with Redis 7.0.15 and 4 million keys of 500 bytes: 2.2 GiB were saved in 8 s, loaded in 8 to
/// 12 s, and a fork took 60 to 72 ms. The sizes are those of the keyspace in memory, not of the RDB file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DataSpeed {
    /// From a file, or from the snapshot of a master, bytes/s.
    pub load_bytes_per_s: u64,
    /// To a file, or to a replica, bytes/s.
    pub save_bytes_per_s: u64,
    /// How long a fork blocks the event loop, µs per GiB. The kernel copies the page tables.
    pub fork_us_per_gib: u64,
}

impl Default for DataSpeed {
    fn default() -> Self {
        Self {
            load_bytes_per_s: 200 << 20,
            save_bytes_per_s: 250 << 20,
            fork_us_per_gib: 30_000,
        }
    }
}

impl DataSpeed {
    /// How long it takes to load this much data, µs.
    #[must_use]
    pub fn load_time_us(&self, bytes: u64) -> u64 {
        transfer_us(bytes, self.load_bytes_per_s)
    }

    /// How long it takes to save this much data or to send it to a replica, µs.
    #[must_use]
    pub fn save_time_us(&self, bytes: u64) -> u64 {
        transfer_us(bytes, self.save_bytes_per_s)
    }

    /// How long a fork blocks a node with this much data, µs.
    #[must_use]
    pub fn fork_time_us(&self, bytes: u64) -> u64 {
        ((u128::from(bytes) * u128::from(self.fork_us_per_gib)) >> 30) as u64
    }

    /// How long it takes until a replica has loaded a full copy of this much data, µs.
    #[must_use]
    pub fn copy_time_us(&self, bytes: u64) -> u64 {
        self.save_time_us(bytes) + self.load_time_us(bytes)
    }
}

/// How long it takes to load a snapshot, µs.
pub(crate) fn load_time_us(data: &Data, keys: usize, cold_bytes: u64) -> u64 {
    let delay = data.config.number_of("key-load-delay");
    keys_us(keys, delay) + data.config.data_speed.load_time_us(cold_bytes)
}

/// How long it takes to delete the old keyspace before a full copy, µs. With `replica-lazy-flush`, another thread does it.
pub(crate) fn delete_time_us(data: &Data) -> u64 {
    match data.config.text_of("replica-lazy-flush") == "yes" {
        true => 0,
        // With Redis 7.0.15, 0.56 GB took 2.2 s: four fifths of the time to load them.
        false => data.config.data_speed.load_time_us(data.store.cold_bytes) * 4 / 5,
    }
}

/// How long it takes to save the keyspace or to send it to a replica, µs.
pub(crate) fn save_time_us(data: &Data) -> u64 {
    send_time_us(data, data.store.len(), data.store.cold_bytes)
}

/// How long it takes to send this many keys and this much cold data to another master, µs.
pub(crate) fn send_time_us(data: &Data, keys: usize, cold_bytes: u64) -> u64 {
    let delay = data.config.number_of("rdb-key-save-delay");
    keys_us(keys, delay) + data.config.data_speed.save_time_us(cold_bytes)
}

/// Blocks the event loop for as long as a fork takes.
pub(crate) fn fork(data: &mut Data) {
    let duration_us = data.config.data_speed.fork_time_us(data.store.cold_bytes);
    sleep(data, duration_us, SleepReason::Fork);
}

/// Blocks the event loop for as long as it takes to save the keyspace (`SAVE`).
pub(crate) fn save_in_event_loop(data: &mut Data) {
    let duration_us = save_time_us(data);
    sleep(data, duration_us, SleepReason::Save);
}

fn sleep(data: &mut Data, duration_us: u64, why: SleepReason) {
    if duration_us > 0 {
        data.immediate(Action::Sleep { duration_us, why });
    }
}

/// `debugDelay` for each of these keys. A negative delay of -N means 1 µs for every N keys.
fn keys_us(keys: usize, delay: i64) -> u64 {
    match delay {
        0.. => keys as u64 * delay.unsigned_abs(),
        _ => keys as u64 / delay.unsigned_abs(),
    }
}

fn transfer_us(bytes: u64, bytes_per_s: u64) -> u64 {
    (u128::from(bytes) * 1_000_000 / u128::from(bytes_per_s.max(1))) as u64
}
