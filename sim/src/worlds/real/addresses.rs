//! Which host has which address, now.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::config::plain_port;
use crate::director::plan::Plan;
use crate::director::world::Hosts;
use crate::log::trace::NodeNumber;
use crate::machine::network::{HostNumber, Port, Route};

/// Where the connections of users' clients come from. Servers trust a loopback address, which only our own clients have.
pub(super) const PROGRAM_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));

/// Where a client's process reaches the conductor.
pub(super) const CONTROL: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 1);

pub(super) struct AddressBook {
    /// The client address and the bus port of each node.
    nodes: Vec<(SocketAddr, u16)>,
    /// Where each node takes clients without TLS.
    plain_ports: Vec<u16>,
    hostnames: Vec<Option<Box<str>>>,
    /// See [`crate::client::Setup::addresses`].
    of_clients: Vec<SocketAddr>,
    nowhere: HostNumber,
}

impl AddressBook {
    pub(super) fn new(plan: &Plan, hosts: Hosts) -> Self {
        Self {
            nodes: (plan.nodes.iter().map(|it| (it.address, it.config.bus_port))).collect(),
            plain_ports: (plan.nodes.iter().map(|it| plain_port(&it.config))).collect(),
            hostnames: plan.hostnames(),
            of_clients: plan.addresses(),
            nowhere: hosts.nowhere(),
        }
    }

    /// The client address of a node.
    pub(super) fn of(&self, node: NodeNumber) -> SocketAddr {
        self.nodes[usize::from(node)].0
    }

    pub(super) fn ip_of(&self, host: HostNumber) -> IpAddr {
        let node = self.nodes.get(usize::from(host));
        node.map_or(PROGRAM_IP, |it| it.0.ip())
    }

    /// The node at the end of a route.
    pub(super) fn node_at(&self, route: Route) -> Option<NodeNumber> {
        Some(route.acceptor).filter(|it| usize::from(*it) < self.nodes.len())
    }

    /// Whether a node has this client address at some time.
    pub(super) fn is_of_cluster(&self, address: SocketAddr) -> bool {
        self.of_clients.contains(&address)
    }

    pub(super) fn change(&mut self, node: NodeNumber, address: SocketAddr) {
        self.nodes[usize::from(node)].0 = address;
    }

    /// The address behind a client's index. A host name leads to the present address of its node.
    pub(super) fn of_client(&self, index: usize) -> SocketAddr {
        match index.checked_sub(self.of_clients.len()) {
            Some(node) => self.nodes[node].0,
            None => self.of_clients[index],
        }
    }

    pub(super) fn route(&self, opener: HostNumber, to: SocketAddr) -> Route {
        let is_at = |(client, bus): &(SocketAddr, u16)| {
            client.ip() == to.ip() && [client.port(), *bus].contains(&to.port())
        };
        let node = self.nodes.iter().position(is_at);
        let is_bus = node.is_some_and(|node| self.nodes[node].1 == to.port());
        Route {
            opener,
            acceptor: node.map_or(self.nowhere, |node| node as HostNumber),
            port: if is_bus { Port::Bus } else { Port::Client },
        }
    }

    pub(super) fn plain_port(&self, node: NodeNumber) -> u16 {
        self.plain_ports[usize::from(node)]
    }

    /// Where our clients connect if they want to reach an address.
    pub(super) fn without_tls(&self, route: Route, to: SocketAddr) -> SocketAddr {
        let port = self.plain_ports.get(usize::from(route.acceptor));
        SocketAddr::new(to.ip(), port.copied().unwrap_or(to.port()))
    }

    /// The simulated DNS knows only `localhost` and the names that nodes announce.
    pub(super) fn resolve(&self, name: &str) -> Option<IpAddr> {
        if name == "localhost" {
            return Some(Ipv4Addr::LOCALHOST.into());
        }
        let node = self
            .hostnames
            .iter()
            .position(|it| it.as_deref() == Some(name))?;
        Some(self.nodes[node].0.ip())
    }
}
