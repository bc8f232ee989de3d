//! What some outages meant for clients.

use std::iter::successors;

use litemap::LiteMap;
use redrill_sim::succession::LONGEST_REJOIN_US;
use redrill_sim::trace::{Evidence, NodeNumber};

use super::course::{Course, Ending};
use super::moments::AT_ONCE_US;
use super::{Group, Log};
use crate::history::{Cause, History, NOTABLE_US, Outage, Span, State};
use crate::results::facts::{
    Access, Delay, Down, End, Felt, Gap, Impact, Origin, Reads, Resolution, Scope,
};

/// Other shards always stop for an election, and clients always notice its end a little late. Neither takes so long.
const USUAL_US: u64 = 2 * NOTABLE_US;

impl Group<'_> {
    pub(crate) fn impact(&self, log: &Log<'_>) -> Impact {
        let outage = self.first.outage;
        let span = self.felt_span(outage);
        let felt = self.felt(span);
        let continues_row = self.continues_row();
        let longer_gap = if matches!(felt, Felt::Failed(_)) && !continues_row {
            self.longer_gap(span)
        } else {
            None
        };
        let is_covered = outage.is_knock_on()
            && self
                .history
                .notable_outages()
                .any(|other| other.covers(outage));
        Impact {
            down: self.down(
                self.scope(),
                self.all
                    .iter()
                    .map(|course| self.felt_span(course.outage).length_us()),
            ),
            felt,
            reads: if felt == Felt::Failed(Access::Writes) {
                self.reads(span)
            } else {
                None
            },
            longer_gap,
            others: self.others(),
            others_serve_reads: self.others_serve_reads(),
            resolution: self.resolution(),
            delay: self.delay(),
            cause: self.origin(log),
            refusal: self.refusal(),
            has_replica: self.has_replica(),
            is_told: outage.failovers.is_empty() && (is_covered || continues_row),
        }
    }

    /// A client that writes rarely has a long gap too, so commands must also have failed for longer.
    fn longer_gap(&self, felt: Span) -> Option<Gap> {
        let (history, outage) = (self.history, self.first.outage);
        let [writes, reads] = history.gaps(history.window(outage));
        let length = writes.filter(|gap| gap.us > felt.length_us() + USUAL_US)?;
        let around = Span::new(
            felt.to_us.saturating_sub(length.us),
            felt.from_us + length.us,
        );
        let failing = history
            .clients
            .replies(true, &outage.slots, around)
            .failing?;
        if outage.length.is_lower_bound || failing.length_us() < felt.length_us() + NOTABLE_US {
            return None;
        }
        let has_reads = reads.is_some_and(|reads| reads.us + USUAL_US >= length.us);
        Some(Gap {
            length,
            access: if has_reads {
                Access::All
            } else {
                Access::Writes
            },
            is_open: length.is_lower_bound
                && failing.to_us + NOTABLE_US >= history.times.healed_us(),
            outages: successors(Some(outage), |last| history.next_in_row(last)).count(),
        })
    }

    fn continues_row(&self) -> bool {
        let (all, outage) = (&self.history.outages, self.first.outage);
        let earlier = &all[..all.partition_point(|other| other.span.from_us < outage.span.from_us)];
        let last = earlier.iter().rfind(|other| other.slots == outage.slots);
        last.is_some_and(|last| last.is_notable && last.is_repeated_by(outage))
    }

    fn has_replica(&self) -> bool {
        let mut absences = self.all.iter().flat_map(|course| &course.outage.absence);
        absences.all(|absence| !absence.replicas.is_empty())
    }

    fn scope(&self) -> Scope {
        let outage = self.first.outage;
        match self.all.len() {
            _ if self.first.is_partial => Scope::Part(outage.shard, outage.slots.clone()),
            2.. if self.is_everything([]) => Scope::Cluster,
            _ => Scope::Shards(self.all.iter().map(|course| course.outage.shard).collect()),
        }
    }

    fn down(&self, scope: Scope, lengths_us: impl Iterator<Item = u64> + Clone) -> Down {
        let end = if !self.first.outage.length.is_lower_bound {
            End::Recovered
        } else if !self.history.trace.header.has(Evidence::Drill) {
            End::WithLogs
        } else if self.first.outage.is_permanent {
            End::Never
        } else {
            End::WithDrill
        };
        Down {
            scope,
            shortest_us: lengths_us.clone().fold(u64::MAX, u64::min),
            longest_us: lengths_us.fold(0, u64::max),
            end,
        }
    }

    /// An outage begins when writes no longer reach the successor. Clients feel nothing of that while the old master answers.
    fn felt_span(&self, outage: &Outage) -> Span {
        let span = outage.measured();
        let [first, next, ..] = outage.stretches[..] else {
            return span;
        };
        let losing = span.until(next.span.from_us);
        let writes = self.history.clients.replies(true, &outage.slots, losing);
        let is_unnoticed =
            first.state == State::Losing && writes.served > 0 && writes.failed_in_time == 0;
        if is_unnoticed {
            Span::new(losing.to_us, span.to_us)
        } else {
            span
        }
    }

    fn felt(&self, span: Span) -> Felt {
        let outage = self.first.outage;
        let [writes, reads] = [true, false]
            .map(|is_write| self.history.clients.replies(is_write, &outage.slots, span));
        let is_split =
            outage.stretches[0].state == State::Losing && span.from_us == outage.span.from_us;
        let has_stranded_clients = !self.history.window(outage).out_of_reach.is_empty();
        // A master that shuts down first pauses only writes.
        let is_nearly_all =
            |gap_us: u64| gap_us + USUAL_US >= span.length_us() && 2 * gap_us >= span.length_us();
        match (writes.failed, reads.failed) {
            (0, 0) if writes.served > 0 => Felt::Unnoticed,
            (0, 0) if writes.delayed + reads.delayed > 0 => Felt::Waited,
            (0, 0) => Felt::NotTried,
            _ if writes.served > 0 && is_split && has_stranded_clients => {
                Felt::FailedOutsidePartition
            }
            _ if writes.served > 0 && is_split => Felt::FailedForSome,
            _ if writes.served > 0 => Felt::FailedOnAndOff,
            _ if reads.served == 0 && outage.main.state.is_master_lost() => {
                Felt::Failed(Access::All)
            }
            (0, _) => Felt::Failed(Access::Reads),
            (_, 1..) if reads.served == 0 || self.read_gap_us().is_some_and(is_nearly_all) => {
                Felt::Failed(Access::All)
            }
            _ => Felt::Failed(Access::Writes),
        }
    }

    fn reads(&self, span: Span) -> Option<Reads> {
        let outage = self.first.outage;
        let reads = self.history.clients.replies(false, &outage.slots, span);
        match (reads.served, reads.failing) {
            (0, _) => None,
            (_, None) => Some(Reads::Worked),
            (_, Some(failing)) => {
                let failing_us = failing.length_us();
                let gap_us = self
                    .read_gap_us()
                    .filter(|us| failing_us <= us + NOTABLE_US);
                match gap_us {
                    Some(us) => (NOTABLE_US..span.length_us())
                        .contains(&us)
                        .then_some(Reads::FailedFor(us)),
                    None => Some(Reads::SomeFailed),
                }
            }
        }
    }

    fn read_gap_us(&self) -> Option<u64> {
        let gap = self.history.gaps(self.history.window(self.first.outage))[1];
        gap.filter(|gap| !gap.is_lower_bound).map(|gap| gap.us)
    }

    /// Each shard counts with its longest time.
    fn others(&self) -> Option<Down> {
        let mut stopped = self.knock_ons();
        stopped.retain(|other| other.length.us >= USUAL_US);
        let mut longest_us: LiteMap<NodeNumber, u64> = LiteMap::new();
        for other in &stopped {
            let longest = longest_us.entry(other.shard).or_default();
            *longest = other.length.us.max(*longest);
        }
        let is_open = stopped.iter().any(|other| other.length.is_lower_bound);
        let scope = match longest_us.len() {
            0 => return None,
            2.. if self.is_everything(stopped) => Scope::AllOthers,
            _ => Scope::Shards(longest_us.keys().copied().collect()),
        };
        // The headline says if the drill has ended both.
        let end = if is_open && !self.first.outage.length.is_lower_bound {
            End::WithDrill
        } else {
            End::Recovered
        };
        Some(Down {
            end,
            ..self.down(scope, longest_us.values().copied())
        })
    }

    /// As with `cluster-allow-reads-when-down`.
    pub(super) fn others_serve_reads(&self) -> bool {
        let all = self.knock_ons().into_iter();
        let mut reads = all
            .map(|other| {
                self.history
                    .clients
                    .replies(false, &other.slots, other.measured())
            })
            .peekable();
        reads.peek().is_some() && reads.all(|reads| reads.served > reads.failed)
    }

    fn resolution(&self) -> Option<Resolution> {
        let outage = self.first.outage;
        let winners = self
            .all
            .iter()
            .filter_map(|course| course.successor)
            .collect();
        let promotion = self
            .history
            .last_failover(outage)
            .map(|failover| &failover.promotion);
        Some(match self.first.ending {
            _ if promotion.is_some_and(|won| won.at_us + USUAL_US < outage.measured().to_us) => {
                Resolution::ElectedInVain(winners)
            }
            _ if self.first.is_by_command => Resolution::ByCommand(winners),
            Ending::TakenOver => Resolution::Elected(winners),
            Ending::TakenOverLate => Resolution::ElectedLate(winners),
            Ending::TakenOverAfterReturn => Resolution::ElectedAfterReturn {
                masters: self.masters(),
                winners,
            },
            Ending::Moved => Resolution::Moved(winners),
            Ending::BackSoon
                if outage.main.state == State::Down(Cause::Unreachable)
                    || is_mostly_knock_on(outage)
                    || !self.has_replica() =>
            {
                return None;
            }
            Ending::BackSoon => Resolution::BackSoon(self.masters()),
            Ending::Back | Ending::NotBack => Resolution::NoFailover,
            Ending::Stayed => return None,
        })
    }

    pub(super) fn delay(&self) -> Option<Delay> {
        Some(Delay {
            masters: self.masters(),
            obstacle: self.first.obstacle.clone()?,
            missing: self.obstacles(),
            are_back: self.first.ending == Ending::Back,
        })
    }

    fn origin(&self, log: &Log<'_>) -> Option<Origin> {
        let outage = self.first.outage;
        let fault = outage.fault?;
        let pause = outage.absence.as_ref().filter(|absence| {
            absence.is_paused && absence.span.to_us < self.history.times.healed_us()
        });
        Some(Origin {
            step: fault.step().map(|step| log.names.steps.of(step)),
            fault: log.injected(fault.record)?,
            late_us: Some(fault.began_us.saturating_sub(outage.span.from_us))
                .filter(|us| *us >= NOTABLE_US),
            pause_us: pause.map(|absence| absence.span.length_us()),
        })
    }

    /// The longest cause for which masters that ran took no write.
    fn refusal(&self) -> Option<(Vec<NodeNumber>, Cause)> {
        if self.first.outage.main.state == State::Down(Cause::Unreachable)
            && self.resolution().is_none()
        {
            return Some((self.masters(), Cause::Unreachable));
        }
        let of_course = |course: &Course<'_>| {
            let outage = course.outage;
            let own = course.further.iter().filter(|stretch| {
                !stretch.state.is_master_lost()
                    && (stretch.state != State::Down(Cause::Rejoining)
                        || stretch.total_us > LONGEST_REJOIN_US + USUAL_US)
                    && (outage.absence.is_none()
                        || !matches!(
                            stretch.state,
                            State::Down(Cause::WritesPaused | Cause::NoOwner)
                        ))
                    && (outage.is_knock_on()
                        || course.ending == Ending::BackSoon
                        || !stretch.state.is_knock_on())
                    && 4 * stretch.total_us >= outage.length.us
            });
            own.max_by_key(|stretch| stretch.total_us).copied()
        };
        let state @ State::Down(cause) = of_course(self.first)?.state else {
            return None;
        };
        let alike = self
            .all
            .iter()
            .filter_map(|course| of_course(course))
            .filter(|stretch| stretch.state == state);
        Some((alike.map(|stretch| stretch.node).collect(), cause))
    }
}

/// A short fault of its own does not explain such an outage.
fn is_mostly_knock_on(outage: &Outage) -> bool {
    let stretches = outage
        .stretches
        .iter()
        .filter(|stretch| stretch.state.is_knock_on());
    2 * stretches.map(|stretch| stretch.total_us).sum::<u64>() > outage.length.us
}

impl Outage {
    /// Whether a later one is more of the same, as when each fsync blocks a master.
    fn is_repeated_by(&self, next: &Self) -> bool {
        next.span.from_us < self.span.to_us + AT_ONCE_US
            && (next.main.state, next.main.node, next.fault)
                == (self.main.state, self.main.node, self.fault)
            && next.length.us < self.length.us + USUAL_US
            && next.is_notable
            && next.failovers.is_empty()
            && !next.length.is_lower_bound
    }
}

impl History<'_> {
    fn next_in_row(&self, outage: &Outage) -> Option<&Outage> {
        let later = self
            .outages
            .partition_point(|other| other.span.from_us < outage.span.to_us);
        let next = self.outages[later..]
            .iter()
            .find(|other| other.slots == outage.slots)?;
        outage.is_repeated_by(next).then_some(next)
    }
}
