//! What running nodes say about themselves.

use std::collections::BTreeMap;

use redrill_node::{NodeFlags, SavedNode, ServerVersion};

use super::NodeSettings;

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
    /// Its own line in `CLUSTER NODES`. Only that has its open slots.
    pub(super) myself: Option<SavedNode>,
}

impl NodeAnswers {
    /// Takes the reply to `INFO`.
    pub fn set_info(&mut self, reply: &str) {
        let fields = reply.lines().filter_map(|line| line.trim().split_once(':'));
        self.info = fields
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect();
    }

    /// Takes the reply to `CLUSTER NODES`.
    pub fn set_nodes(&mut self, reply: &str) {
        let nodes = super::lists::printed_nodes(reply).unwrap_or_default();
        self.myself = nodes
            .into_iter()
            .find(|it| it.flags.contains(NodeFlags::MYSELF));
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

    pub(super) fn field(&self, name: &str) -> Option<&str> {
        self.info.get(name).map(String::as_str)
    }

    /// Whether it has replied to `INFO` or `CONFIG GET`.
    pub(super) fn runs(&self) -> bool {
        !self.info.is_empty() || !self.settings.is_empty()
    }

    pub(super) fn version(&self) -> Option<ServerVersion> {
        match self.field("valkey_version") {
            Some(version) => ServerVersion::new("valkey", version),
            None => ServerVersion::new("redis", self.field("redis_version")?),
        }
    }

    pub(super) fn zone(&self) -> Option<&str> {
        let in_info = || self.field("availability_zone").filter(|it| !it.is_empty());
        self.settings.zone.as_deref().or_else(in_info)
    }

    /// The few settings that `INFO` shows; for nodes that refuse `CONFIG GET`.
    pub(super) fn setting_in_info(&self, name: &str) -> Option<&str> {
        let value = match name {
            "appendonly" if self.field("aof_enabled")? == "1" => "yes",
            "appendonly" => "no",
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
    pub(super) fn link_is_up(&self) -> Option<bool> {
        self.info
            .get("master_link_status")
            .map(|status| status == "up")
    }

    /// How far the last replica is behind, in bytes and seconds. Only a master knows this.
    pub(super) fn lag(&self) -> Option<(u64, u64)> {
        let offset = self.number("master_repl_offset")? as u64;
        let replicas = (self.info.iter()).filter(|(name, _)| {
            let number = name.strip_prefix("slave");
            number.is_some_and(|number| number.parse::<u16>().is_ok())
        });
        let lags = replicas.map(|(_, fields)| {
            let field = |wanted: &str| {
                let fields = fields.split(',').filter_map(|field| field.split_once('='));
                let mut values = fields.filter(|(name, _)| *name == wanted);
                values
                    .next()
                    .and_then(|(_, value)| value.parse::<u64>().ok())
            };
            let behind = offset.saturating_sub(field("offset").unwrap_or(offset));
            (behind, field("lag").unwrap_or(0))
        });
        lags.max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_is_that_of_the_last_replica() {
        let mut answers = NodeAnswers::default();
        answers.set_info(
            "role:master\r\nslave0:ip=10.0.0.1,port=1,state=online,offset=900,lag=0\r\n\
             slave1:ip=10.0.0.2,port=1,state=online,offset=400,lag=3\r\nmaster_repl_offset:1000\r\n",
        );
        assert_eq!(answers.lag(), Some((600, 3)));
    }
}
