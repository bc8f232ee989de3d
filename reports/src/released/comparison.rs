//! [`Comparison`], the released view of a comparison in all measures.

use redrill_sim::scenario::{AnyMeasure, Measure};

use crate::experiments::sweep::compare::{
    Comparison, ConfigurationComparison, Incomparable, Results, Verdict, render_all,
};

impl Comparison {
    /// Compares the second result with the first one, in the measures of release 0.5. See also [`Comparison::of_all`].
    ///
    /// # Errors
    /// [`Incomparable`] if they have no configuration or no measure in common.
    pub fn of(first: &Results, second: &Results) -> Result<Self, Incomparable> {
        let all = Comparison::of_all(first, second)?;
        Ok(all.convert(AnyMeasure::released, Verdict::released))
    }
}

/// Renders a comparison for the terminal, at most 80 columns wide.
#[must_use]
pub fn render(comparison: &Comparison) -> String {
    let open = |measure: Measure| Some(measure.open());
    render_all(&comparison.convert(open, |verdict| Some(verdict.open())))
}

impl<M: Copy> Comparison<M> {
    fn convert<N>(
        &self,
        measure: fn(M) -> Option<N>,
        verdict: fn(&Verdict<M>) -> Option<Verdict<N>>,
    ) -> Comparison<N> {
        let list = |measures: &Vec<M>| measures.iter().copied().filter_map(measure).collect();
        let configurations = self
            .configurations
            .iter()
            .map(|old| ConfigurationComparison {
                labels: old.labels.clone(),
                paired: old.paired,
                not_paired: old.not_paired,
                runs: old.runs,
                broken: old.broken,
                common_seeds: old.common_seeds,
                measures: old.measures.iter().filter_map(verdict).collect(),
                only_in: old.only_in.each_ref().map(list),
                incomplete: list(&old.incomplete),
            });
        Comparison {
            schema_version: self.schema_version,
            drills: self.drills.clone(),
            configurations: configurations.collect(),
            left_out: self.left_out.clone(),
        }
    }
}
