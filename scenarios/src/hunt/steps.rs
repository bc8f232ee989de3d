//! Reads and changes the steps of a drill that is a table.

use toml::{Table, Value};

use super::dice::Dice;
use super::generate::{Shape, ms};

/// The keys that say when a random step happens.
const TRIGGER: [&str; 4] = ["at", "after", "nth", "delay"];

pub(super) fn of(drill: &Table) -> Vec<Table> {
    let steps = drill
        .get("step")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    steps.filter_map(Value::as_table).cloned().collect()
}

pub(super) fn replace(drill: &mut Table, steps: Vec<Table>) {
    drill.insert("step".into(), steps.into());
}

pub(super) fn milliseconds(table: &Table, key: &str) -> Option<u64> {
    let duration = crate::drill::duration(table.get(key)?.as_str()?)?;
    u64::try_from(duration.as_millis()).ok()
}

/// How long the fault of a step lasts.
pub(super) fn length_ms(step: &Table) -> u64 {
    let length_ms = milliseconds(step, "for").or_else(|| milliseconds(step, "restart-after"));
    length_ms.unwrap_or(0)
}

pub(super) fn reshard_of(step: &Table) -> Option<&Value> {
    step.get("move-slots")
}

/// Two different reshards contradict each other, and the nodes do what they are told.
pub(super) fn goes_with(step: &Table, reshard: Option<&Value>) -> bool {
    reshard_of(step).is_none_or(|it| Some(it) == reshard)
}

/// Lets an optional step happen some time after another one, or after the start if that has no time of its own.
pub(super) fn put_after(step: &mut Table, other: &Table, later_ms: i64) {
    step.retain(|key, _| !TRIGGER.contains(&key));
    let key = if other.contains_key("after") {
        "delay"
    } else {
        "at"
    };
    let trigger = other.iter().filter(|it| TRIGGER.contains(&it.0.as_str()));
    step.extend(trigger.map(|(key, value)| (key.clone(), value.clone())));
    let time_ms = milliseconds(other, key)
        .unwrap_or(0)
        .saturating_add_signed(later_ms);
    step.insert(key.into(), ms(time_ms));
    step.insert("optional".into(), true.into());
}

/// From a millisecond to a few node-timeouts, each order of magnitude equally often. A fifth are negative.
pub(super) fn near_ms(shape: &Shape, dice: &mut Dice) -> i64 {
    let later_ms = (10_f64.powf(dice.draw(-3.0..0.7)) * shape.node_timeout_ms as f64) as i64;
    if dice.chance(0.2) {
        -later_ms
    } else {
        later_ms
    }
}

/// The nodes of the shards that a step names, or else all.
pub(super) fn neighbors(step: &Table, shape: &Shape) -> Vec<String> {
    let text = step.to_string();
    let words = Vec::from_iter(text.split(|it: char| !it.is_alphanumeric() && it != '-'));
    let named = shape
        .shards
        .iter()
        .filter(|shard| shard.iter().any(|it| words.contains(&it.as_str())));
    let nodes = Vec::from_iter(named.flatten().cloned());
    if nodes.is_empty() {
        shape.nodes()
    } else {
        nodes
    }
}
