//! Makes the times and limits of a drill of the library fit another cluster. A drill of the user stays as it is written.

use redrill_node::Config;
use redrill_sim::scenario::Unit;
use redrill_sim::scenario::caveat::Bearing;

use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::expectations::{ANY, measure_of};
use crate::drill::tree::{Node, Table, Value};
use crate::drill::units::duration_us;

pub(super) const NODE_TIMEOUT: &str = "cluster-node-timeout";

const TIMES_OF_STEPS: [&str; 6] = ["at", "then", "jitter", "delay", "for", "restart-after"];

/// A failure is noticed after at most so many node-timeouts. The rest of a failover does not depend on the node-timeout.
const DETECTION: f64 = 1.5;

/// With a longer node-timeout everything takes longer in proportion, so that a fault that outlasted it still does. With
/// a shorter one only the limits change. A drill that names no node-timeout is meant for any.
pub(super) fn follow(drill: &mut Table, cluster: &Table, diagnostics: &mut Diagnostics) {
    let default_us = Config::default().cluster_node_timeout_ms as f64 * 1000.0;
    let new_us = node_timeout_us(cluster).unwrap_or(default_us);
    let Some(old_us) = node_timeout_us(drill).filter(|it| *it != new_us) else {
        return;
    };
    let factor = (new_us / old_us).max(1.0);
    let stretch = |node: &mut Node| {
        if let Some(us) = time_us(node) {
            node.value = Value::Text(time_text(us * factor));
        }
    };
    let mut scaled: Vec<String> = Vec::new();
    for entry in &mut drill.entries {
        match (entry.key.value.as_str(), &mut entry.value.value) {
            ("duration" | "converge-within", _) => stretch(&mut entry.value),
            ("step", Value::List(steps)) => (steps.iter_mut())
                .filter_map(|it| it.value.as_table_mut())
                .flat_map(|it| &mut it.entries)
                .filter(|it| TIMES_OF_STEPS.contains(&it.key.value.as_str()))
                .for_each(|it| stretch(&mut it.value)),
            ("expect", _) => entry.value.change_texts("", &mut |measure, text, _| {
                if measure_of(measure).is_some_and(|it| it.unit() == Unit::Time)
                    && let Some(new) = followed_limit(text, old_us, new_us)
                {
                    scaled.extend((!new.contains('>')).then(|| format!("{measure} {new}")));
                    *text = new;
                }
            }),
            _ => {}
        }
    }
    if let Some(entry) = drill.get("expect")
        && !scaled.is_empty()
    {
        let message = "the limits of a drill of the library follow the cluster's node-timeout";
        let label = format!("here: {}", scaled.join(", "));
        let draft = Draft::warning(Bearing::Describes, message, entry.key.span, label);
        diagnostics.add(draft.help("a gate needs its own limits: add --expect"));
    }
}

/// A limit below the node-timeout is not about the detection of a failure.
fn followed_limit(text: &str, old_us: f64, new_us: f64) -> Option<String> {
    let (comparison, bound) = split(text);
    let us = duration_us(bound).ok().filter(|it| *it >= old_us)?;
    let us = match new_us > old_us {
        true => us * new_us / old_us,
        false => (us - DETECTION * (old_us - new_us)).max(us * new_us / old_us),
    };
    Some(format!("{comparison} {}", time_text(us)))
}

/// "At least so bad", "three failovers" and "any loss" describe the drill's own cluster. Upper limits of times and shares,
/// and "none", are what anybody wants.
pub(super) fn drop_limits_of_own_cluster(drill: &mut Table, diagnostics: &mut Diagnostics) {
    let Some(entry) = drill.get_mut("expect") else {
        return;
    };
    let span = entry.key.span;
    let Some(limits) = entry.value.value.as_table_mut() else {
        return;
    };
    let mut dropped: Vec<String> = Vec::new();
    limits.entries.retain_mut(|entry| {
        let name = &entry.key.value;
        let is_count = measure_of(name).is_some_and(|it| it.unit() == Unit::Number);
        let mut stays = |limit: &Node| {
            let Value::Text(text) = &limit.value else {
                return true;
            };
            let (comparison, bound) = split(text);
            let stays = text != ANY && !comparison.contains('>') && (!is_count || bound == "0");
            dropped.extend((!stays).then(|| format!("{name} {text}")));
            stays
        };
        let Value::List(all) = &mut entry.value.value else {
            return stays(&entry.value);
        };
        all.retain(stays);
        !all.is_empty()
    });
    if !dropped.is_empty() {
        let message = "some limits describe the drill's own cluster, and are not checked";
        diagnostics.add(Draft::warning(
            Bearing::Describes,
            message,
            span,
            format!("not checked: {}", dropped.join(", ")),
        ));
    }
}

/// `max <` and `11s`.
fn split(limit: &str) -> (&str, &str) {
    let end = limit.rfind(['<', '>', '=']).map_or(0, |it| it + 1);
    (&limit[..end], limit[end..].trim())
}

fn node_timeout_us(drill: &Table) -> Option<f64> {
    let value = &drill.table("config")?.get(NODE_TIMEOUT)?.value;
    let ms = match (&value.value, value.value.as_text()) {
        (Value::Integer(ms), _) => Some(*ms as f64),
        (_, text) => text.and_then(|it| it.trim().parse().ok()),
    };
    let us = ms.map(|ms| ms * 1000.0).or_else(|| time_us(value));
    us.filter(|it| *it > 0.0)
}

pub(super) fn time_us(node: &Node) -> Option<f64> {
    duration_us(node.value.as_text()?)
        .ok()
        .filter(|it| *it >= 0.0)
}

pub(super) fn time_text(us: f64) -> String {
    format!("{}s", us.round() / 1e6)
}
