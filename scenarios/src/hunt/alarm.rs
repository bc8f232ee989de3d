//! What a hunt looks for, and how it recognizes the same problem in different runs.

use std::collections::BTreeSet;
use std::fmt;

use redrill_node::NodeId;
use redrill_reports::measures::Story;
use redrill_sim::checkers::{Check, Findings, Invariant, Violation};
use redrill_sim::failure::Halt;
use redrill_sim::log::defect::DefectKind;
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, Trace};
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use super::identity::Identity;
use super::known::Known;
use super::real::signs;

/// Something that must not happen in any run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Alarm {
    pub kind: AlarmKind,
    /// What happened, as a sentence.
    pub words: String,
    /// The same for all runs with the same problem. Results up to version 0.5 lack it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// The sentence without names and numbers.
    pub pattern: String,
    /// Microseconds since the run began.
    pub at_us: u64,
    /// The known bug that the run of a real server shows by itself.
    #[serde(skip)]
    pub(super) shown: Option<Known>,
    /// The facts behind `id`; `None` in a saved result.
    #[serde(skip)]
    pub(super) identity: Option<Identity>,
    /// The events before it, as lines for a terminal. A saved result lacks them.
    #[serde(skip)]
    pub story: String,
    /// The indexes of the steps that belong into that story.
    #[serde(skip)]
    pub(super) steps: BTreeSet<u16>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AlarmKind {
    /// An invariant was broken.
    Broken(Invariant),
    /// redrill itself panicked.
    Panic,
    /// The run exceeded its limits, or the cluster did not form within its limit.
    Endless,
    /// A program of the user failed.
    Program,
}

impl AlarmKind {
    /// For the names of files: `V1`, `panic`.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::Broken(invariant) => invariant.name(),
            Self::Panic => "panic",
            Self::Endless => "endless",
            Self::Program => "program",
        }
    }
}

impl fmt::Display for AlarmKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Broken(invariant) => invariant.label(),
            Self::Panic | Self::Endless | Self::Program => self.code(),
        })
    }
}

impl fmt::Display for Alarm {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.kind, self.words)
    }
}

impl Alarm {
    /// `names` are those of the nodes and clients.
    pub(super) fn new(kind: AlarmKind, identity: Identity, words: String, names: &[&str]) -> Self {
        Self {
            kind,
            id: identity.to_string(),
            pattern: without_names(&words, names),
            words,
            at_us: 0,
            shown: None,
            identity: Some(identity),
            story: String::new(),
            steps: BTreeSet::new(),
        }
    }

    /// Whether both are about the same problem.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        let is_old = self.id.is_empty() || other.id.is_empty();
        self.kind == other.kind
            && if is_old {
                self.pattern == other.pattern
            } else {
                self.id == other.id
            }
    }

    /// Whether a server has crashed.
    #[must_use]
    pub const fn is_crash(&self) -> bool {
        matches!(self.identity, Some(Identity::Crash { .. }))
    }

    /// Whether the answers of a real server show it. The built-in nodes are not asked, so they cannot explain it.
    pub(super) const fn is_defect(&self) -> bool {
        matches!(
            self.identity,
            Some(Identity::Defect(_) | Identity::EndlessLoop)
        )
    }

    pub(super) fn of_halt(halt: Halt, scenario: &Scenario) -> Self {
        let names = Vec::from_iter(scenario.cluster.nodes.iter().map(|node| node.name.as_str()));
        match halt {
            Halt::EndlessLoop(endless) => {
                let name = names[usize::from(endless.node)];
                let words = format!("the server of {name} {}", endless.words());
                Self {
                    shown: signs::behind_loop(&endless, scenario.engine),
                    ..Self::new(AlarmKind::Endless, Identity::EndlessLoop, words, &names)
                }
            }
            Halt::Crash { node, report } => {
                let words = format!("{} crashed: {report}", names[usize::from(node)]);
                let crash = Identity::Crash {
                    report,
                    function: None,
                };
                Self::new(AlarmKind::Broken(Invariant::C), crash, words, &names)
            }
        }
    }

    pub(super) fn panic(message: String) -> Self {
        Self::new(
            AlarmKind::Panic,
            Identity::Panic(message.clone()),
            message,
            &[],
        )
    }

    /// A run has not got to its end.
    pub(super) fn endless(identity: Identity, words: String, trace: &Trace) -> Self {
        Self {
            at_us: trace.records.last().map_or(0, |record| record.at_us),
            ..Self::new(AlarmKind::Endless, identity, words, &names_in(Some(trace)))
        }
    }

    /// All alarms of a finished run.
    pub(super) fn all(trace: &Trace, findings: &Findings) -> Vec<Self> {
        let alarm = |violations: Vec<&Violation>| {
            let first = violations.first()?;
            let kind = AlarmKind::Broken(first.code);
            let identity = Identity::of(first.check, first, trace)?;
            let words = match identity.crashed_function() {
                Some(function) => format!("{}, in {function}", first.words),
                None => first.words.clone(),
            };
            Some(Self {
                at_us: first.at_us,
                story: Story::of_violation(trace, findings, first).body(),
                steps: Story::steps_before(trace, first),
                shown: trace
                    .header
                    .servers
                    .as_ref()
                    .and_then(|_| signs::bug_behind(&violations, trace)),
                ..Self::new(kind, identity, words, &names_in(Some(trace)))
            })
        };
        let mut alarms: Vec<Self> = by_problem(trace, findings)
            .into_iter()
            .filter_map(alarm)
            .collect();
        if let Some(Event::Stopped { why }) = trace.records.last().map(|record| &record.event) {
            alarms.push(Self::endless(Identity::OverLimit, why.clone(), trace));
        }
        alarms
    }
}

