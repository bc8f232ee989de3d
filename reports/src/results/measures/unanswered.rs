//! Outages of masters as version 0.1 reported them. Scripts and programs still read them.

use redrill_sim::weather::WeatherKind;
use serde::{Deserialize, Serialize};
use tiny_sort::stable::sort_by;

use super::outages::seen_by_clients;
use crate::history::{Absence, Fault, History, NOTABLE_US, Span, Window};

/// An outage of a master that no failover answered. This is an old name: [`super::ShardOutage`] also says how long
/// the shard could not serve, and why.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Unanswered {
    /// Name of the master.
    pub node: String,
    /// Index of the step that caused the outage, if one did.
    pub step: Option<u16>,
    /// The kind of weather that caused the outage, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weather: Option<WeatherKind>,
    /// Start, ms after the cluster had formed.
    pub fault_at_ms: f64,
    /// How long the master was down, paused or cut off, ms. It may serve only some time after that.
    pub out_ms: f64,
    /// Whether it ended only because the drill undid all faults.
    pub is_open: bool,
    /// Whether a failover should have answered it.
    pub deserved_failover: bool,
    /// See [`super::Failover::write_gap_ms`].
    pub write_gap_ms: Option<f64>,
    pub write_gap_is_open: bool,
    pub read_gap_ms: Option<f64>,
    pub read_gap_is_open: bool,
}

/// The unanswered outages of a run in chronological order, if they lasted for a second or for the node-timeout.
pub(super) fn all(history: &History<'_>) -> Vec<Unanswered> {
    let drill = Span::new(history.times.formed_us, history.times.healed_us());
    let absences = history.nodes.absences_of_masters().filter(|absence| {
        let least_us = NOTABLE_US.min(history.nodes.timeout_us(absence.span.from_us));
        let mut failovers = history.failovers.iter();
        drill.contains(absence.span.from_us)
            && absence.span.within(drill).length_us() >= least_us
            && !history.was_replaced(absence, absence.span.to_us)
            && failovers.all(|failover| failover.absence.as_ref() != Some(absence))
    });
    let mut all: Vec<_> = absences
        .map(|absence| unanswered(history, absence))
        .collect();
    sort_by(&mut all, |one, other| {
        one.fault_at_ms.total_cmp(&other.fault_at_ms)
    });
    all
}

fn unanswered(history: &History<'_>, absence: &Absence) -> Unanswered {
    let window = Window {
        slots: &absence.slots,
        out_of_reach: &[],
        span: absence.span,
    };
    let seen = seen_by_clients(history, window);
    let length = history.times.length(absence.span);
    Unanswered {
        node: history.model.name(absence.node),
        step: absence.fault.and_then(Fault::step),
        weather: absence.fault.and_then(|fault| fault.weather),
        fault_at_ms: seen.from_ms,
        out_ms: length.ms(),
        is_open: length.is_lower_bound,
        deserved_failover: history.nodes.is_failure(absence, history.times.healed_us()),
        write_gap_ms: seen.write_gap_ms,
        write_gap_is_open: seen.write_gap_is_open,
        read_gap_ms: seen.read_gap_ms,
        read_gap_is_open: seen.read_gap_is_open,
    }
}
