//! What a hunt looks for, and how it recognizes the same problem in different runs.

use std::fmt;

use redrill_node::NodeId;
use redrill_sim::SPINS;
use redrill_sim::checkers::{Check, Findings, Invariant, Violation};
use redrill_sim::log::defect::DefectKind;
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, Trace};
use serde::{Deserialize, Serialize};

use super::known::Known;
use super::real::signs;

/// Something that must not happen in any run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Alarm {
    pub kind: AlarmKind,
    /// What happened, as a sentence.
    pub words: String,
    /// The same for all runs with the same problem: the sentence without names and numbers.
    pub pattern: String,
    /// Microseconds since the run began.
    pub at_us: u64,
    /// The known bug that the run of a real server shows by itself.
    #[serde(skip)]
    pub(super) shown: Option<Known>,
    /// Whether the answers of a real server show it. The built-in nodes are not asked, so they cannot explain it.
    #[serde(skip)]
    pub(super) is_defect: bool,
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
    /// Whether both are about the same problem.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        (self.kind, &self.pattern) == (other.kind, &other.pattern)
    }

    /// Whether a server has crashed.
    #[must_use]
    pub fn is_crash(&self) -> bool {
        self.kind == AlarmKind::Broken(Invariant::C) && self.pattern.starts_with("NODE crashed: ")
    }

    /// The crash or the endless loop with which the message of a failed world begins.
    pub(super) fn of_failed_world(message: &str, scenario: &Scenario) -> Option<Self> {
        let line = message.lines().next()?;
        let looping = line.split_once(" (at ").map(|it| it.0);
        let looping = looping.filter(|it| it.ends_with(SPINS));
        let words = looping.unwrap_or(line);
        let names = Vec::from_iter(scenario.cluster.nodes.iter().map(|it| it.name.as_str()));
        let alarm = Self {
            kind: looping.map_or(AlarmKind::Broken(Invariant::C), |_| AlarmKind::Endless),
            pattern: without_names(words, &names),
            words: words.to_owned(),
            at_us: 0,
            shown: looping.and_then(|_| signs::behind_loop(message, scenario.engine)),
            is_defect: looping.is_some(),
        };
        (alarm.is_crash() || alarm.is_defect).then_some(alarm)
    }

    pub(super) fn panic(message: String) -> Self {
        Self {
            kind: AlarmKind::Panic,
            pattern: pattern(&message, None),
            words: message,
            at_us: 0,
            shown: None,
            is_defect: false,
        }
    }

    /// A cluster without any fault never became healthy.
    pub(super) fn not_formed(words: String, trace: &Trace) -> Self {
        Self {
            kind: AlarmKind::Endless,
            pattern: pattern(&words, Some(trace)),
            words,
            at_us: trace.records.last().map_or(0, |record| record.at_us),
            shown: None,
            is_defect: false,
        }
    }

    /// All alarms of a finished run. A second violation of an invariant mostly follows from the first, and is left out. But
    /// no earlier violation hides a crash, and a defect in the answers of a server hides nothing.
    pub(super) fn all(trace: &Trace, findings: &Findings) -> Vec<Self> {
        let (mut alarms, mut sorts) = (Vec::new(), Vec::new());
        let crash = (findings.violations.iter()).find(|it| it.check == Some(Check::NoCrash));
        for violation in &findings.violations {
            let defect = defect_of(violation, trace);
            let violation = crash
                .filter(|it| it.code == violation.code && defect.is_none())
                .unwrap_or(violation);
            if !sorts.contains(&(violation.code, defect)) {
                sorts.push((violation.code, defect));
                alarms.push(Self {
                    kind: AlarmKind::Broken(violation.code),
                    pattern: pattern(&violation.words, Some(trace)),
                    words: violation.words.clone(),
                    at_us: violation.at_us,
                    shown: (trace.header.servers.as_ref())
                        .and_then(|_| signs::bug_behind(violation.code, defect, trace, findings)),
                    is_defect: defect.is_some(),
                });
            }
        }
        if let Some(record) = trace.records.last()
            && let Event::Stopped { why } = &record.event
        {
            alarms.push(Self {
                kind: AlarmKind::Endless,
                pattern: pattern(why, Some(trace)),
                words: why.clone(),
                at_us: record.at_us,
                shown: None,
                is_defect: false,
            });
        }
        alarms
    }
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
    let header = trace.map(|trace| &trace.header);
    let nodes = header.iter().flat_map(|header| &header.nodes);
    let clients = header.iter().flat_map(|header| &header.clients);
    let names: Vec<&str> = (nodes.map(|node| node.name.as_str()))
        .chain(clients.map(|client| client.name.as_str()))
        .collect();
    without_names(words, &names)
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
