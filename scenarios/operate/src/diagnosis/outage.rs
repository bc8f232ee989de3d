//! Joins the reasons for which a real cluster is down into one diagnostic, because their repairs have an order.

use indexmap::IndexSet;
use redrill_node::SLOT_COUNT;
use redrill_reports::diagnostics::{Code, Diagnostic, Sentence, sentence};
use redrill_sim::checkers::describe_slots;

use redrill_sim::judge::cluster_state::Stop;

use super::cluster::Cluster;
use super::copies;
use super::phrases::{down, some_of};
use super::rules::{
    address_reused, all_stopped, master_down, master_hangs, min_replicas, no_quorum,
    nodes_disagree, older_than_replica, open_slots, slots_without_owner,
};
use crate::import::facts::imported::Imported;
use redrill::drill::Condition;

/// Why some slots take no writes.
pub(crate) struct Reason {
    /// The first reason gives the outage its code and title.
    pub(crate) head: Diagnostic,
    /// Without a full stop.
    pub(crate) sentence: Sentence,
    /// Empty if it certainly lasts.
    pub(crate) unless: Vec<Unless>,
    /// Whether the drill of the cluster is down for this reason too.
    pub(crate) is_in_drill: bool,
}

/// What could end an outage without an operator.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Unless {
    Election,
    OneView,
    ProcessContinues,
    StartEnds,
    Gossip,
    Sync,
    Migration,
    UnlistedReplica,
    ItPasses,
    /// That is certain.
    MarkExpires,
    NodesRun,
    NodesMeet,
}

impl Unless {
    const fn clause(self) -> &'static str {
        match self {
            Self::Election => "an election is still running",
            Self::OneView => "the list is that of a node which is cut off or out of date",
            Self::ProcessContinues => "a paused process continues",
            Self::StartEnds => "a node ends loading its data",
            Self::Gossip => "gossip brings a forgotten node back, which takes a minute",
            Self::Sync => "a replica gets in sync again",
            Self::Migration => "a spare replica migrates from another master",
            Self::UnlistedReplica => "a replica runs that the list lacks",
            Self::ItPasses => "this lasts only a moment",
            Self::MarkExpires => "a FAIL mark expires",
            Self::NodesRun => "its nodes do run",
            Self::NodesMeet => "nodes that have just started find each other",
        }
    }
}

impl Reason {
    pub(crate) fn new(
        code: Code,
        sentence: Sentence,
        unless: impl IntoIterator<Item = Unless>,
    ) -> Self {
        Self {
            head: down(code, &sentence),
            sentence,
            unless: unless.into_iter().collect(),
            is_in_drill: false,
        }
    }

    pub(crate) const fn in_drill(mut self) -> Self {
        self.is_in_drill = true;
        self
    }
}

/// A part of a list gets none, because the other lines could change each.
pub(crate) fn reasons(imported: &Imported<'_>, cluster: &Cluster<'_>) -> Vec<Reason> {
    if imported.known.is_partial() {
        return Vec::new();
    }
    if let Some(reason) = all_stopped::reason(imported) {
        return vec![reason];
    }
    let mut all = Vec::new();
    all.extend(master_hangs::reason(imported));
    all.extend(address_reused::reason(imported));
    all.extend(
        no_quorum::reason(imported)
            .map_or_else(|| master_down::reasons(imported), |reason| vec![reason]),
    );
    all.extend(older_than_replica::reasons(imported));
    all.extend(min_replicas::reason(cluster));
    all.extend(slots_without_owner::reason(imported));
    all.extend(nodes_disagree::reasons(imported));
    all.extend(open_slots::reasons(imported));
    all
}

/// One certain reason is enough to say that the cluster stays down.
fn prospect(reasons: &[Reason]) -> String {
    if !reasons.is_empty()
        && reasons
            .iter()
            .all(|reason| reason.unless == [Unless::MarkExpires])
    {
        return "That ends by itself.".to_owned();
    }
    let mut text = "This cluster cannot recover by itself".to_owned();
    if reasons.iter().all(|reason| !reason.unless.is_empty()) {
        let exceptions: IndexSet<_> = reasons.iter().flat_map(|reason| &reason.unless).collect();
        let clauses: Vec<_> = exceptions.iter().map(|unless| unless.clause()).collect();
        text += &format!(", unless {}", clauses.join(", or "));
    }
    text + "."
}

