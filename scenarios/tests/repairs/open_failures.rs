//! The cases that are known to fail, with their causes. Without such a list, an old failure looks like a new one.

use std::collections::BTreeMap;

pub(crate) struct OpenFailures {
    /// By the name of the case.
    causes: BTreeMap<String, String>,
}

impl OpenFailures {
    pub(crate) fn parse(text: &str) -> Self {
        Self {
            causes: toml::from_str(text).unwrap(),
        }
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.causes.keys().map(String::as_str)
    }

    /// Why this result of a case must fail the test.
    pub(crate) fn surprise(&self, name: &str, has_failed: bool) -> Option<&'static str> {
        match (self.causes.contains_key(name), has_failed) {
            (false, true) => Some("fails"),
            (true, false) => Some("passes, so remove it from open-failures.toml"),
            (true, true) | (false, false) => None,
        }
    }
}

#[test]
fn only_a_new_failure_and_a_listed_success_are_surprises() {
    let list = OpenFailures::parse("known = 'its cause'");
    let results = [
        ("known", true),
        ("known", false),
        ("new", true),
        ("new", false),
    ];
    let surprises = results.map(|(name, has_failed)| list.surprise(name, has_failed).is_some());
    assert_eq!(surprises, [false, true, true, false]);
}
