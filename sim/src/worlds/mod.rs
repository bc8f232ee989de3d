//! The worlds in which a scenario can run. Both implement [`crate::world::World`].

mod built_in;
pub(crate) mod event;
pub mod live;
pub mod panics;
pub mod program;
pub mod run;
pub(crate) mod turmoil;
