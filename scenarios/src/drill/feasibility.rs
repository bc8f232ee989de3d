//! Warns about failovers that cannot happen, and about expectations that no cluster can meet
//! because the failover protocol takes longer.

use redrill_node::{Engine, Quirk};
use redrill_sim::scenario::caveat::Bearing;
use redrill_sim::scenario::{
    Comparison, CrashKind, Expectation, Measure, Scenario, Statistic, StepAction,
};

use super::diagnostic::{Diagnostic, Diagnostics, Draft};
use super::obstacles::{allows_failovers, first_failure, obstacle};
use super::source::Span;
use super::units::duration_text;
use super::validate::Checked;

/// The range that the protocol's own waiting times give for a measure of a failover.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct ExpectedRange {
    /// No failover is faster than this.
    pub(crate) min_ms: f64,
    /// Healthy failovers take up to this long.
    pub(crate) typical_max_ms: f64,
}

/// The time that the protocol needs, or `None` if it sets no lower limit. A node is marked PFAIL at
/// the earliest one node-timeout after its last pong. It can take half a node-timeout longer,
/// because a healthy peer is pinged only that often. The replica then waits 500 ms plus a random
/// delay of up to 500 ms before it requests votes. From Valkey 9 on, both shrink with the node-timeout, and it may skip them.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the protocol bounds few measures"
)]
pub(crate) fn expected_range(
    measure: Measure,
    engine: Engine,
    node_timeout_ms: f64,
) -> Option<ExpectedRange> {
    let (least_wait_ms, most_wait_ms) = match engine.has(Quirk::DelayScalesWithTimeout) {
        true => (0.0, (node_timeout_ms / 15.0).round().min(1000.0)),
        false => (500.0, 1000.0),
    };
    match measure {
        Measure::DetectionTime => Some(ExpectedRange {
            min_ms: node_timeout_ms,
            typical_max_ms: 1.5 * node_timeout_ms,
        }),
        // The coverage gap only if the master stopped: one that is cut off serves for a while.
        Measure::FailoverTime | Measure::WriteGap | Measure::CoverageGap => Some(ExpectedRange {
            min_ms: node_timeout_ms + least_wait_ms,
            typical_max_ms: 1.5 * node_timeout_ms + most_wait_ms,
        }),
        _ => None,
    }
}

/// Adds a warning for a failover that the layout does not allow, and for every expectation that the protocol
/// cannot meet.
pub(super) fn warn_if_infeasible(checked: &Checked, diagnostics: &mut Diagnostics) {
    let obstacle = obstacle(&checked.scenario);
    if let Some((obstacle, span)) = obstacle
        .as_ref()
        .and_then(|it| Some((it, checked.action_spans.get(it.step)?)))
    {
        diagnostics.add(obstacle.warning(*span));
    }
    if obstacle.is_some() || !allows_failovers(&checked.scenario) {
        return;
    }
    // A manual failover does not wait for any timeout, and the exam has one.
    let scenario = &checked.scenario;
    if scenario.actions().any(asks_for_failover) || hands_over(scenario) || scenario.has_exam {
        return;
    }
    let node_timeout_ms = checked.scenario.config.cluster_node_timeout_ms as f64;
    let pairs = checked
        .scenario
        .expectations
        .iter()
        .zip(&checked.expectation_spans);
    for (expectation, span) in pairs {
        // The fault may not concern the client or the shard that a limit names.
        if !expectation.subject.is_whole_run()
            || !waits_for_protocol(expectation, &checked.scenario)
        {
            continue;
        }
        if let Some(range) = expected_range(
            expectation.measure,
            checked.scenario.engine,
            node_timeout_ms,
        ) && let Some(draft) = infeasible(expectation, range, node_timeout_ms, *span)
        {
            diagnostics.add(draft);
        }
    }
}

