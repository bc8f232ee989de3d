//! What sockets need to know beside the [`Addresses`] of the nodes.

use std::net::{IpAddr, SocketAddr};

use redrill_node::Config;

use crate::director::plan::Plan;
use crate::log::trace::NodeNumber;
use crate::machine::addresses::Addresses;
use crate::machine::network::{HostNumber, Port, Route};

pub(crate) struct AddressBook {
    pub(crate) all: Addresses,
    /// How far above its client port each node takes clients without TLS.
    plain_above: Vec<u16>,
    /// Where the connections of users' clients come from.
    program_ip: IpAddr,
}

impl AddressBook {
    pub(crate) fn new(
        plan: &Plan,
        all: Addresses,
        program_ip: IpAddr,
        plain_port: fn(&Config) -> u16,
    ) -> Self {
        let configs = plan.nodes.iter().map(|it| &it.config);
        Self {
            all,
            plain_above: configs.map(|it| plain_port(it) - it.port).collect(),
            program_ip,
        }
    }

    pub(crate) fn ip_of(&self, host: HostNumber) -> IpAddr {
        self.all.ip_of(host).unwrap_or(self.program_ip)
    }

    pub(crate) fn plain_port(&self, node: NodeNumber) -> u16 {
        self.all.of(node).port() + self.plain_above[usize::from(node)]
    }

    /// How our clients reach a host, and the address to which they connect.
    pub(crate) fn without_tls(
        &self,
        opener: HostNumber,
        acceptor: HostNumber,
    ) -> (Route, SocketAddr) {
        let is_node = usize::from(acceptor) < self.plain_above.len();
        let plain_port = is_node.then(|| self.plain_port(acceptor));
        let to = SocketAddr::new(self.ip_of(acceptor), plain_port.unwrap_or(0));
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
}
