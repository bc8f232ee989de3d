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
//! | read the numbers of a run | [`Measures`], in `outcome.summary.runs` |
//! | look at each run, and its event log | [`Drill::run_with`], [`FinishedRun`], [`Trace`](sim::trace::Trace) |
//! | run async code that takes a connection | [`Drill::client`], [`Cluster`] |
//! | run real servers | [`Drill::server`], [`RealServers`] |
//! | compare settings | [`sweep::Sweep`] |
//! | find the value at which a drill begins to fail | [`sweep::Search`] |
//! | keep what a hunt has found | [`hunt::assert_regressions_pass`] |
//!
//! What the manual shows of these keeps working in later releases. Structs may get fields, and enums variants.
//!
//! # Features
//!
//! | feature | adds | default |
//! | --- | --- | --- |
//! | `hunt` | [`Drill::hunt`], [`hunt`] | yes |
//! | `experiments` | [`Drill::what_helps`], [`sweep`] | yes |
//! | `redis`, `redis-0-32` | cluster clients of the `redis` crate, for [`Drill::client`] | no |

// Much of the rest serves the command, which has all features.
#![cfg_attr(
    not(all(feature = "hunt", feature = "experiments")),
    allow(dead_code, unused_imports)
)]

#[cfg(feature = "experiments")]
#[doc(hidden)]
pub mod advice;
mod builder;
#[doc(hidden)]
pub mod drill;
#[cfg(feature = "experiments")]
mod experiments;
#[cfg(feature = "hunt")]
pub mod hunt;
#[doc(hidden)]
pub mod internal;
#[cfg(feature = "experiments")]
#[doc(hidden)]
pub mod layout;
mod real_time;
mod run;
mod steer;

pub use builder::Drill;
pub use drill::InvalidDrill;
pub use drill::library::{LIBRARY, LibraryDrill};
pub use drill::values::DrillValue;
pub use drill::written::{NewDrill, NewStep};
#[cfg(feature = "redis")]
pub use redis;
pub use redrill_reports::expectations::{EvaluatedExpectation, ExpectationOutcome};
pub use redrill_reports::measures::{Measures, Story, Value};
#[cfg(feature = "experiments")]
pub use redrill_reports::remedies::Remedies;
pub use redrill_reports::summary::{DrillOutcome, Failure, Quantiles, RunSummary, Summary};
pub use redrill_reports::text::junit::JunitError;
pub use run::client::Cluster;
pub use run::finished::FinishedRun;
pub use run::outcome::Outcome;
pub use run::program::ProgramCluster;
pub use run::program::values::NoValue;
pub use run::servers::RealServers;
pub use run::{RunDrillError, client};
pub use steer::{Failover, NodeView, PeerView, Reply, ScriptError, StartedStep, SteeredCluster};

/// The types of the fields of [`Measures`] that the manual shows.
pub mod measures {
    pub use redrill_reports::measures::{
        Failover, FailoverHow, Operations, OutageReason, ShardOutage,
    };
}

/// Types of the simulation.
pub mod sim {
    /// The arguments of [`Summary::statistic`](crate::Summary::statistic).
    pub mod scenario {
        pub use redrill_sim::scenario::{Measure as AnyMeasure, Statistic};
    }

    /// The event log of a run. It follows the simulation, so match its enums with `_` and `..`.
    pub mod trace {
        pub use redrill_sim::trace::{
            Access, ErrorCode, Event, Fact, Header, Operation, Outcome, Phase, Record, Returned,
            Trace,
        };
    }
}

/// One drill with many configurations, and the search for the value at which it begins to fail.
#[cfg(feature = "experiments")]
pub mod sweep {
    pub use redrill_reports::search::Breaks;

    pub use crate::experiments::sweep::{Finished, Options, Search, Sweep, SweepError};
}
