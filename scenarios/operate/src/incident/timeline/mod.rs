//! What follows from the lines, as types without sentences. `analysis.rs` has the order of the steps.

pub(super) mod analysis;
pub(super) mod clock_offsets;
pub(super) mod failover_obstacles;
pub(super) mod kinds_of_failure;
pub(super) mod last_moment;
pub(super) mod lines_about_nodes;
mod masters_of_replicas;
pub(super) mod new_node_ids;
pub(super) mod node_absences;
mod node_ids_of_logs;
pub(super) mod node_timeout;
pub(super) mod nodes;
mod outage_lengths;
pub(super) mod outages;
pub(super) mod real_names;
pub(super) mod restarts;
pub(super) mod saves_and_syncs;
pub(crate) mod stalls;
mod unseen_elections;