/// Each kind of crash and of defect is a problem of its own. Any other violation mostly follows from the first one of its
/// invariant, and so does a cluster that does not recover from a crash.
fn by_problem<'a>(trace: &Trace, findings: &'a Findings) -> Vec<Vec<&'a Violation>> {
    let mut problems: Vec<Vec<&Violation>> = Vec::new();
    let mut indexes = FxHashMap::default();
    let mut has_crashed = false;
    for violation in &findings.violations {
        let is_crash = violation.check == Check::NoCrash;
        let is_own = is_crash || defect_of(violation, trace).is_some();
        has_crashed |= is_crash;
        if has_crashed && !is_own && violation.code == Invariant::C {
            continue;
        }
        let id = is_own.then(|| {
            let identity = Identity::of(violation.check, violation, trace)?;
            Some(identity.to_string())
        });
        let index = *indexes
            .entry((violation.code, id))
            .or_insert(problems.len());
        problems.resize_with(indexes.len(), Vec::new);
        problems[index].push(violation);
    }
    problems
}

pub(super) fn defect_of(violation: &Violation, trace: &Trace) -> Option<DefectKind> {
    let Event::Defect(defect) = &trace.records.get(*violation.evidence.first()?)?.event else {
        return None;
    };
    Some(defect.kind)
}

/// What a sentence about a run has in common with sentences about other runs: the names of nodes and clients become
/// `NODE`, and numbers become `#`.
pub(super) fn pattern(words: &str, trace: Option<&Trace>) -> String {
    without_names(words, &names_in(trace))
}

fn names_in(trace: Option<&Trace>) -> Vec<&str> {
    let header = trace.map(|trace| &trace.header);
    let nodes = header.iter().flat_map(|header| &header.nodes);
    let clients = header.iter().flat_map(|header| &header.clients);
    (nodes.map(|node| node.name.as_str()))
        .chain(clients.map(|client| client.name.as_str()))
        .collect()
}

/// A list of names becomes one `NODE`.
pub(super) fn without_names(words: &str, names: &[&str]) -> String {
    let mut pattern = String::new();
    let mut rest = words;
    while let Some(first) = rest.chars().next() {
        let is_word = |char: char| char.is_alphanumeric() || char == '-' || char == '_';
        let length = rest.find(|char| !is_word(char)).unwrap_or(rest.len());
        let (word, after) = rest.split_at(length.max(first.len_utf8()));
        rest = after;
        if names.contains(&word) {
            let before = pattern
                .trim_end_matches(", ")
                .trim_end_matches(" and ")
                .len();
            if pattern[..before].ends_with("NODE") {
                pattern.truncate(before);
            } else {
                pattern.push_str("NODE");
            }
        } else if word.starts_with(|char: char| char.is_ascii_digit())
            || word.parse::<NodeId>().is_ok()
        {
            // `3.2` is one number, and so is a list of slots.
            let before = pattern.trim_end_matches(['.', ',', ' ', '-']).len();
            if pattern[..before].ends_with('#') {
                pattern.truncate(before);
            } else {
                pattern.push('#');
            }
        } else {
            pattern.push_str(word);
        }
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sentences_about_other_nodes_and_times_have_the_same_pattern() {
        let names = ["m1", "m2", "r1"];
        let one = without_names(
            "m1 has been silent for 3.2 s: m2 and r1 receive nothing",
            &names,
        );
        let other = without_names(
            "r1 has been silent for 14 s: m1, m2 and r1 receive nothing",
            &names,
        );
        assert_eq!(one, "NODE has been silent for # s: NODE receive nothing");
        assert_eq!(one, other);
        assert_eq!(
            without_names("slots 0-5460, 9 and 12", &names),
            "slots # and #"
        );
    }
}
