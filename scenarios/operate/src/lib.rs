//! All that redrill knows about real clusters: it reads their evidence, diagnoses them, and advises their operators.
//!
//! Only the command uses this crate, so a user's tests do not compile it. Any release may change it.

mod advice;
mod diagnosis;
pub mod findings;
pub mod import;
pub mod incident;
pub mod verify;

pub use advice::repair::examined::{Diagnosed, Examined, Scripts};
pub use advice::repair::imported_drill::ImportedDrill;
pub use advice::repair::of_run::{add_repair, repaired_at_end};
pub use advice::repair::script_steps::Repair;
pub use advice::{rehearsal, runbook};
pub use diagnosis::join::join;
pub use diagnosis::of_real_cluster::Diagnosis;
pub use diagnosis::rules::low_node_timeout::low_node_timeout;
pub use import::facts::logged::Logged;
pub use import::facts::paste::{LeftOut, Material, Sorted};
pub use import::read::slow_log;
