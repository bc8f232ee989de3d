//! The result of a sweep in one line, for the top of its page. [`super::answer()`] has the reasons.

use super::{Page, found};
use crate::experiments::sweep::Sweep;
use crate::experiments::sweep::goal::Judgement;
use crate::text::counted;

/// The values of several axes can be longer than a line.
const MOST_VALUE_COLUMNS: usize = 64;

pub(crate) struct Title {
    pub(crate) verdict: &'static str,
    /// Without a full stop.
    pub(crate) words: String,
}

impl Title {
    pub(crate) fn of(sweep: &Sweep) -> Self {
        Self::of_failure(sweep).unwrap_or_else(|| Self::of_advice(sweep))
    }

    fn new(verdict: &'static str, words: impl Into<String>) -> Self {
        let words = words.into();
        Self { verdict, words }
    }

    fn of_failure(sweep: &Sweep) -> Option<Self> {
        if sweep.statistics.iter().any(|runs| runs.invalid > 0) {
            return Some(Self::new(
                "BROKEN",
                "Some runs failed a check of elections, slot coverage or data",
            ));
        }
        let all = &sweep.data.configurations;
        let down = all
            .iter()
            .filter(|runs| !runs.unrecovered_seeds().is_empty());
        let failing = all.iter().filter(|runs| runs.failed_seeds() > 0);
        let counts = [
            ("The cluster did not recover", down.count()),
            ("Your program fails", failing.count()),
        ];
        let (what, count) = counts.into_iter().find(|(_, count)| *count > 0)?;
        let verdict = if sweep.data.rules_out_all() {
            "MISSED"
        } else {
            "WARNING"
        };
        let all = counted(all.len() as u64, "configuration");
        Some(Self::new(verdict, format!("{what} in {count} of {all}")))
    }

    fn of_advice(sweep: &Sweep) -> Self {
        let advice = &sweep.advice;
        if !sweep.data.has_goals() {
            Self::new("MEASURED", found::title(sweep))
        } else if advice.best() == Some(Judgement::Missed) {
            Self::new(
                "MISSED",
                "None of these configurations meets every objective",
            )
        } else if !advice.not_tested.is_empty() {
            Self::new(
                "UNDECIDED",
                "This drill does not test all that the advice needs",
            )
        } else if sweep.only_measures() {
            let (met, all) = (sweep.judged(Judgement::Met).len(), sweep.statistics.len());
            Self::new(
                "MEASURED",
                format!("Every objective is met with {met} of {all} values"),
            )
        } else if let Some(chosen) = advice.chosen {
            let values = Page::new(sweep).chosen_words(chosen);
            if values.len() <= MOST_VALUE_COLUMNS {
                Self::new("MET", format!("Take {values}"))
            } else {
                Self::new("MET", "A configuration is shown to meet every objective")
            }
        } else if advice.preferred.is_some() {
            Self::new("UNDECIDED", "No value is shown to meet every objective")
        } else {
            Self::new("UNDECIDED", "Do not lower cluster-node-timeout yet")
        }
    }
}
