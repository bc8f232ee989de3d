//! How messages show the output of a server or a program.

use std::collections::VecDeque;

/// The end of a message about a process.
pub(super) fn last_lines(lines: &VecDeque<String>) -> String {
    let printable =
        |line: &str| String::from_iter(line.chars().filter(|it| !it.is_control()).take(200));
    let lines: String = lines
        .iter()
        .map(|line| format!("\n  {}", printable(line)))
        .collect();
    match lines.is_empty() {
        true => "It printed nothing.".to_owned(),
        false => format!("Its last lines:{lines}"),
    }
}
