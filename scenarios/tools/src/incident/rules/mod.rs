//! One file for each code of `codes.rs`, named after it.

mod cluster_reset;
pub mod codes;
pub(super) mod drill_comparison_rows;
pub(super) mod failover_without_crash;
pub(super) mod finding;
pub(super) mod nodes_conf_lost;
mod not_in_logs;
pub(super) mod quorum_lost;
mod state_was_fail;
pub(super) mod suspects;
pub(super) mod unattributed_lines;
