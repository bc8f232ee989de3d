//! Clients whose operations keep failing although a master serves their slots.
//!
//! The cluster sees no problem then, so no replica takes over. We find these times from the operations and not from the faults,
//! because there are many causes: a firewall, a bad link, an old slot map, a `WAIT` for a missing replica.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::contact::Pair;
use redrill_sim::network::Port;
use redrill_sim::trace::{ClientNumber, Event, NodeNumber, Operation, Outcome, Record};
use rustc_hash::FxHashMap;

use crate::history::{History, NOTABLE_US, Outage, RunTimes, Span};
use crate::results::facts::{Access, Aside, Hurdle, Stranded, Trouble};

/// Fewer failures in a row can be bad luck.
const MIN_FAILURES: u32 = 3;

/// A run ends a second after the cluster is healthy. A client that has failed for less than this may only be late.
const LOST_AFTER_US: u64 = 3_000_000;

#[derive(Debug)]
pub(super) struct StrandedClients<'a> {
    /// The outages that have not begun yet, ordered by start.
    later: &'a [Outage],
    /// The others, ordered by end.
    begun: Vec<&'a Outage>,
    /// By client, master, and whether the operations are writes.
    open: BTreeMap<(ClientNumber, NodeNumber, bool), Failures>,
    ended: Vec<Failures>,
    /// By client, whether an operation has succeeded.
    has_worked: Vec<bool>,
    /// The clients that have worked, each with the nodes that have moved and not answered it since.
    outdated: BTreeSet<(ClientNumber, NodeNumber)>,
    /// The fewest replicas with which a `WAIT` has returned, but at least one.
    awaited: Option<u16>,
    /// The times without contact on the client port.
    cuts: FxHashMap<Pair, Vec<Span>>,
}

/// Operations of a client that failed in a row.
#[derive(Clone, Copy, Debug)]
struct Failures {
    client: ClientNumber,
    master: NodeNumber,
    are_writes: bool,
    hurdle: Hurdle,
    count: u32,
    from_us: u64,
    /// When the last one was due.
    to_us: u64,
    /// Whether no success followed.
    is_open: bool,
}

impl Failures {
    /// Like an outage, they count until the drill ends. Only a client that never recovers counts for longer.
    fn measured(mut self, times: &RunTimes) -> Self {
        if !self.is_lost(times) {
            self.to_us = times
                .horizon_us(self.from_us)
                .clamp(self.from_us, self.to_us);
        }
        self
    }

    fn is_lost(&self, times: &RunTimes) -> bool {
        use Hurdle::{NoAddress, NoConnection, OldAddress, WrongNode};
        self.is_open
            && matches!(
                self.hurdle,
                OldAddress | WrongNode | NoAddress | NoConnection
            )
            && times
                .healed_us
                .is_some_and(|healed_us| self.to_us > healed_us)
            && self.to_us - self.from_us >= LOST_AFTER_US
    }
}

impl<'a> StrandedClients<'a> {
    pub(super) fn new(unserved: &'a [Outage]) -> Self {
        Self {
            later: unserved,
            begun: Vec::new(),
            open: BTreeMap::new(),
            ended: Vec::new(),
            has_worked: Vec::new(),
            outdated: BTreeSet::new(),
            awaited: None,
            cuts: FxHashMap::default(),
        }
    }

    pub(super) fn observe(&mut self, record: &Record) {
        let event = &record.event;
        if let Event::Contact(change) = event
            && change.port == Port::Client
        {
            for pair in &change.lost {
                self.cuts
                    .entry(*pair)
                    .or_default()
                    .push(Span::since(record.at_us));
            }
            for pair in &change.regained {
                if let Some(cut) = self.cuts.get_mut(pair).and_then(|cuts| cuts.last_mut()) {
                    cut.to_us = record.at_us;
                }
            }
        } else if let Event::AddressChanged { node, .. } = event {
            let clients = (0..).zip(&self.has_worked).filter(|it| *it.1);
            self.outdated.extend(clients.map(|it| (it.0, *node)));
        } else if let Event::Node { fact, .. } = event
            && let Fact::WaitAnswered { replicas, .. } = *fact
        {
            self.awaited = Some(replicas.clamp(1, self.awaited.unwrap_or(u16::MAX)));
        }
    }

