//! The conditions of known bugs in the facts of a run.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::{Fact, FailoverKind, NodeId, RoleChange, SlotChange, SlotSet};
use redrill_sim::scenario::CrashKind;
use redrill_sim::state::NodeState;
use redrill_sim::succession::CRON_US;
use redrill_sim::trace::{Event, NodeNumber, PauseKind, ProcessChange, Record};
use rustc_hash::FxHashMap;

use super::clues::Clue;
use super::scene::{Scene, has_logged};
use super::tables::unmarked_old_ids;
use crate::hunt::identity::{Damage, Identity, last_state};

/// `CLUSTER_WRITABLE_DELAY`: after its start, a master does not count the masters for this long.
const UNCOUNTED_US: u64 = 2_000_000;

/// For this long, a master waits until its replicas have executed `CLUSTER SETSLOT`.
const SETSLOT_US: u64 = 2_000_000;

/// A healthy disk takes at most this long to save the node table.
const SAVE_US: u64 = 50_000;

/// `CLUSTER_MF_TIMEOUT`
const MANUAL_FAILOVER_US: u64 = 5_000_000;

/// Whether a replica that is not in sync has a master whose snapshots for two channels fail because of their format.
pub(super) fn cannot_save_for_dual_channel(scene: &Scene<'_>) -> bool {
    let fails = |replica: NodeNumber| {
        scene.master_of(replica).is_some_and(|master| {
            scene.ever_logged(master, Clue::SavesForDualChannel)
                && scene.ever_logged(master, Clue::KeyNeedsNewerFormat)
        })
    };
    if scene.identity != Identity::NotRecovered(Damage::OutOfSync) {
        // A violation about failed copies names the replica first.
        return scene.violation.nodes.first().copied().is_some_and(fails);
    }
    last_state(scene.before).is_some_and(|state| {
        let mut lagging = state.members().filter(|(_, node)| is_out_of_sync(node));
        lagging.all(|(replica, _)| fails(replica))
    })
}

const fn is_out_of_sync(node: &NodeState) -> bool {
    node.replica_of.is_some() && !node.in_sync
}

/// Whether the damage is about an id that no process has any more, and that a node has not marked as FAIL.
pub(super) fn waits_for_old_id(scene: &Scene<'_>) -> bool {
    let old_ids = unmarked_old_ids(&scene.trace.header, scene.before);
    let waits = |(_, node): (NodeNumber, &NodeState)| {
        let silent = node.silent.iter().map(|master| master.id);
        let own_master = node.replica_of.filter(|_| is_out_of_sync(node));
        silent.chain(own_master).any(|id| old_ids.contains(&id))
    };
    if scene.identity == Identity::NotRecovered(Damage::StaleNode) {
        return !old_ids.is_empty();
    }
    last_state(scene.before).is_some_and(|state| state.members().any(waits))
}

/// Whether a node has crashed in a `CLUSTER RESET` that its master had got, or that its append-only file has.
pub(super) fn replays_reset(scene: &Scene<'_>) -> bool {
    let was_reset = |master: NodeNumber| {
        scene.facts().any(|(_, node, fact)| {
            node == master && matches!(fact, Fact::Role { why, .. } if *why == RoleChange::Reset)
        })
    };
    let mut sources = scene
        .violation
        .nodes
        .iter()
        .flat_map(|node| [Some(*node), scene.master_of(*node)])
        .flatten();
    scene.logged(Clue::ResetFailed)
        || scene.logged(Clue::ReplyWithoutConnection) && sources.any(was_reset)
}

/// Whether an operator has given slots to a node while it was a replica.
pub(super) fn got_slots_as_replica(scene: &Scene<'_>) -> bool {
    let mut is_replica = false;
    scene.own_facts().any(|(_, fact)| {
        if let Fact::Role { replica_of, .. } = fact {
            is_replica = replica_of.is_some();
        }
        let Fact::SlotsOwned {
            owner: Some(owner),
            why: SlotChange::Operator,
            ..
        } = fact
        else {
            return false;
        };
        let owner = scene.node_with(*owner);
        is_replica && owner.is_some_and(|owner| scene.violation.nodes.contains(&owner))
    })
}

