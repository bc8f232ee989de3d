//! Reports each sign of damage in the lists, whether or not the cluster is down and the drill can have it.

use indexmap::IndexSet;
use redrill_node::{NodeFlags, SavedNode, SlotSet};
use redrill_reports::diagnostics::{Code, Diagnostic, NextStep, Severity, codes};
use redrill_reports::text::{counted, rough_time};
use redrill_sim::checkers::describe_slots;

use super::troubles::some_of;
use crate::import::facts::disagreements::{self, Mistake};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::lost_nodes;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::node_line::{self, is_member};

/// Of warnings of one kind, the rest is counted.
const MOST_NAMED: usize = 8;

/// The warnings, masters first.
pub(crate) fn warnings(imported: &Imported<'_>) -> Vec<Diagnostic> {
    let mut warnings = silent(imported);
    warnings.extend(cluster_info(imported));
    warnings.extend(without_link(imported));
    warnings.extend(without_master(imported));
    warnings.extend(open_slots(imported));
    warnings.extend(of_lists(imported));
    warnings.extend(skipped(imported));
    warnings
}

pub(crate) fn warning(code: Code, title: impl Into<String>) -> Diagnostic {
    Diagnostic::new(Severity::Warning, code, title)
}

/// The first few. One more counts the others, and has their nodes.
fn first_of(mut all: Vec<Diagnostic>) -> Vec<Diagnostic> {
    if all.len() > MOST_NAMED + 1 {
        let rest = all.split_off(MOST_NAMED);
        let title = format!("There are {} more such cases", rest.len());
        let more = warning(rest[0].code.clone(), title);
        all.push(more.nodes(rest.into_iter().flat_map(|other| other.nodes)));
    }
    all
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
                    && !lost_nodes::is_known_to_run(named, imported.known)
            }
            Self::Disconnected => lost_nodes::is_disconnected(named, imported.known),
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

fn silent(imported: &Imported<'_>) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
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
            .map(|named| lost_nodes::silent_ms(named, imported.known));
        let since = times
            .min()
            .flatten()
            .filter(|ms| *ms >= 1000)
            .map(|ms| format!(", and no answer for at least {}", rough_time(ms as f64)));
        let title = format!(
            "{}: {}{}",
            names(&|_| true),
            silence.words(),
            since.unwrap_or_default()
        );
        let mut silent =
            warning(codes::NODE_SILENT, title).nodes(nodes.iter().map(|named| &named.name));
        let doubtful = names(&|named| {
            named.owns_slots()
                && !named.is_lost
                && !lost_nodes::is_known_to_run(named, imported.known)
        });
        if !doubtful.is_empty() {
            let consequence = format!(
                "The results assume that this passes. If {doubtful} stays silent, its slots are down until a replica \
                 takes over, and there is one vote less for other failovers."
            );
            silent = silent
                .consequence(consequence)
                .next(imported.known.ask_all("Look again"));
        }
        let has_all_masters = imported.unowned_slots().is_empty();
        let owners = names(&|named| {
            named.owns_slots() && (named.has(NodeFlags::FAIL) || named.is_lost && has_all_masters)
        });
        // A part of a list gets no diagnosis, but it proves this much.
        if imported.known.is_partial() && !owners.is_empty() {
            silent.severity = Severity::Down;
            silent = silent.consequence(format!(
                "In this list, no replica has taken over the slots of {owners}."
            ));
        }
        warnings.push(silent);
    }
    warnings
}

/// A reply that is worse than the list.
fn cluster_info(imported: &Imported<'_>) -> Option<Diagnostic> {
    let found = imported.known.cluster_info.diagnostic()?;
    let ask = imported
        .known
        .ask_all("The list does not show why. Let redrill ask all nodes");
    imported.problems.is_empty().then(|| found.next(ask))
}

fn without_link(imported: &Imported<'_>) -> Option<Diagnostic> {
    let is_cut = |named: &&NamedNode| {
        let answers = imported.known.answers.get(&named.node.id);
        answers.and_then(NodeAnswers::link_is_up) == Some(false)
    };
    let cut = imported.nodes.iter().filter(is_cut);
    let names: Vec<&str> = cut.map(|named| named.name.as_str()).collect();
    let title = format!("No connection to the master: {}", some_of(&names));
    (!names.is_empty()).then(|| warning(codes::REPLICA_NOT_IN_SYNC, title).nodes(names))
}

