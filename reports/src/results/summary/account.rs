//! The details of a result: all stories of a run, and the explanations that no story has.

use super::Assessment;
use crate::results::measures::Story;

/// Hours of weather have thousands of outages. The JSON has them all.
const MOST_STORIES: usize = 20;

impl<'a> Assessment<'a> {
    /// Of a single run. Several runs have only [`Self::explanations`].
    #[must_use]
    pub fn stories(&self) -> Vec<&'a Story> {
        if self.runs.len() != 1 {
            return Vec::new();
        }
        let all = self.measures().flat_map(|run| {
            let is_told = |index: usize| {
                run.facts()
                    .and_then(|facts| facts.tales.get(index)?.impact())
                    .is_some_and(|impact| impact.is_told)
            };
            run.stories
                .iter()
                .enumerate()
                .filter(move |(index, _)| !is_told(*index))
        });
        all.map(|(_, story)| story).take(MOST_STORIES).collect()
    }
}
