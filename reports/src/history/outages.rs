//! Outages: maximal runs of intervals that are not serving. Two of them are never joined.

use std::collections::BTreeMap;

use redrill_node::{FailoverKind, SLOT_COUNT, SlotRange};
use redrill_sim::checkers::slot_map::add_range;
use redrill_sim::succession::{CRON_US, LONGEST_REJOIN_US};
use redrill_sim::trace::NodeNumber;

use super::{
    Absence, Cause, Failover, Fault, History, Interval, Length, NOTABLE_US, Span, State, Window,
};

/// A time in which slots of a shard were not served.
#[derive(Debug)]
pub(crate) struct Outage {
    /// The first master of the shard.
    pub(crate) shard: NodeNumber,
    pub(crate) slots: Vec<SlotRange>,
    /// It can reach beyond the end of the drill.
    pub(crate) span: Span,
    pub(crate) length: Length,
    /// The node that served the slots afterwards.
    pub(crate) next: Option<NodeNumber>,
    /// The causes until the end of the drill, in turn.
    pub(crate) stretches: Vec<Stretch>,
    /// The one after which the outage is named.
    pub(crate) main: Stretch,
    pub(crate) fault: Option<Fault>,
    /// The absence of the master behind the main cause.
    pub(crate) absence: Option<Absence>,
    /// The failovers that answered it before the drill ended, as indexes of [`History::failovers`].
    pub(crate) failovers: Vec<usize>,
    pub(crate) is_notable: bool,
    /// Whether it outlasts the drill, and its slots are not served after the time to recover. A moment of service changes nothing.
    pub(crate) is_permanent: bool,
}

/// The intervals of an outage that have the same cause.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Stretch {
    pub(crate) state: State,
    pub(crate) node: NodeNumber,
    pub(crate) fault: Option<Fault>,
    /// From the first to the last one.
    pub(crate) span: Span,
    pub(crate) total_us: u64,
}

impl State {
    /// Whether the master was out, so that a replica would help.
    pub(crate) const fn is_master_lost(self) -> bool {
        use Cause::{CutOff, Dead, Stalled, Unreachable};
        matches!(
            self,
            Self::Losing | Self::Down(Dead | Stalled(_) | Unreachable | CutOff)
        )
    }

    /// Whether it only follows from the outage of another shard.
    pub(crate) const fn is_knock_on(self) -> bool {
        matches!(self, Self::Down(Cause::NoQuorum | Cause::NoCoverage))
    }
}

impl Outage {
    /// Its part before the end of the drill.
    pub(crate) fn measured(&self) -> Span {
        self.span.until(self.span.from_us + self.length.us)
    }

    pub(crate) fn has_any_of(&self, slots: &[SlotRange]) -> bool {
        let is_own = |range: &SlotRange| self.slots.iter().any(|own| own.overlaps(*range));
        slots.iter().any(is_own)
    }

    /// Whether it comes neither from passing weather, which has no `expect` that could allow it, nor from another outage.
    pub(crate) fn is_failure(&self) -> bool {
        !self.is_knock_on() && !self.fault.is_some_and(Fault::is_passing_weather)
    }

    pub(crate) const fn is_knock_on(&self) -> bool {
        self.main.state.is_knock_on() && self.absence.is_none()
    }

    pub(crate) const fn is_master_lost(&self) -> bool {
        self.main.state.is_master_lost() || self.absence.is_some()
    }

    fn host_survived(&self) -> bool {
        self.fault.is_some_and(Fault::spares_the_host)
    }
}

