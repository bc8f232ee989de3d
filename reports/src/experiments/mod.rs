//! Results of many drills together, and their saved files.

mod bad_results;
pub mod brief;
pub mod calibration;
pub mod parts;
pub mod rehearsal;
pub mod remedies;
pub mod saved;
pub mod search;
pub mod sweep;
mod trials;
pub mod tuning;
