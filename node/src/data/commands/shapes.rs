//! Flags, tips, key specs and releases that many commands share.

use redrill_cluster::Engine;

use super::call::Call;
use super::spec::{Flags, KeySpec, key};

pub(super) const READ: Flags = Flags::READONLY;
pub(super) const FAST_READ: Flags = READ.union(Flags::FAST);

/// Writes that may need memory.
pub(super) const WRITE: Flags = Flags::WRITE.union(Flags::DENYOOM);
pub(super) const FAST_WRITE: Flags = WRITE.union(Flags::FAST);

/// Writes that only free memory.
pub(super) const REMOVE: Flags = Flags::WRITE;
pub(super) const FAST_REMOVE: Flags = REMOVE.union(Flags::FAST);

pub(super) const BLOCKING: Flags = Flags::BLOCKING.union(Flags::NOSCRIPT);

/// Allowed while the node loads its data, and on a stale replica.
pub(super) const ANYTIME: Flags = Flags::LOADING.union(Flags::STALE);
pub(super) const FAST_ANYTIME: Flags = ANYTIME.union(Flags::FAST);

/// The tip for commands whose reply differs between nodes and over time.
pub(super) const VARIES: &[&str] = &["nondeterministic_output"];

pub(super) const READ_KEY: &[KeySpec] = &[key(1, &["RO", "access"])];
/// Reads metadata of the key, but not its value.
pub(super) const LOOK_AT_KEY: &[KeySpec] = &[key(1, &["RO"])];
pub(super) const UPDATE_KEY: &[KeySpec] = &[key(1, &["RW", "access", "update"])];
/// Changes the value without reading the old one.
pub(super) const CHANGE_KEY: &[KeySpec] = &[key(1, &["RW", "update"])];
pub(super) const ADD_TO_KEY: &[KeySpec] = &[key(1, &["RW", "insert"])];
pub(super) const REMOVE_FROM_KEY: &[KeySpec] = &[key(1, &["RW", "delete"])];
/// Removes data and returns it.
pub(super) const TAKE_FROM_KEY: &[KeySpec] = &[key(1, &["RW", "access", "delete"])];

/// The first release lines of Redis and of Valkey that have something.
pub(super) type Since = &'static [Engine];

pub(super) const SINCE_7_2: Since = &[Engine::Redis72, Engine::Valkey72];
/// Changes after Redis 7.2 and before the fork.
pub(super) const SINCE_7_4: Since = &[Engine::Redis74, Engine::Valkey80];

impl Call<'_> {
    /// Whether the node's engine has a change.
    pub(super) fn has(&self, change: Since) -> bool {
        self.node.data.config.engine.has_reached(change)
    }
}
