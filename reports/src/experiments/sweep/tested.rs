//! What a drill can show: an objective that it cannot miss is not met, but not tested.

use redrill_sim::scenario::{Measure, Per, Scenario};
use redrill_sim::weather::ZoneOutageKind;
use serde::{Deserialize, Serialize};

use super::{Axis, Goal, GoalStatistic, SweepData, distinct};

/// What happens to the cluster of a drill.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Faults {
    /// Nothing, so that no configuration can be worse than another.
    None,
    /// Nodes really fail, or operators act.
    Failures,
    /// Nodes or links are disturbed for a moment, so that a healthy master may be replaced.
    Disturbances,
}

impl Faults {
    /// `node_timeout_us` is the longest one of the sweep. A node that is away for longer has failed.
    #[must_use]
    pub fn of(scenario: &Scenario, node_timeout_us: u64) -> Self {
        let weather = &scenario.weather;
        let is_disturbed = !weather.pauses.is_empty()
            || !weather.spells.is_empty()
            || (weather.zone_outages.iter()).any(|it| it.how == ZoneOutageKind::Cut)
            || weather.faults.iter().any(|it| it.kind().host_survives())
            || !weather.recorded_pauses.is_empty()
            || !weather.recorded_links.is_empty();
        let steps = scenario.steps.iter().map(|step| {
            let effect = step.action.effect();
            let is_long = step.lasts_us.is_none_or(|us| us >= node_timeout_us);
            match effect.is_failure() || effect.is_absence() && is_long {
                true => Self::Failures,
                false => Self::Disturbances,
            }
        });
        match (is_disturbed, weather.is_calm()) {
            (true, _) => Self::Disturbances,
            // Rates come from the weather. A step must not make them look tested.
            (false, false) => Self::Failures,
            (false, true) => steps.max().unwrap_or(Self::None),
        }
    }
}

/// Whether some configuration could miss this objective.
pub(super) fn can_miss(goal: &Goal, data: &SweepData) -> bool {
    // The rate of false failovers is that of the weather.
    let needs_weather = goal.statistic == GoalStatistic::PerDay && data.has_yearly_rates;
    let measure = goal.measure;
    // These can happen without a fault.
    if matches!(measure, Measure::StaleReads | Measure::RepeatedWrites) {
        return true;
    }
    let has_rate = !is_about_mistakes(measure) || data.has_weather || !needs_weather;
    has_rate && can_show(measure, data)
}

/// Whether some configuration could be bad in this measure.
fn can_show(measure: Measure, data: &SweepData) -> bool {
    // Older sweeps did not record it.
    let Some(faults) = data.faults else {
        return true;
    };
    match is_about_mistakes(measure) {
        true => faults == Faults::Disturbances,
        false => faults != Faults::None,
    }
}

fn is_about_mistakes(measure: Measure) -> bool {
    matches!(measure, Measure::FalseFailovers | Measure::Mistakes) || measure.per() == Per::Mistake
}

/// The measures that the advice would need and the drill cannot show.
pub(super) fn not_tested(data: &SweepData) -> Vec<Measure> {
    if !data.has_goals() {
        return Vec::new();
    }
    let goals = data.goals.iter().filter(|goal| !can_miss(goal, data));
    let mut measures: Vec<Measure> = goals.map(|goal| goal.measure).collect();
    // To choose a node-timeout, users need to know how often a short one replaces a healthy master.
    let changes_timeout = |axis: &Axis| {
        let is_new = |value| Some(value) != axis.own.as_ref();
        axis.name() == "cluster-node-timeout" && axis.values.iter().any(is_new)
    };
    let has_rate = data.has_weather && can_show(Measure::FalseFailovers, data);
    if !has_rate && data.axes.iter().any(changes_timeout) {
        measures.push(Measure::FalseFailovers);
    }
    distinct(measures)
}
