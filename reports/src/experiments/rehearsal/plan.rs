//! The plan of a rehearsal: its changes and their risks, in the terminal and as a script.

use serde::{Deserialize, Serialize};

use super::{Effect, Loss, PlacedNode, Rehearsal, Rehearsed, Stop};
use crate::diagnostics::{Sentence, sentence};
use crate::results::advice::Advice;
use crate::results::expectations::ExpectationOutcome;
use crate::text::{counted, rough_time, wrapped};

pub(crate) const HOW_TO_APPLY: &str = "plan.sh begins with its steps. Read it, and run it with --check first, which only \
                                       reads. With a password, set REDISCLI_AUTH.";

const USAGE: &str = "\
#
#   sh plan.sh --check    checks access, ids, roles and settings; only reads
#   sh plan.sh            checks the same, and runs the steps
#   sh plan.sh --done N   goes on after you have done step N by hand
#   sh plan.sh --accept   goes on after an event that the plan did not cause
#
# A second start continues where the first one ended.
#
# Exit codes: 0 the promised state is reached, 1 stopped on the way,
# 2 nothing was changed, 3 a step is yours.
#
# Variables: REDISCLI_AUTH is the password, CLI_OPTIONS has further options of
# redis-cli, and PATIENCE replaces all time limits, in seconds.
#
# Lists are split into words on purpose, and a pod expands its own variables:
# shellcheck disable=SC2016,SC2046,SC2086
";

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Plan {
    /// In the order in which they are applied. There is none if nothing helps, or nothing is needed.
    pub changes: Vec<Advice>,
    /// One for each change.
    #[serde(default)]
    pub risks: Vec<Risk>,
    /// What applying all of them under load has cost, in sentences.
    pub cost: String,
    /// The command that repeats these runs.
    pub command: String,
    pub nodes: Vec<PlacedNode>,
    /// The promise: what a rehearsal of the new cluster shows. The nodes keep their names, whatever their roles are.
    pub failures: Vec<Rehearsed>,
    /// The names of those that only the new cluster has, such as that of a new host.
    pub new_failures: Vec<Sentence>,
    /// The changes that were tried and are not in the plan, each with the reason.
    pub rejected: Vec<Sentence>,
    /// What to type to check `plan.sh`.
    #[serde(skip)]
    pub check_command: Option<String>,
    /// `plan.sh` without its first comment.
    #[serde(skip)]
    pub script: Option<String>,
}

/// What faults in the middle of a change have done.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Risk {
    /// After each step: the crash of a node that it touches, the failure of its host, and an operator who stops.
    pub faults: usize,
    pub tried: usize,
    /// Those that did more harm than before the plan.
    pub harmful: usize,
    /// How long the change takes without a fault.
    pub lasts_ms: f64,
    /// The worst of the harmful ones.
    pub windows: Vec<Window>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Window {
    /// Such as `m1 crashes`.
    pub fault: Sentence,
    /// Its number in `plan.sh`.
    pub after_step: String,
    #[serde(flatten)]
    pub effect: Effect,
    pub without_plan: Effect,
    /// The command that repeats the run.
    pub command: String,
}

impl Risk {
    /// A caution if a fault during the change has lost data that it would not have lost before.
    #[must_use]
    pub fn to_data(&self) -> Option<Sentence> {
        let mut windows = self.windows.iter();
        let window = windows.find(|window| window.effect.loss > window.without_plan.loss)?;
        Some(sentence!("During the change, {}.", window.clause()))
    }

    #[must_use]
    pub fn sentences(&self) -> Sentence {
        let tried = if self.tried == self.faults {
            format!(
                "all {} between its steps",
                counted(self.faults as u64, "fault")
            )
        } else {
            format!(
                "{} of {} faults between its steps (a higher --seeds tries more)",
                self.tried, self.faults
            )
        };
        if self.windows.is_empty() {
            let risk = if self.tried == 0 {
                "unknown"
            } else {
                "none seen"
            };
            return sentence!("Risk: {risk}. redrill tried {tried}.");
        }
        let windows: Vec<_> = self.windows.iter().map(Window::clause).collect();
        sentence!(
            "Risk during the change ({} in the simulation): {}. redrill tried {tried}, and {} did more harm than before the plan.",
            rough_time(self.lasts_ms),
            Sentence::join(windows, "; "),
            self.harmful
        )
    }
}

impl Window {
    fn clause(&self) -> Sentence {
        let stop = match self.effect.stop {
            Stop::Ends { worst_ms, .. } => format!("for {}", rough_time(worst_ms)),
            Stop::Unknown => "for an unknown time".to_owned(),
            Stop::UntilItReturns => "until it is back".to_owned(),
            Stop::UntilRepaired => "until you repair the cluster".to_owned(),
        };
        let loss = match self.effect.loss {
            Loss::Nothing => String::new(),
            Loss::Unknown => ", and what is lost is unknown".to_owned(),
            loss @ (Loss::Writes { .. } | Loss::Unsaved { .. } | Loss::Shard) => {
                format!(", and you lose {}", loss.words())
            }
        };
        sentence!(
            "if {} after step {}, writes stop {stop}{loss}",
            self.fault,
            self.after_step
        )
    }
}

/// Any text as comment lines of a script.
#[must_use]
pub fn script_comment(text: &str) -> String {
    let lines = wrapped(&text.replace(char::is_control, " "), 78);
    lines.lines().map(|line| format!("# {line}\n")).collect()
}

impl Rehearsal {
    /// The plan as a file for a shell; `None` without a change, and for a rehearsal that was read from JSON.
    #[must_use]
    pub fn script(&self) -> Option<String> {
        let body = self.plan.as_ref()?.script.as_ref()?;
        let mut head = script_comment(&format!("The plan for {}.", self.cluster));
        head.extend(
            self.what_if_text()
                .map(|text| script_comment(&text.shown(&self.real_names))),
        );
        Some(format!("#!/bin/sh\n{head}{USAGE}\n{body}"))
    }

    /// What the limits mean for the plan, as sentences.
    pub(crate) fn limits_of_plan(&self, plan: &Plan) -> Vec<Sentence> {
        let after = Self {
            failures: plan.failures.clone(),
            ..Self::default()
        };
        let judged = self
            .limits
            .iter()
            .map(|judged| judged.limit.clone().judge(&after));
        let missed = judged.filter(|judged| judged.outcome == ExpectationOutcome::Missed);
        let missed = missed.map(|judged| {
            sentence!(
                "The plan does not reach {}, if {}.",
                judged.limit.text,
                Sentence::join(&judged.failures, ", ")
            )
        });
        let scope = (!self.limits.is_empty())
            .then(|| "redrill looked only for changes that serve your limits.".into());
        scope.into_iter().chain(missed).collect()
    }
}
