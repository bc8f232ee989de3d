//! Which peers have answered the last ping of a node.
//!
//! A node sends its pings on the links that it has opened itself, and the pongs come back on the same links. Without such
//! a link, it counts the attempt to connect as a ping.

use litemap::LiteMap;
use redrill_node::NodeId;

use crate::worlds::real::kernel::ObjectId;

#[derive(Default)]
pub(super) struct Pings {
    /// The links on which the last packet was a pong, with its sender.
    answered: Vec<(ObjectId, NodeId)>,
    last_pongs_us: LiteMap<NodeId, u64>,
}

impl Pings {
    /// The node has read a pong on a link that it has opened.
    pub(super) fn pong(&mut self, link: ObjectId, from: NodeId, now_us: u64) {
        self.forget(link);
        self.answered.push((link, from));
        self.last_pongs_us.insert(from, now_us);
    }

    /// The node has sent a ping on a link, or has closed it.
    pub(super) fn forget(&mut self, link: ObjectId) {
        self.answered.retain(|it| it.0 != link);
    }

    pub(super) fn is_answered(&self, peer: NodeId) -> bool {
        self.answered.iter().any(|it| it.1 == peer)
    }

    pub(super) fn last_pong_us(&self, peer: NodeId) -> Option<u64> {
        self.last_pongs_us.get(&peer).copied()
    }
}
