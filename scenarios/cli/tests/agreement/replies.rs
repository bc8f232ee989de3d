//! What the nodes said at the moment when the operator looked.

use crate::case::Case;
use crate::cluster::Cluster;

pub(crate) struct Replies {
    /// Those that run. The first one is the witness, which the operator asks first.
    pub(crate) nodes: Vec<NodeReplies>,
}

pub(crate) struct NodeReplies {
    pub(crate) node: usize,
    pub(crate) list: String,
    pub(crate) info: String,
    pub(crate) cluster_info: String,
    /// The words of `CLUSTER SHARDS`, without their nesting.
    pub(crate) shards: Vec<String>,
    /// Names and values in turn.
    pub(crate) config: Vec<String>,
    pub(crate) keys: Vec<String>,
}

/// A line of `CLUSTER NODES`.
pub(crate) struct Line<'a> {
    pub(crate) id: &'a str,
    pub(crate) address: &'a str,
    pub(crate) flags: Vec<&'a str>,
    pub(crate) master: &'a str,
    pub(crate) slots: Vec<&'a str>,
    /// Such as `[0->-ID]`.
    pub(crate) open_slots: Vec<&'a str>,
}

/// The simulation gives a real server its settings as arguments. Our operator has them in a file.
fn with_config_file(info: &str) -> String {
    info.replace("config_file:\r", "config_file:/etc/redis/redis.conf\r")
}

impl Replies {
    pub(crate) fn collect(cluster: &mut Cluster<'_, '_>, case: &Case) -> Self {
        let of_node = |node| {
            Some(NodeReplies {
                node,
                list: cluster.ask(node, "CLUSTER NODES").ok()?.concat(),
                info: with_config_file(&cluster.ask(node, "INFO").unwrap().concat()),
                cluster_info: cluster.ask(node, "CLUSTER INFO").unwrap().concat(),
                shards: cluster.ask(node, "CLUSTER SHARDS").unwrap_or_default(),
                config: cluster.ask(node, "CONFIG GET *").unwrap(),
                // A replica refuses this while it loads.
                keys: cluster.ask(node, "KEYS *").unwrap_or_default(),
            })
        };
        let mut nodes: Vec<_> = (0..case.design.node_count).filter_map(of_node).collect();
        nodes.sort_by_key(|replies| (!replies.is_member(), replies.node < case.witness));
        Self { nodes }
    }

    pub(crate) fn witness(&self) -> &NodeReplies {
        &self.nodes[0]
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &NodeReplies> {
        self.nodes.iter().filter(|replies| replies.is_member())
    }

    /// `None` if the node is dead, or has come back as a stranger.
    pub(crate) fn of(&self, node: usize) -> Option<&NodeReplies> {
        self.members().find(|replies| replies.node == node)
    }
}

impl NodeReplies {
    pub(crate) fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        self.list.lines().map(|line| {
            let words: Vec<_> = line.split_whitespace().collect();
            let (open_slots, slots) = words[8..].iter().partition(|word| word.starts_with('['));
            Line {
                id: words[0],
                address: words[1].split('@').next().unwrap(),
                flags: words[2].split(',').collect(),
                master: words[3],
                slots,
                open_slots,
            }
        })
    }

    pub(crate) fn myself(&self) -> Line<'_> {
        self.lines()
            .find(|line| line.flags.contains(&"myself"))
            .unwrap()
    }

    pub(crate) fn is_replica(&self) -> bool {
        self.myself().flags.contains(&"slave")
    }

    pub(crate) fn has_open_slot(&self) -> bool {
        !self.myself().open_slots.is_empty()
    }

    fn is_member(&self) -> bool {
        self.lines().count() > 1
    }
}
