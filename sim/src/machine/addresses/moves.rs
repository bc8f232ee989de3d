//! Gives nodes other addresses: made-up ones, or those that other nodes have given up.
//!
//! An address includes its port, because the nodes of a small drill share one IP address.

use std::net::{Ipv4Addr, SocketAddr};

use redrill_node::Config;

use super::{Addresses, Book};
use crate::log::trace::NodeNumber;
use crate::scenario::addressing::with_bus;

impl Addresses {
    /// False after another node has taken it.
    pub(crate) fn has_address(&self, node: NodeNumber) -> bool {
        let book = self.0.borrow();
        book.node(node).left != Some(book.node(node).own)
    }

    /// Gives a node the last address that `other` gave up. Returns false if there is none, or if it is taken. The nodes
    /// of `leaving` are down and will not use their addresses again.
    pub(crate) fn move_to_that_of(
        &self,
        node: NodeNumber,
        other: NodeNumber,
        leaving: &[NodeNumber],
    ) -> bool {
        let book = &mut *self.0.borrow_mut();
        if other == node || leaving.contains(&other) {
            book.give_up(other);
        }
        let wanted = book.node(other).left.filter(|it| book.free.contains(it));
        wanted.map(|it| book.move_to(node, it)).is_some()
    }

    /// Gives a node an address that it did not have last.
    pub(crate) fn move_on(&self, node: NodeNumber, leaving: &[NodeNumber]) {
        let book = &mut *self.0.borrow_mut();
        let reuses = book.rules.reuses || book.known.is_full();
        let reused = reuses.then(|| book.reusable(node, leaving)).flatten();
        let address = reused.unwrap_or_else(|| book.make_up(node));
        book.move_to(node, address);
    }

    /// Changes the settings of a node that has moved away from `before`. A `cluster-announce-ip` that somebody has set
    /// meanwhile stays.
    pub(crate) fn configure(&self, node: NodeNumber, config: &mut Config, before: SocketAddr) {
        let book = self.0.borrow();
        let (entry, found) = (book.node(node), config.announce_ip);
        entry.announcement.configure(config, entry.own);
        if found != entry.announcement.ip_at(before) {
            config.announce_ip = found;
        }
    }
}

impl Book {
    /// The address that has been free for longest.
    fn reusable(&mut self, node: NodeNumber, leaving: &[NodeNumber]) -> Option<SocketAddr> {
        let mut leaving = leaving.iter();
        loop {
            let mut free = self.free.iter().copied();
            match free.find(|it| self.known.last_node(*it) != Some(node)) {
                Some(address) => return Some(address),
                None => self.give_up(*leaving.next()?),
            }
        }
    }

    fn make_up(&mut self, node: NodeNumber) -> SocketAddr {
        let count = self.nodes.len();
        let entry = &mut self.nodes[usize::from(node)];
        // Real clients can reach the whole network 127.0.0.0/8, see `redrill serve`.
        let network = match entry.first.ip().is_loopback() {
            true => 127,
            false => 10,
        };
        loop {
            let index = (entry.made_up * count + usize::from(node)) as u32;
            let [_, above, high, low] = index.to_be_bytes();
            let ip = Ipv4Addr::new(network, 254_u8.wrapping_sub(above), high, low);
            let address = SocketAddr::new(ip.into(), entry.first.port());
            entry.made_up += 1;
            if self.known.number(address).is_none() {
                return address;
            }
        }
    }

    fn give_up(&mut self, node: NodeNumber) {
        let entry = &mut self.nodes[usize::from(node)];
        if entry.left.replace(entry.own) == Some(entry.own) {
            return;
        }
        for address in with_bus(entry.own) {
            self.own.remove(&address);
        }
        // We know only the forwarded address of an imported node. It follows the node, so it does not become free.
        let is_kept = entry.announcement.is_forwarded && entry.announcement.stays(entry.own);
        self.free.extend((!is_kept).then_some(entry.own));
        self.forwarded.retain(|_, it| it.0 != node);
    }

    fn move_to(&mut self, node: NodeNumber, address: SocketAddr) {
        self.give_up(node);
        self.free.retain(|it| *it != address);
        let entry = &mut self.nodes[usize::from(node)];
        entry.own = address;
        entry.left = entry.left.filter(|it| *it != address);
        self.listen(node);
    }
}
