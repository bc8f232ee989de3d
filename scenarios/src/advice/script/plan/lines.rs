//! The line of each step in `plan.sh`.

use std::fmt::Write;

use super::{handle, one_word};
use crate::advice::change::step::{Action, Check, Fact, Step, Word};
use crate::advice::script::kubectl;
use crate::advice::script::shell::{Shell, UnknownNode, quoted};
use crate::layout::Layout;

pub(super) struct Lines<'a> {
    pub(super) layout: &'a Layout,
    pub(super) shell: Shell<'a>,
    /// Gets a function for what does not fit into a line.
    pub(super) functions: &'a mut String,
}

impl Lines<'_> {
    /// An act has one step or two.
    pub(super) fn of_act(&mut self, number: usize, steps: &[Step]) -> Result<String, UnknownNode> {
        let mut text = String::new();
        for (index, step) in steps.iter().enumerate() {
            let label = super::label(number, index, steps.len());
            let limit_s = step.limit_s(&self.layout.scenario);
            let mut words = vec![format!(
                "step {label} {} {limit_s}",
                quoted(&handle(self.layout, &step.node))
            )];
            for (option, checks) in [("--if", &step.before), ("--until", &step.after)] {
                let each = checks
                    .iter()
                    .map(|check| self.condition(number, &step.node, check));
                let conditions = each.collect::<Result<Vec<_>, _>>()?;
                if !conditions.is_empty() {
                    words.push(format!("{option} \"{}\"", conditions.join(", ")));
                }
            }
            words.extend(self.action(number, step)?);
            let _ = writeln!(text, "{}", words.join(" "));
        }
        Ok(text)
    }

    /// A call of a function in `functions.sh`, for use in double quotes.
    fn condition(
        &mut self,
        number: usize,
        own_node: &str,
        check: &Check,
    ) -> Result<String, UnknownNode> {
        let node = self.shell.index(&check.node)?;
        let call = match &check.fact {
            Fact::Answers => "answers".to_owned(),
            Fact::Runs => "runs".to_owned(),
            Fact::IsMaster => "is_master".to_owned(),
            Fact::InSync => "in_sync".to_owned(),
            Fact::Serves => "sees cluster_state:ok".to_owned(),
            Fact::IsAlone => "sees cluster_known_nodes:1".to_owned(),
            Fact::Knows(other) => format!("knows {}", handle(self.layout, other)),
            Fact::Follows(master) => format!("follows {}", handle(self.layout, master)),
            Fact::Forgot(id) => format!("forgot {}", self.shell.word(id)?.trim_matches('"')),
            Fact::Setting { name, value } => format!("setting {name} {}", one_word(value)),
            Fact::AofIsOn => "has aof_enabled:1".to_owned(),
            Fact::AofIsWritten => "aof_is_written".to_owned(),
            Fact::HasKeys(_)
            | Fact::HasKeysFor { .. }
            | Fact::MayHaveKeys(_)
            | Fact::HasNoKeys(_)
            | Fact::HasNoMoreKeys { .. }
            | Fact::HasPosition { .. }
            | Fact::OwnerIsGone(_)
            | Fact::SeesOwner { .. } => self.guard(&check.node, &check.fact)?,
            Fact::CopiedBy(holder) => format!("copied_by {}", handle(self.layout, holder)),
            Fact::KeysAreOn(holder) => format!("keys_are_on {}", handle(self.layout, holder)),
            Fact::NoOpenSlots => "no_open_slots".to_owned(),
            Fact::PodIsReady => {
                let (set, pod) = self
                    .shell
                    .pod(node)
                    .ok_or_else(|| UnknownNode(check.node.clone()))?;
                let ask = kubectl::is_ready(set, &pod).join(" ");
                let _ = writeln!(self.functions, "is_ready_{number}() {{ succeeds {ask}; }}");
                format!("is_ready_{number}")
            }
        };
        Ok(if check.node == own_node {
            call
        } else {
            format!("on {} {call}", handle(self.layout, &check.node))
        })
    }

    /// Defines a function for the guard, and returns its name.
    fn guard(&mut self, node: &str, guard: &Fact) -> Result<String, UnknownNode> {
        let earlier = self
            .functions
            .lines()
            .filter(|line| line.starts_with("guard_"))
            .count();
        for function in guard.functions() {
            if !self.functions.contains(function) {
                let _ = writeln!(self.functions, "{function}");
            }
        }
        let name = format!("guard_{}", earlier + 1);
        let test = guard.test(&self.shell, node, |asked| {
            self.shell.index(asked)?;
            Ok(format!("cli {}", quoted(&handle(self.layout, asked))))
        })?;
        let _ = writeln!(
            self.functions,
            "{name}() {{\n  reply={}\n  {}\n}}",
            quoted(&self.layout.real_names.prose(&guard.problem(node))),
            test.join(" ")
        );
        Ok(name)
    }

    fn command(&self, function: &str, command: &[Word]) -> Result<String, UnknownNode> {
        let mut words = vec![function.to_owned()];
        for word in command {
            match word {
                Word::Id(name) => words.push(format!("id:{}", quoted(&handle(self.layout, name)))),
                Word::Address(name) => {
                    words.push(format!("address:{}", quoted(&handle(self.layout, name))))
                }
                Word::Password(_) => "send_password".clone_into(&mut words[0]),
                Word::Config => words.push("CONFIG".to_owned()),
                Word::Text(_) | Word::OldId { .. } => words.push(self.shell.word(word)?),
            }
        }
        Ok(words.join(" "))
    }

    fn action(&mut self, number: usize, step: &Step) -> Result<Option<String>, UnknownNode> {
        Ok(Some(match &step.action {
            Action::None => return Ok(None),
            Action::Send(command) => self.command("send", command)?,
            Action::Try(command) => self.command("try", command)?,
            Action::Sleep { seconds } => format!("pause {seconds}"),
            Action::Import { .. } => format!(
                "fix_slots {}",
                self.shell.address_for_cli(self.shell.index(&step.node)?)
            ),
            Action::Pod(_) | Action::ByHand(_) => self.other_work(number, step)?,
        }))
    }

    fn other_work(&mut self, number: usize, step: &Step) -> Result<String, UnknownNode> {
        let work = self.shell.work(step)?;
        let name = format!("kubectl_{number}");
        let tell = if step.after.is_empty() {
            "confirm"
        } else {
            "by_hand"
        };
        let mut commands: Vec<_> = work
            .sentence
            .iter()
            .map(|sentence| format!("{tell} {}", quoted(&self.layout.real_names.prose(sentence))))
            .collect();
        if let Some((edit, (set, _))) = work.edit.zip(self.shell.pod(self.shell.index(&step.node)?))
        {
            let instead = quoted(&format!(
                "Helm or an operator owns {}. Put what the function {name} in this script changes into the values of the \
                 chart or into the resource of the operator, and apply that.",
                set.name
            ));
            let set = kubectl::set_arguments(set);
            commands.push(format!(
                "if is_owned {set}; then\n    confirm {instead}\n  else\n    {edit}\n  fi"
            ));
        }
        commands.extend(
            work.commands
                .iter()
                .map(|command| format!("watching {command}")),
        );
        match &commands[..] {
            [only] if !only.contains('\n') => Ok(only.clone()),
            [] => Err(UnknownNode(step.node.clone())),
            _ => {
                let _ = writeln!(
                    self.functions,
                    "{name}() {{\n  {}\n}}",
                    commands.join(" &&\n  ")
                );
                Ok(name)
            }
        }
    }
}
