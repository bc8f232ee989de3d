//! Sweeps: run one drill with many configurations. Every configuration runs the same seeds and
//! meets the same random faults, so differences are caused by the configuration.
//!
//! ```
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let drill = r#"
//!     [[step]]
//!     at = "2s"
//!     crash = "m1"
//!     for = "5s"
//!     [sweep]
//!     set = { "config.cluster-node-timeout" = "1000,2000" }
//!     seeds = 2
//! "#;
//! let sweep = redrill::sweep::Sweep::parse(drill, &Default::default())?;
//! let result = sweep.run(&redrill::sweep::Finished::default(), |_, _| Ok(()))?;
//! assert_eq!(result.statistics.len(), 2);
//! # Ok(())
//! # }
//! ```
//!
//! A [`Search`] chooses the values itself, to find where a drill begins to fail.

mod between;
mod identity;
mod journal;
mod limits;
mod plan;
mod rounds;
mod runner;
mod search;
mod variant;
mod weather_runs;

pub use journal::{Finished, Journal, JournalError};
pub use plan::{Options, Sweep};
pub use runner::SweepError;
pub use search::Search;
