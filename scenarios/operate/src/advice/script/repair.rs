//! A repair as a file: a plan that needs no healthy start.
//!
//! It does not watch the cluster, and asks only the nodes that its steps name, because others may be down. Instead of the
//! facts of a plan, it has what follows from the order of its steps: which nodes must still be the same, what `--check`
//! can ask already, and which waits a second start must repeat.

use std::fmt::Write;

use indexmap::{IndexMap, IndexSet};
use redrill_reports::rehearsal::script_comment;

use super::lines::{Lines, afterwards, chore_words, folded_call, sentence_words};
use super::runtime::{self, function};
use super::shell::{Shell, UnknownNode, quoted};
use redrill::advice::change::act::NO_FAILOVER;
use redrill::advice::change::step::{Action, Check, Fact, Step, Word, config};
use redrill::advice::change::{Change, Work};

const USAGE: &str = "\
#
#   --check    says what is true now and what it cannot check yet; only reads
#   --done N   goes on after you have done step N by hand
#
# A second start continues where the first one ended.
#
# Exit codes: 0 done, 1 stopped, 2 wrong option or missing variable, 3 a step is
# yours. With a password, set REDISCLI_AUTH.
#
# Lists are split into words on purpose, and a pod expands its own variables:
# shellcheck disable=SC2016,SC2046,SC2086
";

/// The steps of one act have the same number.
struct Numbered {
    number: usize,
    step: Step,
}

impl Numbered {
    const fn changes_cluster(&self) -> bool {
        self.step.action.changes_cluster()
    }

    /// Kubernetes can change any node.
    fn changes_node(&self, node: &str) -> bool {
        let Step {
            node: own, action, ..
        } = &self.step;
        let mut named = action.command().iter().filter_map(Word::node);
        self.changes_cluster()
            && (own == node || matches!(action, Action::Pod(_)) || named.any(|name| name == node))
    }

    fn can_change(&self, check: &Check) -> bool {
        if is_local(&check.fact) {
            check.asked().any(|node| self.changes_node(node))
        } else {
            self.changes_cluster()
        }
    }

    /// Whether the node may be down at this step, or another process afterwards.
    fn may_replace(&self, node: &str) -> bool {
        match self.step.action {
            Action::ByHand(Work::Find) => false,
            Action::ByHand(_) => self.step.node == node,
            Action::Pod(_) => true,
            Action::None
            | Action::Send(_)
            | Action::Try(_)
            | Action::Sleep { .. }
            | Action::CompareKeys { .. }
            | Action::Import { .. } => false,
        }
    }

    /// What must be true before the script goes on to an action.
    fn requirements(&self) -> impl Iterator<Item = &Check> {
        let is_wait = self.step.action == Action::None;
        let waits = self.step.after.iter().filter(move |_| is_wait);
        self.step.before.iter().chain(waits)
    }

    /// The nodes that must answer when it begins.
    fn needed_nodes(&self) -> impl Iterator<Item = &str> {
        let sends = matches!(
            self.step.action,
            Action::Send(_) | Action::Try(_) | Action::Import { .. }
        );
        let own = sends.then_some(self.step.node.as_str());
        self.requirements().flat_map(Check::asked).chain(own)
    }
}

/// Whether we expect only a step for the nodes that it asks to change it.
const fn is_local(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::HasKeys(_)
            | Fact::HasKeysFor { .. }
            | Fact::MayHaveKeys(_)
            | Fact::HasNoKeys(_)
            | Fact::HasNoMoreKeys { .. }
            | Fact::HasPosition(_)
            | Fact::IsNotBeyond(_)
            | Fact::CopiedBy(_)
            | Fact::KeysAreOn(_)
            | Fact::OwnerIsGone(_)
            | Fact::NotHeardSince { .. }
    )
}

/// The words of `$protects`. A wait protects the next step that changes anything, and the next one that changes its result.
fn protects(steps: &[Numbered]) -> String {
    let mut pairs = IndexSet::new();
    for (index, wait) in steps.iter().enumerate() {
        let mut of_act = steps.iter().filter(|other| other.number == wait.number);
        if !of_act.all(|other| other.step.action == Action::None) {
            continue;
        }
        let later = || steps[index..].iter();
        let next = later().find(|step| step.changes_cluster());
        let checks = wait.requirements();
        let changing = checks.filter_map(|check| later().find(|step| step.can_change(check)));
        let last = changing.chain(next).map(|step| step.number).max();
        pairs.extend(last.map(|last| format!("{}:{last}", wait.number)));
    }
    pairs.into_iter().collect::<Vec<_>>().join(" ")
}

