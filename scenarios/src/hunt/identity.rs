//! The facts by which alarms are told apart. They do not depend on our wording, so a file of regressions can name them.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::fmt;

use redrill_node::Fact;
use redrill_reports::measures::programs::{Problem, ProblemKind};
use redrill_sim::checkers::{Check, Violation};
use redrill_sim::exam::Task;
use redrill_sim::log::defect::DefectKind;
use redrill_sim::log::output::without_level;
use redrill_sim::state::ClusterState;
use redrill_sim::trace::{Event, NodeNumber, ProcessChange, Record, Trace};
use serde::Serialize;

use super::alarm::without_names;

/// An error message of a program usually begins with its kind, and ends with keys and values.
const ERROR_WORDS: usize = 4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Identity {
    /// What the server says, and the function in which it got a signal.
    Crash {
        report: String,
        function: Option<String>,
    },
    Defect(DefectKind),
    NotRecovered(Damage),
    SlowExam(Task),
    /// Two winners of one epoch without a common voter.
    TwoMajorities,
    /// An acknowledged write is lost without an allowed cause.
    Loss(Occasion),
    Broken(Check),
    Panic(String),
    EndlessLoop,
    NotFormed,
    OverLimit,
    Program {
        name: String,
        kind: ProblemKind,
        subject: String,
        /// What releases up to 0.6 have written into files of regressions.
        old_subject: String,
    },
}

/// What is wrong with a cluster that has not recovered. Each can cause those after it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Damage {
    UnknownNode,
    DisputedSlots,
    ChainedReplica,
    SilentMaster,
    StateFail,
    OutOfSync,
    NodeDown,
    StaleNode,
    Other,
}

/// The event at which a write was lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Occasion {
    SlotMove,
    Failover,
    Restart,
    Other,
}

impl Occasion {
    fn of(violation: &Violation, trace: &Trace) -> Self {
        let records = violation
            .evidence
            .iter()
            .filter_map(|index| trace.records.get(*index));
        let has =
            |is_wanted: fn(&Event) -> bool| records.clone().any(|record| is_wanted(&record.event));
        if has(|event| {
            matches!(
                event,
                Event::Node {
                    fact: Fact::SlotsOwned { .. },
                    ..
                }
            )
        }) {
            Self::SlotMove
        } else if has(|event| {
            matches!(
                event,
                Event::Node {
                    fact: Fact::ElectionWon { .. },
                    ..
                }
            )
        }) {
            Self::Failover
        } else if has(|event| matches!(event, Event::Process { .. })) {
            Self::Restart
        } else {
            Self::Other
        }
    }
}

impl Identity {
    pub(super) fn of(check: Check, violation: &Violation, trace: &Trace) -> Option<Self> {
        let before = violation
            .evidence
            .last()
            .and_then(|index| trace.records.get(..=*index));
        let before = before.unwrap_or_default();
        Some(match (check, before.last().map(|record| &record.event)) {
            (_, Some(Event::Defect(defect))) => Self::Defect(defect.kind),
            (Check::NoCrash, Some(Event::Node { node, fact })) => Self::Crash {
                report: fact.crash()?,
                function: crashed_function(*node, before),
            },
            (Check::Recovery, Some(Event::Examined(_))) => {
                Self::NotRecovered(last_state(before).map_or(Damage::Other, Damage::of))
            }
            (_, Some(Event::Examined(examined))) => Self::SlowExam(examined.task),
            (Check::Election, _) if has_two_majorities(violation, before) => Self::TwoMajorities,
            (Check::LossCause, _) => Self::Loss(Occasion::of(violation, trace)),
            _ => Self::Broken(check),
        })
    }

    pub(super) fn crashed_function(&self) -> Option<&str> {
        let Self::Crash { function, .. } = self else {
            return None;
        };
        function.as_deref()
    }

    /// The event log has the report of a crash as text, whose first word is its kind.
    pub(super) fn is_signal(&self) -> bool {
        matches!(self, Self::Crash { report, .. } if report.starts_with("signal "))
    }

