//! The addresses at which nodes have answered, if the lists have other ones.
//!
//! A tunnel, a second interface and a new IP address all look like this. A script must use what has worked for us.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use super::imported::{Imported, NamedNode};
use crate::import::read::node_line;
use redrill::drill::operations::Reached;

impl Imported<'_> {
    /// By name.
    pub(crate) fn reached(&self) -> BTreeMap<String, Reached> {
        let each = self.nodes.iter().filter_map(|named| {
            let address = self.known.answered_at.get(&named.node.id)?;
            if node_line::reachable(&named.node).as_ref() == Some(address) {
                return None;
            }
            let (host, port) = address.rsplit_once(':')?;
            let reached = Reached {
                host: host.trim_matches(['[', ']']).to_owned(),
                port: port.parse().ok()?,
                new_ip: self.new_ip(named),
            };
            Some((named.name.clone(), reached))
        });
        each.collect()
    }

    /// A node keeps listing its old IP address. We take it for old if no node reaches it there, and we have used neither
    /// another port nor the loopback of its host.
    pub(crate) fn new_ip(&self, named: &NamedNode) -> Option<IpAddr> {
        if named.lacks_address {
            return None;
        }
        let id = named.node.id;
        let socket: SocketAddr = self.known.answered_at.get(&id)?.parse().ok()?;
        let listed = named.node.address.ip?;
        let mut others = self
            .known
            .views
            .iter()
            .filter(|view| view.observer() != Some(id));
        let is_reached = others.any(|view| {
            view.line(id)
                .is_some_and(|line| line.link_up && !line.flags.intersects(node_line::SILENT))
        });
        let is_direct = socket.port() == named.node.address.port
            && (listed.is_loopback() || !socket.ip().is_loopback());
        (socket.ip() != listed && is_direct && !is_reached).then(|| socket.ip())
    }
}
