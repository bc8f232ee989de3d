//! What the tests of all crates share. It uses no other crate of redrill, so that any of them can use it.

mod dice;
mod generated;
mod open_failures;
mod ports;
mod sample;

pub use dice::Dice;
pub use generated::{Generated, parse_seeds};
pub use open_failures::OpenFailures;
pub use ports::{FREE_PORTS, free_port};
pub use sample::{sample, short_or_long};
