//! One file for each code of `codes.rs`, named after it.
//!
//! Each begins with its section of `docs/reference/log-diagnostics.md`, word for word. A rule does not know whether it becomes
//! the headline: `answer/headline.rs` decides that by the depth of its cause, see `rule_result.rs`.

mod cluster_reset;
pub mod codes;
mod data_discarded;
pub(super) mod drill_comparison;
pub(super) mod drill_comparison_rows;
mod failover_on_request;
pub(super) mod failover_without_crash;
mod logged_event;
mod nodes_conf_lost;
mod not_in_logs;
mod process_gone;
pub(super) mod quorum_lost;
mod replica_auth_failed;
mod replica_data_too_old;
pub(super) mod rule_result;
mod save_failed;
mod server_crashed;
mod server_shut_down;
mod stall_causes;
mod state_was_fail;
mod stopped_answering;
mod too_few_votes;
pub(super) mod unattributed_lines;
mod unknown_warning;
