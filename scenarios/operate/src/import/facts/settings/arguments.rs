//! Finds the arguments of a server in a command line, such as the `ExecStart` of a systemd unit.
//!
//! We understand one form: the server, perhaps a file, and options. All else in the text becomes a [`Gap`].

use redrill_node::Config;

use super::gaps::{Cause, Gap};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::config_file::{is_directive_line, is_understood};
use crate::import::read::error::ImportError;
use crate::import::read::settings::{NodeSettings, settings};
use crate::import::read::source::{Source, SourceKind};

/// How the settings of a unit begin that change neither the arguments nor the files of a server. A variable of
/// `Environment` counts where the command uses it.
const HARMLESS_IN_UNITS: [&str; 19] = [
    "After=",
    "Alias=",
    "Description=",
    "Documentation=",
    "Environment",
    "ExecReload=",
    "ExecStop=",
    "Group=",
    "Limit",
    "NoNewPrivileges=",
    "PIDFile=",
    "Requires=",
    "Restart",
    "RuntimeDirectory",
    "Timeout",
    "Type=",
    "UMask=",
    "User=",
    "Want",
];

/// One start of a server.
#[derive(Default)]
struct Command {
    line: usize,
    /// Its options, as the lines of a `redis.conf`.
    directives: String,
    /// Whether the server gets no file.
    is_whole: bool,
    causes: Vec<Cause>,
}

enum Line {
    Harmless,
    Server(Command),
    /// Options without a server: `--appendonly no`.
    Options(Command),
    Unread(Cause),
}

/// Whether some line starts a server, or has only its options.
pub(crate) fn has_command(text: &str) -> bool {
    let mut lines = lines(text).into_iter();
    lines.any(|(_, line)| matches!(line, Line::Server(_) | Line::Options(_)))
}

impl RealCluster {
    pub(crate) fn read_commands(&mut self, text: &str, name: &str) -> Result<(), ImportError> {
        let (mut servers, mut options, mut gaps) = (Vec::new(), Vec::new(), Vec::new());
        for (number, line) in lines(text) {
            match line {
                Line::Harmless => {}
                Line::Server(command) => servers.push(command),
                Line::Options(command) => options.push(command),
                Line::Unread(cause) => gaps.push(Gap::in_line(name, number, cause)),
            }
        }
        if let Some(stray) = options.first().filter(|_| !servers.is_empty()) {
            gaps.push(Gap::in_line(name, stray.line, Cause::OtherArguments));
        }
        for command in servers.iter().chain(&options) {
            let causes = command.causes.iter().cloned();
            gaps.extend(causes.map(|cause| Gap::in_line(name, command.line, cause)));
        }
        for command in &servers {
            let mut settings = settings_of(&command.directives, &gaps)?;
            settings.is_complete = command.is_whole && command.causes.is_empty();
            let mut earlier = self.inputs.commands.iter();
            if earlier.any(|other| !are_alike(other, &settings)) {
                gaps.push(Gap::in_line(name, command.line, Cause::SeveralCommands));
            }
            self.inputs.commands.push(settings.clone());
            self.add_arguments(name, settings);
        }
        if !options.is_empty() {
            let directives: String = options.iter().map(|line| &*line.directives).collect();
            self.add_arguments(name, settings_of(&directives, &gaps)?);
        }
        for gap in gaps {
            self.inputs.add_gap(gap);
        }
        Ok(())
    }

    fn add_arguments(&mut self, name: &str, settings: NodeSettings) {
        self.sources.push(Source {
            kind: SourceKind::Arguments,
            name: format!("the arguments in {name}"),
            settings,
        });
    }
}

/// Beside another command, a bad option may not be meant for the server. It is no error then.
fn settings_of(directives: &str, gaps: &[Gap]) -> Result<NodeSettings, ImportError> {
    let mut settings = NodeSettings::default();
    let read = settings.read_configuration(directives);
    settings.is_complete = false;
    if gaps.iter().all(|gap| gap.cause != Cause::OtherCommand) {
        read?;
    }
    Ok(settings)
}

/// The nodes of one host differ in ports and paths.
fn are_alike(one: &NodeSettings, other: &NodeSettings) -> bool {
    let has_same = |name| one.stated(name) == other.stated(name);
    one.values == other.values
        && one.is_complete == other.is_complete
        && has_same("requirepass")
        && has_same("masterauth")
}

/// With their numbers. A line that ends with a backslash includes the next one.
fn lines(text: &str) -> Vec<(usize, Line)> {
    let mut all = Vec::new();
    let mut numbered = text.lines().map(str::trim).zip(1..);
    while let Some((first, number)) = numbered.next() {
        let mut whole = first.to_owned();
        while whole.ends_with('\\') && !whole.starts_with('#') {
            whole.pop();
            whole.push(' ');
            whole.extend(numbered.next().map(|(next, _)| next));
        }
        all.push((number, read_line(&whole, number)));
    }
    all
}

