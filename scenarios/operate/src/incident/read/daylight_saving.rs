//! Takes daylight saving time out of the logs, so that the difference of two times is a length.
//!
//! Most servers log local time without a zone. So we ask the calendar when any zone changes its clocks, and the logs whether
//! theirs did. In autumn, a time that goes back proves it. In spring, we see only an hour without a line, which servers in
//! UTC can have too. We leave that hour out, because each length is a lower bound, and the result says so.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::{Date, Weekday};

use super::line_prefixes::Precision;
use super::{Line, Stream, dates};

pub(super) const HOUR_MS: i64 = 3_600_000;

/// A clock that is corrected goes back by less.
const CORRECTION_MS: i64 = 60_000;

/// The day on which some zones change their clocks: the first such weekday from a date on.
struct Rule {
    weekday: Weekday,
    from_day: i8,
    month: i8,
    /// The hours that one of these zones skips or repeats.
    hours: &'static [i64],
}

const SPRING: [Rule; 7] = [
    // North America
    Rule::new(Weekday::Sunday, 8, 3, &[0, 2]),
    // Israel
    Rule::new(Weekday::Friday, 23, 3, &[2]),
    // Europe
    Rule::new(Weekday::Sunday, 25, 3, &[0, 1, 2, 3]),
    // Egypt
    Rule::new(Weekday::Friday, 24, 4, &[0]),
    // Chile
    Rule::new(Weekday::Sunday, 2, 9, &[0]),
    // New Zealand
    Rule::new(Weekday::Sunday, 24, 9, &[2]),
    // Australia
    Rule::new(Weekday::Sunday, 1, 10, &[2]),
];

const AUTUMN: [Rule; 5] = [
    // Chile
    Rule::new(Weekday::Saturday, 1, 4, &[23]),
    // Australia and New Zealand
    Rule::new(Weekday::Sunday, 1, 4, &[2]),
    // Egypt
    Rule::new(Weekday::Thursday, 25, 10, &[23]),
    // Europe and Israel
    Rule::new(Weekday::Sunday, 25, 10, &[0, 1, 2, 3]),
    // North America
    Rule::new(Weekday::Sunday, 1, 11, &[0, 1]),
];

impl Rule {
    const fn new(weekday: Weekday, from_day: i8, month: i8, hours: &'static [i64]) -> Self {
        Self {
            weekday,
            from_day,
            month,
            hours,
        }
    }

    /// The starts of its hours in a year.
    fn hours_ms(&self, year: i16) -> impl Iterator<Item = i64> {
        let week = (self.from_day..self.from_day + 7)
            .filter_map(move |day| Date::new(year, self.month, day).ok());
        week.filter(|date| date.weekday() == self.weekday)
            .map(dates::midnight_ms)
            .flat_map(|day_ms| self.hours.iter().map(move |hour| day_ms + hour * HOUR_MS))
    }
}

/// An hour that the clocks have skipped or repeated.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Change {
    /// Its start in local time.
    pub(crate) hour_ms: i64,
    pub(crate) is_skipped: bool,
}

/// In the order of time.
#[derive(Debug, Default)]
pub(crate) struct ClockChanges(Vec<Change>);

impl Change {
    /// What the clocks show at a time that lacks this change.
    const fn local_ms(self, at_ms: i64) -> i64 {
        if self.is_skipped && at_ms >= self.hour_ms {
            at_ms + HOUR_MS
        } else if !self.is_skipped && at_ms >= self.hour_ms + HOUR_MS {
            at_ms - HOUR_MS
        } else {
            at_ms
        }
    }
}

impl ClockChanges {
    /// Gives all lines the time of a clock that never changes. The lines of each file are in the order in which they were
    /// written. `hours_ms` has the start of each hour with a line, also with one that the streams have not kept.
    pub(super) fn remove(streams: &mut [Stream], hours_ms: &BTreeSet<i64>) -> Self {
        let years: BTreeSet<i16> = hours_ms.iter().map(|ms| dates::year(*ms)).collect();
        let mut changes = Vec::new();
        for year in years {
            // The servers have one zone, and that skips one hour a year.
            let candidates = SPRING.iter().flat_map(|rule| rule.hours_ms(year));
            let skipped = skipped_hour(candidates, streams, hours_ms);
            changes.extend(skipped.map(|hour_ms| Change {
                hour_ms,
                is_skipped: true,
            }));
            let repeated = AUTUMN.iter().filter_map(|rule| {
                let mut hours = rule.hours_ms(year).filter(|ms| hours_ms.contains(ms));
                hours.find(|hour_ms| !proved_times(streams, *hour_ms).is_empty())
            });
            changes.extend(repeated.map(|hour_ms| Change {
                hour_ms,
                is_skipped: false,
            }));
        }
        changes.sort_unstable_by_key(|change| change.hour_ms);
        // Each one moves only later lines, so the earlier ones still have their local time.
        for change in changes.iter().rev() {
            if change.is_skipped {
                remove_hour(streams, change.hour_ms);
            } else {
                repeat_hour(streams, change.hour_ms);
            }
        }
        Self(changes)
    }

    /// The time as the servers have logged it.
    pub(crate) fn local_ms(&self, at_ms: i64) -> i64 {
        let changes = self.0.iter();
        changes.fold(at_ms, |at_ms, change| change.local_ms(at_ms))
    }

