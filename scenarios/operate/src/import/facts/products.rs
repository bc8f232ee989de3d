//! Recognizes managed services and other servers that speak the protocol of Redis Cluster, but fail over in their own way.

use redrill_node::SavedNode;

use super::real_cluster::RealCluster;

/// Parts of host names. The first that fits counts.
const BY_HOST_NAME: [(&str, &str); 6] = [
    (".memorydb.", "Amazon MemoryDB"),
    (".cache.amazonaws.com", "Amazon ElastiCache"),
    (".redis.cache.windows.net", "Azure Cache for Redis"),
    (".redisenterprise.cache.azure.net", "Azure Cache for Redis"),
    (".redis.azure.net", "Azure Managed Redis"),
    (".redis-cloud.com", "Redis Cloud"),
];

/// Fields of `INFO`, and how their values begin.
const BY_INFO: [(&str, &str, &str); 5] = [
    ("os", "Amazon MemoryDB", "Amazon MemoryDB"),
    ("os", "Amazon ElastiCache", "Amazon ElastiCache"),
    ("dragonfly_version", "", "Dragonfly"),
    ("garnet_version", "", "Garnet"),
    ("kvrocks_version", "", "Kvrocks"),
];

/// The cluster bus port of all nodes of ElastiCache and MemoryDB, also where they are listed by IP address.
const AMAZON_BUS_PORT: u16 = 1122;

/// The product that runs this cluster, and what shows it.
pub(crate) fn product(cluster: &RealCluster) -> Option<(&'static str, &'static str)> {
    let in_info = |(field, start, _): &(&str, &str, &str)| {
        let mut values = cluster.all_answers().filter_map(|it| it.field(field));
        values.any(|value| value.starts_with(start))
    };
    if let Some((_, _, product)) = BY_INFO.into_iter().find(in_info) {
        return Some((product, "from INFO"));
    }
    let names = cluster.nodes.iter().filter_map(|it| it.hostname.as_deref());
    let names = names.chain(cluster.asked.as_deref());
    let in_name = |(part, _): &(&str, &str)| names.clone().any(|name| name.contains(part));
    if let Some((_, product)) = BY_HOST_NAME.into_iter().find(in_name) {
        return Some((product, "from the host names"));
    }
    let has_port = |node: &SavedNode| node.address.bus_port == AMAZON_BUS_PORT;
    let product = "Amazon ElastiCache or MemoryDB";
    (cluster.nodes.iter().any(has_port)).then_some((product, "from the cluster bus port"))
}
