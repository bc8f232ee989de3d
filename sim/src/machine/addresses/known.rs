//! Built-in clients know addresses and names by a number of 16 bits, which keeps their slot maps small.
//!
//! Where a client has a [`NodeNumber`], it is such a number. The first ones are those that the nodes announce at the
//! start, so they equal the numbers of these nodes.

use std::net::SocketAddr;

use litemap::LiteMap;

use super::Addresses;
use crate::log::trace::NodeNumber;
use crate::machine::network::HostNumber;
use crate::scenario::addressing::ClientsReach;

/// A move needs up to three numbers, and the Service one for each node.
const MOST_WITH_ROOM: usize = 50_000;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Endpoint {
    Ip(SocketAddr),
    /// A host name and a port.
    Name(Box<str>, u16),
    /// A connection that the Service passes on to this node.
    Service(NodeNumber),
}

#[derive(Debug, Default)]
pub(super) struct Known {
    /// Each with the node that has it, or had it last, and whether another node had it before.
    all: Vec<(Endpoint, NodeNumber, bool)>,
    numbers: LiteMap<Endpoint, NodeNumber>,
}

impl Known {
    pub(super) fn add(&mut self, endpoint: Endpoint, node: NodeNumber) -> NodeNumber {
        let number = *(self.numbers.entry(endpoint.clone())).or_insert_with(|| {
            self.all.push((endpoint, node, false));
            (self.all.len() - 1) as NodeNumber
        });
        let (_, last, is_reused) = &mut self.all[usize::from(number)];
        *is_reused |= std::mem::replace(last, node) != node;
        number
    }

    pub(super) fn number(&self, address: SocketAddr) -> Option<NodeNumber> {
        self.numbers.get(&Endpoint::Ip(address)).copied()
    }

    pub(super) fn last_node(&self, address: SocketAddr) -> Option<NodeNumber> {
        Some(self.all[usize::from(self.number(address)?)].1)
    }

    pub(super) const fn is_full(&self) -> bool {
        self.all.len() >= MOST_WITH_ROOM
    }
}

impl Addresses {
    /// The number of `host:port`; `None` if no node ever had it.
    pub(crate) fn find(&self, address: &str) -> Option<NodeNumber> {
        let (host, port) = address.rsplit_once(':')?;
        let port = port.parse().ok()?;
        let endpoint = match host.parse() {
            Ok(ip) => Endpoint::Ip(SocketAddr::new(ip, port)),
            Err(_) => Endpoint::Name(host.into(), port),
        };
        self.0.borrow().known.numbers.get(&endpoint).copied()
    }

    /// The node that has an address, or had it last.
    pub(crate) fn last_node(&self, number: NodeNumber) -> NodeNumber {
        self.0.borrow().known.all[usize::from(number)].1
    }

    pub(crate) fn is_reused(&self, number: NodeNumber) -> bool {
        self.0.borrow().known.all[usize::from(number)].2
    }

    /// Whether it only leads through the Service, so that a client cannot keep it as the address of a node.
    pub(crate) fn is_service(&self, number: NodeNumber) -> bool {
        let book = self.0.borrow();
        matches!(book.known.all[usize::from(number)].0, Endpoint::Service(_))
    }

    /// The host to which a client gets.
    pub(crate) fn host_at(&self, number: NodeNumber) -> HostNumber {
        let book = self.0.borrow();
        let to = match book.known.all[usize::from(number)] {
            (Endpoint::Ip(address), ..) => address,
            (Endpoint::Name(..), node, _) => book.node(node).public(),
            (Endpoint::Service(node), ..) => return node,
        };
        let found = book.find(to, book.rules.clients_reach);
        found.map_or(book.nowhere, |it| it.0)
    }

    /// The address of a node that clients without a Service have in their settings, and its number.
    pub(crate) fn seed(&self, node: NodeNumber) -> (SocketAddr, NodeNumber) {
        let book = self.0.borrow();
        let entry = book.node(node);
        let address = match book.rules.clients_reach {
            ClientsReach::Own => entry.first,
            ClientsReach::All | ClientsReach::Forwarded => entry.announcement.at(entry.first)[0],
        };
        (address, book.known.number(address).unwrap_or(node))
    }

    /// Whether this is the client address of a node at some time, or that of the Service.
    pub(crate) fn is_of_cluster(&self, address: SocketAddr) -> bool {
        let book = self.0.borrow();
        book.known.number(address).is_some() || book.service().is_some_and(|it| it.1 == address)
    }
}
