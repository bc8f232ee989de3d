//! Deterministic simulation of a Redis Cluster: worlds, faults, clients, checkers, event log.
//!
//! - **Only a world knows how a node is made.** The director gets a `NodeStatus`, which `CLUSTER NODES` and `INFO` of a real server
//!   can also give, and reads keys by requests that may take time.
//! - **Checks ask for evidence, not for the kind of node.** Apart from wording, three places do ask whether the servers were real:
//!   `failed_copies` and `loss_ledger::evictions` among the checkers, and the alarms of a hunt.
//! - **Hash maps have a fixed hasher**, and no result may depend on their order.
//! - **Users' code runs on a thread of its own for each seed**, because the standard library draws the seeds of its hash maps once
//!   per thread.
//! - **A program may run again without faults.** What that shows is written into the first log (`judge::programs`).

pub mod client;
pub mod director;
pub mod judge;
pub mod log;
pub mod machine;
pub mod scenario;
pub mod sentence;
mod worlds;

pub use client::operator;
pub use director::world::{UnknownWorld, WorldKind};
pub use director::{fault, weather};
pub use director::{plan, select, world};
pub use judge::{checkers, dead_ends, exam, succession};
pub use log::trace_io::TraceHash;
pub use log::{contact, state, trace, trace_io};
pub use log::{recorder, server_lines};
pub use machine::{network, rng, tcp};
pub use scenario::limits;
pub use scenario::words;
pub use worlds::real::{Ask, interview};
pub use worlds::real::{
    CERTIFICATE, ServerError, find_client, find_module, find_server, ignored_settings,
};

pub use worlds::baselines::{self, Baselines};
pub use worlds::run::{Run, RunError, in_parallel, run, run_programs};
pub use worlds::run_folder::exit_during_runs;
pub use worlds::{failure, live, panics, program, run};
