//! Outages of different shards that share one story.

use std::collections::BTreeSet;

use redrill_node::SlotSet;
use redrill_sim::trace::NodeNumber;

use super::course::Course;
use crate::history::{History, Outage};

/// `courses` are in the order of their starts.
pub(crate) fn groups<'a>(history: &'a History<'a>, courses: &'a [Course<'a>]) -> Vec<Group<'a>> {
    let mut groups = Vec::new();
    let mut is_told = vec![false; courses.len()];
    for (index, first) in courses.iter().enumerate() {
        if is_told[index] {
            continue;
        }
        let later = &courses[index..];
        let count = later.partition_point(|course| course.outage.span.overlaps(first.outage.span));
        let mut shards = BTreeSet::new();
        let alike = (index..index + count).filter(|&other| {
            let is_alike = other == index || !is_told[other] && first.is_like(&courses[other]);
            is_alike && shards.insert(courses[other].outage.shard)
        });
        let mut alike: Vec<usize> = alike.collect();
        alike.sort_by_key(|other| courses[*other].outage.shard);
        for other in &alike {
            is_told[*other] = true;
        }
        groups.push(Group {
            history,
            first,
            all: alike.iter().map(|other| &courses[*other]).collect(),
            indexes: alike,
        });
    }
    groups
}

pub(crate) struct Group<'a> {
    pub(super) history: &'a History<'a>,
    pub(super) first: &'a Course<'a>,
    pub(super) all: Vec<&'a Course<'a>>,
    /// Of `all`, among all courses.
    pub(crate) indexes: Vec<usize>,
}

impl Group<'_> {
    pub(super) fn masters(&self) -> Vec<NodeNumber> {
        self.all
            .iter()
            .map(|course| course.outage.main.node)
            .collect()
    }

    pub(super) fn replicas(&self) -> Vec<NodeNumber> {
        let absences = self.all.iter().flat_map(|course| &course.outage.absence);
        absences
            .flat_map(|absence| &absence.replicas)
            .copied()
            .collect()
    }

    /// Whether the group and these outages have all slots that the cluster began with.
    pub(super) fn is_everything<'s>(
        &'s self,
        others: impl IntoIterator<Item = &'s Outage>,
    ) -> bool {
        let mut left: SlotSet = self
            .history
            .trace
            .header
            .nodes
            .iter()
            .flat_map(|node| &node.slots)
            .collect();
        let outages = self.all.iter().map(|course| course.outage).chain(others);
        left.remove_all(&outages.flat_map(|outage| &outage.slots).collect());
        left.is_empty()
    }
}
