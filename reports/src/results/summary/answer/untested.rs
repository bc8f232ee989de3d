//! What a passing test must not hide about a program: that the faults have missed it, or that it was stuck.

use indexmap::IndexMap;

use super::Assessment;
use crate::results::facts::Trouble;
use crate::results::measures::programs::Exposure;
use crate::results::words::{Said, paragraph, programs};

/// A library that sleeps between its retries is late by less, µs.
const STUCK_US: u64 = 10_000_000;

impl Assessment<'_> {
    /// One sentence for each program that no fault of any run has hit.
    pub(in crate::results::summary) fn spared_programs(&self) -> Vec<Said> {
        let mut by_program = IndexMap::<&str, Vec<&Exposure>>::new();
        for program in self.measures().flat_map(|run| &run.programs) {
            let exposures = by_program.entry(&program.name).or_default();
            // A fault has stopped it, if only through another shard.
            let has_failed = !program.failures.is_empty();
            exposures.push(if has_failed {
                &Exposure::Hit
            } else {
                &program.exposure
            });
        }
        let all = by_program.values().flatten();
        let has_tested_program = all
            .clone()
            .any(|exposure| matches!(exposure, Exposure::Hit | Exposure::Spared(_)));
        let each = by_program.iter().filter_map(|(name, exposures)| {
            if exposures.contains(&&Exposure::Hit) {
                return None;
            }
            exposures.iter().find_map(|exposure| match exposure {
                Exposure::Spared(key) => Some(programs::spared(name, key)),
                // Beside another program, it has put data there first.
                Exposure::EndedEarly => (!has_tested_program).then(|| programs::ended_early(name)),
                Exposure::Hit | Exposure::Unknown => None,
            })
        });
        each.collect()
    }

    /// The longest time in which a program did not use a shard that was back.
    #[doc(hidden)]
    #[must_use]
    pub fn stuck_program(&self) -> Option<String> {
        let asides = self.shown_runs().flat_map(|run| {
            let all = run.facts.asides.iter();
            all.filter_map(move |aside| {
                let Trouble::LateProgram(late) = &aside.trouble else {
                    return None;
                };
                Some((
                    aside.span.length_us().saturating_sub(late.outage_us),
                    aside,
                    run,
                ))
            })
        });
        let (late_us, aside, run) = asides.max_by_key(|(late_us, ..)| *late_us)?;
        (late_us >= STUCK_US).then(|| paragraph(&aside.said(&run.facts.names)))
    }
}
