//! A test whose cases are drawn from seeds: how one names them, and which of them may fail.

use std::env;

use crate::OpenFailures;

#[derive(Clone, Copy)]
pub struct Generated<'a> {
    /// As in `.ci/long`, and in the list of open failures.
    pub part: &'a str,
    /// Of its variables: with `AUDIT`, `AUDIT_SEEDS` names the seeds.
    pub prefix: &'a str,
    /// The arguments of `cargo t` that select it.
    pub test: &'a str,
}

impl Generated<'_> {
    /// `None` if the variable is not set.
    pub fn chosen_seeds(&self) -> Option<Vec<u64>> {
        let variable = format!("{}_SEEDS", self.prefix);
        let text = env::var(&variable).ok()?;
        Some(
            parse_seeds(&text)
                .unwrap_or_else(|| panic!("{variable}={text}: write 7, 0..100 or 7,9,20..30")),
        )
    }

    /// The chosen ones, or else this sample. Unless only one is chosen, the open failures run too.
    pub fn seeds(&self, sample: impl IntoIterator<Item = u64>) -> Vec<u64> {
        let mut seeds = match self.chosen_seeds() {
            Some(one) if one.len() == 1 => return one,
            Some(chosen) => chosen,
            None => Vec::from_iter(sample),
        };
        let open = OpenFailures::of(self.part);
        let listed = open
            .names()
            .filter_map(|name| name.strip_prefix("seed-")?.parse().ok());
        for seed in listed {
            if !seeds.contains(&seed) {
                seeds.push(seed);
            }
        }
        seeds
    }

    /// It repeats one seed, with the other variables of this run.
    pub fn command(&self, seed: u64) -> String {
        let Self { prefix, test, .. } = self;
        let own = env::vars().filter(|(name, _)| {
            let is_own = name
                .strip_prefix(prefix)
                .is_some_and(|rest| rest.starts_with('_') && rest != "_SEEDS");
            is_own || ["REDRILL", "REDRILL_TRUTH", "REAL_SERVERS"].contains(&name.as_str())
        });
        let variables: String = own
            .map(|(name, value)| format!("{name}='{value}' "))
            .collect();
        format!("{variables}{prefix}_SEEDS={seed} cargo t {test} -- --include-ignored --nocapture")
    }

    /// Each seed comes with its verdict, if it has failed.
    ///
    /// # Panics
    /// Unless exactly the listed ones have failed, and in the listed way.
    #[track_caller]
    pub fn assert_only_listed_fail(
        &self,
        results: impl IntoIterator<Item = (u64, Option<String>)>,
    ) {
        let open = OpenFailures::of(self.part);
        let mut surprises = String::new();
        for (seed, failure) in results {
            if let Some(surprise) = open.surprise(&format!("seed-{seed}"), failure.as_deref()) {
                surprises += &format!(
                    "seed {seed} {surprise}: {failure:?}\n  {}\n",
                    self.command(seed)
                );
            }
        }
        assert!(surprises.is_empty(), "{surprises}");
    }
}

/// `None` for a mistake, or an empty range.
pub fn parse_seeds(text: &str) -> Option<Vec<u64>> {
    let mut seeds = Vec::new();
    for part in text.split(',') {
        match part.split_once("..") {
            Some((first, end)) => {
                let range = first.parse().ok()?..end.parse::<u64>().ok()?;
                if range.is_empty() {
                    return None;
                }
                seeds.extend(range);
            }
            None => seeds.push(part.parse().ok()?),
        }
    }
    Some(seeds)
}

#[test]
fn seeds_are_numbers_and_ranges() {
    assert_eq!(parse_seeds("7,9,20..22"), Some(vec![7, 9, 20, 21]));
    assert_eq!(
        ["", "3..3", "1..", "x"].map(parse_seeds),
        [None, None, None, None]
    );
}
