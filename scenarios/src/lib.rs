//! Failover drills for Redis Cluster: partitions, stalls, crashes and operator commands in a
//! deterministic simulation.
//!
//! A [`Drill`] is a TOML file (or text) with a cluster, a workload, a script of faults, and
//! expectations. A run simulates the nodes' own cluster logic, checks invariants that must always
//! hold (elections, slot ownership, data loss), and compares its measurements with the
//! expectations. In a test:
//!
//! ```
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let outcome = redrill::Drill::parse(
//!     r#"
//!     [config]
//!     cluster-node-timeout = 2000
//!     [[step]]
//!     at = "2s"
//!     jitter = "1s"
//!     crash = "master-of:slot:0"
//!     restart-after = "8s"
//!     expect = "failover"
//!     [expect]
//!     failover-time = "max < 5s"
//!     "#,
//! )?
//! .seeds(0..3)
//! .run()?;
//! outcome.assert_valid();
//! assert_eq!(outcome.summary.runs.len(), 3);
//! # Ok(())
//! # }
//! ```
//!
//! To load a file, write `redrill::Drill::from_file("drills/mine.toml")?.seeds(0..50).run()?`. The drills of
//! the [`LIBRARY`] need no file: [`Drill::from_library("kill-master")`](Drill::from_library). If a run fails, the
//! panic of [`Outcome::assert_valid`] contains the reason and the command that reproduces it.
//!
//! # What a test needs
//!
//! | to | use |
//! | --- | --- |
//! | run a drill, and check its results | [`Drill`], [`Outcome`] |
//! | test code that takes a URL | [`Drill::program`], [`ProgramCluster`] |
//! | cause faults, wait and look at the nodes, line by line | [`Drill::script`], [`SteeredCluster`] |
//! | write a drill in Rust | [`NewDrill`], [`NewStep`] |
//! | read the numbers of a run | [`Measures`](reports::measures::Measures), in `outcome.summary.runs` |
//! | look at each run, and its event log | [`Drill::run_with`], [`FinishedRun`], [`Trace`](sim::trace::Trace) |
//! | run async code that takes a connection | [`Drill::client`], [`Cluster`] |
//! | run real servers | [`Drill::server`], [`RealServers`] |
//! | compare settings | [`sweep::Sweep`] |
//! | find the value at which a drill begins to fail | [`sweep::Search`] |
//! | keep what a hunt has found | [`hunt::assert_regressions_pass`] |
//!
//! Few tests need more. [`reports`] and [`sim`] have the types that those above contain. All that this documentation shows keeps
//! working in later releases. Released structs get no new fields and enums no new variants, unless they are `non_exhaustive`.

mod advice;
mod builder;
mod diagnosis;
mod drill;
mod experiments;
pub mod hunt;
pub mod import;
mod layout;
mod real_time;
mod released;
mod run;
mod steer;

pub use builder::Drill;
pub use drill::library::{LIBRARY, LibraryDrill};
pub use drill::starter::STARTER_DRILL;
pub use drill::values::DrillValue;
pub use drill::written::{NewDrill, NewStep};
pub use drill::{Diagnostic, InvalidDrill, TextStyle, on_cluster};
pub use experiments::{sweep, upgrade};
#[cfg(feature = "redis")]
pub use redis;
#[doc(inline)]
pub use redrill_reports as reports;
#[doc(inline)]
pub use redrill_sim as sim;
#[doc(inline)]
pub use run::client::Cluster;
pub use run::finished::FinishedRun;
pub use run::judge::replay;
pub use run::outcome::Outcome;
pub use run::program::ProgramCluster;
pub use run::program::values::NoValue;
pub use run::servers::RealServers;
pub use run::shard::{BadAssignment, BadShard, Shard};
pub use run::{RunDrillError, client};
pub use steer::{Failover, NodeView, PeerView, Reply, ScriptError, StartedStep, SteeredCluster};
#[doc(hidden)]
pub use {
    builder::live::LiveDrill,
    drill::{ParsedDrill, duration, load, parse, read_text},
    experiments::bench::BenchDrill,
    experiments::calibration,
    run::cores,
};

/// For the command and its tools. Any release may change it.
#[doc(hidden)]
pub mod internal {
    pub use crate::advice::rehearsal;
    pub use crate::advice::repair::examined::{Diagnosed, Examined, Scripts};
    pub use crate::advice::repair::script_steps::Repair;
    pub use crate::builder::live::Leader;
    pub use crate::builder::seeds::Depth;
    pub use crate::diagnosis::join::join;
    pub use crate::diagnosis::of_real_cluster::Diagnosis;
    pub use crate::diagnosis::rules::low_node_timeout::low_node_timeout;
    pub use crate::drill::deployment_file::DeploymentFile;
    pub use crate::drill::library::findings::{FINDINGS, Finding};
    pub use crate::drill::objectives::limits_as_overrides;
    pub use crate::drill::stand_ins::replace_passwords;
    pub use crate::drill::text_file::{
        check_size, check_text, decode_text, decode_text_lossy, decoded, file_name, read_file,
        read_stream, read_text_file,
    };
    pub use crate::drill::{
        even_slots, keys, named_files, record, selector_words, slowest_failover_us, tables,
    };
    pub use crate::experiments::trials::Watch;
    pub use crate::experiments::tuning::{Tuner, TuningOptions};
    pub use crate::import::facts::logged::Logged;
    pub use crate::import::facts::paste::{LeftOut, Material, Sorted};
    pub use crate::import::read::slow_log;
    pub use crate::real_time::clock::{Clock, Rehearsal};
    pub use crate::real_time::gateway;
    pub use crate::real_time::ports::free_ports;
    pub use crate::run::memory;
    pub use crate::steer::{LiveStep, Session, Transcript};
}
