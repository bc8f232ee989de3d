//! V4: epochs never decrease on a node, and after convergence no two masters of a cluster have the
//! same config epoch.
//!
//! Redis does not sync an epoch that a node learned from others, so a crash may undo it. Two things
//! must survive:
//! - what the state file contained when the process ended; after a power loss, what was synced,
//! - every epoch that the node created itself and that others have seen, because Redis syncs it
//!   before sending it (`CLUSTER_TODO_FSYNC_CONFIG`). There are two exceptions: `CLUSTER SET-CONFIG-EPOCH`
//!   saves without an fsync. And a node that is killed during an fsync reads the new epoch when it restarts, but does
//!   not sync the file again. `CLUSTER RESET HARD` may set epochs to 0.
//!
//! Two masters with the same config epoch notice it in the next packet between them
//! (`clusterHandleConfigEpochCollision`). No link is silent for longer than half a node-timeout, so
//! we expect different epochs after a node-timeout and two seconds. A master may first wait for `cluster_state:ok`, because a new
//! epoch would give it its slots back if it has been replaced.

use redrill_node::{EpochChange, Fact};

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Phase, ProcessChange, Record, StateLoad};
use crate::scenario::CrashKind;

pub(super) struct Epochs {
    nodes: Vec<NodeEpochs>,
}

#[derive(Clone, Default)]
struct NodeEpochs {
    written: u64,
    synced: u64,
    /// What the state file must contain at the next start.
    expected: u64,
    /// What the state file contained at this start; `None` if the log does not say.
    loaded: Option<u64>,
    /// The highest epoch that the node created and that others have seen.
    seen_by_others: u64,
    /// The record that shows this.
    seen_index: usize,
    /// An epoch that others may see although it was not synced.
    unsynced: Option<u64>,
    /// When the node got its current config epoch.
    config_epoch_since_us: u64,
}

const COLLISION_SLACK_US: u64 = 2_000_000;

impl Epochs {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            nodes: vec![NodeEpochs::default(); nodes],
        }
    }
}

impl Checker for Epochs {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let at_us = record.at_us;
        if let Event::Node { node, fact } = &record.event {
            self.observe_fact(cluster, *node, fact, index, at_us, findings);
        } else if let Event::StateSaved {
            node,
            synced,
            current_epoch,
            ..
        } = &record.event
        {
            let Some(known) = self.nodes.get_mut(usize::from(*node)) else {
                return;
            };
            known.written = *current_epoch;
            if *synced {
                known.synced = *current_epoch;
            }
        } else if let Event::Process {
            node,
            change: ProcessChange::Crashed(kind),
        } = &record.event
        {
            let Some(known) = self.nodes.get_mut(usize::from(*node)) else {
                return;
            };
            known.expected = match kind {
                CrashKind::PowerOff => known.synced,
                CrashKind::Kill | CrashKind::Shutdown => known.written,
            };
            known.loaded = None;
        } else if let Event::StateLoaded { node, outcome } = &record.event {
            let Some(known) = self.nodes.get_mut(usize::from(*node)) else {
                return;
            };
            known.loaded = match outcome {
                StateLoad::Whole { current_epoch, .. } => Some(*current_epoch),
                StateLoad::Absent | StateLoad::Torn => None,
            };
            if let Some(loaded) = known.loaded.filter(|loaded| *loaded > known.synced) {
                known.unsynced = Some(loaded);
            }
        } else if record.event.begins(Phase::Audit) {
            self.check_unique_epochs(cluster, at_us, findings);
        }
    }
}

impl Epochs {
    fn observe_fact(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        fact: &Fact,
        index: usize,
        at_us: u64,
        findings: &mut Findings,
    ) {
        let Some(now) = cluster.node(node) else {
            return;
        };
        if let Fact::Started {
            id, current_epoch, ..
        } = fact
        {
            if cluster.number(*id) == Some(node) {
                self.check_start(cluster, node, *current_epoch, index, at_us, findings);
            } else if let Some(known) = self.nodes.get_mut(usize::from(node)) {
                *known = NodeEpochs::default();
            }
        } else if let Fact::CurrentEpoch { epoch } = fact {
            // Only CLUSTER RESET HARD decreases it, to 0.
            if *epoch < now.current_epoch && *epoch != 0 {
                let words = format!(
                    "currentEpoch of {} decreased from {} to {epoch}",
                    cluster.name(node),
                    now.current_epoch
                );
                findings.violation(Check::EpochsGrow, at_us, &[node], &[index], words);
            }
        } else if let Fact::ConfigEpoch { epoch, why } = fact {
            let Some(known) = self.nodes.get_mut(usize::from(node)) else {
                return;
            };
            known.config_epoch_since_us = at_us;
            if *why == EpochChange::Operator {
                known.unsynced = Some(*epoch);
            }
            let by_hand = matches!(why, EpochChange::Reset | EpochChange::Operator);
            if *why == EpochChange::Reset {
                *known = NodeEpochs::default();
            }
            if *epoch < now.config_epoch && !by_hand {
                let words = format!(
                    "the config epoch of {} decreased from {} to {epoch}",
                    cluster.name(node),
                    now.config_epoch
                );
                findings.violation(Check::EpochsGrow, at_us, &[node], &[index], words);
            }
        } else if let Fact::PeerConfigEpoch { node: peer, epoch } = fact {
            let Some(peer) = cluster.number(*peer) else {
                return;
            };
            let before = now.view.peer(peer).config_epoch;
            self.epoch_was_seen(peer, *epoch, index);
            if *epoch < before && !cluster.membership.has_left(peer) {
                let words = format!(
                    "{} knew config epoch {before} of {}, and accepted the lower epoch {epoch}",
                    cluster.name(node),
                    cluster.name(peer)
                );
                findings.violation(Check::EpochsGrow, at_us, &[node, peer], &[index], words);
            }
        } else if let Fact::VoteGranted { to, epoch, .. } | Fact::VoteRefused { to, epoch, .. } =
            fact
            && let Some(candidate) = cluster.number(*to)
        {
            self.epoch_was_seen(candidate, *epoch, index);
        }
    }

