//! Puts the parts of a sweep together that several machines have run.

use super::SweepData;
use crate::experiments::parts::Part;

/// Why the parts do not belong to one sweep.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MergeError {
    #[error("there is nothing to merge")]
    Nothing,
    /// The number of the part, from 1.
    #[error(
        "part {0} is of another sweep: its drill, options or versions differ from those of part 1"
    )]
    OtherSweep(usize),
    /// The number of the part, from 1.
    #[error(
        "part {0} cannot be compared with part 1, because the simulation of redrill has changed \
         between them. Run one of them again"
    )]
    OtherSimulation(usize),
    #[error("part {part} contains seed {seed}, which another part contains too")]
    Twice { part: usize, seed: u64 },
}

impl SweepData {
    /// The runs of all parts, in any order. The result is the same as that of one machine, unless there are
    /// [`Self::missing_parts`].
    ///
    /// # Errors
    /// [`MergeError`] if the parts are of different sweeps, or overlap.
    pub fn merged(parts: Vec<Self>) -> Result<Self, MergeError> {
        let mut parts = parts.into_iter().map(Self::with_known_part);
        let mut whole = parts.next().ok_or(MergeError::Nothing)?;
        let common = whole.without_runs();
        for (number, part) in (2..).zip(parts) {
            let simulations = part.simulation().zip(whole.simulation());
            if simulations.is_some_and(|(new, old)| new != old) {
                return Err(MergeError::OtherSimulation(number));
            }
            if part.without_runs() != common {
                return Err(MergeError::OtherSweep(number));
            }
            if let Some(seed) = part.seeds.iter().find(|seed| whole.seeds.contains(seed)) {
                let (part, seed) = (number, *seed);
                return Err(MergeError::Twice { part, seed });
            }
            whole.seeds.extend(part.seeds);
            whole.parts.extend(part.parts);
            let configurations = whole.configurations.iter_mut().zip(part.configurations);
            for (all, more) in configurations {
                all.runs.extend(more.runs);
            }
        }
        whole.seeds.sort_unstable();
        for configuration in &mut whole.configurations {
            configuration.runs.sort_by_key(|run| run.seed);
        }
        whole.parts.sort_by_key(|part| (part.of, part.number));
        if whole.missing_parts().is_none() {
            whole.parts.clear();
        }
        Ok(whole)
    }

    fn with_known_part(mut self) -> Self {
        if self.parts.is_empty() {
            self.parts.extend(Part::with_seeds(&self.seeds));
        }
        self
    }

    /// The simulation of the runs; `None` if nothing is known of it.
    fn simulation(&self) -> Option<u32> {
        let runs = self.configurations.iter().flat_map(|it| &it.runs);
        runs.filter_map(|run| run.simulation).next()
    }

    /// What all parts of a sweep have in common.
    fn without_runs(&self) -> Self {
        let mut data = Self {
            seeds: Vec::new(),
            parts: Vec::new(),
            ..self.clone()
        };
        for configuration in &mut data.configurations {
            configuration.runs.clear();
        }
        data
    }
}
