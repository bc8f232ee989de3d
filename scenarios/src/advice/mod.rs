//! Advice that has been run.
//!
//! People type our advice into production clusters, and a right goal can have a wrong way: `appendonly yes` in
//! `redis.conf`, followed by a restart, deletes a shard. So advice is data (`change`), which gives both the steps of a
//! drill and the lines for a shell. Rules propose changes (`placement`, `settings`, `repair`, `now`). They may be simple
//! and wrong, because a change is given out only after a run with it (`trial`) has shown that it works.

pub(crate) mod change;
pub mod rehearsal;
pub(crate) mod repair;
pub(crate) mod rules;
pub(crate) mod runbook;
pub(crate) mod script;
pub(crate) mod trial;
