//! Many runs that answer one question: which setting is best, what an upgrade changes, how true and how fast the simulation is.
//!
//! A search and a tuning share `trials`; a tuning and the yearly rates share `breaking_point`. A search names only values that all
//! its seeds have run. Its first seeds choose the values, and every part of a sharded search repeats them. A breaking point in a
//! yearly rate only divides the faults: judged runs on both sides count the harm.

pub(crate) mod bench;
mod breaking_point;
pub mod calibration;
mod remedies;
pub(crate) mod sweep;
pub(crate) mod trials;
pub(crate) mod tuning;
pub mod upgrade;
