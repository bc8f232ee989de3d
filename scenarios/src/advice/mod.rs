//! Advice that has been run.
//!
//! People type our advice into production clusters, and a right goal can have a wrong way: `appendonly yes` in
//! `redis.conf`, followed by a restart, deletes a shard. So advice is data (`change`), which gives both the steps of a
//! drill and the lines for a shell. `rules` propose changes. They may be simple and wrong, because a change is given out only
//! after a run with it (`trial`) has shown that it works. The usual `failures` of the cluster show its price.
//!
//! `what_helps` needs these parts. Plans, repairs and their scripts are in the crate `redrill-operate`.

pub mod change;
pub mod failures;
pub mod rules;
pub mod trial;
