//! Joins a drill with the cluster that its own `on-cluster` names. Each value of both files applies, or the drill is refused.

use redrill_node::{Config, Engine};

use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::tree::{Entry, Table, Value};
use crate::drill::unknown::{CONFLICT, UNKNOWN};

/// `cluster` has only the keys of a cluster.
pub(super) fn add(drill: &mut Table, cluster: Table, diagnostics: &mut Diagnostics) {
    if let Some((own, of_cluster)) = drill.table("config").zip(cluster.table("config")) {
        report_hidden_settings(own, of_cluster, diagnostics);
    }
    join(drill, cluster, "", diagnostics);
}

/// `path` is empty, or ends with a dot.
fn join(drill: &mut Table, mut cluster: Table, path: &str, diagnostics: &mut Diagnostics) {
    for own in &mut drill.entries {
        let key = same_key(&cluster, &own.key.value, path.starts_with("config."));
        let Some(other) = key.and_then(|key| cluster.remove(&key)) else {
            continue;
        };
        let name = format!("{path}{}", own.key.value);
        match (&mut own.value.value, other.value.value) {
            (Value::Table(own), Value::Table(other)) => {
                join(own, other, &format!("{name}."), diagnostics)
            }
            (_, other) => report_difference(own, &other, &name, diagnostics),
        }
    }
    drill.entries.splice(..0, cluster.entries);
}

/// How a table spells this key. Some directives have two names.
fn same_key(table: &Table, key: &str, is_setting: bool) -> Option<String> {
    let name = |key: &str| Config::directive(key).map(|directive| directive.name);
    let is_alias = |other: &str| is_setting && name(key).is_some() && name(key) == name(other);
    let mut keys = table.entries.iter().map(|entry| &entry.key.value);
    keys.find(|other| *other == key || is_alias(other)).cloned()
}

/// A node with a value of its own would not get the one that the drill sets for all.
fn report_hidden_settings(own: &Table, of_cluster: &Table, diagnostics: &mut Diagnostics) {
    for node in &of_cluster.entries {
        for other in node
            .value
            .value
            .as_table()
            .iter()
            .flat_map(|table| &table.entries)
        {
            let key = same_key(own, &other.key.value, true);
            if let Some(common) = key.and_then(|key| own.get(&key)) {
                let name = format!("config.{}.{}", node.key.value, other.key.value);
                report_difference(common, &other.value.value, &name, diagnostics);
            }
        }
    }
}

fn report_difference(own: &Entry, other: &Value, name: &str, diagnostics: &mut Diagnostics) {
    let is_unknown = other.as_text().is_some_and(|text| {
        let word = text.split_once(": ").map_or(text, |(word, _)| word);
        [UNKNOWN, CONFLICT].contains(&word)
    });
    if !is_unknown && !is_same(&own.key.value, &own.value.value, other) {
        let message = format!("the file of `on-cluster` has another value for `{name}`");
        let draft = Draft::error(message, own.key.span, "set in both files");
        diagnostics.add(draft.help(format!(
            "remove it from one of them. To try another value once, use --set {name}=VALUE"
        )));
    }
}

/// Whether two values of this key mean the same, wherever they stand.
pub(super) fn is_same(key: &str, one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::List(one), Value::List(other)) => {
            one.len() == other.len()
                && one
                    .iter()
                    .zip(other)
                    .all(|(one, other)| is_same(key, &one.value, &other.value))
        }
        (Value::Table(one), Value::Table(other)) => {
            one.entries.len() == other.entries.len()
                && one.entries.iter().all(|entry| {
                    let key = &entry.key.value;
                    other
                        .get(key)
                        .is_some_and(|other| is_same(key, &entry.value.value, &other.value.value))
                })
        }
        _ => {
            one == other || setting(key, one).is_some_and(|read| Some(read) == setting(key, other))
        }
    }
}

/// As a server reads it, so that `1mb` is `1048576`. `None` unless it is the value of a directive.
fn setting(key: &str, value: &Value) -> Option<String> {
    let text = if let Value::Integer(number) = value {
        &number.to_string()
    } else {
        value.as_text()?
    };
    let directive = Config::directive(key)?;
    let engine = Engine::ALL
        .iter()
        .find(|engine| directive.is_known_to(**engine))?;
    let mut config = Config::of_engine(*engine);
    config.set(key, text).ok()?;
    config.get(key)
}