impl Shell<'_> {
    pub(super) fn repair_file(&self, change: &Change) -> Result<String, UnknownNode> {
        let mut steps = Vec::new();
        for (number, (node, act)) in (1..).zip(change.acts()) {
            let of_act = act.steps(node).into_iter();
            steps.extend(of_act.map(|step| Numbered { number, step }));
        }
        let title = format!("{}.", change.title.shown(&self.real_names));
        let mut writer = Lines::new(self);
        let lines = writer.of_change(change, 0)?;
        let cluster = format!(
            "steps={} protects='{}'\ntitle={}\n{}{}\n{}\n{}\n{}\n{}",
            change.acts().count(),
            protects(&steps),
            quoted(&title),
            writer.functions,
            self.cluster_of(&change.all_steps())?,
            function("same_nodes", &self.same_nodes(&steps)?),
            function("previews", &self.previews(&steps)?),
            function("bars", &self.bars(&steps)),
            afterwards(self, change)?,
        );
        let precautions = change.precautions();
        let notes = precautions
            .iter()
            .chain(&change.cautions)
            .chain(&change.remarks);
        let notes: String = notes
            .map(|note| script_comment(&note.shown(&self.real_names)))
            .collect();
        Ok(format!(
            "#!/bin/sh\n{}{notes}{USAGE}\n{}",
            script_comment(&title),
            runtime::file(&lines, &cluster, runtime::OF_REPAIR)
        ))
    }

    /// A file is often run later than it was written. So it first checks the ids of the nodes that must run already.
    fn same_nodes(&self, steps: &[Numbered]) -> Result<String, UnknownNode> {
        let mut uses: IndexMap<&str, Vec<&Numbered>> = IndexMap::new();
        for (index, step) in steps.iter().enumerate() {
            for node in step.needed_nodes() {
                let mut earlier = steps[..index].iter();
                if !earlier.any(|earlier| earlier.may_replace(node)) {
                    uses.entry(node).or_default().push(step);
                }
            }
        }
        let mut text = String::new();
        for (node, uses) in uses {
            let (first, last) = (uses[0], uses[uses.len() - 1]);
            let id = self.id(self.index(node)?);
            let _ = writeln!(
                text,
                "  same_node {} {} {} {}",
                last.number - usize::from(last.may_replace(node)),
                quoted(&self.handle(node)),
                first.step.limit_s(self.scenario),
                id.map_or_else(|| "runs".to_owned(), |id| format!("'has_id {id}'"))
            );
        }
        Ok(text)
    }

    /// What a script that stops must say about the replicas that it has barred.
    fn bars(&self, steps: &[Numbered]) -> String {
        let setting = |value| {
            let command = config(&["SET", NO_FAILOVER, value]);
            steps
                .iter()
                .filter(move |each| each.step.action.command() == command)
        };
        let lines = setting("yes").filter_map(|bar| {
            let node = &bar.step.node;
            let end =
                setting("no").find(|end| end.step.node == *node && end.number > bar.number)?;
            Some(format!(
                "  barred {} {} {}\n",
                bar.number,
                end.number,
                quoted(&self.handle(node))
            ))
        });
        lines.collect()
    }

    /// What `--check` does: a line for each condition, and for each confirmation.
    fn previews(&self, steps: &[Numbered]) -> Result<String, UnknownNode> {
        let writer = Lines::new(self);
        let mut text = String::new();
        for (index, numbered) in steps.iter().enumerate() {
            let Numbered { number, step } = numbered;
            let result = writer.conditions(&step.node, &step.after)?.join(", ");
            let has_result = step.action != Action::None && !result.is_empty();
            for check in numbered.requirements() {
                let earlier = steps[..index].iter().rfind(|step| step.can_change(check));
                let earlier = earlier.map_or(0, |step| step.number);
                let node = quoted(&self.handle(&step.node));
                let mut words = vec![
                    format!("preview {number} {earlier} {node}"),
                    format!("\"{}\"", writer.condition(&step.node, check)?),
                ];
                words.extend(has_result.then(|| format!("\"{result}\"")));
                text += &folded_call(words);
            }
            let asked = if let Action::ByHand(Work::Chores {
                chores,
                needs_confirmation: true,
            }) = &step.action
            {
                Some(chore_words(self, chores)?)
            } else if step.after.is_empty() {
                let sentence = self.work(step)?.sentence;
                sentence.map(|sentence| sentence_words(self, &sentence))
            } else {
                None
            };
            if let Some(words) = asked {
                text += &folded_call([format!("will_ask {number}")].into_iter().chain(words));
            }
        }
        Ok(text)
    }
}
