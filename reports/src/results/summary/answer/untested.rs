//! What a passing test must not hide about a program: that the faults have missed it, or that it was stuck.

use std::collections::BTreeSet;

use indexmap::IndexMap;

use super::{Assessment, Shown};
use crate::results::facts::{Late, Standstill};
use crate::results::measures::programs::{Exposure, STUCK_US};
use crate::results::words::{Said, paragraph, programs};

impl<'a> Assessment<'a> {
    /// One sentence for each program that no fault of any run has hit, among those for which that decides the verdict, or
    /// among the others.
    pub(in crate::results::summary) fn spared_programs(&self, must_be_hit: bool) -> Vec<Said> {
        let mut by_program = IndexMap::<&str, Vec<&Exposure>>::new();
        let programs = self.measures().flat_map(|run| &run.programs);
        for program in programs.clone() {
            by_program
                .entry(&program.name)
                .or_default()
                .push(&program.exposure);
        }
        let decisive: BTreeSet<&str> = programs
            .filter(|program| program.must_be_hit)
            .map(|program| &*program.name)
            .collect();
        let all = by_program.values().flatten();
        let has_tested_program = all
            .clone()
            .any(|exposure| matches!(exposure, Exposure::Hit | Exposure::Spared(_)));
        let each = by_program.iter().filter_map(|(name, exposures)| {
            if exposures.contains(&&Exposure::Hit) || decisive.contains(name) != must_be_hit {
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

    /// Why these runs together have tested nothing, with the way out.
    #[must_use]
    pub fn untested(&self) -> Option<String> {
        let mut all = self.spared_programs(true);
        all.first()?;
        all.push(programs::may_be_untested());
        Some(paragraph(&all))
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
