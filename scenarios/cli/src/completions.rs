//! Completion scripts for shells, which also know the names of the library.

use std::ffi::OsStr;
use std::path::PathBuf;

use clap::builder::{PathBufValueParser, PossibleValue, TypedValueParser};
use clap::{Arg, Command};
use clap_complete::Shell;
use redrill::LIBRARY;

/// Print the completion script for a shell.
#[derive(Debug, clap::Args)]
pub(crate) struct CompletionsArguments {
    /// The shell.
    pub(crate) shell: Shell,
}

/// Accepts any path, and suggests the names of the library.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DrillPath;

impl TypedValueParser for DrillPath {
    type Value = PathBuf;

    fn parse_ref(
        &self,
        command: &Command,
        argument: Option<&Arg>,
        value: &OsStr,
    ) -> Result<PathBuf, clap::Error> {
        PathBufValueParser::new().parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(names().map(PossibleValue::new)))
    }
}

fn names() -> impl Iterator<Item = &'static str> {
    LIBRARY.iter().map(|drill| drill.name)
}

/// The completion script for a shell. clap writes possible values for Bash. For Zsh it leaves out the files, and for
/// Fish all that is not an option.
pub(crate) fn script(shell: Shell, mut command: Command) -> String {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "redrill", &mut script);
    let script = String::from_utf8_lossy(&script).into_owned();
    let names = names().collect::<Vec<_>>().join(" ");
    match shell {
        Shell::Zsh => {
            let function = format!(
                "#compdef redrill\n\n_redrill_drills() {{\n    \
                 _alternative 'drills:drill of the library:({names})' 'files:file:_files'\n}}\n"
            );
            let script = script.replace(&format!(":({names})'"), ":_redrill_drills'");
            script.replacen("#compdef redrill\n", &function, 1)
        }
        Shell::Fish => {
            let takes_drills = |command: &&Command| {
                let mut arguments = command.get_positionals();
                arguments.any(|it| it.get_possible_values().len() == LIBRARY.len())
            };
            let commands = command.get_subcommands().filter(takes_drills);
            let commands: Vec<&str> = commands.map(Command::get_name).collect();
            let condition = format!("__fish_redrill_using_subcommand {}", commands.join(" "));
            format!("{script}complete -c redrill -n \"{condition}\" -a \"{names}\"\n")
        }
        Shell::Bash | Shell::Elvish | Shell::PowerShell | _ => script,
    }
}
