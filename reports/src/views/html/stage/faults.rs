//! The faults that change neither a process nor the contact between nodes, so that only a mark shows them.

use redrill_sim::trace::{Event, FaultEvent, FaultKind, FaultSource, NodeNumber, Phase};

use super::notes::{Note, Notes, Topic};

struct Active {
    source: FaultSource,
    words: &'static str,
    nodes: Vec<NodeNumber>,
}

#[derive(Default)]
pub(super) struct Faults(Vec<Active>);

impl Faults {
    /// `nodes` is the size of the cluster.
    pub(super) fn observe(&mut self, nodes: usize, event: &Event, notes: &mut Notes) {
        match (event.fault(), event, self.0.last_mut()) {
            (
                Some(FaultEvent::Began {
                    source,
                    fault,
                    targets,
                    ..
                }),
                ..,
            ) => {
                let Some(words) = words(fault) else { return };
                // The targets of a block are both of its ends. The next record tells them apart.
                let nodes = if fault == FaultKind::BlockBusPort {
                    Vec::new()
                } else {
                    targets.nodes.to_vec()
                };
                self.0.push(Active {
                    source,
                    words,
                    nodes,
                });
            }
            (Some(FaultEvent::Ended(source)), ..) => {
                self.0.retain(|active| active.source != source)
            }
            (None, Event::BusPortBlocked { from, to }, Some(block)) if from.len() < to.len() => {
                block.words = "cannot connect to bus ports";
                block.nodes = from.to_vec();
            }
            (None, Event::BusPortBlocked { to, .. }, Some(block)) => block.nodes = to.to_vec(),
            _ if event.begins(Phase::Converge) => self.0.clear(),
            _ => return,
        }
        for node in 0..nodes as NodeNumber {
            let own: Vec<_> = self
                .0
                .iter()
                .filter(|active| active.nodes.contains(&node))
                .map(|active| active.words)
                .collect();
            notes.set(
                node,
                Topic::Fault,
                (!own.is_empty()).then(|| Note::plain(own.join(", "))),
            );
        }
    }
}

const fn words(kind: FaultKind) -> Option<&'static str> {
    use FaultKind::{
        Block, BlockBusPort, Clock, Crash, Degrade, FullDisk, Load, Overload, Partition, Restart,
        Resync, Run, SlowDisk, Stall,
    };
    match kind {
        BlockBusPort => Some("bus port blocked"),
        Degrade => Some("has a bad link"),
        SlowDisk => Some("disk slow or hung"),
        FullDisk => Some("disk full"),
        Overload => Some("host overloaded"),
        Partition | Block | Stall(_) | Crash(_) | Restart | Clock | Resync | Run | Load => None,
    }
}