/// Whether an operator has sent the node a `CLUSTER SETSLOT`.
pub(super) fn got_setslot(scene: &Scene<'_>) -> bool {
    scene.before.iter().any(|record| {
        matches!(&record.event, Event::Operator { node, command, .. }
            if scene.violation.nodes.contains(node) && command.contains("CLUSTER SETSLOT"))
    })
}

/// Whether a node has become a replica during a slow script, and has not copied all data since. We see its new role when the
/// script has ended.
pub(super) fn was_replaced_during_script(scene: &Scene<'_>) -> bool {
    let Some(&replica) = scene.violation.nodes.first() else {
        return false;
    };
    let (mut script_ended_us, mut has_own_writes) = (None, false);
    for (at_us, _, fact) in scene.facts().filter(|(_, node, _)| *node == replica) {
        if *fact == Fact::ScriptEnded {
            script_ended_us = Some(at_us);
        } else if let Fact::Role {
            why: RoleChange::SlotsTaken,
            ..
        } = fact
        {
            has_own_writes |= script_ended_us == Some(at_us);
        } else if let Fact::FullResyncDone { .. } = fact {
            has_own_writes = false;
        }
    }
    has_own_writes
}

/// Whether the master of a replica has loaded a snapshot, aborted that dual-channel sync, and was then promoted. A later
/// full sync of either node ends the effect.
pub(super) fn follows_master_with_old_id(scene: &Scene<'_>) -> bool {
    const STEPS: [Clue; 3] = [
        Clue::LoadedSnapshot,
        Clue::DualChannelAborted,
        Clue::KeepsSecondaryId,
    ];
    let Some(&replica) = scene.violation.nodes.first() else {
        return false;
    };
    let Some(master) = scene.master_of(replica) else {
        return false;
    };
    let mut steps_seen = 0;
    for record in scene.before {
        if let Event::Node {
            node,
            fact: Fact::FullResyncDone { .. },
        } = &record.event
            && [replica, master].contains(node)
        {
            steps_seen = 0;
        } else if let Some(&next) = STEPS.get(steps_seen)
            && has_logged(record, master, next)
        {
            steps_seen += 1;
        }
    }
    steps_seen == STEPS.len()
}

pub(super) fn has_other_databases(scene: &Scene<'_>) -> bool {
    let nodes = &scene.violation.nodes;
    scene.before.iter().any(|record| {
        matches!(&record.event, Event::DatabasesDiffer { replica } if nodes.first() == Some(replica))
    })
}

/// Whether a node has sent a MEET to the address of each newcomer, only because the old id had no connection to it.
pub(super) fn was_called_unheard(scene: &Scene<'_>) -> bool {
    let nodes = &scene.trace.header.nodes;
    scene.violation.nodes.iter().all(|newcomer| {
        let meets = Clue::Meets(nodes[usize::from(*newcomer)].id);
        let mut records = scene.trace.records.iter();
        records.any(|record| {
            matches!(&record.event, Event::Logged { line, .. } if Clue::of(line) == Some(meets))
        })
    })
}

/// Whether a node has learned others after its last `CLUSTER MEET`, but no other node has learned anybody.
pub(super) fn has_one_sided_meet(scene: &Scene<'_>) -> bool {
    let mut learners = BTreeSet::new();
    for Record { event, .. } in scene.before.iter().rev() {
        if let Event::Node {
            node,
            fact: Fact::NodeAdded { .. },
        } = event
        {
            learners.insert(node);
        } else if let Event::Operator {
            node,
            command,
            failed: false,
            ..
        } = event
            && command.starts_with("CLUSTER MEET")
        {
            return learners == BTreeSet::from([node]);
        }
    }
    false
}

/// Whether a replica has given back only slots that a `CLUSTER SETSLOT` of its master had just brought.
pub(super) fn has_just_got_slot(scene: &Scene<'_>) -> bool {
    let violation = scene.violation;
    let (mut got, mut lost, mut is_replica) = (SlotSet::new(), SlotSet::new(), false);
    for (at_us, node, fact) in scene.facts() {
        if Some(&node) != violation.nodes.first() {
            continue;
        } else if let Fact::Role { replica_of, .. } = fact {
            is_replica = replica_of.is_some();
        } else if let Fact::SlotsOwned { slots, why, .. } = fact {
            lost = slots.iter().collect();
            if *why == SlotChange::SetSlot && at_us + SETSLOT_US > violation.at_us {
                got.insert_all(&lost);
            }
        }
    }
    is_replica && lost.iter().all(|slot| got.contains(slot))
}

