//! Joins what the readers have collected into one cluster, and names its nodes. It words no result.

pub(crate) mod chosen_settings;
mod conditions;
pub(crate) mod copies;
pub(crate) mod disagreements;
pub(crate) mod former_masters;
pub(crate) mod ghosts;
pub(crate) mod imported;
pub(crate) mod live;
pub(crate) mod logged;
pub(crate) mod lone_copies;
pub(crate) mod lone_nodes;
pub(crate) mod lone_shards;
pub(crate) mod lost_nodes;
pub(crate) mod names;
mod orphans;
pub(crate) mod paste;
pub(crate) mod pods;
pub(crate) mod products;
pub(crate) mod real_cluster;
pub(crate) mod refusals;
pub(crate) mod replicas;
pub(crate) mod resync_loops;
pub(crate) mod settings;
mod state;
pub(crate) mod unowned_slots;
pub(crate) mod version;
pub(crate) mod zones;