fn without_master(imported: &Imported<'_>) -> Vec<Diagnostic> {
    const ONLY_COPY: [&str; 1] = ["It may have the only copy of its keys."];
    let warnings = imported.nodes.iter().filter_map(|named| {
        let master = imported.find(named.node.replica_of?)?;
        let about = |fact: &str| {
            let title = format!("{} ({}) {fact}", named.name, node_line::shown(&named.node));
            Diagnostic::new(Severity::Problem, codes::REPLICA_WITHOUT_MASTER, title).nodes([&named.name])
        };
        if let Some(followed) = named.follows.and_then(|id| imported.find(id)) {
            let fact = format!("is a replica of the replica {}, so it cannot take over", followed.name);
            return Some(about(&fact).next(NextStep::new(format!(
                "Send it CLUSTER REPLICATE with the id of {0}, after you have seen that {0} has the keys of the shard (INFO keyspace)",
                master.name
            ))));
        }
        if master.is_added && !imported.known.is_partial() {
            let found = about("is a replica of no master that the list has an address of");
            return Some(found.cautions(ONLY_COPY).consequence(format!("redrill calls that master {}.", master.name)));
        }
        let fact = format!("follows {}, which is down and has no slots", master.name);
        (master.is_lost && !master.is_added && !master.owns_slots()).then(|| about(&fact).cautions(ONLY_COPY))
    });
    first_of(warnings.collect())
}

/// Also those that no drill can have, such as an import of a slot without an owner.
fn open_slots(imported: &Imported<'_>) -> Option<Diagnostic> {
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
    let lacks_target = targets.any(|target| target.is_none_or(|target| target.is_lost));
    let title = format!(
        "A migration is not finished: {} open on {}",
        describe_slots(&slots.ranges()) + if slots.len() == 1 { " is" } else { " are" },
        some_of(&names)
    );
    let step =
        "If no resharding runs, finish it with redis-cli --cluster fix, once the cluster is up";
    let mut open = warning(codes::OPEN_SLOTS, title)
        .nodes(names)
        .next(NextStep::new(step));
    if lacks_target {
        open = open.consequence(
            "Its target is down, so clients fail for the keys that have moved, and for new ones.",
        );
    }
    (!open.nodes.is_empty()).then_some(open)
}

fn of_lists(imported: &Imported<'_>) -> Option<Diagnostic> {
    let found = disagreements::find(&imported.nodes, imported.known);
    let (first, others) = found.split_first()?;
    let subjects = found.iter().flat_map(|disagreement| &disagreement.subjects);
    let names: IndexSet<_> = subjects.map(|subject| &subject.named.name).collect();
    let mut warning = warning(
        codes::NODES_DISAGREE,
        format!("The lists disagree: {}", first.sentence()),
    )
    .nodes(names)
    .evidence(
        others
            .iter()
            .take(MOST_NAMED)
            .map(|other| other.sentence() + "."),
    );
    let has = |mistake| {
        found
            .iter()
            .any(|disagreement| disagreement.mistake == mistake)
    };
    if has(Mistake::Unreachable) {
        let step = "If a node that runs stays unreachable, check the network for the cluster bus port, and force no failover";
        warning = warning
            .next(NextStep::new(step))
            .details(["The drill does not have this partition."]);
    }
    if has(Mistake::Unknown) {
        warning = warning.consequence(
            "A node that was forgotten returns after a minute if any node still knows it. Otherwise, or after a reset, \
             it needs CLUSTER MEET.",
        );
    }
    Some(warning)
}

/// One warning for the nodes in a handshake, and one for the others that are no members.
fn skipped(imported: &Imported<'_>) -> impl Iterator<Item = Diagnostic> {
    let outsiders = imported.known.nodes.iter().filter(|node| !is_member(node));
    let (joining, stale): (Vec<_>, Vec<_>) =
        outsiders.partition(|node| node.flags.contains(NodeFlags::HANDSHAKE));
    let about = |nodes: &[&SavedNode], why: &str| {
        let title = format!("Skipped {} {why}", counted(nodes.len() as u64, "node"));
        let lines = nodes
            .iter()
            .take(MOST_NAMED)
            .map(|node| match node_line::reachable(node) {
                Some(address) => format!("{} at {address}.", node.id),
                None => format!("{}.", node.id),
            });
        (!nodes.is_empty()).then(|| warning(codes::NODE_NOT_JOINED, title).evidence(lines))
    };
    let step =
        "If that stays so, check that the other nodes reach this address and its cluster bus port";
    let joining = about(&joining, "that did not join the cluster (handshake)");
    let stale = about(&stale, "without an address and without slots (noaddr)");
    joining
        .map(|joining| joining.next(NextStep::new(step)))
        .into_iter()
        .chain(stale)
}
