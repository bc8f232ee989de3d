//! A repair as a script: the lines of its block, after checks that only read.
//!
//! `plan.sh` needs a cluster that is up, so it cannot serve here. A file is often run later than it was written, and so
//! it first checks that the same nodes answer.

use indexmap::IndexSet;
use redrill_reports::diagnostics::RealNames;
use redrill_reports::rehearsal::script_comment;

use super::block::{Form, said};
use super::{COLUMNS, Shell, UnknownNode, folded, quoted};
use crate::advice::change::step::{Action, Check, Step, Word};
use crate::advice::change::{Change, Work};

const USAGE: &str = r#"#
# With --check, this script only reads. With a password, set REDISCLI_AUTH.
# It stops with an exit code other than 0 if a check fails, or a wait is too long.

case "$*" in
  '' | --check) ;;
  *) echo "usage: sh $0 [--check]" >&2; exit 2 ;;
esac"#;

const CHECKED: &str = "The checks passed, and nothing was changed. Conditions that depend on an earlier step are checked \
                       when the script runs without --check.";

const DONE: &str = "All steps are done. Check the result: redrill incident HOST:PORT";

/// What can be asked before the first step.
#[derive(Default)]
struct Preconditions<'a> {
    /// The nodes that must run already.
    running: IndexSet<&'a str>,
    /// The conditions on keys and owners that no earlier step can change.
    checks: Vec<&'a Check>,
}

impl<'a> Preconditions<'a> {
    fn of(steps: &'a [Step]) -> Self {
        let mut found = Self::default();
        let mut changed: IndexSet<&str> = IndexSet::new();
        for step in steps {
            let is_wait = step.action == Action::None;
            let waits = step.after.iter().filter(|_| is_wait);
            for check in step.before.iter().chain(waits) {
                found.add(check, &changed);
            }
            match &step.action {
                Action::None | Action::Sleep { .. } | Action::ByHand(Work::Find) => continue,
                // Kubernetes can change any node.
                Action::Pod(_) => break,
                Action::Send(_) | Action::Try(_) if !changed.contains(&*step.node) => {
                    found.running.insert(&step.node);
                }
                Action::Send(_) | Action::Try(_) | Action::Import { .. } | Action::ByHand(_) => {}
            }
            changed.insert(&step.node);
            changed.extend(step.action.command().iter().filter_map(Word::node));
        }
        found
    }

    fn add(&mut self, check: &'a Check, changed: &IndexSet<&str>) {
        let other = check.fact.holder();
        let mut asked = [check.node.as_str()].into_iter().chain(other);
        if asked.any(|node| changed.contains(node)) {
            return;
        }
        self.running.insert(&check.node);
        if other.is_some() || !check.fact.functions().is_empty() {
            self.checks.push(check);
        }
    }
}

impl Shell<'_> {
    pub(super) fn file(&self, change: &Change) -> Result<String, UnknownNode> {
        let steps = change.all_steps();
        let preconditions = Preconditions::of(&steps);
        let mut lines = vec![USAGE.to_owned()];
        lines.extend(said(&format!("{}.", self.real_names.prose(&change.title))));
        for variable in self.variables(&steps)? {
            let (name, meaning) = (variable.name, self.real_names.prose(&variable.meaning));
            let advice = quoted(&format!("STOPPED: export {name} with {meaning}."));
            lines.push(format!(
                "[ -n \"${{{name}-}}\" ] || {{ echo {advice}; exit 2; }}"
            ));
        }
        lines.extend(self.definitions(&steps));
        lines.push("\n# The same nodes must answer.".to_owned());
        for name in &preconditions.running {
            lines.extend(self.identity(self.index(name)?));
        }
        lines.push("\nif [ \"$*\" = --check ]; then".to_owned());
        let mut checks = Vec::new();
        for check in preconditions.checks {
            checks.extend(self.check_now(check)?);
        }
        for step in steps.iter().filter(|step| step.after.is_empty()) {
            if let Some(sentence) = self.work(step)?.sentence {
                let sentence = self.real_names.prose(&sentence);
                checks.extend(said(&format!("You will have to confirm: {sentence}")));
            }
        }
        checks.extend(said(CHECKED));
        lines.extend(checks.iter().map(|line| format!("  {line}")));
        lines.push("  exit 0\nfi\n\n# The steps.".to_owned());
        for task in &change.tasks {
            lines.extend(self.task(task, Form::File)?);
        }
        lines.extend(said(DONE));
        Ok(format!(
            "{}{}\n",
            head(change, &self.real_names),
            lines.join("\n")
        ))
    }

    fn identity(&self, node: usize) -> Vec<String> {
        let id = self.id(node).map(|id| id.to_string());
        let want = format!("want 0 {}", id.as_deref().unwrap_or("'^[0-9a-f]{40}'"));
        folded([want, format!("{} CLUSTER MYID", self.cli(node))], COLUMNS)
    }
}

fn head(change: &Change, names: &RealNames) -> String {
    let mut text = format!(
        "#!/bin/sh\n{}",
        script_comment(&format!("{}.", names.prose(&change.title)))
    );
    let notes = change.cautions.iter().chain(&change.remarks);
    text.extend(notes.map(|note| script_comment(&names.prose(note))));
    text
}
