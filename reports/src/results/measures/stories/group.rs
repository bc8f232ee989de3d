//! Outages of different shards that share one story, and that story as a paragraph for the released field `explanation`.

use std::collections::BTreeSet;

use redrill_node::SlotSet;
use redrill_sim::checkers::slot_map::describe_slots;
use redrill_sim::trace::{Evidence, FaultKind, NodeNumber};
use redrill_sim::weather::WeatherKind;
use tiny_sort::stable::sort_by_key;

use super::course::{Course, Ending};
use super::{list, obstacles, up_to};
use crate::history::{Cause, History, NOTABLE_US, Outage, State, Stretch};
use crate::results::measures::Value;
use crate::results::measures::side_effects::own_work;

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
        sort_by_key(&mut alike, |other| courses[*other].outage.shard);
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
    pub(crate) fn paragraph(&self) -> String {
        let mut sentences = vec![self.opening()];
        sentences.extend(self.ending());
        sentences.extend(self.further());
        sentences.extend(
            self.knock_ons()
                .iter()
                .map(|knock_on| format!("Meanwhile {}", knock_on.words)),
        );
        sentences.join(" ")
    }

    pub(super) fn names(&self, of: impl Fn(&Course<'_>) -> Option<NodeNumber>) -> String {
        let nodes = self.all.iter().filter_map(|course| of(course));
        list(
            &nodes
                .map(|node| self.history.model.name(node))
                .collect::<Vec<_>>(),
        )
    }

    fn subject(&self, node: NodeNumber) -> String {
        match self.all.len() {
            1 => self.history.model.name(node),
            _ => "each master".to_owned(),
        }
    }

    pub(super) fn time(&self, of: impl Fn(&Course<'_>) -> u64) -> String {
        up_to(self.all.iter().map(|course| of(course)))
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

    /// `Shard m1 was down for 8.76 s`
    pub(super) fn title(&self) -> String {
        let outage = self.first.outage;
        let shards = self.names(|course| Some(course.outage.shard));
        let subject = match self.all.len() {
            _ if self.first.is_partial => format!(
                "Shard {shards} (only {}) was",
                describe_slots(&outage.slots)
            ),
            1 => format!("Shard {shards} was"),
            _ if self.is_everything([]) => "The whole cluster was".to_owned(),
            _ => format!("Shards {shards} were"),
        };
        let time = if outage.length.is_lower_bound {
            Value::from(outage.length).rough_time()
        } else {
            self.time(|course| course.outage.length.us)
        };
        format!("{subject} down for {time}")
    }

    fn opening(&self) -> String {
        let title = self.title();
        let fault = self.fault().map_or_else(String::new, |fault| {
            format!(" ({fault}{})", self.earlier_start())
        });
        if !self.first.outage.length.is_lower_bound {
            return format!("{title}{fault}.");
        }
        let until = if !self.history.trace.header.has(Evidence::Drill) {
            "and still when the logs end"
        } else if self.first.is_permanent {
            "and did not recover after the drill"
        } else {
            "until the drill undid all faults"
        };
        format!("{title}, {until}{fault}.")
    }

    /// An outage is named after its main fault, which may only have prolonged it.
    fn earlier_start(&self) -> String {
        let lead_us = |course: &Course<'_>| {
            let Outage { fault, span, .. } = course.outage;
            fault.map_or(0, |fault| fault.began_us.saturating_sub(span.from_us))
        };
        if lead_us(self.first) < NOTABLE_US {
            return String::new();
        }
        format!("; the outage had begun {} before that", self.time(lead_us))
    }

    /// `step 1: m1 was killed`
    fn fault(&self) -> Option<String> {
        let History { trace, model, .. } = self.history;
        let main = self.first.outage.main;
        let Some(fault) = self.first.outage.fault else {
            return self
                .first
                .outage
                .absence
                .as_ref()
                .map(|_| self.clause(main));
        };
        let targets = fault.targets(trace)?;
        let names: Vec<String> = targets.nodes.iter().map(|node| model.name(*node)).collect();
        let what = match (fault.weather, fault.kind, names.len()) {
            _ if !trace.header.has(Evidence::Drill) => return Some(targets.words.clone()),
            (Some(WeatherKind::Probe), ..) => {
                return Some(format!("a probe stopped {}", list(&names)));
            }
            (Some(kind), ..) => return Some(format!("{} by the weather", kind.words())),
            // The targets of a network fault are both of its sides.
            (_, FaultKind::Partition, 2..) => "the network was split".to_owned(),
            (_, kind, 2..) if kind.affects_links() => "links failed".to_owned(),
            (_, FaultKind::SlowDisk, _) => format!("the disk of {} was slow or hung", list(&names)),
            (_, kind, _) => kind.happened_to(&names),
        };
        Some(format!("step {}: {what}", fault.step()? + 1))
    }

    pub(super) fn ending(&self) -> Option<String> {
        let successors = self.names(|course| course.successor);
        let masters = self.names(|course| Some(course.outage.main.node));
        let away = self.time(|course| course.away_us);
        let outage = self.first.outage;
        let verb = if self.all.len() > 1 { "were" } else { "was" };
        let back = format!("{masters} {verb} back after {away}");
        let why = self
            .first
            .obstacle
            .as_ref()
            .map_or_else(String::new, |obstacle| {
                let master = self.subject(self.first.outage.main.node);
                format!(
                    ", because {}",
                    obstacles::words(obstacle, &master, &self.history.model)
                )
            });
        Some(match self.first.ending {
            Ending::TakenOver => format!("{successors} took over."),
            Ending::ForcedLate => format!(
                "{successors} took over by command after {away}. No automatic failover came{why}."
            ),
            Ending::TakenOverLate => format!("{successors} took over only after {away}{why}."),
            Ending::TakenOverAfterReturn => format!("{back}, but then {successors} took over."),
            Ending::Moved => format!("The slots went to {successors}."),
            Ending::BackSoon => format!("{back}, before a replica could be elected."),
            Ending::Back => format!("{back}. Nobody took over{why}."),
            Ending::NotBack if outage.length.is_lower_bound => {
                format!("Nobody took over during the drill{why}.")
            }
            Ending::NotBack => format!("Nobody took over{why}."),
            Ending::Stayed => return None,
        })
    }

    fn further(&self) -> impl Iterator<Item = String> {
        self.first
            .further
            .iter()
            .enumerate()
            .map(|(index, stretch)| {
                let part = self.time(|course| course.further[index].total_us);
                if part == self.time(|course| course.outage.length.us) {
                    format!("In that time, {}.", self.clause(*stretch))
                } else {
                    format!("For {part} of the outage, {}.", self.clause(*stretch))
                }
            })
    }

    pub(super) fn clause(&self, stretch: Stretch) -> String {
        let node = self.subject(stretch.node);
        let State::Down(cause) = stretch.state else {
            return format!("{node} still accepted writes, which did not reach its successor");
        };
        let predicate = match cause {
            Cause::Dead => "did not run",
            Cause::Stalled(pause) => own_work(pause).unwrap_or("was paused"),
            Cause::Unreachable => "could not be reached",
            Cause::CutOff => "was cut off from the other masters",
            Cause::NoQuorum => match self.history.elections.missing_quorum(stretch.span) {
                Some(left) => &format!("was healthy, but {}", obstacles::majority_words(left)),
                None => "ran, but had no contact with a majority of the masters",
            },
            Cause::NoCoverage => {
                "was healthy, but cluster-require-full-coverage stops all writes while a slot is \
                 not served"
            }
            Cause::Rejoining => "ran, but its cluster state was not ok yet",
            Cause::OutOfMemory => "refused writes because it used more than maxmemory",
            Cause::DiskFailed => "refused writes because it could not save them",
            Cause::TooFewReplicas => {
                "refused writes because it had fewer replicas than min-replicas-to-write asks for"
            }
            Cause::WritesPaused => {
                "had paused writes, for CLIENT PAUSE, a manual failover or a shutdown"
            }
            Cause::NoOwner => return "no node claimed the slots".to_owned(),
        };
        format!("{node} {predicate}")
    }
}
