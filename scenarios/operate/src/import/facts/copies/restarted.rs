//! The copies of a shard whose master runs, but has started since one of its replicas stopped.
//!
//! The master has only what its files had. The replica may have more, and its start would overwrite that.
//!
//! The same holds for a master that a failover has replaced, if the winner was far behind. After most failovers it was
//! not, so such a shard is at stake only if the operator wants to keep the old copy.

use super::last_contact::{has_started_since, started_ms};
use super::seen::{self, continued, has_ignored_snapshot, latest_look, position};
use super::{Content, Holder, Place, Seen, Shard, ShardCopy};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use redrill::advice::change::shard_data::Position;
use redrill_node::NodeId;

impl Imported<'_> {
    /// The replicas that hang, each with its master, which has started since. They copy it as soon as they continue.
    pub(crate) fn frozen_beside_restarted(&self) -> impl Iterator<Item = (&NamedNode, &NamedNode)> {
        let answers = |named: &NamedNode| self.known.answers.get(&named.node.id);
        self.nodes.iter().filter_map(move |replica| {
            let master = self.find(replica.node.replica_of?)?;
            let is_meant = answers(replica)?.hangs
                && !master.is_lost
                && has_started_since(answers(master)?, replica.node.id, self.known);
            is_meant.then_some((replica, master))
        })
    }

    /// Its running replicas are left out if they have copied it, or are doing so.
    pub(super) fn shard_of_restarted(&self, master: usize) -> Option<Shard> {
        if self.nodes[master].is_lost {
            return None;
        }
        let (known, id) = (self.known, self.nodes[master].node.id);
        let answers = known.answers.get(&id)?;
        let is_kept = |node: usize| known.told.keeps(self.nodes[node].node.id);
        let is_chosen = self.state.replicas_of(master).any(is_kept);
        let replicas = self.state.replicas_of(master).filter(|replica| {
            let named = &self.nodes[*replica];
            let is_at_stake = is_chosen || has_started_since(answers, named.node.id, known);
            named.is_lost && is_at_stake && (!named.lacks_shard || is_kept(*replica))
        });
        let mut copies: Vec<ShardCopy> = replicas
            .map(|replica| seen::copy(self, master, replica))
            .filter(|copy| !copy.runs())
            .collect();
        if copies.iter().all(|copy| copy.content == Content::Gone) {
            return None;
        }
        let unlinked = self.state.replicas_of(master).filter(|replica| {
            let own = known.answers.get(&self.nodes[*replica].node.id);
            own.is_some_and(|own| has_earlier_keys(own, answers))
        });
        copies.extend(unlinked.map(|replica| seen::copy(self, master, replica)));
        let own = ShardCopy {
            holder: Holder::Master,
            ..of_started_master(master, id, answers, has_taken_no_write(answers), known)
        };
        copies.insert(0, own);
        let shard = self.shard(master, copies);
        Some(Shard {
            // We stop no master for a node whose shard is a guess. The choice then asks for the look that shows it.
            named: shard.named.filter(|node| !self.nodes[*node].lacks_shard),
            has_running_master: true,
            is_served: !matches!(self.state.writes(master), Ok(Err(_))),
            ..shard
        })
    }
}

/// Whether a replica runs, and still has keys from before the start of its master.
fn has_earlier_keys(replica: &NodeAnswers, master: &NodeAnswers) -> bool {
    replica.field("master_link_status") == Some("down")
        && replica.field("master_replid") != master.field("master_replid")
        && replica.loaded_keys().is_some_and(|keys| keys > 0)
}

/// A save resets the count of changes. The offset alone would grow with each ping to a replica.
fn has_taken_no_write(answers: &NodeAnswers) -> bool {
    let counts = ["rdb_changes_since_last_save", "rdb_saves"];
    counts.iter().all(|name| answers.field(name) == Some("0"))
}

/// That of the snapshot with which a master has started. An append-only file has none.
pub(super) fn loaded_position(answers: &NodeAnswers) -> Option<Position> {
    if answers.appends() {
        None
    } else {
        continued(answers)
    }
}

/// Each start draws a new replication id, so two equal copies would seem to have diverged. A node that has taken no write
/// therefore counts as the file that it has loaded.
pub(super) fn of_started_master(
    node: usize,
    id: NodeId,
    answers: &NodeAnswers,
    is_unchanged: bool,
    known: &RealCluster,
) -> ShardCopy {
    let loaded = loaded_position(answers);
    let present = position(answers);
    let has_not_advanced = (loaded.as_ref().zip(present.as_ref()))
        .is_some_and(|(loaded, present)| loaded.offset == present.offset);
    let (place, position, continues) = if has_not_advanced || is_unchanged {
        (Place::LoadedFiles, loaded, None)
    } else if loaded.is_some() {
        (Place::Memory, present, loaded)
    } else {
        (Place::Memory, None, None)
    };
    ShardCopy {
        node,
        holder: Holder::Other,
        place,
        content: Content::Seen(Seen {
            keys: answers.loaded_keys(),
            has_other_file: has_ignored_snapshot(id, answers, known),
            position,
            continues,
            ..times_of_file(id, answers, known)
        }),
        heard: None,
        is_loading: answers.is_loading(),
    }
}

/// A master appends each key that expires. So a time after its start is no write that an older copy could have.
fn times_of_file(id: NodeId, answers: &NodeAnswers, known: &RealCluster) -> Seen {
    if !answers.appends() {
        return Seen::default();
    }
    let look = latest_look(known, id);
    let start_ms = started_ms(answers);
    match look.and_then(|look| look.append_only.as_ref()) {
        Some(Ok(file)) if start_ms.is_some_and(|ms| !file.has_changed_since(ms)) => {
            Seen::of_append_only_file(file)
        }
        Some(_) | None => Seen {
            needs_files: look.is_none(),
            ..Seen::default()
        },
    }
}
