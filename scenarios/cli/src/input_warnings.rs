//! Warnings about the input of a command. They go to standard error before the runs begin, and the page or the Markdown of its
//! result repeats them.

use std::path::Path;
use std::sync::{Mutex, PoisonError};

use redrill::Drill;
use redrill::internal::{Diagnostic, read_text};
use redrill_reports::text::{TERMINAL_WIDTH, wrapped};
use redrill_sim::words::list;

use crate::output;

static GIVEN: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Each is a sentence, or several.
pub(crate) fn all() -> Vec<String> {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// `label` stands before it in the terminal, such as `warning`.
pub(crate) fn give(label: &str, text: &str) {
    output::message(&wrapped(&format!("{label}: {text}"), TERMINAL_WIDTH));
    remember(text);
}

/// The terminal shows each with its place in the file.
pub(crate) fn of_drill(warnings: &[Diagnostic], assumptions: &[String]) {
    output::warnings(warnings);
    for warning in warnings {
        remember(&warning.sentences());
    }
    if let Some(text) = assumed(assumptions) {
        give("note", &text);
    }
}

/// For a command that runs its own faults on the cluster of this file. `advice` says how to give it limits.
pub(crate) fn of_unused_limits(file: &Path, advice: &str) {
    // A pipe can be read only once.
    let text = file.is_file().then(|| read_text(file).ok()).flatten();
    let keys = text.and_then(|text| text.parse::<toml::Table>().ok());
    if keys.is_some_and(|keys| keys.contains_key("expect")) {
        give(
            "note",
            &format!("[expect] is for the steps of the drill, so it is not applied. {advice}"),
        );
    }
}

/// For the lab, whose drill changes while the command runs.
pub(crate) fn only_of(drill: &Drill) -> Vec<String> {
    let warnings = drill.warnings().iter().map(Diagnostic::sentences);
    warnings.chain(assumed(&drill.assumptions())).collect()
}

fn assumed(assumptions: &[String]) -> Option<String> {
    (!assumptions.is_empty()).then(|| {
        format!(
            "the drill has unknown values. Its runs assume that {}. `redrill rehearse` tries the other cases too.",
            list(assumptions)
        )
    })
}

/// For one that the terminal has shown in another form.
pub(crate) fn remember(text: &str) {
    let mut given = GIVEN.lock().unwrap_or_else(PoisonError::into_inner);
    if !given.iter().any(|earlier| earlier == text) {
        given.push(text.to_owned());
    }
}
