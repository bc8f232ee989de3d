//! The slot lanes of a timeline: the intervals of the history, added up for each group of slots.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_node::SlotRange;
use redrill_sim::checkers::slot_map::add_range;
use redrill_sim::judge::programs::Routes;
use redrill_sim::trace::NodeNumber;

use crate::history::{History, Length, Span, State};

/// Which slots were served, over time.
#[derive(Clone, PartialEq, Debug)]
pub struct SlotCoverage {
    /// All slots together.
    pub all: SlotGroup,
    /// One group per master that owned slots at the start.
    pub groups: Vec<SlotGroup>,
    pub(crate) longest_outage: Length,
}

/// A group of slots that had the same owner at the start.
#[derive(Clone, PartialEq, Debug)]
pub struct SlotGroup {
    /// The owner at the start; `None` for slots without an owner, and for the group of all slots.
    pub first_owner: Option<NodeNumber>,
    pub ranges: Vec<SlotRange>,
    /// The coverage over time, without gaps between the spans.
    pub spans: Vec<SlotSpan>,
}

/// The coverage of a group during a time in which it did not change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SlotSpan {
    pub span: Span,
    /// Number of slots served by exactly one node.
    pub served: u16,
    /// Number of slots served by exactly one node that was cut off from its successor.
    pub isolated: u16,
    /// Number of slots that no node served.
    pub unserved: u16,
    /// Number of slots served by two or more nodes.
    pub contested: u16,
    /// All nodes that served at least one slot of the group.
    pub by: Vec<NodeNumber>,
}

impl SlotGroup {
    /// Number of slots in the group.
    #[must_use]
    pub fn slot_count(&self) -> u32 {
        self.ranges.iter().map(|range| range.count() as u32).sum()
    }
}

impl SlotSpan {
    /// Whether every slot was served by exactly one node that was not isolated.
    #[must_use]
    pub const fn is_fully_served(&self) -> bool {
        self.isolated == 0 && self.unserved == 0 && self.contested == 0
    }
}

pub(super) fn coverage(history: &History<'_>) -> SlotCoverage {
    let owners = Routes::new(history.trace.header.nodes.iter().map(|node| &node.slots));
    let mut by_owner: LiteMap<_, Vec<SlotRange>> = LiteMap::new();
    for range in history.slots.ranges() {
        by_owner
            .entry(owners.shard(range.first))
            .or_default()
            .push(range);
    }
    let groups = by_owner
        .into_iter()
        .map(|(owner, ranges)| group(history, owner, ranges));
    let mut groups: Vec<SlotGroup> = groups.collect();
    groups.sort_by_key(|group| (group.first_owner.is_none(), group.ranges[0]));
    SlotCoverage {
        all: group(history, None, history.slots.ranges().collect()),
        groups,
        longest_outage: history.longest_outage(),
    }
}

/// How a node executes writes to some slots.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Service {
    node: NodeNumber,
    is_losing: bool,
    rival: Option<NodeNumber>,
}

fn group(
    history: &History<'_>,
    first_owner: Option<NodeNumber>,
    ranges: Vec<SlotRange>,
) -> SlotGroup {
    let mut group = SlotGroup {
        first_owner,
        ranges: Vec::new(),
        spans: Vec::new(),
    };
    // At each time, how many slots get or lose each service.
    let mut changes: BTreeMap<u64, LiteMap<Service, i32>> = BTreeMap::new();
    changes.extend([0, history.times.ended_us].map(|at_us| (at_us, LiteMap::new())));
    for range in ranges {
        add_range(&mut group.ranges, range);
        for interval in history.intervals(range) {
            if let State::Serving | State::Losing = interval.state {
                let service = Service {
                    node: interval.node,
                    is_losing: interval.state == State::Losing,
                    rival: interval.rival,
                };
                for (at_us, sign) in [(interval.span.from_us, 1), (interval.span.to_us, -1)] {
                    let slots = changes.entry(at_us).or_default().entry(service);
                    *slots.or_default() += sign * range.count() as i32;
                }
            }
        }
    }
    let mut services: LiteMap<Service, i32> = LiteMap::new();
    for ((from_us, change), to_us) in changes.iter().zip(changes.keys().skip(1)) {
        for (service, slots) in change {
            *services.entry(*service).or_default() += slots;
        }
        services.retain(|_, slots| *slots > 0);
        group.push(Span::new(*from_us, *to_us), &services);
    }
    group
}

impl SlotGroup {
    fn push(&mut self, span: Span, services: &LiteMap<Service, i32>) {
        let count = |is_meant: fn(&Service) -> bool| {
            let meant = services.iter().filter(|(service, _)| is_meant(service));
            meant.map(|(_, slots)| *slots as u16).sum::<u16>()
        };
        let nodes = services
            .keys()
            .flat_map(|service| [Some(service.node), service.rival]);
        let mut next = SlotSpan {
            span,
            served: count(|service| service.rival.is_none() && !service.is_losing),
            isolated: count(|service| service.rival.is_none() && service.is_losing),
            unserved: self.slot_count() as u16 - count(|_| true),
            contested: count(|service| service.rival.is_some()),
            by: nodes.flatten().collect(),
        };
        next.by.sort_unstable();
        next.by.dedup();
        if let Some(last) = self.spans.pop_if(|last| {
            next == SlotSpan {
                span,
                ..last.clone()
            }
        }) {
            next.span.from_us = last.span.from_us;
        }
        self.spans.push(next);
    }
}
