//! Reads the lines that real servers log, for `redrill incident` and for the world of real servers.

mod life;
pub mod phrases;
pub mod remarks;
mod replication;
pub mod unimportant;
pub mod words;

/// A line without the process id, the time and the level: `7:M 14 Nov 2023 22:13:20.000 * message`.
#[must_use]
pub fn message(line: &str) -> &str {
    level_and_message(line).map_or(line, |(_, message)| message)
}

/// The same for a line of the level `warning`.
pub(crate) fn warning(line: &str) -> Option<&str> {
    let (level, message) = level_and_message(line)?;
    (level == "#").then_some(message)
}

fn level_and_message(line: &str) -> Option<(&str, &str)> {
    let mut words = line.splitn(7, ' ');
    let level = words
        .nth(5)
        .filter(|level| [".", "-", "*", "#"].contains(level))?;
    Some((level, words.next()?))
}
