//! The names that people read for the nodes of the logs.
//!
//! A log can be called `1` or `master`, so we cannot replace its name in a finished sentence. Instead each node has
//! both names, and the sentences are made once for each kind.

use redrill_node::NodeId;
use redrill_reports::diagnostics::naming::{Identity, name_all};

use super::analysis::Analysis;
use super::nodes::Who;

/// Which names the results have.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Names {
    /// A node with a log is called after that log. For JSON, drills and event logs.
    OfLogs,
    /// A node is called after its file only if neither its pod, its host name nor its address is known.
    Real,
}

impl Analysis {
    pub(super) fn with_real_names(mut self) -> Self {
        let mut order: Vec<Who> = (0..self.nodes.all.len()).collect();
        // Of two nodes that had one address, the listed one has it now, and keeps the plain name.
        order.sort_by_cached_key(|who| {
            let id = self.whole_id(*who);
            !self
                .listed
                .iter()
                .any(|node| Some(node.id) == id && node.address.ip.is_some())
        });
        let identities: Vec<_> = order.iter().map(|who| self.identity(*who)).collect();
        for (who, name) in order.into_iter().zip(name_all(&identities)) {
            self.nodes.all[who].real_name = match self.nodes[who].master_in {
                Some(sign) => format!("the master of {}", self.nodes[sign.who].real_name),
                None => name.replace(char::is_control, ""),
            };
        }
        self
    }

    pub(crate) fn whole_id(&self, who: Who) -> Option<NodeId> {
        self.input
            .known
            .ids
            .get_index(self.nodes[who].id?.into())
            .copied()
    }

    fn identity(&self, who: Who) -> Identity {
        let node = &self.nodes[who];
        let name = node.name.clone();
        if self.hides || node.master_in.is_some() {
            return Identity {
                name,
                ..Identity::default()
            };
        }
        let id = self.whole_id(who);
        let listed = self.listed.iter().find(|listed| Some(listed.id) == id);
        // Valkey announces the address of a node that has no name.
        let announced = node.id.and_then(|id| self.input.known.names.get(&id));
        let announced = announced
            .map(|name| &**name)
            .filter(|name| !name.contains(':'));
        let host = listed
            .and_then(|listed| listed.hostname.as_deref())
            .or(announced);
        let address = self.last_address(who);
        let keeps_name = node.is_labelled || host.is_none() && address.is_none();
        Identity {
            pod: keeps_name.then(|| name.clone()),
            name,
            host: host.map(str::to_owned),
            address,
            id,
        }
    }
}
