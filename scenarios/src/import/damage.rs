//! Reports each sign of damage in the lists, whether or not the cluster is down and the drill can have it.

use redrill_node::{NodeFlags, SavedNode, SlotSet};
use redrill_reports::text::rough_time;
use redrill_sim::checkers::describe_slots;
use redrill_sim::words::list;

use super::disagreements::{self, Mistake};
use super::{Imported, NamedNode, NodeAnswers, is_member, names, silence};

/// Of nodes or sentences of one kind, the rest is counted.
const MOST_NAMED: usize = 8;

/// The warnings, masters first.
pub(super) fn warnings(imported: &Imported<'_>) -> Vec<String> {
    let mut warnings = silent(imported);
    warnings.extend(cluster_info(imported));
    warnings.extend(without_link(imported));
    warnings.extend(without_master(imported));
    warnings.extend(open_slots(imported));
    warnings.extend(of_lists(imported));
    let outsiders = imported.known.nodes.iter().filter(|node| !is_member(node));
    warnings.extend(first_of(outsiders.map(skipped).collect()));
    warnings
}

pub(super) fn some_of(names: &[&str]) -> String {
    match names.len().saturating_sub(MOST_NAMED) {
        more @ 2.. => format!("{} and {more} more", names[..MOST_NAMED].join(", ")),
        _ => list(names),
    }
}

fn first_of(mut sentences: Vec<String>) -> Vec<String> {
    let more = sentences.len().saturating_sub(MOST_NAMED);
    if more >= 2 {
        sentences.truncate(MOST_NAMED);
        sentences.push(format!("There are {more} more such cases."));
    }
    sentences
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Silence {
    NoAddress,
    Failed,
    Suspected,
    Disconnected,
    /// It has only just gone silent, so no list has a flag for it yet.
    NoAnswer,
}

impl Silence {
    const ALL: [Self; 5] = [
        Self::NoAddress,
        Self::Failed,
        Self::Suspected,
        Self::Disconnected,
        Self::NoAnswer,
    ];

    fn of(named: &NamedNode, imported: &Imported<'_>) -> Option<Self> {
        Self::ALL.into_iter().find(|silence| match silence {
            _ if named.is_added => false,
            Self::NoAddress => named.has(NodeFlags::NOADDR),
            Self::Failed => named.has(NodeFlags::FAIL),
            Self::Suspected => named.has(NodeFlags::PFAIL),
            Self::NoAnswer => {
                imported.known.asked.is_some()
                    && named.node.ping_sent_ms > 0
                    && !silence::is_known_to_run(named, imported.known)
            }
            Self::Disconnected => silence::is_disconnected(named, imported.known),
        })
    }

    const fn words(self) -> &'static str {
        match self {
            Self::NoAddress => "another node answers at the old address (noaddr)",
            Self::Failed => "marked as failed (fail)",
            Self::Suspected => "suspected to be down (fail?)",
            Self::NoAnswer => "no answer to redrill, nor to the last ping",
            Self::Disconnected => "no link on the cluster bus (disconnected)",
        }
    }
}

fn silent(imported: &Imported<'_>) -> Vec<String> {
    let mut sentences = Vec::new();
    for silence in Silence::ALL {
        let nodes = imported.nodes.iter();
        let nodes: Vec<_> = nodes
            .filter(|named| Silence::of(named, imported) == Some(silence))
            .collect();
        if nodes.is_empty() {
            continue;
        }
        let names = |is_meant: &dyn Fn(&NamedNode) -> bool| {
            let meant = nodes.iter().filter(|named| is_meant(named));
            some_of(&meant.map(|named| named.name.as_str()).collect::<Vec<_>>())
        };
        let times = nodes
            .iter()
            .map(|named| silence::silent_ms(named, imported.known));
        let since = times
            .min()
            .flatten()
            .filter(|ms| *ms >= 1000)
            .map(|ms| format!(", and no answer for at least {}", rough_time(ms as f64)));
        let mut sentence = format!(
            "{}: {}{}.",
            names(&|_| true),
            silence.words(),
            since.unwrap_or_default()
        );
        let doubtful = names(&|named| {
            named.owns_slots() && !named.is_lost && !silence::is_known_to_run(named, imported.known)
        });
        if !doubtful.is_empty() {
            sentence += &format!(
                " The results assume that this passes. If {doubtful} stays silent, its slots are down until a replica \
                 takes over, and there is one vote less for other failovers. Import a new list."
            );
        }
        sentences.push(sentence);
    }
    sentences
}

