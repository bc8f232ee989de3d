//! ## drill-comparison
//!
//! In JSON, this is the result of `--against`. Each line of the evidence has what the drill predicts, and what the logs show.
//! It is a warning if they differ.

// Logs give lower bounds, and may be incomplete. So a row agrees only if its lines could also have contradicted the runs,
// and differs only if they contradict all runs. Everything else is unknown.

use std::collections::BTreeSet;

use redrill_reports::diagnostics::{Diagnostic, Severity};
use redrill_reports::document::{Block, Section};
use redrill_reports::html::{ComparedRow, Comparison};
use redrill_reports::summary::DrillOutcome;
use redrill_reports::table::{Side, Table};
use redrill_reports::text::counted;

use super::codes;
use super::drill_comparison_rows::{Kind, Row, Sides, WRITES_STOP};

/// What was predicted and what the logs show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Prediction {
    outcome: DrillOutcome,
    comparison: Comparison,
}

/// The same number of failovers alone is no match: one of their times must agree too.
fn outcome(rows: &[Row]) -> DrillOutcome {
    let of = |kind| rows.iter().filter(move |it| it.kind == kind);
    let agrees = |it: &Row| it.cells.agrees == Some(true);
    let is_timed = of(Kind::Time).next().is_none() || of(Kind::Time).any(agrees);
    let differs = rows.iter().any(|it| it.cells.agrees == Some(false));
    DrillOutcome::of_comparison(differs, of(Kind::Count).all(agrees) && is_timed)
}

fn sentence(outcome: DrillOutcome, rows: &[Row]) -> &'static str {
    let lacks_length = |it: &Row| it.cells.what == WRITES_STOP && it.cells.agrees.is_none();
    match outcome {
        DrillOutcome::Pass if rows.iter().any(lacks_length) => {
            "The failover went as predicted. The logs do not show how long writes stopped."
        }
        DrillOutcome::Pass => "It went as predicted, as far as the logs show.",
        DrillOutcome::Inconclusive => "The logs show too little to compare them with the drill.",
        DrillOutcome::ExpectationMissed | DrillOutcome::InvariantBroken => {
            "It did not go as predicted."
        }
    }
}

impl Prediction {
    /// `note` says which part of the logs is compared.
    pub(crate) fn of(sides: &Sides<'_>, note: Option<String>) -> Self {
        let rows = sides.rows();
        let outcome = outcome(&rows);
        let mut notes = Vec::from_iter(note);
        notes.extend(rows.iter().filter_map(|it| it.note.clone()));
        let mut seen = BTreeSet::new();
        notes.retain(|it| seen.insert(it.clone()));
        let comparison = Comparison {
            sentence: sentence(outcome, &rows).to_owned(),
            differs: outcome == DrillOutcome::ExpectationMissed,
            drill: sides.scenario.name.clone(),
            runs: counted(sides.runs.len() as u64, "run"),
            rows: rows.into_iter().map(|it| it.cells).collect(),
            notes,
        };
        Self {
            outcome,
            comparison,
        }
    }

    /// A difference is a missed expectation.
    #[must_use]
    pub const fn outcome(&self) -> DrillOutcome {
        self.outcome
    }

    /// For the page.
    #[must_use]
    pub const fn comparison(&self) -> &Comparison {
        &self.comparison
    }

    /// For JSON. People get [`Self::section`].
    #[must_use]
    pub fn diagnostic(&self) -> Diagnostic {
        let comparison = &self.comparison;
        let severity = if comparison.differs {
            Severity::Warning
        } else {
            Severity::Note
        };
        let rows = comparison.rows.iter().map(|row| {
            format!(
                "{}: predicted {}, seen {}: {}.",
                row.what,
                row.predicted,
                row.seen,
                row.verdict()
            )
        });
        Diagnostic::new(
            severity,
            codes::DRILL_COMPARISON,
            comparison.sentence.trim_end_matches('.'),
        )
        .evidence(rows)
        .details(&comparison.notes)
    }

    /// One sentence, a table, and why rows are unknown.
    #[must_use]
    pub fn section(&self) -> Section {
        let it = &self.comparison;
        let mut table = Table::new(&it.titles().map(|title| (title, Side::Left)));
        for row in &it.rows {
            let ComparedRow {
                what,
                predicted,
                seen,
                ..
            } = row.clone();
            table.row(vec![what, predicted, seen, row.verdict().to_owned()]);
        }
        let table = Block::table(table, 1);
        let notes = it.notes.iter().map(Block::sentences);
        Section::new(&it.sentence, [table].into_iter().chain(notes))
    }
}
