//! The diagnostic of a cluster that is down: what is down, why, and what not to do.

use indexmap::IndexSet;
use redrill_node::NodeFlags;
use redrill_reports::diagnostics::{Code, Diagnostic, Severity, codes};
use redrill_sim::checkers::describe_slots;
use redrill_sim::succession::quorum;

use super::problems::{Cause, ELECTION, ONE_VIEW, Problem};
use super::troubles::some_of;
use crate::drill::Condition;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::lost_nodes;
use crate::import::read::node_line;

const WAIT: &str = "If this has just begun, wait for twice the node-timeout, and ask again: a replica may take over by itself.";

/// One certain problem is enough to say that the cluster stays down.
fn prospect(problems: &[Problem]) -> String {
    let doubts: Option<IndexSet<&str>> = problems.iter().map(|problem| problem.unless).collect();
    let unless = doubts.map(|doubts| format!(", unless {}", Vec::from_iter(doubts).join(" or ")));
    format!(
        "This cluster cannot recover by itself{}.",
        unless.unwrap_or_default()
    )
}

/// For the comment of the drill, and for [`crate::import::ImportedDrill::problems`].
pub(crate) fn paragraph(problems: &[Problem]) -> String {
    let mut text = prospect(problems);
    text.extend(
        problems
            .iter()
            .map(|problem| format!(" {}.", problem.sentence)),
    );
    text
}

/// All problems are one diagnostic, because their repairs have an order.
pub(crate) fn diagnostic(imported: &Imported<'_>) -> Option<Diagnostic> {
    let (first, others) = imported.problems.split_first()?;
    let heirs: Vec<_> = imported
        .lost_masters()
        .flat_map(|master| running_replicas(imported, master))
        .collect();
    let holders = heirs
        .iter()
        .filter(|heir| !heir.condition.is_some_and(Condition::lacks_data));
    let holders: Vec<_> = holders.map(|heir| heir.name.as_str()).collect();
    let keep = (!holders.is_empty()).then(|| {
        format!(
            "Do not restart or reset {}: that may delete the last copy of a shard.",
            some_of(&holders)
        )
    });
    let diagnostic = with_title(imported, first)
        .nodes(imported.lost_masters().map(|master| &master.name))
        .evidence(others.iter().map(|other| format!("{}.", other.sentence)))
        .evidence(heirs.iter().filter_map(|heir| obstacle(imported, heir)))
        .evidence(
            imported
                .lost_masters()
                .filter(|master| !master.is_added)
                .map(|master| shard(imported, master)),
        )
        .consequence(prospect(&imported.problems))
        .cautions(keep);
    Some(diagnostic)
}

/// A list shows which nodes its writer does not reach. That these nodes do not run is only the usual reason.
fn with_title(imported: &Imported<'_>, problem: &Problem) -> Diagnostic {
    let code = code(imported, problem.cause);
    let down = |title: String| Diagnostic::new(Severity::Down, code.clone(), title);
    let lost: Vec<_> = imported
        .lost_masters()
        .map(|master| master.name.as_str())
        .collect();
    let subject = some_of(&lost) + if lost.len() == 1 { " is" } else { " are" };
    let reached: Vec<_> = imported
        .nodes
        .iter()
        .filter(|named| !named.is_lost)
        .collect();
    match reached[..] {
        [only] if code == codes::NO_QUORUM && imported.nodes.len() > 2 => {
            down(format!("{} reaches no other node", only.name))
                .evidence(["They are down or have new addresses, or this node is cut off."])
        }
        _ if code == codes::NO_QUORUM => down(format!(
            "{subject} unreachable, so a failover has no quorum"
        ))
        .evidence([votes(imported)]),
        _ if code == codes::MASTER_DOWN && problem.unless == Some(ONE_VIEW) => down(format!(
            "{subject} out of service, and no replica has taken over"
        )),
        _ if problem.unless == Some(ELECTION) && is_early(imported) => {
            down(format!("{subject} out of service, and not replaced yet")).cautions([WAIT])
        }
        _ => down(problem.sentence.clone()),
    }
}

/// Whether an ordinary failover would still be in progress.
fn is_early(imported: &Imported<'_>) -> bool {
    imported.lost_masters().all(|master| {
        let mut heirs = running_replicas(imported, master);
        !lost_nodes::is_overdue(master, imported.known)
            && heirs.any(|heir| obstacle(imported, heir).is_none())
    })
}

fn voters(imported: &Imported<'_>) -> usize {
    imported
        .nodes
        .iter()
        .filter(|named| named.owns_slots())
        .count()
}

fn votes(imported: &Imported<'_>) -> String {
    match voters(imported) {
        few @ ..=2 => {
            format!("A failover needs three masters with slots, and this cluster has {few}.")
        }
        all => format!(
            "A replica needs the votes of {} of the {all} masters.",
            quorum(all)
        ),
    }
}

fn code(imported: &Imported<'_>, cause: Cause) -> Code {
    let voters = voters(imported);
    let lost = imported.lost_masters().count();
    match cause {
        Cause::NodesAreDown if lost == 0 => codes::MIN_REPLICAS,
        Cause::NodesAreDown
            if imported
                .lost_masters()
                .any(|master| !master.is_added && lost_nodes::has_new_id(master)) =>
        {
            codes::ADDRESS_REUSED
        }
        Cause::NodesAreDown if voters - lost < quorum(voters) => codes::NO_QUORUM,
        Cause::NodesAreDown => codes::MASTER_DOWN,
        Cause::MastersHang => codes::MASTER_HANGS,
        Cause::NoOwner => codes::SLOTS_WITHOUT_OWNER,
        Cause::Disagreement => codes::NODES_DISAGREE,
    }
}

fn running_replicas<'a>(
    imported: &'a Imported<'_>,
    master: &NamedNode,
) -> impl Iterator<Item = &'a NamedNode> {
    let nodes = imported.nodes.iter();
    nodes.filter(|named| {
        named.node.replica_of == Some(master.node.id) && named.condition.is_none_or(Condition::runs)
    })
}

/// Which real nodes and slots the names stand for.
fn shard(imported: &Imported<'_>, master: &NamedNode) -> String {
    let slots = &master.node.slots;
    let is_presumed = slots.iter().any(|slot| imported.presumed.contains(slot));
    let has = if is_presumed { "probably had" } else { "has" };
    let mut line = format!(
        "{} {has} {}",
        master.with_address(),
        describe_slots(&slots.ranges())
    );
    let replicas = running_replicas(imported, master);
    line.extend(replicas.map(|replica| format!("; replica {}", replica.with_address())));
    line + "."
}

/// Why a replica does not ask for votes, if the input shows that.
fn obstacle(imported: &Imported<'_>, replica: &NamedNode) -> Option<String> {
    const FACTOR: &str = "cluster-replica-validity-factor";
    let (name, id) = (&replica.name, replica.node.id);
    if replica.has(NodeFlags::NOFAILOVER) {
        return Some(format!("{name} has cluster-replica-no-failover yes."));
    }
    let down_since = imported
        .known
        .answers
        .get(&id)?
        .field("master_link_down_since_seconds")?;
    let factor = imported.known.observed_on(id, FACTOR).value()?;
    (down_since == "-1" && factor != "0")
        .then(|| format!("{name} has not synced since its start, so {FACTOR} bars it."))
}

impl NamedNode {
    pub(crate) fn with_address(&self) -> String {
        if self.lacks_address {
            self.name.clone()
        } else {
            format!("{} ({})", self.name, node_line::shown(&self.node))
        }
    }
}
