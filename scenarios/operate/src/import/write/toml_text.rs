//! Comments and strings in the text of a drill.

use std::fmt::Write;

use redrill_reports::text::wrapped;

/// The width of a comment in the drill.
const COMMENT_COLUMNS: usize = 98;

pub(crate) fn comment(text: &mut String, note: &str) {
    // TOML allows no control characters in a comment.
    let note = note.replace(char::is_control, " ");
    for line in wrapped(&note, COMMENT_COLUMNS).lines() {
        let _ = writeln!(text, "# {line}");
    }
}

/// Formats a TOML string.
pub(crate) fn quoted(text: &str) -> String {
    toml::Value::String(text.to_owned()).to_string()
}
