//! The lines of each step, which are the same in a plan, a repair and a block.

use std::fmt::Write;

use redrill_node::SlotRange;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::text::wrapped;

use super::cluster::one_word;
use super::kubectl;
use super::plan::label;
use super::shell::{COLUMNS, Shell, UnknownNode, folded, quoted};
use redrill::advice::change::chore::Chore;
use redrill::advice::change::step::{Action, Check, Fact, Step, Word};
use redrill::advice::change::{Change, Work};

/// For a part of a step in a line of its own, without its indentation, quotes and backslash.
const PART_COLUMNS: usize = COLUMNS - 16;

pub(super) struct Lines<'a> {
    shell: &'a Shell<'a>,
    /// A function for each action that does not fit into a step.
    pub(super) functions: String,
}

/// A command in the body of a function.
pub(super) fn folded_call(words: impl IntoIterator<Item = String>) -> String {
    let lines = folded(words, COLUMNS - 2);
    lines.iter().map(|line| format!("  {line}\n")).collect()
}

/// A sentence as arguments that each fit into a line.
pub(super) fn sentence_words(shell: &Shell<'_>, sentence: &Sentence) -> Vec<String> {
    let text = wrapped(&sentence.shown(&shell.real_names), PART_COLUMNS);
    text.lines().map(quoted).collect()
}

/// The arguments of `tell`.
pub(super) fn chore_words(shell: &Shell<'_>, chores: &[Chore]) -> Result<Vec<String>, UnknownNode> {
    let mut words = Vec::new();
    for chore in chores {
        let step = shell.step_of(chore)?;
        words.extend(sentence_words(shell, &step.sentence()));
        let commands = step.commands.iter();
        words.extend(commands.map(|command| format!("--type {}", quoted(command))));
    }
    Ok(words)
}

/// The function that says what is left when all steps are done.
pub(super) fn afterwards(shell: &Shell<'_>, change: &Change) -> Result<String, UnknownNode> {
    let mut body = String::new();
    for chore in &change.afterwards {
        let words = chore_words(shell, std::slice::from_ref(chore))?;
        body += &folded_call(["then_do".to_owned()].into_iter().chain(words));
    }
    Ok(super::runtime::function("afterwards", &body))
}

/// The option is repeated if its conditions do not fit into one line.
fn options(option: &str, conditions: Vec<String>) -> Vec<String> {
    let mut lists: Vec<String> = Vec::new();
    for condition in conditions {
        match lists.last_mut() {
            Some(list) if list.len() + condition.len() + 2 <= PART_COLUMNS => {
                *list += &format!(", {condition}");
            }
            Some(_) | None => lists.push(condition),
        }
    }
    let each = lists.iter().map(|list| format!("{option} \"{list}\""));
    each.collect()
}

fn ranges(slots: &[SlotRange]) -> String {
    let each: Vec<_> = slots.iter().map(ToString::to_string).collect();
    each.join(" ")
}

impl<'a> Lines<'a> {
    pub(super) const fn new(shell: &'a Shell<'a>) -> Self {
        Self {
            shell,
            functions: String::new(),
        }
    }

    /// Each act gets a number, and `earlier` ones have come before this change.
    pub(super) fn of_change(
        &mut self,
        change: &Change,
        earlier: usize,
    ) -> Result<String, UnknownNode> {
        let mut text = String::new();
        for (number, (node, act)) in (earlier + 1..).zip(change.acts()) {
            let steps = act.steps(node);
            for (index, step) in steps.iter().enumerate() {
                text += &self.of_step(&label(number, index, steps.len()), step)?;
            }
        }
        Ok(text)
    }

    /// One line if it fits. Otherwise the conditions and the action each begin a line.
    fn of_step(&mut self, label: &str, step: &Step) -> Result<String, UnknownNode> {
        self.shell.index(&step.node)?;
        let mut parts = vec![format!(
            "step {label} {} {}",
            quoted(&self.shell.handle(&step.node)),
            step.limit_s(self.shell.scenario)
        )];
        parts.extend(options("--if", self.conditions(&step.node, &step.before)?));
        parts.extend(options(
            "--until",
            self.conditions(&step.node, &step.after)?,
        ));
        let action = folded(self.action(label, step)?, COLUMNS - 4).join("\n    ");
        parts.extend((!action.is_empty()).then_some(action));
        let line = parts.join(" ");
        if line.len() + 2 <= COLUMNS {
            return Ok(format!("  {line}\n"));
        }
        Ok(format!("  {}\n", parts.join(" \\\n    ")))
    }

