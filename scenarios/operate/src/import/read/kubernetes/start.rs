//! How a container starts its server: with which arguments, in which folder, and whether `SIGTERM` gets there.
//!
//! A kubelet signals only process 1, and Linux drops a signal for which that process has no handler. So a shell must let the
//! server replace it.

use redrill_sim::scenario::deployment::Sigterm;

use super::object::Fields;
use super::pods::{Image, Pod};
use super::scripts::{InShell, in_shell};
use super::shell::{Command, Joint, Script, base_name};

const SERVERS: [&str; 2] = ["redis-server", "valkey-server"];

/// Programs with which a script cannot repair a cluster. The empty one is an assignment.
const PLAIN: [&str; 17] = [
    "", "[", "[[", "cat", "cd", "chmod", "chown", "cp", "echo", "exit", "hostname", "mkdir",
    "printf", "set", "test", "ulimit", "wait",
];

/// Of scripts that start each other.
const MOST_SCRIPTS: usize = 4;

/// `None` is unknown.
pub(super) struct Start {
    pub(super) arguments: Option<Vec<String>>,
    pub(super) folder: Option<String>,
    pub(super) sigterm: Option<Sigterm>,
    /// Whether a script may do more than start the server.
    pub(super) may_repair: bool,
}

impl Start {
    const UNKNOWN: Self = Self {
        arguments: None,
        folder: None,
        sigterm: None,
        may_repair: true,
    };

    pub(super) fn read(pod: &Pod<'_>) -> Self {
        let mut words = pod.container.words("command");
        if words.is_empty() {
            words.push("docker-entrypoint.sh".to_owned());
        }
        words.extend(pod.container.words("args"));
        let start = Self::of_command(pod, &words, MOST_SCRIPTS).unwrap_or(Self::UNKNOWN);
        if pod.object.is_true("spec.shareProcessNamespace") || pod.object.is_true("spec.hostPID") {
            return start.below_process_1();
        }
        start
    }

    /// Such a shell ends with the signal, and its container with it.
    fn below_process_1(mut self) -> Self {
        self.sigterm.take_if(|sigterm| *sigterm == Sigterm::Ignored);
        self
    }

    fn of_command(pod: &Pod<'_>, words: &[String], scripts_left: usize) -> Option<Self> {
        let scripts_left = scripts_left.checked_sub(1)?;
        let (program, rest) = words.split_first()?;
        if let Some(shell) = in_shell(pod, words) {
            return Self::of_script(pod, &shell, base_name(program) == "bash", scripts_left);
        }
        let is_for_server = |word: &String| word.starts_with('-') || word.ends_with(".conf");
        match base_name(program) {
            server if SERVERS.contains(&server) => Some(Self::of_server(pod, rest)),
            "docker-entrypoint.sh" if pod.image() != Image::Official => None,
            "docker-entrypoint.sh" if rest.first().is_none_or(is_for_server) => {
                Some(Self::of_server(pod, rest))
            }
            "docker-entrypoint.sh" => Self::of_command(pod, rest, scripts_left),
            "tini" | "dumb-init" => {
                let options = rest.iter().take_while(|word| word.starts_with('-')).count();
                Self::of_command(pod, &rest[options..], scripts_left).map(Self::below_process_1)
            }
            _ => None,
        }
    }

    fn of_server(pod: &Pod<'_>, arguments: &[String]) -> Self {
        let folder = match pod.container.text("workingDir") {
            "" => (pod.image() == Image::Official).then_some("/data"),
            folder => Some(folder),
        };
        Self {
            arguments: Some(arguments.to_vec()),
            folder: folder.map(str::to_owned),
            sigterm: Some(Sigterm::Delivered),
            may_repair: false,
        }
    }

    fn of_script(
        pod: &Pod<'_>,
        shell: &InShell,
        is_bash: bool,
        scripts_left: usize,
    ) -> Option<Self> {
        let script = Script::parse(&shell.text)?;
        let may_start = |command: &Command| {
            let names_server = command
                .words
                .iter()
                .any(|word| SERVERS.contains(&base_name(word)));
            let is_exec = command.program() == "exec" && command.words.len() > 1;
            names_server || is_exec || command.program() == "$@" || script.commands.len() == 1
        };
        let mut starting = script
            .commands
            .iter()
            .enumerate()
            .filter(|(_, command)| may_start(command));
        let (index, command) = starting.next()?;
        if starting.next().is_some() || command.is_nested {
            return None;
        }
        let words = command.words.iter().skip_while(|word| *word == "exec");
        let words = words.flat_map(|word| match word.as_str() {
            "$@" | "${@}" => shell.arguments.clone(),
            _ => vec![word.clone()],
        });
        let mut start = Self::of_command(pod, &words.collect::<Vec<_>>(), scripts_left)?;
        start.sigterm = match handling(&script, index, shell.is_inline, is_bash) {
            Some(Sigterm::Delivered) => start.sigterm,
            kept @ (Some(Sigterm::Ignored) | None) => kept,
        };
        start.folder.take_if(|_| script.calls(&["cd"]));
        start.may_repair |= script
            .commands
            .iter()
            .any(|other| !may_start(other) && !is_plain(other));
        Some(start)
    }
}

/// Whether the server's container or an init container runs `rm`. We do not work out when, or on which files.
pub(super) fn deletes_files(pod: &Pod<'_>) -> bool {
    let mut containers = pod
        .object
        .list("spec.initContainers")
        .iter()
        .chain([pod.container]);
    containers.any(|container| {
        let words = [container.words("command"), container.words("args")].concat();
        let shell = in_shell(
            &Pod {
                container,
                ..pod.clone()
            },
            &words,
        );
        let text = shell.map_or_else(|| words.join(" "), |shell| shell.text);
        Script::parse(&text).is_some_and(|script| script.calls(&["rm"]))
    })
}

fn is_plain(command: &Command) -> bool {
    let mut words = command.words.iter().chain(&command.output);
    PLAIN.contains(&command.program()) && !words.any(|word| word.contains("nodes"))
}

/// Whether the signal gets past a shell to its command with this index.
fn handling(script: &Script, index: usize, is_inline: bool, is_bash: bool) -> Option<Sigterm> {
    let command = &script.commands[index];
    let is_forked = matches!(command.joint, Joint::Pipe | Joint::Background)
        || script.commands[..index]
            .last()
            .is_some_and(|before| before.joint == Joint::Pipe);
    let is_last = index + 1 == script.commands.len();
    let is_alone = is_last && index == 0 && command.output.is_none();
    if !is_forked && (command.program() == "exec" || is_inline && is_bash && is_alone) {
        Some(Sigterm::Delivered)
    } else if script.calls(&["trap", ".", "source", "eval"]) || is_inline && is_last && !is_forked {
        // Whether `sh -c` lets its last command replace it depends on the shell and its version.
        None
    } else {
        Some(Sigterm::Ignored)
    }
}
