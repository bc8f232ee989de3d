//! A change as one block of lines to paste into a shell.
//!
//! The block is a subshell. A shell reads all of it before it runs the first line, and `exit` ends only the block. So no
//! command runs after a refusal or after a condition that did not come true.

use indexmap::IndexSet;

use super::{COLUMNS, COMPARE, PASSWORD, Shell, UnknownNode, comment, folded, quoted, required};
use crate::advice::change::step::{Action, Check, Fact, Step, Wanted, Word};
use crate::advice::change::{Change, Task};
use crate::advice::script::kubectl;

/// `want SECONDS PATTERN COMMAND...`. `redis-cli` exits with 0 after a refusal, so only the reply counts.
const WANT: &str = r#"want() {
  end=$(($(date +%s) + $1)) text=$2; shift 2
  until got=$("$@" 2>&1 </dev/null | tr -d '\r')
    printf '%s\n' "$got" | grep -Eq "$text"; do
    [ "$(date +%s)" -lt "$end" ] && sleep 1 && continue
    echo "$got"; echo "STOPPED: no $text from $*"
    echo "No later line has run. Ask redrill again for new commands."; exit 1
  done
}"#;

/// A person who runs a file does not see its comments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Pasted,
    File,
}

/// The lines for one node, or for each node of a loop.
struct Lines<'a> {
    shell: &'a Shell<'a>,
    node: &'a str,
    /// The start of a command for that node.
    cli: String,
    columns: usize,
    form: Form,
}

impl Shell<'_> {
    pub(super) fn block(&self, change: &Change) -> Result<Vec<String>, UnknownNode> {
        let steps = change.all_steps();
        let mut lines = Vec::new();
        let variables = self.variables(&steps)?;
        for variable in &variables {
            lines.extend(comment(&format!(
                "Set {} to {}.",
                variable.name, variable.meaning
            )));
        }
        lines.push("(".to_owned());
        lines.extend(
            variables
                .iter()
                .map(|variable| format!(": {}", required(&variable.name))),
        );
        lines.extend(self.definitions(&steps));
        for task in &change.tasks {
            lines.extend(self.task(task, Form::Pasted)?);
        }
        lines.push(")".to_owned());
        Ok(lines
            .iter()
            .flat_map(|text| text.lines())
            .map(str::to_owned)
            .collect())
    }

    /// The functions that the lines of these steps call.
    pub(super) fn definitions(&self, steps: &[Step]) -> Vec<String> {
        let mut lines = Vec::new();
        if steps
            .iter()
            .any(|step| step.checks().next().is_some() || !step.words().is_empty())
        {
            lines.extend(self.find_client());
            lines.push(WANT.to_owned());
            lines.extend(self.pod_functions());
        }
        let functions = steps
            .iter()
            .flat_map(Step::checks)
            .flat_map(|check| check.fact.functions());
        let functions: IndexSet<_> = functions.map(|function| (*function).to_owned()).collect();
        lines.extend(functions);
        let mut checks = steps.iter().flat_map(Step::checks);
        if checks.any(|check| matches!(check.fact, Fact::CopiedBy(_) | Fact::KeysAreOn(_))) {
            lines.push(COMPARE.to_owned());
        }
        lines
    }

    /// The lines that stop at once unless a condition holds.
    pub(super) fn check_now(&self, check: &Check) -> Result<Vec<String>, UnknownNode> {
        let lines = Lines {
            shell: self,
            node: &check.node,
            cli: self.cli(self.index(&check.node)?),
            columns: COLUMNS,
            form: Form::File,
        };
        lines.check(check, 0)
    }

    pub(super) fn task(&self, task: &Task, form: Form) -> Result<Vec<String>, UnknownNode> {
        let nodes = task.nodes.iter().map(|name| self.index(name));
        let nodes = nodes.collect::<Result<Vec<_>, _>>()?;
        let of_node = |node, cli, columns| {
            Lines {
                shell: self,
                node,
                cli,
                columns,
                form,
            }
            .of_task(task)
        };
        let mut steps = task.acts.iter().flat_map(|act| act.steps(&task.nodes[0]));
        let is_uniform = steps.all(|step| {
            let is_command = matches!(step.action, Action::None | Action::Send(_) | Action::Try(_));
            is_command && step.checks().all(|check| check.fact.functions().is_empty())
        });
        let Some((items, cli)) = self
            .in_loop(&nodes)
            .filter(|_| nodes.len() >= 3 && is_uniform)
        else {
            let mut lines = Vec::new();
            for (name, node) in task.nodes.iter().zip(nodes) {
                lines.extend(of_node(name, self.cli(node), COLUMNS)?);
            }
            return Ok(lines);
        };
        let mut lines = folded(["for node in".to_owned()].into_iter().chain(items), COLUMNS);
        lines.push("do".to_owned());
        let body = of_node(&task.nodes[0], cli, COLUMNS - 2)?;
        lines.extend(body.iter().map(|line| format!("  {line}")));
        lines.push("done".to_owned());
        Ok(lines)
    }

    /// A `poll` of a drill.
    pub(crate) fn poll(
        &self,
        node: usize,
        command: &str,
        until: &str,
        limit_s: u64,
    ) -> Vec<String> {
        let (Some(command), Some(text)) = (self.words(command, false), self.words(until, true))
        else {
            return comment(super::NO_COMMAND);
        };
        vec![
            format!("left={limit_s}"),
            format!(
                "until {} {} | grep -qFe {}; do",
                self.cli(node),
                command.join(" "),
                text.concat()
            ),
            "  [ $((left -= 1)) -gt 0 ] || { echo 'This takes too long: abort.'; break; }"
                .to_owned(),
            "  sleep 1".to_owned(),
            "done".to_owned(),
        ]
    }
}

