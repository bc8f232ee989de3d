//! What is wrong with a cluster, in words. It asks the state, and simulates nothing.
//!
//! `rules` has one file for each code. `of_real_cluster` asks them about an import, and `of_failures` about the harm that
//! the runs of a check or a rehearsal have shown.

mod absence;
pub(crate) mod cluster;
mod copies;
pub(crate) mod damaged_nodes;
#[cfg(test)]
mod evidence_tests;
pub(crate) mod harm;
pub(crate) mod join;
pub(crate) mod of_failures;
pub(crate) mod of_real_cluster;
pub(crate) mod outage;
pub(crate) mod phrases;
mod replies;
pub(crate) mod rules;
#[cfg(test)]
mod tests;