    /// Another node has seen an epoch that `node` created.
    fn epoch_was_seen(&mut self, node: NodeNumber, epoch: u64, index: usize) {
        let Some(known) = self.nodes.get_mut(usize::from(node)) else {
            return;
        };
        if epoch > known.seen_by_others && known.unsynced != Some(epoch) {
            known.seen_by_others = epoch;
            known.seen_index = index;
        }
    }

    fn check_start(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        current_epoch: u64,
        index: usize,
        at_us: u64,
        findings: &mut Findings,
    ) {
        let Some(known) = self.nodes.get_mut(usize::from(node)) else {
            return;
        };
        let name = cluster.name(node);
        let expected = known.loaded.unwrap_or(known.expected);
        if current_epoch < expected {
            let words = format!(
                "{name} started with currentEpoch {current_epoch}, but its state file contained {expected}"
            );
            findings.violation(Check::EpochIsSaved, at_us, &[node], &[index], words);
        } else if current_epoch < known.seen_by_others && !cluster.membership.has_left(node) {
            let words = format!(
                "other nodes have seen epoch {} of {name}, but it restarted with currentEpoch {current_epoch}",
                known.seen_by_others
            );
            findings.violation(
                Check::EpochIsSaved,
                at_us,
                &[node],
                &[known.seen_index, index],
                words,
            );
        }
        known.config_epoch_since_us = at_us;
        known.seen_by_others = known.seen_by_others.min(current_epoch);
        if let Some(loaded) = known.loaded {
            known.written = known.written.min(loaded);
            known.synced = known.synced.min(loaded);
        }
    }

    fn check_unique_epochs(&self, cluster: &ClusterModel<'_>, at_us: u64, findings: &mut Findings) {
        let mut owners: Vec<(u64, NodeNumber)> = cluster
            .running()
            .filter(|(number, node)| node.replica_of.is_none() && node.view.slots.owns_any(*number))
            .filter(|(_, node)| node.state_ok)
            .map(|(number, node)| (node.config_epoch, number))
            .filter(|(epoch, _)| *epoch > 0)
            .collect();
        owners.sort_unstable();
        let bound_us = cluster.node_timeout_us() + COLLISION_SLACK_US;
        for (index, &(epoch, one)) in owners.iter().enumerate() {
            // Masters of separate clusters never see each other's epochs.
            let mut same = owners[index + 1..].iter().take_while(|it| it.0 == epoch);
            let Some(&(_, other)) = same.find(|it| cluster.membership.are_together(one, it.1))
            else {
                continue;
            };
            let since_us = [one, other]
                .into_iter()
                .flat_map(|node| {
                    let known = self.nodes.get(usize::from(node));
                    let changed = known.map_or(0, |known| known.config_epoch_since_us);
                    let in_state = cluster.node(node).map_or(0, |now| now.state_since_us);
                    [
                        changed,
                        in_state,
                        cluster.connectivity.last_recovered_us(node),
                    ]
                })
                .max()
                .unwrap_or(at_us);
            if !cluster.connectivity.are_connected(one, other)
                || at_us.saturating_sub(since_us) <= bound_us
            {
                continue;
            }
            let words = format!(
                "{} and {} are masters with slots, and both have had config epoch {epoch} for {:.1} s",
                cluster.name(one),
                cluster.name(other),
                (at_us - since_us) as f64 / 1e6,
            );
            findings.violation(Check::EpochsGrow, at_us, &[one, other], &[], words);
        }
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::NodeId;

    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, assert_valid, id};
    use super::*;

    const M2: NodeNumber = 1;

    fn saved(log: &mut Log, synced: bool, current_epoch: u64) {
        let last_vote_epoch = 0;
        log.event(Event::StateSaved {
            node: M2,
            synced,
            current_epoch,
            last_vote_epoch,
        });
    }

