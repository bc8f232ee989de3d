//! ## master-down
//!
//! A master does not run, and no replica has replaced it. By default (`cluster-require-full-coverage yes`), all other
//! shards refuse commands too.
//!
//! An election takes a few seconds after the FAIL mark. If it takes longer, the replica may never have synced, its data may
//! be too old, or it has `cluster-replica-no-failover yes`. Give `redrill incident` its log or the address of a node.

use redrill_node::NodeFlags;
use redrill_reports::diagnostics::codes;
use redrill_reports::text::rough_time;
use redrill_sim::dead_ends::no_takeover;
use redrill_sim::judge::cluster_state::{Link, Process, Quorum, Role, State, Unfit};
use redrill_sim::succession::Refusal;

use crate::diagnosis::outage::{Reason, Unless};
use crate::diagnosis::phrases::some_of;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::logged::Logged;
use crate::import::facts::lost_nodes::{is_forgotten, is_loading, is_long_silent, silent_ms};

const WAIT: &str = "If this has just begun, wait for twice the node-timeout, and ask again: a replica may take over by itself.";

const FACTOR: &str = "cluster-replica-validity-factor";

/// A list and an `INFO` are not of the same moment, and a ping goes out some time after a failure, ms.
const NOISE_MS: u64 = 60_000;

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
        let name = |node: usize| imported.nodes[node].name.clone();
        let why = match state.lack_of_heirs(master) {
            Ok(Some(obstacle)) => no_takeover(&obstacle, name),
            Ok(None) | Err(_) => "no replica has taken over".to_owned(),
        };
        let fate = if is_loading(&imported.nodes[master], imported.known) {
            "is still loading its files"
        } else {
            "does not run"
        };
        let sentence = format!("{} {fate}, and {why}", name(master));
        let mut reason = Reason::new(codes::MASTER_DOWN, sentence, exceptions(imported, master));
        if reason.unless.contains(&Unless::OneView) {
            reason.head.title = format!("{subject} out of service, and no replica has taken over");
        } else if is_early {
            reason.head.title = format!("{subject} out of service, and not replaced yet");
            reason.head.cautions.push(WAIT.to_owned());
        }
        reason.in_drill()
    });
    each.collect()
}

/// A lost master that hangs, or whose address another node has, is the subject of another rule.
pub(super) fn seems_dead(imported: &Imported<'_>, master: usize) -> bool {
    imported.state.members[master].process == Ok(Process::Down) && !imported.is_displaced(master)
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
    let may_return =
        is_forgotten(&nodes[master], nodes, known) && !state.candidates(master).is_empty();
    let all = [
        (
            !has_asked_a_master && imported.lost_masters().any(is_doubtful),
            Unless::OneView,
        ),
        (may_be_replaced(state, master), Unless::Election),
        (
            state
                .owners()
                .any(|node| state.members[node].process == Ok(Process::Hangs)),
            Unless::ProcessContinues,
        ),
        (
            imported
                .lost_masters()
                .any(|named| is_loading(named, known)),
            Unless::StartEnds,
        ),
        (
            may_return && state.quorum().is_ok_and(Quorum::is_met),
            Unless::Gossip,
        ),
    ];
    all.into_iter()
        .filter_map(|(holds, unless)| holds.then_some(unless))
        .collect()
}

/// Such as `m1 and m2 are`.
pub(super) fn lost_masters_are(imported: &Imported<'_>) -> String {
    let lost = imported.names(imported.state.lost_owners());
    some_of(&lost) + if lost.len() == 1 { " is" } else { " are" }
}

/// Why a replica does not take over, if the input shows that.
pub(crate) fn why_unfit(imported: &Imported<'_>, replica: usize) -> Option<String> {
    let name = &imported.nodes[replica].name;
    Some(match imported.state.unfit(replica).ok()?? {
        Unfit::Barred(Refusal::NotAllowed) => {
            format!("{name} has cluster-replica-no-failover yes.")
        }
        Unfit::Barred(Refusal::NeverConnected) => {
            format!("{name} has not synced since its start, so {FACTOR} bars it.")
        }
        Unfit::Barred(Refusal::DataTooOld { age_us, limit_us }) => {
            let [age, limit] = [age_us, limit_us].map(|us| rough_time(us as f64 / 1000.0));
            format!("The data of {name} are too old: {age}, and {FACTOR} allows {limit}.")
        }
        Unfit::CutOff => {
            format!("{name} is cut off from a majority of the masters. Check its cluster bus port.")
        }
        Unfit::Passive if imported.nodes[replica].is_forgotten => {
            format!("The masters have forgotten {name}, so they must meet it before any election.")
        }
        Unfit::Lost | Unfit::Passive => return None,
    })
}

/// For a replica that lost its link long before its master fell silent.
pub(crate) fn missed_writes(imported: &Imported<'_>, replica: usize) -> Option<String> {
    let member = &imported.state.members[replica];
    let (Role::ReplicaOf(master), Ok(Link::Down { for_us })) = (member.role, member.link) else {
        return None;
    };
    let silent_ms = silent_ms(&imported.nodes[master], imported.known)?;
    let missed_ms = (for_us.ok()? / 1000).saturating_sub(silent_ms);
    let (name, time) = (&imported.nodes[replica].name, rough_time(missed_ms as f64));
    (missed_ms > NOISE_MS).then(|| {
        format!("{name} has had no link for long, so its promotion loses up to {time} of writes.")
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
