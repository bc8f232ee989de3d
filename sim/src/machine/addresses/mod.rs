//! Which address leads to which node, now. The director, the world and the clients of a run share one book.
//!
//! A node listens at its own address, which it can give up. It may also have a forwarded one (a NodePort, a load
//! balancer, NAT), which follows it. Host names and the name of the Service lead to these, without the delay of a
//! real DNS.

mod known;
mod moves;
mod service;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;

use known::{Endpoint, Known};
use litemap::LiteMap;

use crate::log::trace::NodeNumber;
use crate::machine::network::{HostNumber, Port, Route};
use crate::scenario::Scenario;
use crate::scenario::addressing::{Addressing, Announcement, ClientsReach, with_bus};

#[derive(Clone, Debug)]
pub struct Addresses(Rc<RefCell<Book>>);

#[derive(Debug)]
struct Book {
    rules: Addressing,
    nodes: Vec<Entry>,
    /// The host that never answers. Connections to unused addresses go there.
    nowhere: HostNumber,
    own: LiteMap<SocketAddr, (NodeNumber, Port)>,
    forwarded: LiteMap<SocketAddr, (NodeNumber, Port)>,
    /// The client addresses that nodes have given up and that are still free, oldest first.
    free: Vec<SocketAddr>,
    known: Known,
    /// The nodes to which the Service leads.
    published: Vec<NodeNumber>,
    /// How many connections the Service has passed on.
    turn: usize,
}

#[derive(Debug)]
struct Entry {
    /// The client address at the start.
    first: SocketAddr,
    own: SocketAddr,
    /// The last address that it gave up. It equals `own` if another node has taken that.
    left: Option<SocketAddr>,
    /// How many addresses were made up for it.
    made_up: usize,
    announcement: Announcement,
    hostname: Option<Box<str>>,
}

/// Where a connection goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Target {
    pub(crate) route: Route,
    /// `None` if the address leads to no node.
    pub(crate) node: Option<NodeNumber>,
    /// The address after forwarding.
    pub(crate) address: SocketAddr,
}

impl Addresses {
    /// `first` has the client address of each node.
    #[must_use]
    pub fn new(scenario: &Scenario, first: &[SocketAddr]) -> Self {
        let nodes = first.iter().enumerate().map(|(node, &first)| Entry {
            first,
            own: first,
            left: None,
            made_up: 0,
            announcement: Announcement::of(scenario, node, first),
            hostname: scenario.config_of(node).announce_hostname.clone(),
        });
        let mut book = Book {
            rules: scenario.addressing.clone(),
            nodes: nodes.collect(),
            nowhere: (first.len() + scenario.workload.clients.len() + 1) as HostNumber,
            own: LiteMap::new(),
            forwarded: LiteMap::new(),
            free: Vec::new(),
            known: Known::default(),
            published: Vec::new(),
            turn: 0,
        };
        for (node, entry) in (0..).zip(&book.nodes) {
            book.known.add(Endpoint::Ip(entry.public()), node);
        }
        (0..first.len() as NodeNumber).for_each(|node| book.listen(node));
        Self(Rc::new(RefCell::new(book)))
    }

    /// The own client address of a node.
    pub(crate) fn of(&self, node: NodeNumber) -> SocketAddr {
        self.0.borrow().node(node).own
    }

    /// Each client port that a node has or announces, with the first such node.
    #[must_use]
    pub fn client_ports(&self) -> BTreeMap<u16, usize> {
        let book = self.0.borrow();
        let nodes = book.nodes.iter().enumerate().rev();
        nodes
            .flat_map(|(node, entry)| {
                [entry.own, entry.announcement.at(entry.own)[0]]
                    .map(|address| (address.port(), node))
            })
            .collect()
    }

    /// `None` if the host is no node.
    pub(crate) fn ip_of(&self, host: HostNumber) -> Option<IpAddr> {
        Some(self.0.borrow().nodes.get(usize::from(host))?.own.ip())
    }

    /// The node and port to which a node gets by an address.
    pub(crate) fn node_at(&self, to: SocketAddr) -> Option<(NodeNumber, Port)> {
        self.0.borrow().find(to, ClientsReach::All)
    }

    /// Where a new connection goes. Call it once for each, because the Service takes turns.
    pub(crate) fn connect(&self, opener: HostNumber, to: SocketAddr) -> Target {
        let book = &mut *self.0.borrow_mut();
        let reach = match usize::from(opener) < book.nodes.len() {
            true => ClientsReach::All,
            false => book.rules.clients_reach,
        };
        let found = book.find(to, reach).or_else(|| book.pass_on(to));
        let (acceptor, port) = found.unwrap_or((book.nowhere, Port::Client));
        let own = |(node, port)| with_bus(book.node(node).own)[usize::from(port == Port::Bus)];
        Target {
            route: Route {
                opener,
                acceptor,
                port,
            },
            node: found.map(|it| it.0),
            address: found.map_or(to, own),
        }
    }

    /// The names that the simulated DNS knows, without `localhost`.
    pub(crate) fn names(&self) -> Vec<(String, IpAddr)> {
        let book = self.0.borrow();
        let named = |it: &Entry| Some((it.hostname.as_deref()?.to_owned(), it.public().ip()));
        let service = book.service().map(|(name, it)| (name.to_owned(), it.ip()));
        Vec::from_iter(book.nodes.iter().filter_map(named).chain(service))
    }

    pub(crate) fn resolve(&self, name: &str) -> Option<IpAddr> {
        if name == "localhost" {
            return Some(Ipv4Addr::LOCALHOST.into());
        }
        let mut names = self.names().into_iter();
        names.find(|it| it.0 == name).map(|it| it.1)
    }
}

impl Book {
    fn node(&self, node: NodeNumber) -> &Entry {
        &self.nodes[usize::from(node)]
    }

    fn find(&self, to: SocketAddr, reach: ClientsReach) -> Option<(NodeNumber, Port)> {
        let (own, forwarded) = (|| self.own.get(&to), || self.forwarded.get(&to));
        let found = match reach {
            ClientsReach::All => own().or_else(forwarded),
            ClientsReach::Own => own(),
            ClientsReach::Forwarded => forwarded(),
        };
        found.copied()
    }

    /// Lets the present addresses of a node lead to it.
    fn listen(&mut self, node: NodeNumber) {
        let entry = &self.nodes[usize::from(node)];
        let ports = [(node, Port::Client), (node, Port::Bus)];
        let announced = entry.announcement.at(entry.own);
        self.own.extend(with_bus(entry.own).into_iter().zip(ports));
        self.known.add(Endpoint::Ip(entry.own), node);
        if entry.announcement.is_forwarded {
            self.forwarded.extend(announced.into_iter().zip(ports));
            self.known.add(Endpoint::Ip(announced[0]), node);
        }
        if let Some(name) = &entry.hostname {
            (self.known).add(Endpoint::Name(name.clone(), announced[0].port()), node);
        }
    }
}

impl Entry {
    /// The forwarded client address, or else the own one.
    fn public(&self) -> SocketAddr {
        match self.announcement.is_forwarded {
            true => self.announcement.at(self.own)[0],
            false => self.own,
        }
    }
}

#[cfg(test)]
impl Addresses {
    /// Nodes that announce nothing special.
    pub(crate) fn plain(first: &[SocketAddr]) -> Self {
        Self::new(&crate::scenario::samples::cluster(first.len(), 0), first)
    }
}
