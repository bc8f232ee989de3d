//! Compares the logs of a real rehearsal with the runs of its drill.
//!
//! Logs give lower bounds, and may be incomplete. So a rehearsal differs only where a line contradicts all runs, and what has
//! no line is unknown.

use redrill_reports::lead::Spread;
use redrill_reports::measures::{Failover, FailoverHow, Measures};
use redrill_reports::summary::{DrillOutcome, Summary};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{counted, rough_time};
use redrill_sim::scenario::Scenario;

use super::Incidents;
use super::absences::{Absence, End};
use super::nodes::Who;

/// A few dozen runs do not show the rarest times, and the clocks of two servers differ.
const SLACK: f64 = 1.25;
const SLACK_MS: f64 = 200.0;

/// What was predicted and what the logs show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Prediction {
    runs: usize,
    rows: Vec<Row>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Row {
    what: String,
    predicted: String,
    seen: String,
    /// `None`: the logs do not say.
    agrees: Option<bool>,
}

impl Incidents {
    /// Compares all outages in the logs with the runs of a drill. Failovers on request, such as those of a fail back, are
    /// left out on both sides.
    #[must_use]
    pub fn against(&self, scenario: &Scenario, summary: &Summary) -> Prediction {
        let runs = summary.measures();
        let downs = self.analysis.episodes.iter().flat_map(|it| &it.downs);
        let replaced = downs.map(|it| &it.absence).filter(|it| it.mark().is_some());
        let replaced = Vec::from_iter(
            replaced.filter(|it| matches!(it.end, Some(End::Succeeded(_) | End::Replaced { .. }))),
        );
        let mut rows = vec![count(&runs, replaced.len())];
        for absence in replaced {
            rows.extend(self.successor(scenario, &runs, absence));
            rows.extend(self.election(&runs, absence));
        }
        rows.extend(self.outage(&runs));
        Prediction {
            runs: runs.len(),
            rows,
        }
    }

    /// Only if the drill has the ids of these nodes.
    fn successor(&self, scenario: &Scenario, runs: &[&Measures], absence: &Absence) -> Option<Row> {
        let name = |who: Who| {
            let mut nodes = scenario.cluster.nodes.iter();
            let node =
                nodes.find(|it| it.id.and_then(|id| self.analysis.listed_as(id)) == Some(who));
            node.map(|it| it.name.as_str())
        };
        let (old, new) = (name(absence.who)?, name(absence.end?.successor()?)?);
        let of_old = runs
            .iter()
            .flat_map(|it| automatic(it))
            .filter(|it| it.node == old);
        let successors =
            std::collections::BTreeSet::from_iter(of_old.map(|it| it.promoted.as_str()));
        Some(Row {
            what: format!("successor of {old}"),
            agrees: Some(successors.contains(new)),
            predicted: match successors.is_empty() {
                true => "none".to_owned(),
                false => Vec::from_iter(successors).join(" or "),
            },
            seen: new.to_owned(),
        })
    }

    fn election(&self, runs: &[&Measures], absence: &Absence) -> Option<Row> {
        let End::Succeeded(won) = absence.end? else {
            return None;
        };
        let marked = absence.mark_of(won.who).or_else(|| absence.mark())?;
        let seen_ms = (won.at_ms() - marked.at_ms()) as f64;
        let failovers = runs.iter().flat_map(|it| automatic(it));
        let predicted = Spread::of_ms(failovers.filter_map(|it| Some(it.won_ms - it.fail_ms?)))?;
        let range =
            predicted.least_ms / SLACK - SLACK_MS..=predicted.worst.value * SLACK + SLACK_MS;
        Some(Row {
            what: format!("FAIL to promotion of {}", self.analysis.name(won.who)),
            predicted: predicted.range(),
            seen: rough_time(seen_ms.max(0.0)),
            agrees: Some(range.contains(&seen_ms)),
        })
    }

    fn outage(&self, runs: &[&Measures]) -> Option<Row> {
        let (seen_ms, predicted) = (
            self.outages[self.longest()?].lasted_ms,
            Spread::of_stops(runs)?,
        );
        Some(Row {
            what: "writes stop".to_owned(),
            predicted: predicted.range(),
            seen: format!("at least {}", rough_time(seen_ms)),
            agrees: Some(
                predicted.worst.at_least || seen_ms <= predicted.worst.value * SLACK + SLACK_MS,
            ),
        })
    }
}

fn automatic(run: &Measures) -> impl Iterator<Item = &Failover> {
    run.failovers
        .iter()
        .filter(|it| it.how == FailoverHow::Automatic)
}

/// With fewer than predicted, a log may be missing.
fn count(runs: &[&Measures], seen: usize) -> Row {
    let counts = || runs.iter().map(|it| automatic(it).count());
    let (least, most) = (counts().min(), counts().max());
    Row {
        what: "automatic failovers".to_owned(),
        predicted: match least.zip(most) {
            Some((least, most)) if least == most => least.to_string(),
            Some((least, most)) => format!("{least} to {most}"),
            None => "unknown".to_owned(),
        },
        seen: seen.to_string(),
        agrees: least
            .filter(|it| seen >= *it)
            .and(most)
            .map(|most| seen <= most),
    }
}

impl Prediction {
    /// A difference is a missed expectation.
    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        let of = |it: &Row| match it.agrees {
            Some(true) => DrillOutcome::Pass,
            Some(false) => DrillOutcome::ExpectationMissed,
            None => DrillOutcome::Inconclusive,
        };
        self.rows
            .iter()
            .map(of)
            .max()
            .unwrap_or(DrillOutcome::Inconclusive)
    }

    /// One sentence, and a table.
    #[must_use]
    pub fn text(&self) -> String {
        let sentence = match self.outcome() {
            DrillOutcome::Pass => "It went as predicted, as far as the logs show",
            DrillOutcome::Inconclusive => {
                "The logs show less than was predicted. Are all of them there"
            }
            DrillOutcome::ExpectationMissed | DrillOutcome::InvariantBroken => {
                "It did not go as predicted"
            }
        };
        let end = if self.outcome() == DrillOutcome::Inconclusive {
            '?'
        } else {
            '.'
        };
        let runs = counted(self.runs as u64, "run");
        let mut table = Table::new(&["", &runs, "the logs", ""].map(|it| (it, Side::Left)));
        for row in &self.rows {
            let mark = row
                .agrees
                .map_or("unknown", |agrees| if agrees { "ok" } else { "DIFFERS" });
            table.row(vec![
                row.what.clone(),
                row.predicted.clone(),
                row.seen.clone(),
                mark.to_owned(),
            ]);
        }
        format!("{sentence}{end}\n{}", table.render("  "))
    }
}
