//! How clients find the nodes, and which addresses nodes get and announce.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use redrill_node::{Address, Config};

use super::Scenario;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Addressing {
    /// Without one, clients start from the first addresses of the nodes.
    pub service: Option<Service>,
    /// Whether a new address is one that another node has given up, if there is one.
    pub reuses: bool,
    pub clients_reach: ClientsReach,
    /// The nodes without a `cluster-announce-ip`. The others announce their own address, unless they have another one.
    pub unannounced: Vec<usize>,
}

/// A name that leads to the nodes that are ready, as a Service of Kubernetes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Service {
    pub name: String,
    /// `publishNotReadyAddresses`
    pub has_unready: bool,
}

/// Nodes and the operator reach all addresses.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ClientsReach {
    #[default]
    All,
    Own,
    Forwarded,
}

/// What a node tells others about its address, wherever it runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Announcement {
    /// It stays when the node moves.
    fixed_ip: Option<IpAddr>,
    has_ip: bool,
    /// Of clients and of the bus.
    ports: [Option<u16>; 2],
    /// Whether a NodePort, a load balancer or NAT passes connections on to the node. Otherwise a fixed IP address is
    /// its first own one, and becomes stale.
    pub(crate) is_forwarded: bool,
}

impl Announcement {
    pub(crate) fn of(scenario: &Scenario, node: usize, first: SocketAddr) -> Self {
        let config = scenario.config_of(node);
        let ports = [
            config.cluster_announce_port,
            config.cluster_announce_bus_port,
        ];
        Self {
            fixed_ip: config.announce_ip,
            has_ip: !scenario.addressing.unannounced.contains(&node),
            ports: ports.map(|port| (port != 0).then_some(port)),
            is_forwarded: ports != [0, 0] || config.announce_ip.is_some_and(|it| it != first.ip()),
        }
    }

    /// The announced addresses of the client port and the bus port.
    pub(crate) fn at(self, own: SocketAddr) -> [SocketAddr; 2] {
        let (ip, own) = (self.fixed_ip.unwrap_or(own.ip()), with_bus(own));
        [0, 1].map(|it| SocketAddr::new(ip, self.ports[it].unwrap_or(own[it].port())))
    }

    /// The value of `cluster-announce-ip`.
    pub(crate) fn ip_at(self, own: SocketAddr) -> Option<IpAddr> {
        self.has_ip.then(|| self.at(own)[0].ip())
    }

    /// Whether the node still announces its own address after it has left it.
    pub(crate) fn stays(self, own: SocketAddr) -> bool {
        self.fixed_ip.is_some() && self.at(own)[0] == own
    }

    /// Changes the settings of a node that has this address from now on.
    pub(crate) fn configure(self, config: &mut Config, own: SocketAddr) {
        config.announce_ip = self.ip_at(own);
        [config.port, config.bus_port] = with_bus(own).map(|it| it.port());
    }
}

/// A client address, and that of the bus beside it.
pub(crate) fn with_bus(client: SocketAddr) -> [SocketAddr; 2] {
    let bus = SocketAddr::new(client.ip(), client.port() + Address::BUS_PORT_OFFSET);
    [client, bus]
}

impl Addressing {
    /// Whether another node may get the address that one leaves with this change. Those that name their next one mostly swap.
    pub(crate) const fn reuses_after(&self, change: super::NodeChange) -> bool {
        self.reuses || change.address_of.is_some()
    }
}

impl Scenario {
    /// Gives the nodes these addresses, and lets them announce no other. Clients on real sockets must never be sent to the
    /// addresses or host names of a drill, which are real in an imported one.
    pub fn move_to(&mut self, addresses: &[SocketAddr]) {
        let Some(first) = addresses.first() else {
            return;
        };
        for (node, address) in self.cluster.nodes.iter_mut().zip(addresses) {
            node.ip = Some(address.ip());
            node.port = address.port();
        }
        self.addressing = Addressing::default();
        for config in self.configs_mut() {
            config.announce_ip = None;
            config.cluster_announce_port = 0;
            config.cluster_announce_bus_port = 0;
        }
        if let Some(servers) = &mut self.servers {
            Arc::make_mut(servers)
                .lines
                .retain(|line| !line.name.starts_with("cluster-announce-client-"));
        }
        self.replace_host_names(&first.ip().to_string());
    }

    /// For the nodes that announce one.
    pub fn replace_host_names(&mut self, name: &str) {
        for announced in self
            .configs_mut()
            .flat_map(|config| &mut config.announce_hostname)
        {
            *announced = name.into();
        }
    }

    /// Gives redrill's own user on real servers this password, in place of one that everybody knows.
    pub fn set_secret(&mut self, secret: String) {
        if let Some(servers) = &mut self.servers {
            Arc::make_mut(servers).secret = Some(secret);
        }
    }

    fn configs_mut(&mut self) -> impl Iterator<Item = &mut Config> {
        let own = self
            .cluster
            .nodes
            .iter_mut()
            .flat_map(|node| &mut node.config);
        own.chain([&mut self.config])
    }
}
