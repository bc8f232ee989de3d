//! The audit draws the whole drill language, and often leaves each key out.
//!
//! Keys come from the schema. For keywords we ask the parser: it lists them when it gets an unknown one.

use std::collections::{BTreeMap, BTreeSet};

use proptest::strategy::ValueTree;
use redrill::Drill;
use redrill::internal::{selector_words, tables};
use redrill_sim::fault::FAULTS;
use redrill_sim::fault::syntax::Type;
use redrill_sim::scenario::Measure;
use toml::Value;

const DRILLS: u64 = 1500;

/// What is never drawn, with all keys below it, and why.
const EXCEPTIONS: &[(&str, &str)] = &[
    (
        "on-cluster",
        "two files become one drill before anything runs; tests/other_clusters.rs",
    ),
    (
        "program",
        "needs a process of the user; tests/slow/programs",
    ),
    ("programs", "selects such processes"),
    ("expect.repeated-writes", "counts only their writes"),
    ("operations", "changes only printed commands"),
    (
        "supervisor.not-simulated",
        "changes no run, and only adds a caveat; tests/caveats.rs",
    ),
    (
        "sweep",
        "defaults for the options of a command; no run reads them",
    ),
    (
        "weather.records",
        "becomes the same pauses and latencies as `trace` and `rtt-trace`",
    ),
];

#[derive(Default)]
struct Drawn {
    /// How often each path occurs.
    keys: BTreeMap<String, u64>,
    /// `path = word`, and the parts of all texts.
    words: BTreeSet<String>,
    /// `path = word` for each keyword that the parser has offered.
    offered: BTreeSet<String>,
    probed: BTreeSet<String>,
}

impl Drawn {
    /// `setting` is the path as `--set` needs it, with the numbers of list items.
    fn add(&mut self, drill: &str, path: &str, setting: &str, value: &Value) {
        if let Some(items) = value.as_array() {
            for (number, item) in (1..).zip(items) {
                self.add(drill, path, &format!("{setting}.{number}"), item);
            }
            return;
        }
        *self.keys.entry(path.to_owned()).or_default() += 1;
        for (key, value) in value.as_table().into_iter().flatten() {
            self.add(drill, &below(path, key), &below(setting, key), value);
        }
        if let Some(text) = value.as_str() {
            self.words.insert(format!("{path} = {text}"));
            self.words.extend(text.split([':', '(']).map(str::to_owned));
            if self.probed.insert(path.to_owned()) {
                self.offered.extend(
                    keywords(drill, setting)
                        .iter()
                        .map(|word| format!("{path} = {word}")),
                );
            }
        }
    }

    fn count(&self, path: &str) -> u64 {
        self.keys.get(path).copied().unwrap_or(0)
    }
}

/// The weather has the actions of steps, and a revision has the keys of its supervisor. One use of each is enough.
fn below(path: &str, key: &str) -> String {
    match path {
        "" => key.to_owned(),
        "weather.fault" if !["every", "rate", "for"].contains(&key) => format!("step.{key}"),
        _ => format!("{path}.{key}"),
    }
}

fn keywords(drill: &str, setting: &str) -> Vec<String> {
    let error = Drill::parse(drill)
        .unwrap()
        .set(format!("{setting}=qqqq"))
        .err();
    let errors = error.iter().flat_map(|error| &error.errors);
    let mut unknown = errors.filter(|error| error.message().starts_with("unknown value"));
    let help = unknown.find_map(|error| error.hint());
    let list = help.and_then(|help| help.strip_prefix("known: "));
    // Engines are drawn from their own list.
    let is_shared = setting.contains("engine") || setting.contains("revision");
    let list = list.filter(|_| !is_shared);
    list.into_iter()
        .flat_map(|list| list.split(", "))
        .map(str::to_owned)
        .collect()
}

/// The paths of all keys, and the keywords that the code lists.
fn language() -> BTreeSet<String> {
    let mut all: BTreeSet<String> = selector_words().map(str::to_owned).collect();
    for (path, keys) in tables() {
        all.extend(keys.iter().map(|key| below(path, key)));
    }
    all.extend(
        Measure::ALL
            .iter()
            .map(|measure| format!("expect.{}", measure.name())),
    );
    for key in FAULTS.iter().flat_map(|fault| fault.syntax.keys) {
        match key.value {
            Type::Word(words) => all.extend(
                words
                    .iter()
                    .map(|word| format!("step.{} = {word}", key.name)),
            ),
            Type::Table(inner) => all.extend(
                inner
                    .iter()
                    .map(|inner| format!("step.{}.{}", key.name, inner.name)),
            ),
            _ => {}
        }
    }
    all
}

#[test]
fn each_key_and_keyword_is_drawn_and_each_default_runs_often() {
    let mut drawn = Drawn::default();
    let mut drills_with: BTreeMap<String, u64> = BTreeMap::new();
    for seed in 0..DRILLS {
        let drill = crate::draw(seed, None).current().to_string();
        let before = drawn.keys.clone();
        drawn.add(&drill, "", "", &Value::Table(drill.parse().unwrap()));
        for (path, count) in &drawn.keys {
            *drills_with.entry(path.clone()).or_default() +=
                u64::from(before.get(path) != Some(count));
        }
    }
    assert!(
        drawn.offered.contains("step.expect = any"),
        "the parser lists no keywords"
    );
    let is_exception = |entry: &str| {
        EXCEPTIONS
            .iter()
            .any(|(path, _)| entry == *path || entry.starts_with(&format!("{path}.")))
    };
    let all = language();
    let is_drawn = |entry: &str| drawn.count(entry) > 0 || drawn.words.contains(entry);
    let wrong: Vec<_> = all
        .union(&drawn.offered)
        .filter(|entry| is_drawn(entry) == is_exception(entry))
        .collect();
    assert!(
        wrong.is_empty(),
        "never drawn, or no longer an exception: {wrong:?}"
    );
    // A table has no default of its own.
    drills_with.retain(|path, count| {
        let is_table = drawn
            .keys
            .keys()
            .any(|other| path.is_empty() || other.starts_with(&format!("{path}.")));
        !is_table && *count > DRILLS * 9 / 10
    });
    assert!(
        drills_with.is_empty(),
        "too rarely left out: {drills_with:?}"
    );
}
