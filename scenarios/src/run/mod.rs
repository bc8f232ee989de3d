//! One run: the servers and clients that take part, the memory that it needs, and its judged result.

pub mod client;
mod client_command;
pub(crate) mod culprit;
mod error;
pub(crate) mod finished;
pub(crate) mod judge;
pub mod memory;
pub(crate) mod outcome;
pub(crate) mod program;
pub(crate) mod runner;
pub(crate) mod servers;
#[cfg(any(feature = "experiments", feature = "hunt"))]
pub(crate) mod shard;

pub use error::RunDrillError;

/// The number of processor cores, which is the default number of threads.
#[must_use]
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
