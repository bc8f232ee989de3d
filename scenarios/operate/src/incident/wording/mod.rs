//! Puts lines and the facts of the timeline into sentences. Nothing here chooses a code.

pub(super) mod failover_course;
mod lost_writes;
pub(super) mod merged_lines;
pub(super) mod names_and_times;
mod quoted_lines;
mod save_and_sync_lines;
pub(super) mod single_lines;
pub(super) mod what_was_read;
