//! The parts of the input that no reader has understood, and the facts that they could change.
//!
//! We do not learn more of systemd or of the shell, because some syntax would always be missing. A reader records a gap
//! instead. The facts behind it become unknown, and a warning names the way out.

use std::collections::BTreeSet;

use redrill_sim::scenario::passwords;

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::source::SourceKind;

pub(crate) const PLAIN_COMMAND: &str =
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
