//! The parts of the input that no reader has understood, and the facts that they could change.
//!
//! We do not learn more of systemd or of the shell, because some syntax would always be missing. A reader records a gap
//! instead. The facts behind it become unknown, and a warning names the way out.

use std::collections::BTreeSet;

use redrill_sim::scenario::passwords;

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::source::SourceKind;

const PLAIN_COMMAND: &str =
    "Give --config only the command line with which the server really starts.";

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Gap {
    /// For people, such as `redis.conf, line 7`. It never has the text of the line, which can contain a password.
    pub(crate) place: String,
    pub(crate) cause: Cause,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Cause {
    /// A line of a `redis.conf` that is no directive, such as a part of a template.
    NoDirective,
    /// `later` are the directives after it, which it cannot override.
    Include {
        path: String,
        later: BTreeSet<&'static str>,
    },
    /// A file was given, but the servers read none.
    NoFile,
    /// A command that runs before, around or after the server.
    OtherCommand,
    /// A setting of a systemd unit. Some of them give a process other folders.
    UnitSetting,
    /// Words that can become any options, such as `$OPTIONS`.
    OtherArguments,
    /// The value of this directive is a variable.
    Variable(&'static str),
    /// Two command lines give the server different settings.
    SeveralCommands,
    /// A text has both replies and the lines of a file or a command.
    Mixed,
    /// `aclfile`, or a line for the default user that differs from `requirepass`.
    Users,
    /// The nodes asked for a password, and their file has none.
    NoPassword,
    /// Replies name addresses that the list of nodes lacks.
    OtherCluster,
}

impl Gap {
    pub(crate) fn in_line(source: &str, line: usize, cause: Cause) -> Self {
        Self {
            place: format!("{source}, line {line}"),
            cause,
        }
    }

    pub(crate) fn in_source(source: &str, cause: Cause) -> Self {
        Self {
            place: source.to_owned(),
            cause,
        }
    }

    /// Whether it could change a setting of the next start. No file overrides an argument.
    pub(crate) fn hides(&self, name: &str, is_argument: bool) -> bool {
        match &self.cause {
            Cause::NoDirective | Cause::NoFile => !is_argument,
            Cause::Include { later, .. } => !is_argument && !later.contains(name),
            Cause::OtherCommand | Cause::OtherArguments | Cause::SeveralCommands | Cause::Mixed => {
                true
            }
            Cause::Variable(directive) => name == *directive,
            Cause::Users => name == "requirepass",
            Cause::NoPassword => passwords::is_directive(name),
            Cause::UnitSetting | Cause::OtherCluster => false,
        }
    }

    /// Whether it could delete, move or protect the files of a node.
    pub(crate) fn hides_files(&self) -> bool {
        matches!(self.cause, Cause::OtherCommand | Cause::UnitSetting)
    }

    pub(crate) fn warning(&self) -> String {
        let sentences = match &self.cause {
            Cause::NoDirective => {
                "This is no directive, so the settings of this file are unknown. \
                 Give --config the file as the server reads it."
                    .to_owned()
            }
            Cause::Include { path, .. } => format!(
                "The included file {path} was not read, so the settings that it could override are \
                 unknown. Give it to another --config, or put its lines in place of the include."
            ),
            Cause::NoFile => "INFO or the command line shows that a server reads no config file, \
                 so the settings of this file are unknown. Give --config the whole command line of \
                 the server."
                .to_owned(),
            Cause::OtherCommand => format!(
                "redrill reads no other command than that of the server, so the settings and the \
                 files of the next start are unknown. {PLAIN_COMMAND}"
            ),
            Cause::UnitSetting => {
                "redrill does not know this setting of systemd, so it is unknown \
                 whether a node keeps its files. If it does, set next-start.files to \"kept\"."
                    .to_owned()
            }
            Cause::OtherArguments => format!(
                "redrill cannot tell which options the server gets here, so the settings of the \
                 next start are unknown. {PLAIN_COMMAND}"
            ),
            Cause::Variable(directive) => format!(
                "{directive} comes from a variable, so its value at the next start is unknown. \
                 {PLAIN_COMMAND}"
            ),
            Cause::SeveralCommands => format!(
                "This command gives the server other settings than an earlier one, so those of the \
                 next start are unknown. {PLAIN_COMMAND}"
            ),
            Cause::Mixed => "This text has both replies and directives or a command, so the \
                 settings of the next start are unknown. Give each part to a --config of its own."
                .to_owned(),
            Cause::Users => {
                "An aclfile or the line for the default user overrides requirepass, so \
                 it is unknown whether replicas can log in after a restart. Compare these users \
                 with masterauth."
                    .to_owned()
            }
            Cause::NoPassword => "The nodes want a password, and these settings have none. So \
                 requirepass and masterauth of the next start are unknown. Give --config the \
                 command line of the server too."
                .to_owned(),
            Cause::OtherCluster => "These replies name nodes that are not in the list, so the \
                 running settings are unknown. Save the list and the replies at the same time."
                .to_owned(),
        };
        format!("{}: {sentences}", self.place)
    }
}

impl RealCluster {
    /// Those that the readers have recorded, and those that only several sources together show.
    pub(crate) fn gaps(&self) -> Vec<Gap> {
        let inputs = &self.inputs;
        let recorded = inputs.gaps.iter().chain(&inputs.gaps_of_files).cloned();
        recorded
            .chain(self.unused_file())
            .chain(self.gap_in_logins())
            .collect()
    }

    fn unused_file(&self) -> Option<Gap> {
        let file = self.sources_of(SourceKind::File).next()?;
        let mut commands = self.inputs.commands.iter();
        let reads_none = commands.any(|command| command.is_complete) || self.runs_without_file();
        reads_none.then(|| Gap::in_source(&file.name, Cause::NoFile))
    }
}
