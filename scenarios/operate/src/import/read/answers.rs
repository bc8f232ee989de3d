//! What running nodes say about themselves.

use std::collections::BTreeMap;

use redrill_node::{Address, NodeFlags, NodeId, ServerVersion, key_slot};
use rustc_hash::FxHashMap;

use super::lists;
use super::settings::NodeSettings;

/// What a running node answered.
#[derive(Clone, Debug, Default)]
pub struct NodeAnswers {
    /// The fields of `INFO`.
    info: BTreeMap<String, String>,
    /// The replies to `CONFIG GET`.
    pub settings: NodeSettings,
    /// How many keys clients changed per second.
    pub writes_per_s: Option<f64>,
    /// What the node refused, or why it did not answer.
    pub problems: Vec<String>,
    /// Whether connections to it open, and stay silent.
    pub hangs: bool,
    /// Whether it answers `BUSY`.
    pub is_busy: bool,
    /// Whether it has held back the read of [`Self::key_to_probe`]. `None` if it was not asked.
    pub holds_back_probe: Option<Result<bool, String>>,
    /// The reply to `CLUSTER NODES`, until it is joined with those of the other nodes.
    pub(crate) list: Option<String>,
    /// The replication offsets in the last packets of its peers, from `CLUSTER SHARDS`.
    heard_offsets: BTreeMap<NodeId, u64>,
}

/// A replica in the `INFO` of its master.
pub(crate) struct ConnectedReplica<'a> {
    pub(crate) host: &'a str,
    pub(crate) port: u16,
    is_online: bool,
    offset: Option<u64>,
    pub(crate) lag_s: Option<u64>,
}

impl NodeAnswers {
    /// Takes the reply to `INFO`.
    pub fn set_info(&mut self, reply: &str) {
        let fields = reply.lines().filter_map(|line| line.trim().split_once(':'));
        self.info = fields
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect();
    }

