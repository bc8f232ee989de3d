//! Deterministic simulation of a Redis Cluster: worlds, faults, clients, checkers, event log.

#[doc(hidden)]
pub mod client;
#[doc(hidden)]
pub mod director;
#[doc(hidden)]
pub mod judge;
#[doc(hidden)]
pub mod log;
#[doc(hidden)]
pub mod machine;
mod released;
pub mod scenario;
mod worlds;

#[doc(hidden)]
pub use client::operator;
#[allow(deprecated)]
#[doc(hidden)]
pub use director::old_names::Capabilities;
pub use director::world::{UnknownWorld, WorldKind};
#[doc(inline)]
pub use director::{fault, weather};
#[doc(hidden)]
pub use director::{plan, select, world};
#[doc(inline)]
pub use judge::{checkers, dead_ends, exam, succession};
pub use log::trace_io::TraceHash;
#[doc(inline)]
pub use log::{contact, state, trace, trace_io};
#[doc(hidden)]
pub use log::{recorder, server_lines};
#[doc(hidden)]
pub use machine::{clock, disk, network, rng, tcp};
pub use scenario::limits;
#[doc(hidden)]
pub use scenario::words;
#[doc(hidden)]
pub use worlds::real::{Ask, interview};
pub use worlds::real::{
    CERTIFICATE, ServerError, find_client, find_module, find_server, ignored_settings,
};

pub use worlds::run::{Run, RunError, in_parallel, run, run_programs, run_seeds};
#[doc(hidden)]
pub use worlds::run_folder::exit_during_runs;
#[doc(hidden)]
pub use worlds::{failure, live, panics, program, run};
