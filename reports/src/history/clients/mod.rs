//! What clients saw: times without a successful operation.

mod holds;
mod own_waits;
mod replies;

use redrill_node::SlotRange;
use redrill_sim::judge::programs::{HeldUp, Routes};
use redrill_sim::log::attempt::{Gap, Purpose, Silence};
use redrill_sim::scenario::{Comparison, Measure, Statistic};
use redrill_sim::trace::{ClientNumber, Event, Header, NodeNumber, Outcome, Record};
use rustc_hash::FxHashMap;

pub(crate) use self::replies::ClientError;
use super::{History, Length, NOTABLE_US, Span};

/// Clients whose load is low or switched off do not notice an outage at once. If none of them sent
/// anything for this long, µs, a gap begins with their first attempt after that. Shorter pauses are
/// part of the gap, so that it equals what a client measures between two replies. If they miss more
/// than this of an outage, the gap is only a lower bound.
const IDLE_US: u64 = 1_000_000;

/// Fewer failures in a row can be bad luck.
const MIN_FAILURES: u32 = 2;

/// The operations of all clients, in the order of their ends.
#[derive(Debug)]
pub(crate) struct Clients {
    writes: Vec<Finished>,
    reads: Vec<Finished>,
    /// Programs whose attempts are not in the log, as in an older one. We never consider them idle,
    /// because they may have tried to connect.
    programs: Vec<ClientNumber>,
    /// The last timeout. A client then closes its connection, and gives up the other requests on it.
    timeout: Option<(ClientNumber, u64)>,
    routes: Routes,
    /// When the commands were sent that are meant to wait, such as `BLPOP`, by their ends and slots.
    blocking: FxHashMap<(u64, u16), u64>,
    /// The silences that only the faults have caused, in the order of their starts.
    pub(crate) holds: Vec<Silence>,
    gaps_of_kinds: Vec<Gap>,
}

#[derive(Clone, Copy, Debug)]
struct Finished {
    issued_us: u64,
    at_us: u64,
    slot: u16,
    client: ClientNumber,
    /// `None` if it has succeeded.
    error: Option<ClientError>,
    /// A failed connect of a program, or its silence, while a command was due.
    is_connect: bool,
}

impl Finished {
    const fn is_ok(&self) -> bool {
        self.error.is_none()
    }
}

/// The writes to a shard that have failed since its last success.
#[derive(Clone)]
struct Streak {
    failures: u32,
    /// When the first one was due.
    first_us: u64,
    /// Until the end of the last one.
    since_success: Span,
}

impl Streak {
    const fn after(success_us: u64) -> Self {
        Self {
            failures: 0,
            first_us: u64::MAX,
            since_success: Span::since(success_us + 1),
        }
    }
}

/// Which operations count, and when.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window<'a> {
    pub(crate) slots: &'a [SlotRange],
    /// Clients that could not reach the new master. They count only if no other client has a gap.
    pub(crate) out_of_reach: &'a [ClientNumber],
    /// A gap counts, with its whole length, if it overlaps this.
    pub(crate) span: Span,
}

impl Window<'_> {
    fn has(&self, operation: &Finished) -> bool {
        self.slots
            .iter()
            .any(|slots| slots.contains(operation.slot))
            && !self.out_of_reach.contains(&operation.client)
    }

    fn measure<T>(self, measure: impl Fn(Self) -> Option<T>) -> Option<T> {
        measure(self).or_else(|| {
            measure(Self {
                out_of_reach: &[],
                ..self
            })
        })
    }
}

impl Clients {
    pub(super) fn new(header: &Header) -> Self {
        let programs = (0..)
            .zip(&header.clients)
            .filter(|(_, client)| client.is_program);
        Self {
            writes: Vec::new(),
            reads: Vec::new(),
            blocking: FxHashMap::default(),
            holds: Vec::new(),
            gaps_of_kinds: Vec::new(),
            timeout: None,
            programs: programs.map(|(client, _)| client).collect(),
            routes: Routes::new(header.nodes.iter().map(|node| &node.slots)),
        }
    }

