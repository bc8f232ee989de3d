//! Reads the lines that real servers log, for `redrill incident` and for the world of real servers.

pub mod phrases;
mod replication;
pub mod words;
