//! One file for each code of `codes.rs`, named after it.

mod cluster_reset;
pub mod codes;
mod data_discarded;
pub(super) mod drill_comparison;
pub(super) mod drill_comparison_rows;
mod failover_on_request;
pub(super) mod failover_without_crash;
pub(super) mod finding;
mod logged_event;
mod nodes_conf_lost;
mod not_in_logs;
mod process_gone;
pub(super) mod quorum_lost;
mod replica_auth_failed;
mod replica_data_too_old;
mod save_failed;
mod server_crashed;
mod server_shut_down;
mod state_was_fail;
mod stopped_answering;
mod too_few_votes;
pub(super) mod unattributed_lines;
mod unknown_warning;
