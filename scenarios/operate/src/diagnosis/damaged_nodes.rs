//! What is wrong with the nodes of a cluster before any failure, with one diagnostic for each rule.

use redrill_reports::diagnostics::{Code, Diagnostic, Sentence, sentence};
use redrill_sim::judge::cluster_state::Role;

use super::cluster::Cluster;
use super::phrases::{problem, some_of};
use super::rules::{missing_masterauth, node_down, open_slots, replica_not_in_sync};
use redrill::drill::Condition;
use redrill::layout::Layout;

/// What one rule has found about a node or a few.
pub(crate) struct Damage<'a> {
    pub(crate) nodes: Vec<&'a str>,
    /// Without a full stop.
    pub(crate) sentence: Sentence,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Down,
    NoLogin,
    NotInSync,
    OpenSlots,
}

pub(crate) struct DamageRule {
    pub(crate) code: Code,
    pub(crate) find: for<'a> fn(&Cluster<'a>) -> Vec<Damage<'a>>,
    /// Follows the names of several nodes in a title.
    pub(crate) of_several: &'static str,
    pub(crate) remedy: &'static str,
}

impl Kind {
    const ALL: [Self; 4] = [Self::Down, Self::NoLogin, Self::NotInSync, Self::OpenSlots];

    pub(crate) const fn of(condition: Condition) -> Option<Self> {
        match condition {
            Condition::Down | Condition::Gone | Condition::Replaced => Some(Self::Down),
            Condition::OutOfSync | Condition::Empty => Some(Self::NotInSync),
            Condition::NoMasterauth => Some(Self::NoLogin),
            Condition::Stuck => None,
        }
    }

    pub(crate) const fn rule(self) -> DamageRule {
        match self {
            Self::Down => node_down::RULE,
            Self::NoLogin => missing_masterauth::RULE,
            Self::NotInSync => replica_not_in_sync::RULE,
            Self::OpenSlots => open_slots::RULE,
        }
    }
}

pub(crate) fn sentences(layout: &Layout) -> Vec<String> {
    let cluster = Cluster::of_drill(layout);
    let all = Kind::ALL
        .into_iter()
        .flat_map(|kind| (kind.rule().find)(&cluster));
    all.map(|damage| damage.sentence.in_drill() + ".").collect()
}

/// They have no next step.
pub(crate) fn diagnostics(cluster: &Cluster<'_>) -> Vec<(Kind, Diagnostic)> {
    Kind::ALL
        .into_iter()
        .filter_map(|kind| Some((kind, diagnostic(cluster, kind)?)))
        .collect()
}

fn diagnostic(cluster: &Cluster<'_>, kind: Kind) -> Option<Diagnostic> {
    let rule = kind.rule();
    let found = (rule.find)(cluster);
    let nodes: Vec<_> = found
        .iter()
        .flat_map(|damage| damage.nodes.clone())
        .collect();
    let diagnostic = match &found[..] {
        [] => return None,
        [only] => problem(rule.code, &only.sentence),
        several => {
            let mut sentences = several
                .iter()
                .map(|damage| sentence!("{}.", damage.sentence));
            // Each node that is down can leave another shard without a failover.
            let shown = if kind == Kind::Down { several.len() } else { 1 };
            problem(
                rule.code,
                sentence!("{} {}", some_of(&nodes), rule.of_several),
            )
            .evidence(sentences.by_ref().take(shown))
            .details(sentences)
        }
    };
    let mut members = cluster.state.members.iter();
    let needs_replicas =
        members.any(|member| member.settings.min_replicas.is_ok_and(|count| count > 0));
    let assumption = (kind == Kind::NotInSync && needs_replicas).then_some(
        "For min-replicas-to-write, runs assume that such a replica never syncs, also not with a new master.",
    );
    Some(diagnostic.evidence(assumption).nodes(nodes))
}

/// The nodes with one of these conditions, each of which comes with its predicate.
pub(crate) fn with_condition<'a>(
    cluster: &Cluster<'a>,
    facts: &[(Condition, &str)],
) -> Vec<Damage<'a>> {
    let each = cluster
        .troubles
        .iter()
        .enumerate()
        .filter_map(|(node, trouble)| {
            let (_, fact) = facts
                .iter()
                .find(|(condition, _)| trouble.condition == Some(*condition))?;
            Some(Damage {
                nodes: vec![cluster.names[node]],
                sentence: sentence(cluster, node, fact),
            })
        });
    each.collect()
}

fn sentence(cluster: &Cluster<'_>, node: usize, fact: &str) -> Sentence {
    let (state, name) = (cluster.state, cluster.names[node]);
    let master = match state.members[node].role {
        Role::Owner => return sentence!("Master {} {fact}", Sentence::node(name)),
        Role::Idle => return sentence!("{}, which has no slots, {fact}", Sentence::node(name)),
        Role::ReplicaOf(master) => master,
    };
    if cluster.troubles[node].lacks_shard {
        node_down::former_master(cluster, node, master)
    } else if !state.members[master].is_lost()
        && state.candidates(master).iter().all(|other| *other == node)
    {
        sentence!(
            "Replica {} {fact}, and no other replica can take over for {}",
            Sentence::node(name),
            Sentence::node(cluster.names[master])
        )
    } else {
        sentence!("Replica {} {fact}", Sentence::node(name))
    }
}
