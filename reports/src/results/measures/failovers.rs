//! Failovers: their causes, and the duration of their phases.

use redrill_node::FailoverKind;
use redrill_sim::trace::PauseKind;
use redrill_sim::weather::WeatherKind;
use serde::{Deserialize, Serialize};

use super::{rounded_to_us, since_ms};
use crate::history::{self, Cause, Fault, History, Length, Window};

/// A promotion. Times are in ms after the fault that caused it, unless stated otherwise.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Failover {
    /// Name of the old master.
    pub node: String,
    /// Name of the promoted replica.
    pub promoted: String,
    /// The epoch of the election.
    pub epoch: u64,
    pub how: FailoverHow,
    /// Index of the step that caused it, if one did.
    pub step: Option<u16>,
    /// The kind of weather that caused it, if no step did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weather: Option<WeatherKind>,
    /// Whether the failover was unjustified: the old master was not out for the node-timeout, or only
    /// the weather had paused it and it survived. `step` and `weather` say what made it look failed.
    #[serde(rename = "false")]
    pub is_false: bool,
    /// Start of the fault, ms after the cluster had formed: the outage of the old master, or the
    /// operator's command. `None` if nothing caused the failover. Then the other times count from
    /// the first PFAIL.
    pub fault_at_ms: Option<f64>,
    /// First PFAIL for the old master.
    pub first_pfail_ms: Option<f64>,
    /// First FAIL for the old master.
    pub fail_ms: Option<f64>,
    /// First request for votes by one of its replicas.
    pub election_start_ms: Option<f64>,
    /// First vote for the winner.
    pub first_vote_ms: Option<f64>,
    pub won_ms: f64,
    /// When the last unaffected node reported `cluster_state:ok` again. `None` if no unaffected
    /// node had changed to fail, or if one of them did not recover.
    pub state_ok_ms: Option<f64>,
    /// The longest time without an acknowledged write to the old master's slots. Only clients that
    /// could reach the winner count, and only gaps that overlap the failover or its outage. A gap
    /// ends with the drill at the latest. `None` if there were no writes to these slots.
    pub write_gap_ms: Option<f64>,
    /// Whether the write gap is a lower bound: the drill ended or undid all faults first, or clients tried too rarely.
    #[serde(default)]
    pub write_gap_is_open: bool,
    /// The same for reads.
    #[serde(default)]
    pub read_gap_ms: Option<f64>,
    /// The same for the read gap.
    #[serde(default)]
    pub read_gap_is_open: bool,
    /// First acknowledged write to the old master's slots after the promotion, by a client that
    /// could reach the winner. `None` if there was none.
    #[serde(default)]
    pub first_write_ms: Option<f64>,
}

/// What started a failover.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailoverHow {
    /// The replicas noticed that the master had failed.
    #[default]
    Automatic,
    /// `CLUSTER FAILOVER`.
    Manual,
    /// `CLUSTER FAILOVER FORCE`.
    Force,
    /// `CLUSTER FAILOVER TAKEOVER`.
    Takeover,
}

/// The durations of the phases.
impl Failover {
    /// Whether the weather made the old master look failed, although it was not.
    #[must_use]
    pub fn host_survived(&self) -> bool {
        self.weather.is_some_and(WeatherKind::host_survives) && self.is_false
    }

    /// From the first PFAIL to the first FAIL, ms.
    #[must_use]
    pub fn agreement_ms(&self) -> Option<f64> {
        Some(rounded_to_us(self.fail_ms? - self.first_pfail_ms?))
    }

    /// From the first FAIL to the first request for votes, ms.
    #[must_use]
    pub fn election_delay_ms(&self) -> Option<f64> {
        Some(rounded_to_us(self.election_start_ms? - self.fail_ms?))
    }

    /// From the first request for votes to the promotion, ms. Includes failed elections.
    #[must_use]
    pub fn vote_ms(&self) -> Option<f64> {
        Some(rounded_to_us(self.won_ms - self.election_start_ms?))
    }

    /// From the promotion until the last unaffected node reports `cluster_state:ok`, ms.
    #[must_use]
    pub fn convergence_ms(&self) -> Option<f64> {
        Some(rounded_to_us(self.state_ok_ms? - self.won_ms).max(0.0))
    }

