//! What only the command `redrill` needs, so that the tests of users do not compile it. Any release may change it.

pub mod findings;
pub mod incident;
pub mod verify;
