//! The copies of a shard that can differ: in the memory of the nodes that run, and in the files of the others.
//!
//! Starting the master or promoting a replica makes one copy overwrite all others. So a repair is the choice of a copy.
//! `seen` says what the evidence shows of each, `order` and `hints` which one contains which, and `choice` what follows.

pub(crate) mod choice;
pub(crate) mod data_file;
mod hints;
mod last_contact;
mod lone;
pub(super) mod order;
mod restarted;
pub(super) mod seen;
#[cfg(test)]
mod tests;
pub(crate) mod told;

use redrill::advice::change::shard_data::Count;
use redrill_sim::judge::cluster_state::Role;

use super::imported::{Imported, NamedNode};
use super::lone_shards;
use crate::import::read::look::AppendOnlyFile;
use last_contact::Heard;
use redrill::advice::change::shard_data::Position;

/// The indices of lone nodes follow those of the listed ones, see [`Imported::any_name`].
#[derive(Clone, Debug)]
pub(crate) struct Shard {
    /// The owner of its slots in the list. If all nodes are alone, it is the first of them.
    pub(crate) master: usize,
    /// That of the master comes first.
    pub(crate) copies: Vec<ShardCopy>,
    /// The node whose copy the operator wants to keep.
    pub(crate) named: Option<usize>,
    /// Its master is not lost, but may lack writes of a stopped node: it has restarted, or has replaced that node.
    pub(crate) has_running_master: bool,
    /// That master may take writes, so its copy can grow at any time.
    pub(crate) is_served: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct ShardCopy {
    pub(crate) node: usize,
    pub(crate) holder: Holder,
    pub(crate) place: Place,
    pub(crate) content: Content,
    /// `None` for a node that has told us its own offset.
    pub(crate) heard: Option<Heard>,
    /// Its process runs, but has only a part of its files in memory yet.
    pub(crate) is_loading: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Holder {
    Master,
    /// A failover has replaced it, and it has not run since.
    FormerMaster,
    /// A replica, or a lone node whose old role is unknown.
    Other,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Place {
    Memory,
    /// The memory of a master that has taken no write since it loaded its files.
    LoadedFiles,
    /// Whatever the node loads at its start.
    Files,
    Snapshot,
    AppendOnlyFile,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Content {
    NotSeen,
    Seen(Seen),
    /// The replica has migrated here, and still has the keys of its former master.
    OfOtherShard {
        /// Whether a running master continues their history. Otherwise this may be their last copy.
        is_served: bool,
    },
    /// The operator says that the node cannot start, and that its files are saved or gone.
    Gone,
    /// The node cannot start with its files, but these may have keys.
    Damaged,
}

/// Times are Unix seconds. They come from the clocks of several hosts, and are only hints.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Seen {
    pub(crate) keys: Option<u64>,
    pub(crate) position: Option<Position>,
    /// The end of the history that it continues under a new id, after a failover or a restart.
    pub(crate) continues: Option<Position>,
    /// It is the snapshot that the master saved at its shutdown, by its log.
    pub(crate) is_saved_at_end: bool,
    /// It has the offset that other nodes last heard of the master, and its link ended when they lost contact.
    pub(crate) reaches_last_heard: bool,
    /// It has the writes of the shard up to this time.
    pub(crate) has_all_until_s: Option<u64>,
    pub(crate) has_none_after_s: Option<u64>,
    /// That of its master, if its file has changed later. A file of the master that reaches this time is complete.
    pub(crate) last_pong_s: Option<u64>,
    /// The append-only file that these times are from.
    pub(crate) appended: Option<AppendOnlyFile>,
    /// The other file beside it may have more: a snapshot that is much later or was not loaded, or an unreadable file.
    pub(crate) has_other_file: bool,
    /// The look could not read its file. A server may still load it, because the program for the look can be older.
    pub(crate) is_unreadable: bool,
    /// It is in memory, and the time of its append-only file would tell more.
    pub(crate) needs_files: bool,
}

impl ShardCopy {
    pub(crate) fn is_master(&self) -> bool {
        self.holder == Holder::Master
    }

    pub(crate) const fn seen(&self) -> Option<&Seen> {
        if let Content::Seen(seen) = &self.content {
            Some(seen)
        } else {
            None
        }
    }

    pub(crate) const fn runs(&self) -> bool {
        matches!(self.place, Place::Memory | Place::LoadedFiles)
    }

    /// Whether it is known to have no key of its shard.
    pub(crate) fn is_empty(&self) -> bool {
        matches!(self.content, Content::OfOtherShard { .. })
            || self.seen().is_some_and(|seen| seen.keys == Some(0))
    }

    /// Only a look shows which file of a stopped node has its keys.
    pub(crate) fn has_unseen_files(&self) -> bool {
        !self.runs() && !self.is_loading && self.content == Content::NotSeen
    }

    /// A node loads one kind of file, and its next save overwrites the other. So not even its own start is safe.
    pub(crate) fn may_have_other_file(&self) -> bool {
        self.has_unseen_files() || self.seen().is_some_and(|seen| seen.has_other_file)
    }

    pub(crate) const fn can_serve(&self) -> bool {
        !matches!(self.content, Content::Gone | Content::Damaged)
    }
}

impl Shard {
    /// That of [`Self::master`]. `None` if it now belongs to a lone node with another id.
    pub(crate) fn of_listed_master(&self) -> Option<&ShardCopy> {
        self.copies.iter().find(|copy| copy.node == self.master)
    }
}

impl Imported<'_> {
    /// The shards whose copies can differ: those without a master, and then those whose master has restarted.
    pub(crate) fn shards_at_stake(&self) -> &[Shard] {
        self.shards_at_stake.get_or_init(|| {
            let owners = self.state.owners();
            let restarted = owners.filter_map(|master| self.shard_of_restarted(master));
            self.find_lost_shards()
                .into_iter()
                .chain(restarted)
                .collect()
        })
    }

    pub(crate) fn lost_shards(&self) -> &[Shard] {
        let all = self.shards_at_stake();
        &all[..all.partition_point(|shard| !shard.has_running_master)]
    }

    /// Whether the node of a copy is stopped, and must be kept so. A master that cannot start as it was may still start empty.
    pub(crate) fn may_start(&self, copy: &ShardCopy) -> bool {
        let is_down = !copy.runs() && !copy.is_loading && !self.is_displaced(copy.node);
        is_down && (copy.content != Content::Gone || copy.is_master())
    }

    pub(crate) fn count(&self, copy: &ShardCopy) -> Option<Count> {
        let answers = self.known.answers.get(&self.any_line(copy.node).id);
        let removed = match answers {
            Some(answers) if copy.runs() => answers.removed_keys(),
            Some(_) | None => 0,
        };
        Some(Count {
            keys: if copy.is_empty() {
                0
            } else {
                copy.seen()?.keys?
            },
            removed,
        })
    }

    /// The dead nodes whose shard no list shows. Each may have a copy of any.
    pub(crate) fn unplaced(&self) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(|node| {
            let named = &self.nodes[*node];
            let head = named
                .node
                .replica_of
                .and_then(|id| self.nodes.iter().position(|other| other.node.id == id));
            let lacks_shard =
                named.lacks_shard || self.state.members[head.unwrap_or(*node)].role == Role::Idle;
            named.is_lost && lacks_shard && !self.known.told.is_gone(named.node.id)
        })
    }

    /// The running replicas that have migrated to a master which runs, and still have the keys of another one.
    pub(crate) fn of_foreign_history(&self) -> impl Iterator<Item = usize> {
        let is_foreign = |named: &NamedNode| {
            let own = self.known.answers.get(&named.node.id)?;
            let master = self.known.answers.get(&named.node.replica_of?)?;
            let id = own.field("master_replid")?;
            let is_known =
                master.field("master_replid")? == id || master.field("master_replid2") == Some(id);
            Some(!is_known && own.loaded_keys()? > 0)
        };
        (0..self.nodes.len()).filter(move |node| is_foreign(&self.nodes[*node]) == Some(true))
    }

    /// The dead nodes of unknown shards that need a look. We ask for it if a shard has no key, or if its only copy may be empty.
    pub(crate) fn may_have_last_copy(&self) -> Vec<usize> {
        if !self.lost_shards().iter().any(Shard::has_no_key) && self.unseen_heirs().next().is_none()
        {
            return Vec::new();
        }
        let unseen = self.unplaced().filter(|node| {
            let named = &self.nodes[*node];
            !named.lacks_id && seen::latest_look(self.known, named.node.id).is_none()
        });
        unseen.collect()
    }

    /// The stopped nodes that have the only copy of their shard, if the input has no look at their files.
    pub(crate) fn unseen_heirs(&self) -> impl Iterator<Item = usize> {
        let shards = self.shards_at_stake().iter();
        shards
            .filter(|shard| shard.named.is_none())
            .filter_map(|shard| shard.kept()?.copy)
            .filter(|copy| copy.has_unseen_files() && self.may_start(copy))
            .map(|copy| copy.node)
    }

    pub(crate) fn restarted_shards(&self) -> &[Shard] {
        &self.shards_at_stake()[self.lost_shards().len()..]
    }

    fn find_lost_shards(&self) -> Vec<Shard> {
        if self.known.has_only_lone_nodes() {
            let groups = lone_shards::find(self.known).unwrap_or_default();
            return groups
                .iter()
                .map(|group| self.shard_of_lone(&group.nodes))
                .collect();
        }
        let shard = |master: usize| {
            // Of equal copies, the first one is kept.
            let mut replicas: Vec<usize> = self.state.replicas_of(master).collect();
            replicas.sort_by_key(|replica| self.nodes[*replica].is_outside_its_shard());
            let nodes = [master].into_iter().chain(replicas);
            let listed = nodes.map(|node| seen::copy(self, master, node)).collect();
            self.shard(master, self.with_lone(master, listed))
        };
        self.state.lost_owners().map(shard).collect()
    }

    fn shard(&self, master: usize, copies: Vec<ShardCopy>) -> Shard {
        let mut nodes = copies.iter().map(|copy| copy.node);
        Shard {
            master,
            named: nodes.find(|node| self.known.told.keeps(self.any_line(*node).id)),
            copies,
            has_running_master: false,
            is_served: false,
        }
    }
}
