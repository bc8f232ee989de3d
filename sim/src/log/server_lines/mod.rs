//! Reads the lines that real servers log, for `redrill incident` and for the world of real servers.

mod life;
pub mod phrases;
mod replication;
pub mod words;
