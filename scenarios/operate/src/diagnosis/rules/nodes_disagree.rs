//! ## nodes-disagree
//!
//! Nodes that run do not reach or know each other, or disagree about slots or roles. That is normal for some seconds after
//! a change. If it lasts, check that each node reaches the announced address and the cluster bus port of all others. A
//! forced failover in this state gives slots two masters. If redrill has asked the nodes, and each of the two has a quorum
//! in its own list, that is an outage: the clients of one master miss the writes to the other.

use std::collections::BTreeMap;

use indexmap::IndexSet;
use redrill_node::NodeFlags;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_sim::checkers::describe_slots;
use redrill_sim::judge::cluster_state::{Quorum, Role, State, Stop, Unfit};

use crate::diagnosis::outage::{Reason, Unless};
use crate::diagnosis::phrases::{MOST_NAMED, problem, some_of, warning};
use crate::import::facts::disagreements::{Disagreement, Mistake};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::lost_nodes::is_known_to_run;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::list_doubts::Doubt;

/// More would only repeat the first ones.
const MOST_REASONS: usize = 3;

const PARTITION: &str = "The drill does not have this partition, so a further failure may do more harm than its runs show.";

pub(crate) fn reasons(imported: &Imported<'_>) -> Vec<Reason> {
    let stopping = imported
        .disagreements
        .iter()
        .filter(|found| explains_stop(&imported.state, found));
    let each = stopping.take(MOST_REASONS).map(|found| {
        let unless = match found.mistake {
            Mistake::Unknown => Unless::Gossip,
            Mistake::StillMarked => Unless::MarkExpires,
            Mistake::Unreachable | Mistake::Slots | Mistake::Role | Mistake::Disconnected => {
                Unless::ItPasses
            }
        };
        Reason::new(codes::NODES_DISAGREE, sentence(imported, found), [unless])
    });
    each.chain(split_brain(imported)).collect()
}

/// `None` unless the lists differ only in FAIL marks that end by themselves.
pub(crate) fn way_out(imported: &Imported<'_>) -> Option<Sentence> {
    let found = &imported.disagreements;
    let are_marks = found
        .iter()
        .all(|each| each.mistake == Mistake::StillMarked);
    (are_marks && !found.is_empty()).then(|| {
        "Wait, and ask again. The FAIL mark of a master that answers ends two node-timeouts after it was set".into()
    })
}

/// A replaced master that is cut off usually loses its quorum, and refuses its clients. It does not if its own list still
/// counts enough masters, such as one without an address, which it never suspects.
fn split_brain(imported: &Imported<'_>) -> Option<Reason> {
    let known = imported.known;
    // Saved lists can be from before and after a failover.
    if known.asked.is_none() || !known.has_two_masters() {
        return None;
    }
    let serving = imported.nodes.iter().filter_map(|named| {
        let view = known.view_of(named.node.id)?;
        let voters = view.nodes.iter().filter(|line| !line.slots.is_empty());
        let quorum = Quorum::among(voters, |line| {
            !line.flags.intersects(NodeFlags::FAIL | NodeFlags::PFAIL)
        });
        let own = view.line(named.node.id)?;
        quorum.is_met().then_some((&named.name, own))
    });
    let mut owners = BTreeMap::new();
    for (name, own) in serving {
        if let Some(other) = own.slots.iter().find_map(|slot| owners.insert(slot, name)) {
            let sentence = sentence!(
                "{} are masters of the same slots, and each has a quorum in its own list",
                Sentence::nodes([other, name])
            );
            return Some(Reason::new(
                codes::NODES_DISAGREE,
                sentence,
                [Unless::ItPasses],
            ));
        }
    }
    None
}

/// Whether the state has a master that takes no writes because of it.
fn explains_stop(state: &State, found: &Disagreement) -> bool {
    let is_owner = |node: &&usize| state.members[**node].role == Role::Owner;
    let lacks_quorum = |node: &usize| state.quorum_of(*node).is_ok_and(|quorum| !quorum.is_met());
    let mut masters = found.subjects.iter().filter(is_owner);
    !matches!(found.mistake, Mistake::Role | Mistake::Disconnected)
        && masters.any(|master| {
            state.is_stopped_by(*master, Stop::NotAccepted)
                || found.observers.iter().filter(is_owner).any(lacks_quorum)
        })
}

pub(crate) fn find(imported: &Imported<'_>) -> Vec<Diagnostic> {
    let known = imported.known;
    let all = [
        of_lists(imported),
        cut_off(&imported.nodes, known),
        known
            .doubts
            .iter()
            .find_map(|doubt| two_masters(known, doubt)),
        without_votes(imported),
        of_check(known),
    ];
    all.into_iter().flatten().collect()
}

