//! Work that a fault has kept from ever beginning.
//!
//! A thread that dies at its first connect leaves no command in the log, so no series of it can stop. Only the run without
//! faults shows what is missing. That run doubles the time, so we make it only if a fault came before the program's first work.

use std::collections::{BTreeMap, BTreeSet};

use super::comparison::SIGNIFICANT;
use super::{Pattern, Patterns};
use crate::log::attempt::{End, Purpose};
use crate::log::trace::{ClientNumber, Event, Phase, Record, Trace};

/// The commands of one kind from one program.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Work<'a> {
    program: ClientNumber,
    command: &'a str,
    pattern: Pattern<'a>,
}

#[derive(Default)]
struct Progress {
    /// Whether its series can tell if it has stopped. A single command has no rhythm, unless it waits.
    has_begun: bool,
    late_successes: usize,
}

/// A kind of command, such as `SADD orders`, that the program has sent once at most, but keeps sending after `since_us` in the
/// `calm` run. It is not missing if other keys or another program have taken its place.
pub(super) fn missing_work(
    trace: &Trace,
    calm: &Trace,
    program: ClientNumber,
    since_us: u64,
) -> Option<Box<str>> {
    let patterns = Patterns::learn(&calm.records);
    let [sent, usual] = [trace, calm].map(|run| all_work(run, &patterns, since_us));
    let new = sent.keys().filter(|work| !usual.contains_key(work));
    let replaced: BTreeSet<&str> = new.map(|work| work.command).collect();
    let (missing, _) = usual.iter().find(|(work, progress)| {
        work.program == program
            && progress.late_successes >= SIGNIFICANT
            && !sent.get(work).is_some_and(|own| own.has_begun)
            && !replaced.contains(work.command)
    })?;
    Some(
        format!("{} {}", missing.command, missing.pattern)
            .trim_end()
            .into(),
    )
}

/// A command is late from `since_us` on.
fn all_work<'a>(
    trace: &'a Trace,
    patterns: &Patterns,
    since_us: u64,
) -> BTreeMap<Work<'a>, Progress> {
    let mut all = BTreeMap::<Work<'a>, Progress>::new();
    let records = trace.records.iter();
    for Record { at_us, event } in records.take_while(|record| !record.event.begins(Phase::Audit)) {
        if let Event::Attempt(attempt) = event
            && attempt.purpose == Purpose::Work
        {
            let work = Work {
                program: attempt.client,
                command: &attempt.command,
                pattern: patterns.of(attempt),
            };
            let is_repeated = all.contains_key(&work);
            let is_late = *at_us >= since_us;
            let progress = all.entry(work).or_default();
            progress.has_begun |= is_repeated || is_late || attempt.may_block;
            progress.late_successes += usize::from(is_late && attempt.end == End::Succeeded);
        }
    }
    all
}