/// For the comment of the drill, and for `ImportedDrill::problems`.
pub(crate) fn paragraph(reasons: &[Reason]) -> Option<String> {
    let mut text = prospect(reasons);
    text.extend(
        reasons
            .iter()
            .map(|reason| format!(" {}.", reason.sentence.in_drill())),
    );
    (!reasons.is_empty()).then_some(text)
}

pub(crate) fn diagnostic(imported: &Imported<'_>, reasons: &[Reason]) -> Option<Diagnostic> {
    let (first, others) = reasons.split_first()?;
    let lost = imported.state.lost_owners();
    let heirs = || {
        lost.clone()
            .flat_map(|master| running_replicas(imported, master))
    };
    let has_data = |heir: &usize| {
        let named = &imported.nodes[*heir];
        let answers = imported.known.answers.get(&named.node.id);
        let is_empty = answers.is_some_and(|answers| answers.loaded_keys() == Some(0));
        !is_empty && !named.condition.is_some_and(Condition::lacks_data)
    };
    let holders = imported.names(heirs().filter(has_data));
    let keep = sentence!(
        "Do not restart or reset {}: that may delete the last copy.",
        some_of(&holders)
    );
    let listed = lost
        .clone()
        .filter(|master| !imported.nodes[*master].is_added);
    let diagnostic = first
        .head
        .clone()
        .nodes(imported.names(lost.clone()))
        .evidence(others.iter().map(|other| sentence!("{}.", other.sentence)))
        .evidence(heirs().filter_map(|heir| master_down::why_unfit(imported, heir)))
        .details(listed.map(|master| shard(imported, master)))
        .evidence(master_down::other_shards(&imported.state))
        .consequence(prospect(reasons))
        .cautions(heirs().filter_map(|heir| master_down::missed_writes(imported, heir)))
        .cautions(copies::only_in_backups(imported))
        .cautions(copies::unreadable(imported))
        .cautions((!holders.is_empty()).then_some(keep));
    Some(Diagnostic {
        impact: Some(impact(imported)),
        copies: copies::rows(imported),
        ..diagnostic
    })
}

/// As much as the state shows.
fn impact(imported: &Imported<'_>) -> Sentence {
    let state = &imported.state;
    let mut failing = imported.unowned_slots();
    // A master that others do not accept still takes the writes that reach it.
    let refuses = |master: &usize| matches!(state.writes(*master), Ok(Err(stop)) if stop != Stop::NotAccepted);
    for master in state.owners().filter(refuses) {
        failing.insert_all(&imported.nodes[master].node.slots);
    }
    match failing.len() {
        0 => "Clients cannot reach some keys.".into(),
        SLOT_COUNT => "All writes fail.".into(),
        _ => sentence!("Writes to {} fail.", describe_slots(&failing.ranges())),
    }
}

fn running_replicas(imported: &Imported<'_>, master: usize) -> impl Iterator<Item = usize> {
    let replicas = imported.state.replicas_of(master);
    replicas.filter(|replica| {
        imported.nodes[*replica]
            .condition
            .is_none_or(Condition::runs)
    })
}

/// Which real nodes and slots the names stand for.
fn shard(imported: &Imported<'_>, node: usize) -> Sentence {
    let master = &imported.nodes[node];
    let slots = &master.node.slots;
    let is_presumed = slots.iter().any(|slot| imported.presumed.contains(slot));
    let has = if is_presumed { "probably had" } else { "has" };
    let mut line = sentence!(
        "{} {has} {}",
        master.with_address(),
        describe_slots(&slots.ranges())
    );
    let replicas = running_replicas(imported, node).map(|replica| &imported.nodes[replica]);
    line.extend(replicas.map(|replica| sentence!("; replica {}", replica.with_address())));
    line + "."
}
