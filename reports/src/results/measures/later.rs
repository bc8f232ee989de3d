//! The values of measures that are newer than release 0.5. [`Measures`] can get no field for them.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use redrill_sim::checkers::{Findings, StepWrites};
use redrill_sim::scenario::AnyMeasure;
use redrill_sim::trace::Trace;
use serde::{Deserialize, Serialize};

use super::stale_reads::StaleReads;
use super::{Measures, RunFacts, Sample, Story, Tally};
use crate::results::facts::Unsaved;
use crate::results::summary::weather_run::WeatherRun;

/// In JSON, these are fields of the run. `None` means unknown, as in the results of older releases.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LaterValues {
    pub(crate) stale_reads: Option<u64>,
    /// The writes of steps and scripts that the search for lost writes cannot follow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unchecked_writes: Option<NonZeroUsize>,
    /// The values of the limits that name a client or a shard, by their text.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) limited: BTreeMap<String, Sample>,
    /// For the measures without a value in a calm run: see [`Sample::ceiling`].
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) ceilings: BTreeMap<AnyMeasure, f64>,
    /// For the measures that the log shows only in part: see [`Sample::upper_bound`].
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) upper_bounds: BTreeMap<AnyMeasure, f64>,
    /// A warning, if a limit is met only because it is about all clients together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) hidden_miss: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) stories: Vec<Story>,
    #[serde(skip)]
    pub(super) facts: Unsaved<Option<Box<RunFacts>>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) replaced_after_pauses_ms: Vec<f64>,
    /// In a sweep: the runs of the weather once more, after failovers have moved the masters. `None`: that changes nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) weather_after_drift: Option<Vec<WeatherRun>>,
}

impl Measures {
    /// One for each outage, each group of lost writes, and the first broken invariant. Sweeps and older results have none.
    #[must_use]
    pub fn stories(&self) -> &[Story] {
        &self.later().stories
    }

    #[doc(hidden)]
    pub const fn weather_after_drift_mut(&mut self) -> &mut Option<Vec<WeatherRun>> {
        &mut self.later_mut().weather_after_drift
    }

    /// For how long each master was away that was replaced although it had only paused, or had not failed.
    #[doc(hidden)]
    #[must_use]
    pub fn replaced_after_pauses_ms(&self) -> &[f64] {
        &self.later().replaced_after_pauses_ms
    }
}

impl LaterValues {
    /// Adds to `lower_bounds` what only these measures know about themselves.
    pub(super) fn of(
        trace: &Trace,
        findings: &Findings,
        tally: &Tally<'_>,
        lower_bounds: &mut BTreeMap<AnyMeasure, String>,
    ) -> Self {
        let ledger = &findings.ledger;
        let has_evicted = tally.states.has_evicted() || ledger.evicted + ledger.evicted_or_lost > 0;
        let stale = StaleReads::of(trace, has_evicted);
        if let Some(doubt) = stale.doubt.clone() {
            lower_bounds.entry(AnyMeasure::StaleReads).or_insert(doubt);
        }
        Self {
            stale_reads: stale.count(!lower_bounds.contains_key(&AnyMeasure::StaleReads)),
            unchecked_writes: NonZeroUsize::new(StepWrites::of(trace).unchecked.len()),
            ..Self::default()
        }
    }
}