    /// Adds further sections of `INFO`.
    pub(crate) fn add_info(&mut self, fields: &[(&str, &str)]) {
        self.info.extend(
            fields
                .iter()
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned())),
        );
    }

    /// Takes the reply to `CLUSTER NODES`.
    pub fn set_nodes(&mut self, reply: &str) {
        self.list = Some(reply.to_owned());
    }

    /// Whether its reply to `CLUSTER NODES` has a peer that does not answer. Only then are [offsets](Self::set_shards) of use.
    #[must_use]
    pub fn lists_silent_peer(&self) -> bool {
        let mut signs = [",fail", "disconnected"].iter();
        signs.any(|sign| self.list.as_ref().is_some_and(|list| list.contains(sign)))
    }

    /// Takes the names and values in the reply to `CLUSTER SHARDS`, in their order.
    pub fn set_shards(&mut self, words: &[impl AsRef<str>]) {
        let mut node = None;
        for pair in words.windows(2) {
            let value = pair[1].as_ref();
            match pair[0].as_ref() {
                "id" => node = NodeId::from_hex(value.as_bytes()).ok(),
                "replication-offset" => {
                    let offset = value.parse().ok().filter(|offset| *offset > 0);
                    self.heard_offsets.extend(node.take().zip(offset));
                }
                _ => {}
            }
        }
    }

    pub(crate) fn heard_offset(&self, peer: NodeId) -> Option<u64> {
        self.heard_offsets.get(&peer).copied()
    }

    /// A number in the reply to `INFO`.
    #[must_use]
    pub fn number(&self, field: &str) -> Option<f64> {
        self.info.get(field)?.parse().ok()
    }

    /// Whether it is a master now.
    #[must_use]
    pub fn is_master(&self) -> bool {
        self.info.get("role").is_some_and(|role| role == "master")
    }

    pub(crate) fn field(&self, name: &str) -> Option<&str> {
        self.info.get(name).map(String::as_str)
    }

    /// Whether it has replied to `INFO` or `CONFIG GET`.
    pub(crate) fn runs(&self) -> bool {
        !self.info.is_empty() || !self.settings.is_empty()
    }

    pub(crate) fn version(&self) -> Option<ServerVersion> {
        match self.field("valkey_version") {
            Some(version) => ServerVersion::new("valkey", version),
            None => ServerVersion::new("redis", self.field("redis_version")?),
        }
    }

    pub(crate) fn zone(&self) -> Option<&str> {
        let in_info = || self.field("availability_zone").filter(|it| !it.is_empty());
        self.settings.zone.as_deref().or_else(in_info)
    }

    /// The few settings that `INFO` shows; for nodes that refuse `CONFIG GET`.
    pub(crate) fn setting_in_info(&self, name: &str) -> Option<&str> {
        let value = match name {
            "appendonly" if self.field("aof_enabled")? == "1" => "yes",
            // A server turns the file off while it loads.
            "appendonly" if self.field("aof_enabled")? == "0" && !self.is_loading() => "no",
            // `master_replid` comes later in the same section, so the reply was not cut before the count.
            "min-replicas-to-write"
                if !self.counts_good_replicas() && self.settings.stated(name).is_none() =>
            {
                self.field("master_replid").map(|_| "0")?
            }
            "hz" => self.field("configured_hz")?,
            "maxclients" | "maxmemory" | "maxmemory-policy" | "repl-backlog-size" => {
                self.field(&name.replace('-', "_"))?
            }
            _ => return None,
        };
        NodeSettings::default()
            .set(name, value)
            .ok()
            .map(|()| value)
    }

    /// Whether the connection to its master is up; `None` for a master.
    pub(crate) fn link_is_up(&self) -> Option<bool> {
        self.info
            .get("master_link_status")
            .map(|status| status == "up")
    }

    /// Whether the last snapshot, or the last write to the append-only file, has failed.
    pub(crate) fn cannot_save(&self) -> bool {
        let fields = ["rdb_last_bgsave_status", "aof_last_write_status"];
        fields
            .into_iter()
            .any(|field| self.field(field) == Some("err"))
    }

    pub(crate) fn appends(&self) -> bool {
        self.field("aof_enabled") == Some("1")
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.field("loading") == Some("1")
    }

    /// Whether it is loading what its master has sent. Neither its memory nor its files show yet what it will have.
    pub(crate) fn is_loading_sync(&self) -> bool {
        let is_loading = self.is_loading() || self.field("async_loading") == Some("1");
        is_loading && self.field("master_sync_in_progress") == Some("1")
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.field("paused_actions")
            .is_some_and(|actions| actions != "none")
            || self.holds_back_probe == Some(Ok(true))
    }

    /// Whether the probe has failed, or clients are blocked and nothing shows if that is in a command such as `BLPOP`.
    pub(crate) fn may_be_paused(&self) -> bool {
        let has_blocked_clients = self.number("blocked_clients") > Some(0.0);
        let probe = self.holds_back_probe.as_ref();
        self.field("paused_actions").is_none() && probe.map_or(has_blocked_clients, Result::is_err)
    }

    /// The name of an unused key in its own slots, if it is a master whose `INFO` cannot show a pause.
    #[must_use]
    pub fn key_to_probe(&self) -> Option<String> {
        if !self.is_master() || self.field("paused_actions").is_some() {
            return None;
        }
        let lines = lists::printed_nodes(self.list.as_ref()?).ok()?;
        let own = lines
            .iter()
            .find(|line| line.flags.contains(NodeFlags::MYSELF))?;
        let mut slots = (*own.slots).clone();
        slots.remove_all(&own.migrating.iter().map(|(slot, _)| *slot).collect());
        if slots.is_empty() {
            return None;
        }
        let mut names = (0..u32::MAX).map(|number| format!("redrill:probe:{number}"));
        names.find(|name| slots.contains(key_slot(name.as_bytes())))
    }

    pub(crate) fn good_replicas(&self) -> Option<usize> {
        self.field("min_slaves_good_slaves")?.parse().ok()
    }

    /// A server does so only with `min-replicas-to-write`.
    pub(crate) fn counts_good_replicas(&self) -> bool {
        self.field("min_slaves_good_slaves").is_some()
    }

    /// The number of each database with keys, and its line in `INFO`.
    pub fn databases(&self) -> impl Iterator<Item = (u32, &str)> {
        let fields = self.info.iter();
        fields.filter_map(|(name, line)| {
            Some((name.strip_prefix("db")?.parse().ok()?, line.as_str()))
        })
    }

    pub(crate) fn lists_keys(&self) -> bool {
        self.databases().next().is_some()
    }

    /// Also `None` while it loads, because the count is still growing.
    pub(crate) fn loaded_keys(&self) -> Option<u64> {
        self.keys().filter(|_| !self.is_loading())
    }

    /// Those that have expired or were evicted since its start. A counter that it does not have counts nothing.
    pub(crate) fn removed_keys(&self) -> u64 {
        let counters = ["expired_keys", "evicted_keys", "rdb_last_load_keys_expired"];
        let each = counters
            .into_iter()
            .filter_map(|name| self.field(name)?.parse::<u64>().ok());
        each.fold(0, u64::saturating_add)
    }

    /// The number of keys in all databases; `None` if the reply ends before them.
    pub(crate) fn keys(&self) -> Option<u64> {
        // Without keys, the last section is empty. The one before it shows that the reply is complete.
        if !self.lists_keys() {
            return self.field("cluster_enabled").map(|_| 0);
        }
        let count = |line: &str| {
            line.strip_prefix("keys=")?
                .split(',')
                .next()?
                .parse::<u64>()
                .ok()
        };
        self.databases()
            .try_fold(0_u64, |sum, (_, line)| sum.checked_add(count(line)?))
    }

    /// Whether it has no key, and its link has not been up since its start.
    pub(crate) fn has_never_synced(&self) -> bool {
        self.keys() == Some(0) && self.field("master_link_down_since_seconds") == Some("-1")
    }

    pub(crate) fn replicas(&self) -> impl Iterator<Item = ConnectedReplica<'_>> {
        let lines = (0..u16::MAX).map_while(|number| self.field(&format!("slave{number}")));
        lines.filter_map(|line| {
            let fields: FxHashMap<&str, &str> = line
                .split(',')
                .filter_map(|field| field.split_once('='))
                .collect();
            let number = |name| fields.get(name)?.parse().ok();
            Some(ConnectedReplica {
                host: fields.get("ip")?,
                port: fields.get("port")?.parse().ok()?,
                is_online: *fields.get("state")? == "online",
                offset: number("offset"),
                lag_s: number("lag"),
            })
        })
    }

    pub(crate) fn line_of(&self, replica: &Address) -> Option<ConnectedReplica<'_>> {
        self.replicas()
            .find(|listed| listed.port == replica.port && listed.host.parse().ok() == replica.ip)
    }

    /// Whether this master has that replica online. Behind a proxy it sees other addresses, and we cannot tell.
    pub(crate) fn has_online(&self, replica: &Address) -> Option<bool> {
        self.line_of(replica).map(|listed| listed.is_online)
    }

    /// How far the last replica is behind, in bytes and seconds. Only a master knows this.
    pub(crate) fn lag(&self) -> Option<(u64, u64)> {
        let offset = self.number("master_repl_offset")? as u64;
        let lags = self
            .replicas()
            .filter_map(|replica| Some((offset.saturating_sub(replica.offset?), replica.lag_s?)));
        lags.max()
    }
}
