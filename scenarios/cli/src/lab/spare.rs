//! Adds an empty node to the text of a drill.

use std::net::{IpAddr, Ipv4Addr};

use redrill_sim::scenario::Cluster;
use toml_edit::{DocumentMut, Table};

use super::edit::{push, section, set};

/// Returns its name. In a list of nodes, it goes to the zone with the fewest nodes of the shard of `master`.
pub(super) fn add(
    drill: &mut DocumentMut,
    cluster: &Cluster,
    master: &str,
) -> Result<String, String> {
    let nodes = &cluster.nodes;
    let is_free = |number: &i64| nodes.iter().all(|node| node.name != format!("s{number}"));
    let number = (1..=nodes.len() as i64)
        .find(is_free)
        .ok_or("no name is left for a node")?;
    let name = format!("s{number}");
    let keys = section(drill, "cluster")?;
    let Some(list) = keys.get_mut("node") else {
        set(keys, "spares", number.into());
        return Ok(name);
    };
    let shard_of = |index: usize| nodes[index].replica_of.unwrap_or(index);
    let shard = nodes
        .iter()
        .position(|node| node.name == master)
        .map(shard_of);
    let members = |zone: &usize| {
        (0..nodes.len())
            .filter(|index| nodes[*index].zone == *zone && Some(shard_of(*index)) == shard)
            .count()
    };
    let zone = (0..cluster.zones.len())
        .min_by_key(members)
        .ok_or("the cluster has no zone")?;
    // 198.18.0.0/15 is reserved for tests.
    let [first, second] = if nodes[0].ip.is_none_or(|ip| ip.is_loopback()) {
        [127, 253]
    } else {
        [198, 18]
    };
    let mut addresses =
        (1..=u8::MAX).map(|last| IpAddr::from(Ipv4Addr::new(first, second, 0, last)));
    let ip = addresses
        .find(|ip| nodes.iter().all(|node| node.ip != Some(*ip)))
        .ok_or("no address is left for a node")?;
    let mut node = Table::from_iter([
        ("name", &name),
        ("address", &format!("{ip}:6379")),
        ("zone", &cluster.zones[zone]),
    ]);
    node.insert("spare", true.into());
    push(list, node);
    Ok(name)
}
