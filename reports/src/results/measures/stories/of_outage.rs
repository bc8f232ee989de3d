//! The story of an outage: its faults, the replicas, the FAIL mark, the failover or its obstacle, and the end.

use redrill_node::Fact;
use redrill_sim::succession::CRON_US;
use redrill_sim::trace::{Event, NodeNumber};

use super::course::Ending;
use super::{
    Because, Group, Log, Story, StoryEvent, StoryEventKind as Kind, obstacles, replicas, time,
};
use crate::history::{Absence, Cause, History, NOTABLE_US, Obstacle, Outage, Span, State, Stretch};

/// An outage that ends this soon after its last event needs no event for its end.
const AT_ONCE_US: u64 = 100_000;

impl Group<'_> {
    pub(super) fn story(&self, log: &Log<'_>) -> Story {
        let mut events: Vec<_> = self
            .faults()
            .into_iter()
            .filter_map(|fault| log.fault(fault.record))
            .collect();
        if let Some(absence) = &self.first.outage.absence {
            events.extend(self.start(log, absence));
            events.extend(self.minority(log, absence));
        }
        events.extend(self.wait_for_voters(log));
        events.extend(log.twist(self.first.outage.main.node, self.first.outage.measured()));
        events.extend(self.last_start(log));
        events.extend(self.notice(log));
        events.extend(self.fail_mark(log));
        for (index, stretch) in self.first.further.iter().enumerate() {
            let mut time = self.time(|course| course.further[index].total_us);
            if stretch.span.length_us() > stretch.total_us + AT_ONCE_US {
                time += " in all";
            }
            let text = format!("For {time}, {}.", self.clause(*stretch));
            let kind = if stretch.state == State::Losing {
                Kind::Losing
            } else {
                Kind::Refusal
            };
            events.extend(self.refusal(log, *stretch, kind, text));
        }
        for knock_on in self.knock_ons() {
            let mut text = format!("Meanwhile {}", knock_on.words);
            if knock_on.from_us + NOTABLE_US <= knock_on.first.span.from_us {
                text += &format!(
                    " The first {} had another cause.",
                    time(knock_on.first.span.from_us - knock_on.from_us)
                );
            }
            events.extend(self.refusal(log, knock_on.first, Kind::KnockOn, text));
        }
        events.extend(self.failover(log));
        events.extend(self.end(log));
        Story {
            outages: self.indexes.clone(),
            ..Story::new(self.title(), events)
        }
    }

    fn masters(&self) -> Vec<NodeNumber> {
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

    fn start(&self, log: &Log<'_>, absence: &Absence) -> Vec<StoryEvent> {
        let Some(index) = log.start_of(absence) else {
            return Vec::new();
        };
        let mut events = replicas::events(self.history, log, &self.replicas(), index);
        let outage = self.first.outage;
        if outage
            .fault
            .is_none_or(|fault| fault.began_us + NOTABLE_US <= absence.span.from_us)
        {
            let first = outage
                .stretches
                .iter()
                .find(|stretch| stretch.span.to_us > absence.span.from_us);
            let text = format!(
                "From now on, {}.",
                self.clause(*first.unwrap_or(&outage.main))
            );
            events.push(log.event(index, Kind::Fault, &self.masters(), text));
        }
        events
    }

    /// The larger side of a partition can be the one without a majority.
    fn minority(&self, log: &Log<'_>, absence: &Absence) -> Option<StoryEvent> {
        if self.first.obstacle != Some(Obstacle::ReplicasInMinority) || !absence.is_cut_off {
            return None;
        }
        let nodes = self
            .history
            .model
            .nodes()
            .filter_map(|(node, _)| self.history.nodes.absence_at(node, absence.span.from_us));
        let side: Vec<_> = nodes
            .filter(|other| other.is_cut_off)
            .map(|other| other.node)
            .collect();
        let text = format!(
            "{} reached only a minority of the masters, so no replica among them could be elected.",
            log.names(&side)
        );
        Some(log.event(log.start_of(absence)?, Kind::Minority, &side, text))
    }

    /// Unless the ending tells it.
    fn wait_for_voters(&self, log: &Log<'_>) -> Option<StoryEvent> {
        let (span, masters) = self
            .without_quorum()
            .filter(|_| !matches!(self.first.obstacle, Some(Obstacle::NoQuorum(_))))?;
        let text = format!(
            "For {}, no election was possible: {}.",
            time(span.length_us()),
            obstacles::majority_words(masters)
        );
        let index = log.change(self.first.outage.main.node, span.from_us)?;
        Some(log.event(index, Kind::Minority, &self.missing_voters(), text))
    }

    /// The title has the time of the first shard.
    fn last_start(&self, log: &Log<'_>) -> Option<StoryEvent> {
        let last = self
            .all
            .iter()
            .map(|course| course.outage)
            .max_by_key(|outage| outage.span.from_us)?;
        let is_late = last.length.is_lower_bound
            && last.span.from_us >= self.first.outage.span.from_us + NOTABLE_US;
        let index = log
            .change(last.main.node, last.span.from_us)
            .filter(|_| is_late)?;
        let text = format!("Shard {} went down only now.", log.name(last.shard));
        Some(log.event(index, Kind::Change, &[last.main.node], text))
    }

    fn notice(&self, log: &Log<'_>) -> Option<StoryEvent> {
        let is_notice = |stretch: &&Stretch| {
            stretch.state == State::Down(Cause::CutOff) && !self.first.further.contains(stretch)
        };
        let stretch = self.first.outage.stretches.iter().find(is_notice)?;
        let text = format!(
            "{} was without a majority, and refused writes.",
            log.name(stretch.node)
        );
        self.refusal(log, *stretch, Kind::Noticed, text)
    }

    fn fail_mark(&self, log: &Log<'_>) -> Option<StoryEvent> {
        let History {
            nodes,
            elections,
            model,
            ..
        } = self.history;
        let Outage {
            absence,
            main,
            span,
            ..
        } = self.first.outage;
        let from_us = absence
            .as_ref()
            .map_or(span.from_us, |absence| absence.span.from_us);
        let at_us = elections
            .fail_marks
            .first_us(main.node, Span::new(from_us, self.ending_us()))?;
        let index = log.find(at_us, |event| matches!(event, Event::Node { fact: Fact::MarkedFailing { node, .. }, .. } if model.number(*node) == Some(main.node)))?;
        let mut text = format!("{} was marked FAIL", log.name(main.node));
        // Otherwise the masters have waited for each other, or for a slow link.
        let has_waited = absence
            .as_ref()
            .is_some_and(|absence| nodes.reaches_timeout(absence.span.until(at_us)))
            && at_us <= from_us + 2 * nodes.timeout_us(at_us) + CRON_US
            && elections
                .longest_without_quorum(Span::new(from_us, at_us))
                .is_none();
        if has_waited {
            text += &format!(
                ", after the cluster-node-timeout of {}",
                time(nodes.timeout_us(at_us))
            );
        }
        Some(
            log.event(index, Kind::MarkedFail, &[main.node], text + ".")
                .because(has_waited.then_some(Because::NodeTimeout)),
        )
    }

    fn refusal(
        &self,
        log: &Log<'_>,
        stretch: Stretch,
        kind: Kind,
        text: String,
    ) -> Option<StoryEvent> {
        let at_us = stretch.span.from_us;
        let index = log
            .change(stretch.node, at_us)
            .or_else(|| log.find(at_us, |_| stretch.state == State::Losing))?;
        Some(
            log.event(index, kind, &[stretch.node], text)
                .because(Because::of_state(stretch.state)),
        )
    }

    /// When the first master was replaced or back, or else the end of its outage.
    pub(super) fn ending_us(&self) -> u64 {
        let outage = self.first.outage;
        match (self.history.last_failover(outage), &outage.absence) {
            (Some(failover), _) => failover.promotion.at_us,
            (None, Some(absence))
                if matches!(self.first.ending, Ending::Back | Ending::BackSoon) =>
            {
                absence.span.to_us
            }
            (None, _) => outage.measured().to_us,
        }
    }

    fn failover(&self, log: &Log<'_>) -> Option<StoryEvent> {
        let promotions = self
            .all
            .iter()
            .filter_map(|course| self.history.last_failover(course.outage));
        let last = promotions
            .map(|failover| &failover.promotion)
            .max_by_key(|won| won.at_us);
        let (index, kind) = match last {
            Some(won) => (log.promotion(won.node, won.at_us)?, Kind::Promotion),
            None => (
                log.change(self.first.outage.main.node, self.ending_us())?,
                Kind::NoFailover,
            ),
        };
        let nodes = self.obstacles();
        let mut text = self.ending()?;
        if matches!(self.first.obstacle, Some(Obstacle::NoQuorum(_))) && !nodes.is_empty() {
            text += &format!(
                " {} {} down or cut off.",
                log.names(&nodes),
                if nodes.len() > 1 { "were" } else { "was" }
            );
        }
        Some(
            log.event(index, kind, &nodes, text)
                .because(self.first.obstacle.iter().flat_map(Because::of_obstacle)),
        )
    }

    fn end(&self, log: &Log<'_>) -> Option<StoryEvent> {
        let outage = self
            .all
            .iter()
            .map(|course| course.outage)
            .max_by_key(|outage| outage.measured().to_us)?;
        let at_us = outage.measured().to_us;
        let told_us = self
            .history
            .last_failover(outage)
            .map_or(self.ending_us(), |failover| failover.promotion.at_us);
        let text = if self.first.is_permanent {
            "The drill ended, and the slots stayed down."
        } else if outage.length.is_lower_bound {
            "The drill ended during the outage, and undid its faults."
        } else if self.first.ending == Ending::Stayed || at_us > told_us + AT_ONCE_US {
            "The slots were served again."
        } else {
            return None;
        };
        Some(log.event(
            log.change(outage.main.node, at_us)?,
            Kind::End,
            &[],
            text.to_owned(),
        ))
    }
}

impl Log<'_> {
    /// The last record of that instant, so that the fault comes before it.
    pub(super) fn start_of(&self, absence: &Absence) -> Option<usize> {
        self.find(absence.span.from_us, |event| event.data().is_none())
    }
}
