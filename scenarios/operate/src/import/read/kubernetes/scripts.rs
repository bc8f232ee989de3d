//! Finds the script behind the command of a container, a probe or a hook: after `sh -c`, or in a ConfigMap.

use serde_json::Value;

use super::call::Call;
use super::object::Fields;
use super::pods::Pod;
use super::shell::{Command, Joint, Script, base_name};

const SHELLS: [&str; 4] = ["sh", "bash", "ash", "dash"];

/// Programs that neither talk to a server nor start another program. The empty one is an assignment.
const HARMLESS: [&str; 22] = [
    "", ":", "[", "[[", "awk", "cat", "cut", "date", "echo", "exit", "false", "grep", "head",
    "hostname", "printenv", "printf", "sed", "set", "sleep", "test", "tr", "true",
];

/// A script, and how a shell got it.
pub(super) struct InShell {
    pub(super) text: String,
    /// `$1` and the following.
    pub(super) arguments: Vec<String>,
    /// After `-c`, some shells let the last command replace them.
    pub(super) is_inline: bool,
}

/// `None` if the command runs no script that the file has.
pub(super) fn in_shell(pod: &Pod<'_>, words: &[String]) -> Option<InShell> {
    let (program, rest) = words.split_first()?;
    let is_shell = SHELLS.contains(&base_name(program));
    let is_option = |word: &&String| word.starts_with('-') || *word == "pipefail";
    let (options, rest) = if is_shell {
        rest.split_at(rest.iter().take_while(is_option).count())
    } else {
        words.split_at(0)
    };
    let (first, arguments) = rest.split_first()?;
    let is_inline = options
        .iter()
        .any(|option| !option.starts_with("--") && option.contains('c'));
    let text = if is_inline {
        first.as_str()
    } else {
        pod.file(first)?
    };
    let interpreter = text.strip_prefix("#!").and_then(|rest| rest.lines().next());
    let names_shell = |line: &str| {
        line.split_whitespace()
            .any(|word| SHELLS.contains(&base_name(word)))
    };
    (is_shell || interpreter.is_none_or(names_shell)).then(|| InShell {
        text: text.to_owned(),
        arguments: arguments
            .iter()
            .skip(usize::from(is_inline))
            .cloned()
            .collect(),
        is_inline,
    })
}

/// What a probe or a hook runs.
pub(super) struct Handler {
    /// Empty without a shell.
    pub(super) text: String,
    pub(super) script: Script,
}

impl Handler {
    /// `None` if it is no command, or one that we cannot split.
    pub(super) fn read(pod: &Pod<'_>, handler: &Value) -> Option<Self> {
        let words = handler.words("exec.command");
        if words.is_empty() {
            return None;
        }
        let mut found = Self {
            text: String::new(),
            script: Script::default(),
        };
        found.script.commands.push(Command {
            words,
            ..Command::default()
        });
        // `sh -c /scripts/live.sh` takes two rounds.
        for _ in 0..2 {
            if let [only] = &found.script.commands[..]
                && only.joint == Joint::Next
                && !only.is_nested
                && let Some(InShell { text, .. }) = in_shell(pod, &only.words)
            {
                found = Self {
                    script: Script::parse(&text)?,
                    text,
                };
            }
        }
        Some(found)
    }

    pub(super) fn calls(&self) -> impl Iterator<Item = Call> {
        self.script.all().filter_map(Call::read)
    }

    /// Whether [`Self::calls`] has all that it can send to a server.
    pub(super) fn shows_all_calls(&self) -> bool {
        self.script.all().all(|command| match Call::read(command) {
            Some(call) => !call.request.is_empty() && !call.request.contains('$'),
            None => HARMLESS.contains(&command.program()),
        })
    }
}
