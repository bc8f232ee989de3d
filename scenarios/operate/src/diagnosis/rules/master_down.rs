//! ## master-down
//!
//! A master does not run, and no replica has replaced it. By default (`cluster-require-full-coverage yes`), all other
//! shards refuse commands too.
//!
//! An election takes a few seconds after the FAIL mark. If it takes longer, the replica may never have synced, its data may
//! be too old, or it has `cluster-replica-no-failover yes`. Give `redrill incident` its log or the address of a node.

use redrill_node::NodeFlags;
use redrill_reports::diagnostics::{Sentence, codes, sentence};
use redrill_reports::text::rough_time;
use redrill_sim::dead_ends::no_takeover;
use redrill_sim::judge::cluster_state::{Link, Obstacle, Process, Quorum, Role, State, Unfit};
use redrill_sim::succession::Refusal;

use crate::diagnosis::outage::{Reason, Unless};
use crate::diagnosis::phrases::some_of;
use crate::import::facts::disagreements::Mistake;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::logged::Logged;
use crate::import::facts::lost_nodes::{is_forgotten, is_loading, is_long_silent, silent_ms};

const WAIT: &str = "If this has just begun, wait for twice the node-timeout, and ask again: a replica may take over by itself.";

const FACTOR: &str = "cluster-replica-validity-factor";

/// A list and an `INFO` are not of the same moment, and a ping goes out some time after a failure, ms.
const NOISE_MS: u64 = 60_000;

/// Nodes that start together find each other within this time, if they do.
const REJOINS_WITHIN_S: u64 = 3;

pub(crate) fn reasons(imported: &Imported<'_>) -> Vec<Reason> {
    let state = &imported.state;
    let is_early = state.lost_owners().all(|master| {
        may_be_replaced(state, master) && !is_long_silent(&imported.nodes[master], imported.known)
    });
    let subject = lost_masters_are(imported);
    let dead = state
        .lost_owners()
        .filter(|master| seems_dead(imported, *master));
    let each = dead.map(|master| {
        let name = |node: usize| imported.nodes[node].name.as_str();
        let hangs = |replica: usize| state.members[replica].process == Ok(Process::Hangs);
        let why = match state.lack_of_heirs(master) {
            Ok(Some(Obstacle::ReplicasLost)) if state.replicas_of(master).any(hangs) => {
                "no replica of it answers".into()
            }
            Ok(Some(Obstacle::ReplicasLost)) if has_loading_replica(imported, master) => {
                "a replica of it is still loading".into()
            }
            Ok(Some(obstacle)) => no_takeover(&obstacle, |node| Sentence::node(name(node))),
            Ok(None) | Err(_) => "no replica has taken over".into(),
        };
        let fate = if is_loading(&imported.nodes[master], imported.known) {
            "is still loading its files"
        } else {
            "does not run"
        };
        let sentence = sentence!("{} {fate}, and {}", Sentence::node(name(master)), why);
        let mut reason = Reason::new(codes::MASTER_DOWN, sentence, exceptions(imported, master));
        if reason.unless.contains(&Unless::OneView) {
            reason.head.title =
                sentence!("{} out of service, and no replica has taken over", subject);
        } else if is_early {
            reason.head.title = sentence!("{} out of service, and not replaced yet", subject);
            reason.head.cautions.push(WAIT.into());
        }
        reason.in_drill()
    });
    each.collect()
}

/// A lost master that hangs, or whose address another node has, is the subject of another rule.
pub(super) fn seems_dead(imported: &Imported<'_>, master: usize) -> bool {
    imported.state.members[master].process == Ok(Process::Down) && !imported.is_displaced(master)
}

/// It answers no ping on the cluster bus until it has loaded, so the lists have it as failed.
fn has_loading_replica(imported: &Imported<'_>, master: usize) -> bool {
    let mut replicas = imported.state.replicas_of(master);
    replicas.any(|replica| is_loading(&imported.nodes[replica], imported.known))
}

fn may_be_replaced(state: &State, master: usize) -> bool {
    !matches!(state.takeover(master), Ok(Err(_)))
}

