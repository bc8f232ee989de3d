//! The switches and choices of a server, from `CONFIG GET *`.

use std::collections::BTreeMap;

use redrill_node::Reply;
use redrill_sim::Ask;
use redrill_sim::scenario::command_table::items;
use toml::Table;

use super::commands::text;
use crate::hunt::dice::Dice;

/// What is never drawn. A name that ends with `*` is a prefix.
const LEFT_OUT: &[&str] = &[
    // These give up a promise on purpose: that synced data and tables survive, that a node starts again, that a replica
    // has the keys of its master and is listed, and that a redirect has an address.
    "no-appendfsync-on-rewrite cluster-config-save-behavior aof-load-truncated replica-ignore-maxmemory replica-announced",
    "replica-read-only import-mode cluster-preferred-endpoint-type",
    // All random drills draw these, together with the faults that test them.
    "appendonly appendfsync maxmemory-policy cluster-replica-no-failover",
    // We read the log and the version, and need the commands of the default user.
    "loglevel crash-* extended-redis-compatibility tls-* acl-*",
];

/// Small limits let a few elements reach the encodings of large values. Each name has one of these parts.
const LIMITS: [&str; 4] = [
    "-max-listpack-",
    "-max-intset-",
    "-node-max-entries",
    "-compress-depth",
];

/// Values that we could not guess. `CONFIG GET *` hides some of these settings.
const KNOWN: [(&str, &str); 4] = [
    ("cluster-databases", "4"),
    ("notify-keyspace-events", "KEA"),
    ("auto-aof-rewrite-min-size", "16384"),
    ("enable-debug-assert", "yes"),
];

/// In the simulation, a server saves and loads an RDB file in no time. These hidden settings make it sleep after each key, so
/// that a fault can happen during a full resync.
const SLOW: [(&str, &str); 3] = [
    ("rdb-key-save-delay", "4000"),
    ("key-load-delay", "2000"),
    ("loading-process-events-interval-bytes", "1024"),
];

#[derive(Clone, Debug, Default)]
pub(super) struct Settings {
    /// Each with its default.
    all: BTreeMap<String, String>,
    /// Those that are drawn, each with its other values.
    choices: Vec<(String, Vec<String>)>,
}

impl Settings {
    /// `is_passed_on` says whether a drill can give the server a setting with a value.
    pub(super) fn of(ask: &mut Ask<'_>, is_passed_on: &dyn Fn(&str, &str) -> bool) -> Self {
        let mut all = BTreeMap::new();
        for pattern in KNOWN.iter().chain(&SLOW).map(|it| it.0).chain(["*"]) {
            let reply = ask(&["CONFIG", "GET", pattern]).unwrap_or(Reply::Nil);
            let pairs = items(&reply).as_chunks().0.iter();
            all.extend(pairs.map(|[name, value]| (text(name), text(value))));
        }
        let wanted = all.iter().filter(|(name, default)| {
            !is_left_out(name) && (default.is_empty() || is_passed_on(name, default))
        });
        let choices = wanted.filter_map(|(name, default)| {
            let mut values = candidates(name, default, ask);
            values.retain(|it| {
                it != default && is_passed_on(name, it) && accepts(name, it, default, ask)
            });
            (!values.is_empty()).then(|| (name.clone(), values))
        });
        Self {
            choices: choices.collect(),
            all,
        }
    }

    pub(super) const fn count(&self) -> usize {
        self.choices.len()
    }

    pub(super) fn can_draw(&self, name: &str, value: &str) -> bool {
        (self.choices.iter()).any(|it| it.0 == name && it.1.iter().any(|it| it == value))
    }

    pub(super) fn takes(&self, name: &str, value: &str) -> bool {
        self.can_draw(name, value) || self.all.get(name).is_some_and(|it| it == value)
    }

    /// A fifth of the drills keep the defaults. The others differ in so many that each pair of settings meets soon. The limits of
    /// an exam allow no slow copies.
    pub(super) fn add_to(&self, config: &mut Table, has_exam: bool, dice: &mut Dice) {
        let share = dice
            .pick(&[0.0, 0.15, 0.3, 0.5, 0.5])
            .copied()
            .unwrap_or(0.0);
        for (name, values) in &self.choices {
            let share = match SLOW.iter().any(|it| it.0 == name) {
                true if has_exam => 0.0,
                true => 2.0 * share,
                false => share,
            };
            if let Some(value) = dice.pick(values).filter(|_| dice.chance(share)) {
                config.entry(name).or_insert(value.clone().into());
            }
        }
    }

    /// A command that changes a setting, or changes it back.
    pub(super) fn change(&self, dice: &mut Dice) -> Option<String> {
        if dice.chance(0.2) {
            return Some(format!("CONFIG SET appendonly {}", dice.word("yes no")));
        }
        let (name, values) = dice.pick(&self.choices)?;
        let value = if dice.chance(0.5) {
            dice.pick(values)
        } else {
            self.all.get(name)
        };
        Some(format!("CONFIG SET {name} '{}'", value?))
    }
}

fn is_left_out(name: &str) -> bool {
    let matches = |pattern: &str| {
        pattern
            .strip_suffix('*')
            .map_or(pattern == name, |start| name.starts_with(start))
    };
    // The second is an old name of another setting.
    LEFT_OUT.iter().flat_map(|it| it.split(' ')).any(matches) || name.contains("slave")
}

/// A server lists the choices of a setting when it refuses a value.
fn candidates(name: &str, default: &str, ask: &mut Ask<'_>) -> Vec<String> {
    if LIMITS.iter().any(|it| name.contains(it)) {
        return vec!["1".to_owned()];
    } else if let Some((_, value)) = KNOWN.iter().chain(&SLOW).find(|it| it.0 == name) {
        return vec![(*value).to_owned()];
    } else if default.is_empty()
        || !default
            .chars()
            .all(|it| it.is_ascii_lowercase() || it == '-')
    {
        return Vec::new();
    }
    let refusal = refusal(name, "?", default, ask).unwrap_or_default();
    let listed = match refusal.split_once("one of the following: ") {
        Some((_, listed)) => listed,
        None if ["yes", "no"].contains(&default) => "yes, no",
        None => return Vec::new(),
    };
    listed.split(", ").map(|it| it.trim().to_owned()).collect()
}

/// A build may lack a feature. What cannot change at run time can still be in the file.
fn accepts(name: &str, value: &str, default: &str, ask: &mut Ask<'_>) -> bool {
    refusal(name, value, default, ask).is_none_or(|it| it.contains("immutable"))
}

/// Tries a value, and then sets the default again.
fn refusal(name: &str, value: &str, default: &str, ask: &mut Ask<'_>) -> Option<String> {
    if let Some(Reply::Error(error)) = ask(&["CONFIG", "SET", name, value]) {
        return Some(error.into_owned());
    }
    ask(&["CONFIG", "SET", name, default]);
    None
}
