//! What the list of nodes shows, but the drill cannot have.

use redrill_node::Address;

use crate::import::facts::imported::NamedNode;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::zones;

/// A `redis.conf` has the zone of one node, and we do not know of which.
pub(crate) fn of_zone_setting(known: &RealCluster) -> Option<String> {
    let zone = known
        .sources
        .iter()
        .find_map(|source| source.settings.zone.as_ref())?;
    Some(format!(
        "availability-zone {zone} is the zone of one node only, so all nodes share one zone. Use --zone, or import from a \
         running node."
    ))
}

pub(crate) fn of_nodes(nodes: &[NamedNode]) -> Vec<String> {
    let note = |is_so: fn(&NamedNode) -> bool, what: &str| {
        let nodes = nodes.iter().filter(|named| is_so(named));
        let names: Vec<&str> = nodes.map(|named| named.name.as_str()).collect();
        (!names.is_empty()).then(|| format!("{}: {what}.", names.join(", ")))
    };
    let notes = [
        note(
            |it| it.lacks_address && !it.is_pod,
            "no IP address in the list. The drill uses free ones, and commands have a variable for it",
        ),
        note(
            |it| it.zone == zones::UNKNOWN,
            "the availability-zone is unknown. Set their zone below",
        ),
        note(
            has_other_bus_port,
            "in the drill, the cluster bus port is the client port + 10000",
        ),
    ];
    notes.into_iter().flatten().collect()
}

fn has_other_bus_port(named: &NamedNode) -> bool {
    let address = &named.node.address;
    address.bus_port > 0
        && !named.has_node_ports()
        && Some(address.bus_port) != address.port.checked_add(Address::BUS_PORT_OFFSET)
}