impl History<'_> {
    pub(super) fn find_outages(&self) -> Vec<Outage> {
        let under_load = Span::new(self.times.formed_us, self.times.load_end_us());
        let is_serving = |interval: &Interval| interval.state == State::Serving;
        let covered: usize = self.slots.ranges().map(SlotRange::count).sum();
        assert_eq!(
            covered, SLOT_COUNT,
            "the ranges of the history do not cover all slots"
        );
        let mut outages = BTreeMap::new();
        for range in self.slots.ranges() {
            let mut intervals = self.intervals(range);
            intervals.retain(|interval| interval.span.within(under_load).length_us() > 0);
            let runs = intervals.chunk_by(|one, next| is_serving(one) == is_serving(next));
            let mut runs = runs.skip_while(|run| is_serving(&run[0]));
            while let Some(run) = runs.next() {
                let next = runs.next().map(|served| served[0].node);
                let span = Span::new(run[0].span.from_us, run[run.len() - 1].span.to_us);
                let span = span.within(under_load);
                let has_owner = run[0].state != State::Down(Cause::NoOwner);
                // Slots that move meanwhile have other causes than those that stay.
                let shards = [run[0].shard, run[run.len() - 1].shard];
                let outage = outages.entry((span.from_us, span.to_us, has_owner, shards));
                let outage = outage.or_insert_with(|| self.outage(run, span, next));
                add_range(&mut outage.slots, range);
            }
        }
        let mut outages: Vec<Outage> = outages.into_values().collect();
        for outage in &mut outages {
            self.link_failovers(outage);
            outage.is_notable = self.is_notable(outage);
            let stays = match &self.unserved {
                Some(slots) => outage.has_any_of(slots),
                None => outage.next.is_none(),
            };
            outage.is_permanent = outage.length.is_lower_bound && stays;
        }
        outages
    }

    fn outage(&self, intervals: &[Interval], span: Span, next: Option<NodeNumber>) -> Outage {
        let measured = span.until(self.times.horizon_us(span.from_us));
        let stretches = stretches(intervals, measured);
        let explained_us: u64 = stretches.iter().map(|stretch| stretch.total_us).sum();
        assert_eq!(
            explained_us,
            measured.length_us(),
            "the causes of an outage do not add up to its length"
        );
        assert!(
            stretches
                .iter()
                .all(|stretch| stretch.state != State::Serving),
            "an outage has a time with service"
        );
        let main = main_stretch(&stretches);
        let absences = self.nodes.absences_during(main.node, measured).iter();
        let absence = absences
            .filter(|absence| absence.span.overlaps(measured))
            .filter(|absence| {
                main.state.is_master_lost()
                    || 2 * absence.span.within(main.span).length_us() > main.total_us
            })
            .max_by_key(|absence| absence.span.within(measured).length_us());
        // A master that is cut off can still serve, so its absence can have faults that this outage has not.
        let only_fault = main.fault.filter(|fault| {
            stretches.len() == 1
                && main.state.is_master_lost()
                && !fault.spares_the_host()
                && absence.is_some_and(|absence| {
                    absence.span.to_us > span.to_us && next == Some(main.node)
                })
        });
        Outage {
            shard: intervals[0].shard,
            slots: Vec::new(),
            span,
            length: self.times.length(span),
            next,
            stretches,
            main,
            fault: only_fault
                .or(absence.and_then(|absence| absence.fault))
                .or(main.fault),
            absence: absence.cloned(),
            failovers: Vec::new(),
            is_notable: false,
            is_permanent: false,
        }
    }

    /// A failover also answers an outage if the master was back before the promotion.
    fn link_failovers(&self, outage: &mut Outage) {
        let horizon_us = self.times.horizon_us(outage.span.from_us);
        for (index, failover) in self.failovers.iter().enumerate() {
            let won_us = failover.promotion.at_us;
            let is_its_cause = outage.absence.is_some()
                && outage.absence == failover.absence
                && outage.span.from_us <= won_us;
            if (is_its_cause || outage.span.contains(won_us))
                && (won_us < horizon_us || !outage.length.is_lower_bound)
                && outage.has_any_of(&failover.promotion.slots)
            {
                outage.failovers.push(index);
                if failover.origin_us <= outage.span.from_us
                    || failover.promotion.how == FailoverKind::Automatic
                {
                    outage.fault = outage.fault.or(failover.fault);
                }
            }
        }
    }

    fn outages_of_drill(&self) -> impl Iterator<Item = &Outage> {
        let outages = self.outages.iter();
        outages.take_while(|outage| outage.span.from_us < self.times.healed_us())
    }

    /// The outages that results list.
    pub(crate) fn notable_outages(&self) -> impl Iterator<Item = &Outage> {
        self.outages_of_drill().filter(|outage| outage.is_notable)
    }

    /// Whether it was long for nodes or for clients, or could have become so. The weather goes on for ever, so a pause
    /// that has just begun at the end is only a sample.
    fn is_notable(&self, outage: &Outage) -> bool {
        let is_its =
            |(shard, span): &(_, Span)| *shard == outage.shard && span.overlaps(outage.span);
        let has_long_gap =
            || self.gaps(self.window(outage))[0].is_some_and(|gap| gap.us >= NOTABLE_US);
        outage.length.us >= NOTABLE_US.min(self.nodes.timeout_us(outage.span.from_us))
            || outage.length.is_lower_bound && !outage.host_survived()
            || self.failing_writes.iter().any(is_its) && has_long_gap()
            || self.reaches_a_limit(self.window(outage))
    }

    /// Also of the outages that are too short for results to list. A limit would make them [notable](Self::is_notable).
    pub(crate) fn longest_gap_or_wait(&self, is_write: bool) -> Option<Length> {
        let gaps = self.outages_of_drill().filter_map(|outage| {
            let [write, read] = self.gaps(self.window(outage));
            if is_write { write } else { read }
        });
        gaps.chain([self.longest_wait(is_write)?])
            .reduce(Length::longer)
    }

    pub(crate) fn longest_outage(&self) -> Length {
        let is_own = |outage: &&Outage| self.part.has_any_of(&outage.slots);
        let lengths = self
            .outages_of_drill()
            .filter(is_own)
            .map(|outage| outage.length.us);
        let mut notable = self.notable_outages().filter(is_own);
        Length {
            us: lengths.max().unwrap_or(0),
            is_lower_bound: notable.any(|outage| outage.length.is_lower_bound)
                || self
                    .nodes
                    .absences_of_masters()
                    .any(|absence| self.is_undecided(absence)),
        }
    }

    /// A master that is cut off when the drill ends may already be losing its writes.
    fn is_undecided(&self, absence: &Absence) -> bool {
        let last_us = self.times.healed_us().saturating_sub(1);
        let status = self.nodes.all[usize::from(absence.node)].status.at(last_us);
        let mut promotions = self.elections.promotions.iter();
        absence.span.contains(last_us)
            && status.cause.is_none()
            && !promotions.any(|won| won.replaces(absence.node, absence.span.until(last_us)))
    }

    pub(crate) fn last_failover(&self, outage: &Outage) -> Option<&Failover> {
        outage.failovers.last().map(|index| &self.failovers[*index])
    }

    /// The cause for which a shard was down for a node-timeout, without a failover or after it.
    pub(crate) fn unanswered_cause(&self, outage: &Outage) -> Option<Stretch> {
        // A failover after the outage does not excuse the time after an earlier one.
        let mut failovers = outage.failovers.iter().map(|index| &self.failovers[*index]);
        let in_time = failovers.rfind(|failover| failover.promotion.at_us <= outage.span.to_us);
        let failover = in_time.or(self.last_failover(outage));
        let since_us = failover.map_or(outage.span.from_us, |failover| failover.promotion.at_us);
        // After a takeover in a minority, the new master waits for a node-timeout by design. That is part of its failover.
        let is_takeover =
            in_time.is_some_and(|failover| failover.promotion.how == FailoverKind::Takeover);
        let is_delay = |stretch: &Stretch| {
            is_takeover
                && stretch.state == State::Down(Cause::Rejoining)
                && stretch.total_us <= LONGEST_REJOIN_US + CRON_US
        };
        let own = outage.stretches.iter().filter(|stretch| {
            outage.is_failure()
                && !stretch.state.is_knock_on()
                && stretch.span.from_us >= since_us
                && !is_delay(stretch)
        });
        let total_us: u64 = own.clone().map(|stretch| stretch.total_us).sum();
        let longest = own.max_by_key(|stretch| stretch.total_us)?;
        let from_us = outage.span.from_us.max(since_us);
        self.nodes
            .reaches_timeout(Span::new(from_us, from_us + total_us))
            .then_some(*longest)
    }

    /// The operations that show what an outage did to clients.
    pub(crate) fn window<'a>(&'a self, outage: &'a Outage) -> Window<'a> {
        let failover = self.last_failover(outage);
        Window {
            slots: &outage.slots,
            out_of_reach: failover.map_or(&[], |failover| &failover.promotion.out_of_reach),
            span: outage.span,
        }
    }
}

