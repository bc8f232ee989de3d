//! The worlds in which a scenario can run. Both implement [`crate::world::World`].

pub(crate) mod event;
pub mod live;
pub mod panics;
pub mod run;
pub(crate) mod turmoil;
