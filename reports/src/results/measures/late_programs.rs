//! Programs of users that recover much later than the cluster.
//!
//! A client library can wait for a sleeping master, or sleep between its retries. No operation fails then, and the clients of the
//! workload end the write gap of the shard. So we look at each program alone.

use redrill_sim::log::attempt::Attempt;
use redrill_sim::log::attempt::Silence;
use redrill_sim::trace::{ClientNumber, Event, Outcome, Record};

use super::{meanwhile, own_figures};
use crate::history::{History, Length, Outage, Span, Window};
use crate::results::facts::{Aside, Late, Meanwhile, Trouble};

/// A program is late if it has no success for this long after the slots are served again, µs.
const LATE_US: u64 = 3_000_000;

/// A shorter time without an attempt is part of a pause, µs.
const IDLE_US: u64 = 1_000_000;

/// Without attempts in the log, it is only expected to continue if it had this many successes in the same time before the outage.
const BUSY: usize = 3;

pub(super) fn find(history: &History<'_>) -> Vec<Aside> {
    let History { model, times, .. } = history;
    let records = &history.trace.records;
    // Shards that only stop because of another one have a shorter outage, so that other one is named.
    let mut outages = Vec::from_iter(history.outages.iter().filter(|it| it.next.is_some()));
    outages.sort_by_key(|it| std::cmp::Reverse(it.span.length_us()));
    let mut found = Vec::new();
    let clients = (0..).zip(&model.header().clients);
    for (client, _) in clients.filter(|(_, info)| info.is_program) {
        found.extend(held_while_served(history, client));
        let successes = successes(records, client);
        let end_us = times.load_end_us().min(ended_us(records, client));
        let attempts = attempts(records, client);
        let mut named: Vec<(u64, u64)> = Vec::new();
        for outage in &outages {
            let is_named = named
                .iter()
                .any(|it| it.0 <= outage.span.to_us && outage.span.from_us <= it.1);
            if is_named {
                continue;
            }
            let has_attempts = !attempts.is_empty();
            let pause = pause(&successes, history.window(outage), end_us, has_attempts);
            let pause = pause.and_then(|pause| {
                let mut holds = history.clients.holds.iter();
                if holds.any(|hold| hold.client == client && hold.from_us == pause.0) {
                    return Some(pause);
                }
                while_trying(pause, &attempts, history.window(outage), pause.1 == end_us)
            });
            let Some(pause) = pause else {
                continue;
            };
            named.push(pause);
            let span = Span::new(pause.0, pause.1);
            let late = late(history, client, &attempts, outage, span, end_us);
            let trouble = Trouble::LateProgram(late);
            found.push(Aside { span, trouble });
        }
    }
    found
}

fn late(
    history: &History<'_>,
    client: ClientNumber,
    attempts: &[(u64, &Attempt)],
    outage: &Outage,
    pause: Span,
    end_us: u64,
) -> Late {
    let has = |slot| outage.slots.iter().any(|slots| slots.contains(slot));
    let mut own = attempts.to_vec();
    own.retain(|(_, attempt)| attempt.slot.is_none_or(has));
    let is_write = attempts.is_empty() || own.iter().any(|(_, attempt)| attempt.write.is_some());
    let length = Length {
        us: pause.length_us(),
        is_lower_bound: pause.to_us == end_us,
    };
    // Once the drill has undone its faults, a dead master answers again. But a moment before that shows nothing.
    let whole = Span::new(outage.span.to_us, pause.to_us);
    let faulty = whole.until(history.times.horizon_us(whole.from_us));
    let meanwhile = if history.window(outage).out_of_reach.contains(&client) {
        Meanwhile::IsCutOff
    } else if faulty.length_us() < IDLE_US {
        meanwhile::of(history, &own, whole)
    } else {
        meanwhile::of(history, &own, faulty)
    };
    Late {
        standstill: own_figures::standstill(history.trace, client, is_write, length),
        shard: outage.shard,
        outage_us: outage.span.length_us(),
        meanwhile,
    }
}

/// The longest wait for a node that no outage explains, such as that for a dead replica.
fn held_while_served(history: &History<'_>, client: ClientNumber) -> Option<Aside> {
    let span = |hold: &Silence| Span::new(hold.from_us, hold.to_us);
    let holds = history.clients.holds.iter().filter(|hold| {
        let mut outages = history.notable_outages();
        hold.client == client && !outages.any(|outage| outage.span.overlaps(span(hold)))
    });
    let hold = holds.max_by_key(|hold| span(hold).length_us())?;
    Some(Aside {
        span: span(hold),
        trouble: Trouble::HeldProgram {
            client,
            node: history.awaited_node(hold)?,
        },
    })
}

/// A program that has ended is not late, and neither is one that a step has held up.
fn ended_us(records: &[Record], program: ClientNumber) -> u64 {
    let is_end = |it: &&Record| matches!(it.event, Event::ProgramEnded { client, .. } | Event::ProgramChanged { client, .. } if client == program);
    records.iter().find(is_end).map_or(u64::MAX, |it| it.at_us)
}

