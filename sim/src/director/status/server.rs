//! The status of a node, from the text of its answers.

use std::str::FromStr;
use std::sync::Arc;

use redrill_node::nodes_conf::{NodesConfError, parse_cluster_nodes};
use redrill_node::{Config, NodeFlags, SavedNode, SlotSet, WallMillis};

use super::{Info, NodeStatus, Peer};

/// What a server has answered. Clones share the table. A world that knows more than the answers tell, for example
/// that the server is busy since then, sets the public fields.
#[derive(Clone, Debug)]
pub struct ServerStatus {
    nodes: Arc<[SavedNode]>,
    /// Index into `nodes`.
    myself: usize,
    pub info: Info,
    good_replicas: Option<u16>,
    config: Option<Arc<Config>>,
    pub keyspace_digest: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StatusError {
    #[error("cannot read the answer to CLUSTER NODES: {0}")]
    Nodes(#[from] NodesConfError),
    #[error("no node has the flag myself in the answer to CLUSTER NODES")]
    NoMyself,
    #[error("the answers to CLUSTER INFO and INFO have no valid field {0}")]
    Field(&'static str),
}

impl ServerStatus {
    /// Reads the answers to `CLUSTER NODES`, `CLUSTER INFO` and `INFO`. The last one needs the sections
    /// `replication`, `memory` and `keyspace`.
    ///
    /// # Errors
    /// If something is missing that all servers tell, for example because an answer is an error.
    pub fn parse(nodes: &str, cluster_info: &str, info: &str) -> Result<Self, StatusError> {
        let nodes = parse_cluster_nodes(nodes.as_bytes())?;
        let is_myself = |node: &SavedNode| node.flags.contains(NodeFlags::MYSELF);
        let lines = cluster_info.lines().chain(info.lines());
        let fields = Fields(lines.filter_map(|line| line.split_once(':')).collect());
        Ok(Self {
            myself: (nodes.iter().position(is_myself)).ok_or(StatusError::NoMyself)?,
            nodes: nodes.into(),
            info: fields.info()?,
            good_replicas: fields.good_replicas(),
            config: None,
            keyspace_digest: None,
        })
    }

    /// Adds the settings that the server has now. The answers alone do not tell how many replicas a write needs.
    #[must_use]
    pub fn with_config(mut self, config: Arc<Config>) -> Self {
        let is_too_few = |good| good < config.min_replicas_to_write;
        self.info.lacks_replicas = Some(self.good_replicas.is_some_and(is_too_few));
        self.config = Some(config);
        self
    }

    /// All of `CLUSTER NODES`, with the state of links and the open slots.
    #[must_use]
    pub fn nodes(&self) -> &[SavedNode] {
        &self.nodes
    }
}

impl NodeStatus for ServerStatus {
    fn myself(&self) -> Peer<'_> {
        peer(&self.nodes[self.myself])
    }

    fn peers(&self) -> Box<dyn Iterator<Item = Peer<'_>> + '_> {
        Box::new(self.nodes.iter().map(peer))
    }

    fn node_count(&self) -> usize {
        self.nodes.len()
    }

    fn importing(&self) -> SlotSet {
        let importing = &self.nodes[self.myself].importing;
        importing.iter().map(|(slot, _)| *slot).collect()
    }

    fn info(&self) -> Info {
        self.info
    }

    fn config(&self) -> Option<&Config> {
        self.config.as_deref()
    }

    fn keyspace_digest(&self) -> Option<u64> {
        self.keyspace_digest
    }
}

fn peer(node: &SavedNode) -> Peer<'_> {
    Peer {
        id: node.id,
        address: &node.address,
        flags: node.flags,
        master: node.replica_of,
        config_epoch: node.config_epoch,
        slots: &node.slots,
        ping_sent: (node.ping_sent_ms > 0).then_some(WallMillis(node.ping_sent_ms)),
    }
}

/// Names and values.
struct Fields<'a>(Vec<(&'a str, &'a str)>);

impl Fields<'_> {
    fn text(&self, name: &str) -> Option<&str> {
        Some(self.0.iter().find(|field| field.0 == name)?.1)
    }

    fn get<T: FromStr>(&self, name: &str) -> Option<T> {
        self.text(name)?.parse().ok()
    }

    fn need<T: FromStr>(&self, name: &'static str) -> Result<T, StatusError> {
        self.get(name).ok_or(StatusError::Field(name))
    }

    fn info(&self) -> Result<Info, StatusError> {
        let in_sync = self.text("master_link_status") == Some("up");
        let migrations = self.get::<u64>("cluster_slot_migration_active_tasks");
        Ok(Info {
            state_ok: self.need::<String>("cluster_state")? == "ok",
            current_epoch: self.need("cluster_current_epoch")?,
            replication_id: self.need("master_replid")?,
            replication_offset: (self.need("slave_repl_offset"))
                .or_else(|_| self.need("master_repl_offset"))?,
            in_sync,
            // It is -1 for a replica that has never been in sync.
            data_age_s: self.get(match in_sync {
                true => "master_last_io_seconds_ago",
                false => "master_link_down_since_seconds",
            }),
            keys: self.keys(|_| true).ok_or(StatusError::Field("db0"))?,
            keys_in_other_databases: self
                .keys(|name| name != "db0")
                .ok_or(StatusError::Field("db1"))?,
            is_out_of_memory: self.is_out_of_memory(),
            lacks_replicas: self
                .good_replicas()
                .map_or(Some(false), |good| (good == 0).then_some(true)),
            is_busy: Some(false),
            migrates_slots: migrations.map(|tasks| tasks > 0),
            unfinished_copies: in_sync.then_some(0),
            is_refused: in_sync.then_some(false),
            has_evicted: None,
            has_cold_data: None,
            bus_bytes_sent: self.get("cluster_stats_bytes_sent"),
            data_version: None,
        })
    }

    /// Only while `min-replicas-to-write` applies.
    fn good_replicas(&self) -> Option<u16> {
        (self.get("min_slaves_good_slaves")).filter(|_| self.text("role") == Some("master"))
    }

    /// An empty database has no line. Valkey 9 can have several databases in a cluster.
    fn keys(&self, is_counted: fn(&str) -> bool) -> Option<u64> {
        let databases = self
            .0
            .iter()
            .filter(|field| field.0.starts_with("db") && is_counted(field.0));
        let counts = databases.filter_map(|field| field.1.strip_prefix("keys="));
        counts
            .map(|rest| rest.split(',').next()?.parse::<u64>().ok())
            .sum()
    }

    /// Unknown above the limit if the server may still find keys to evict.
    fn is_out_of_memory(&self) -> Option<bool> {
        let (used, limit): (u64, u64) = (self.get("used_memory")?, self.get("maxmemory")?);
        let counted = used.saturating_sub(self.get("mem_not_counted_for_evict").unwrap_or(0));
        let is_full = limit > 0 && counted > limit;
        (!is_full || self.text("maxmemory_policy")? == "noeviction").then_some(is_full)
    }
}
