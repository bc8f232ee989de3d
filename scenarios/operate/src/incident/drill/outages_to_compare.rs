//! Chooses the outages that `--against` compares with the runs of a drill.

use std::path::Path;

use redrill::Drill;
use redrill_reports::measures::Measures;
use redrill_reports::summary::{ON_CLUSTER, Summary};

use crate::incident::answer::outage_list::Incidents;
use crate::incident::read::error::IncidentError;
use crate::incident::read::knowledge::Knowledge;
use crate::incident::rules::drill_comparison::Prediction;
use crate::incident::rules::drill_comparison_rows::Sides;
use crate::incident::timeline::outages::{APART_MS, Episode};

const NODE_TIMEOUT: &str = "cluster-node-timeout";

/// An outage that is further from the time of `--at`, ms, is not the one that was rehearsed.
const NEAR_MS: i64 = 600_000;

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
        Ok(Prediction::of(&sides, scope.note))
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
        let when = |ms| format!("{}, {}", analysis.day(ms), &analysis.time_of_day(ms)[..8]);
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
