//! The worlds in which a scenario can run. Each implements [`crate::world::World`].

pub mod baselines;
mod built_in;
mod clients;
pub(crate) mod event;
pub mod failure;
pub mod live;
mod net;
pub mod panics;
pub mod program;
pub(crate) mod real;
pub mod run;
pub(crate) mod run_folder;
mod threads;
pub(crate) mod turmoil;
