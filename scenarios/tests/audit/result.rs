//! The JSON of one run, as a user's script would read it.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde_json::Value;

use crate::actions::MOVED_SLOTS;
use crate::span::Span;

#[derive(Deserialize)]
pub(crate) struct RunResult {
    pub(crate) outages: Vec<Outage>,
    pub(crate) failovers: Vec<Failover>,
    pub(crate) steps: Vec<Step>,
    pub(crate) coverage_gap_ms: f64,
    pub(crate) lost_acked_writes: usize,
    pub(crate) unexpected_outages: Vec<String>,
    #[serde(default)]
    pub(crate) lower_bounds: BTreeMap<String, String>,
}

#[derive(Deserialize)]
pub(crate) struct Outage {
    pub(crate) shard: String,
    pub(crate) step: Option<u16>,
    pub(crate) weather: Option<String>,
    pub(crate) from_ms: f64,
    pub(crate) lasted_ms: f64,
    pub(crate) is_open: bool,
    #[serde(default)]
    pub(crate) is_permanent: bool,
    pub(crate) reason: String,
    pub(crate) successor: Option<String>,
    pub(crate) failed_over: bool,
    pub(crate) deserved_failover: bool,
    #[serde(flatten)]
    pub(crate) gaps: Gaps,
    pub(crate) explanation: String,
}

impl Outage {
    pub(crate) fn span(&self) -> Span {
        Span::new(self.from_ms, self.from_ms + self.lasted_ms)
    }

    /// Otherwise the shard was served, and only the clients failed.
    pub(crate) fn is_down(&self) -> bool {
        self.lasted_ms > 0.0
    }

    /// By the manual, such an outage needs no `expect`.
    pub(crate) fn is_passing_weather(&self) -> bool {
        self.weather
            .as_deref()
            .is_some_and(|kind| !["crash", "zone-outage", "maintenance", "probe"].contains(&kind))
    }

    /// We do not follow the owners of single slots, so we cannot check the causes of such an outage.
    pub(crate) fn is_of_moved_slots(&self) -> bool {
        crate::sentences::slots(&self.explanation)
            .is_some_and(|slots| MOVED_SLOTS.contains(slots.end()))
    }

    pub(crate) fn is_pause(&self) -> bool {
        self.is_passing_weather() && self.weather.as_deref() != Some("disturbance")
    }

    pub(crate) fn follows_another(&self) -> bool {
        matches!(self.reason.as_str(), "full-coverage" | "no-quorum")
    }
}

impl fmt::Debug for Outage {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Span { from, to } = self.span();
        write!(out, "{} {from:.1}..{to:.1} {}", self.shard, self.reason)
    }
}

#[derive(Deserialize)]
pub(crate) struct Failover {
    pub(crate) node: String,
    pub(crate) promoted: String,
    pub(crate) epoch: u64,
    pub(crate) how: String,
    pub(crate) step: Option<u16>,
    #[serde(rename = "false")]
    pub(crate) is_false: bool,
    pub(crate) fault_at_ms: Option<f64>,
    pub(crate) first_pfail_ms: Option<f64>,
    pub(crate) fail_ms: Option<f64>,
    pub(crate) election_start_ms: Option<f64>,
    pub(crate) first_vote_ms: Option<f64>,
    pub(crate) won_ms: f64,
    pub(crate) first_write_ms: Option<f64>,
    #[serde(flatten)]
    pub(crate) gaps: Gaps,
}

impl fmt::Debug for Failover {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{} to {}, step {:?}, ",
            self.node, self.promoted, self.step
        )?;
        write!(out, "{} ms after {:?}", self.won_ms, self.fault_at_ms)
    }
}

#[derive(Deserialize, Debug)]
pub(crate) struct Gaps {
    write_gap_ms: Option<f64>,
    write_gap_is_open: bool,
    read_gap_ms: Option<f64>,
    read_gap_is_open: bool,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Measured {
    pub(crate) value: f64,
    pub(crate) is_lower_bound: bool,
}

impl Gaps {
    pub(crate) fn get(&self, is_write: bool) -> Option<Measured> {
        Some(if is_write {
            Measured {
                value: self.write_gap_ms?,
                is_lower_bound: self.write_gap_is_open,
            }
        } else {
            Measured {
                value: self.read_gap_ms?,
                is_lower_bound: self.read_gap_is_open,
            }
        })
    }
}

#[derive(Deserialize, Debug)]
pub(crate) struct Step {
    pub(crate) step: u16,
    pub(crate) began_ms: f64,
    pub(crate) failovers: usize,
    #[serde(default)]
    pub(crate) not_replaced: Vec<String>,
}

/// Results leave out some lists if they are empty.
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

#[track_caller]
pub(crate) fn number(value: &Value) -> f64 {
    value.as_f64().unwrap()
}

#[track_caller]
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// The first place at which two values differ, with both sides.
pub(crate) fn difference(one: &Value, other: &Value) -> Option<String> {
    match (one, other) {
        _ if one == other => None,
        (Value::Object(left), Value::Object(right)) => {
            let mut keys = left.keys().chain(right.keys());
            keys.find_map(|key| Some(format!(".{key}{}", difference(&one[key], &other[key])?)))
        }
        (Value::Array(left), Value::Array(right)) if left.len() == right.len() => left
            .iter()
            .zip(right)
            .find_map(|(one, other)| difference(one, other)),
        _ => Some(format!(": {one} or {other}")),
    }
}
