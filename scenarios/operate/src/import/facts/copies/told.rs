//! What only the operator can say: which copy to keep, and which nodes will never start again.

use std::collections::BTreeSet;

use redrill_node::NodeId;
use redrill_sim::words::list;

use super::{Shard, ShardCopy, seen};
use crate::import::facts::imported::Imported;
use crate::import::facts::names::real_names;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::node_line;

#[derive(Clone, Debug, Default)]
pub(crate) struct Told {
    kept: BTreeSet<NodeId>,
    gone: BTreeSet<NodeId>,
}

impl Told {
    pub(crate) fn is_empty(&self) -> bool {
        self.kept.is_empty() && self.gone.is_empty()
    }

    pub(crate) fn keeps(&self, node: NodeId) -> bool {
        self.kept.contains(&node)
    }

    pub(crate) fn is_gone(&self, node: NodeId) -> bool {
        self.gone.contains(&node)
    }
}

impl RealCluster {
    /// Takes the nodes of `--keep` and `--gone`, each by its name in the result, its address or its id.
    ///
    /// # Errors
    /// Why a node cannot be meant.
    pub fn tell(&mut self, keep: &[String], gone: &[String]) -> Result<(), String> {
        if keep.is_empty() && gone.is_empty() {
            return Ok(());
        }
        let imported = Imported::new(self, &[]).map_err(|_| {
            "--keep and --gone need the address of a node, or a list of nodes".to_owned()
        })?;
        let shards = imported.shards_at_stake();
        let mut told = Told::default();
        for name in gone {
            let mut unplaced = imported.unplaced();
            if let Some(node) = unplaced.find(|node| is_called(&imported, *node, name)) {
                told.gone.insert(imported.any_line(node).id);
                continue;
            }
            let (_, copy) = find(&imported, shards, "--gone", name)?;
            if copy.runs() || copy.is_loading {
                return Err(format!("--gone {name}: that node runs"));
            }
            told.gone.insert(imported.any_line(copy.node).id);
        }
        let mut decided = BTreeSet::new();
        for name in keep {
            let (master, copy) = to_keep(&imported, name)?;
            let id = imported.any_line(copy.node).id;
            if told.is_gone(id) || !copy.can_serve() {
                return Err(format!("--keep {name}: that node cannot start"));
            }
            if told.kept.insert(id) && !decided.insert(master) {
                return Err(format!("--keep {name}: name only one node of a shard"));
            }
        }
        self.told = told;
        Ok(())
    }
}

/// The master of its shard, and its copy. That may also be one which has missed the failover to a running master.
fn to_keep(imported: &Imported<'_>, name: &str) -> Result<(usize, ShardCopy), String> {
    let mut outdated = imported.outdated_elsewhere();
    let node = outdated.find(|node| is_called(imported, *node, name));
    let successor = node.and_then(|node| {
        let mut owners = imported.state.owners();
        owners.find(|master| imported.state.replicas_of(*master).any(|own| own == node))
    });
    let Some((node, master)) = node.zip(successor) else {
        let (master, copy) = find(imported, imported.shards_at_stake(), "--keep", name)?;
        return Ok((master, copy.clone()));
    };
    let (known, named) = (imported.known, &imported.nodes[node]);
    if !known.answers.contains_key(&imported.nodes[master].node.id) {
        return Err(format!(
            "--keep {name}: that stops the master which has replaced it, so redrill must ask the nodes. Give it HOST:PORT"
        ));
    }
    if named.lacks_shard && seen::latest_look(known, named.node.id).is_some() {
        return Err(format!(
            "--keep {name}: its nodes.conf has no slot, so its shard is unknown"
        ));
    }
    Ok((master, seen::copy(imported, master, node)))
}

fn is_called(imported: &Imported<'_>, node: usize, name: &str) -> bool {
    let (names, line) = (
        real_names(&imported.nodes, imported.known),
        imported.any_line(node),
    );
    names.of(imported.any_name(node)) == name
        || line.id.to_string() == name
        || node_line::address(line) == name
}

/// The master of its shard, and its copy.
fn find<'a>(
    imported: &Imported<'_>,
    shards: &'a [Shard],
    option: &str,
    name: &str,
) -> Result<(usize, &'a ShardCopy), String> {
    let names = real_names(&imported.nodes, imported.known);
    let shown = |copy: &ShardCopy| names.of(imported.any_name(copy.node)).to_owned();
    let all = || {
        let of_shard = |shard: &'a Shard| shard.copies.iter().map(|copy| (shard.master, copy));
        shards.iter().flat_map(of_shard)
    };
    let found = all().find(|(_, copy)| is_called(imported, copy.node, name));
    // A log file can have the name that another node has in JSON.
    let found = found.or_else(|| all().find(|(_, copy)| imported.any_name(copy.node) == name));
    found.ok_or_else(
        || match &all().map(|(_, copy)| shown(copy)).collect::<Vec<_>>()[..] {
            [] => format!(
                "{option} {name}: no master is down or has restarted, and no failover has replaced that node, so there is no copy to choose"
            ),
            known => format!(
                "{option} {name}: the nodes with a copy to choose are {}",
                list(known)
            ),
        },
    )
}
