//! Which hosts reach each other, by port.
//!
//! The network knows this, and a single fault does not: two firewall rules together can separate nodes, and a link that loses
//! every segment is as dead as one that is cut. So the worlds record the network's own answer after each change.

use std::borrow::Cow;
use std::collections::BTreeSet;

use litemap::LiteMap;
use serde::{Deserialize, Serialize};

use crate::log::trace::{Event, Evidence, FaultEvent, FaultSource, Header, Phase, Record};
use crate::scenario::hosts::{HostNumber, Port};

/// A host, and a node that it needs. Client `c` has the number `nodes.len() + c`.
pub type Pair = (HostNumber, HostNumber);

/// Pairs that have lost or regained contact. Whether their processes run does not matter here.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ContactChange {
    /// Without contact on the bus, no message of the first node arrives at the second, by either of their two connections.
    /// Without contact on the client port, the host gets no replies and no replication stream from the node.
    pub port: Port,
    pub lost: Vec<Pair>,
    pub regained: Vec<Pair>,
}

/// A network, as the recorder sees it.
pub trait Reach {
    /// See [`ContactChange::port`].
    fn without_contact(&self, port: Port) -> BTreeSet<Pair>;
}

/// The pairs without contact, as recorded so far.
#[derive(Debug, Default)]
pub(crate) struct RecordedContact(LiteMap<Port, BTreeSet<Pair>>);

impl RecordedContact {
    /// What has changed on a port since the last call. The first `nodes` hosts are nodes.
    pub(crate) fn update(
        &mut self,
        network: &dyn Reach,
        nodes: u16,
        port: Port,
    ) -> Option<ContactChange> {
        let mut now = network.without_contact(port);
        now.retain(|&(from, to)| {
            from != to && to < nodes && (from < nodes || port == Port::Client)
        });
        replace(self.0.entry(port).or_default(), now, port)
    }
}

/// Reads the changes of contact on the cluster bus from a log. If the log does not record them, they follow from the links
/// that its faults cut.
#[derive(Debug)]
pub struct BusContact {
    is_recorded: bool,
    nodes: usize,
    cut_by: LiteMap<FaultSource, Vec<Pair>>,
    cut: BTreeSet<Pair>,
}

impl BusContact {
    #[must_use]
    pub fn new(header: &Header) -> Self {
        Self {
            is_recorded: header.has(Evidence::Contact),
            nodes: header.nodes.len(),
            cut_by: LiteMap::new(),
            cut: BTreeSet::new(),
        }
    }

    /// Takes the next record.
    pub fn change<'r>(&mut self, record: &'r Record) -> Option<Cow<'r, ContactChange>> {
        if let Event::Contact(change) = &record.event {
            return (change.port == Port::Bus).then_some(Cow::Borrowed(change));
        }
        match record.event.fault() {
            _ if self.is_recorded => return None,
            Some(FaultEvent::Began {
                source, targets, ..
            }) if !targets.cut.is_empty() => {
                let between_nodes = |pair: &&Pair| usize::from(pair.0.max(pair.1)) < self.nodes;
                let pairs = targets.cut.iter().filter(between_nodes);
                self.cut_by.entry(source).or_default().extend(pairs);
            }
            Some(FaultEvent::Ended(source)) => drop(self.cut_by.remove(&source)?),
            None if record.event.begins(Phase::Converge) => self.cut_by.clear(),
            Some(FaultEvent::Began { .. }) | None => return None,
        }
        let now = self.cut_by.values().flatten().copied().collect();
        replace(&mut self.cut, now, Port::Bus).map(Cow::Owned)
    }
}

/// Replaces the pairs without contact, and returns the difference if there is one.
fn replace(before: &mut BTreeSet<Pair>, now: BTreeSet<Pair>, port: Port) -> Option<ContactChange> {
    let change = (*before != now).then(|| ContactChange {
        port,
        lost: now.difference(before).copied().collect(),
        regained: before.difference(&now).copied().collect(),
    });
    *before = now;
    change
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::trace::{FaultKind, FaultTargets};

    #[test]
    fn in_an_old_log_a_link_cut_by_two_faults_works_again_when_both_have_ended() {
        let mut contact = BusContact {
            is_recorded: false,
            nodes: 2,
            cut_by: LiteMap::new(),
            cut: BTreeSet::new(),
        };
        let mut read = |event| {
            let record = Record { at_us: 0, event };
            contact
                .change(&record)
                .map(|it| (it.lost.clone(), it.regained.clone()))
        };
        let block = |step| {
            let targets = FaultTargets {
                cut: [(0, 1)].into(),
                ..FaultTargets::default()
            };
            Event::fault_began(step, FaultKind::Block, targets)
        };
        assert_eq!(read(block(0)), Some((vec![(0, 1)], vec![])));
        assert_eq!(read(block(1)), None);
        assert_eq!(read(Event::FaultEnded { step: 0 }), None);
        assert_eq!(
            read(Event::FaultEnded { step: 1 }),
            Some((vec![], vec![(0, 1)]))
        );
    }
}
