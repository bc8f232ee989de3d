//! What a simulated host has: network, TCP, disk, clocks, processor and random numbers.

pub mod addresses;
pub mod clock;
pub mod disk;
pub mod network;
pub(crate) mod processor;
pub mod rng;
pub(crate) mod sockets;
pub mod tcp;
