//! Which host has which address, now.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use redrill_node::Config;

use crate::director::plan::Plan;
use crate::director::world::Hosts;
use crate::log::trace::NodeNumber;
use crate::machine::network::{HostNumber, Port, Route};

pub(crate) struct AddressBook {
    /// The client address and the bus port of each node.
    nodes: Vec<(SocketAddr, u16)>,
    /// Where each node takes clients without TLS.
    plain_ports: Vec<u16>,
    hostnames: Vec<Option<Box<str>>>,
    /// See [`crate::client::Setup::addresses`].
    of_clients: Vec<SocketAddr>,
    nowhere: HostNumber,
    /// Where the connections of users' clients come from.
    program_ip: IpAddr,
}

impl AddressBook {
    pub(crate) fn new(
        plan: &Plan,
        hosts: Hosts,
        program_ip: IpAddr,
        plain_port: fn(&Config) -> u16,
    ) -> Self {
        Self {
            nodes: (plan.nodes.iter().map(|it| (it.address, it.config.bus_port))).collect(),
            plain_ports: (plan.nodes.iter().map(|it| plain_port(&it.config))).collect(),
            hostnames: plan.hostnames(),
            of_clients: plan.addresses(),
            nowhere: hosts.nowhere(),
            program_ip,
        }
    }

    /// The client address of a node.
    pub(crate) fn of(&self, node: NodeNumber) -> SocketAddr {
        self.nodes[usize::from(node)].0
    }

    pub(crate) fn ip_of(&self, host: HostNumber) -> IpAddr {
        let node = self.nodes.get(usize::from(host));
        node.map_or(self.program_ip, |it| it.0.ip())
    }

    /// The node at the end of a route.
    pub(crate) fn node_at(&self, route: Route) -> Option<NodeNumber> {
        Some(route.acceptor).filter(|it| usize::from(*it) < self.nodes.len())
    }

    /// Whether a node has this client address at some time.
    pub(crate) fn is_of_cluster(&self, address: SocketAddr) -> bool {
        self.of_clients.contains(&address)
    }

    pub(crate) fn change(&mut self, node: NodeNumber, address: SocketAddr) {
        self.nodes[usize::from(node)].0 = address;
    }

    /// The host behind a client's index. A host name leads to its node, whatever address that has now.
    pub(crate) fn host_at(&self, index: usize) -> HostNumber {
        match index.checked_sub(self.of_clients.len()) {
            Some(node) => node as HostNumber,
            None => self.route(self.nowhere, self.of_clients[index]).acceptor,
        }
    }

    pub(crate) fn route(&self, opener: HostNumber, to: SocketAddr) -> Route {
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

    pub(crate) fn plain_port(&self, node: NodeNumber) -> u16 {
        self.plain_ports[usize::from(node)]
    }

    /// How our clients reach a host, and the address to which they connect.
    pub(crate) fn without_tls(
        &self,
        opener: HostNumber,
        acceptor: HostNumber,
    ) -> (Route, SocketAddr) {
        let plain_port = self.plain_ports.get(usize::from(acceptor));
        let to = SocketAddr::new(self.ip_of(acceptor), plain_port.copied().unwrap_or(0));
        let port = Port::Client;
        (
            Route {
                opener,
                acceptor,
                port,
            },
            to,
        )
    }

    /// The names that nodes announce.
    pub(crate) fn names(&self) -> Vec<(String, IpAddr)> {
        let named = self.hostnames.iter().zip(&self.nodes);
        Vec::from_iter(
            named.filter_map(|(name, it)| Some((name.as_deref()?.to_owned(), it.0.ip()))),
        )
    }

    /// The simulated DNS knows only `localhost` and the names that nodes announce.
    pub(crate) fn resolve(&self, name: &str) -> Option<IpAddr> {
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
