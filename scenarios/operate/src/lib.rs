//! All that redrill knows about real clusters: it reads their evidence, diagnoses them, and advises their operators.
//!
//! Only the command uses this crate, so a user's tests do not compile it. Any release may change it.
//!
//! | folder | does | never |
//! | --- | --- | --- |
//! | `import/read` | parses lists, `INFO`, settings and manifests | concludes |
//! | `import/facts` | joins all evidence into a `State`, and names the nodes | words a result |
//! | `import/facts/copies` | orders the copies of each shard by proofs and hints, and chooses one | simulates |
//! | `import/write` | writes the drill, with `"unknown"` for a missing fact | |
//! | `diagnosis` | has a file in `rules` for each code, with its explanation | simulates |
//! | `advice/rules` | proposes changes | runs them |
//! | `advice/script` | writes their steps for a shell. Plans, repairs and blocks share its `runtime` | decides |
//! | `advice/repair`, `rehearsal`, `runbook` | put these together | |
//!
//! Runs get only the drill. If it cannot have the outage, such as lists that disagree, `rehearse` refuses it.
//!
//! # What must stay true
//!
//! - **A missing fact stays unknown.** In a rehearsal, a limit that depends on it is neither met nor missed. Other commands run
//!   one value, and name it. Harm is a problem only if it occurs with all tried values; otherwise it is a question, and never the
//!   headline.
//! - **A result gets short by selection.** The commands make diagnostics, and a renderer chooses among their fields. It never
//!   leaves out a caution.
//! - **Rules propose, and only runs decide.** The exceptions are the rollback that a stopped `plan.sh` prints, its watch,
//!   conditions that need a regular expression or count keys, and remedies that say that they were not tried, such as an upgrade.
//! - **No step makes a node drop keys before the script has seen another copy.** A run has the keys where we assume them, so it
//!   cannot refute that assumption. The commands count them on the real nodes (`advice/script/runtime`).
//! - **Only a proof overwrites a copy that was not saved.** Hints may choose the copy to keep, and a run only shows that the
//!   commands work. `redrill::advice::change` puts each save before the step that overwrites.
//! - **The start of a kept node names the file that it must load**, and the script checks that. A `redis.conf` does not show what a
//!   node ran with.

mod advice;
mod diagnosis;
pub mod findings;
pub mod import;
pub mod incident;
pub mod verify;

pub use advice::config_of_drill::{RefusedConfig, replace_config};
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
