//! What one line of a list says about its node.

use std::net::IpAddr;

use redrill_node::{NodeFlags, SavedNode};

/// The flags of a node that does not answer the node which printed the list.
pub(crate) const SILENT: NodeFlags = NodeFlags::FAIL
    .union(NodeFlags::PFAIL)
    .union(NodeFlags::NOADDR);

/// Whether a node belongs to the cluster. A node that owns slots does, even without an address.
pub(crate) fn is_member(node: &SavedNode) -> bool {
    let flags = node.flags;
    let has_address = node.address.ip.is_some() || node.hostname.is_some() || node.address.port > 0;
    !flags.contains(NodeFlags::HANDSHAKE)
        && (flags.contains(NodeFlags::MYSELF)
            || !node.slots.is_empty()
            || (has_address && !flags.contains(NodeFlags::NOADDR)))
}

pub(crate) fn address(node: &SavedNode) -> String {
    match node.address.ip {
        Some(IpAddr::V6(ip)) => format!("[{ip}]:{}", node.address.port),
        Some(IpAddr::V4(ip)) => format!("{ip}:{}", node.address.port),
        None => format!(":{}", node.address.port),
    }
}

/// A node in a message, before it has a name.
pub(crate) fn shown(node: &SavedNode) -> String {
    reachable(node).unwrap_or_else(|| address(node))
}

/// The address at which other hosts reach a node, `None` if it has none.
pub(crate) fn reachable(node: &SavedNode) -> Option<String> {
    let port = node.address.port;
    match (node.address.ip, &node.hostname) {
        (Some(_), _) => Some(address(node)),
        (None, Some(name)) => Some(format!("{name}:{port}")),
        (None, None) => None,
    }
    .filter(|_| port > 0)
}
