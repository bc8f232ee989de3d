//! Many runs that answer one question: which setting is best, what an upgrade changes, how true and how fast the simulation is.

pub(crate) mod bench;
mod breaking_point;
pub mod calibration;
mod remedies;
pub(crate) mod sweep;
pub(crate) mod trials;
pub(crate) mod tuning;
pub mod upgrade;