    fn back(log: &mut Log, held: u64, current_epoch: u64) {
        log.later(500).process("m2", ProcessChange::Started);
        let outcome = StateLoad::Whole {
            current_epoch: held,
            last_vote_epoch: 0,
        };
        log.event(Event::StateLoaded { node: M2, outcome });
        log.started("m2", current_epoch, 0);
        log.later(2500)
            .state("m2", true, redrill_node::StateReason::AllGood);
    }

    #[test]
    fn an_epoch_that_decreases_without_a_restart_is_flagged() {
        let mut log = Log::formed();
        log.fact("m2", Fact::CurrentEpoch { epoch: 9 });
        log.later(5).fact("m2", Fact::CurrentEpoch { epoch: 8 });
        assert_breaks(
            &log.converge_and_check(),
            Invariant::V4,
            "decreased from 9 to 8",
        );
    }

    #[test]
    fn a_node_that_starts_below_its_state_file_is_flagged() {
        let mut log = Log::formed();
        saved(&mut log, true, 5);
        log.later(10).crash("m2", CrashKind::Kill);
        back(&mut log, 5, 1);
        assert_breaks(
            &log.converge_and_check(),
            Invariant::V4,
            "its state file contained 5",
        );
    }

    #[test]
    fn a_power_loss_may_undo_an_epoch_learned_from_others() {
        let mut log = Log::formed();
        saved(&mut log, true, 5);
        log.fact("m2", Fact::CurrentEpoch { epoch: 9 });
        saved(&mut log, false, 9);
        log.later(10).crash("m2", CrashKind::PowerOff);
        back(&mut log, 5, 5);
        assert_valid(&log.converge_and_check());
    }

    #[test]
    fn an_epoch_that_others_saw_must_survive_a_power_loss() {
        let mut log = Log::formed();
        saved(&mut log, true, 5);
        log.fact(
            "m2",
            Fact::ConfigEpoch {
                epoch: 9,
                why: EpochChange::Bump,
            },
        );
        log.later(1).fact(
            "m1",
            Fact::PeerConfigEpoch {
                node: id("m2"),
                epoch: 9,
            },
        );
        log.later(10).crash("m2", CrashKind::PowerOff);
        back(&mut log, 5, 5);
        assert_breaks(
            &log.converge_and_check(),
            Invariant::V4,
            "restarted with currentEpoch 5",
        );
    }

    #[test]
    fn an_epoch_whose_sync_was_interrupted_may_be_lost_after_the_restart() {
        let mut log = Log::formed();
        saved(&mut log, true, 5);
        saved(&mut log, false, 9);
        log.later(10).crash("m2", CrashKind::Kill);
        back(&mut log, 9, 9);
        let (node, epoch) = (id("m2"), 9);
        log.later(1)
            .fact("m1", Fact::PeerConfigEpoch { node, epoch });
        log.later(10).crash("m2", CrashKind::PowerOff);
        back(&mut log, 5, 5);
        assert_valid(&log.converge_and_check());
    }

    #[test]
    fn a_decreasing_epoch_of_a_peer_is_flagged() {
        let mut log = Log::formed();
        log.fact(
            "m1",
            Fact::PeerConfigEpoch {
                node: id("m2"),
                epoch: 9,
            },
        );
        log.later(5).fact(
            "m1",
            Fact::PeerConfigEpoch {
                node: id("m2"),
                epoch: 8,
            },
        );
        assert_breaks(
            &log.converge_and_check(),
            Invariant::V4,
            "m1 knew config epoch 9 of m2",
        );
    }

    fn collision(log: &mut Log) {
        log.fact(
            "m2",
            Fact::ConfigEpoch {
                epoch: 3,
                why: EpochChange::Takeover,
            },
        );
        let node: NodeId = id("m2");
        log.later(1);
        for viewer in ["m1", "m3"] {
            log.fact(viewer, Fact::PeerConfigEpoch { node, epoch: 3 });
        }
    }

    #[test]
    fn two_masters_that_keep_one_config_epoch_are_flagged() {
        let mut log = Log::formed();
        collision(&mut log);
        assert_breaks(
            &log.converge_and_check(),
            Invariant::V4,
            "both have had config epoch 3",
        );
    }

    #[test]
    fn a_collision_that_was_resolved_is_fine() {
        let mut log = Log::formed();
        collision(&mut log);
        log.later(1).fact("m2", Fact::CurrentEpoch { epoch: 4 });
        log.fact(
            "m2",
            Fact::ConfigEpoch {
                epoch: 4,
                why: EpochChange::Collision,
            },
        );
        assert_valid(&log.converge_and_check());
    }

    #[test]
    fn a_recent_collision_of_epochs_is_fine() {
        let mut log = Log::formed();
        log.phase(Phase::Heal).phase(Phase::Converge).later(10_000);
        collision(&mut log);
        log.later(500).phase(Phase::Audit);
        assert_valid(&log.check());
    }
}
