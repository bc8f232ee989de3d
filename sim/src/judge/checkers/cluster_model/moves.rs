//! Which nodes had an address that another node has got since.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use litemap::LiteMap;

use super::{ClusterModel, Process};
use crate::log::trace::NodeNumber;

#[derive(Debug, Default)]
pub(in crate::judge::checkers) struct Moves {
    /// The node that got each address last.
    holders: LiteMap<String, NodeNumber>,
    /// Peers may find another node at an address of these.
    pub(in crate::judge::checkers) displaced: BTreeSet<NodeNumber>,
}

impl ClusterModel<'_> {
    /// The other nodes that may have had the address which a node gets. If a node announces a host name, the log lacks its
    /// first address.
    #[must_use]
    pub fn displaced_by(&self, node: NodeNumber, address: &str) -> Vec<NodeNumber> {
        let first = || (0..).zip(&self.header.nodes);
        let known = (self.moves.holders.get(address).copied())
            .or_else(|| first().find(|it| it.1.address == address).map(|it| it.0));
        let has_left = |it| {
            self.node(it)
                .is_some_and(|it| it.has_moved || it.process == Process::Down)
        };
        let named =
            first().filter(|it| it.1.address.parse::<SocketAddr>().is_err() && has_left(it.0));
        let mut found = known.map_or_else(|| named.map(|it| it.0).collect(), |it| vec![it]);
        found.retain(|it| *it != node);
        found
    }

    pub(super) fn note_move(&mut self, node: NodeNumber, address: &str) {
        let displaced = self.displaced_by(node, address);
        self.moves.displaced.extend(displaced);
        self.moves.holders.insert(address.to_owned(), node);
    }
}