impl Lines<'_> {
    fn of_task(&self, task: &Task) -> Result<Vec<String>, UnknownNode> {
        let mut lines = Vec::new();
        for act in &task.acts {
            // Unlike the script, a block skips no step. So it need not repeat a check within an act.
            let mut checked = Vec::new();
            for step in act.steps(self.node) {
                let limit_s = step.limit_s(self.shell.scenario);
                for check in step.before.iter().filter(|check| !checked.contains(*check)) {
                    lines.extend(self.check(check, limit_s)?);
                }
                lines.extend(self.action(&step)?);
                for check in &step.after {
                    lines.extend(self.check(check, limit_s)?);
                }
                checked.extend(step.checks().cloned());
            }
        }
        Ok(lines)
    }

    /// JSON and released results have the pasted form, so it keeps the names of the drill.
    fn message(&self, text: &str) -> String {
        match self.form {
            Form::Pasted => text.to_owned(),
            Form::File => self.shell.real_names.prose(text),
        }
    }

    fn cli(&self, node: &str) -> Result<String, UnknownNode> {
        if node == self.node {
            Ok(self.cli.clone())
        } else {
            Ok(self.shell.cli(self.shell.index(node)?))
        }
    }

    fn command(&self, node: &str, command: &[Word]) -> Result<Vec<String>, UnknownNode> {
        let words = command.iter().map(|word| self.shell.word(word));
        [self.cli(node)].into_iter().chain(words).collect()
    }

    fn want(&self, limit_s: u64, pattern: &str, command: Vec<String>) -> Vec<String> {
        let head = format!("want {limit_s} {pattern}");
        let whole = command.join(" ");
        // It reads best if the command stays in one line.
        let rest = if whole.len() + 2 <= self.columns {
            vec![whole]
        } else {
            command
        };
        folded([head].into_iter().chain(rest), self.columns)
    }

    fn check(&self, check: &Check, limit_s: u64) -> Result<Vec<String>, UnknownNode> {
        if !check.fact.functions().is_empty() {
            return self.guard(&check.node, &check.fact, limit_s);
        }
        if let Some(holder) = check.fact.holder() {
            return self.has_copy(check, holder, limit_s);
        }
        if check.fact == Fact::PodIsReady
            && let Some((set, pod)) = self.shell.pod(self.shell.index(&check.node)?)
        {
            return Ok(self.want(limit_s, "'condition met'", kubectl::is_ready(set, &pod)));
        }
        let mut lines = Vec::new();
        for query in check.fact.queries() {
            let pattern = match &query.wanted {
                Wanted::Part(word) => self.shell.word(word)?,
                Wanted::Line(line) => quoted(&format!("^{line}$")),
                Wanted::Pattern(pattern) => quoted(pattern),
            };
            lines.extend(self.want(
                limit_s,
                &pattern,
                self.command(&check.node, &query.command)?,
            ));
        }
        Ok(lines)
    }

    fn has_copy(
        &self,
        check: &Check,
        holder: &str,
        limit_s: u64,
    ) -> Result<Vec<String>, UnknownNode> {
        let mut lines = vec!["copies() {".to_owned()];
        for node in [&check.node, holder] {
            let ask = folded([self.cli(node)?, "INFO".to_owned()], self.columns - 2);
            lines.extend(ask.iter().map(|line| format!("  {line}")));
        }
        lines.push("}".to_owned());
        lines.push(if matches!(check.fact, Fact::KeysAreOn(_)) {
            format!(r#"[ "${{ACCEPT_LOSS-}}" = yes ] || want {limit_s} '^(a copy|enough)' compare"#)
        } else {
            format!("want {limit_s} '^a copy' compare")
        });
        Ok(lines)
    }

    fn guard(&self, node: &str, guard: &Fact, limit_s: u64) -> Result<Vec<String>, UnknownNode> {
        let mut test = guard.test(self.shell, node, |asked| self.cli(asked))?;
        // Gossip takes time, but a wait for a count could hide a loss.
        let waits = matches!(guard, Fact::OwnerIsGone(_) | Fact::SeesOwner { .. });
        test.insert(
            0,
            format!("left={}; until", if waits { limit_s } else { 0 }),
        );
        test.push("; do".to_owned());
        let problem = format!("STOPPED: {}", self.message(&guard.problem(node)));
        let problem = redrill_reports::text::wrapped(&problem, self.columns - 10);
        let mut lines = folded(test, self.columns);
        lines.push("  [ $((left -= 1)) -ge 0 ] && sleep 1 && continue".to_owned());
        lines.extend(
            problem
                .lines()
                .map(|line| format!("  echo {}", quoted(line))),
        );
        lines.push("  exit 1; done".to_owned());
        Ok(lines)
    }

    fn action(&self, step: &Step) -> Result<Vec<String>, UnknownNode> {
        let node = self.shell.index(&step.node)?;
        let or_exit = |command: &String| format!("{command} ||\n  exit");
        Ok(match &step.action {
            Action::None => Vec::new(),
            Action::Send(command) => self.send(&step.node, command)?,
            Action::Try(command) => folded(self.command(&step.node, command)?, self.columns),
            Action::Sleep { seconds } => vec![format!("sleep {seconds}")],
            Action::Import { .. } => {
                let fix = format!("--cluster fix {}", self.shell.address_for_cli(node));
                folded(
                    [self.shell.cli(node), fix, "|| exit".to_owned()],
                    self.columns,
                )
            }
            Action::Pod(_) | Action::ByHand(_) => {
                let work = self.shell.work(step)?;
                let notes = work.sentence.iter().flat_map(|sentence| {
                    let sentence = &self.message(sentence);
                    if step.after.is_empty() {
                        confirmation(sentence)
                    } else if self.form == Form::File {
                        said(&format!("Your step: {sentence} This script waits for it."))
                    } else {
                        comment(sentence)
                    }
                });
                notes
                    .chain(work.edit.iter().chain(&work.commands).map(or_exit))
                    .collect()
            }
        })
    }

    /// `printf` is part of the shell, so a password is in no list of processes.
    fn send(&self, node: &str, command: &[Word]) -> Result<Vec<String>, UnknownNode> {
        let [rest @ .., Word::Password(_)] = command else {
            return Ok(self.want(0, "'^OK'", self.command(node, command)?));
        };
        let mut words = self.command(node, rest)?;
        words.insert(1, "-x".to_owned());
        words.insert(0, format!("printf %s {} |", required(PASSWORD)));
        words.push("| grep '^OK' ||".to_owned());
        words.push("{ echo 'STOPPED: the node refused this.'; exit 1; }".to_owned());
        Ok(folded(words, self.columns))
    }
}

/// For work by hand whose end no node shows.
fn confirmation(sentence: &str) -> Vec<String> {
    let mut lines = said(&format!("{sentence} Then press Enter."));
    lines.push("read -r _ </dev/tty || exit".to_owned());
    lines
}

/// The lines that print a text.
pub(super) fn said(text: &str) -> Vec<String> {
    let text = redrill_reports::text::wrapped(text, COLUMNS - 8);
    text.lines()
        .map(|line| format!("echo {}", quoted(line)))
        .collect()
}
