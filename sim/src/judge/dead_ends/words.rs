//! A [`Cause`] as a [`Problem`].

use redrill_node::SlotRange;
use serde::{Deserialize, Serialize};

use super::{Cause, LostMaster, Who};
use crate::judge::checkers::describe_slots;
use crate::judge::cluster_state::Obstacle;
use crate::log::state::Shortage;
use crate::log::trace::{NodeInfo, NodeNumber};
use crate::sentence::{Sentence, sentence};

/// A problem that does not go away by itself, such as slots without a master, or a master without its replica.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Problem {
    /// A sentence without its full stop.
    pub problem: Sentence,
    /// What an operator must do, as a sentence without its full stop: the title of a repair that has worked, or something
    /// that redrill cannot try. Otherwise it is empty.
    pub remedy: String,
}

impl Problem {
    #[must_use]
    pub const fn new(problem: Sentence) -> Self {
        let remedy = String::new();
        Self { problem, remedy }
    }

    pub(super) fn of(cause: &Cause, nodes: &[NodeInfo]) -> Self {
        let name = |node: &NodeNumber| Who::Node(*node).name(nodes);
        match cause {
            Cause::OldAddresses(moved) => {
                let noun = if moved.len() == 1 { "address" } else { "addresses" };
                let moved = names(moved.iter().map(|who| who.name(nodes)));
                Self::new(sentence!("The others know only the old {noun} of {}", moved))
            }
            Cause::NoNodeRuns => Self::new("No node runs".into()),
            Cause::AllAlone => Self {
                problem: "No node knows another one: all lost their files".into(),
                remedy: "Start them with the old nodes.conf and data, from a backup, or create the cluster again (redrill cannot try that)".into(),
            },
            Cause::NoTakeover { masters, obstacle } => {
                let why = no_takeover(obstacle, |node| name(&(node as NodeNumber)));
                Self::new(sentence!("{}, and {}", fate(masters, nodes), why))
            }
            Cause::Unowned(slots) => Self::without_owner(slots),
            Cause::OpenImport { master, slots } => Self::new(sentence!(
                "{} still imports {} from a master that was replaced",
                name(master),
                describe_slots(slots)
            )),
            Cause::RefusesWrites { master, lacks } => shortage(name(master), *lacks),
            Cause::WrongPassword { replica, master } => Self::new(sentence!(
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
                    problem: sentence!("{} {what}", names(wrong.iter().map(name))),
                    remedy: "Set cluster-announce-ip to the present address at each start (redrill cannot try that)".into(),
                }
            }
        }
    }

    fn without_owner(slots: &[SlotRange]) -> Self {
        Self::new(sentence!("No node owns {}", describe_slots(slots)))
    }
}

impl Who {
    fn name(self, nodes: &[NodeInfo]) -> Sentence {
        match self {
            Self::Node(node) => nodes
                .get(usize::from(node))
                .map_or_else(|| "A node".into(), |info| Sentence::node(&info.name)),
            Self::Stranger(id) => id.to_string()[..8].into(),
        }
    }
}

/// A master that refuses writes.
fn shortage(master: Sentence, lacks: Shortage) -> Problem {
    let why = match lacks {
        Shortage::Memory => "it uses more than maxmemory".to_owned(),
        Shortage::EndOfScript => "it is busy with a script".to_owned(),
        Shortage::Replicas(needed) => {
            format!("min-replicas-to-write is {needed} and it has fewer replicas")
        }
    };
    Problem::new(sentence!("{} refuses writes, because {why}", master))
}

/// Completes "The master does not run, and".
pub fn no_takeover(obstacle: &Obstacle, name: impl Fn(usize) -> Sentence) -> Sentence {
    match obstacle {
        Obstacle::NoQuorum(quorum) => sentence!(
            "a replica needs the votes of {} of the {} masters",
            quorum.needed(),
            quorum.voters
        ),
        Obstacle::VotesRefused => "the other masters do not vote for its replicas".into(),
        Obstacle::NoReplica => "no replica of it is left".into(),
        // Their files may be the best copy.
        Obstacle::ReplicasLost => "no replica of it runs".into(),
        Obstacle::ReplicasUnfit(replicas) => {
            let verb = if replicas.len() == 1 { "does" } else { "do" };
            let replicas = names(replicas.iter().map(|(replica, _)| name(*replica)));
            sentence!("{} {verb} not take over", replicas)
        }
    }
}

/// A node whose process ends with this error whenever it is started.
#[must_use]
pub fn cannot_start(node: Sentence, error: &str) -> Problem {
    Problem {
        problem: sentence!(
            "{} ends at every start: {}", node,
            error.trim_end_matches('.')
        ),
        remedy: "Repair or remove the file, or start the version that wrote it (redrill cannot try that)".into(),
    }
}

/// Slots that belong to no node.
#[must_use]
pub fn unowned(slots: &[SlotRange]) -> Option<Problem> {
    (!slots.is_empty()).then(|| Problem::without_owner(slots))
}

/// What happened to masters that are lost: `m1 and m2 lost their files`.
fn fate(masters: &[LostMaster], nodes: &[NodeInfo]) -> Sentence {
    let (emptied, dead) = masters.iter().partition(|master| master.has_lost_files);
    let clause = |masters: Vec<&LostMaster>, of_one: &str, of_several: &str| {
        let what = if masters.len() == 1 {
            of_one
        } else {
            of_several
        };
        let all = masters.iter().map(|master| master.who.name(nodes));
        (!masters.is_empty()).then(|| sentence!("{} {what}", names(all)))
    };
    let clauses = [
        clause(emptied, "lost its files", "lost their files"),
        clause(dead, "does not run", "do not run"),
    ];
    Sentence::join(clauses.into_iter().flatten(), ", ")
}

fn names(all: impl Iterator<Item = Sentence>) -> Sentence {
    let mut sorted: Vec<Sentence> = all.collect();
    sorted.sort_by_cached_key(Sentence::in_drill);
    sorted.dedup();
    Sentence::list(sorted)
}
