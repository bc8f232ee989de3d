//! Tests of the event loop with whole servers. Most run on an in-memory network with a simulated
//! clock, `loopback` on real TCP and `turmoil` on that crate's network.
//!
//! They are one binary, because linking one for each file would take longer than all tests together.

mod bus_links;
mod clients;
mod failover;
mod limits;
mod loopback;
mod migrate;
mod persistence;
mod process;
mod support;
mod turmoil;
mod turn;
