//! The story of an outage: its faults, the replicas, the FAIL mark, the failover or its obstacle, and the end.

use redrill_node::Fact;
use redrill_sim::succession::CRON_US;
use redrill_sim::trace::{Event, FaultKind, PauseKind};

use super::course::{Course, Ending};
use super::moments::AT_ONCE_US;
use super::{Because, Group, Log, Moment, StoryEventKind as Kind, Subject, Tale, replicas};
use crate::history::{Absence, Cause, Fault, NOTABLE_US, Obstacle, Span, State, Stretch};
use crate::results::facts::{ClusterFact, Detection, MasterFact, ReplicaFact, StoryFact};

/// After its start, a master always waits 2 s.
const USUAL_REJOIN_US: u64 = 3 * NOTABLE_US;

impl Group<'_> {
    pub(super) fn tale(&self, log: &Log<'_>, has_all_writes: bool) -> Tale {
        let mut moments: Vec<Moment> = self
            .faults()
            .into_iter()
            .filter_map(|fault| self.fault(log, fault))
            .collect();
        for course in &self.all {
            moments.extend(
                course
                    .outage
                    .stretches
                    .iter()
                    .filter_map(|stretch| self.change(log, course, *stretch)),
            );
            moments.extend(self.fail_mark(log, course));
            moments.extend(self.ending(log, course));
        }
        if let Some(absence) = &self.first.outage.absence {
            moments.extend(self.of_replicas(log, absence, has_all_writes));
            moments.extend(self.busy(log, absence));
        }
        moments.extend(log.twist(self.first.outage.main.node, self.first.outage.measured()));
        let missing = self.obstacles().into_iter().take(1);
        moments.extend(missing.filter_map(|node| log.twist(node, self.first.outage.measured())));
        moments.extend(self.wait_for_voters(log));
        moments.extend(self.starts_of_knock_ons(log));
        moments.extend(self.obstacle(log));
        moments.extend(self.ends(log));
        moments.extend(log.ends_of_faults(&moments, self.first.outage.measured().to_us));
        Tale::new(
            Subject::Outage(Box::new(self.impact(log)), self.indexes.clone()),
            moments,
        )
    }

    /// The command that ends an outage is in its story, but is not its cause.
    fn fault(&self, log: &Log<'_>, fault: Fault) -> Option<Moment> {
        let outage = self.first.outage;
        let is_its_command = self
            .history
            .last_failover(outage)
            .is_some_and(|failover| failover.fault == Some(fault));
        let mut moment = log.fault(fault.record)?;
        if self.first.is_by_command && is_its_command && fault.began_us > outage.span.from_us {
            moment.because.clear();
        }
        Some(moment)
    }

    /// A cause that no fault says.
    fn change(&self, log: &Log<'_>, course: &Course<'_>, stretch: Stretch) -> Option<Moment> {
        let Stretch {
            node,
            state,
            mut span,
            ..
        } = stretch;
        if stretch.total_us < NOTABLE_US && stretch != course.outage.main {
            return None;
        }
        let (kind, fact) = match state {
            State::Serving => return None,
            State::Losing => (
                Kind::Losing,
                MasterFact::Losing {
                    replica: course.successor,
                },
            ),
            State::Down(
                Cause::Dead
                | Cause::Unreachable
                | Cause::Stalled(PauseKind::DebugSleep | PauseKind::Sigstop),
            ) if stretch.fault.is_some() => return None,
            // The other nodes still take the old id for the owner, and a shutdown always pauses writes.
            State::Down(Cause::NoOwner | Cause::WritesPaused)
                if course.outage.absence.is_some() =>
            {
                return None;
            }
            State::Down(Cause::Rejoining)
                if stretch.total_us < USUAL_REJOIN_US && stretch != course.outage.main =>
            {
                return None;
            }
            State::Down(cause @ Cause::Stalled(pause)) => {
                span = self.history.nodes.whole(node, cause, span)?;
                (
                    Kind::Refusal,
                    MasterFact::Blocked(pause, self.history.times.length(span)),
                )
            }
            State::Down(Cause::CutOff) => (Kind::Noticed, MasterFact::Refuses(Cause::CutOff)),
            State::Down(cause) => (Kind::Refusal, MasterFact::Refuses(cause)),
        };
        let index = log
            .change(node, span.from_us)
            .or_else(|| log.find(span.from_us, |_| state == State::Losing))?;
        Some(
            log.of_master(index, kind, node, fact)
                .because(Because::of_state(state)),
        )
    }

    fn of_replicas(&self, log: &Log<'_>, absence: &Absence, has_all_writes: bool) -> Vec<Moment> {
        let Some(index) = log.start_of(absence) else {
            return Vec::new();
        };
        let mut moments = replicas::moments(log, absence.node, &absence.replicas, index);
        let lagging = self.first.successor.filter(|winner| {
            has_all_writes
                && replicas::lag(log, absence.node, *winner, absence.span.from_us).is_some()
        });
        moments.extend(
            lagging.map(|winner| {
                log.of_replica(index, Kind::Replicas, winner, ReplicaFact::CatchesUp)
            }),
        );
        // A replica that starts together with its master reaches it.
        let end_us = absence.span.to_us.min(self.first.ending_us(self.history));
        let alone = absence.span.until(end_us.saturating_sub(AT_ONCE_US));
        let replicas = if absence.is_cut_off {
            &[]
        } else {
            &absence.replicas[..]
        };
        let starts = replicas.iter().filter_map(|&replica| {
            let index = log.start(replica, alone)?;
            let before = self
                .history
                .nodes
                .absence_at(replica, log.record(index).at_us.saturating_sub(1));
            let fact = ReplicaFact::StartsAlone {
                master: absence.node,
            };
            before
                .is_none_or(|own| !own.is_displaced)
                .then(|| log.of_replica(index, Kind::Replicas, replica, fact))
        });
        moments.extend(starts.take(replicas::MOST_TOLD));
        moments
    }

    fn busy(&self, log: &Log<'_>, absence: &Absence) -> Option<Moment> {
        let index = log.find(self.history.busy_since_us(absence)?, |event| {
            matches!(event, Event::Operation(_))
        })?;
        Some(log.of_master(index, Kind::Refusal, absence.node, MasterFact::Busy))
    }

    /// Unless the obstacle tells it. The voters that come back end it.
    fn wait_for_voters(&self, log: &Log<'_>) -> Vec<Moment> {
        let Some((span, masters)) = self.without_quorum() else {
            return Vec::new();
        };
        let voters = self.missing_voters();
        let absences = voters
            .iter()
            .filter_map(|voter| self.history.nodes.absence_at(*voter, span.from_us));
        let in_time =
            absences.filter(|absence| absence.span.to_us < self.first.ending_us(self.history));
        let mut moments: Vec<Moment> = in_time
            .filter_map(|absence| log.comeback(absence))
            .collect();
        if !matches!(self.first.obstacle, Some(Obstacle::NoQuorum(_))) {
            let fact = StoryFact::Cluster(ClusterFact::NoElection(masters));
            let index = log.change(self.first.outage.main.node, span.from_us);
            moments.extend(index.map(|index| log.moment(index, Kind::Minority, &voters, fact)));
        }
        moments
    }

    fn fail_mark(&self, log: &Log<'_>, course: &Course<'_>) -> Option<Moment> {
        let history = self.history;
        let (outage, master) = (course.outage, course.outage.main.node);
        let from_us = outage
            .absence
            .as_ref()
            .map_or(outage.span.from_us, |absence| absence.span.from_us);
        let at_us = history.elections.fail_marks.first_us(
            master,
            Span::new(
                from_us,
                course.ending_us(history).max(outage.measured().to_us),
            ),
        )?;
        let is_mark = |event: &Event| matches!(event, Event::Node { fact: Fact::MarkedFailing { node, .. }, .. } if history.model.number(*node) == Some(master));
        let timeout_us = history.nodes.timeout_us(at_us);
        // Otherwise the masters have waited for each other, or for a slow link.
        let has_waited = self.all.len() == 1
            && outage
                .absence
                .as_ref()
                .is_some_and(|absence| absence.span.until(at_us).length_us() >= timeout_us)
            && history.nodes.timeout_us(from_us) == timeout_us
            && at_us <= from_us + 2 * timeout_us + CRON_US
            && history
                .elections
                .longest_without_quorum(Span::new(from_us, at_us))
                .is_none()
            && !self.has_slow_voter(Span::new(from_us, at_us));
        let detection = has_waited.then(|| Detection {
            timeout_us,
            rest_us: at_us - from_us - timeout_us,
        });
        let moment = log.of_master(
            log.find(at_us, is_mark)?,
            Kind::MarkedFail,
            master,
            MasterFact::MarkedFail(detection),
        );
        Some(moment.because(has_waited.then_some(Because::NodeTimeout)))
    }

    /// Whether a master that must agree had slow or lossy links.
    fn has_slow_voter(&self, span: Span) -> bool {
        let outage = self.first.outage;
        let voters = self.history.slots.owners(span.from_us).into_iter();
        let mut faults = voters
            .filter(|voter| *voter != outage.main.node)
            .filter_map(|voter| self.history.link_fault(voter, span));
        faults.any(|fault| fault.kind == FaultKind::Degrade)
    }

    /// Who has the slots afterwards, and what becomes of the old master.
    fn ending(&self, log: &Log<'_>, course: &Course<'_>) -> Vec<Moment> {
        let outage = course.outage;
        let mut moments = Vec::new();
        if matches!(
            course.ending,
            Ending::Back | Ending::BackSoon | Ending::TakenOverAfterReturn
        ) {
            moments.extend(
                outage
                    .absence
                    .as_ref()
                    .and_then(|absence| log.comeback(absence)),
            );
        }
        if let Some(won) = self
            .history
            .last_failover(outage)
            .map(|failover| &failover.promotion)
        {
            moments.extend(log.promotion(won.node, won.at_us));
            let demotion = match won.master {
                Some(master) if self.all.len() == 1 => log.demotion(master, won.at_us),
                _ => None,
            };
            moments.extend(
                demotion.filter(|moment| {
                    log.record(moment.record).at_us < self.history.times.healed_us()
                }),
            );
        } else if let Some(owner) = course.successor {
            let index = log.change(owner, outage.span.to_us);
            moments.extend(
                index.map(|index| {
                    log.of_master(index, Kind::NoFailover, owner, MasterFact::GetsSlots)
                }),
            );
        }
        moments
    }

    fn obstacle(&self, log: &Log<'_>) -> Option<Moment> {
        let delay = self.delay()?;
        let (index, kind) = match self.history.last_failover(self.first.outage) {
            Some(failover) => (
                log.promotion(failover.promotion.node, failover.promotion.at_us)?
                    .record,
                Kind::Promotion,
            ),
            None => (
                log.change(
                    self.first.outage.main.node,
                    self.first.ending_us(self.history),
                )?,
                Kind::NoFailover,
            ),
        };
        let (missing, causes) = (delay.missing.clone(), Because::of_obstacle(&delay.obstacle));
        Some(
            log.moment(index, kind, &missing, StoryFact::Obstacle(delay))
                .because(causes),
        )
    }
}
