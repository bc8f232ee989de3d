//! Finds the replicas whose full sync never ends, because their master drops them at the limit of their output buffer.
//!
//! A timeout or a full disk also repeats a sync, and a higher limit would then only cost memory. So the evidence must name
//! the buffer. Redis 7.0 does not count these drops in `INFO`, and only its log has them.

use super::imported::Imported;
use super::logged::Logged;
use super::replicas::ReplicaData;
use crate::import::read::answers::NodeAnswers;
use redrill::drill::Condition;

/// One drop can be a burst of writes, after which the next sync ends.
const LEAST_DROPS: u64 = 2;

pub(crate) struct ResyncLoop {
    pub(crate) master: usize,
    pub(crate) replicas: Vec<usize>,
    /// `None` if the log of the master is the evidence.
    pub(crate) counters: Option<Counters>,
    /// Whether the replicas are known to be out of sync now. A list does not show that.
    pub(crate) is_current: bool,
}

/// They count since the start of the master, and the drops include those of other clients.
#[derive(Clone, Copy)]
pub(crate) struct Counters {
    pub(crate) drops: u64,
    pub(crate) full_syncs: u64,
}

pub(crate) fn find(imported: &Imported<'_>) -> Vec<ResyncLoop> {
    let masters = imported.state.owners();
    let running = masters.filter(|master| !imported.nodes[*master].is_lost);
    running
        .filter_map(|master| of_master(imported, master))
        .collect()
}

fn of_master(imported: &Imported<'_>, master: usize) -> Option<ResyncLoop> {
    let (known, id) = (imported.known, imported.nodes[master].node.id);
    let limits = known.observed_on(id, "client-output-buffer-limit");
    let is_unlimited =
        |limits: &str| limits.contains("slave 0 0 0") || limits.contains("replica 0 0 0");
    if limits.value().is_some_and(is_unlimited) {
        return None;
    }
    let mut replicas: Vec<usize> = imported.state.replicas_of(master).collect();
    let all = replicas.len() as u64;
    replicas.retain(|replica| may_lack_sync(imported, *replica));
    let mut counters = None;
    if !known.has_logged(id, Logged::DropsReplicas) {
        let answers = known.answers.get(&id)?;
        counters =
            Some(counted(answers).filter(|counted| counted.full_syncs >= all + LEAST_DROPS)?);
        replicas.retain(|replica| is_copying(imported, answers, *replica));
    }
    let is_seen = |replica: &usize| imported.nodes[*replica].data != Some(ReplicaData::Unknown);
    let is_current = replicas.iter().any(is_seen);
    replicas.retain(|replica| is_seen(replica) || !is_current);
    (!replicas.is_empty()).then_some(ResyncLoop {
        master,
        replicas,
        counters,
        is_current,
    })
}

fn counted(master: &NodeAnswers) -> Option<Counters> {
    let count = |name| master.field(name)?.parse().ok();
    Some(Counters {
        drops: count("client_output_buffer_limit_disconnections")
            .filter(|drops| *drops >= LEAST_DROPS)?,
        full_syncs: count("sync_full")?,
    })
}

fn may_lack_sync(imported: &Imported<'_>, replica: usize) -> bool {
    let named = &imported.nodes[replica];
    named.condition.is_none_or(Condition::runs)
        && !matches!(
            named.data,
            Some(ReplicaData::InSync | ReplicaData::CannotLogIn)
        )
        && !(imported.known).has_logged(named.node.id, Logged::PasswordRefused)
}

/// Old counters say nothing about a replica that does not even reach its master.
fn is_copying(imported: &Imported<'_>, master: &NodeAnswers, replica: usize) -> bool {
    let node = &imported.nodes[replica].node;
    let own = imported.known.answers.get(&node.id);
    master.has_online(&node.address) == Some(false)
        || own.is_some_and(|own| own.field("master_sync_in_progress") == Some("1"))
}
