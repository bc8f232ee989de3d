//! Compares the logs of a real rehearsal with the runs of its drill.
//!
//! Logs give lower bounds, and may be incomplete. So a row agrees only if its lines could also have contradicted the runs,
//! and differs only if they contradict all runs. Everything else is unknown.

use std::collections::BTreeSet;
use std::path::Path;

use redrill::Drill;
use redrill_reports::diagnostics::{Block, Diagnostic, Section, Severity};
use redrill_reports::html::{ComparedRow, Comparison};
use redrill_reports::measures::Measures;
use redrill_reports::summary::{DrillOutcome, ON_CLUSTER, Summary};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{TERMINAL_WIDTH, counted};

use crate::incident::answer::outage_list::Incidents;
use crate::incident::read::dates;
use crate::incident::read::error::IncidentError;
use crate::incident::read::knowledge::Knowledge;
use crate::incident::rules::codes;
use crate::incident::rules::drill_comparison_rows::{Kind, Row, Sides, WRITES_STOP};
use crate::incident::timeline::outages::{APART_MS, Episode};

const NODE_TIMEOUT: &str = "cluster-node-timeout";

/// An outage that is further from the time of `--at`, ms, is not the one that was rehearsed.
const NEAR_MS: i64 = 600_000;

/// What was predicted and what the logs show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Prediction {
    outcome: DrillOutcome,
    comparison: Comparison,
}

/// The part of the logs that is compared.
struct Scope<'a> {
    episodes: &'a [Episode],
    during_ms: (i64, i64),
    /// Says which part it is, if there is a choice.
    note: Option<String>,
}

impl Knowledge {
    /// Takes the node-timeout of a drill, if that is a statement about the user's cluster. The value in a drill of the
    /// library is none, and neither is a default.
    pub fn add_drill(&mut self, drill: &Drill) {
        let (scenario, invocation) = (drill.scenario(), drill.invocation());
        let is_given = |set: &String| set.starts_with(ON_CLUSTER) || set.contains(NODE_TIMEOUT);
        let is_own = Path::new(&invocation.drill).is_file() || invocation.set.iter().any(is_given);
        if is_own && scenario.config_text.contains_key(NODE_TIMEOUT) {
            // Lengths are lower bounds, so the shortest one counts.
            let configs = (scenario.cluster.nodes.iter())
                .map(|node| node.config.as_ref().unwrap_or(&scenario.config));
            self.timeout_of_drill_ms = configs.map(|it| it.cluster_node_timeout_ms).min();
        }
    }
}

impl Incidents {
    /// Compares outages in the logs with the runs of a drill. Failovers on request, such as those of a fail back, are left
    /// out on both sides. `at` chooses an outage; otherwise all are compared.
    ///
    /// # Errors
    /// [`IncidentError::NoTime`]
    pub fn against(
        &self,
        drill: &Drill,
        summary: &Summary,
        at: Option<&str>,
    ) -> Result<Prediction, IncidentError> {
        let runs = summary.measures();
        let scope = match at {
            Some(time) => self.scope_at(time, &runs)?,
            None => self.everything(),
        };
        let sides = Sides {
            analysis: &self.analysis,
            scenario: drill.scenario(),
            runs: &runs,
            episodes: scope.episodes,
            during_ms: scope.during_ms,
        };
        let rows = sides.rows();
        let outcome = outcome(&rows);
        let mut notes = Vec::from_iter(scope.note);
        notes.extend(rows.iter().filter_map(|it| it.note.clone()));
        let mut seen = BTreeSet::new();
        notes.retain(|it| seen.insert(it.clone()));
        let comparison = Comparison {
            sentence: sentence(outcome, &rows).to_owned(),
            differs: outcome == DrillOutcome::ExpectationMissed,
            drill: drill.scenario().name.clone(),
            runs: counted(runs.len() as u64, "run"),
            rows: rows.into_iter().map(|it| it.cells).collect(),
            notes,
        };
        Ok(Prediction {
            outcome,
            comparison,
        })
    }

    fn everything(&self) -> Scope<'_> {
        let count = self.outages.len();
        Scope {
            episodes: &self.analysis.episodes,
            during_ms: (i64::MIN, i64::MAX),
            note: (count > 1).then(|| {
                format!("All {count} outages in the logs are compared. --at TIME chooses one.")
            }),
        }
    }

    /// If the drill has several outages, as many are compared.
    fn scope_at(&self, time: &str, runs: &[&Measures]) -> Result<Scope<'_>, IncidentError> {
        let (analysis, nearest) = (&self.analysis, self.nearest(time)?);
        let when = |ms| format!("{}, {}", analysis.day(ms), &dates::time_of_day(ms)[..8]);
        let Some(first) = nearest.outage.filter(|_| nearest.apart_ms <= NEAR_MS) else {
            let (minutes, when) = (NEAR_MS / 60_000, when(nearest.at_ms));
            return Ok(Scope {
                episodes: &[],
                during_ms: (nearest.at_ms - NEAR_MS, nearest.at_ms + NEAR_MS),
                note: Some(format!(
                    "The logs show no outage within {minutes} minutes of {when}."
                )),
            });
        };
        let count = runs.iter().map(|it| separate_outages(it)).min();
        let end = (first + count.unwrap_or(0).max(1)).min(self.outages.len());
        let when = when(analysis.episodes[first].from_ms);
        Ok(Scope {
            episodes: &analysis.episodes[first..end],
            during_ms: (analysis.window_ms(first).0, analysis.window_ms(end - 1).1),
            note: Some(match end - first {
                1 => format!("The outage of {when} is compared."),
                count => format!(
                    "The drill has several outages, so {count} are compared, from {when} on."
                ),
            }),
        })
    }
}

/// The number of outages that the logs of a run would show.
fn separate_outages(run: &Measures) -> usize {
    let (mut count, mut over_ms) = (0, f64::MIN);
    for outage in &run.outages {
        count += usize::from(outage.from_ms > over_ms + APART_MS as f64);
        over_ms = over_ms.max(outage.from_ms + outage.lasted_ms);
    }
    count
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
        let table = Block::Lines(table.render_within(TERMINAL_WIDTH, "  ", 1));
        let notes = it.notes.iter().cloned().map(Block::Sentences);
        Section::new(&it.sentence, [table].into_iter().chain(notes))
    }
}
