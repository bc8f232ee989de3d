//! The overrides that make the faults of a drill shorter or longer.

use redrill_sim::fault::syntax::{Lasts, Syntax};
use toml::Value;

use crate::advice::change::durations::seconds;
use crate::builder::Drill;

/// How long a fault lasts, and the key that decides it.
struct Length {
    key: &'static str,
    us: u64,
    /// If the key has the time of its end: when it begins.
    since_us: Option<u64>,
}

/// The ends of the faults that have become longer, each with how much later it is.
#[derive(Default)]
struct Delays(Vec<(u64, u64)>);

impl Delays {
    fn at(&self, us: u64) -> u64 {
        let over = self.0.iter().filter(|(end_us, _)| *end_us <= us);
        over.map(|(_, delay_us)| *delay_us).fold(0, u64::max)
    }
}

/// `None` if no step has a fixed length. What follows a longer fault comes later, because an overlap would be another failure.
pub(super) fn scaled(drill: &Drill, scale: fn(u64) -> u64) -> Option<Vec<String>> {
    let steps = drill.written_steps();
    let duration_us = drill.scenario().duration_us;
    let mut order = Vec::from_iter(0..steps.len());
    order.sort_by_key(|index| time_us(&steps[*index], "at"));
    let (mut set, mut delays) = (Vec::new(), Delays::default());
    for index in order {
        let step = &steps[index];
        let mut change = |key, us| set.push(format!("step.{}.{key}={}", index + 1, seconds(us)));
        let length = own_length(step)
            .or_else(|| since_crash(step, &steps[..index]))
            .or_else(|| until_end(step, duration_us));
        let since_us = length.as_ref().and_then(|length| length.since_us);
        // A step without a fixed time is not moved, and delays only the end of the drill.
        let from_us = since_us.or_else(|| time_us(step, "at"));
        let delay_us = match from_us {
            Some(from_us) => delays.at(from_us),
            None => 0,
        };
        if since_us.is_none()
            && delay_us > 0
            && let Some(at_us) = from_us
        {
            change("at", at_us.saturating_add(delay_us));
        }
        let Some(Length { key, us, .. }) = length else {
            continue;
        };
        let value_us = match since_us {
            Some(since_us) => since_us.saturating_add(delay_us).saturating_add(scale(us)),
            None => scale(us),
        };
        change(key, value_us);
        let end_us = from_us.map_or(u64::MAX, |from_us| from_us.saturating_add(us));
        let added_us = scale(us).saturating_sub(us);
        delays.0.push((end_us, delay_us.saturating_add(added_us)));
    }
    if set.is_empty() {
        return None;
    }
    let duration_us = duration_us.saturating_add(delays.at(u64::MAX));
    set.push(format!("duration={}", seconds(duration_us)));
    Some(set)
}

fn own_length(step: &Value) -> Option<Length> {
    ["for", "restart-after"].into_iter().find_map(|key| {
        Some(Length {
            key,
            us: time_us(step, key)?,
            since_us: None,
        })
    })
}

/// Of a step that starts the nodes which an earlier one has stopped.
fn since_crash(step: &Value, earlier: &[Value]) -> Option<Length> {
    let nodes = step.get("restart")?;
    let crash = earlier
        .iter()
        .rfind(|one| one.get("crash") == Some(nodes))?;
    let since_us = time_us(crash, "at")?;
    Some(Length {
        key: "at",
        us: time_us(step, "at")?.checked_sub(since_us)?,
        since_us: Some(since_us),
    })
}

/// A dead node is another failure than one that returns, so a crash keeps its length.
fn until_end(step: &Value, duration_us: u64) -> Option<Length> {
    let has = |key: &str| step.get(key).is_some();
    if Syntax::of_step(has)?.lasts != Lasts::Optional || has("for") || has("crash") {
        return None;
    }
    let mut latest_us = time_us(step, "at")?;
    if has("jitter") {
        latest_us += time_us(step, "jitter")?;
    }
    Some(Length {
        key: "for",
        us: duration_us.checked_sub(latest_us)?,
        since_us: None,
    })
}

/// `None` if the step lacks the key, or draws its value.
pub(super) fn time_us(step: &Value, key: &str) -> Option<u64> {
    let time = crate::drill::duration(step.get(key)?.as_str()?)?;
    u64::try_from(time.as_micros()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn three_times(steps: &str) -> String {
        let drill = Drill::parse(format!("duration = '30s'\nstep = [{steps}]")).unwrap();
        scaled(&drill, |us| us * 3).unwrap().join(" ")
    }

    #[test]
    fn a_fault_that_follows_another_still_does_if_both_are_longer() {
        assert_eq!(
            three_times(
                "{ at = '9s', stall = 'm2', for = '2s' }, { at = '1s', crash = 'r2' }, { at = '5s', restart = 'r2' }"
            ),
            "step.3.at=13s step.1.at=17s step.1.for=6s duration=42s"
        );
    }

    #[test]
    fn faults_that_overlap_keep_their_starts() {
        assert_eq!(
            three_times(
                "{ at = '1s', stall = 'r2', for = '4s' }, { at = '2s', stall = 'm2', for = '2s' }"
            ),
            "step.1.for=12s step.2.for=6s duration=38s"
        );
    }
}