    fn note_reply(&mut self, operation: &Operation) {
        let client = usize::from(operation.client);
        if operation.outcome == Outcome::Ok {
            self.has_worked
                .resize(self.has_worked.len().max(client + 1), false);
            self.has_worked[client] = true;
        }
        if !self.outdated.is_empty()
            && !matches!(
                operation.outcome,
                Outcome::Unreachable | Outcome::Timeout | Outcome::Lost
            )
            && let Some(node) = operation.node
        {
            self.outdated.remove(&(operation.client, node));
        }
    }

    fn hurdle(
        &self,
        model: &ClusterModel<'_>,
        unreachable: &BTreeSet<Pair>,
        operation: &Operation,
        master: NodeNumber,
    ) -> Hurdle {
        let host = (model.header().nodes.len() as u16).saturating_add(operation.client);
        let is_outdated = |node| {
            self.outdated.contains(&(operation.client, node))
                && !unreachable.contains(&(host, node))
                && model.running().any(|it| it.0 == node)
        };
        let in_sync = model.running().filter(|(node, now)| {
            now.replica_of == Some(master)
                && now.master_link_up
                && !unreachable.contains(&(*node, master))
        });
        if unreachable.contains(&(host, master)) {
            Hurdle::NoContact
        } else if operation.outcome == Outcome::Unreachable
            && operation.node.is_some_and(is_outdated)
        {
            Hurdle::OldAddress
        } else if operation.node == Some(master)
            && self
                .awaited
                .is_some_and(|awaited| in_sync.count() < awaited.into())
        {
            Hurdle::Wait
        } else {
            Hurdle::of(operation, master)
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
        let client = operation.client;
        let are_writes = operation.write().is_some();
        let due_us = operation.issued_us;
        self.note_reply(operation);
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
            let hurdle = self.hurdle(model, unreachable, operation, master);
            let first = Failures {
                client,
                master,
                are_writes,
                hurdle,
                count: 0,
                from_us: due_us,
                to_us: due_us,
                is_open: false,
            };
            let failures = self
                .open
                .entry((client, master, are_writes))
                .or_insert(first);
            let later = self
                .begun
                .partition_point(|outage| outage.span.to_us <= failures.to_us);
            let mut outages = self.begun[later..].iter();
            if outages.any(|outage| outage.main.node == master) {
                self.ended.push(std::mem::replace(failures, first));
            }
            if matches!(hurdle, Hurdle::OldAddress | Hurdle::Wait) {
                failures.hurdle = hurdle;
            }
            failures.count += 1;
            failures.to_us = failures.to_us.max(due_us);
        }
    }

    fn is_in_outage(&mut self, operation: &Operation, at_us: u64) -> bool {
        while let [next, rest @ ..] = self.later
            && next.span.from_us <= at_us
        {
            let index = self
                .begun
                .partition_point(|it| it.span.to_us <= next.span.to_us);
            self.begun.insert(index, next);
            self.later = rest;
        }
        let overlapping = self
            .begun
            .iter()
            .rev()
            .take_while(|it| it.span.to_us >= operation.issued_us);
        overlapping
            .flat_map(|it| &it.slots)
            .any(|it| (it.first..=it.last).contains(&operation.slot))
    }

