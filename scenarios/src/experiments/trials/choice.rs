//! Chooses the values to run: a coarse grid first, and then the middle of each pair of neighbours whose results differ.
//!
//! We bisect the results of all scouts together, not those of each seed. A setting or a rate of loss changes all that follows,
//! so one seed can fail with 5000, pass with 5100 and fail with 5200. Bisecting that would mostly find the middle of the slope,
//! and say little about its foot, where "never" ends.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use redrill_reports::search::Trial;

use super::{Bench, Halt, Key, Scale};

/// The values of the first grid, with both ends.
const COARSE: usize = 9;

/// Single scouts also try so many values of their own, to find a range that lies between two values of the grid.
const PEEKS: usize = 60;
const PEEKS_PER_SCOUT: usize = 3;

/// Bisection ends at this number of values, also if chance keeps making neighbours differ.
const MOST_VALUES: usize = 48;

/// The other seeds can move the end of a clear range inwards. So values run at these distances from it.
const GUARDS: [usize; 6] = [1, 2, 4, 8, 16, 32];

/// What the scouts did with a value. Bisection looks for the places where this changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::experiments) enum Level {
    NoneFail,
    FewFail,
    MostFail,
    AllFail,
    Undecided,
}

type Judge<'a> = &'a dyn Fn(&[Trial]) -> Level;

impl Level {
    const fn is_clear(self) -> bool {
        matches!(self, Self::NoneFail | Self::AllFail)
    }
}

impl Bench<'_> {
    /// Indexes into the scale with which a search begins, if nothing is known about it.
    pub(in crate::experiments) fn survey(
        &mut self,
        line: usize,
        scale: &Scale,
        judge: Judge<'_>,
    ) -> Result<BTreeSet<usize>, Halt> {
        let mut chosen: BTreeSet<usize> = (0..COARSE)
            .map(|step| step * scale.last() / (COARSE - 1))
            .collect();
        let grid = self.levels(line, scale, &chosen, judge)?;
        let count = PEEKS.min(self.scouts().count() * PEEKS_PER_SCOUT);
        let indexes = (0..count).map(|peek| (2 * peek + 1) * scale.last() / (2 * count));
        let keys = indexes
            .clone()
            .zip(self.scouts().cycle())
            .map(|(index, seed)| Key {
                line,
                value: scale.text(index),
                seed,
            });
        let peeks = self.trials(&keys.collect::<Vec<_>>())?;
        for pair in grid.windows(2) {
            let [(low, level), (high, other)] = [pair[0], pair[1]];
            let between = indexes
                .clone()
                .zip(&peeks)
                .filter(|(index, _)| (low..high).contains(index));
            let surprises: Vec<usize> = between
                .filter(|(_, trial)| judge(std::slice::from_ref(trial)) != level)
                .map(|(index, _)| index)
                .collect();
            if level == other && level.is_clear() {
                chosen.extend(surprises.get(surprises.len() / 2));
            }
        }
        Ok(chosen)
    }

    /// Adds indexes until neighbours with different results are next to each other on the scale.
    pub(in crate::experiments) fn refine(
        &mut self,
        line: usize,
        scale: &Scale,
        mut chosen: BTreeSet<usize>,
        judge: Judge<'_>,
    ) -> Result<BTreeSet<usize>, Halt> {
        loop {
            let levels = self.levels(line, scale, &chosen, judge)?;
            let differing = levels.windows(2).filter(|pair| pair[0].1 != pair[1].1);
            let mut gaps: Vec<[usize; 2]> = differing.map(|pair| [pair[0].0, pair[1].0]).collect();
            gaps.retain(|[low, high]| high - low > 1);
            gaps.sort_by_key(|[low, high]| Reverse(high - low));
            gaps.truncate(MOST_VALUES.saturating_sub(chosen.len()));
            if gaps.is_empty() {
                if self.scouts() != self.seeds.all {
                    chosen.extend(guards(&levels));
                }
                return Ok(chosen);
            }
            chosen.extend(gaps.iter().map(|[low, high]| low.midpoint(*high)));
        }
    }

    fn levels(
        &mut self,
        line: usize,
        scale: &Scale,
        chosen: &BTreeSet<usize>,
        judge: Judge<'_>,
    ) -> Result<Vec<(usize, Level)>, Halt> {
        let values: Vec<String> = chosen.iter().map(|index| scale.text(*index)).collect();
        let runs = self.scouted(line, &values)?;
        Ok(chosen
            .iter()
            .copied()
            .zip(runs.iter().map(|runs| judge(runs)))
            .collect())
    }
}

/// Indexes near the inner ends of the clear ranges, unless one at about this distance has run.
fn guards(levels: &[(usize, Level)]) -> Vec<usize> {
    let outer = [levels[0].0, levels[levels.len() - 1].0];
    let ranges = levels.chunk_by(|one, next| one.1 == next.1);
    let mut guards = Vec::new();
    for range in ranges.filter(|range| range[0].1.is_clear()) {
        let (first, last) = (range[0].0, range[range.len() - 1].0);
        for distance in GUARDS
            .into_iter()
            .filter(|distance| *distance < last - first)
        {
            let inwards = [(first, first + distance), (last, last - distance)].into_iter();
            let is_new = |index: &usize| {
                range
                    .iter()
                    .all(|(other, _)| other.abs_diff(*index) > distance / 3)
            };
            guards.extend(
                inwards
                    .filter(|(end, _)| !outer.contains(end))
                    .map(|(_, index)| index)
                    .filter(is_new),
            );
        }
    }
    guards
}

#[cfg(test)]
mod tests {
    use std::ops::Range;
    use std::sync::atomic::AtomicBool;

    use proptest::prelude::*;
    use redrill_reports::summary::DrillOutcome;

    use super::super::{Seeds, Watch};
    use super::*;
    use crate::run::shard::Shard;

    /// The values from 0 to 400 that run, if the runs with `harmful` ones fail.
    fn chosen(harmful: &Range<usize>) -> BTreeSet<usize> {
        let seeds = Seeds {
            all: 0..20,
            shard: Shard::WHOLE,
            jobs: 1,
        };
        let watch = Watch {
            folder: None,
            stop: &AtomicBool::new(false),
            each: &|| (),
        };
        let run = |key: &Key| {
            let fails = harmful.contains(&key.value.parse().unwrap());
            Ok(Trial::new(
                key.seed,
                DrillOutcome::of_comparison(fails, true),
                None,
            ))
        };
        let judge = |runs: &[Trial]| {
            if runs[0].outcome == DrillOutcome::Pass {
                Level::NoneFail
            } else {
                Level::AllFail
            }
        };
        let mut bench = Bench::open(String::new(), &seeds, watch, &run).unwrap();
        let scale = Scale::new([0.0, 400.0], "", 0.0, true);
        let first = bench.survey(0, &scale, &judge).unwrap();
        bench.refine(0, &scale, first, &judge).unwrap()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(40))]
        #[test]
        fn both_ends_of_a_range_are_found_exactly_if_it_has_a_fiftieth_of_the_scale(start in 1..300_usize, width in 8..100_usize) {
            let chosen = chosen(&(start..start + width));
            for index in [start - 1, start, start + width - 1, start + width] {
                prop_assert!(chosen.contains(&index), "{index} is not in {chosen:?}");
            }
            prop_assert!(chosen.len() < 24);
        }
    }
}
