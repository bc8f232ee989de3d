//! Tools that avoid cache misses in the node and in the simulator. They never change a result.
//!
//! A cluster of 1000 nodes has a million pairs of nodes. Their data does not fit into the cache of
//! any processor, so a run spends most of its time waiting for memory.

mod id_map;
mod prefetch;

pub use id_map::IdMap;
pub use prefetch::{prefetch, prefetch_all, prefetch_at};
