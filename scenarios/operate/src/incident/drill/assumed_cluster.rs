//! A complete cluster that can stand in for the one in the logs.
//!
//! A drill needs all nodes, their slots and a node-timeout, and logs do not have them. So this is the only place where we
//! assume something. No statement about the incident rests on it, and the drill lists each assumption.

use std::collections::BTreeSet;

use redrill::internal::even_slots;
use redrill_node::SlotRange;

use crate::incident::read::Role;
use crate::incident::rules::quorum_lost::smallest_that_survives;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::Who;
use crate::incident::timeline::outages::Episode;

#[derive(Debug, Default)]
pub(crate) struct Shard {
    /// The master first. `None`: a node that we have added.
    pub(crate) nodes: Vec<Option<Who>>,
    pub(crate) slots: Vec<SlotRange>,
}

#[derive(Debug)]
pub(crate) struct StandIn {
    pub(crate) shards: Vec<Shard>,
    pub(crate) timeout_ms: i64,
    pub(crate) assumptions: Vec<String>,
}

/// Node-timeouts that people use, ms.
const USUAL_MS: [i64; 11] = [
    15_000, 5000, 10_000, 2000, 3000, 1000, 30_000, 20_000, 60_000, 500, 8000,
];

/// How long it usually takes from a failure to the first FAIL, ms. Measured with Redis 7.0 and node-timeouts of 2, 5 and
/// 15 s: a node is suspected after 1 to 1.5 node-timeouts, and a quorum agrees with the next gossip.
pub(super) const fn detection_ms(timeout_ms: i64) -> i64 {
    timeout_ms * 13 / 10 + 300
}

impl Analysis {
    pub(super) fn stand_in(&self, episode: &Episode) -> StandIn {
        let mut assumptions = Vec::new();
        let mut shards = self.listed_shards(episode);
        if shards.is_empty() {
            shards = self.logged_shards(episode);
            assumptions.push(
                "The logs show neither all nodes nor their slots. The drill has the nodes whose roles they show, adds those called \
                 other-N, and divides the slots equally. --nodes gives the real ones."
                    .to_owned(),
            );
        }
        let timeout_ms = self.timeout.ms().unwrap_or_else(|| {
            let ms = likely_timeout_ms(episode);
            assumptions.push(format!("The drill assumes a node-timeout of {ms} ms. --config redis.conf gives the real one."));
            ms
        });
        StandIn {
            shards,
            timeout_ms,
            assumptions,
        }
    }

    /// Whether a node was a master when the outage began, as far as its log shows it.
    fn seems_master(&self, who: Who, episode: &Episode) -> Option<bool> {
        if let Some(down) = episode.downs.iter().find(|it| {
            it.absence.who == who || it.absence.end.and_then(End::successor) == Some(who)
        }) {
            return Some(down.absence.who == who);
        }
        let node = &self.nodes[who];
        let (before, after) = node
            .lines
            .split_at(node.lines.partition_point(|it| it.at_ms < episode.from_ms));
        let mut nearest = before.iter().rev().chain(after);
        nearest
            .find(|it| it.role == Role::Replica || node.is_master_in(it))
            .map(|it| it.role != Role::Replica)
    }

    /// The list may be from another time, but a failover leaves nodes and slots in their shard.
    fn listed_shards(&self, episode: &Episode) -> Vec<Shard> {
        let owners = self.listed.iter().filter(|it| !it.slots.is_empty());
        let shard = |owner: &redrill_node::SavedNode| {
            let replicas = self
                .listed
                .iter()
                .filter(|it| it.replica_of == Some(owner.id));
            let mut nodes: Vec<Option<Who>> = std::iter::once(owner)
                .chain(replicas)
                .map(|it| self.listed_as(it.id))
                .collect();
            nodes.sort_by_key(|who| {
                who.and_then(|who| self.seems_master(who, episode))
                    .map_or(1, |is| if is { 0 } else { 2 })
            });
            Shard {
                nodes,
                slots: owner.slots.ranges().to_vec(),
            }
        };
        owners.map(shard).collect()
    }

    fn logged_shards(&self, episode: &Episode) -> Vec<Shard> {
        let all = || 0..self.nodes.all.len();
        let master_of = |who: Who| {
            let replaced = episode
                .downs
                .iter()
                .find(|it| it.absence.end.and_then(End::successor) == Some(who));
            let master = replaced
                .map(|it| it.absence.who)
                .or_else(|| self.term(who, episode.from_ms)?.master);
            master.filter(|_| self.seems_master(who, episode) == Some(false))
        };
        let followed = all()
            .filter_map(master_of)
            .filter(|who| self.seems_master(*who, episode).is_none());
        let masters: BTreeSet<Who> = all()
            .filter(|who| self.seems_master(*who, episode) == Some(true))
            .chain(followed)
            .collect();
        let mut shards: Vec<Vec<Option<Who>>> = Vec::new();
        for master in masters {
            let replicas = all().filter(|who| master_of(*who) == Some(master));
            let mut nodes: Vec<Option<Who>> =
                std::iter::once(master).chain(replicas).map(Some).collect();
            let mut own = episode.downs.iter().filter(|it| it.absence.who == master);
            if nodes.len() == 1
                && own.all(|it| matches!(it.absence.end, Some(End::Replaced { .. })))
            {
                nodes.push(None);
            }
            shards.push(nodes);
        }
        // Those that were replaced had a majority against them.
        let replaced = episode
            .downs
            .iter()
            .filter(|it| it.absence.end.and_then(End::successor).is_some());
        let replaced: BTreeSet<Who> = replaced.map(|it| it.absence.who).collect();
        let enough = smallest_that_survives(replaced.len().max(1));
        shards.resize(shards.len().max(enough.voters), vec![None, None]);
        let slots = even_slots(shards.len());
        shards
            .into_iter()
            .zip(slots)
            .map(|(nodes, slots)| Shard {
                nodes,
                slots: vec![slots],
            })
            .collect()
    }
}

/// The usual node-timeout that best fits the time from a closed port to the FAIL mark.
fn likely_timeout_ms(episode: &Episode) -> i64 {
    let took_ms = episode.downs.iter().find_map(|down| {
        let ended = down.absence.process_end()?;
        Some(down.absence.mark()?.at_ms() - ended.at_ms())
    });
    let distance = |ms: &i64| took_ms.map_or(0, |took_ms| (detection_ms(*ms) - took_ms).abs());
    USUAL_MS
        .into_iter()
        .min_by_key(distance)
        .unwrap_or(USUAL_MS[0])
}
