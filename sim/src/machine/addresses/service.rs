//! The Service: one name for the nodes that are ready.
//!
//! Built-in clients get the addresses of these nodes, as from a headless Service. Programs get one address that passes
//! each connection on to the next node, as from a ClusterIP, because a name alone cannot say that nodes have different
//! ports.

use std::net::{Ipv4Addr, SocketAddr};

use super::known::Endpoint;
use super::{Addresses, Book};
use crate::log::trace::NodeNumber;
use crate::machine::network::Port;
use crate::scenario::addressing::ClientsReach;

const CLUSTER_IP: Ipv4Addr = Ipv4Addr::new(10, 96, 255, 254);

impl Addresses {
    pub(crate) fn has_service(&self) -> bool {
        self.0.borrow().rules.service.is_some()
    }

    /// Its name and address.
    pub(crate) fn service(&self) -> Option<(String, SocketAddr)> {
        let book = self.0.borrow();
        book.service().map(|(name, it)| (name.to_owned(), it))
    }

    pub(crate) fn publish(&self, nodes: Vec<NodeNumber>) {
        self.0.borrow_mut().published = nodes;
    }

    /// The numbers that a built-in client gets for the name. From outside, the Service is a load balancer.
    pub(crate) fn look_up(&self) -> Vec<NodeNumber> {
        let book = &mut *self.0.borrow_mut();
        let numbers = book
            .published
            .iter()
            .filter_map(|&node| match book.rules.clients_reach {
                ClientsReach::Forwarded => Some(book.known.add(Endpoint::Service(node), node)),
                ClientsReach::All | ClientsReach::Own => {
                    book.known.number(book.nodes[usize::from(node)].own)
                }
            });
        numbers.collect()
    }

    /// The addresses from which the programs of users start.
    pub(crate) fn of_programs(&self) -> Vec<SocketAddr> {
        let nodes = 0..self.0.borrow().nodes.len() as NodeNumber;
        match self.service() {
            Some((_, address)) => vec![address],
            None => nodes.map(|node| self.seed(node).0).collect(),
        }
    }
}

impl Book {
    pub(super) fn service(&self) -> Option<(&str, SocketAddr)> {
        let address = SocketAddr::new(CLUSTER_IP.into(), self.nodes.first()?.first.port());
        Some((&self.rules.service.as_ref()?.name, address))
    }

    /// The next node, if `to` is the address of the Service.
    pub(super) fn pass_on(&mut self, to: SocketAddr) -> Option<(NodeNumber, Port)> {
        self.service().filter(|it| it.1 == to)?;
        let node = self.published[self.turn.checked_rem(self.published.len())?];
        self.turn += 1;
        Some((node, Port::Client))
    }
}
