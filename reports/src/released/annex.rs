//! The hidden part of [`Measures`].

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use redrill_sim::checkers::{AnyCheck, Findings, NotChecked};
use redrill_sim::scenario::{AnyMeasure, Measure};
use serde::{Deserialize, Serialize};

use crate::experiments::sweep::Goal;
use crate::results::expectations::EvaluatedExpectation;
use crate::results::measures::programs::ProgramResult;
use crate::results::measures::{LaterValues, Measures, Value};
use crate::results::summary::RunSummary;

const NOT_MEASURED: &str = "an older redrill did not measure it";

/// Its field is called `programs`, and it still reads as their list. In JSON, it has no level of its own.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Annex {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    programs: Vec<ProgramResult>,
    #[serde(flatten)]
    values: LaterValues,
    /// Older releases refuse a name in `lower_bounds` that they do not know. These keys are text, so that we do not.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    more_lower_bounds: BTreeMap<String, String>,
    /// For the same reason, we write these but do not read them.
    #[serde(skip_deserializing, skip_serializing_if = "Vec::is_empty")]
    more_not_checked: Vec<NotChecked<AnyCheck>>,
    /// Of the summary to which the run belongs.
    #[serde(skip)]
    pub(super) expectations: Arc<[EvaluatedExpectation<AnyMeasure>]>,
    /// Of the sweep to which the run belongs.
    #[serde(skip)]
    pub(super) goals: Arc<[Goal<AnyMeasure>]>,
}

impl Annex {
    pub(crate) fn new(
        programs: Vec<ProgramResult>,
        values: LaterValues,
        findings: &Findings,
    ) -> Self {
        let not_checked = findings.all_not_checked();
        Self {
            programs,
            values,
            more_not_checked: not_checked
                .filter(|part| part.check.released().is_none())
                .collect(),
            ..Self::default()
        }
    }
}

impl Deref for Annex {
    type Target = Vec<ProgramResult>;

    fn deref(&self) -> &Self::Target {
        &self.programs
    }
}

impl<'a> IntoIterator for &'a Annex {
    type Item = &'a ProgramResult;
    type IntoIter = std::slice::Iter<'a, ProgramResult>;

    fn into_iter(self) -> Self::IntoIter {
        self.programs.iter()
    }
}

impl Measures {
    pub(crate) const fn later(&self) -> &LaterValues {
        &self.programs.values
    }

    pub(crate) const fn later_mut(&mut self) -> &mut LaterValues {
        &mut self.programs.values
    }

    /// Takes the names of programs, with what they have handed over. The last value of each counts.
    #[doc(hidden)]
    pub fn set_values(&mut self, values: &[(String, String)]) {
        for program in &mut self.programs.programs {
            let last = values.iter().rfind(|(name, _)| *name == program.name);
            program.value = last.map(|(_, json)| json.clone());
        }
    }

    /// Why a measure could not be taken completely. Its true value may be higher, and a 0 means "unknown". Unlike
    /// [`Self::lower_bounds`], this knows all measures.
    #[must_use]
    pub fn why_incomplete(&self, measure: impl Into<AnyMeasure>) -> Option<&str> {
        let measure = measure.into();
        if let Some(released) = measure.released() {
            return self.lower_bounds.get(&released).map(String::as_str);
        }
        let why = self.programs.more_lower_bounds.get(measure.name());
        let is_missing = self.lacks_later_value(measure);
        why.map(String::as_str)
            .or(is_missing.then_some(NOT_MEASURED))
    }

    pub(crate) fn mark_incomplete(&mut self, measure: AnyMeasure, why: String) {
        match measure.released() {
            Some(released) => self.lower_bounds.insert(released, why),
            None => (self.programs.more_lower_bounds).insert(measure.name().to_owned(), why),
        };
    }

    /// Those of [`Self::all_headlines`] that release 0.5 had.
    pub fn headlines(&self) -> impl Iterator<Item = (Measure, Value)> {
        (self.all_headlines()).filter_map(|(measure, value)| Some((measure.released()?, value)))
    }
}

impl RunSummary {
    /// [`Self::not_checked`], and then the checks that are newer than release 0.5.
    #[doc(hidden)]
    pub fn all_not_checked(&self) -> impl Iterator<Item = NotChecked<AnyCheck>> {
        let later = self
            .measures
            .iter()
            .flat_map(|run| &run.programs.more_not_checked);
        (self.not_checked.iter().map(NotChecked::open)).chain(later.cloned())
    }
}
