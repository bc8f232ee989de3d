//! Compares programs with themselves in a run without faults: which kinds of command have stopped for good?
//!
//! The answers are written into the event log, so that a saved log is judged without the second run.

use std::collections::BTreeSet;

use super::rhythm::JITTER_US;
use super::series::{Keys, Kind, Sent, Series, Stop, Symptom, pauses_us};
use super::silences::{Habits, unusual_pauses};
use super::starts::missing_work;
use super::{Life, Patterns, Standing};
use crate::log::attempt::WithoutFaults;
use crate::log::trace::{Event, Trace};

/// A program may choose its commands at random. Whatever their rate, chance gives this many in one run and none in the
/// other less than once in 4,000 times.
pub(super) const SIGNIFICANT: usize = 10;

/// The same for the turns of a timer, which chance does not leave out.
const SIGNIFICANT_OF_TIMER: usize = 3;

/// Whether a run without faults can change the result. The exit code of a program comes first.
pub(crate) fn needs_comparison(trace: &Trace) -> bool {
    if !trace.header.clients.iter().any(|client| client.must_work) {
        return false;
    }
    let programs = standings(trace, &Patterns::learn(&trace.records));
    let has_suspect = |program: &Standing<'_>| {
        suspects(program).next().is_some() || program.early_failure().is_some()
    };
    (programs.iter().any(has_suspect) || unusual_pauses(trace).next().is_some())
        && !has_error(trace)
}

/// `calm` is the same run without faults. A program that fails there is no measure.
pub(crate) fn compare(trace: &mut Trace, calm: &Trace) {
    if has_error(calm) {
        return;
    }
    let patterns = Patterns::learn(&trace.records);
    let both = standings(trace, &patterns)
        .into_iter()
        .zip(standings(calm, &patterns));
    let programs: Vec<_> = both
        .map(|(disturbed, calm)| Program { disturbed, calm })
        .collect();
    let mut answers = Vec::new();
    let mut prevented = Vec::new();
    for program in &programs {
        for stop in suspects(&program.disturbed) {
            answers.push((stop.last.index, program.compare(stop, &programs)));
        }
        if let Some(failure) = program.disturbed.early_failure() {
            let since_us = program.disturbed.times.healed_us;
            let missing = missing_work(trace, calm, failure.attempt.client, since_us);
            prevented.push((failure.index, missing));
        }
    }
    for (index, missing) in prevented {
        if let Event::Attempt(attempt) = &mut trace.records[index].event {
            attempt.prevented = missing;
        }
    }
    for (index, answer) in answers {
        if let Event::Attempt(attempt) = &mut trace.records[index].event {
            attempt.without_faults = answer;
        }
    }
    let silences = Habits::of(trace).silences(&Habits::of(calm));
    trace.add_after_load(silences.into_iter().map(Event::Silence));
}

fn standings<'a>(trace: &'a Trace, patterns: &Patterns) -> Vec<Standing<'a>> {
    let clients = (0..).zip(&trace.header.clients);
    let programs = clients.filter(|(_, info)| info.must_work);
    programs
        .map(|(client, _)| Standing::at_end(trace, patterns, client))
        .collect()
}

pub(crate) fn has_error(trace: &Trace) -> bool {
    let mut events = trace.records.iter().map(|record| &record.event);
    events.any(|event| matches!(event, Event::ProgramEnded { error: Some(_), .. }))
}

fn suspects<'a>(program: &'a Standing<'a>) -> impl Iterator<Item = &'a Stop<'a>> {
    let has_fault = program.times.first_fault_us.is_some();
    let can_differ = |stop: &Stop<'_>| match program.life {
        Life::Runs => stop.symptom != Symptom::StillFails,
        Life::Ended(_) => stop.failure.is_some(),
        Life::Stops(_) | Life::Down => false,
    };
    program
        .stops
        .iter()
        .filter(move |stop| has_fault && can_differ(stop))
}

/// Whether the next command comes in the run without faults when the connects begin to fail in the other one.
fn is_due(calm: &Series<'_>, stop: &Stop<'_>) -> bool {
    let next = calm.served_since(stop.last.at_us + JITTER_US).first();
    next.is_some_and(|next| next.at_us.abs_diff(stop.since_us) <= JITTER_US)
}