    pub(super) fn conditions(
        &self,
        own_node: &str,
        checks: &[Check],
    ) -> Result<Vec<String>, UnknownNode> {
        let each = checks.iter().map(|check| self.condition(own_node, check));
        each.collect()
    }

    /// A call of a function in `conditions.sh`, for use in double quotes.
    pub(super) fn condition(&self, own_node: &str, check: &Check) -> Result<String, UnknownNode> {
        let node = self.shell.index(&check.node)?;
        let handle = |name: &str| self.shell.handle(name);
        let old_id = |name: &str| {
            let id = self.shell.word(&Word::old_id(name))?;
            Ok(format!("{} {}", id.trim_matches('"'), handle(name)))
        };
        let call = match &check.fact {
            Fact::Answers => "answers".to_owned(),
            Fact::Runs => "runs".to_owned(),
            Fact::HasLoaded => "has loading:0".to_owned(),
            Fact::LoadedWith { appendonly: true } => "loaded_with yes".to_owned(),
            Fact::LoadedWith { appendonly: false } => "loaded_with no".to_owned(),
            Fact::LoadedLike(other) => format!("loaded_like {}", handle(other)),
            Fact::IsMaster => "is_master".to_owned(),
            Fact::InSync => "in_sync".to_owned(),
            Fact::Serves => "sees cluster_state:ok".to_owned(),
            Fact::IsAlone => "sees cluster_known_nodes:1".to_owned(),
            Fact::Knows(other) => format!("knows {}", handle(other)),
            Fact::Follows(master) => format!("follows {}", handle(master)),
            Fact::Forgot(name) => format!("forgot {}", old_id(name)?),
            Fact::LostContact(name) => format!("lost_contact {}", old_id(name)?),
            Fact::SeesDown(name) => format!("sees_down {}", old_id(name)?),
            Fact::NotHeardSince { name, at_ms } => {
                format!("not_heard_since {} {at_ms}", old_id(name)?)
            }
            Fact::Setting { name, value } => format!("setting {name} {}", one_word(value)),
            Fact::AofIsOn => "has aof_enabled:1".to_owned(),
            Fact::AofIsWritten => "aof_is_written".to_owned(),
            Fact::HasKeys(slots) => format!("has_keys {}", ranges(slots)),
            Fact::HasKeysFor { slots, replica } => {
                format!("has_keys_for {} {}", handle(replica), ranges(slots))
            }
            Fact::MayHaveKeys(slots) => format!("may_have_keys {}", ranges(slots)),
            Fact::HasNoKeys(slots) => format!("has_no_keys {}", ranges(slots)),
            Fact::HasNoMoreKeys { slots, than } => {
                format!("has_no_more_keys_than {} {}", handle(than), ranges(slots))
            }
            Fact::HasPosition(seen) => format!("has_position {} {}", seen.id, seen.offset),
            Fact::IsNotBeyond(seen) => format!("is_not_beyond {} {}", seen.id, seen.offset),
            Fact::CopiedBy(holder) => format!("copied_by {}", handle(holder)),
            Fact::KeysAreOn(holder) => format!("keys_are_on {}", handle(holder)),
            Fact::OwnerIsGone(slot) => format!("owner_is_gone {slot}"),
            Fact::OwnerRuns(slot) => format!("owner_runs {slot}"),
            Fact::Owns(slots) => format!("owns {}", ranges(slots)),
            Fact::SeesOwner { slot, owner } => {
                format!("sees_owner {slot} {}", old_id(owner)?)
            }
            Fact::HasClosed(slots) => format!("has_closed {}", ranges(slots)),
            Fact::PodIsReady => {
                let pod = self.shell.pod(node);
                let (set, pod) = pod.ok_or_else(|| UnknownNode(check.node.clone()))?;
                let words = kubectl::pod_arguments(set, &pod).map(|word| one_word(&word));
                format!("pod_is_ready {}", words.collect::<Vec<_>>().join(" "))
            }
        };
        Ok(if check.node == own_node {
            call
        } else {
            format!("on {} {call}", handle(&check.node))
        })
    }