    pub(super) fn observe(&mut self, record: &Record) {
        if let Event::Operation(operation) = &record.event {
            let this = Some((operation.client, record.at_us));
            let outcome = if operation.outcome == Outcome::Lost && self.timeout == this {
                Outcome::Timeout
            } else {
                operation.outcome
            };
            if outcome == Outcome::Timeout {
                self.timeout = this;
            }
            let list = match operation.write() {
                Some(_) => &mut self.writes,
                None => &mut self.reads,
            };
            let is_program = self.programs.contains(&operation.client);
            list.push(Finished {
                issued_us: if is_program { 0 } else { operation.issued_us },
                at_us: record.at_us,
                slot: operation.slot,
                client: operation.client,
                error: ClientError::of(outcome, operation.refusal),
                is_connect: false,
            });
        } else if let Event::Attempt(attempt) = &record.event {
            self.programs.retain(|program| *program != attempt.client);
            if let (true, Some(end)) = (attempt.may_block, attempt.ended_us.zip(attempt.slot)) {
                self.blocking.insert(end, record.at_us);
            }
            if let (Purpose::Message, Some(slot)) = (attempt.purpose, attempt.slot) {
                self.reads.push(Finished {
                    issued_us: record.at_us,
                    at_us: record.at_us,
                    slot,
                    client: attempt.client,
                    error: None,
                    is_connect: false,
                });
            }
            for HeldUp { slot, is_write } in self.routes.observe(attempt, record.at_us) {
                let failed = Finished {
                    issued_us: record.at_us,
                    at_us: record.at_us,
                    slot,
                    client: attempt.client,
                    error: Some(ClientError::NoConnection),
                    is_connect: true,
                };
                let list = if is_write {
                    &mut self.writes
                } else {
                    &mut self.reads
                };
                list.push(failed);
            }
        }
    }

    fn all(&self, is_write: bool) -> &[Finished] {
        if is_write { &self.writes } else { &self.reads }
    }

    /// How long an operation has held its client up.
    fn wait_for(&self, operation: &Finished) -> Span {
        match self.blocking.get(&(operation.at_us, operation.slot)) {
            Some(&sent_us) if operation.is_ok() => Span::new(sent_us, sent_us),
            Some(_) => Span::new(operation.at_us, operation.at_us),
            None => Span::new(operation.issued_us, operation.at_us),
        }
    }

    /// A gap ends with its last failed operation if all clients that failed in it have stopped using the shard.
    fn longest_gap(&self, is_write: bool, window: Window<'_>, horizon_us: u64) -> Option<Length> {
        let all = self.all(is_write);
        let latest = all.iter().rev().filter(|operation| window.has(operation));
        let mut failed = latest.take_while(|operation| !operation.is_ok()).peekable();
        let last_us = failed
            .peek()
            .map_or(horizon_us, |last| last.at_us.min(horizon_us));
        let is_given_up = failed.all(|operation| {
            let shard = self.routes.shard(operation.slot);
            self.routes.is_finished(operation.client, shard, is_write)
        });
        longest_gap(all, window, if is_given_up { last_us } else { horizon_us })
    }

    /// If a program reads from a shard again but never tries another write, its failed connects were not for writes. The
    /// same holds the other way round.
    pub(super) fn drop_unrelated_connects(&mut self) {
        if !self
            .writes
            .iter()
            .chain(&self.reads)
            .any(|operation| operation.is_connect)
        {
            return;
        }
        let usage = |operation: &Finished| (operation.client, self.routes.shard(operation.slot));
        let last_us = |list: &[Finished]| -> FxHashMap<_, u64> {
            let sent = list.iter().filter(|operation| !operation.is_connect);
            sent.map(|operation| (usage(operation), operation.at_us))
                .collect()
        };
        let (written, read) = (last_us(&self.writes), last_us(&self.reads));
        for (list, own, other) in [
            (&mut self.writes, &written, &read),
            (&mut self.reads, &read, &written),
        ] {
            list.retain(|operation| {
                let goes_on = |last_us: &FxHashMap<_, u64>| {
                    last_us.get(&usage(operation)) > Some(&operation.at_us)
                };
                !operation.is_connect || goes_on(own) || !goes_on(other)
            });
        }
    }
}