fn of_lists(imported: &Imported<'_>) -> Option<Diagnostic> {
    let found = &imported.disagreements;
    let (first, others) = found.split_first()?;
    let subjects = found.iter().flat_map(|disagreement| &disagreement.subjects);
    let names: IndexSet<_> = subjects
        .map(|subject| &imported.nodes[*subject].name)
        .collect();
    let mut warning = warning(
        codes::NODES_DISAGREE,
        sentence!("The lists disagree: {}", sentence(imported, first)),
    )
    .nodes(names)
    .evidence(
        others
            .iter()
            .take(MOST_NAMED)
            .map(|other| sentence(imported, other) + "."),
    );
    let has = |mistake| {
        found
            .iter()
            .any(|disagreement| disagreement.mistake == mistake)
    };
    if has(Mistake::Unreachable) || has(Mistake::Disconnected) {
        let step = "If a node that runs stays unreachable, check the network for the cluster bus port, and force no failover";
        warning = warning.next(NextStep::new(step));
        if !found.iter().all(|each| is_in_drill(imported, each)) {
            warning = warning.consequence(PARTITION);
        }
    }
    if has(Mistake::Unknown) {
        warning = warning.consequence(
            "A node that was forgotten returns after a minute if any node still knows it. Otherwise, or after a reset, \
             it needs CLUSTER MEET.",
        );
    }
    Some(warning)
}

/// Whether the drill cuts off the nodes of one side too.
fn is_in_drill(imported: &Imported<'_>, found: &Disagreement) -> bool {
    let is_cut_off = |node: &usize| imported.nodes[*node].is_cut_off;
    found.subjects.iter().all(is_cut_off) || found.observers.iter().all(is_cut_off)
}

/// A warning about nodes that run, although the list suspects them.
fn cut_off(nodes: &[NamedNode], known: &RealCluster) -> Option<Diagnostic> {
    let running = nodes
        .iter()
        .filter(|named| named.has(NodeFlags::PFAIL) && is_known_to_run(named, known));
    let names: Vec<_> = running.map(|named| &named.name).collect();
    let title = sentence!(
        "The node that printed the list cannot reach {} (fail?), although they answer or their pods are ready",
        Sentence::nodes(&names)
    );
    (!names.is_empty()).then(|| {
        warning(codes::NODES_DISAGREE, title)
            .nodes(names)
            .next(NextStep::new(
                "If that lasts, check the network for the cluster bus port",
            ))
            .consequence(PARTITION)
    })
}

/// The replicas that are in a minority or forgotten, while their masters run.
fn without_votes(imported: &Imported<'_>) -> Option<Diagnostic> {
    let state = &imported.state;
    let masters = state
        .owners()
        .filter(|master| !state.members[*master].is_lost());
    let replicas = masters.flat_map(|master| state.replicas_of(master));
    let names = imported.names(replicas.filter(|replica| {
        state.unfit(*replica) == Ok(Some(Unfit::CutOff)) || imported.nodes[*replica].is_forgotten
    }));
    let title = sentence!(
        "{} cannot get the votes of a majority of the masters, and so cannot take over",
        some_of(&names)
    );
    (!names.is_empty()).then(|| problem(codes::NODES_DISAGREE, title).nodes(names))
}

/// Saved lists can be from before and after a failover.
fn two_masters(known: &RealCluster, doubt: &Doubt) -> Option<Diagnostic> {
    let Doubt::TwoMasters([one, other]) = doubt else {
        return None;
    };
    let title = format!("{one} and {other} each say that they are the master of the same slots");
    let (found, start) = match known.asked {
        Some(_) => (problem(codes::NODES_DISAGREE, title), "Both"),
        None => (
            warning(codes::NODES_DISAGREE, title),
            "If both lists are from now, both",
        ),
    };
    let caution = format!("{start} may take writes, and one will lose its own when they meet.");
    Some(
        found
            .cautions([caution])
            .details(["The drill has only one of them as master."]),
    )
}

fn of_check(known: &RealCluster) -> Option<Diagnostic> {
    let title = "redis-cli --cluster check says that the nodes disagree about slots";
    let step = known.ask_all("Let redrill ask all nodes");
    known
        .check
        .has_disagreement
        .then(|| warning(codes::NODES_DISAGREE, title).next(step))
}

/// Without a full stop.
fn sentence(imported: &Imported<'_>, found: &Disagreement) -> Sentence {
    let [subjects, observers] = [&found.subjects, &found.observers]
        .map(|witnesses| some_of(&imported.names(witnesses.iter().copied())));
    let observers = if found.is_unanimous {
        "the other nodes".into()
    } else {
        observers
    };
    let run = if found.subjects.len() == 1 {
        "runs"
    } else {
        "run"
    };
    match found.mistake {
        Mistake::Unreachable => {
            sentence!("{} {run}, but cannot be reached by {}", subjects, observers)
        }
        Mistake::StillMarked => {
            sentence!(
                "{} {run} again, but with a FAIL mark from {}",
                subjects,
                observers
            )
        }
        Mistake::Unknown => {
            sentence!(
                "{} {run}, but cannot be found in the list of {}",
                subjects,
                observers
            )
        }
        Mistake::Slots => sentence!(
            "{} owns {}, but not according to {}",
            subjects,
            describe_slots(&found.slots.ranges()),
            observers
        ),
        Mistake::Disconnected => {
            sentence!(
                "{} {run}, but without a link from {} (disconnected)",
                subjects,
                observers
            )
        }
        Mistake::Role => {
            sentence!(
                "{} {run} in another role or shard according to {}",
                subjects,
                observers
            )
        }
    }
}
