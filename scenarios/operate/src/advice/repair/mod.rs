//! Finds the changes that get a cluster out of an outage: at the end of a run, in a drill, or on real nodes.

pub(crate) mod as_it_is;
mod chores;
mod chosen;
mod cold_start;
pub(crate) mod examined;
mod frozen;
mod guard;
pub(crate) mod imported_drill;
pub(crate) mod inquiry;
mod moved;
mod of_lone_nodes;
pub(crate) mod of_real_cluster;
pub(crate) mod of_run;
mod open_slots;
mod outsiders;
mod remedies;
pub(crate) mod script_steps;
#[cfg(test)]
mod tests;
mod while_up;
