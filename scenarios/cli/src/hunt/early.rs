//! Saves and prints a failure as soon as a hunt finds it. The time limit of a CI job can kill the hunt before its result.

use std::path::Path;

use redrill::hunt::{Alarm, Case};
use redrill_reports::text::{TERMINAL_WIDTH, wrapped};

use super::repeat;
use crate::{files, output};

/// At its end, the hunt replaces the drill by a smaller one.
pub(super) fn keep(alarm: &Alarm, case: &Case, file: &Path, servers: &[String]) {
    let saved = files::write_text(file, &drill_text(alarm, case));
    let found = wrapped(&format!("found: {}", alarm.words), TERMINAL_WIDTH);
    output::message(&found);
    match saved {
        Ok(()) => output::message(&format!("  {}", repeat(file, case.seed, servers))),
        Err(error) => output::error(&error),
    }
}

/// Its drill is in the file of regressions already.
pub(super) fn print_regression(alarm: &Alarm) {
    let found = format!("found with a regression: {}", alarm.words);
    output::message(&wrapped(&found, TERMINAL_WIDTH));
}

pub(super) fn drill_text(alarm: &Alarm, case: &Case) -> String {
    let head = wrapped(&alarm.words, 98).replace('\n', "\n# ");
    format!(
        "# {head}\n# It needs --seed {}.\n\n{}",
        case.seed,
        case.text()
    )
}
