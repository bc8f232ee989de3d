//! Deterministic simulation of a Redis Cluster: worlds, faults, clients, checkers, event log.

pub mod checkers;
#[doc(hidden)]
pub mod client;
#[doc(hidden)]
pub mod clock;
pub mod contact;
pub mod dead_ends;
#[doc(hidden)]
pub mod director;
#[doc(hidden)]
pub mod disk;
pub mod exam;
pub mod fault;
pub mod limits;
#[doc(hidden)]
pub mod live;
#[doc(hidden)]
pub mod network;
mod old_names;
#[doc(hidden)]
pub mod operator;
#[doc(hidden)]
pub mod panics;
#[doc(hidden)]
pub mod plan;
mod processor;
#[doc(hidden)]
pub mod program;
#[doc(hidden)]
pub mod recorder;
#[doc(hidden)]
pub mod rng;
#[doc(hidden)]
pub mod run;
#[cfg(test)]
pub(crate) mod samples;
pub mod scenario;
#[doc(hidden)]
pub mod select;
mod size;
pub mod state;
pub mod succession;
#[doc(hidden)]
pub mod tcp;
pub mod trace;
pub mod trace_io;
pub mod weather;
#[doc(hidden)]
pub mod words;
#[doc(hidden)]
pub mod world;

mod worlds;

pub use run::{Run, RunError, in_parallel, run, run_programs, run_seeds};
pub use trace_io::TraceHash;
pub use world::{Capabilities, UnknownWorld, WorldKind};