    /// From the promotion to the first acknowledged write, ms.
    #[must_use]
    pub fn catch_up_ms(&self) -> Option<f64> {
        Some(rounded_to_us(self.first_write_ms? - self.won_ms))
    }
}

impl From<FailoverKind> for FailoverHow {
    fn from(kind: FailoverKind) -> Self {
        match kind {
            FailoverKind::Automatic => Self::Automatic,
            FailoverKind::Manual => Self::Manual,
            FailoverKind::Force => Self::Force,
            FailoverKind::Takeover => Self::Takeover,
        }
    }
}

/// One for each failover: the operations that show what it did to clients.
pub(super) fn windows<'a>(history: &'a History<'_>) -> impl Iterator<Item = Window<'a>> {
    let mut spans: Vec<_> = history
        .failovers
        .iter()
        .map(history::Failover::span)
        .collect();
    for outage in &history.outages {
        for index in &outage.failovers {
            spans[*index].to_us = spans[*index].to_us.max(outage.span.to_us);
        }
    }
    let each = history.failovers.iter().zip(spans);
    each.map(|(failover, span)| Window {
        slots: &failover.promotion.slots,
        out_of_reach: &failover.promotion.out_of_reach,
        span,
    })
}

pub(super) fn all(history: &History<'_>) -> Vec<Failover> {
    let open: Vec<_> = history
        .notable_outages()
        .filter(|outage| outage.length.is_lower_bound)
        .collect();
    let all = history
        .failovers
        .iter()
        .zip(windows(history))
        .map(|(failover, window)| {
            let promotion = &failover.promotion;
            // A step gets no credit for what only our healing may have made possible.
            let is_after_healing = promotion.at_us >= history.times.healed_us()
                && open
                    .iter()
                    .any(|outage| outage.has_any_of(&promotion.slots));
            let fault = failover.fault.filter(|_| !is_after_healing);
            measure(history, failover, window, fault.and_then(Fault::step))
        });
    all.collect()
}

fn measure(
    history: &History<'_>,
    failover: &history::Failover,
    window: Window<'_>,
    step: Option<u16>,
) -> Failover {
    let promotion = &failover.promotion;
    let after = |at_us| since_ms(at_us, failover.origin_us);
    let [pfail_us, fail_us, election_us, vote_us] = history.milestones_us(failover);
    let [write_gap, read_gap] = history.gaps(window);
    Failover {
        node: history.model.name_of(promotion.master_id),
        promoted: history.model.name(promotion.node),
        epoch: promotion.epoch,
        how: promotion.how.into(),
        step,
        weather: failover.fault.and_then(|fault| fault.weather),
        is_false: failover.is_false,
        fault_at_ms: failover
            .has_cause
            .then(|| history.times.drill_ms(failover.origin_us)),
        first_pfail_ms: pfail_us.map(after),
        fail_ms: fail_us.map(after),
        election_start_ms: election_us.map(after),
        first_vote_ms: vote_us.map(after),
        won_ms: after(promotion.at_us),
        state_ok_ms: history.state_ok_us(failover).map(after),
        write_gap_ms: write_gap.map(Length::ms),
        write_gap_is_open: write_gap.is_some_and(|gap| gap.is_lower_bound),
        read_gap_ms: read_gap.map(Length::ms),
        read_gap_is_open: read_gap.is_some_and(|gap| gap.is_lower_bound),
        first_write_ms: history.first_write_us(window, promotion.at_us).map(after),
    }
}

/// For how long each master was away that was replaced although it had only paused, or had not failed.
pub(super) fn pauses_ms(history: &History<'_>) -> Vec<f64> {
    let pauses = history.failovers.iter().filter_map(|failover| {
        let absence = failover.absence.as_ref()?;
        let is_stall = absence.is_paused && absence.span.to_us < history.times.healed_us();
        (is_stall || failover.is_false).then(|| history.times.length(absence.span).ms())
    });
    pauses.collect()
}

pub(super) fn has_replaced_script(history: &History<'_>) -> bool {
    history.failovers.iter().any(|failover| {
        let script = |absence: &history::Absence| {
            history.nodes.whole(
                absence.node,
                Cause::Stalled(PauseKind::Script),
                absence.span,
            )
        };
        failover.absence.as_ref().and_then(script).is_some()
    })
}
