//! The shards of a cluster in which no node has its `nodes.conf`.
//!
//! Only the keys say which nodes belonged together: two copies of a shard claim almost the same slots. Nothing says who
//! owned a slot without keys, so it goes with the slot before it. That restores the old ranges, except at their borders.

use redrill_node::{SLOT_COUNT, Slot, SlotRange, SlotSet};

use super::copies::seen::continued;
use super::live::Occupant;
use super::lone_nodes::LoneNode;
use super::real_cluster::RealCluster;

/// Shards differ in their number of keys, so a shorter range without keys proves nothing.
const LEAST_GAP: usize = 256;

/// If a range is less likely than this to have no key, we take it for a missing shard.
const UNLIKELY: f64 = 1e-4;

/// Nodes are indices of [`RealCluster::lone`].
pub(crate) struct LoneShard {
    pub(crate) slots: SlotSet,
    pub(crate) nodes: Vec<usize>,
}

/// Why the shards are unknown.
pub(crate) enum Obstacle {
    /// The node at this address loads its files, or does not answer.
    NotCounted(String),
    NoKeys,
    /// The keys of these two nodes are neither those of one shard, nor those of two.
    Mixed([usize; 2]),
    /// This node has keys, and has given up its slots.
    NoClaims(usize),
    Gap(SlotRange),
}

/// In the order of their slots.
pub(crate) fn find(known: &RealCluster) -> Result<Vec<LoneShard>, Obstacle> {
    let all = &known.lone;
    let silent = known.given.iter();
    let silent = silent.filter(|given| given.found == Occupant::NoAnswer);
    let uncounted = all.iter().filter(|node| node.keys().is_none());
    let mut uncounted =
        (silent.map(|given| &given.address)).chain(uncounted.map(|node| &node.address));
    if let Some(address) = uncounted.next() {
        return Err(Obstacle::NotCounted(address.clone()));
    }
    let mut shards: Vec<LoneShard> = groups(all)?.iter().map(|group| shard(all, group)).collect();
    shards.sort_by_key(|shard| shard.slots.iter().next());
    if shards.is_empty() {
        return Err(Obstacle::NoKeys);
    }
    if let Some(gap) = unlikely_gap(&shards) {
        return Err(Obstacle::Gap(gap));
    }
    let mut owner = 0;
    for slot in 0..SLOT_COUNT as Slot {
        let claimant = shards.iter().position(|shard| shard.slots.contains(slot));
        owner = claimant.unwrap_or(owner);
        shards[owner].slots.insert(slot);
    }
    Ok(shards)
}

enum Relation {
    SameShard,
    OtherShard,
    /// As after a resharding that was interrupted, or that one of them has missed.
    Mixed,
}

fn relation(one: &LoneNode, other: &LoneNode) -> Relation {
    let history = |node: &LoneNode| continued(&node.answers).map(|position| position.id);
    let shared = one.claims_among(&other.line.slots);
    let fewest = one.line.slots.len().min(other.line.slots.len());
    if shared * 2 >= fewest || history(one).is_some() && history(one) == history(other) {
        Relation::SameShard
    } else if shared == 0 {
        Relation::OtherShard
    } else {
        Relation::Mixed
    }
}

/// Each node must be a copy of all nodes in its group, and of no other.
fn groups(all: &[LoneNode]) -> Result<Vec<Vec<usize>>, Obstacle> {
    let mut groups: Vec<Vec<usize>> = Vec::new();
    for (index, node) in all.iter().enumerate().filter(|(_, node)| node.has_keys()) {
        if node.line.slots.is_empty() {
            return Err(Obstacle::NoClaims(index));
        }
        let fits =
            |group: &Vec<usize>| matches!(relation(node, &all[group[0]]), Relation::SameShard);
        let own = groups.iter().position(fits);
        for (number, group) in groups.iter().enumerate() {
            let contradicts = |other: &&usize| match relation(node, &all[**other]) {
                Relation::SameShard => own != Some(number),
                Relation::OtherShard => own == Some(number),
                Relation::Mixed => true,
            };
            if let Some(other) = group.iter().find(contradicts) {
                return Err(Obstacle::Mixed([*other, index]));
            }
        }
        match own {
            Some(own) => groups[own].push(index),
            None => groups.push(vec![index]),
        }
    }
    Ok(groups)
}

fn shard(all: &[LoneNode], group: &[usize]) -> LoneShard {
    let claims = group.iter().flat_map(|node| all[*node].line.slots.iter());
    LoneShard {
        slots: claims.collect(),
        nodes: group.to_vec(),
    }
}

/// The hash spreads keys evenly, so a long range without any was that of a shard which we have not seen. With few keys, a
/// missing shard cannot be told from chance.
fn unlikely_gap(shards: &[LoneShard]) -> Option<SlotRange> {
    let mut unclaimed: SlotSet = (0..SLOT_COUNT as Slot).collect();
    for shard in shards {
        unclaimed.remove_all(&shard.slots);
    }
    let gaps = unclaimed.ranges().into_iter();
    let longest = gaps.max_by_key(|gap| gap.count())?;
    let claimed = (SLOT_COUNT - unclaimed.len()) as f64;
    let chance = claimed * (1.0 - claimed / SLOT_COUNT as f64).powi(longest.count() as i32);
    (longest.count() >= LEAST_GAP && chance < UNLIKELY).then_some(longest)
}
