//! Writes `[next-start]`: what a restart changes, or may change.

use std::fmt::Write;

use super::toml_text::{comment, quoted};
use crate::import::facts::chosen_settings::{ChosenSettings, source_of};
use redrill::drill::unknown::UNKNOWN;

pub(crate) fn write(config: &ChosenSettings<'_>, text: &mut String) {
    let known = config.imported.known;
    let changes = config.next_start();
    let mut lines = String::new();
    if let Some(source) = source_of(&changes) {
        let _ = writeln!(lines, "source = {}", quoted(&source));
    }
    for (name, fact) in changes {
        config.write_fact(&mut lines, name, fact);
    }
    if let Some(why) = known.doubt_about_files() {
        let _ = writeln!(
            lines,
            "files = \"{UNKNOWN}\"   # \"kept\" or \"lost\": {why}"
        );
    }
    if let Some(why) = known.sign_of_containers() {
        let _ = writeln!(
            lines,
            "address = \"{UNKNOWN}\"   # \"same\" or \"new\": {why}"
        );
    }
    if !lines.is_empty() {
        text.push_str("\n[next-start]\n");
        comment(
            text,
            "What a node has after a restart, where that may differ from what it has now.",
        );
        text.push_str(&lines);
    }
}