    /// `names` are those of the nodes and clients.
    pub(super) fn of_program(name: &str, problem: &Problem, names: &[&str]) -> Self {
        // Which of several commands stops first is a matter of chance.
        let subject = |blur: fn(&str) -> String| match problem.kind {
            ProblemKind::Error => error_words(problem, names, blur),
            ProblemKind::Hung
            | ProblemKind::NeverWorked
            | ProblemKind::Stopped
            | ProblemKind::Slow
            | ProblemKind::TooRare
            | ProblemKind::GaveUp
            | ProblemKind::Repeated
            | ProblemKind::Late
            | ProblemKind::Idle => String::new(),
        };
        Self::Program {
            name: name.to_owned(),
            // Whether a fault hits the very first command, or all workers, is a matter of chance.
            kind: if matches!(problem.kind, ProblemKind::NeverWorked | ProblemKind::Slow) {
                ProblemKind::Stopped
            } else {
                problem.kind
            },
            subject: subject(without_ids),
            old_subject: subject(str::to_owned),
        }
    }

    /// The id that an entry of an older release has for the error of a program.
    pub(super) fn old_id(&self) -> Option<String> {
        let mut old = self.clone();
        let Self::Program {
            subject,
            old_subject,
            ..
        } = &mut old
        else {
            return None;
        };
        std::mem::swap(subject, old_subject);
        Some(old.to_string())
    }
}

/// What tells an error of a program from its other ones.
fn error_words(problem: &Problem, names: &[&str], blur: fn(&str) -> String) -> String {
    if !problem.failed_tests.is_empty() {
        return problem.failed_tests.join(" ");
    }
    let error = problem.subject.as_deref().unwrap_or_default();
    // Python's `assert` needs no message, but its traceback quotes the condition.
    let mut lines = problem.output.iter().map(|line| line.trim());
    if let Some(condition) = lines
        .rfind(|line| line.starts_with("assert "))
        .filter(|_| error == "AssertionError")
    {
        return without_names(condition, names);
    }
    let message = blur(&without_names(without_level(error), names));
    let words = message
        .split_whitespace()
        .filter(|word| word.contains(char::is_alphabetic));
    Vec::from_iter(words.take(ERROR_WORDS)).join(" ")
}

/// Replaces each word with a digit, such as `order17` or a random id, by `#`.
fn without_ids(message: &str) -> String {
    let is_separator = |character: char| !character.is_alphanumeric();
    let blur = |part: &str| {
        let word = part.trim_end_matches(is_separator);
        let is_id = word.contains(|character: char| character.is_ascii_digit());
        if is_id {
            format!("#{}", &part[word.len()..])
        } else {
            part.to_owned()
        }
    };
    message.split_inclusive(is_separator).map(blur).collect()
}

/// The form in files. Numbers become `#`, because those of lines differ between builds.
impl fmt::Display for Identity {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Crash { report, function } => {
                format!(
                    "crash {} {}",
                    without_names(report, &[]),
                    function.as_deref().unwrap_or_default()
                )
            }
            Self::Defect(kind) => format!("defect {}", name_of(kind)),
            Self::NotRecovered(damage) => format!("recovery {}", name_of(damage)),
            Self::SlowExam(task) => format!("exam {}", name_of(task)),
            Self::TwoMajorities => "two-majorities".to_owned(),
            Self::Loss(occasion) => format!("loss-cause {}", name_of(occasion)),
            Self::Broken(check) => name_of(check),
            Self::Panic(message) => format!("panic {}", without_names(message, &[])),
            Self::EndlessLoop => "endless-loop".to_owned(),
            Self::NotFormed => "not-formed".to_owned(),
            Self::OverLimit => "over-limit".to_owned(),
            Self::Program {
                name,
                kind,
                subject,
                ..
            } => format!("{name} {} {subject}", name_of(kind)),
        };
        formatter.write_str(text.trim_end())
    }
}

/// The name that a variant without fields has in files.
pub(super) fn name_of(variant: &impl Serialize) -> String {
    let quoted = serde_json::json!(variant).to_string();
    quoted.trim_matches('"').to_owned()
}

impl Damage {
    fn of(state: &ClusterState) -> Self {
        let all = [
            Self::UnknownNode,
            Self::DisputedSlots,
            Self::ChainedReplica,
            Self::SilentMaster,
            Self::StateFail,
            Self::OutOfSync,
            Self::NodeDown,
            Self::StaleNode,
        ];
        all.into_iter()
            .find(|damage| damage.is_in(state))
            .unwrap_or(Self::Other)
    }