fn read_line(line: &str, number: usize) -> Line {
    let is_section = line.starts_with('[') && line.ends_with(']') && !line.contains(' ');
    let is_harmless = HARMLESS_IN_UNITS.iter().any(|key| line.starts_with(key));
    if line.is_empty() || line.starts_with('#') || is_section || is_harmless {
        return Line::Harmless;
    }
    let runs_command = ["ExecStart", "ExecStop", "ExecCondition"]
        .iter()
        .any(|key| line.starts_with(key));
    if is_unit_setting(line) && !runs_command {
        return Line::Unread(Cause::UnitSetting);
    }
    let line = line.strip_prefix("ExecStart=").unwrap_or(line);
    let line = line.strip_suffix(" &").unwrap_or(line);
    let (first, has_more) = first_command(line);
    let words = shlex::split(first).unwrap_or_default();
    let mut command = Command {
        line: number,
        causes: has_more
            .then_some(Cause::OtherCommand)
            .into_iter()
            .collect(),
        ..Command::default()
    };
    if words.first().is_some_and(|word| is_option(word)) {
        command.read_arguments(&words);
        return Line::Options(command);
    }
    let server = words.iter().position(|word| is_server(word));
    match server {
        _ if is_directive_line(line) => Line::Unread(Cause::OtherCommand),
        Some(server) => {
            let mut before = words[..server].iter();
            if before.any(|word| !["$", "exec", "sudo"].contains(&word.as_str())) {
                command.causes.push(Cause::OtherCommand);
            }
            command.read_arguments(&words[server + 1..]);
            Line::Server(command)
        }
        // The server comes after another command, or the quotes of the line do not match.
        None if line.split_whitespace().any(is_server) => {
            command.causes = vec![Cause::OtherCommand];
            Line::Server(command)
        }
        None => Line::Unread(Cause::OtherCommand),
    }
}

impl Command {
    fn read_arguments(&mut self, words: &[String]) {
        let files = words.iter().take_while(|word| !is_option(word)).count();
        let (files, options) = words.split_at(files);
        // `ps` shows an address here, and hides the arguments. `-` is standard input.
        let is_file = |word: &String| {
            word.ends_with(".conf") || !word.starts_with('-') && !word.contains(['$', ':'])
        };
        if files.len() > 1 || !files.iter().all(is_file) {
            self.causes.push(Cause::OtherArguments);
        }
        self.is_whole = files.is_empty();
        for option in options.chunk_by(|_, next| !is_option(next)) {
            self.read_option(option[0].trim_start_matches('-'), &option[1..]);
        }
    }

    fn read_option(&mut self, name: &str, values: &[String]) {
        let quoted: String = values.iter().map(|value| format!(" {value:?}")).collect();
        let line = format!("{name}{quoted}");
        let mut further = values.iter().skip(1);
        let has_options = further.any(|word| word.contains('$') || word.starts_with('-'));
        let is_variable = values.first().is_some_and(|value| value.contains('$'));
        let copied = Config::directive(name)
            .and_then(|directive| settings().find(|copied| *copied == directive.name));
        if has_options || name == "include" || name.contains('$') || !is_understood(&line) {
            self.causes.push(Cause::OtherArguments);
        } else if let Some(directive) = copied.filter(|_| is_variable) {
            self.causes.push(Cause::Variable(directive));
        } else {
            self.directives += &line;
            self.directives.push('\n');
        }
    }
}

/// The line up to its first operator of the shell, and whether there is one.
fn first_command(line: &str) -> (&str, bool) {
    let mut open_quote = None;
    let mut letters = line.char_indices();
    while let Some((index, letter)) = letters.next() {
        match open_quote {
            Some(quote) if letter == quote => open_quote = None,
            None | Some('"') if letter == '\\' => _ = letters.next(),
            None if matches!(letter, '"' | '\'') => open_quote = Some(letter),
            None if ";&|<>()`".contains(letter) => return (&line[..index], true),
            None | Some(_) => {}
        }
    }
    (line, false)
}

/// Such as `PrivateTmp=yes`. The variables of a shell have no small letters.
fn is_unit_setting(line: &str) -> bool {
    line.split_once('=').is_some_and(|(key, _)| {
        key.starts_with(|first: char| first.is_ascii_uppercase())
            && key.bytes().all(|byte| byte.is_ascii_alphanumeric())
            && key.bytes().any(|byte| byte.is_ascii_lowercase())
    })
}

fn is_server(word: &str) -> bool {
    word.ends_with("redis-server") || word.ends_with("valkey-server")
}

/// Whether a line has the server and some argument. `INFO` and `CONFIG GET` have its name only at the end of a line.
pub(crate) fn starts_server(line: &str) -> bool {
    line.split_whitespace().rev().skip(1).any(is_server)
}

fn is_option(word: &str) -> bool {
    word.strip_prefix("--")
        .is_some_and(|name| name.starts_with(|first: char| first.is_ascii_lowercase()))
}
