//! Lets code outside of the simulation take part: on real ports, in step with the real clock.

pub(crate) mod clock;
pub mod gateway;
pub(crate) mod ports;
mod tunnel;
