//! A [`Cause`] as a [`DeadEnd`].

use std::collections::BTreeSet;

use redrill_node::SlotRange;

use super::{Cause, LostMaster, Who};
use crate::judge::checkers::describe_slots;
use crate::judge::cluster_state::Obstacle;
use crate::log::state::Shortage;
use crate::log::trace::{NodeInfo, NodeNumber};
use crate::scenario::words::list;

/// Why slots stay without a master, or a master without its replica.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DeadEnd {
    /// A sentence without its full stop.
    pub problem: String,
    /// What an operator can do and redrill cannot try, as a sentence without its full stop. It is empty if commands may
    /// help: these come from a run that has tried them.
    pub remedy: String,
}

impl DeadEnd {
    const fn new(problem: String) -> Self {
        let remedy = String::new();
        Self { problem, remedy }
    }

    pub(super) fn of(cause: &Cause, nodes: &[NodeInfo]) -> Self {
        let name = |node: &NodeNumber| Who::Node(*node).name(nodes);
        match cause {
            Cause::OldAddresses(moved) => {
                let noun = if moved.len() == 1 { "address" } else { "addresses" };
                let moved = names(moved.iter().map(|who| who.name(nodes)));
                Self::new(format!("The others know only the old {noun} of {moved}"))
            }
            Cause::NoNodeRuns => Self::new("No node runs".to_owned()),
            Cause::AllAlone => Self {
                problem: "No node knows another one: all lost their files".into(),
                remedy: "Start them with the old nodes.conf and data, from a backup, or create the cluster again (redrill cannot try that)".into(),
            },
            Cause::NoTakeover { masters, obstacle } => {
                let why = no_takeover(obstacle, |node| name(&(node as NodeNumber)));
                Self::new(format!("{}, and {why}", fate(masters, nodes)))
            }
            Cause::Unowned(slots) => Self::without_owner(slots),
            Cause::OpenImport { master, slots } => Self::new(format!(
                "{} still imports {} from a master that was replaced",
                name(master),
                describe_slots(slots)
            )),
            Cause::RefusesWrites { master, lacks } => shortage(&name(master), *lacks),
            Cause::WrongPassword { replica, master } => Self::new(format!(
                "{} cannot replicate {}, which refuses its password (masterauth)",
                name(replica),
                name(master)
            )),
            Cause::WrongAddresses(wrong) => {
                let what = match wrong.len() {
                    1 => "announces an address that does not lead to it",
                    _ => "announce addresses that do not lead to them",
                };
                Self {
                    problem: format!("{} {what}", names(wrong.iter().map(name))),
                    remedy: "Set cluster-announce-ip to the present address at each start (redrill cannot try that)".into(),
                }
            }
        }
    }

    fn without_owner(slots: &[SlotRange]) -> Self {
        Self::new(format!("No node owns {}", describe_slots(slots)))
    }
}

impl Who {
    fn name(self, nodes: &[NodeInfo]) -> String {
        match self {
            Self::Node(node) => nodes
                .get(usize::from(node))
                .map_or("A node", |info| &info.name)
                .to_owned(),
            Self::Stranger(id) => id.to_string()[..8].to_owned(),
        }
    }
}

/// A master that refuses writes.
#[must_use]
pub fn shortage(master: &str, lacks: Shortage) -> DeadEnd {
    let why = match lacks {
        Shortage::Memory => "it uses more than maxmemory".to_owned(),
        Shortage::EndOfScript => "it is busy with a script".to_owned(),
        Shortage::Replicas(needed) => {
            format!("min-replicas-to-write is {needed} and it has fewer replicas")
        }
    };
    DeadEnd::new(format!("{master} refuses writes, because {why}"))
}

/// Completes "The master does not run, and".
pub fn no_takeover(obstacle: &Obstacle, name: impl Fn(usize) -> String) -> String {
    match obstacle {
        Obstacle::NoQuorum(quorum) => format!(
            "a replica needs the votes of {} of the {} masters",
            quorum.needed(),
            quorum.voters
        ),
        Obstacle::VotesRefused => "the other masters do not vote for its replicas".to_owned(),
        Obstacle::NoReplica => "no replica of it is left".to_owned(),
        // Their files may be the best copy.
        Obstacle::ReplicasLost => "no replica of it runs".to_owned(),
        Obstacle::ReplicasUnfit(replicas) => {
            let verb = if replicas.len() == 1 { "does" } else { "do" };
            let replicas = names(replicas.iter().map(|(replica, _)| name(*replica)));
            format!("{replicas} {verb} not take over")
        }
    }
}

/// A node whose process ends with this error whenever it is started.
#[must_use]
pub fn cannot_start(node: &str, error: &str) -> DeadEnd {
    DeadEnd {
        problem: format!(
            "{node} ends at every start: {}",
            error.trim_end_matches('.')
        ),
        remedy: "Repair or remove the file, or start the version that wrote it (redrill cannot try that)".into(),
    }
}

/// Slots that belong to no node.
#[must_use]
pub fn unowned(slots: &[SlotRange]) -> Option<DeadEnd> {
    (!slots.is_empty()).then(|| DeadEnd::without_owner(slots))
}

/// What happened to masters that are lost: `m1 and m2 lost their files`.
fn fate(masters: &[LostMaster], nodes: &[NodeInfo]) -> String {
    let (emptied, dead) = masters.iter().partition(|master| master.has_lost_files);
    let clause = |masters: Vec<&LostMaster>, of_one: &str, of_several: &str| {
        let what = if masters.len() == 1 {
            of_one
        } else {
            of_several
        };
        let all = masters.iter().map(|master| master.who.name(nodes));
        (!masters.is_empty()).then(|| format!("{} {what}", names(all)))
    };
    let clauses = [
        clause(emptied, "lost its files", "lost their files"),
        clause(dead, "does not run", "do not run"),
    ];
    clauses.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn names(all: impl Iterator<Item = String>) -> String {
    let sorted: BTreeSet<String> = all.collect();
    list(&sorted.iter().collect::<Vec<_>>())
}