    fn command(&self, function: &str, command: &[Word]) -> Result<Vec<String>, UnknownNode> {
        let mut words = vec![function.to_owned()];
        let handle = |name: &str| quoted(&self.shell.handle(name));
        for word in command {
            match word {
                Word::Id(name) => words.push(format!("id:{}", handle(name))),
                Word::Address(name) => words.push(format!("address:{}", handle(name))),
                Word::Password(_) => "send_password".clone_into(&mut words[0]),
                Word::Config => words.push("CONFIG".to_owned()),
                Word::Text(_) | Word::OldId { .. } => words.push(self.shell.word(word)?),
            }
        }
        Ok(words)
    }

    /// Its words. A wait has none.
    fn action(&mut self, label: &str, step: &Step) -> Result<Vec<String>, UnknownNode> {
        Ok(match &step.action {
            Action::None => Vec::new(),
            Action::Send(command) => self.command("send", command)?,
            Action::Try(command) => self.command("try", command)?,
            Action::Sleep { seconds } => vec![format!("pause {seconds}")],
            Action::Import { slots, from } => {
                let start = format!("move_slots {}", quoted(&self.shell.handle(from)));
                let slots = slots.iter().map(ToString::to_string);
                [start].into_iter().chain(slots).collect()
            }
            Action::CompareKeys { in_table } => {
                let numbers = in_table
                    .iter()
                    .flat_map(|count| [count.keys, count.removed]);
                let keys = numbers.map(|number| number.to_string());
                ["compare_keys".to_owned()]
                    .into_iter()
                    .chain(keys)
                    .collect()
            }
            Action::ByHand(Work::Chores {
                chores,
                needs_confirmation,
            }) => {
                let function = if *needs_confirmation {
                    "confirm"
                } else {
                    "remind"
                };
                [vec![function.to_owned()], chore_words(self.shell, chores)?].concat()
            }
            Action::Pod(_) | Action::ByHand(_) => self.other_work(label, step)?,
        })
    }

    fn other_work(&mut self, label: &str, step: &Step) -> Result<Vec<String>, UnknownNode> {
        let work = self.shell.work(step)?;
        let name = format!("kubectl_{label}");
        let told = |function: &str, sentence: &Sentence| {
            let mut words = sentence_words(self.shell, sentence);
            words[0].insert_str(0, &format!("{function} "));
            words
        };
        let function = if step.after.is_empty() {
            "confirm"
        } else {
            "by_hand"
        };
        let sentence = work.sentence.map(|sentence| told(function, &sentence));
        if work.edit.is_none() && work.commands.is_empty() {
            return sentence.ok_or_else(|| UnknownNode(step.node.clone()));
        }
        let mut commands = Vec::new();
        commands.extend(sentence.map(|words| words.join(" \\\n    ")));
        if let Some((edit, (set, _))) = work.edit.zip(self.shell.pod(self.shell.index(&step.node)?))
        {
            let instead = sentence!(
                "Helm or an operator owns {}. Put what the function {name} in this script changes into the values of the \
                 chart or into the resource of the operator, and apply that.",
                set.name
            );
            commands.push(format!(
                "if is_owned {}; then\n    {}\n  else\n    {edit}\n  fi",
                kubectl::set_arguments(set),
                told("confirm", &instead).join(" \\\n      ")
            ));
        }
        let watched = work.commands.iter();
        commands.extend(watched.map(|command| format!("watching {command}")));
        if let [only] = &commands[..]
            && !only.contains('\n')
        {
            return Ok(commands);
        }
        let body = commands.join(" &&\n  ");
        let _ = writeln!(self.functions, "{name}() {{\n  {body}\n}}");
        Ok(vec![name])
    }
}
