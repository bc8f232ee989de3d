//! The round values between two ends, among which a search chooses.

use crate::drill::grid::number_text;

/// A range has at least about so many steps, and near 0 no finer ones than a 500th of it.
const FEWEST_STEPS: f64 = 50.0;
const FINEST: f64 = 500.0;

/// Values are written with nine decimals.
const SMALLEST_STEP: f64 = 1e-9;

/// Values in ascending order, as they are written in a drill.
#[derive(Clone, Debug)]
pub(in crate::experiments) struct Scale {
    numbers: Vec<f64>,
    unit: String,
}

impl Scale {
    /// Neighbours differ by at most `precision` times their value. `is_whole` rules out fractions.
    pub(in crate::experiments) fn new(
        [low, high]: [f64; 2],
        unit: &str,
        precision: f64,
        is_whole: bool,
    ) -> Self {
        let finest = if low > 0.0 {
            0.0
        } else {
            (high - low) / FINEST
        };
        let smallest = if is_whole { 1.0 } else { SMALLEST_STEP };
        let mut numbers = vec![low];
        let mut last = low;
        while last < high {
            let wanted = (precision * last.abs()).min((high - low) / FEWEST_STEPS);
            let step = round_step(
                wanted
                    .max(finest)
                    .max(smallest)
                    .max(last.abs() * SMALLEST_STEP),
            );
            // The half step hides binary rounding errors.
            let next = ((last / step + 0.5).floor() + 1.0) * step;
            last = if next + step / 2.0 > high { high } else { next };
            numbers.push(last);
        }
        Self {
            numbers,
            unit: unit.to_owned(),
        }
    }

    pub(in crate::experiments) const fn last(&self) -> usize {
        self.numbers.len() - 1
    }

    pub(in crate::experiments) fn number(&self, index: usize) -> f64 {
        self.numbers[index]
    }

    pub(in crate::experiments) fn text(&self, index: usize) -> String {
        number_text(self.numbers[index], &self.unit)
    }

    /// A value that is not a whole number, if it has one besides its ends.
    pub(in crate::experiments) fn fraction(&self) -> Option<String> {
        let is_fraction = |index: &usize| {
            (self.number(*index) - self.number(*index).round()).abs() > SMALLEST_STEP
        };
        (1..self.last())
            .find(is_fraction)
            .map(|index| self.text(index))
    }

    /// The index of the first value that is not below a number, or else of the last one.
    pub(in crate::experiments) fn index_of(&self, number: f64) -> usize {
        self.numbers
            .partition_point(|own| *own < number)
            .min(self.last())
    }

    pub(in crate::experiments) fn remove_zero(&mut self) {
        self.numbers.retain(|number| *number != 0.0);
    }

    /// Adds a value that need not be round.
    pub(in crate::experiments) fn insert(&mut self, number: f64) {
        if let Err(index) = self.numbers.binary_search_by(|own| own.total_cmp(&number)) {
            self.numbers.insert(index, number);
        }
    }
}

/// The largest of 1, 2, 5, 10, 20 and so on that is not above a number.
fn round_step(most: f64) -> f64 {
    let most = most * (1.0 + SMALLEST_STEP);
    let decade = 10_f64.powi(most.log10().floor() as i32);
    let factor = [5.0, 2.0]
        .into_iter()
        .find(|factor| factor * decade <= most);
    factor.unwrap_or(1.0) * decade
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn texts(ends: [f64; 2], unit: &str, is_whole: bool) -> Vec<String> {
        let scale = Scale::new(ends, unit, 0.02, is_whole);
        (0..=scale.last()).map(|index| scale.text(index)).collect()
    }

    #[test]
    fn values_are_round_and_get_coarser_as_they_grow() {
        let seconds = texts([1.0, 30.0], "s", false).join(" ");
        for neighbours in ["1s 1.02s", "5.3s 5.4s 5.5s", "9.9s 10s 10.2s", "29.5s 30s"] {
            assert!(seconds.contains(neighbours), "{neighbours}: {seconds}");
        }
        assert_eq!(texts([1.0, 4.0], "", true), ["1", "2", "3", "4"]);
    }

    proptest! {
        #[test]
        fn values_rise_from_one_end_to_the_other_and_are_few(
            low in -1000..1_000_000_i32, more in 1..1_000_000_000_i32, exponent in -5..6, is_whole: bool,
        ) {
            let factor = if is_whole { 1.0 } else { 10_f64.powi(exponent) };
            let ends = [low, low + more].map(|end| f64::from(end) * factor);
            let numbers: Vec<f64> = texts(ends, "", is_whole).iter().map(|text| text.parse().unwrap()).collect();
            prop_assert!(numbers.windows(2).all(|pair| pair[0] < pair[1]));
            prop_assert!((numbers[0] - ends[0]).abs() <= 1e-6 * factor);
            prop_assert!((numbers[numbers.len() - 1] / ends[1] - 1.0).abs() < 1e-9 || ends[1] == 0.0);
            prop_assert!(numbers.len() < 2000);
        }
    }
}