    /// Failures with the same hurdle at the same time share a sentence.
    pub(super) fn end(self, history: &History<'_>) -> Vec<Aside> {
        let times = &history.times;
        let open = self.open.into_values().map(|it| Failures {
            is_open: true,
            ..it
        });
        let all = self
            .ended
            .into_iter()
            .chain(open)
            .map(|failures| failures.measured(times));
        let mut all: Vec<Failures> = all
            .filter(|it| it.count >= MIN_FAILURES && it.to_us - it.from_us >= NOTABLE_US)
            .collect();
        all.sort_by_key(|failures| (failures.hurdle, failures.is_lost(times), failures.from_us));
        let groups = all.chunk_by(|one, next| {
            (one.hurdle, one.is_lost(times)) == (next.hurdle, next.is_lost(times))
                && next.from_us <= one.to_us
        });
        groups
            .flat_map(by_side)
            .filter_map(|group| aside(&group, &self.cuts, history))
            .collect()
    }
}

/// Only clients that have failed with the same masters can share a sentence.
fn by_side(group: &[Failures]) -> impl Iterator<Item = Vec<Failures>> {
    let mut group = group.to_vec();
    group.sort_by_key(|failures| failures.client);
    let mut sides: BTreeMap<BTreeSet<NodeNumber>, Vec<Failures>> = BTreeMap::new();
    for own in group.chunk_by(|one, next| one.client == next.client) {
        let masters = own.iter().map(|failures| failures.master).collect();
        sides.entry(masters).or_default().extend(own);
    }
    sides.into_values()
}

/// The master that serves a slot; of two, the newer one.
fn master_of(model: &ClusterModel<'_>, slot: u16) -> Option<NodeNumber> {
    let owners = model
        .nodes()
        .filter(|(node, now)| now.view.slots.owner(slot) == Some(*node));
    let serving = owners.filter(|(node, now)| now.state_ok && model.connectivity.is_running(*node));
    serving
        .max_by_key(|(_, now)| now.config_epoch)
        .map(|it| it.0)
}

fn aside(
    group: &[Failures],
    cuts: &FxHashMap<Pair, Vec<Span>>,
    history: &History<'_>,
) -> Option<Aside> {
    let longest = group
        .iter()
        .max_by_key(|failures| failures.to_us - failures.from_us)?;
    let span = Span::new(longest.from_us, longest.to_us);
    let clients: BTreeSet<ClientNumber> = group.iter().map(|failures| failures.client).collect();
    let masters: BTreeSet<NodeNumber> = group.iter().map(|failures| failures.master).collect();
    let host = (history.trace.header.nodes.len() as u16).saturating_add(longest.client);
    let own_cuts = if longest.hurdle == Hurdle::NoContact {
        cuts.get(&(host, longest.master))
    } else {
        None
    };
    let mut own_cuts = own_cuts
        .into_iter()
        .flatten()
        .filter(|cut| cut.overlaps(span));
    let cut = match (own_cuts.next(), own_cuts.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    };
    let stranded = Stranded {
        clients: clients.into_iter().collect(),
        masters: masters.into_iter().collect(),
        access: match group.iter().filter(|failures| failures.are_writes).count() {
            0 => Access::Reads,
            writes if writes == group.len() => Access::Writes,
            _ => Access::All,
        },
        hurdle: longest.hurdle,
        cut: cut.map(|cut| history.times.length(*cut)),
        is_lost: longest.is_lost(&history.times),
    };
    Some(Aside {
        span,
        trouble: Trouble::Stranded(stranded),
    })
}

impl Hurdle {
    fn of(operation: &Operation, master: NodeNumber) -> Self {
        match operation.outcome {
            _ if operation.node.is_some_and(|node| node != master) => Self::WrongNode,
            Outcome::Unreachable if operation.node.is_none() => Self::NoAddress,
            Outcome::Unreachable => Self::NoConnection,
            Outcome::Timeout | Outcome::Lost => Self::NoReply,
            Outcome::Ok | Outcome::ClusterDown | Outcome::TooManyRedirects | Outcome::Error => {
                Self::Errors
            }
        }
    }
}