    /// Reads the time of `--at`, like [`dates::given`]. Close to a change, we take the reading that is nearer to `near_ms`.
    pub(crate) fn given(&self, text: &str, near_ms: i64) -> Option<i64> {
        let given_ms = dates::given(text, self.local_ms(near_ms))?;
        let guess_ms = given_ms - (self.local_ms(near_ms) - near_ms);
        let readings = [guess_ms, guess_ms - HOUR_MS, guess_ms + HOUR_MS].into_iter();
        let nearest = readings
            .filter(|at_ms| self.local_ms(*at_ms) == given_ms)
            .min_by_key(|at_ms| (at_ms - near_ms).abs());
        Some(nearest.unwrap_or(guess_ms))
    }

    /// The first change between two times.
    pub(crate) fn between(&self, mut from_ms: i64, mut to_ms: i64) -> Option<Change> {
        for change in &self.0 {
            let length_ms = to_ms - from_ms;
            from_ms = change.local_ms(from_ms);
            to_ms = change.local_ms(to_ms);
            if to_ms - from_ms != length_ms {
                return Some(*change);
            }
        }
        None
    }
}

/// Of the hours without a line, the one with the nearest lines on both sides.
fn skipped_hour(
    candidates_ms: impl Iterator<Item = i64>,
    streams: &[Stream],
    hours_ms: &BTreeSet<i64>,
) -> Option<i64> {
    let silence_ms = |hour_ms: i64| {
        hours_ms.range(..hour_ms).next()?;
        hours_ms.range(hour_ms..).next()?;
        let lines = streams.iter().flat_map(|stream| &stream.lines);
        let times = lines.map(|line| line.at_ms);
        let last_ms = times.clone().filter(|ms| *ms < hour_ms).max()?;
        Some(times.filter(|ms| *ms >= hour_ms + HOUR_MS).min()? - last_ms)
    };
    let silences = candidates_ms
        .filter(|hour_ms| !hours_ms.contains(hour_ms))
        .filter_map(|hour_ms| Some((silence_ms(hour_ms)?, hour_ms)));
    silences.min().map(|(_, hour_ms)| hour_ms)
}

fn remove_hour(streams: &mut [Stream], hour_ms: i64) {
    let lines = streams.iter_mut().flat_map(|stream| &mut stream.lines);
    for line in lines.filter(|line| line.at_ms >= hour_ms + HOUR_MS) {
        line.at_ms -= HOUR_MS;
    }
}

/// A quiet log does not show in which of the two hours it wrote a line. Nodes log the same events, so we take the one that
/// is nearer to a line of a log that does.
fn repeat_hour(streams: &mut [Stream], hour_ms: i64) {
    let proved = proved_times(streams, hour_ms);
    let known_ms: BTreeSet<i64> = proved.values().copied().collect();
    let distance_ms = |at_ms: &i64| {
        let before = known_ms.range(..at_ms).next_back();
        let beside = before.into_iter().chain(known_ms.range(at_ms..).next());
        beside.map(|ms| (ms - at_ms).abs()).min()
    };
    for (stream, lines) in streams.iter_mut().map(|log| &mut log.lines).enumerate() {
        for (index, line) in lines.iter_mut().enumerate() {
            if line.at_ms >= hour_ms + HOUR_MS {
                line.at_ms += HOUR_MS;
            } else if let Some(at_ms) = proved.get(&Place { stream, index }) {
                line.at_ms = *at_ms;
            } else if line.at_ms >= hour_ms {
                line.at_ms = std::cmp::min_by_key(line.at_ms, line.at_ms + HOUR_MS, distance_ms);
            }
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    stream: usize,
    index: usize,
}

/// Where the time goes back within this hour, the earlier lines of that process are from the first hour, and the later ones
/// from the second. Returns their times without the change.
fn proved_times(streams: &[Stream], hour_ms: i64) -> BTreeMap<Place, i64> {
    let mut proved = BTreeMap::new();
    for (stream, log) in streams.iter().enumerate() {
        let in_hour = log.lines.iter().enumerate().filter(|(_, line)| {
            line.precision != Precision::NoZone
                && (hour_ms..hour_ms + HOUR_MS).contains(&line.at_ms)
        });
        let (indexes, lines): (Vec<usize>, Vec<&Line>) = in_hour.unzip();
        let mut stepped = BTreeSet::new();
        for step in 1..lines.len() {
            let (before, after) = (lines[step - 1], lines[step]);
            if !goes_back(before, after) || !stepped.insert(before.pid) {
                continue;
            }
            // A collector can deliver lines again.
            let is_same = |line: &&Line| (line.at_ms, line.text) == (after.at_ms, after.text);
            if lines[..step].iter().any(is_same) {
                continue;
            }
            for (number, line) in lines.iter().enumerate() {
                let index = indexes[number];
                if number < step && line.pid == before.pid {
                    proved.insert(Place { stream, index }, line.at_ms);
                } else if number >= step && line.pid == after.pid {
                    proved.insert(Place { stream, index }, line.at_ms + HOUR_MS);
                }
            }
        }
    }
    proved
}

/// A file can have several logs one after another. So between two processes, the step must be nearer to an hour than to 0.
fn goes_back(before: &Line, after: &Line) -> bool {
    let least_ms = if before.pid == after.pid {
        CORRECTION_MS
    } else {
        HOUR_MS / 2
    };
    before.file == after.file && before.at_ms - after.at_ms > least_ms
}