/// Whether these commands come at nearly equal intervals, and often enough after this time.
fn timer_goes_on(calm: &Series<'_>, since_us: u64) -> bool {
    let all_us = long_pauses_us(&calm.served);
    let is_like_first = |pause_us: &u64| pause_us.abs_diff(all_us[0]) <= all_us[0] / 20;
    let later_turns = long_pauses_us(calm.served_since(since_us)).len() + 1;
    later_turns.min(all_us.len()) >= SIGNIFICANT_OF_TIMER && all_us.iter().all(is_like_first)
}

/// A job may send several commands in one turn.
fn long_pauses_us(commands: &[Sent<'_>]) -> Vec<u64> {
    pauses_us(commands)
        .filter(|pause_us| *pause_us > JITTER_US)
        .collect()
}

/// One program in both runs.
struct Program<'a> {
    disturbed: Standing<'a>,
    calm: Standing<'a>,
}

impl<'a> Program<'a> {
    /// `None` if the program has no such commands without faults, or ends by itself in both runs.
    fn compare(&self, stop: &Stop<'a>, all: &[Self]) -> Option<WithoutFaults> {
        if self.disturbed.life != Life::Runs && self.calm.life != Life::Runs {
            return None;
        }
        let own = self.disturbed.series.by_kind.get(&stop.kind)?;
        let calm = self.calm.series.by_kind.get(&stop.kind)?;
        let since_us = stop.since_us.max(self.disturbed.times.healed_us);
        let missing = calm.served_since(since_us).len();
        let has_more_to_do = missing > 0 || calm.served.len() > own.served.len();
        let is_held_up = match stop.symptom {
            Symptom::StillFails | Symptom::Stranded => true,
            Symptom::Unreachable => is_due(calm, stop),
            Symptom::Silent => false,
        };
        let is_still_unread = calm.is_unread() && !calm.has_unsubscribed(self.calm.times.now_us);
        let goes_on = missing >= SIGNIFICANT
            || timer_goes_on(calm, since_us)
            || calm.waits
            || is_held_up && (has_more_to_do || is_still_unread);
        let is_replaced = self.has_changed_keys(stop, own, calm)
            || all.iter().any(|other| other.has_taken_over(stop, since_us));
        Some(if is_replaced {
            WithoutFaults::Replaced
        } else if goes_on {
            WithoutFaults::GoesOn
        } else if missing > 0 {
            WithoutFaults::TooRare
        } else {
            WithoutFaults::Ends
        })
    }

    /// Whether it has given up its keys for new ones, as a shop does that begins another cart.
    fn has_changed_keys(&self, stop: &Stop<'a>, own: &Series<'a>, calm: &Series<'a>) -> bool {
        let keys = |standing: &Standing<'a>, since_us| -> BTreeSet<&str> {
            let all = standing.series.by_kind.iter();
            let same = all.filter(|(kind, _)| kind.command == stop.kind.command);
            same.flat_map(|(_, series)| series.keys_since(since_us))
                .collect()
        };
        let mut old_keys = own.keys_since(0);
        old_keys.extend(stop.last.attempt.key.as_deref());
        calm.keys_since(0).is_subset(&old_keys)
            && !keys(&self.disturbed, self.disturbed.times.healed_us)
                .is_subset(&keys(&self.calm, 0))
    }

    /// Whether only the faults have made it send such commands, as a standby does that becomes the leader.
    /// The keys of a new leader may have its name, and so another shard and pattern.
    fn has_taken_over(&self, stop: &Stop<'a>, since_us: u64) -> bool {
        let sends =
            |series: &Series<'_>| series.waits || !series.served_since(since_us + 1).is_empty();
        let word = stop.last.attempt.key_word();
        let is_similar = |kind: &Kind<'a>, series: &Series<'_>| match kind.keys {
            Keys::OfShard(_) => false,
            Keys::WithWord(other) => Some(other) == word,
            // A rare pattern can be missing from the other run by chance.
            Keys::Like(pattern) => {
                pattern.first_word() == word.unwrap_or_default()
                    && series.served_since(since_us).len() >= SIGNIFICANT
            }
        };
        self.disturbed.series.by_kind.iter().any(|(kind, series)| {
            kind.command == stop.kind.command
                && (*kind == stop.kind || is_similar(kind, series))
                && sends(series)
                && !self.calm.series.by_kind.get(kind).is_some_and(sends)
        })
    }
}
