//! Eviction: deletes keys when the node uses more than `maxmemory` (`evict.c`).

use crate::config::{KeyEvents, MaxmemoryPolicy};
use crate::data::Data;
use crate::data::commands::publish_key_event;
use crate::data::replication;
use crate::data::store::{AccessClock, KeyIndex, NEW_KEY_USES};
use crate::word::Word;

/// Number of candidates that are kept for the next eviction (`EVPOOL_SIZE`).
const POOL_SIZE: usize = 16;

/// The maximum number of keys that one call evicts, so that clients do not wait too long. Upstream
/// limits the time instead (`maxmemory-eviction-tenacity`).
const EVICTED_PER_CALL: usize = 1024;

/// The state of eviction between two calls.
#[derive(Clone, Debug, Default)]
pub(crate) struct Eviction {
    /// Candidates for eviction, the best one last.
    pool: Vec<Candidate>,
    /// Whether the last call reached its limit before enough memory was free. The cron continues
    /// then.
    is_unfinished: bool,
    /// Whether the last attempt found no key that the policy may evict.
    is_exhausted: bool,
}

#[derive(Clone, Debug)]
struct Candidate {
    key: Word,
    /// Higher scores are evicted first.
    score: u64,
}

/// The criterion of a policy.
#[derive(Clone, Copy, PartialEq, Eq)]
enum By {
    LastUse,
    Uses,
    TimeToLive,
    Chance,
}

impl MaxmemoryPolicy {
    /// Whether the policy counts uses (`MAXMEMORY_FLAG_LFU`).
    pub(crate) const fn counts_uses(self) -> bool {
        matches!(self, Self::AllkeysLfu | Self::VolatileLfu)
    }

    /// Whether the policy needs to know about uses at all (`MAXMEMORY_FLAG_NO_SHARED_INTEGERS`).
    pub(crate) const fn marks_uses(self) -> bool {
        self.counts_uses() || matches!(self, Self::AllkeysLru | Self::VolatileLru)
    }

    /// The criterion, and whether only keys with an expiry may be evicted. `None` if the policy
    /// evicts nothing.
    const fn rule(self) -> Option<(By, bool)> {
        Some(match self {
            Self::VolatileLru => (By::LastUse, true),
            Self::VolatileLfu => (By::Uses, true),
            Self::VolatileRandom => (By::Chance, true),
            Self::VolatileTtl => (By::TimeToLive, true),
            Self::AllkeysLru => (By::LastUse, false),
            Self::AllkeysLfu => (By::Uses, false),
            Self::AllkeysRandom => (By::Chance, false),
            Self::Noeviction => return None,
        })
    }
}

/// Evicts keys according to the policy (`performEvictions`). Returns false if too much memory is
/// still used, so commands that need more must be refused.
pub(crate) fn make_room(data: &mut Data, is_master: bool) -> bool {
    if !is_full(data) || !may_evict(data, is_master) {
        return true;
    }
    for _ in 0..EVICTED_PER_CALL {
        if !is_full(data) {
            data.eviction.is_unfinished = false;
            return true;
        }
        let next = next_to_go(data);
        data.eviction.is_exhausted = next.is_none();
        let Some(index) = next else {
            data.eviction.is_unfinished = false;
            return false;
        };
        evict(data, index);
    }
    data.eviction.is_unfinished = true;
    true
}

/// The part of `serverCron` that concerns eviction: updates the clock for uses, and continues an
/// unfinished eviction.
pub(crate) fn cron(data: &mut Data, is_master: bool) {
    set_clock(data);
    if data.eviction.is_unfinished {
        make_room(data, is_master);
    }
}

/// Takes over a changed configuration. If the new limit is exceeded, the next cron begins to evict.
pub(crate) fn reconfigure(data: &mut Data) {
    set_clock(data);
    data.eviction.is_unfinished = is_full(data);
}

fn set_clock(data: &mut Data) {
    let counts_uses = data.config.maxmemory_policy.counts_uses();
    let clock = AccessClock::new(data.wall(), counts_uses);
    data.store.set_clock(clock);
}

/// Counts a use of a key, for LFU policies (`updateLFU`).
pub(crate) fn count_use(data: &mut Data, index: KeyIndex) {
    let uses = data.store.uses(index, data.config.lfu_decay_time_min);
    let beyond_start = f64::from(uses.saturating_sub(NEW_KEY_USES));
    let odds = beyond_start * f64::from(data.config.lfu_log_factor) + 1.0;
    // The counter is logarithmic: the higher it is, the less likely another use increases it
    // (`LFULogIncr`).
    let drawn = data.random.evictions.number() >> 11;
    let is_counted = (drawn as f64) * odds < (1_u64 << 53) as f64;
    let uses = uses.saturating_add(u8::from(is_counted));
    data.store.set_uses(index, uses);
}

