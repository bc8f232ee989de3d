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

mod advice;
mod bench_drill;
mod builder;
#[doc(hidden)]
pub mod calibration;
pub mod client;
mod culprit;
mod drill;
#[doc(hidden)]
pub mod findings;
mod finished_run;
pub mod hunt;
pub mod import;
#[doc(hidden)]
pub mod incident;
mod judge;
mod library;
mod live;
mod memory;
mod old_names;
mod outcome;
#[doc(hidden)]
pub mod record;
#[doc(hidden)]
pub mod rehearsal;
mod runbook;
mod servers;
mod shard;
mod stand_ins;
mod starter;
pub mod sweep;
mod text_file;
mod unused;
pub mod upgrade;
#[doc(hidden)]
pub mod verify;
mod written;

pub use builder::{Drill, RunDrillError};
pub use client::Cluster;
pub use drill::{Diagnostic, InvalidDrill, TextStyle, on_cluster};
pub use finished_run::FinishedRun;
pub use judge::replay;
pub use library::{LIBRARY, LibraryDrill};
pub use outcome::Outcome;
#[cfg(feature = "redis")]
pub use redis;
#[doc(inline)]
pub use redrill_reports as reports;
#[doc(inline)]
pub use redrill_sim as sim;
pub use servers::RealServers;
pub use shard::{BadAssignment, BadShard, Shard};
pub use starter::STARTER_DRILL;
pub use written::{NewDrill, NewStep};

// The documentation shows the interface for users. The rest is for the command line, or has an old name.
#[doc(hidden)]
pub use bench_drill::BenchDrill;
#[doc(hidden)]
pub use drill::{ParsedDrill, duration, keys, load, parse, read_text};
#[doc(hidden)]
pub use live::{LiveDrill, LiveStep};
#[doc(hidden)]
pub use old_names::*;
#[doc(hidden)]
pub use stand_ins::replace_passwords;
#[doc(hidden)]
pub use text_file::{
    NotText, check_size, decode_text, file_name, read_file, read_stream, read_text_file,
};

/// The number of processor cores, which is the default number of threads.
#[doc(hidden)]
#[must_use]
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
