//! Which nodes the steps of a run have hit. A change must not help by moving out of the way of a step.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::Fact;
use redrill_sim::trace::{Event, FaultKind, FaultTargets, Trace};

use crate::layout::Layout;

#[derive(Clone, Default, Debug)]
pub(super) struct Hits {
    by_step: BTreeMap<u16, Hit>,
    /// Whether a node has ended by itself, with an error.
    pub(super) has_exit: bool,
}

#[derive(Clone, Debug)]
struct Hit {
    /// Of a cut, the smaller side.
    victims: BTreeSet<usize>,
    has_all_nodes: bool,
    kind: FaultKind,
}

impl Hits {
    pub(super) fn of(trace: &Trace) -> Self {
        let hits = trace.records.iter().filter_map(|record| {
            let Event::FaultBegan {
                step,
                fault,
                targets,
                ..
            } = &record.event
            else {
                return None;
            };
            let hit = Hit {
                victims: victims(targets),
                has_all_nodes: targets.nodes.len() == trace.header.nodes.len(),
                kind: *fault,
            };
            (!targets.nodes.is_empty()).then_some((*step, hit))
        });
        let mut events = trace.records.iter().map(|record| &record.event);
        Self {
            by_step: hits.collect(),
            has_exit: events.any(|event| {
                matches!(
                    event,
                    Event::Node {
                        fact: Fact::Fatal { .. },
                        ..
                    }
                )
            }),
        }
    }

    /// Whether all faults still happen. A partition that lists all nodes would leave out a new one, which then joins its sides.
    pub(super) fn include(&self, before: &Self) -> bool {
        before.faults().all(|(step, old)| {
            self.by_step
                .get(step)
                .is_some_and(|new| new.has_all_nodes || !old.has_all_nodes)
        })
    }

    /// Whether the drill is about hosts or zones. With other roles, `crash = "m1"` would merely hit a replica.
    pub(super) fn are_of_places(&self, layout: &Layout) -> bool {
        let places = layout.places();
        self.faults().all(|(_, hit)| {
            let whole = places
                .iter()
                .filter(|place| place.nodes.len() > 1 && place.nodes.is_subset(&hit.victims));
            whole
                .flat_map(|place| &place.nodes)
                .collect::<BTreeSet<_>>()
                .len()
                == hit.victims.len()
        })
    }

    pub(super) fn are_pauses(&self) -> bool {
        self.faults()
            .all(|(_, hit)| matches!(hit.kind, FaultKind::Stall(_)))
    }

    /// `step` is an index.
    pub(super) fn victims_of(&self, step: usize) -> impl Iterator<Item = usize> {
        self.faults()
            .filter(move |(own, _)| usize::from(**own) == step)
            .flat_map(|(_, hit)| hit.victims.iter().copied())
    }

    fn faults(&self) -> impl Iterator<Item = (&u16, &Hit)> {
        self.by_step
            .iter()
            .filter(|(_, hit)| hit.kind != FaultKind::Run)
    }
}

fn victims(targets: &FaultTargets) -> BTreeSet<usize> {
    let mut cuts: BTreeMap<u16, usize> = targets.nodes.iter().map(|node| (*node, 0)).collect();
    for (from, _) in &targets.cut {
        cuts.entry(*from).and_modify(|count| *count += 1);
    }
    let most = cuts.values().max();
    cuts.iter()
        .filter(|(_, count)| Some(*count) == most)
        .map(|(node, _)| usize::from(*node))
        .collect()
}
