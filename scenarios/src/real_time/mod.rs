//! Lets code outside of the simulation take part: on real ports, in step with the real clock.

pub(crate) mod clock;
pub mod gateway;
pub(crate) mod ports;
pub(crate) mod reason;
pub(crate) mod stage;
mod stand_in;
mod started;
mod tunnel;