fn attempts(records: &[Record], client: ClientNumber) -> Vec<(u64, &Attempt)> {
    let all = records.iter().filter_map(|record| {
        let Event::Attempt(attempt) = &record.event else {
            return None;
        };
        Some((record.at_us, &**attempt))
    });
    all.filter(|it| it.1.client == client).collect()
}

/// A pause without the time at its beginning in which the program wanted nothing. An older log has no attempts.
/// `is_open` says that no success has ended the pause.
fn while_trying(
    (from_us, to_us): (u64, u64),
    attempts: &[(u64, &Attempt)],
    outage: Window<'_>,
    is_open: bool,
) -> Option<(u64, u64)> {
    let is_held_up = |(sent_us, it): &&(u64, &Attempt)| {
        let is_slow = it
            .ended_us
            .is_none_or(|it| it > sent_us.saturating_add(IDLE_US));
        let is_of_outage = it
            .slot
            .is_some_and(|slot| outage.slots.iter().any(|it| it.contains(slot)));
        let is_over = it.ended_us.is_some_and(|it| it <= from_us);
        !is_over
            && *sent_us < to_us
            && (it.has_failed() || !it.may_block && (is_slow || is_of_outage))
    };
    let tried_us = match attempts.is_empty() {
        true => from_us,
        false => attempts.iter().find(is_held_up)?.0,
    };
    // It has not used these slots again, and has left nothing undone.
    let is_after = |(_, attempt): &(u64, &Attempt)| {
        attempt
            .ended_us
            .is_none_or(|ended_us| ended_us > outage.span.to_us + LATE_US)
    };
    if is_open && !attempts.is_empty() && !attempts.iter().filter(is_held_up).any(is_after) {
        return None;
    }
    let from_us = if tried_us > from_us.saturating_add(IDLE_US) {
        tried_us
    } else {
        from_us
    };
    (to_us >= from_us.saturating_add(LATE_US)).then_some((from_us, to_us))
}

/// The times and slots of the operations of a client that succeeded.
fn successes(records: &[Record], client: ClientNumber) -> Vec<(u64, u16)> {
    let success = |record: &Record| {
        let Event::Operation(it) = &record.event else {
            return None;
        };
        (it.client == client && it.outcome == Outcome::Ok).then_some((record.at_us, it.slot))
    };
    records.iter().filter_map(success).collect()
}

/// The time around the end of an outage in which a program had no success with its slots, if it is late.
fn pause(
    successes: &[(u64, u16)],
    outage: Window<'_>,
    end_us: u64,
    has_attempts: bool,
) -> Option<(u64, u64)> {
    let of_slots = |it: &&(u64, u16)| outage.slots.iter().any(|slots| slots.contains(it.1));
    let index_of = |at_us: u64| successes.partition_point(|it| it.0 < at_us);
    let (first, served) = (
        index_of(outage.span.from_us.saturating_sub(LATE_US)),
        index_of(outage.span.to_us),
    );
    let mut before = successes[..served].iter().filter(of_slots);
    if !has_attempts {
        successes[first..served]
            .iter()
            .filter(of_slots)
            .nth(BUSY - 1)?;
    }
    let after = successes[served..].iter().find(of_slots);
    let pause = (
        before.next_back()?.0,
        after.map_or(end_us, |it| it.0.min(end_us)),
    );
    (pause.1 >= outage.span.to_us + LATE_US).then_some(pause)
}

#[cfg(test)]
mod tests {
    use redrill_node::SlotRange;

    use super::*;

    /// The slots 0 to 9 are not served from 10 s to 17 s, and the load ends at 60 s.
    fn pause_s(successes: &[(u64, u16)]) -> Option<(u64, u64)> {
        const S: u64 = 1_000_000;
        let outage = Window {
            slots: &[SlotRange { first: 0, last: 9 }],
            out_of_reach: &[],
            span: crate::history::Span::new(10 * S, 17 * S),
        };
        let successes = Vec::from_iter(successes.iter().map(|it| (it.0 * S, it.1)));
        let has_attempts = false;
        pause(&successes, outage, 60 * S, has_attempts)
            .map(|(from_us, to_us)| (from_us / S, to_us / S))
    }

    #[test]
    fn a_busy_program_is_late_until_it_succeeds_with_the_slots_of_the_outage() {
        let then = |later: &[(u64, u16)]| pause_s(&[&[(8, 1), (9, 2), (9, 3)], later].concat());
        assert_eq!(then(&[(18, 1)]), None);
        assert_eq!(then(&[(18, 500), (40, 1)]), Some((9, 40)));
        assert_eq!(then(&[]), Some((9, 60)));
    }

    #[test]
    fn a_program_that_hardly_used_the_slots_is_not_expected_to_continue() {
        assert_eq!(pause_s(&[(1, 1), (2, 1), (9, 1), (9, 500), (40, 1)]), None);
    }
}
