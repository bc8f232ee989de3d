//! Advice for a real cluster: rehearsals with their plans, repairs and runbooks, and the scripts that carry them out.
//!
//! `redrill::advice` has the changes as data, and the runs that try them.

pub(crate) mod config_of_drill;
pub mod rehearsal;
pub(crate) mod repair;
pub(crate) mod rules;
pub mod runbook;
pub(crate) mod script;
