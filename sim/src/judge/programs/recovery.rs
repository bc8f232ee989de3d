//! Whether a kind of command is back at its usual rate.
//!
//! The director asks again and again until all are, so an answer has two thresholds: one to stop waiting, and a stricter
//! one to fail the run when the time is up.

use super::habit::Rate;
use super::work::Series;

/// A kind with this share of its usual rate has recovered. Below the second one, it is clearly slower.
const RECOVERED: f64 = 0.8;
const SLOWER: f64 = 0.75;

/// In the time for so many swings, chance cannot make half of the rate look like all of it.
const SWINGS_TO_WATCH: f64 = 8.0;

/// Chance cannot explain that so many swings are missing.
const SWINGS_TO_PROVE: f64 = 2.0;

const SHORTEST_WINDOW_US: u64 = 2_000_000;

/// If there is time for it. A shorter one can miss the pauses of a program that works in fits.
const USUAL_WINDOW_US: u64 = 10_000_000;

/// The times of a run, µs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Times {
    /// When the programs started.
    pub(super) began_us: u64,
    pub(super) first_fault_us: Option<u64>,
    /// When a fault last began or ended, or a replica took over.
    pub(super) disturbed_us: u64,
    pub(super) now_us: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Recovery {
    Recovered,
    /// Nothing speaks against it, but more time would say more.
    Probable,
    Undecided,
    Missing,
}

/// The successes of a kind in the time before now.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    pub(super) length_us: u64,
    pub(super) successes: usize,
    has_resumed: bool,
    /// The length that decides.
    needed_us: u64,
}

impl Window {
    /// We watch no kind for longer than `patience_us`, however rare it is.
    pub(super) fn of(series: &Series<'_>, rate: Rate, times: Times, patience_us: u64) -> Self {
        let for_swings_us = (SWINGS_TO_WATCH * rate.swing / rate.per_us) as u64;
        let resumed_us = series.since(times.disturbed_us).first().copied();
        let earliest_us = times
            .now_us
            .saturating_sub(for_swings_us.max(USUAL_WINDOW_US));
        let from_us =
            resumed_us.map_or(times.disturbed_us, |resumed_us| resumed_us.max(earliest_us));
        Self {
            length_us: times.now_us - from_us,
            successes: series.since(from_us).len(),
            has_resumed: resumed_us.is_some(),
            needed_us: for_swings_us.max(SHORTEST_WINDOW_US).min(patience_us),
        }
    }

    fn expected(self, rate: Rate) -> f64 {
        rate.per_us * self.length_us as f64
    }

    pub(super) fn recovery(self, rate: Rate) -> Recovery {
        let (successes, expected) = (self.successes as f64, self.expected(rate));
        let missing = expected - successes;
        // The baseline knows its rate only roughly, and that error grows with the window.
        let swing = rate.swing
            * (self.length_us as f64 / rate.watched_us as f64)
                .max(1.0)
                .sqrt();
        if successes < SLOWER * expected && missing > SWINGS_TO_PROVE * swing {
            Recovery::Missing
        } else if !self.has_resumed {
            Recovery::Undecided
        } else if self.length_us >= self.needed_us && successes >= RECOVERED * expected {
            Recovery::Recovered
        } else if successes >= SLOWER * expected || missing <= rate.swing {
            Recovery::Probable
        } else {
            Recovery::Undecided
        }
    }
}
