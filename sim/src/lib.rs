//! Deterministic simulation of a Redis Cluster: worlds, faults, clients, checkers, event log.

pub mod client;
pub mod director;
pub mod judge;
pub mod log;
pub mod machine;
pub mod scenario;
mod worlds;

pub use client::operator;
pub use director::world::{UnknownWorld, WorldKind};
pub use director::{fault, weather};
pub use director::{plan, select, world};
pub use judge::{checkers, dead_ends, exam, succession};
pub use log::trace_io::TraceHash;
pub use log::{contact, state, trace, trace_io};
pub use log::{recorder, server_lines};
pub use machine::{clock, disk, network, rng, tcp};
pub use scenario::limits;
pub use scenario::words;
pub use worlds::real::{Ask, interview};
pub use worlds::real::{
    CERTIFICATE, ServerError, find_client, find_module, find_server, ignored_settings,
};

pub use worlds::run::{Run, RunError, in_parallel, run, run_programs};
pub use worlds::run_folder::exit_during_runs;
pub use worlds::{failure, live, panics, program, run};
