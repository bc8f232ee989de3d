//! What a run could not measure completely.
//!
//! No measure is negative. So one that could not be taken at all is a lower bound too: "at least 0", which people read as
//! "unknown". Numbers stay numbers, and there is only one special case for everything that reads them.

use std::collections::BTreeMap;

use redrill_sim::checkers::Findings;
use redrill_sim::scenario::{Measure, Unit};
use redrill_sim::trace::{Event, Evidence, Header, Phase};
use serde::{Deserialize, Serialize};

use super::{Availability, Definition, Measures};
use crate::history::{History, Length};
use crate::text::{grouped, in_unit, rough_time};

/// A value of a measure.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Value {
    /// In ms for times.
    pub value: f64,
    /// Whether it is only a lower bound: an outage had not ended when the drill did, a failover never happened, or see
    /// [`Measures::lower_bounds`].
    pub at_least: bool,
}

impl From<Length> for Value {
    fn from(length: Length) -> Self {
        Self {
            value: length.ms(),
            at_least: length.is_lower_bound,
        }
    }
}

impl Value {
    /// A time with three digits: `32.0 s`, `at least 32.0 s` or `unknown`.
    pub(crate) fn rough_time(self) -> String {
        self.marked("at least ", rough_time(self.value))
    }

    pub(crate) const fn exact(value: f64) -> Self {
        Self {
            value,
            at_least: false,
        }
    }

    pub(crate) const fn at_least(value: f64) -> Self {
        Self {
            value,
            at_least: true,
        }
    }

    /// The value, or infinity if it is only a lower bound. Statistics treat such values as censored.
    #[must_use]
    pub const fn or_infinity(self) -> f64 {
        match self.at_least {
            true => f64::INFINITY,
            false => self.value,
        }
    }

    /// For a sentence: `32.00 s`, `at least 32.00 s` or `unknown`.
    #[must_use]
    pub fn words(self, unit: Unit) -> String {
        self.marked("at least ", in_unit(self.value, unit))
    }

    /// For a table: `32.00 s`, `≥ 32.00 s` or `unknown`.
    #[must_use]
    pub fn cell(self, unit: Unit) -> String {
        self.marked("≥ ", in_unit(self.value, unit))
    }

    /// `text` is the value as the caller formats it.
    pub(crate) fn marked(self, sign: &str, text: String) -> String {
        match self.at_least {
            true if self.value > 0.0 => format!("{sign}{text}"),
            true => "unknown".to_owned(),
            false => text,
        }
    }
}

impl Measures {
    /// Why a measure could not be taken completely. Its true value may be higher, and a 0 means "unknown".
    pub fn why_incomplete(&self, measure: Measure) -> Option<&str> {
        let is_missing = measure == Measure::StaleReads && self.stale_reads.is_none();
        let own = self.lower_bounds.get(&measure).map(String::as_str);
        let reason = if measure != Measure::Loss {
            own
        } else if self.lost_shards.is_empty() {
            own.or(self.why_incomplete(Measure::LostAckedWrites))
        } else {
            // No write can add to the loss of a whole shard.
            None
        };
        reason.or(is_missing.then_some("an older redrill did not measure it"))
    }

    /// The measures of a run that was aborted: all are unknown.
    pub(crate) fn not_taken() -> Self {
        let mut measures = Self::default();
        for &measure in Measure::ALL {
            measures
                .lower_bounds
                .insert(measure, "a run was aborted".to_owned());
        }
        measures
    }
}

/// JSON has the reasons in two fields. The manual sends readers to the second one for these measures.
pub(super) mod json {
    use std::collections::BTreeMap;

    use redrill_sim::scenario::Measure;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    const IN_SECOND_FIELD: [Measure; 2] = [Measure::StaleReads, Measure::RepeatedWrites];

    type Reasons = BTreeMap<Measure, String>;

    #[derive(Serialize, Deserialize)]
    struct Fields {
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        lower_bounds: Reasons,
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        more_lower_bounds: Reasons,
    }

