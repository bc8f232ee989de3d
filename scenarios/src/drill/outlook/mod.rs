//! Predicts, without running a drill, which failovers cannot happen.
//!
//! The prediction follows the steps in time. It knows which nodes are down or cut off, counts the
//! masters with slots that can still vote, and looks for a replica that may be elected. It only
//! reports what is certain: after an operator's command it stops, and it ignores slow links and
//! steps that wait for a log line.

mod obstacle;
mod reach;
mod remedy;
mod simulated;
mod survival;
#[cfg(test)]
mod tests;

use redrill_sim::fault::Effect;
use redrill_sim::scenario::{Scenario, Step, Trigger};
use redrill_sim::weather::WeatherKind;

pub(crate) use obstacle::{Obstacle, no_majority_text};
pub(crate) use redrill_sim::succession::quorum;
use simulated::Simulated;
pub(crate) use simulated::takeovers;
pub(crate) use survival::{Host, find_hosts, hosts, survival};

/// Some selectors draw a node per seed. A failover is reported only if it is impossible with each
/// of these seeds.
const SEEDS: std::ops::Range<u64> = 0..8;

/// A master that is lost for longer than the node-timeout, and that no replica can replace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ImpossibleFailover {
    /// Index of the step that makes it impossible.
    pub(crate) step: usize,
    pub(crate) obstacle: Obstacle,
    /// What an operator would have to do.
    pub(crate) remedy: Option<String>,
    /// The seeds differ, so the obstacle is an example.
    pub(crate) is_example: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Outlook {
    /// In the order of the steps. Failovers that the drill says will not happen are left out.
    pub(crate) impossible: Vec<ImpossibleFailover>,
    /// Whether it is certain that no master will be replaced, apart from manual failovers.
    pub(crate) no_failover: bool,
    /// Whether a master certainly stops for longer than the node-timeout, so that its slots have no
    /// owner until the failover.
    pub(crate) stops_a_master: bool,
}

/// Predicts the failovers of a valid drill.
pub(crate) fn outlook(scenario: &Scenario) -> Outlook {
    let survives = survives_a_lost_master(scenario);
    let mut repeated = scenario.weather.faults.iter();
    let has_operator = repeated.any(|it| it.kind() == WeatherKind::Maintenance);
    if has_operator || scenario.steps.iter().any(may_repair_later) {
        return Outlook {
            impossible: Vec::new(),
            no_failover: !survives,
            stops_a_master: false,
        };
    }
    let mut seeds = SEEDS.map(|seed| Simulated::new(scenario, seed).run());
    let mut losses = seeds.next().unwrap_or_default();
    if losses.stops_a_master || !losses.impossible.is_empty() {
        for other in seeds {
            losses.keep_common(&other);
        }
    }
    let weather = &scenario.weather;
    let may_lose_more = !weather.crashes.is_empty()
        || !weather.zone_outages.is_empty()
        || !weather.faults.is_empty()
        || scenario.steps.iter().any(waits_for_log_line);
    Outlook {
        no_failover: !survives || (losses.all_impossible && !may_lose_more),
        impossible: losses.impossible,
        stops_a_master: losses.stops_a_master,
    }
}

/// Whether a failover is possible after the loss of one master with a replica.
fn survives_a_lost_master(scenario: &Scenario) -> bool {
    let nodes = &scenario.cluster.nodes;
    let voters = nodes.iter().filter(|node| !node.slots.is_empty()).count();
    let is_replicated = nodes.iter().any(|node| node.replica_of.is_some());
    is_replicated && voters > quorum(voters)
}

fn waits_for_log_line(step: &Step) -> bool {
    match step.trigger {
        Trigger::After { .. } => true,
        Trigger::At { .. } => false,
    }
}

/// Whether a step can bring nodes back or change their roles at a time that is not known.
fn may_repair_later(step: &Step) -> bool {
    let repairs = matches!(
        step.action.effect(),
        Effect::Starts(_) | Effect::Operates { .. }
    );
    repairs && waits_for_log_line(step)
}
