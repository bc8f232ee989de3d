//! What a real node is called: its pod, else its host name, else its address, else the start of its id.
//!
//! None of these depends on its role, so the name is the same before and after a promotion.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use redrill_node::NodeId;

/// A longer host name loses its domain, so that it fits into the column of a table.
const LONGEST_HOST: usize = 24;

const ID_DIGITS: usize = 8;

/// What is known about a real node. An invented address or id is `None`.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    /// What drills and JSON call it. People read this only if nothing else is known.
    pub name: String,
    /// Its pod, or another name that is its own and is not shortened.
    pub pod: Option<String>,
    pub host: Option<String>,
    pub address: Option<SocketAddr>,
    pub id: Option<NodeId>,
}

/// One name for each node, and no name twice. If a node has the name of an earlier one, it also gets its id.
#[must_use]
pub fn name_all(nodes: &[Identity]) -> Vec<String> {
    let mut taken = BTreeSet::new();
    let unique = |node: &Identity| {
        let known = node.pod.clone().or_else(|| node.host_among(nodes));
        let known = known.or_else(|| Some(node.address?.to_string()));
        let mut name = known.unwrap_or_else(|| node.short_id());
        while !taken.insert(name.clone()) {
            name = format!("{name}/{}", node.short_id());
        }
        name
    };
    nodes.iter().map(unique).collect()
}

/// Whether an import gives such names: `m1`, `r1`, `r1a` or `r1-27`.
#[must_use]
pub fn is_name_of_role(name: &str) -> bool {
    let is_replica = |rest: &str| match rest.split_once('-') {
        Some((shard, replica)) => is_number(shard) && is_number(replica),
        None => is_number(rest.strip_suffix(char::is_lowercase).unwrap_or(rest)),
    };
    name.strip_prefix('m').is_some_and(is_number) || name.strip_prefix('r').is_some_and(is_replica)
}

fn is_number(text: &str) -> bool {
    text.parse::<u32>().is_ok()
}

/// A drill or a plan can mean other nodes by these.
fn is_reserved(name: &str) -> bool {
    is_name_of_role(name) || name == "all" || name.strip_prefix("new").is_some_and(is_number)
}

/// In Kubernetes, the first label is the pod.
fn short_host(host: &str) -> &str {
    let is_of_pod = host.split('.').any(|label| label == "svc");
    match host.split_once('.') {
        Some((first, _)) if is_of_pod || host.len() > LONGEST_HOST => first,
        Some(_) | None => host,
    }
}

impl Identity {
    /// With its domain or its port, if only these tell it from another node.
    fn host_among(&self, nodes: &[Self]) -> Option<String> {
        let host = self.host.as_deref().filter(|host| !host.is_empty())?;
        let hosts = || nodes.iter().filter_map(|node| node.host.as_deref());
        let short = short_host(host);
        let needs_domain = hosts().any(|other| other != host && short_host(other) == short);
        let name = if needs_domain { host } else { short };
        if is_reserved(name) || hosts().filter(|other| *other == host).count() > 1 {
            Some(format!("{name}:{}", self.address?.port()))
        } else {
            Some(name.to_owned())
        }
    }

    fn short_id(&self) -> String {
        let start = |id: NodeId| id.to_string().chars().take(ID_DIGITS).collect();
        self.id.map_or_else(|| self.name.clone(), start)
    }
}