fn stretches(intervals: &[Interval], measured: Span) -> Vec<Stretch> {
    let mut stretches: Vec<Stretch> = Vec::new();
    for interval in intervals
        .iter()
        .filter(|interval| interval.span.overlaps(measured))
    {
        let span = interval.span.within(measured);
        let is_same =
            |known: &&mut Stretch| known.state == interval.state && known.node == interval.node;
        if let Some(stretch) = stretches.iter_mut().find(is_same) {
            let earlier = interval
                .fault
                .filter(|fault| fault.began_us <= stretch.span.from_us);
            stretch.fault = stretch.fault.or(earlier);
            stretch.span.to_us = span.to_us;
            stretch.total_us += span.length_us();
        } else {
            stretches.push(Stretch {
                state: interval.state,
                node: interval.node,
                fault: interval.fault,
                span,
                total_us: span.length_us(),
            });
        }
    }
    stretches
}

/// A lost master explains most, then a cause in the shard itself. A short cause counts only if it
/// began the outage, or comes from a step.
fn main_stretch(stretches: &[Stretch]) -> Stretch {
    let first = stretches[0];
    let long = stretches.iter().filter(|stretch| {
        stretch.total_us >= NOTABLE_US || stretch.fault.and_then(Fault::step).is_some()
    });
    let main = long.chain([&first]).max_by_key(|stretch| {
        let is_real = !stretch.fault.is_some_and(Fault::spares_the_host);
        let is_own = is_real
            && !stretch.state.is_knock_on()
            && stretch.state != State::Down(Cause::Rejoining);
        let is_lost = is_own && stretch.state.is_master_lost() && stretch.state != State::Losing;
        (is_lost, is_own, stretch.total_us)
    });
    *main.unwrap_or(&first)
}
