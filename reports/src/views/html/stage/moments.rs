//! How the cluster, and each node's view of it, changed during a run. `script/moment.js` replays that up to one time.
//!
//! The checkers' model already follows each node's table. We compare a node's table with its last one after each of its
//! records, so that a page gets only the changes.

use indexmap::IndexSet;
use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::checkers::cluster_model::{NodeModel, Process};
use redrill_sim::trace::{Event, NodeNumber, Phase, Record, Trace};
use serde::Serialize;

use crate::drawing::model::{Model, Problem};

/// More nodes do not fit into the picture.
const MOST_NODES: usize = 200;

/// With more, the file would be large, and a part of them would mislead.
const MOST_CHANGES: usize = 60_000;

/// The master or -1, the mark (none, PFAIL, FAIL, not in the table), the config epoch, and the index of the slots.
type Belief = (i32, u8, u64, usize);

/// The process, `cluster_state:ok`, whether it is in sync with a master, and the current epoch.
type State = (&'static str, bool, bool, u64);

/// `script/types.d.ts` describes these fields.
#[derive(Default, Serialize)]
pub(super) struct Moments {
    began: u64,
    nodes: Vec<String>,
    clients: Vec<String>,
    slots: Vec<String>,
    first: Vec<Belief>,
    beliefs: Vec<(u64, NodeNumber, NodeNumber, Belief)>,
    states: Vec<(u64, NodeNumber, &'static str, bool, bool, u64)>,
    #[serde(rename = "cutOff")]
    cut_off: Vec<(u64, NodeNumber, bool)>,
    elections: Vec<(u64, NodeNumber, u16, u16)>,
    votes: Vec<(u64, NodeNumber, NodeNumber, bool)>,
}

/// Follows the model from the start of the drill on.
struct Collector {
    moments: Moments,
    slots: IndexSet<String, rustc_hash::FxBuildHasher>,
    /// By observer and peer.
    beliefs: Vec<Vec<Belief>>,
    states: Vec<Option<State>>,
    /// The log does not say which epochs a node finds in its first state file. The cluster has formed, so they are those
    /// that the peers announce.
    first_epochs: Vec<u64>,
}

impl Moments {
    /// `None` if there is too much to draw, or if the cluster did not form.
    pub(super) fn of(timeline: &Model, trace: &Trace) -> Option<Self> {
        let header = &trace.header;
        if header.nodes.len() > MOST_NODES {
            return None;
        }
        let mut model = ClusterModel::new(header);
        let mut collector = None;
        let about_cluster = |record: &&Record| record.event.data().is_none();
        let records = trace.ordered_records().map(|(_, record)| record);
        for record in records.filter(about_cluster) {
            model.apply(record);
            if record.event.begins(Phase::Disturb) {
                collector = Some(Collector::new(&model, record.at_us));
            } else if let Some(collector) = &mut collector {
                collector.note(record, &model);
                if collector.moments.beliefs.len() > MOST_CHANGES {
                    return None;
                }
            }
        }
        let collector = collector?;
        Some(Self {
            cut_off: cut_off(timeline),
            slots: collector.slots.into_iter().collect(),
            ..collector.moments
        })
    }
}

impl Collector {
    fn new(model: &ClusterModel<'_>, began_us: u64) -> Self {
        let header = model.header();
        let mut collector = Self {
            moments: Moments {
                began: began_us,
                nodes: header.nodes.iter().map(|node| node.name.clone()).collect(),
                clients: header
                    .clients
                    .iter()
                    .map(|client| client.name.clone())
                    .collect(),
                ..Moments::default()
            },
            slots: IndexSet::default(),
            beliefs: Vec::new(),
            states: vec![None; header.nodes.len()],
            first_epochs: model
                .nodes()
                .map(|(_, node)| announced_epoch(model, node))
                .collect(),
        };
        let own = model
            .nodes()
            .map(|(number, node)| collector.table_of(number, node)[usize::from(number)]);
        collector.moments.first = own.collect();
        collector.beliefs = vec![collector.moments.first.clone(); header.nodes.len()];
        for (number, node) in model.nodes() {
            collector.look_at(began_us, number, node);
        }
        collector
    }

    fn note(&mut self, record: &Record, model: &ClusterModel<'_>) {
        let (Event::Node { node, .. } | Event::Process { node, .. }) = record.event else {
            return;
        };
        if let Event::Node { fact, .. } = &record.event {
            self.note_election(record.at_us, node, fact, model);
        }
        if let Some(seen) = model.node(node) {
            self.look_at(record.at_us, node, seen);
        }
    }

    fn note_election(
        &mut self,
        at_us: u64,
        node: NodeNumber,
        fact: &Fact,
        model: &ClusterModel<'_>,
    ) {
        if let Fact::ElectionStarted { needed, .. } = fact {
            self.moments.elections.push((at_us, node, *needed, 0));
        } else if let Fact::VoteReceived { votes, .. }
        | Fact::ElectionWon {
            votes: votes @ 1.., ..
        } = fact
            && let Some(&(.., needed, _)) = self
                .moments
                .elections
                .iter()
                .rfind(|(_, candidate, ..)| *candidate == node)
        {
            self.moments.elections.push((at_us, node, needed, *votes));
        } else if let Fact::VoteGranted { to, .. } | Fact::VoteRefused { to, .. } = fact
            && let Some(candidate) = model.number(*to)
        {
            let is_granted = matches!(fact, Fact::VoteGranted { .. });
            self.moments
                .votes
                .push((at_us, node, candidate, is_granted));
        }
    }

    fn look_at(&mut self, at_us: u64, number: NodeNumber, node: &NodeModel) {
        let process = match node.process {
            Process::Running => "running",
            Process::Stalled => "paused",
            Process::Down | Process::Unknown => "down",
        };
        let state = (
            process,
            node.state_ok,
            node.master_link_up,
            node.current_epoch,
        );
        if self.states[usize::from(number)].replace(state) != Some(state) {
            let (process, is_ok, is_in_sync, epoch) = state;
            (self.moments.states).push((at_us, number, process, is_ok, is_in_sync, epoch));
        }
        let table = self.table_of(number, node);
        let before = &mut self.beliefs[usize::from(number)];
        for ((peer, belief), before) in (0..).zip(table).zip(before) {
            if std::mem::replace(before, belief) != belief {
                self.moments.beliefs.push((at_us, number, peer, belief));
            }
        }
    }

    fn table_of(&mut self, observer: NodeNumber, node: &NodeModel) -> Vec<Belief> {
        let mut slots = vec![Vec::new(); self.first_epochs.len()];
        for range in node.view.slots.ranges() {
            if let Some(owned) = slots.get_mut(usize::from(range.owner)) {
                owned.push(range.slots.to_string());
            }
        }
        let beliefs = (0..).zip(slots).map(|(number, slots)| {
            let peer = node.view.peer(number);
            let (master, epoch) = if number == observer {
                (node.replica_of, node.config_epoch)
            } else if peer.config_epoch == 0 {
                (peer.replica_of, self.first_epochs[usize::from(number)])
            } else {
                (peer.replica_of, peer.config_epoch)
            };
            let marks = [peer.suspected, peer.failed, !peer.known];
            let mark = marks
                .iter()
                .rposition(|has| *has)
                .map_or(0, |index| index as u8 + 1);
            let slots = self.slots.insert_full(slots.join(", ")).0;
            (master.map_or(-1, i32::from), mark, epoch, slots)
        });
        beliefs.collect()
    }
}

/// When nodes begin and cease to be cut off. These are the spans of the timeline, so that the picture agrees with it.
fn cut_off(timeline: &Model) -> Vec<(u64, NodeNumber, bool)> {
    let mut changes = Vec::new();
    for node in timeline.nodes() {
        let problems = node.problems.iter();
        for isolated in problems.filter(|during| during.problem == Problem::Isolated) {
            changes.push((isolated.span.from_us, node.number, true));
            changes.push((isolated.span.to_us, node.number, false));
        }
    }
    changes.sort_by_key(|(at_us, ..)| *at_us);
    changes
}

/// A replica announces the config epoch of its master.
fn announced_epoch(model: &ClusterModel<'_>, node: &NodeModel) -> u64 {
    let master = node.replica_of.and_then(|master| model.node(master));
    master
        .map_or(0, |master| master.config_epoch)
        .max(node.config_epoch)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use redrill_node::SlotChange;
    use redrill_sim::checkers;
    use redrill_sim::contact::{ContactChange, Pair};
    use redrill_sim::network::Port;

    use super::*;
    use crate::results::measures::Measures;
    use crate::sample::large::Incident;

    const CUT_US: u64 = 20_000_000;
    const HEALED_US: u64 = 22_000_000;

    /// `sides` has the side of each node.
    fn partition(trace: &mut Trace, sides: &[u8]) {
        let mut pairs: Vec<Pair> = Vec::new();
        for (from, own) in (0..).zip(sides) {
            let others = (0..).zip(sides).filter(|(_, side)| *side != own);
            pairs.extend(others.map(|(to, _)| (from, to)));
        }
        for (at_us, lost, regained) in [
            (CUT_US, pairs.clone(), Vec::new()),
            (HEALED_US, Vec::new(), pairs),
        ] {
            let port = Port::Bus;
            let event = Event::Contact(Box::new(ContactChange {
                port,
                lost,
                regained,
            }));
            trace.records.push(Record { at_us, event });
        }
        trace.records.sort_by_key(|record| record.at_us);
    }

    /// The first masters claim their slots, and never learn of a successor.
    fn claim_slots(trace: &mut Trace) {
        let nodes = (0..).zip(&trace.header.nodes);
        for (master, info) in nodes.filter(|(_, info)| info.replica_of.is_none()) {
            trace.records.retain(
                |record| !matches!(record.event, Event::Node { node, .. } if node == master),
            );
            let fact = Fact::SlotsOwned {
                owner: Some(info.id),
                epoch: 1,
                slots: info.slots.as_slice().into(),
                why: SlotChange::Restored,
            };
            let event = Event::Node { node: master, fact };
            trace.records.push(Record { at_us: 0, event });
        }
    }

    /// As `script/moment.js` reads it.
    fn is_cut_off(moments: &Moments, node: NodeNumber, now_us: u64) -> bool {
        let past = moments
            .cut_off
            .iter()
            .take_while(|(at_us, ..)| *at_us <= now_us);
        let last = past.filter(|(_, changed, _)| *changed == node).last();
        matches!(last, Some((.., true)))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(48))]

        #[test]
        fn the_picture_and_the_timeline_cut_off_the_sides_without_most_masters(
            masters in 3..=6_u16,
            crashes in 0..=2_u16,
            sides in prop::collection::vec(prop::sample::select(&[0, 0, 0, 1, 1, 2][..]), 12),
        ) {
            let incident = Incident { crashes, pauses: 0, ..Incident::of(2 * masters) };
            let mut trace = incident.trace();
            claim_slots(&mut trace);
            partition(&mut trace, &sides[..incident.nodes.into()]);
            let findings = checkers::check(&trace);
            let timeline = Model::new(&trace, &findings, &Measures::of(&trace, &findings));
            let moments = Moments::of(&timeline, &trace).unwrap();
            // The first replicas have replaced the masters that crashed.
            let voters = crashes..masters + crashes;
            for node in timeline.nodes() {
                let is_near = |voter: &u16| sides[usize::from(*voter)] == sides[usize::from(node.number)];
                let (near, far): (Vec<_>, Vec<_>) = voters.clone().partition(is_near);
                for (at_us, expected) in [(CUT_US - 1, false), (CUT_US, near.len() <= far.len()), (HEALED_US, false)] {
                    let is_hatched = node.problems.iter().any(|during| {
                        during.problem == Problem::Isolated && (during.span.from_us..during.span.to_us).contains(&at_us)
                    });
                    let shown = [is_cut_off(&moments, node.number, at_us), is_hatched];
                    prop_assert_eq!(shown, [expected; 2], "{} at {} us", node.name, at_us);
                }
            }
        }
    }
}