/// A reply that is worse than the list.
fn cluster_info(imported: &Imported<'_>) -> Option<String> {
    let info = imported.known.cluster_info;
    let sign = match info.failed_slots {
        0 => info.is_failed.then(|| "cluster_state:fail".to_owned())?,
        count => format!("cluster_slots_fail:{count}"),
    };
    imported.problems.is_empty().then(|| {
        format!(
            "CLUSTER INFO in the text says {sign}, so the cluster was down then. The list does not show why: import \
             the address of a node, so that redrill asks all nodes."
        )
    })
}

fn without_link(imported: &Imported<'_>) -> Option<String> {
    let is_cut = |named: &&NamedNode| {
        let answers = imported.known.answers.get(&named.node.id);
        answers.and_then(NodeAnswers::link_is_up) == Some(false)
    };
    let cut = imported.nodes.iter().filter(is_cut);
    let names: Vec<&str> = cut.map(|named| named.name.as_str()).collect();
    (!names.is_empty()).then(|| format!("No connection to the master: {}.", some_of(&names)))
}

fn without_master(imported: &Imported<'_>) -> Vec<String> {
    let sentences = imported.nodes.iter().filter_map(|named| {
        let master = imported.find(named.node.replica_of?)?;
        let (name, address) = (&named.name, names::shown(&named.node));
        if let Some(followed) = named.follows.and_then(|id| imported.find(id)) {
            return Some(format!(
                "{name} ({address}) is a replica of the replica {}, so it cannot take over. Send it CLUSTER REPLICATE \
                 with the id of {}, after you have seen that {1} has the keys of the shard (DBSIZE).",
                followed.name, master.name
            ));
        }
        if master.is_added {
            return Some(format!(
                "{name} ({address}) is a replica of no master that the list has an address of. It may have the only \
                 copy of its keys. The drill calls that master {}.",
                master.name
            ));
        }
        (master.is_lost && !master.owns_slots()).then(|| {
            format!(
                "{name} ({address}) follows {}, which is down and has no slots. It may have the only copy of its keys.",
                master.name
            )
        })
    });
    first_of(sentences.collect())
}

/// Also those that no drill can have, such as an import of a slot without an owner.
fn open_slots(imported: &Imported<'_>) -> Option<String> {
    let mut slots = SlotSet::new();
    let mut names = Vec::new();
    for named in &imported.nodes {
        let open = named.node.migrating.iter().chain(&named.node.importing);
        let open: SlotSet = open.map(|(slot, _)| *slot).collect();
        names.extend((!open.is_empty()).then_some(named.name.as_str()));
        slots.insert_all(&open);
    }
    let targets = imported
        .nodes
        .iter()
        .flat_map(|named| &named.node.migrating);
    let mut targets = targets.map(|(_, target)| imported.find(*target));
    let of_target = if targets.any(|target| target.is_none_or(|target| target.is_lost)) {
        " Its target is down, so clients fail for the keys that have moved, and for new ones."
    } else {
        ""
    };
    (!names.is_empty()).then(|| {
        format!(
            "A migration is not finished: {} open on {}.{of_target} If no resharding runs, finish it with redis-cli \
             --cluster fix, once the cluster is up.",
            describe_slots(&slots.ranges()) + if slots.len() == 1 { " is" } else { " are" },
            some_of(&names)
        )
    })
}

fn of_lists(imported: &Imported<'_>) -> Vec<String> {
    let found = disagreements::find(&imported.nodes, imported.known);
    let sentences = found
        .iter()
        .map(|disagreement| format!("The lists disagree: {}.", disagreement.sentence()));
    let mut sentences = first_of(sentences.collect());
    let has = |mistake| {
        found
            .iter()
            .any(|disagreement| disagreement.mistake == mistake)
    };
    let of_network = "If a node that runs stays unreachable, check the network for the cluster bus port, and force no \
                      failover. The drill does not have this partition.";
    let of_forgotten = "A node that was forgotten returns after a minute if any node still knows it. Otherwise, or after a \
                        reset, it needs CLUSTER MEET.";
    sentences.extend(has(Mistake::Unreachable).then(|| of_network.to_owned()));
    sentences.extend(has(Mistake::Unknown).then(|| of_forgotten.to_owned()));
    sentences
}

fn skipped(node: &SavedNode) -> String {
    let why = if node.flags.contains(NodeFlags::HANDSHAKE) {
        "it has not joined the cluster (handshake). If that stays so, the other nodes cannot reach its cluster bus port"
    } else {
        "its address is not known, and it owns no slots (noaddr)"
    };
    format!("{} was skipped: {why}.", node.id)
}
