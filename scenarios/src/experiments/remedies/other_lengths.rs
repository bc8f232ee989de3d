//! The overrides that make the faults of a drill shorter or longer.

use redrill_sim::fault::syntax::{Lasts, Syntax};
use toml::Value;

use crate::advice::change::durations::seconds;
use crate::builder::Drill;

/// How long a fault lasts, and the key that decides it.
struct Length {
    key: &'static str,
    us: u64,
    /// The key has the sum of this and the length.
    since_us: u64,
}

/// `None` if no step has a fixed length. A longer fault gets a longer drill.
pub(super) fn scaled(drill: &Drill, scale: fn(u64) -> u64) -> Option<Vec<String>> {
    let steps = drill.written_steps();
    let duration_us = drill.scenario().duration_us;
    let (mut set, mut added_us) = (Vec::new(), 0);
    for (index, step) in steps.iter().enumerate() {
        let length = own_length(step)
            .or_else(|| since_crash(step, &steps[..index]))
            .or_else(|| until_end(step, duration_us));
        let Some(Length { key, us, since_us }) = length else {
            continue;
        };
        let time = seconds(since_us.saturating_add(scale(us)));
        set.push(format!("step.{}.{key}={time}", index + 1));
        added_us = scale(us).saturating_sub(us).max(added_us);
    }
    if set.is_empty() {
        return None;
    }
    set.push(format!("duration={}", seconds(duration_us + added_us)));
    Some(set)
}

fn own_length(step: &Value) -> Option<Length> {
    ["for", "restart-after"].into_iter().find_map(|key| {
        Some(Length {
            key,
            us: time_us(step, key)?,
            since_us: 0,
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
        since_us,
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
        since_us: 0,
    })
}

/// `None` if the step lacks the key, or draws its value.
pub(super) fn time_us(step: &Value, key: &str) -> Option<u64> {
    let time = crate::drill::duration(step.get(key)?.as_str()?)?;
    u64::try_from(time.as_micros()).ok()
}