/// Whether the new owner has heard of a higher config epoch of its master since it last asked for votes.
pub(super) fn was_outbid(scene: &Scene<'_>) -> bool {
    let nodes = &scene.violation.nodes;
    let mut raised = FxHashMap::default();
    for (_, node, fact) in scene.facts().rev() {
        if [nodes.first(), nodes.last()] != [Some(&node); 2] {
            continue;
        } else if let Fact::PeerConfigEpoch { node, epoch } = fact {
            raised.entry(node).or_insert(epoch);
        } else if let Fact::ElectionStarted { epoch, master, .. } = fact {
            return raised.get(master).is_some_and(|it| *it > epoch);
        }
    }
    false
}

/// Whether a node has read a higher claim of the new owner, and then an old message that names it as a master with the epoch
/// that we saw. If both come in one turn, we never see the higher epoch in the table.
pub(super) fn has_lowered_new_owner(scene: &Scene<'_>) -> bool {
    let mut facts = scene.facts().rev();
    let Some((
        moved_us,
        viewer,
        Fact::SlotsOwned {
            owner: Some(owner),
            epoch,
            ..
        },
    )) = facts.next()
    else {
        return false;
    };
    let of_turn = facts.take_while(|(at_us, ..)| *at_us == moved_us);
    let mut latest = of_turn.filter_map(|(_, node, fact)| {
        let Fact::PacketRead { packet } = fact else {
            return None;
        };
        (node == viewer).then_some(packet)
    });
    let has_old_message =
        latest.any(|packet| packet.replica_of == Some(*owner) && packet.config_epoch == *epoch);
    let mut earlier_claims = latest.filter_map(|packet| packet.claim.as_ref());
    has_old_message && earlier_claims.any(|claim| claim.owner == *owner && claim.epoch > *epoch)
}

/// Whether the last master that told a node of its demotion named a successor whose role has not changed since then.
///
/// We read packets, because a table that we see only now and then can miss a promotion that is undone at once.
pub(super) fn follows_old_master(scene: &Scene<'_>) -> bool {
    let mut masters = BTreeSet::new();
    let mut demotion = None;
    for (at_us, fact) in scene.own_facts() {
        let Fact::PacketRead { packet } = fact else {
            continue;
        };
        if let Some(successor) = packet.replica_of {
            if masters.remove(&packet.sender) {
                demotion = Some((at_us, successor));
            }
        } else {
            masters.insert(packet.sender);
        }
    }
    demotion.is_some_and(|(demoted_us, successor)| {
        let mut since = scene.own_facts().filter(|(at_us, _)| *at_us >= demoted_us);
        !since.any(|(_, fact)| matches!(fact, Fact::PeerRole { node, .. } if *node == successor))
    })
}

/// Whether a node has ended after a vote while it was still waiting for its disk.
pub(super) fn ended_while_voting(scene: &Scene<'_>) -> bool {
    let (mut voted_us, mut waits, mut has_ended_so) = (None, false, false);
    for Record { at_us, event } in scene.before {
        if let Event::Node { node, fact } = event
            && scene.violation.nodes.contains(node)
            && let Fact::VoteGranted { .. } = fact
        {
            voted_us = Some(*at_us);
        } else if let Event::Process { node, change } = event
            && scene.violation.nodes.contains(node)
        {
            match change {
                ProcessChange::Stalled(kind) => waits = *kind == PauseKind::Disk,
                ProcessChange::Started | ProcessChange::Resumed => {
                    (voted_us, waits) = (None, false)
                }
                ProcessChange::Crashed(_) => {
                    has_ended_so =
                        voted_us.is_some_and(|voted_us| waits || *at_us < voted_us + SAVE_US);
                }
            }
        }
    }
    has_ended_so
}

