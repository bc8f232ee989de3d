//! `redrill init`: writes a commented drill to start from, or copies one.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use redrill::internal::STARTER_DRILL;
use redrill_reports::summary::command_line;

use super::{Exit, files, output};
use crate::completions::DrillPath;
use crate::exit::OrExit;

/// Write a commented drill to start from.
#[derive(Debug, clap::Args)]
pub(crate) struct InitArguments {
    /// The file to create; drill.toml by default, or NAME.toml with --from NAME.
    #[arg(value_name = "DRILL.toml")]
    path: Option<PathBuf>,
    /// The same as DRILL.toml.
    #[arg(long, short, value_name = "FILE", conflicts_with = "path")]
    out: Option<PathBuf>,
    /// Copy this drill: a name from `redrill drills`, or a file.
    #[arg(long, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    from: Option<PathBuf>,
}

pub(crate) fn init(arguments: &InitArguments) -> Result<Exit, Exit> {
    let (path, text) = drill(arguments).map_err(|_| Exit::InvalidDrill)?;
    write_new(&path, &text).or_exit(Exit::Usage)?;
    let (shown, command) = (path.display(), in_shell("run", &path));
    output::message(&format!("wrote {shown}; run it with: {command}"));
    Ok(Exit::Pass)
}

/// The path of the new drill, and its text.
fn drill(arguments: &InitArguments) -> Result<(PathBuf, String), Exit> {
    let path = arguments.path.clone().or_else(|| arguments.out.clone());
    let Some(from) = &arguments.from else {
        let path = path.unwrap_or_else(|| "drill.toml".into());
        let text = with_commands(STARTER_DRILL, Path::new("DRILL.toml"), &path);
        return Ok((path, text));
    };
    let drill = files::read_drill(from, None, &[])?;
    let default = || Path::new(from.file_stem().unwrap_or_default()).with_extension("toml");
    let path = path.unwrap_or_else(default);
    let text = without_name(drill.text(), &drill.scenario().name);
    Ok((path.clone(), with_commands(&text, from, &path)))
}

/// Writes another path into the commands of the comments.
fn with_commands(text: &str, old: &Path, new: &Path) -> String {
    let shown = new.to_string_lossy();
    if shown.contains(char::is_control) {
        // It would end the comment.
        return text.to_owned();
    }
    ["run", "check", "sweep"]
        .iter()
        .fold(text.to_owned(), |text, verb| {
            text.replace(&in_shell(verb, old), &in_shell(verb, new))
        })
}

fn in_shell(verb: &str, path: &Path) -> String {
    command_line(&["redrill".into(), verb.into(), path.display().to_string()])
}

/// Removes the name of a drill, so that a copy is called as its file, and does not write its results into the folder
/// of the original.
fn without_name(text: &str, name: &str) -> String {
    let is_name = |line: &str| {
        let (key, value) = line.split_once('=').unwrap_or_default();
        key.trim() == "name" && value.contains(&format!("\"{name}\""))
    };
    let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
    if let Some(index) = lines.iter().position(|line| is_name(line)) {
        lines.remove(index);
    }
    lines.concat()
}

/// Creates a file. Never overwrites one.
///
/// # Errors
/// A message with the path and what to do.
pub(crate) fn write_new(path: &Path, text: &str) -> Result<(), String> {
    let shown = path.display();
    let file = OpenOptions::new().write(true).create_new(true).open(path);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| {
        if error.kind() == ErrorKind::AlreadyExists {
            format!("{shown} already exists; choose another path or remove the file")
        } else {
            format!("cannot write {shown}: {error}")
        }
    })
}
