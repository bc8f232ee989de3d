//! The keys of the referee, and where their copies are.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use redrill_node::{SLOT_COUNT, Slot, key_slot};

use crate::cluster::Cluster;

pub(crate) type Keys = BTreeSet<String>;

/// The slots that the drills of the hunt move most, and the first slots of its masters.
const SPECIAL_SLOTS: [Slot; 6] = [2592, 6657, 14_915, 0, 5461, 10_923];

const MOST_LOADING_S: usize = 600;

static NAMES: LazyLock<Vec<String>> = LazyLock::new(|| {
    let names = || (0..).map(|number| format!("key{number}"));
    let special = SPECIAL_SLOTS.map(|wanted| names().find(|key| slot(key) == wanted).unwrap());
    names().take(90).chain(special).collect()
});

pub(crate) fn slot(key: &str) -> Slot {
    key_slot(key.as_bytes())
}

/// Returns those that were acknowledged.
pub(crate) fn write(cluster: &mut Cluster<'_>) -> Keys {
    let written = NAMES.iter().filter(|key| {
        let owner = owner(cluster, slot(key));
        owner.is_some_and(|owner| cluster.ask(owner, &format!("SET {key} x")).is_ok())
    });
    written.cloned().collect()
}

/// The running master that claims the slot. Of two, it is the one that serves, or else reaches more masters.
pub(crate) fn owner(cluster: &Cluster<'_>, slot: Slot) -> Option<usize> {
    let state = |node: &usize| cluster.state_of(*node).unwrap();
    let claims = |node: &usize| state(node).slots.iter().any(|range| range.contains(slot));
    let claimants = cluster.members().into_iter().filter(claims);
    claimants.min_by_key(|node| (!state(node).state_ok, state(node).silent.len()))
}

/// `None` if it does not answer.
pub(crate) fn on(cluster: &mut Cluster<'_>, node: usize) -> Option<Keys> {
    let reply = cluster.ask(node, "KEYS *").ok()?;
    let keys = reply
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('('));
    Some(keys.map(str::to_owned).collect())
}

/// Waits for a node that is starting. `None` if it ends instead.
pub(crate) fn when_loaded(cluster: &mut Cluster<'_>, node: usize) -> Option<Keys> {
    (0..MOST_LOADING_S).find_map(|_| {
        let loaded = on(cluster, node);
        let has_ended = cluster.address(node).is_none();
        if loaded.is_none() && !has_ended {
            cluster.sleep(1000);
            return None;
        }
        Some(loaded)
    })?
}

/// For each of these slots. One step for each of thousands of slots would be slow, so we count ourselves.
pub(crate) fn count(cluster: &mut Cluster<'_>, node: usize, slots: &[Slot]) -> Option<Vec<u64>> {
    let mut counts = vec![0; SLOT_COUNT];
    for key in on(cluster, node)? {
        counts[usize::from(slot(&key))] += u64::from(!hides(cluster, node, slot(&key)));
    }
    Some(
        slots
            .iter()
            .map(|slot| counts[usize::from(*slot)])
            .collect(),
    )
}

/// Unlike a built-in node, a real Redis 8.8 counts no key in a slot that its shard does not have.
fn hides(cluster: &Cluster<'_>, node: usize, slot: Slot) -> bool {
    let own = cluster.state_of(node);
    let master = own
        .and_then(|own| own.replica_of)
        .map_or(Some(node), |id| cluster.with_id(id));
    let lacks_slot = master
        .and_then(|master| cluster.state_of(master))
        .is_some_and(|master| {
            !master
                .slots
                .iter()
                .chain(&master.importing)
                .any(|range| range.contains(slot))
        });
    lacks_slot && cluster.scenario.engine.name() == "redis-8.8"
}

pub(crate) struct Copies {
    /// In the memory of any node.
    pub(crate) anywhere: Keys,
    /// On the master that owns their slot, or imports it.
    pub(crate) with_owner: Keys,
}

pub(crate) fn copies(cluster: &mut Cluster<'_>) -> Copies {
    let (mut anywhere, mut with_owner) = (Keys::new(), Keys::new());
    for node in cluster.members() {
        for key in on(cluster, node).unwrap_or_default() {
            let state = cluster.state_of(node).into_iter();
            let (mut importing, slot) = (state.flat_map(|state| &state.importing), slot(&key));
            if owner(cluster, slot) == Some(node) || importing.any(|range| range.contains(slot)) {
                with_owner.insert(key.clone());
            }
            anywhere.insert(key);
        }
    }
    Copies {
        anywhere,
        with_owner,
    }
}
