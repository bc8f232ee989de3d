//! Reads the lines that real servers log, for `redrill incident` and for the world of real servers.

mod life;
pub mod phrases;
pub mod remarks;
mod replication;
pub mod unimportant;
pub mod words;
