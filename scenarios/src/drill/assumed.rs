//! What a drill does not say about the servers, and what the simulation assumes instead.

use redrill_node::Engine;
use redrill_reports::measures::Measures;
use redrill_sim::checkers::LossCause;
use redrill_sim::scenario::caveat::{Bearing, Caveat, CaveatKind};
use redrill_sim::scenario::{Assumed, Scenario};
use redrill_sim::trace::{Event, Record, Trace};
use redrill_sim::words::list;

use super::Diagnostic;
use super::units::duration_text;
use super::unknown::{Tried, Unknown};

/// The settings that `redrill check` lists as assumed.
pub(crate) fn listed(scenario: &Scenario) -> Option<String> {
    let assumed = scenario.assumed();
    let timeout_ms = scenario.config.cluster_node_timeout_ms;
    let mut listed = unknown_times(assumed, scenario.engine, timeout_ms);
    if assumed.persistence {
        listed.push("no persistence (a restarted node has lost its data)".to_owned());
    }
    (!listed.is_empty()).then(|| format!("not in the drill, so assumed: {}", listed.join(", ")))
}

/// Gives a scenario the caveats of these warnings. Returns those to show: one that the drill accepts has nothing more to say.
pub(crate) fn with_caveats(
    scenario: &mut Scenario,
    mut warnings: Vec<Diagnostic>,
) -> Vec<Diagnostic> {
    let accepted = &scenario.allowed.caveats;
    warnings.retain(|warning| {
        warning
            .caveat()
            .is_none_or(|caveat| !accepted.contains(&caveat.kind))
    });
    scenario
        .caveats
        .extend(warnings.iter().filter_map(Diagnostic::caveat));
    warnings
}

/// Gives a scenario the caveats of what its file does not know, or leaves out.
pub(super) fn add_caveats(scenario: &mut Scenario, unknowns: &[Unknown]) {
    let all = &mut scenario.caveats;
    let (timeout, others): (Vec<_>, Vec<_>) = unknowns
        .iter()
        .partition(|unknown| unknown.fact.tried == Tried::Never);
    for (kind, unknowns) in [
        (CaveatKind::UnknownNodeTimeout, timeout),
        (CaveatKind::UnknownValues, others),
    ] {
        let keys: Vec<String> = unknowns
            .iter()
            .map(|unknown| unknown.key().to_string())
            .collect();
        let clauses: Vec<String> = unknowns.into_iter().map(Unknown::assumption).collect();
        all.extend((!clauses.is_empty()).then(|| Caveat {
            kind,
            words: format!(
                "The limits are checked only for the case that {}. Set {} in the drill.",
                list(&clauses),
                list(&keys)
            ),
        }));
    }
    for supervisor in &scenario.deployment.supervisors {
        let words: Vec<&str> = supervisor
            .not_simulated
            .iter()
            .map(|part| part.word())
            .collect();
        all.extend((!words.is_empty()).then(|| Caveat {
            kind: CaveatKind::PodFeatures,
            words: format!(
                "These features of the pods of {} are not simulated: {}.",
                supervisor.name,
                list(&words)
            ),
        }));
    }
}

/// Which assumptions a result depends on.
pub(crate) fn decisive(trace: &Trace, result: &Measures) -> Vec<(Bearing, String)> {
    let header = &trace.header;
    let Some(assumed) = header.expected.as_ref().map(|expected| expected.assumed) else {
        return Vec::new();
    };
    let mut sentences = Vec::new();
    let lost = result.lost_by_cause.get(LossCause::NotPersisted.code());
    // Files do not help a node that has lost its disk.
    let is_erased = |record: &Record| matches!(record.event, Event::DiskErased { .. });
    if lost.is_some_and(|writes| *writes > 0)
        && assumed.persistence
        && !trace.records.iter().any(is_erased)
    {
        // That is the worst case.
        sentences.push((Bearing::Describes,
            "The drill does not say what the nodes save, so they had no AOF and no save points. Set `appendonly` \
             and `save` as in your redis.conf."
                .to_owned(),
        ));
    }
    let times = unknown_times(assumed, header.engine, header.node_timeout_ms);
    if assumed.is_real && !result.outages.is_empty() && !times.is_empty() {
        let kind = if assumed.node_timeout {
            CaveatKind::UnknownNodeTimeout
        } else {
            CaveatKind::UnknownValues
        };
        sentences.push((
            Bearing::Weakens(kind),
            format!(
                "The times depend on settings that the drill does not have. Assumed: {}.",
                times.join(", ")
            ),
        ));
    }
    // Real servers refuse `[data]`, and built-in nodes make no system calls.
    let kind = if header.servers.is_some() {
        CaveatKind::SystemCalls
    } else {
        CaveatKind::CommandCost
    };
    sentences.extend(header.not_simulated.iter().map(|(node, what)| {
        (
            Bearing::Weakens(kind),
            format!("In production, {node} may behave differently: {what}."),
        )
    }));
    sentences
}

/// The engine and the node-timeout, if the drill does not set them.
fn unknown_times(assumed: Assumed, engine: Engine, node_timeout_ms: i64) -> Vec<String> {
    let mut times = Vec::new();
    if assumed.engine {
        times.push(engine.name().to_owned());
    }
    if assumed.node_timeout {
        let text = duration_text(node_timeout_ms as f64 * 1000.0);
        times.push(format!("cluster-node-timeout {text}"));
    }
    times
}
