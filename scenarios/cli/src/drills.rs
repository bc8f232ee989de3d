//! `redrill drills`: lists the library.

use std::path::PathBuf;

use redrill::{Drill, LIBRARY, LibraryDrill};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::wrapped;
use serde::Serialize;

use super::{Exit, Format, output};
use crate::completions::DrillPath;

/// List the drills of the library, with the question that each one answers.
///
/// The library is part of this command, so that `redrill run kill-master` works in any folder.
#[derive(Debug, clap::Args)]
pub(crate) struct DrillsArguments {
    /// Print the text of this drill instead. The comment at its start explains what happens and why.
    #[arg(value_name = "NAME", value_parser = DrillPath, hide_possible_values = true)]
    name: Option<PathBuf>,
    /// The format of the list. ndjson prints one line per drill.
    #[arg(long, value_enum, default_value_t = Format::Human, conflicts_with = "name")]
    format: Format,
}

#[derive(Serialize)]
struct Entry {
    name: &'static str,
    question: String,
}

pub(crate) fn drills(arguments: &DrillsArguments) -> Exit {
    if let Some(name) = &arguments.name {
        return print(&name.to_string_lossy());
    }
    print_list(LIBRARY.iter().copied(), arguments.format)
}

/// Prints names and questions.
pub(crate) fn print_list(drills: impl Iterator<Item = LibraryDrill>, format: Format) -> Exit {
    let entries = drills.map(|drill| Entry {
        name: drill.name,
        question: drill.question(),
    });
    let entries: Vec<Entry> = entries.collect();
    let lines = || output::json_lines(&entries);
    let text = output::formatted(format, &entries, lines, || list(&entries));
    output::print_result(text, Exit::Usage)
}

/// Prints the text of a drill.
fn print(name: &str) -> Exit {
    match Drill::from_library(name) {
        Ok(drill) => {
            output::result(drill.text());
            Exit::Pass
        }
        Err(unknown) => unknown.into(),
    }
}

fn list(entries: &[Entry]) -> String {
    let longest = entries.iter().map(|entry| entry.name.len()).max();
    let width = output::stdout_style().width_columns;
    let room = width.saturating_sub(longest.unwrap_or_default() + 2);
    let mut table = Table::new(&[("", Side::Left), ("", Side::Left)]);
    for entry in entries {
        let mut name = entry.name;
        for line in wrapped(&entry.question, room).lines() {
            table.row(vec![std::mem::take(&mut name).to_owned(), line.to_owned()]);
        }
    }
    table.render("")
}