    fn is_in(self, state: &ClusterState) -> bool {
        let count = state.members().count();
        let chained = LazyCell::new(|| state.chained_replicas().collect::<Vec<_>>());
        state.members().any(|(number, node)| match self {
            Self::UnknownNode => usize::from(node.knows) < count,
            Self::DisputedSlots => !node.misplaced.is_empty(),
            Self::ChainedReplica => chained.contains(&number),
            Self::SilentMaster => !node.silent.is_empty(),
            Self::StateFail => !node.state_ok,
            Self::OutOfSync => node.replica_of.is_some() && !node.in_sync,
            Self::NodeDown => state.nodes.contains(&None),
            Self::StaleNode => usize::from(node.knows) > count,
            Self::Other => false,
        })
    }
}

pub(super) fn last_state(records: &[Record]) -> Option<&ClusterState> {
    records.iter().rev().find_map(|record| {
        let Event::State(state) = &record.event else {
            return None;
        };
        Some(&**state)
    })
}

/// A crash report has `EIP:`, and then a line such as `redis-server(dictFind+0x1a)[0x5555]`.
fn crashed_function(crashed: NodeNumber, before: &[Record]) -> Option<String> {
    let is_start = |record: &Record| matches!(record.event, Event::Process { node, change: ProcessChange::Started } if node == crashed);
    let of_process = before.rsplit(is_start).next()?;
    let lines = of_process.iter().filter_map(|record| {
        let Event::Logged { node, line } = &record.event else {
            return None;
        };
        (*node == crashed).then_some(&**line)
    });
    let frame = lines.skip_while(|line| *line != "EIP:").nth(1)?;
    let (_, place) = frame.rsplit_once('(')?;
    let (function, _) = place.split_once('+')?;
    Some(function.to_owned())
}

/// The evidence of such a violation are the two victories.
fn has_two_majorities(violation: &Violation, before: &[Record]) -> bool {
    let won_epoch = |index: usize| {
        let Event::Node {
            fact: Fact::ElectionWon { epoch, .. },
            ..
        } = before.get(index)?.event
        else {
            return None;
        };
        Some(epoch)
    };
    let (&[one, other], &[first, second]) = (&violation.nodes[..], &violation.evidence[..]) else {
        return false;
    };
    let Some(won) = won_epoch(first)
        .and(won_epoch(second))
        .filter(|_| one != other)
    else {
        return false;
    };
    let mut voters = BTreeSet::new();
    before.iter().all(|record| {
        !matches!(record.event, Event::Node { node, fact: Fact::VoteGranted { epoch, .. } } if epoch == won && !voters.insert(node))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(output: &[&str]) -> String {
        identity(output).to_string()
    }

    fn identity(output: &[&str]) -> Identity {
        let problem = serde_json::json!({ "kind": "error", "at_ms": 0, "words": "", "output": output, "subject": output.last() });
        Identity::of_program("shop", &serde_json::from_value(problem).unwrap(), &[])
    }

    #[test]
    fn assertions_without_a_message_differ_by_their_conditions() {
        assert_eq!(
            id(&["    assert paid", "AssertionError"]),
            "shop error assert paid"
        );
        assert_eq!(
            id(&["    assert paid", "AssertionError: late"]),
            "shop error AssertionError: late"
        );
    }

    #[test]
    fn errors_that_differ_only_in_generated_names_have_one_id() {
        for (one, other) in [
            (
                "paid twice: customer160 has 20",
                "paid twice: customer44 has 5",
            ),
            (
                "limit:{1}:b57f0f:4 has no TTL",
                "limit:{3}:61582e:10 has no TTL",
            ),
        ] {
            assert_eq!(id(&[one]), id(&[other]));
        }
        assert_ne!(id(&["order1 was lost"]), id(&["order1 was doubled"]));
    }

    #[test]
    fn an_error_also_has_the_id_that_older_releases_gave_it() {
        assert_eq!(
            identity(&["got HTTP500 from 10"]).old_id().as_deref(),
            Some("shop error got HTTP500 from")
        );
    }

    #[test]
    fn the_prefix_of_a_logger_uses_up_no_word_of_an_id() {
        assert_eq!(
            id(&["12:00 shop.worker ERROR check failed: wrong sum of a"]),
            "shop error check failed: wrong sum"
        );
    }
}
