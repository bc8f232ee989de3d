//! The addresses that operators made nodes announce, and the replicas that followed them.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::trace::{Event, NodeNumber, Record};

/// The directives that decide where a replica connects.
const DIRECTIVES: [&str; 3] = [
    "cluster-announce-ip",
    "cluster-announce-port",
    "cluster-announce-tls-port",
];

/// At the end of the log.
#[derive(Debug, Default)]
pub(crate) struct Announcements {
    /// What `CONFIG SET` has changed since each node started.
    settings: LiteMap<NodeNumber, BTreeMap<&'static str, String>>,
    /// Replicas that gave up a working connection for a new address of their master, and have had none since.
    redirected: LiteMap<NodeNumber, NodeNumber>,
}

impl Announcements {
    /// Takes a record that the model does not include yet.
    pub(super) fn observe(&mut self, model: &ClusterModel<'_>, record: &Record) {
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::AddressUpdated { node: peer } = fact
            && let Some(master) = model.number(*peer)
            && let Some(now) = model.node(*node)
            && now.master_link_up
            && now.replica_of == Some(master)
        {
            self.redirected.insert(*node, master);
        } else if matches!(
            fact,
            Fact::FullResyncDone { .. } | Fact::PartialResyncDone { .. }
        ) {
            self.redirected.remove(node);
        } else if matches!(fact, Fact::Started { .. }) {
            self.settings.remove(node);
        }
    }

    pub(super) fn configure<'a>(
        &mut self,
        node: NodeNumber,
        pairs: impl Iterator<Item = (&'a str, &'a str)>,
    ) {
        for (name, value) in pairs {
            if let Some(name) = DIRECTIVES.into_iter().find(|known| *known == name) {
                self.settings
                    .entry(node)
                    .or_default()
                    .insert(name, value.to_owned());
            }
        }
    }

    /// As lines of `redis.conf`.
    pub(crate) fn settings(&self, node: NodeNumber) -> Vec<String> {
        let all = self.settings.get(&node).into_iter().flatten();
        all.map(|(name, value)| format!("{name} {value}")).collect()
    }

    pub(crate) fn has_ended_sync(&self, replica: NodeNumber, master: NodeNumber) -> bool {
        self.redirected.get(&replica) == Some(&master)
    }
}