impl History<'_> {
    /// The longest times without an acknowledged write, and without a read.
    pub(crate) fn gaps(&self, window: Window<'_>) -> [Option<Length>; 2] {
        if window.span.to_us < self.times.formed_us {
            // It was over before the clients started.
            return [None; 2];
        }
        let horizon_us = self.times.horizon_us(window.span.from_us);
        [true, false].map(|is_write| {
            window.measure(|window| self.clients.longest_gap(is_write, window, horizon_us))
        })
    }

    /// The longest time from an attempt to the next success in its shard, whether that had an outage or not. Gaps are only
    /// measured around outages and failures, and a client that hangs may have neither.
    pub(crate) fn longest_wait(&self, is_write: bool) -> Option<Length> {
        let waits = self
            .waits(is_write)
            .filter(|wait| wait.from_us < self.times.healed_us());
        waits
            .map(|wait| self.times.length(wait))
            .reduce(Length::longer)
    }

    fn waits(&self, is_write: bool) -> impl Iterator<Item = Span> {
        let of_kinds = self.gaps_of_kinds(is_write).map(|(_, span)| span);
        self.waits_in_shards(is_write).chain(of_kinds)
    }

    /// For each operation, the time since the first attempt after the last success in its shard.
    fn waits_in_shards(&self, is_write: bool) -> impl Iterator<Item = Span> {
        let clients = &self.clients;
        let all = clients.all(is_write);
        let mut streaks = FxHashMap::default();
        all.iter().map(move |operation| {
            let streak = streaks
                .entry(clients.routes.shard(operation.slot))
                .or_insert(Streak::after(0));
            let waited = clients.wait_for(operation);
            streak.first_us = streak.first_us.min(waited.from_us);
            let from_us = streak
                .first_us
                .max(streak.since_success.from_us)
                .max(self.times.formed_us);
            if operation.is_ok() {
                *streak = Streak::after(operation.at_us);
            }
            Span::new(from_us, waited.to_us.max(from_us))
        })
    }

    /// The longest time between two successes around a window, which no gap there can exceed. `None` if the second one is
    /// missing.
    pub(crate) fn most_gap_us(&self, is_write: bool, window: Window<'_>) -> Option<u64> {
        let horizon_us = self.times.horizon_us(window.span.from_us);
        let successes = self.clients.all(is_write).iter();
        let successes = successes.filter(|operation| operation.is_ok() && window.has(operation));
        let (mut last_us, mut most_us) = (self.times.formed_us, 0);
        for at_us in successes.map(|success| success.at_us) {
            if at_us >= window.span.from_us {
                most_us = most_us.max(at_us.saturating_sub(last_us));
            }
            if at_us > window.span.to_us {
                return (at_us < horizon_us).then_some(most_us);
            }
            last_us = at_us;
        }
        None
    }

    /// The first acknowledged write from this time on, before the drill ended.
    pub(crate) fn first_write_us(&self, window: Window<'_>, from_us: u64) -> Option<u64> {
        let writes = &self.clients.writes;
        let later = &writes[writes.partition_point(|write| write.at_us < from_us)..];
        let first = window.measure(|window| {
            later
                .iter()
                .find(|write| write.is_ok() && window.has(write))
        })?;
        (first.at_us < self.times.horizon_us(from_us)).then_some(first.at_us)
    }

    /// The times of the drill in which all writes to a shard failed for a second or more.
    pub(super) fn find_failing_writes(&self) -> Vec<(NodeNumber, Span)> {
        let mut streaks = vec![Streak::after(0); self.trace.header.nodes.len()];
        let mut ended = Vec::new();
        for write in &self.clients.writes {
            let Some(shard) = self.clients.routes.shard(write.slot) else {
                continue;
            };
            let streak = &mut streaks[usize::from(shard)];
            if write.is_ok() {
                let streak = std::mem::replace(streak, Streak::after(write.at_us));
                ended.extend((streak.failures > 0).then_some((shard, streak)));
            } else {
                streak.first_us = streak.first_us.min(write.issued_us);
                streak.since_success.to_us = write.at_us;
                streak.failures += 1;
            }
        }
        let all = ended.into_iter().chain((0..).zip(streaks));
        let long = all.filter_map(|(shard, streak)| {
            let span = streak
                .since_success
                .within(Span::new(streak.first_us, self.times.healed_us()));
            (streak.failures >= MIN_FAILURES && span.length_us() >= NOTABLE_US)
                .then_some((shard, span))
        });
        long.collect()
    }

    /// The times in which all writes to a shard failed, although it had no failure. For example,
    /// clients were cut off, or waited for a dead replica.
    pub(crate) fn gaps_while_served(&self) -> impl Iterator<Item = (NodeNumber, Window<'_>)> {
        self.failing_writes.iter().filter_map(|&(shard, span)| {
            let slots = &self.trace.header.nodes[usize::from(shard)].slots;
            let window = Window {
                slots,
                out_of_reach: &[],
                span,
            };
            self.is_unexplained(window).then_some((shard, window))
        })
    }

    fn is_unexplained(&self, window: Window<'_>) -> bool {
        let span = window.span;
        let outages = self
            .outages
            .iter()
            .filter(|outage| outage.has_any_of(window.slots));
        let down_us: u64 = outages
            .map(|outage| outage.span.within(span).length_us())
            .sum();
        let mut listed = self
            .notable_outages()
            .filter(|outage| !outage.is_knock_on());
        span.length_us() >= down_us + NOTABLE_US
            && !listed.any(|outage| outage.span.overlaps(span) && outage.has_any_of(window.slots))
    }

    /// Whether a gap reaches an upper limit of the drill. Then it must count, however short it is.
    pub(super) fn reaches_a_limit(&self, window: Window<'_>) -> bool {
        let limits = self
            .trace
            .header
            .expected
            .iter()
            .flat_map(|expected| &expected.limits);
        let mut upper = limits.filter(|limit| {
            limit.statistic != Statistic::Count
                && matches!(limit.comparison, Comparison::Less | Comparison::LessOrEqual)
        });
        upper.any(|limit| {
            let access = [Measure::WriteGap, Measure::ReadGap]
                .iter()
                .position(|gap| *gap == limit.measure);
            let gap = access.and_then(|access| self.gaps(window)[access]);
            gap.is_some_and(|gap| gap.ms() >= limit.bound)
        })
    }
}

