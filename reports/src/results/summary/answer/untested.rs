//! What a passing test must not hide about a program: that the faults have missed it, or that it was stuck.

use indexmap::IndexMap;

use super::{Assessment, Shown};
use crate::results::facts::{Late, Standstill};
use crate::results::measures::programs::{Exposure, STUCK_US};
use crate::results::words::{Said, paragraph, programs};

impl<'a> Assessment<'a> {
    /// One sentence for each program that no fault of any run has hit.
    pub(super) fn spared_programs(&self) -> Vec<Said> {
        let mut by_program = IndexMap::<&str, Vec<&Exposure>>::new();
        let late = Vec::from_iter(
            self.late_programs()
                .map(|(late, _, run)| run.facts.names.client(late.standstill.client)),
        );
        for program in self.measures().flat_map(|run| &run.programs) {
            // A fault has stopped it, if only through another shard.
            let is_stopped = !program.failures.is_empty() || late.contains(&&*program.name);
            let exposure = if is_stopped {
                &Exposure::Hit
            } else {
                &program.exposure
            };
            by_program.entry(&program.name).or_default().push(exposure);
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

    /// Each with its longest standstill.
    fn late_programs(&self) -> impl Iterator<Item = (&'a Late, Standstill, Shown<'a>)> {
        self.shown_runs().flat_map(|run| {
            let all = run.facts.programs.iter();
            all.filter_map(move |own| Some((run.lateness(own)?, own.standstill?, run)))
        })
    }

    /// The longest time in which a program did not use a shard that was back, if that was long or outlasted the drill.
    #[must_use]
    pub fn stuck_program(&self) -> Option<String> {
        let stuck = self.late_programs().filter(|(late, standstill, _)| {
            let length = standstill.length;
            length.is_lower_bound || length.us >= late.outage_us + STUCK_US
        });
        let (late, standstill, run) =
            stuck.max_by_key(|(_, standstill, _)| standstill.length.us)?;
        let names = &run.facts.names;
        Some(paragraph(&[
            standstill.said(false, names),
            late.said(names),
        ]))
    }
}