/// Whether a master that was just replaced has won a manual failover for which its successor never paused.
pub(super) fn failed_back_without_pause(scene: &Scene<'_>) -> bool {
    let mut evidence = scene.violation.evidence.iter();
    let victory = evidence.find_map(|&index| {
        let Event::Node {
            node,
            fact:
                Fact::ElectionWon {
                    master,
                    how: FailoverKind::Manual,
                    ..
                },
        } = scene.trace.records.get(index)?.event
        else {
            return None;
        };
        Some((index, node, scene.node_with(master)?))
    });
    let Some((index, winner, loser)) = victory else {
        return false;
    };
    let since_us = scene.trace.records[index]
        .at_us
        .saturating_sub(MANUAL_FAILOVER_US);
    let earlier = scene.trace.records[..index].iter().rev();
    let mut recent = earlier.take_while(|record| record.at_us >= since_us);
    let is_demotion = |record: &Record| matches!(record.event, Event::Node { node, fact: Fact::Role { why: RoleChange::SlotsTaken, .. } } if node == winner);
    let last = recent
        .find(|record| is_demotion(record) || has_logged(record, loser, Clue::PausesForFailover));
    last.is_some_and(is_demotion)
}

/// Whether the last thing that a node did before it started again was to ask for votes.
pub(super) fn ended_while_asking(scene: &Scene<'_>) -> bool {
    let (violation, facts) = (scene.violation, scene.own_facts().rev());
    let mut earlier = facts.skip_while(|it| it.0 == violation.at_us).peekable();
    let last_us = earlier.peek().map(|it| it.0);
    let mut last = earlier.take_while(|it| Some(it.0) == last_us);
    last.any(|it| matches!(it.1, Fact::ElectionStarted { .. }))
}

/// Whether the last record is the FAIL mark of a master that has just started.
pub(super) fn has_not_counted_masters(scene: &Scene<'_>) -> bool {
    let records = scene.before;
    let Some(Record {
        at_us: marked_us,
        event:
            Event::Node {
                node: marker,
                fact:
                    Fact::MarkedFailing {
                        counted_self: true, ..
                    },
            },
    }) = records.last()
    else {
        return false;
    };
    let (mut until_us, mut pause) = (0, None);
    for Record { at_us, event } in records {
        if let Event::Process { node, change } = event
            && node == marker
        {
            match (*change, pause.take()) {
                (ProcessChange::Started, _)
                | (ProcessChange::Resumed, Some(PauseKind::Loading)) => {
                    until_us = at_us + UNCOUNTED_US + CRON_US;
                }
                (ProcessChange::Stalled(kind), _) if *at_us < until_us => pause = Some(kind),
                (ProcessChange::Resumed, Some(_)) => until_us = until_us.max(at_us + CRON_US),
                _ => {}
            }
        } else if matches!(event, Event::Node { node, fact: Fact::ClusterState { ok: true, .. } } if node == marker)
        {
            until_us = 0;
        }
    }
    *marked_us < until_us
}

/// What a process has got from an operator.
struct Received {
    id: NodeId,
    slots: SlotSet,
}

/// Whether nodes disagree in the end only about slots that a master got from an operator, and did not have any more when
/// it started after a power loss.
pub(super) fn disputes_forgotten_slots(scene: &Scene<'_>) -> bool {
    let mut received: LiteMap<NodeNumber, Received> = LiteMap::new();
    let mut forgotten: LiteMap<NodeNumber, SlotSet> = LiteMap::new();
    let mut disputed = SlotSet::new();
    for Record { event, .. } in scene.before {
        if let Event::Node {
            node,
            fact: Fact::Started { id, .. },
        } = event
        {
            received.insert(
                *node,
                Received {
                    id: *id,
                    slots: SlotSet::new(),
                },
            );
        } else if let Event::Node {
            node,
            fact: Fact::SlotsOwned {
                owner, slots, why, ..
            },
        } = event
            && let Some(own) = received.get_mut(node).filter(|it| Some(it.id) == *owner)
        {
            let slots = slots.iter().collect();
            if matches!(why, SlotChange::SetSlot | SlotChange::Operator) {
                own.slots.insert_all(&slots);
            } else if *why == SlotChange::Restored {
                forgotten.entry(*node).or_default().remove_all(&slots);
            }
        } else if let Event::Process {
            node,
            change: ProcessChange::Crashed(CrashKind::PowerOff),
        } = event
            && let Some(own) = received.remove(node)
        {
            forgotten.entry(*node).or_default().insert_all(&own.slots);
        } else if let Event::State(state) = event {
            disputed = state
                .members()
                .flat_map(|(_, node)| &node.misplaced)
                .collect();
        }
    }
    let is_forgotten = |slot| forgotten.values().any(|it| it.contains(slot));
    !disputed.is_empty() && disputed.iter().all(is_forgotten)
}
