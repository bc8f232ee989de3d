//! The copies of nodes that have lost their `nodes.conf`.
//!
//! No list has such a node, so the copies of a lost shard would lack it, and a repair could give up the only one.

use redrill_node::SavedNode;

use super::last_contact::started_ms;
use super::seen::{continued, latest_look, position};
use super::{Content, Holder, Place, Seen, Shard, ShardCopy};
use crate::import::facts::ghosts;
use crate::import::facts::imported::Imported;
use crate::import::facts::lone_nodes::LoneNode;
use crate::import::facts::lost_nodes::has_new_id;

impl Imported<'_> {
    /// `None` for the index of a listed node.
    pub(crate) fn lone(&self, node: usize) -> Option<&LoneNode> {
        self.known.lone.get(node.checked_sub(self.nodes.len())?)
    }

    /// The name of a listed or a lone node.
    pub(crate) fn any_name(&self, node: usize) -> &str {
        let listed = || self.nodes[node].name.as_str();
        self.lone(node).map_or_else(listed, |lone| &lone.address)
    }

    pub(super) fn any_line(&self, node: usize) -> &SavedNode {
        self.lone(node)
            .map_or_else(|| &self.nodes[node].node, |lone| &lone.line)
    }

    /// `group` counts only lone nodes.
    pub(super) fn shard_of_lone(&self, group: &[usize]) -> Shard {
        let copies: Vec<ShardCopy> = group.iter().map(|index| self.lone_copy(*index)).collect();
        self.shard(copies[0].node, copies)
    }

    pub(super) fn with_lone(&self, owner: usize, mut listed: Vec<ShardCopy>) -> Vec<ShardCopy> {
        let all = &self.known.lone;
        let holders = (0..all.len()).filter(|index| self.is_copy_of(&all[*index], owner));
        let mut lone: Vec<ShardCopy> = holders.map(|index| self.lone_copy(index)).collect();
        // If each node of the shard that has lost its address has a lone node, the master is one of these.
        let master = &self.nodes[owner];
        if has_new_id(master) && lone.len() > ghosts::replaced_replicas(self, master) {
            if let [only] = &mut lone[..] {
                only.holder = Holder::Master;
            }
            listed.splice(..1, lone);
        } else {
            listed.extend(lone);
        }
        listed
    }

    /// Each start draws a new replication id, so two equal copies would seem to have diverged. A node that has taken no
    /// write therefore counts as the file that it has loaded. An append-only file has no position.
    fn lone_copy(&self, index: usize) -> ShardCopy {
        let lone = &self.known.lone[index];
        let answers = &lone.answers;
        let loaded = continued(answers).filter(|_| !answers.appends());
        let present = position(answers);
        let has_not_advanced = (loaded.as_ref().zip(present.as_ref()))
            .is_some_and(|(loaded, present)| loaded.offset == present.offset);
        let refuses_writes =
            answers.settings.stated("cluster-require-full-coverage") == Some("yes");
        let (place, position, continues) = if lone.has_replicas() {
            (Place::Memory, present, loaded)
        } else if has_not_advanced || refuses_writes {
            (Place::LoadedFiles, loaded, None)
        } else {
            (Place::Memory, present.filter(|_| loaded.is_some()), loaded)
        };
        ShardCopy {
            node: self.nodes.len() + index,
            holder: Holder::Other,
            place,
            content: Content::Seen(Seen {
                keys: lone.keys(),
                position,
                continues,
                ..self.times_of_file(lone)
            }),
            is_loading: answers.is_loading(),
        }
    }

    /// A lone node is a master, and appends each key that expires. So a time after its start is no write of the shard.
    fn times_of_file(&self, lone: &LoneNode) -> Seen {
        let look = latest_look(self.known, lone.line.id).filter(|_| lone.answers.appends());
        let start_ms = started_ms(&lone.answers);
        match look.and_then(|look| look.append_only.as_ref()) {
            Some(Ok(file)) if start_ms.is_some_and(|ms| !file.has_changed_since(ms)) => {
                Seen::of_append_only_file(file)
            }
            Some(_) | None => Seen {
                needs_files: lone.answers.appends() && look.is_none(),
                ..Seen::default()
            },
        }
    }
}