/// `None` if no operation was tried. A gap ends at `horizon_us` at the latest.
fn longest_gap(all: &[Finished], window: Window<'_>, horizon_us: u64) -> Option<Length> {
    let span = window.span.until(horizon_us);
    let is_success = |operation: &Finished| operation.is_ok() && window.has(operation);
    all.iter()
        .find(|operation| !operation.is_connect && window.has(operation))?;
    let before = &all[..all.partition_point(|operation| operation.at_us < span.from_us)];
    let last = before.iter().rposition(is_success);
    let later = all[last.map_or(0, |last| last + 1)..].iter();
    let mut later = later.filter(|operation| window.has(operation));
    let mut from_us = last.map_or(span.from_us, |last| all[last].at_us);
    let mut longest_us = None;
    // How long a gap can have been, if a part of it was not observed.
    let mut possible_us = 0;
    while from_us <= span.to_us && from_us < horizon_us {
        let mut tried_us = u64::MAX;
        let success = later.find(|operation| {
            tried_us = tried_us.min(operation.issued_us);
            operation.is_ok()
        });
        let to_us = success.map_or(horizon_us, |success| success.at_us.min(horizon_us));
        if tried_us > from_us + IDLE_US {
            // The success may have overtaken an operation that still waits for its timeout.
            let waiting = later
                .clone()
                .take_while(|next| next.issued_us < to_us + IDLE_US);
            tried_us = waiting.map(|next| next.issued_us).fold(tried_us, u64::min);
        }
        let was_idle = tried_us.min(to_us) > from_us + IDLE_US;
        let began_us = if was_idle {
            tried_us.min(to_us)
        } else {
            from_us
        };
        let missed_us = Span::new(from_us, began_us).within(span).length_us();
        let seen_us = Span::new(began_us, to_us).length_us();
        possible_us = possible_us.max(seen_us + missed_us);
        if tried_us < horizon_us || !was_idle {
            let counted_us = if missed_us > IDLE_US { 0 } else { missed_us };
            longest_us = longest_us.max(Some(seen_us + counted_us));
        }
        if to_us == horizon_us && seen_us > 0 {
            possible_us = u64::MAX;
        }
        from_us = to_us;
    }
    longest_us.map(|us| Length {
        us,
        is_lower_bound: possible_us > us || span.to_us == horizon_us,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The gap, in ms, of writes that were issued and ended at these times, ms. The shard was down from
    /// 10 s to 20 s.
    fn gap_ms(writes: &[(u64, u64, bool)]) -> Option<f64> {
        gap(writes).map(Length::ms)
    }

    fn gap(writes: &[(u64, u64, bool)]) -> Option<Length> {
        let finished = |&(issued_ms, ended_ms, is_ok): &(u64, u64, bool)| Finished {
            issued_us: issued_ms * 1000,
            at_us: ended_ms * 1000,
            slot: 7,
            client: 0,
            error: (!is_ok).then_some(ClientError::Timeout),
            is_connect: false,
        };
        let writes: Vec<Finished> = writes.iter().map(finished).collect();
        let window = Window {
            slots: &[redrill_sim::checkers::slot_map::ALL_SLOTS],
            out_of_reach: &[],
            span: Span::new(10_000_000, 20_000_000),
        };
        longest_gap(&writes, window, 60_000_000)
    }

    #[test]
    fn a_gap_lasts_from_one_acknowledged_write_to_the_next() {
        let failed = (9_950, 12_000, false);
        let gap = gap_ms(&[(9_900, 9_901, true), failed, (20_100, 20_101, true)]);
        assert_eq!(gap, Some(10_200.0));
    }

    #[test]
    fn the_gap_of_the_next_outage_does_not_count() {
        let first = [
            (9_999, 10_000, true),
            (10_010, 15_000, false),
            (20_500, 20_501, true),
        ];
        let next = [
            (29_998, 29_999, true),
            (30_010, 49_000, false),
            (50_000, 50_001, true),
        ];
        assert_eq!(gap_ms(&[first, next].concat()), Some(10_501.0));
    }

    #[test]
    fn a_gap_does_not_contain_the_time_in_which_nobody_wanted_to_write() {
        let last = (5_000, 5_001, true);
        let slow = gap_ms(&[last, (15_000, 15_002, false), (20_100, 20_101, true)]);
        assert_eq!(slow, Some(5_101.0));
        assert_eq!(gap_ms(&[last, (50_000, 50_001, true)]), Some(1.0));
        assert_eq!(gap_ms(&[last]), None);
    }

    #[test]
    fn a_gap_is_a_lower_bound_if_nobody_tried_for_a_second_of_the_outage() {
        for (tried_ms, wanted) in [(15_000, (5_101.0, true)), (10_900, (10_101.0, false))] {
            let failed = (tried_ms, tried_ms + 2, false);
            let gap = gap(&[(5_000, 5_001, true), failed, (20_100, 20_101, true)]).unwrap();
            assert_eq!((gap.ms(), gap.is_lower_bound), wanted);
        }
    }
}
