//! Names and addresses of the nodes in a drill.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use redrill_node::{Address, NodeId, SavedNode};
use redrill_reports::diagnostics::RealNames;
use redrill_reports::diagnostics::naming::Identity;

use super::imported::NamedNode;
use super::real_cluster::RealCluster;

/// Gives a free address to each node without one: the next addresses after the lowest one.
pub(crate) fn assign_addresses(nodes: &mut [NamedNode]) {
    let port = likely_port(nodes);
    let mut used: BTreeSet<IpAddr> = (nodes.iter())
        .filter_map(|named| named.node.address.ip)
        .collect();
    let mut next = (used.first().copied()).unwrap_or(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1)));
    for named in nodes {
        let address = &mut named.node.address;
        if address.port == 0 {
            address.port = port;
        }
        if address.ip.is_none() {
            while !used.insert(next) {
                next = after(next);
            }
            address.ip = Some(next);
        }
    }
}

/// The port of all nodes that have one, or the default of Redis if they differ.
fn likely_port(nodes: &[NamedNode]) -> u16 {
    let mut ports = nodes
        .iter()
        .map(|named| named.node.address.port)
        .filter(|port| *port != 0);
    let first = ports.next().unwrap_or(Address::DEFAULT_PORT);
    if ports.all(|port| port == first) {
        first
    } else {
        Address::DEFAULT_PORT
    }
}

fn after(ip: IpAddr) -> IpAddr {
    match ip {
        IpAddr::V4(ip) => Ipv4Addr::from_bits(ip.to_bits().wrapping_add(1)).into(),
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits().wrapping_add(1)).into(),
    }
}

/// Names the masters `m1`, `m2`, ... in the order of their first slot, and the replica of `m1`
/// `r1`, or `r1a`, `r1b`, ... if there are several.
pub(crate) fn names(nodes: &[SavedNode]) -> BTreeMap<NodeId, String> {
    let mut masters: Vec<&SavedNode> = nodes
        .iter()
        .filter(|node| node.replica_of.is_none())
        .collect();
    let first_slot = |node: &SavedNode| node.slots.iter().next();
    masters.sort_by_key(|node| {
        (
            first_slot(node).is_none(),
            first_slot(node),
            node.address.ip,
            node.address.port,
        )
    });
    let mut names = BTreeMap::new();
    for (index, master) in masters.iter().enumerate() {
        names.insert(master.id, format!("m{}", index + 1));
        let mut replicas: Vec<&SavedNode> = (nodes.iter())
            .filter(|node| node.replica_of == Some(master.id))
            .collect();
        replicas.sort_by_key(|node| (node.address.ip, node.address.port));
        for (number, replica) in replicas.iter().enumerate() {
            let letter = match replicas.len() {
                1 => String::new(),
                2..=26 => char::from(b'a' + number as u8).to_string(),
                _ => format!("-{}", number + 1),
            };
            names.insert(replica.id, format!("r{}{letter}", index + 1));
        }
    }
    names
}

pub(crate) fn name_after_pods(nodes: &mut [NamedNode], known: &RealCluster) {
    let pod = |id| Some(known.in_pods.as_ref()?.pod(id)?.name.clone());
    for named in nodes {
        named.master = named.node.replica_of.and_then(pod).or(named.master.take());
        if let Some(name) = pod(named.node.id) {
            (named.name, named.is_pod) = (name, true);
        }
    }
}

/// Sort key that puts `m10` after `m2`.
pub(crate) fn order(name: &str) -> (usize, String) {
    let digits: String = name.chars().filter(char::is_ascii_digit).collect();
    (digits.parse().unwrap_or(usize::MAX), name.to_owned())
}

/// The names for people. They need no valid drill.
pub(crate) fn real_names(nodes: &[NamedNode], known: &RealCluster) -> RealNames {
    let identity = |named: &NamedNode| {
        let SavedNode {
            id,
            address,
            hostname,
            ..
        } = &named.node;
        let pod = named.is_pod.then_some(&named.name);
        let ip = if named.lacks_address {
            None
        } else {
            address.ip
        };
        Identity {
            name: named.name.clone(),
            pod: pod.or_else(|| known.names_in_logs.get(id)).cloned(),
            host: hostname.as_deref().map(str::to_owned),
            address: ip.map(|ip| SocketAddr::new(ip, address.port)),
            id: (!named.lacks_id).then_some(*id),
        }
    };
    RealNames::new(&nodes.iter().map(identity).collect::<Vec<_>>())
}

impl RealCluster {
    /// People read these names, so that a node has the same one in all parts of an answer.
    #[must_use]
    pub fn with_names_in_logs(mut self, names: BTreeMap<NodeId, String>) -> Self {
        self.names_in_logs = names;
        self
    }
}