    pub(in super::super) fn serialize<S: Serializer>(
        all: &Reasons,
        out: S,
    ) -> Result<S::Ok, S::Error> {
        let reasons = all.clone().into_iter();
        let (more_lower_bounds, lower_bounds) =
            reasons.partition(|(measure, _)| IN_SECOND_FIELD.contains(measure));
        let fields = Fields {
            lower_bounds,
            more_lower_bounds,
        };
        fields.serialize(out)
    }

    pub(in super::super) fn deserialize<'de, D: Deserializer<'de>>(
        run: D,
    ) -> Result<Reasons, D::Error> {
        let mut fields = Fields::deserialize(run)?;
        fields.lower_bounds.extend(fields.more_lower_bounds);
        Ok(fields.lower_bounds)
    }
}

/// See [`Measures::lower_bounds`].
pub(super) fn of(
    history: &History<'_>,
    findings: &Findings,
    clients: &Availability,
    is_down: bool,
) -> BTreeMap<Measure, String> {
    let trace = history.trace;
    let is_complete = (trace.records.iter().rev()).any(|it| it.event.begins(Phase::Done));
    let is_open = is_down || history.longest_outage().is_lower_bound;
    // The weather goes on for ever, so a run is only a sample of its pauses.
    let mut faults = history.nodes.faults.sources.values();
    let has_pauses = faults.any(|(fault, _)| fault.spares_the_host());
    let was_failing = |is_write| is_open || !has_pauses && clients.was_cut_short(is_write);
    let growing = [
        (Measure::CoverageGap, is_open),
        (Measure::WriteUnavailability, was_failing(true)),
        (Measure::ReadUnavailability, was_failing(false)),
    ];
    let why = |measure: Measure| {
        let definition = Definition::of(measure);
        let lacks = trace.header.lacks(definition.reads);
        if !lacks.is_empty() {
            Some(Evidence::not_shown(&lacks))
        } else if let Some(why) = of_clients(measure, history, findings) {
            Some(why)
        } else if !is_complete {
            Some("the run ended early".to_owned())
        } else {
            let grows = growing.contains(&(measure, true));
            grows.then(|| "the drill ended before the outage did".to_owned())
        }
    };
    Measure::ALL
        .iter()
        .filter_map(|&measure| Some((measure, why(measure)?)))
        .collect()
}

/// Some measures need clients that write or read.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others have no values without clients, or do not need them"
)]
fn of_clients(measure: Measure, history: &History<'_>, findings: &Findings) -> Option<String> {
    let trace = history.trace;
    let has = |is_write: bool| {
        let mut events = trace
            .records
            .iter()
            .map(|it| &it.event)
            .filter(|event| history.part.includes(event));
        events.any(|it| matches!(it, Event::Operation(it) if it.write().is_some() == is_write))
    };
    let ledger = &findings.ledger;
    match measure {
        Measure::WriteUnavailability | Measure::DualMasterTime if !has(true) => {
            Some("no client wrote".to_owned())
        }
        Measure::ReadUnavailability if !has(false) => Some("no client read".to_owned()),
        Measure::LostAckedWrites if !trace.header.has(Evidence::ClientWrites) => Some(
            "not checked, because a client used TLS, a write command that redrill does not know, or very large keys"
                .to_owned(),
        ),
        Measure::LostAckedWrites if ledger.evicted_or_lost > 0 => Some(format!(
            "servers evicted keys, so {} of {} acknowledged writes could not be checked",
            grouped(ledger.unchecked as u64),
            grouped(ledger.acknowledged as u64)
        )),
        Measure::LostAckedWrites if ledger.unchecked > 0 && expiry_hides_versions(&trace.header) => Some(
            "keys that expire hid which writes the real servers had. Built-in nodes can tell".to_owned(),
        ),
        Measure::LostAckedWrites if ledger.unchecked > 0 => Some(format!(
            "{} of {} acknowledged writes could not be checked",
            grouped(ledger.unchecked as u64),
            grouped(ledger.acknowledged as u64)
        )),
        _ => None,
    }
}

fn expiry_hides_versions(header: &Header) -> bool {
    !header.has(Evidence::DataVersions) && header.clients.iter().any(|client| client.keys_expire)
}
