//! The cases that are known to fail, with their causes. Without such a list, an old failure looks like a new one.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The tables that some test reads.
const PARTS: [&str; 16] = [
    "agreement",
    "agreement-real",
    "audit",
    "evidence",
    "evidence-real",
    "gates",
    "incidents",
    "plans",
    "plans-real",
    "programs",
    "ranges",
    "remedies",
    "repairs",
    "scripts",
    "scripts-real",
    "services",
];

pub struct OpenFailures {
    /// By the name of the case.
    all: BTreeMap<String, Failure>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Failure {
    /// As the test prints it.
    verdict: String,
    cause: String,
}

impl OpenFailures {
    /// Those of one part of `.ci/long`.
    pub fn of(part: &str) -> Self {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/open-failures.toml");
        Self::parse(&std::fs::read_to_string(file).unwrap(), part)
    }

    fn parse(text: &str, part: &str) -> Self {
        let mut parts: BTreeMap<String, BTreeMap<String, Failure>> = toml::from_str(text).unwrap();
        for name in parts.keys().map(String::as_str).chain([part]) {
            assert!(
                PARTS.contains(&name),
                "no test reads [{name}]. Use one of {PARTS:?}"
            );
        }
        let all = parts.remove(part).unwrap_or_default();
        assert!(all.values().all(|failure| !failure.cause.is_empty()));
        Self { all }
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.all.keys().map(String::as_str)
    }

    /// Why this result of a case must fail the test. `failure` is its verdict, if that is one.
    pub fn surprise(&self, name: &str, failure: Option<&str>) -> Option<&'static str> {
        match (self.all.get(name), failure) {
            (None, Some(_)) => Some("fails"),
            (Some(_), None) => Some("passes, so remove it from open-failures.toml"),
            (Some(known), Some(verdict)) if known.verdict != verdict => {
                Some("fails in another way than listed")
            }
            (Some(_), Some(_)) | (None, None) => None,
        }
    }
}

#[test]
fn only_a_new_failure_and_a_listed_success_are_surprises() {
    let list = OpenFailures::parse(
        "audit.known = { verdict = 'NoRepair', cause = 'its cause' }\nplans.new = { verdict = 'NoRepair', cause = 'another' }",
        "audit",
    );
    for (name, failure, is_surprise) in [
        ("known", Some("NoRepair"), false),
        ("known", Some("Worse"), true),
        ("known", None, true),
        ("new", Some("NoRepair"), true),
        ("new", None, false),
    ] {
        assert_eq!(
            list.surprise(name, failure).is_some(),
            is_surprise,
            "{name} {failure:?}"
        );
    }
}
