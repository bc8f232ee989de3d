//! Finds the node that gave a saved reply to `INFO`.
//!
//! `INFO` has no node id, and its `tcp_port` proves nothing: behind mapped ports, all servers listen on the same one. So
//! we use the id of the process (`run_id`) and its replication peers. A reply that these leave open has no sender.

use redrill_node::{NodeFlags, NodeId, SavedNode};

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;

pub(crate) type Fields<'a> = Vec<(&'a str, &'a str)>;

/// A reply, with the node that it seems to be from.
struct Reply<'a> {
    fields: &'a Fields<'a>,
    answers: NodeAnswers,
    sender: Option<NodeId>,
}

impl RealCluster {
    /// `named` has the sender of each reply, or is empty.
    pub(crate) fn add_infos(&mut self, replies: &[Fields<'_>], named: &[NodeId]) {
        let replies = replies.iter().enumerate().map(|(index, fields)| {
            let mut answers = NodeAnswers::default();
            answers.add_info(fields);
            let sender = (named.get(index).copied())
                .or_else(|| self.node_of_process(&answers))
                .or_else(|| self.node_with_peers(&answers));
            Reply {
                fields,
                answers,
                sender,
            }
        });
        let replies: Vec<_> = replies.collect();
        for reply in &replies {
            match reply
                .sender
                .filter(|node| self.is_only_process(*node, reply, &replies))
            {
                Some(node) => self.answers.entry(node).or_default().add_info(reply.fields),
                None => self.answers_of_unknown_nodes.push(reply.answers.clone()),
            }
        }
    }

    /// One node is one process: two `run_id`s cannot share a node, and two nodes cannot share a `run_id`.
    fn is_only_process(&self, node: NodeId, reply: &Reply<'_>, replies: &[Reply<'_>]) -> bool {
        let Some(run_id) = reply.answers.field("run_id") else {
            return true;
        };
        let of_text = replies.iter().filter(|other| other.sender == Some(node));
        let mut rivals = of_text
            .map(|other| &other.answers)
            .chain(self.answers.get(&node));
        rivals.all(|other| other.field("run_id").is_none_or(|id| id == run_id))
            && self
                .node_of_process(&reply.answers)
                .is_none_or(|known| known == node)
    }

    fn node_of_process(&self, answers: &NodeAnswers) -> Option<NodeId> {
        let run_id = answers.field("run_id")?;
        let mut known = self.answers.iter();
        let (node, _) = known.find(|(_, known)| known.field("run_id") == Some(run_id))?;
        Some(*node)
    }

    /// The only replica of its master, or the master of its replicas.
    fn node_with_peers(&self, answers: &NodeAnswers) -> Option<NodeId> {
        if let Some((host, port)) = master_address(answers) {
            let master = self.node_at(host, port)?;
            let replica = self.only_node(|node| node.replica_of == Some(master.id))?;
            return Some(replica.id);
        }
        let mut masters = answers
            .replicas()
            .map(|replica| self.node_at(replica.host, replica.port)?.replica_of);
        let first = masters.next()??;
        masters.all(|other| other == Some(first)).then_some(first)
    }

    /// A replica has the address of its master from the same table as `CLUSTER NODES`.
    pub(crate) fn follows_unlisted_master(&self, fields: &Fields<'_>) -> bool {
        let mut answers = NodeAnswers::default();
        answers.add_info(fields);
        master_address(&answers).is_some_and(|(host, port)| self.is_unlisted(host, port))
    }

    /// A list that lacks some IP address cannot show this.
    pub(crate) fn is_unlisted(&self, host: &str, port: u16) -> bool {
        let mut nodes = self.nodes.iter();
        nodes.all(|node| node.address.ip.is_some() && !is_at(node, host, port))
    }

    pub(crate) fn node_at(&self, host: &str, port: u16) -> Option<&SavedNode> {
        self.only_node(|node| is_at(node, host, port))
    }

    fn only_node(&self, is_meant: impl Fn(&SavedNode) -> bool) -> Option<&SavedNode> {
        let mut found = self
            .nodes
            .iter()
            .filter(|node| !node.flags.contains(NodeFlags::NOADDR) && is_meant(node));
        found.next().filter(|_| found.next().is_none())
    }
}

fn master_address(answers: &NodeAnswers) -> Option<(&str, u16)> {
    let port = answers.field("master_port")?.parse().ok()?;
    Some((answers.field("master_host")?, port))
}

fn is_at(node: &SavedNode, host: &str, port: u16) -> bool {
    let has_ip = host
        .trim_matches(['[', ']'])
        .parse()
        .is_ok_and(|ip| node.address.ip == Some(ip));
    node.address.port == port && (has_ip || node.hostname.as_deref() == Some(host))
}
