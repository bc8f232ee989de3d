//! How a program sends one kind of command without faults: how often, and how much that varies.
//!
//! We assume no distribution. A timer, a job with bursts and random requests all have a mean rate, and a largest distance
//! from it.

use super::rhythm::{JITTER_US, exceeds};
use super::work::Series;

/// Fewer successes do not show how a kind varies, unless a timer sends them.
const LEAST_SUCCESSES: usize = 10;
const LEAST_TURNS_OF_TIMER: usize = 3;

/// The rate leaves out the first part of the baseline, in which a program warms up.
const WARM_UP_PARTS: u64 = 6;

/// A pause can exceed the longest one of the baseline by so many standard deviations, and still be chance. For random
/// requests, that happens once in 20,000 baselines.
const DEVIATIONS: f64 = 10.0;

#[derive(Clone, Copy, Debug)]
pub(super) struct Habit {
    /// From the start of the program to its first command.
    pub(super) starts_after_us: u64,
    /// `None` if it is too rare.
    pub(super) pauses: Option<Pauses>,
    /// `None` if it does not go on until the end.
    pub(super) lasting: Option<Lasting>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Pauses {
    pub(super) longest_us: u64,
    /// A longer one is not chance.
    pub(super) possible_us: u64,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Lasting {
    Repeats(Rate),
    /// A subscription, or a command that blocks until there is work.
    Waits,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Rate {
    pub(super) per_us: f64,
    /// The most by which the successes of any interval have differed from the mean: 1 for a timer, and a whole burst for a
    /// job that works in bursts.
    pub(super) swing: f64,
    /// The time for which we have watched it.
    pub(super) watched_us: u64,
}

impl Habit {
    /// The baseline lasted from `from_us` to `to_us`.
    pub(super) fn of(series: &Series<'_>, from_us: u64, to_us: u64) -> Self {
        let first_us = series.sent.first().map_or(from_us, |first| first.at_us);
        let steady_us = first_us.max(from_us + (to_us - from_us) / WARM_UP_PARTS);
        let waits = || series.open_at(to_us).next().map(|_| Lasting::Waits);
        let rate = Rate::of(series.since(steady_us), steady_us, to_us);
        let is_long_enough = |rate: &Rate| 3 * rate.watched_us >= to_us - from_us;
        Self {
            starts_after_us: first_us.saturating_sub(from_us),
            pauses: Pauses::of(&series.successes_us),
            lasting: rate
                .filter(is_long_enough)
                .map(Lasting::Repeats)
                .or_else(waits),
        }
    }
}

impl Pauses {
    fn of(successes_us: &[u64]) -> Option<Self> {
        let all_us: Vec<u64> = successes_us
            .windows(2)
            .map(|pair| pair[1] - pair[0])
            .collect();
        let longest_us = all_us.iter().copied().max()?;
        let is_timer = all_us
            .iter()
            .all(|pause_us| longest_us - pause_us <= longest_us / 20);
        let least = if is_timer {
            LEAST_TURNS_OF_TIMER
        } else {
            LEAST_SUCCESSES
        };
        let count = all_us.len() as f64;
        let mean_us = all_us.iter().sum::<u64>() as f64 / count;
        let squares: f64 = all_us
            .iter()
            .map(|pause_us| (*pause_us as f64 - mean_us).powi(2))
            .sum();
        (successes_us.len() >= least).then(|| Self {
            longest_us,
            possible_us: longest_us + (DEVIATIONS * (squares / count).sqrt()) as u64,
        })
    }
}

impl Rate {
    /// `None` if the successes are too rare, or end early.
    fn of(successes_us: &[u64], from_us: u64, to_us: u64) -> Option<Self> {
        let last_pause_us = to_us.saturating_sub(successes_us.last()? + JITTER_US);
        if exceeds(last_pause_us, Pauses::of(successes_us)?.longest_us) {
            return None;
        }
        let watched_us = to_us - from_us;
        let per_us = successes_us.len() as f64 / watched_us as f64;
        let (mut lowest, mut highest) = (0.0_f64, 0.0_f64);
        for (earlier, at_us) in successes_us.iter().enumerate() {
            let lead = earlier as f64 - per_us * (at_us - from_us) as f64;
            lowest = lowest.min(lead);
            highest = highest.max(lead + 1.0);
        }
        Some(Self {
            per_us,
            swing: highest - lowest,
            watched_us,
        })
    }
}
