//! Whether a key that the audit did not find can have been evicted.
//!
//! The log does not name evicted keys. But the version of the data shows whether the final master had the last write of a
//! key. If it had, and nothing else removed the key, a cache has evicted it.

use crate::judge::checkers::ClusterModel;
use crate::log::evidence::Evidence;
use crate::log::trace::NodeInfo;

/// What a missing key can mean.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Evictions {
    Impossible,
    /// Versions of the data tell an eviction from a loss.
    Possible,
    Indistinguishable,
}

impl Evictions {
    pub(super) fn of(cluster: &ClusterModel<'_>) -> Self {
        let header = cluster.header();
        // The other policies evict only keys that expire, and no audit reads those.
        let evicts = |node: &NodeInfo| {
            let get = |name| header.setting_of(node, name);
            get("maxmemory").is_some_and(|it| it != "0")
                && get("maxmemory-policy")
                    .is_some_and(|it| it.to_ascii_lowercase().starts_with("allkeys"))
        };
        let is_cache = header.nodes.iter().any(evicts)
            || cluster.operator_commands.has_configured_any(&["maxmemory"]);
        match (is_cache, header.has(Evidence::DataVersions)) {
            (false, _) => Self::Impossible,
            (true, false) => Self::Indistinguishable,
            // A log of real servers has versions only if none has evicted a key.
            (true, true) if header.servers.is_some() => Self::Impossible,
            (true, true) => Self::Possible,
        }
    }
}
