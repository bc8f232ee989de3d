//! The only ways in which a run gets a note or a caveat. Each needs a [`Bearing`].

use redrill_sim::checkers::Findings;
use redrill_sim::scenario::caveat::{Bearing, Caveat, CaveatKind};
use redrill_sim::scenario::{Expectation, Expected};
use redrill_sim::trace::Trace;

use super::RunSummary;
use crate::results::measures::{Measures, OutageReason, ShardOutage};

/// Those of the drill, and those that only its run shows.
pub(super) fn of(
    expected: &Expected,
    trace: &Trace,
    findings: &Findings,
    measures: &Measures,
) -> Vec<Caveat> {
    let mut all = expected.caveats.clone();
    let mut add = |kind, words: String| all.push(Caveat { kind, words });
    for server in &expected.unknown_servers {
        add(CaveatKind::UnknownServer, server.to_string());
    }
    if measures.has_lost_clients() {
        add(
            CaveatKind::LostClients,
            "Some clients had not found all nodes when the run ended.".to_owned(),
        );
    }
    if let Some(outage) = undecided_outage(expected, trace, measures) {
        let words = format!(
            "The drill ended too soon to show whether a replica takes over for {}'s shard.",
            outage.shard
        );
        add(CaveatKind::OpenOutages, words);
    }
    if let Some(words) = unchecked_writes(expected, trace, findings, measures) {
        add(CaveatKind::UncheckedWrites, words.to_owned());
    }
    all.retain(|caveat| expected.is_weakened_by(caveat.kind));
    all
}

/// A step without `expect` may stop a shard for less than a node-timeout. This outage is that short only because the drill
/// has ended.
fn undecided_outage<'m>(
    expected: &Expected,
    trace: &Trace,
    measures: &'m Measures,
) -> Option<&'m ShardOutage> {
    let has_no_expect = |step| expected.steps.iter().all(|own| own.step != step);
    measures.outages.iter().find(|outage| {
        outage.is_open
            && !outage.failed_over
            && outage.reason == OutageReason::MasterLost
            && outage.lasted_ms < trace.header.node_timeout_ms as f64
            && outage.step.is_some_and(has_no_expect)
    })
}

/// Why a limit of the user for lost writes says little, although it is met.
fn unchecked_writes(
    expected: &Expected,
    trace: &Trace,
    findings: &Findings,
    measures: &Measures,
) -> Option<&'static str> {
    let has_limit = expected
        .limits
        .iter()
        .any(|limit| limit.measure.is_of_lost_writes() && limit.is_of_user() && limit.is_upper());
    let has_programs = trace.header.clients.iter().any(|client| client.is_program);
    if !has_limit {
        None
    } else if measures.unchecked_writes.is_some() {
        Some("The limit for lost writes does not cover some writes of the steps.")
    } else if findings.ledger.acknowledged == 0 && findings.ledger.audited == 0 && !has_programs {
        Some("No write has tested the limit for lost writes.")
    } else {
        None
    }
}

impl RunSummary {
    /// What a reader should know about the run, such as the settings that it has assumed.
    #[must_use]
    pub fn notes(&self) -> &[String] {
        &self.assumed
    }

    /// Lets another run of the same seed decide these limits. If that was aborted, so is this one.
    pub fn take_limits_from(&mut self, other: Self, limits: &[Expectation]) {
        let Some((own, decisive)) = self.measures.as_mut().zip(other.measures.as_ref()) else {
            if self.measures.is_some() {
                *self = other;
            }
            return;
        };
        for limit in limits {
            let sample = decisive.sample_for(limit.measure, &limit.text);
            own.limited.insert(limit.text.clone(), sample);
        }
        self.caveats = other.caveats;
    }

    /// Adds a note, unless the run has it. One that weakens what the drill expects also keeps the run from passing.
    pub fn note(&mut self, bearing: Bearing, words: String, expected: &Expected) {
        if self.assumed.contains(&words) {
            return;
        }
        if let Bearing::Weakens(kind) = bearing
            && expected.is_weakened_by(kind)
        {
            let words = words.clone();
            self.caveats.push(Caveat { kind, words });
        }
        self.assumed.push(words);
    }
}
