//! Clients whose operations keep failing although a master serves their slots.
//!
//! The cluster sees no problem then, so no replica takes over. We find these times from the operations and not from the faults,
//! because there are many causes: a firewall, a bad link, an old slot map, a `WAIT` for a missing replica.

use std::collections::{BTreeMap, BTreeSet};

use redrill_sim::checkers::{ClusterModel, UnservedSlots};
use redrill_sim::contact::Pair;
use redrill_sim::trace::{ClientNumber, NodeNumber, Operation, Outcome};

use super::RunTimes;
use super::outages::MIN_OUTAGE_US;
use super::side_effects::SideEffect;
use super::stories::list;

/// Fewer failures in a row can be bad luck.
const MIN_FAILURES: u32 = 3;

#[derive(Debug)]
pub(super) struct StrandedClients<'a> {
    /// The outages that have not begun yet, ordered by start.
    later: &'a [UnservedSlots],
    /// The others, ordered by end.
    begun: Vec<&'a UnservedSlots>,
    /// By client, master, and whether the operations are writes.
    open: BTreeMap<(ClientNumber, NodeNumber, bool), Failures>,
    ended: Vec<Failures>,
}

/// Operations of a client that failed in a row.
#[derive(Clone, Copy, Debug)]
struct Failures {
    client: ClientNumber,
    master: NodeNumber,
    are_writes: bool,
    obstacle: Obstacle,
    count: u32,
    from_us: u64,
    /// When the last one was due.
    to_us: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Obstacle {
    NoContact,
    WrongNode,
    NoAddress,
    NoConnection,
    NoReply,
    Errors,
}

impl<'a> StrandedClients<'a> {
    pub(super) const fn new(unserved: &'a [UnservedSlots]) -> Self {
        Self {
            later: unserved,
            begun: Vec::new(),
            open: BTreeMap::new(),
            ended: Vec::new(),
        }
    }

    /// Takes an operation that ended at `at_us`. `unreachable` are the pairs without contact on the client port.
    pub(super) fn add(
        &mut self,
        model: &ClusterModel<'_>,
        unreachable: &BTreeSet<Pair>,
        operation: &Operation,
        at_us: u64,
    ) {
        let (client, are_writes, due_us) = (
            operation.client,
            operation.write.is_some(),
            operation.issued_us,
        );
        if operation.outcome == Outcome::Ok {
            if !self.open.is_empty()
                && let Some(node) = operation.node
            {
                let master = model
                    .node(node)
                    .and_then(|it| it.replica_of)
                    .unwrap_or(node);
                self.ended
                    .extend(self.open.remove(&(client, master, are_writes)));
            }
        } else if !self.is_in_outage(operation, at_us)
            && let Some(master) = master_of(model, operation.slot)
        {
            let host = (model.header().nodes.len() as u16).saturating_add(client);
            let obstacle = Obstacle::of(operation, master, unreachable.contains(&(host, master)));
            let first = Failures {
                client,
                master,
                are_writes,
                obstacle,
                count: 0,
                from_us: due_us,
                to_us: due_us,
            };
            let is_interrupted = |it: &Failures| {
                self.begun
                    .iter()
                    .rev()
                    .take_while(|gap| gap.to_us > it.to_us)
                    .any(|gap| gap.last == Some(master))
            };
            let failures = self
                .open
                .entry((client, master, are_writes))
                .or_insert(first);
            if is_interrupted(failures) {
                self.ended.push(std::mem::replace(failures, first));
            }
            failures.count += 1;
            failures.to_us = failures.to_us.max(due_us);
        }
    }

    fn is_in_outage(&mut self, operation: &Operation, at_us: u64) -> bool {
        while let [next, rest @ ..] = self.later
            && next.from_us <= at_us
        {
            let index = self.begun.partition_point(|it| it.to_us <= next.to_us);
            self.begun.insert(index, next);
            self.later = rest;
        }
        let overlapping = self
            .begun
            .iter()
            .rev()
            .take_while(|it| it.to_us >= operation.issued_us);
        overlapping
            .flat_map(|it| &it.slots)
            .any(|it| (it.first..=it.last).contains(&operation.slot))
    }

    /// Failures with the same obstacle at the same time share a sentence.
    pub(super) fn end(self, model: &ClusterModel<'_>, times: &RunTimes) -> Vec<SideEffect> {
        let all = self.ended.into_iter().chain(self.open.into_values());
        let mut all: Vec<Failures> = all
            .filter(|it| it.count >= MIN_FAILURES && it.to_us - it.from_us >= MIN_OUTAGE_US)
            .collect();
        all.sort_by_key(|it| (it.obstacle, it.from_us));
        let groups =
            all.chunk_by(|one, next| one.obstacle == next.obstacle && next.from_us <= one.to_us);
        groups
            .filter_map(|group| explain(group, model, times))
            .collect()
    }
}

/// The master that serves a slot; of two, the newer one.
fn master_of(model: &ClusterModel<'_>, slot: u16) -> Option<NodeNumber> {
    let owners = model
        .nodes()
        .filter(|(node, now)| now.view.slots.owner(slot) == Some(*node));
    let serving = owners.filter(|(node, _)| model.accepts_writes(*node));
    serving
        .max_by_key(|(_, now)| now.config_epoch)
        .map(|it| it.0)
}

fn explain(group: &[Failures], model: &ClusterModel<'_>, times: &RunTimes) -> Option<SideEffect> {
    let longest = group.iter().max_by_key(|it| it.to_us - it.from_us)?;
    let clients: BTreeSet<usize> = group.iter().map(|it| it.client.into()).collect();
    let clients = clients
        .into_iter()
        .filter_map(|it| Some(&model.header().clients.get(it)?.name));
    let clients = list(&Vec::from_iter(clients));
    let masters: BTreeSet<NodeNumber> = group.iter().map(|it| it.master).collect();
    let masters = list(&Vec::from_iter(
        masters.into_iter().map(|it| model.name(it)),
    ));
    let verb = match group.iter().filter(|it| it.are_writes).count() {
        0 => "read from",
        writes if writes == group.len() => "write to",
        _ => "use",
    };
    let why = longest.obstacle.words();
    Some(SideEffect::new(
        times,
        (longest.from_us, longest.to_us),
        |time| {
            format!(
                "{clients} could not {verb} {masters} for {time}, although the slots were served: {why}."
            )
        },
    ))
}

impl Obstacle {
    fn of(operation: &Operation, master: NodeNumber, is_unreachable: bool) -> Self {
        match operation.outcome {
            _ if is_unreachable => Self::NoContact,
            _ if operation.node.is_some_and(|node| node != master) => Self::WrongNode,
            Outcome::Unreachable if operation.node.is_none() => Self::NoAddress,
            Outcome::Unreachable => Self::NoConnection,
            Outcome::Timeout | Outcome::Lost => Self::NoReply,
            Outcome::Ok | Outcome::ClusterDown | Outcome::TooManyRedirects | Outcome::Error => {
                Self::Errors
            }
        }
    }

    const fn words(self) -> &'static str {
        match self {
            Self::NoContact => "the network did not let requests or replies pass",
            Self::WrongNode => "the requests went to another node",
            Self::NoAddress => "no slot map with a usable address arrived",
            Self::NoConnection => "no connection was established",
            Self::NoReply => "the replies did not arrive in time",
            Self::Errors => "the replies were errors",
        }
    }
}