/// Whether a limit is sure to measure a failure that only an ordinary failover can end in time.
fn waits_for_protocol(limit: &Expectation, scenario: &Scenario) -> bool {
    let Some(failure) = first_failure(scenario) else {
        return false;
    };
    let has_one_timeout = (0..scenario.cluster.nodes.len()).all(|node| {
        scenario.config_of(node).node_timeout_us() == scenario.config.node_timeout_us()
    });
    let has_one_engine = scenario
        .engines()
        .iter()
        .all(|engine| *engine == scenario.engine);
    let is_gap = matches!(limit.measure, Measure::WriteGap | Measure::CoverageGap);
    let mut clients = scenario.workload.clients.iter();
    let is_noticed =
        limit.measure != Measure::WriteGap || clients.any(|client| client.only_slots_of.is_none());
    // Later steps add values, which can lower any statistic but the longest gap.
    let decides = is_gap && limit.statistic == Statistic::Max || scenario.steps.len() == 1;
    has_one_timeout
        && has_one_engine
        && is_noticed
        && decides
        && (failure.stops_writes || !is_gap)
        && failure.alone_us >= scenario.config.node_timeout_us()
        && failure.alone_us as f64 > limit.bound * 1000.0
}

/// Whether an operator sends `CLUSTER FAILOVER`.
pub(crate) fn asks_for_failover(action: &StepAction) -> bool {
    let StepAction::Run { command, .. } = action else {
        return false;
    };
    let command = command.to_uppercase();
    let words = command.split_whitespace().take(2);
    words.eq(["CLUSTER", "FAILOVER"])
}

/// Whether a master asks a replica to take over before it shuts down.
fn hands_over(scenario: &Scenario) -> bool {
    let shuts_down = |action: &StepAction| {
        matches!(
            action,
            StepAction::Restart { .. }
                | StepAction::Crash {
                    how: CrashKind::Shutdown,
                    ..
                }
        )
    };
    let options = scenario.config.get("shutdown-on-sigterm");
    options.is_some_and(|options| options.contains("failover"))
        && scenario.actions().any(shuts_down)
}

fn infeasible(
    expectation: &Expectation,
    range: ExpectedRange,
    node_timeout_ms: f64,
    span: Span,
) -> Option<Draft> {
    let is_upper_bound = match expectation.comparison {
        Comparison::Less | Comparison::LessOrEqual | Comparison::Equal => true,
        Comparison::GreaterOrEqual | Comparison::Greater => false,
    };
    if !is_upper_bound || expectation.statistic == Statistic::Count {
        return None;
    }
    let covers_slowest = match expectation.statistic {
        Statistic::Max => true,
        Statistic::Percentile(percent) => percent > 75.0,
        Statistic::Min | Statistic::Mean | Statistic::Median | Statistic::Count => false,
    };
    let text = |ms: f64| duration_text(ms * 1000.0);
    let timeout = text(node_timeout_ms);
    if expectation.bound < range.min_ms {
        return Some(
            Draft::warning(
                Bearing::Judged,
                "this expectation cannot be met",
                span,
                format!("no failover is faster than {}", text(range.min_ms)),
            )
            .help(format!(
                "with cluster-node-timeout {timeout} expect {} to {}",
                text(range.min_ms),
                text(range.typical_max_ms)
            )),
        );
    }
    if covers_slowest && expectation.bound < range.typical_max_ms {
        return Some(
            Draft::warning(
                Bearing::Judged,
                "healthy failovers can miss this expectation",
                span,
                format!("a healthy one takes up to {}", text(range.typical_max_ms)),
            )
            .help(format!(
                "with cluster-node-timeout {timeout} expect {} to {}",
                text(range.min_ms),
                text(range.typical_max_ms)
            )),
        );
    }
    None
}

/// A master needs `masterauth` too, but only after a failover. So the mistake can stay unnoticed for long.
pub(super) fn master_without_password(scenario: &Scenario) -> Option<Diagnostic> {
    let nodes = &scenario.cluster.nodes;
    let mut pairs = (0..)
        .zip(nodes)
        .filter_map(|(replica, it)| Some((it.replica_of?, replica)));
    let (master, replica) =
        pairs.find(|(master, replica)| scenario.lacks_password_of(*master, *replica))?;
    let (master, replica) = (&nodes[master].name, &nodes[replica].name);
    Some(Diagnostic::warning_without_position(
        Bearing::Judged,
        format!("after a failover, {master} cannot replicate {replica}: it lacks the password"),
        "give the masters the `masterauth` of the replicas, and their `masteruser` if they have one",
    ))
}
