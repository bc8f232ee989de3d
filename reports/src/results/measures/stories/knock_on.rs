//! What healthy shards suffered because of an outage, and the moment at which the last shard served again.

use redrill_node::{Fact, FailCleared};
use redrill_sim::succession::LONGEST_REJOIN_US;
use redrill_sim::trace::Event;

use super::moments::AT_ONCE_US;
use super::{Because, Group, Log, Moment, StoryEventKind as Kind};
use crate::history::{Cause, NOTABLE_US, Outage, Span, State};
use crate::results::facts::{ClusterFact, MasterFact, StoryFact};

impl Outage {
    /// Whether the story of this one tells all of another. An outage that never ends needs its own.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let span = self.measured();
        !self.is_knock_on()
            && other.is_knock_on()
            && (span.from_us..span.to_us).contains(&other.span.from_us)
            && (self.length.is_lower_bound || !other.is_permanent)
    }
}

impl<'a> Group<'a> {
    pub(super) fn knock_ons(&self) -> Vec<&'a Outage> {
        let span = self.first.outage.measured();
        let all = &self.history.outages;
        let [first, end] = [span.from_us, span.to_us]
            .map(|at_us| all.partition_point(|other| other.span.from_us < at_us));
        all[first..end]
            .iter()
            .filter(|other| self.first.outage.covers(other))
            .collect()
    }

    pub(super) fn starts_of_knock_ons(&self, log: &Log<'_>) -> Vec<Moment> {
        let all = self.knock_ons();
        let each = [Cause::NoCoverage, Cause::NoQuorum]
            .into_iter()
            .filter_map(|cause| {
                let state = State::Down(cause);
                let stopped: Vec<&Outage> = all
                    .iter()
                    .copied()
                    .filter(|other| other.stretches[0].state == state)
                    .collect();
                let first = stopped.first()?.stretches[0];
                let at_once = stopped
                    .iter()
                    .copied()
                    .filter(|other| other.span.from_us < first.span.from_us + NOTABLE_US);
                let mut masters: Vec<_> = at_once
                    .clone()
                    .map(|other| other.stretches[0].node)
                    .collect();
                masters.sort_unstable();
                let fact = if cause == Cause::NoCoverage && self.is_everything(at_once) {
                    StoryFact::Cluster(ClusterFact::LacksCoverage {
                        serves_reads: self.others_serve_reads(),
                    })
                } else {
                    StoryFact::Master(masters.clone(), MasterFact::Refuses(cause))
                };
                let index = log.change(first.node, first.span.from_us)?;
                Some(
                    log.moment(index, Kind::KnockOn, &masters, fact)
                        .because(Because::of_state(state)),
                )
            });
        each.collect()
    }

    /// Nothing if the drill ended first.
    pub(super) fn ends(&self, log: &Log<'_>) -> Vec<Moment> {
        if self.first.outage.length.is_lower_bound {
            return Vec::new();
        }
        let own: Vec<&Outage> = self.all.iter().map(|course| course.outage).collect();
        let all = own.iter().copied().chain(self.knock_ons());
        let Some(last) = all.max_by_key(|outage| outage.span.to_us) else {
            return Vec::new();
        };
        // The FAIL mark of another master of the group can stop the others again.
        let goes_on = |other: &&Outage| {
            other.is_knock_on()
                && other.span.from_us < last.span.to_us + AT_ONCE_US
                && (other.length.us < NOTABLE_US || own.iter().any(|outage| outage.covers(other)))
        };
        let following = self
            .history
            .outages
            .iter()
            .filter(goes_on)
            .max_by_key(|other| other.span.to_us);
        let last = following
            .filter(|other| other.span.to_us > last.span.to_us)
            .unwrap_or(last);
        let end_us = last.span.to_us;
        // Otherwise the line with the end would also have the next outage.
        let is_down =
            |other: &Outage| other.span.from_us < end_us + AT_ONCE_US && end_us < other.span.to_us;
        let is_over = !last.length.is_lower_bound && !self.history.outages.iter().any(is_down);
        // A promotion says that the winner serves, and so does the end of a pause.
        let is_untold = |outage: &&Outage| {
            let told_us = self
                .history
                .last_failover(outage)
                .map(|failover| failover.promotion.at_us);
            let told_us = told_us.or(outage
                .absence
                .as_ref()
                .filter(|absence| absence.is_paused)
                .map(|absence| absence.span.to_us));
            told_us.is_none_or(|told_us| told_us + NOTABLE_US < outage.span.to_us)
        };
        let earlier = own
            .into_iter()
            .filter(|outage| !is_over || outage.span.to_us + NOTABLE_US < end_us)
            .filter(is_untold);
        let mut moments: Vec<Moment> = earlier
            .filter_map(|outage| {
                Some(log.of_master(
                    log.change(outage.next?, outage.span.to_us)?,
                    Kind::End,
                    outage.next?,
                    MasterFact::Serves,
                ))
            })
            .collect();
        if is_over && let Some(index) = log.change(last.main.node, end_us) {
            moments.extend(
                self.last_wait(log, last)
                    .map(|fact| log.moment(index, Kind::End, &[last.main.node], fact)),
            );
            moments.push(log.moment(
                index,
                Kind::End,
                &[],
                StoryFact::Cluster(ClusterFact::AllServe),
            ));
        }
        moments
    }

    /// What a master has waited for although all nodes were back.
    fn last_wait(&self, log: &Log<'_>, last: &Outage) -> Option<StoryFact> {
        let end_us = last.span.to_us;
        let back_us = self.first.outage.absence.as_ref()?.span.to_us;
        let waited_us = end_us.checked_sub(back_us)?;
        let mut just_before = log.rare(Span::new(end_us.saturating_sub(NOTABLE_US), end_us));
        let cleared = just_before.find_map(|(_, record)| {
            let Event::Node {
                fact:
                    Fact::FailCleared {
                        node,
                        why: FailCleared::NobodyServesItsSlots,
                    },
                ..
            } = record.event
            else {
                return None;
            };
            if record.at_us <= back_us + NOTABLE_US {
                return None;
            }
            self.history.model.number(node)
        });
        let for_us = self.history.nodes.timeout_us(end_us).min(LONGEST_REJOIN_US);
        let was_in_minority = last
            .stretches
            .iter()
            .any(|stretch| matches!(stretch.state, State::Down(Cause::NoQuorum | Cause::CutOff)));
        if was_in_minority && for_us >= 2 * NOTABLE_US && waited_us.abs_diff(for_us) < NOTABLE_US {
            return Some(StoryFact::Cluster(ClusterFact::MinorityWait {
                master: last.main.node,
                for_us,
            }));
        }
        let master = cleared?;
        // A replica may have won just then.
        let failover = self.history.last_failover(self.first.outage);
        let is_replaced = failover
            .is_some_and(|failover| failover.promotion.replaces(master, Span::new(0, end_us)));
        (!is_replaced).then(|| StoryFact::Master(vec![master], MasterFact::MarkStays))
    }
}
