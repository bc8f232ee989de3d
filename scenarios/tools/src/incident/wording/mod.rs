//! Puts lines and the facts of the timeline into sentences. Nothing here chooses a code.

mod lost_writes;
pub(super) mod merged_lines;
mod quoted_lines;
pub(super) mod single_lines;
pub(super) mod what_was_read;