/// Whether commands that need more memory are refused.
pub(crate) fn is_out_of_memory(data: &Data) -> bool {
    data.eviction.is_exhausted && is_full(data)
}

fn is_full(data: &Data) -> bool {
    let limit_bytes = data.config.maxmemory_bytes;
    limit_bytes > 0 && used_bytes(data) > limit_bytes
}

/// The replication backlog counts too. So a node whose backlog may grow beyond `maxmemory` evicts all its keys, and then refuses
/// writes.
pub(crate) fn used_bytes(data: &Data) -> u64 {
    let backlog_bytes = data.replication.backlog().map_or(0, |(_, len)| len);
    data.store.used_bytes() as u64 + backlog_bytes
}

/// Whether this node may evict now. A replica leaves eviction to its master, and the data must not
/// change during a pause (`isSafeToPerformEvictions`).
fn may_evict(data: &mut Data, is_master: bool) -> bool {
    let is_left_to_master = !is_master && data.config.replica_ignore_maxmemory;
    !is_left_to_master && !crate::data::clients::check_pause(data)
}

fn evict(data: &mut Data, index: KeyIndex) {
    let key = data.store.key(index).clone();
    data.store.remove_at(index);
    crate::data::clients::touch(data, &key);
    data.clients.stats.evicted_keys += 1;
    publish_key_event(data, KeyEvents::EVICTED, "evicted", &key);
    replication::propagate(data, [Word::from_static(b"DEL"), key], None);
}

fn next_to_go(data: &mut Data) -> Option<KeyIndex> {
    let (by, volatile) = data.config.maxmemory_policy.rule()?;
    if by == By::Chance {
        return draw(data, volatile);
    }
    loop {
        if candidates(data, volatile) == 0 {
            return None;
        }
        fill_pool(data, by, volatile);
        while let Some(candidate) = data.eviction.pool.pop() {
            let found = data.store.find(&candidate.key);
            // Since it became a candidate, the key may have been deleted or lost its expiry.
            let fits = |&index: &KeyIndex| !volatile || data.store.expiry(index).is_some();
            if let Some(index) = found.filter(fits) {
                return Some(index);
            }
        }
    }
}

fn candidates(data: &Data, volatile: bool) -> usize {
    if volatile {
        data.store.expiring_len()
    } else {
        data.store.len()
    }
}

/// A random key.
fn draw(data: &mut Data, volatile: bool) -> Option<KeyIndex> {
    let count = u32::try_from(candidates(data, volatile)).unwrap_or(u32::MAX);
    let drawn = data.random.evictions.below(count) as usize;
    if volatile {
        data.store.nth_expiring(drawn)
    } else {
        data.store.nth(drawn)
    }
}

/// Samples some keys and keeps the best candidates (`evictionPoolPopulate`).
fn fill_pool(data: &mut Data, by: By, volatile: bool) {
    let samples = (data.config.maxmemory_samples.max(1) as usize).min(candidates(data, volatile));
    for _ in 0..samples {
        let Some(index) = draw(data, volatile) else {
            return;
        };
        let score = score(data, by, index);
        let pool = &mut data.eviction.pool;
        let key = data.store.key(index);
        if pool.iter().any(|candidate| candidate.key == *key) {
            continue;
        }
        let at = pool.partition_point(|candidate| candidate.score < score);
        let candidate = Candidate {
            key: key.clone(),
            score,
        };
        if pool.len() < POOL_SIZE {
            pool.insert(at, candidate);
        } else if at > 0 {
            pool.remove(0);
            pool.insert(at - 1, candidate);
        }
    }
}

fn score(data: &Data, by: By, index: KeyIndex) -> u64 {
    match by {
        By::LastUse => u64::from(data.store.idle_s(index)),
        By::Uses => u64::from(u8::MAX - data.store.uses(index, data.config.lfu_decay_time_min)),
        By::TimeToLive => {
            let expiry_ms = data.store.expiry(index).unwrap_or(i64::MAX);
            u64::MAX - expiry_ms.max(0).unsigned_abs()
        }
        By::Chance => 0,
    }
}
