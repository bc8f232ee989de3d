//! Reads a drill with the values that a sweep or a search varies.
//!
//! If these make the steps end later, the drill lasts that much longer. Otherwise it would cut a long fault short, and the
//! result would call that fault harmless.

use redrill_sim::scenario::{Scenario, Trigger};

use crate::advice::change::durations::seconds;
use crate::drill::{InvalidDrill, ParsedDrill, duration};

/// Parses the drill with these overrides.
pub(super) type Load<'a> = &'a dyn Fn(&[String]) -> Result<ParsedDrill, InvalidDrill>;

pub(super) struct Variant {
    pub(super) scenario: Scenario,
    /// All its overrides, as `path=value`.
    pub(super) set: Vec<String>,
}

impl Variant {
    /// `base` is the drill with only the `fixed` overrides. `varied` has paths and their values.
    pub(super) fn of(
        base: &Scenario,
        fixed: &[String],
        varied: &[(&str, &str)],
        load: Load<'_>,
    ) -> Result<Self, InvalidDrill> {
        let longer = |by_us: u64| {
            let own = varied.iter().map(|(path, value)| format!("{path}={value}"));
            let mut set: Vec<String> = fixed.iter().cloned().chain(own).collect();
            set.extend(
                (by_us > 0).then(|| format!("duration={}", seconds(base.duration_us + by_us))),
            );
            let scenario = load(&set)?.scenario;
            Ok::<_, InvalidDrill>(Self { scenario, set })
        };
        let plain = longer(0);
        let of_steps = varied.iter().filter(|(path, _)| path.starts_with("step."));
        let times = of_steps.filter_map(|(_, value)| duration(value.trim_matches(['"', '\''])));
        let most_us: u64 = times.map(|time| time.as_micros() as u64).sum();
        if most_us == 0 || varied.iter().any(|(path, _)| *path == "duration") {
            return plain;
        }
        let end_us = match &plain {
            Ok(plain) => end_of_steps_us(&plain.scenario),
            // A step that begins after the end is an error, so we need a longer drill even to see it.
            Err(_) => longer(most_us).map_or(0, |longer| end_of_steps_us(&longer.scenario)),
        };
        let later_us = end_us.saturating_sub(end_of_steps_us(base));
        let is_long_enough =
            |plain: &Self| plain.scenario.duration_us >= base.duration_us + later_us;
        if later_us == 0 || plain.as_ref().is_ok_and(is_long_enough) {
            return plain;
        }
        longer(later_us)
    }
}

/// When the last step ends, as far as that is known before the run.
fn end_of_steps_us(scenario: &Scenario) -> u64 {
    let (mut start_us, mut end_us) = (0, 0);
    for step in &scenario.steps {
        start_us = match step.trigger {
            Trigger::At { at_us, jitter_us } => at_us + jitter_us,
            Trigger::After { delay_us, .. } | Trigger::Then { delay_us } => start_us + delay_us,
            Trigger::Before | Trigger::Repair { .. } => start_us,
        };
        end_us = end_us.max(start_us + step.length_us().unwrap_or(0));
    }
    end_us
}
