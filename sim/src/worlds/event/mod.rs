//! The event world: node state machines in a discrete-event simulation.
//!
//! There are no bytes, sockets or tasks here. Nodes exchange typed messages, which take as long as
//! their bytes would take over TCP ([`crate::tcp`]). The clock jumps from one event to the next, so
//! an idle cluster costs nothing. Processes run the same event loop turns as in `redrill_server`.

mod actions;
mod clients;
mod connection_table;
mod connections;
mod cpu;
mod disk;
mod early_votes;
mod event_loop;
mod event_queue;
mod exchange;
mod host;
mod host_timers;
mod message;
mod message_connection;
mod message_pool;
mod output_limits;
mod prefetch;
mod simulation;
#[cfg(test)]
mod tests;
mod world;

pub(crate) use world::run;
