//! C, L: a replica moves to another shard only for a master without working replicas, and then exactly one moves.
//!
//! Each replica decides from its own table (`clusterHandleSlaveMigration`), so we repeat the decision with that table.

use litemap::LiteMap;
use redrill_node::{Fact, RoleChange};

use super::cluster_model::ClusterView;
use super::cluster_state::changes_state;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

/// `CLUSTER_SLAVE_MIGRATION_DELAY`, and some runs of the cron, µs.
const MOVES_WITHIN_US: u64 = 6_000_000;

/// By node: the index and time of the last change of its table.
#[derive(Default)]
pub(super) struct ReplicaMigrations(LiteMap<NodeNumber, (usize, u64)>);

impl Checker for ReplicaMigrations {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        let Event::Node { node, fact } = event else {
            return;
        };
        if !changes_state(fact) {
            return;
        }
        let (cause, since_us) = self
            .0
            .insert(*node, (index, *at_us))
            .unwrap_or((index, *at_us));
        let name = || cluster.name(*node);
        if let Fact::Role {
            replica_of: Some(target),
            why: RoleChange::ReplicaMigration,
        } = fact
        {
            // The table of a real server may have changed after its decision.
            if let Some(target) = cluster.member(*node, *target).filter(|_| since_us < *at_us)
                && let Some(Err(why)) = decide(cluster, *node, Some(target))
            {
                let words = format!(
                    "{} moved to {}, although {why}",
                    name(),
                    cluster.name(target)
                );
                findings.violation(
                    Check::MovesIfAllowed,
                    *at_us,
                    &[*node, target],
                    &[index],
                    words,
                );
            }
        } else if at_us - since_us > MOVES_WITHIN_US
            && cluster.keeps_time_since(*node, since_us)
            && let Some(Ok(orphan)) = decide(cluster, *node, None)
        {
            let words = format!(
                "{} did not move to {}, which had no working replica for {:.1} s",
                name(),
                cluster.name(orphan),
                (at_us - since_us) as f64 / 1e6,
            );
            findings.violation(
                Check::MovesIfNeeded,
                *at_us,
                &[*node, orphan],
                &[cause],
                words,
            );
        }
    }
}

/// The master to which a replica must move, or why it may not. `None` if we cannot tell.
fn decide(
    cluster: &ClusterModel<'_>,
    node: NodeNumber,
    target: Option<NodeNumber>,
) -> Option<Result<NodeNumber, &'static str>> {
    let model = cluster.node(node)?;
    let (view, master) = (&model.view, model.replica_of?);
    let shards = shards(view);
    let working =
        |replicas: &[NodeNumber]| replicas.iter().filter(|it| !view.peer(**it).failed).count();
    let is_orphan =
        |it: &NodeNumber| view.votes(*it) && shards.get(it).is_none_or(|it| working(it) == 0);
    let orphan = target.or_else(|| shards.keys().copied().find(is_orphan))?;
    let config = cluster.config_of(node)?;
    let is_plain = |it| !cluster.membership.has_left(it) && !view.peer(it).master_is_unknown;
    if !view.known().all(is_plain) || !shards.contains_key(&master) {
        return None;
    }
    let most = shards.values().map(|it| working(it)).max()?;
    let healthy = shards[&master].iter().map(|it| view.peer(*it));
    let healthy = healthy.filter(|it| !it.failed && !it.suspected).count();
    let richest = shards.values().filter(|it| working(it) == most).flatten();
    let id = |it: &&NodeNumber| {
        cluster
            .header()
            .nodes
            .get(usize::from(**it))
            .map(|it| it.id)
    };
    let obstacles = [
        (
            !config.cluster_allow_replica_migration,
            "it has cluster-allow-replica-migration no",
        ),
        (!is_orphan(&orphan), "that master had a working replica"),
        (!model.state_ok, "its cluster state was fail"),
        (
            most < 2 || healthy <= config.cluster_migration_barrier.into(),
            "it left too few replicas behind",
        ),
        (
            richest.min_by_key(id) != Some(&node),
            "it was the turn of another replica",
        ),
    ];
    let obstacle = obstacles.into_iter().find(|it| it.0);
    Some(obstacle.map_or(Ok(orphan), |it| Err(it.1)))
}

/// The replicas of each master that has any and is not FAIL.
fn shards(view: &ClusterView) -> LiteMap<NodeNumber, Vec<NodeNumber>> {
    let mut shards: LiteMap<_, Vec<_>> = LiteMap::new();
    for replica in view.known() {
        let is_up = |it: &NodeNumber| view.peer(*it).replica_of.is_none() && !view.peer(*it).failed;
        if let Some(master) = view.peer(replica).replica_of.filter(is_up) {
            shards.entry(master).or_default().push(replica);
        }
    }
    shards
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, id};
    use super::*;

    /// `m1` has the replicas `r1` and `r2`, and `r3`, the only one of `m3`, has failed.
    fn orphaned(viewer: &str, directives: &[(&str, &str)]) -> Log {
        let mut log = Log::with_packets(directives);
        let (replica_of, why) = (Some(id("m1")), RoleChange::Operator);
        log.fact("r2", Fact::Role { replica_of, why });
        log.sees_replica("r1", "r2", "m1")
            .believes_failure(viewer, "r3");
        log
    }

    fn moves(replica: &str, directives: &[(&str, &str)]) -> String {
        let (replica_of, why) = (Some(id("m3")), RoleChange::ReplicaMigration);
        let mut log = orphaned(replica, directives);
        log.later(5100)
            .fact(replica, Fact::Role { replica_of, why });
        log.said(Check::MovesIfAllowed)
    }

    #[test]
    fn only_the_replica_with_the_smallest_id_moves() {
        assert_eq!(moves("r1", &[]), "");
        assert_eq!(
            moves("r2", &[]),
            "r2 moved to m3, although it was the turn of another replica"
        );
    }

    #[test]
    fn no_replica_moves_beyond_the_barrier() {
        assert!(
            moves("r1", &[("cluster-migration-barrier", "2")])
                .ends_with("it left too few replicas behind")
        );
    }

    #[test]
    fn the_replica_whose_turn_it_is_must_move() {
        let stays = |replica| {
            let mut log = orphaned(replica, &[]);
            log.later(7000)
                .suspects(replica, "m2")
                .said(Check::MovesIfNeeded)
        };
        assert!(stays("r1").starts_with("r1 did not move to m3"));
        assert_eq!(stays("r2"), "");
    }
}