/// What could still bring the slots of a lost master back.
pub(super) fn exceptions(imported: &Imported<'_>, master: usize) -> Vec<Unless> {
    let Imported {
        known,
        nodes,
        state,
        ..
    } = imported;
    let is_doubtful = |named: &NamedNode| {
        (named.is_added || named.node.link_up || !named.has(NodeFlags::FAIL))
            && !known.has_logged(named.node.id, Logged::Ended)
    };
    let has_asked_a_master =
        known.asked.is_some() && state.owners().any(|node| !nodes[node].is_lost);
    // The other nodes hear of it again from a replica that still knows it.
    // It may also be the node with which one has begun a handshake.
    let has_handshake = known
        .nodes
        .iter()
        .any(|node| node.flags.contains(NodeFlags::HANDSHAKE));
    let may_return = is_forgotten(&nodes[master], nodes, known)
        && (has_handshake || !state.candidates(master).is_empty());
    let mut uptimes_s = known
        .answers
        .values()
        .filter_map(|answers| answers.field("uptime_in_seconds")?.parse::<u64>().ok());
    let has_new_process = uptimes_s.any(|seconds| seconds <= REJOINS_WITHIN_S);
    let mut replicas = state.replicas_of(master).map(|replica| &nodes[replica]);
    let may_have_replica = replicas.any(|named| named.is_lost && is_doubtful(named));
    let all = [
        (
            !has_asked_a_master && (may_have_replica || imported.lost_masters().any(is_doubtful)),
            Unless::OneView,
        ),
        (may_be_replaced(state, master), Unless::Election),
        (
            state
                .owners()
                .chain(state.replicas_of(master))
                .any(|node| state.members[node].process == Ok(Process::Hangs)),
            Unless::ProcessContinues,
        ),
        (
            imported
                .lost_masters()
                .any(|named| is_loading(named, known))
                || has_loading_replica(imported, master),
            Unless::StartEnds,
        ),
        (
            may_return && state.quorum().is_ok_and(Quorum::is_met)
                || has_forgotten_a_voter(imported, master),
            Unless::Gossip,
        ),
        (
            has_new_process && imported.lost_masters().any(is_doubtful),
            Unless::NodesMeet,
        ),
    ];
    all.into_iter()
        .filter_map(|(holds, unless)| holds.then_some(unless))
        .collect()
}

/// Whether a replica of this master lacks a running master that other nodes still know.
fn has_forgotten_a_voter(imported: &Imported<'_>, master: usize) -> bool {
    let state = &imported.state;
    imported.disagreements.iter().any(|found| {
        found.mistake == Mistake::Unknown
            && !found.is_unanimous
            && state
                .replicas_of(master)
                .any(|replica| found.observers.contains(&replica))
            && state.owners().any(|voter| found.subjects.contains(&voter))
    })
}

/// Such as `m1 and m2 are`.
pub(super) fn lost_masters_are(imported: &Imported<'_>) -> Sentence {
    let lost = imported.names(imported.state.lost_owners());
    some_of(&lost) + if lost.len() == 1 { " is" } else { " are" }
}

/// Why a replica does not take over, if the input shows that.
pub(crate) fn why_unfit(imported: &Imported<'_>, replica: usize) -> Option<Sentence> {
    let name = &imported.nodes[replica].name;
    Some(match imported.state.unfit(replica).ok()?? {
        Unfit::Barred(Refusal::NotAllowed) => {
            sentence!(
                "{} has cluster-replica-no-failover yes.",
                Sentence::node(name)
            )
        }
        Unfit::Barred(Refusal::NeverConnected) => {
            sentence!(
                "{} has not synced since its start, so {FACTOR} bars it.",
                Sentence::node(name)
            )
        }
        Unfit::Barred(Refusal::DataTooOld { age_us, limit_us }) => {
            let [age, limit] = [age_us, limit_us].map(|us| rough_time(us as f64 / 1000.0));
            sentence!(
                "The data of {} are too old: {age}, and {FACTOR} allows {limit}.",
                Sentence::node(name)
            )
        }
        Unfit::CutOff => {
            sentence!(
                "{} is cut off from a majority of the masters. Check its cluster bus port.",
                Sentence::node(name)
            )
        }
        Unfit::Passive if imported.nodes[replica].is_forgotten => {
            sentence!(
                "The masters have forgotten {}, so they must meet it before any election.",
                Sentence::node(name)
            )
        }
        Unfit::Lost | Unfit::Passive => return None,
    })
}

/// For a replica that lost its link long before its master fell silent.
pub(crate) fn missed_writes(imported: &Imported<'_>, replica: usize) -> Option<Sentence> {
    let member = &imported.state.members[replica];
    let (Role::ReplicaOf(master), Ok(Link::Down { for_us })) = (member.role, member.link) else {
        return None;
    };
    let silent_ms = silent_ms(&imported.nodes[master], imported.known)?;
    let missed_ms = (for_us.ok()? / 1000).saturating_sub(silent_ms);
    let (name, time) = (&imported.nodes[replica].name, rough_time(missed_ms as f64));
    (missed_ms > NOISE_MS).then(|| {
        sentence!(
            "{} has had no link for long, so its promotion loses up to {time} of writes.",
            Sentence::node(name)
        )
    })
}

/// By default, they stop too.
pub(crate) fn other_shards(state: &State) -> Option<&'static str> {
    state.lost_owners().next()?;
    let mut running = state
        .owners()
        .filter(|master| !state.members[*master].is_lost());
    running.clone().next()?;
    let go_on = running.all(|master| {
        state.members[master].settings.needs_full_coverage == Ok(false)
            && !matches!(state.writes(master), Ok(Err(_)))
    });
    go_on.then_some("With cluster-require-full-coverage no, this does not stop the other shards.")
}
