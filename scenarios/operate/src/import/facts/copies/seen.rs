//! What `INFO`, a look at the files, the logs and the operator say about the copy of one node.

use redrill_node::{NodeFlags, NodeId};
use redrill_sim::judge::cluster_state::Process;

use super::last_contact::{Heard, LastContact, link_end_ms, started_ms};
use super::{Content, Holder, Place, Seen, ShardCopy};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::logged::Logged;
use crate::import::facts::lost_nodes::{is_known_to_run, is_loading};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::look::{AppendOnlyFile, Look, Snapshot, Unreadable};
use redrill::advice::change::shard_data::DataFile;
use redrill::advice::change::shard_data::Position;

/// The clocks of two hosts can differ by so much.
const CLOCKS_S: u64 = 5;

/// If no node knows when the master has ended, an older look may be that of an earlier outage.
const RECENT_S: u64 = 3600;

/// A shutdown saves a snapshot soon after the last write.
const MUCH_LATER_S: u64 = 60;

struct Evidence<'a> {
    imported: &'a Imported<'a>,
    id: NodeId,
    master: NodeId,
    is_master: bool,
    /// With the master of its shard, or with the node itself if that master runs. A replica may have been frozen or loading,
    /// so only what the other nodes say counts.
    contact: Option<LastContact>,
}

pub(super) fn copy(imported: &Imported<'_>, master: usize, node: usize) -> ShardCopy {
    let (known, named) = (imported.known, &imported.nodes[node]);
    let of_master = &imported.nodes[master];
    let ended = [of_master, named].into_iter().find(|own| own.is_lost);
    let evidence = Evidence {
        imported,
        id: id_in_files(named, known),
        master: of_master.node.id,
        is_master: node == master,
        contact: ended.and_then(|ended| LastContact::without(named.node.id, ended.node.id, known)),
    };
    let process = imported.state.members[node].process;
    let runs = matches!(process, Ok(Process::Runs | Process::Hangs));
    let is_loading = is_loading(named, known);
    let is_syncing = known
        .answers
        .get(&named.node.id)
        .is_some_and(NodeAnswers::is_loading_sync);
    let (place, content) = if is_syncing {
        (Place::Memory, Content::NotSeen)
    } else if is_loading {
        evidence.in_files()
    } else if runs || is_known_to_run(named, known) {
        (Place::Memory, evidence.in_memory())
    } else if known.told.is_gone(named.node.id) {
        (Place::Files, Content::Gone)
    } else {
        evidence.in_files()
    };
    let holder = if evidence.is_master {
        Holder::Master
    } else if named.has(NodeFlags::MASTER) {
        Holder::FormerMaster
    } else {
        Holder::Other
    };
    let heard = if place == Place::Memory && content != Content::NotSeen {
        None
    } else {
        Heard::of(named.node.id, known)
    };
    ShardCopy {
        node,
        holder,
        place,
        content,
        heard,
        is_loading: is_loading || is_syncing,
    }
}

/// No list has the id of a forgotten master, but its `nodes.conf` still has its slots.
fn id_in_files(named: &NamedNode, known: &RealCluster) -> NodeId {
    let is_own = |look: &&Look| {
        named.is_added
            && look
                .slot
                .is_some_and(|slot| named.node.slots.contains(slot))
            && is_of_unknown_node(look, known)
    };
    known
        .looks
        .iter()
        .rfind(is_own)
        .map_or(named.node.id, |look| look.node)
}

impl Evidence<'_> {
    /// Files change as long as the master lives, so a look from that time says nothing.
    fn look(&self) -> Option<&Look> {
        let now_ms = self.imported.known.listed_ms().map(i64::unsigned_abs);
        let recent_s = (now_ms.unwrap_or(0) / 1000).saturating_sub(RECENT_S);
        let alive_s = self
            .contact
            .map_or(recent_s, |contact| contact.answered_ms / 1000);
        latest_look(self.imported.known, self.id)
            .filter(|look| look.at_s.saturating_add(CLOCKS_S) >= alive_s)
    }

    fn in_memory(&self) -> Content {
        let Some(answers) = self.imported.known.answers.get(&self.id) else {
            return Content::NotSeen;
        };
        let seen = self.of_answers(answers);
        if seen
            .position
            .as_ref()
            .is_some_and(|own| self.is_of_other_shard(own))
        {
            Content::OfOtherShard { is_served: true }
        } else if self.imported.known.migrated.contains(&self.id) {
            Content::OfOtherShard { is_served: false }
        } else if seen.keys.is_none() && seen.position.is_none() {
            Content::NotSeen
        } else {
            Content::Seen(seen)
        }
    }

    fn of_answers(&self, answers: &NodeAnswers) -> Seen {
        let has_file = answers.appends();
        let has_restarted = answers.field("master_link_down_since_seconds") == Some("-1");
        let end_ms = link_end_ms(answers);
        let reaches_last_heard = self.reaches_last_heard(answers) == Some(true);
        let end_s = end_ms.map(|ms| ms / 1000);
        let file = self.look().and_then(|look| look.append_only.as_ref());
        let times = match file {
            _ if reaches_last_heard => Seen {
                has_all_until_s: end_s,
                has_none_after_s: end_s,
                ..Seen::default()
            },
            Some(Ok(file)) if has_file && has_restarted => {
                self.of_appended(file, started_ms(answers))
            }
            Some(Ok(file)) if has_file => self.of_appended(file, None),
            Some(_) | None => Seen {
                has_none_after_s: end_s,
                ..Seen::default()
            },
        };
        Seen {
            keys: answers.keys(),
            has_other_file: has_ignored_snapshot(self.id, answers, self.imported.known),
            // An append-only file has no replication id, so the node has drawn a new one.
            position: position(answers).filter(|_| !(has_file && has_restarted)),
            continues: continued(answers),
            reaches_last_heard,
            needs_files: has_file && !reaches_last_heard && self.look().is_none(),
            ..times
        }
    }

    fn reaches_last_heard(&self, answers: &NodeAnswers) -> Option<bool> {
        let heard = Heard::of(self.master, self.imported.known)?;
        let has_offset = position(answers)?.offset >= heard.offset;
        // There is none if the master runs.
        self.contact?;
        let contact = LastContact::from_outside(self.master, self.imported.known)?;
        Some(has_offset && contact.has_ended_link(link_end_ms(answers)?))
    }

    fn is_of_other_shard(&self, own: &Position) -> bool {
        let Imported {
            known,
            nodes,
            state,
            ..
        } = self.imported;
        let serving = state.owners().filter(|owner| !nodes[*owner].is_lost);
        let others = serving
            .map(|owner| nodes[owner].node.id)
            .filter(|id| *id != self.master);
        let answers = others.filter_map(|id| known.answers.get(&id));
        answers
            .flat_map(|answers| [position(answers), continued(answers)])
            .any(|theirs| theirs.is_some_and(|theirs| theirs.id == own.id))
    }

    fn in_files(&self) -> (Place, Content) {
        let has_logged = |fact| self.imported.known.has_logged(self.id, fact);
        let is_saved_at_end =
            self.is_master && has_logged(Logged::SavedAtEnd) && !has_logged(Logged::StartedEmpty);
        let (place, seen) = match self.look() {
            // The files may have been repaired since, but only another start shows that.
            _ if has_logged(Logged::CannotLoad) => {
                return (Place::Files, Content::Damaged);
            }
            Some(look) => self.best_file(look),
            None if is_saved_at_end => (Place::Files, Seen::default()),
            None => return (Place::Files, Content::NotSeen),
        };
        (
            place,
            Content::Seen(Seen {
                is_saved_at_end,
                ..seen
            }),
        )
    }

    /// A node loads only one kind of file, and the other one can be months old. With `appendonly yes`, a later snapshot
    /// has the same keys. But that may have been switched on or off without a restart, so otherwise the later file counts.
    fn best_file(&self, look: &Look) -> (Place, Seen) {
        let known = self.imported.known;
        let appends = known.running("appendonly").value() == Some("yes");
        let is_much_later = |snapshot: &Snapshot, file: &AppendOnlyFile| {
            snapshot.saved_s > file.changed_s.saturating_add(MUCH_LATER_S)
        };
        let is_current = |file: &AppendOnlyFile, snapshot: &Snapshot| {
            let is_only_declared = known.usual_file() != DataFile::AppendOnly;
            appends && !file.is_empty() && !(is_only_declared && is_much_later(snapshot, file))
        };
        let mut nothing = Seen::default();
        match (&look.append_only, &look.snapshot) {
            (Some(Ok(file)), Some(Ok(snapshot)))
                if snapshot.saved_s > file.changed_s && !is_current(file, snapshot) =>
            {
                // The node may have started without that file, and saved what it had then.
                let seen = Seen {
                    has_other_file: !file.is_empty(),
                    ..self.of_snapshot(snapshot)
                };
                return (Place::Snapshot, seen);
            }
            (Some(Ok(file)), snapshot) if appends || *snapshot != Some(Err(Unreadable)) => {
                let mut seen = self.of_appended(file, None);
                let mut saved = snapshot.iter().flatten();
                seen.has_other_file = saved.any(|later| is_much_later(later, file));
                return (Place::AppendOnlyFile, seen);
            }
            (file, Some(Ok(snapshot))) if file.is_none() || !appends => {
                let seen = Seen {
                    has_other_file: file.is_some(),
                    ..self.of_snapshot(snapshot)
                };
                return (Place::Snapshot, seen);
            }
            (None, None) => nothing.keys = Some(0),
            _ => nothing.is_unreadable = true,
        }
        (Place::Files, nothing)
    }

    /// A rewrite changes the file too, and so does a former master that starts and expires keys. So its time is that of
    /// no write if the master had ended by then, or if the node has had no link since `unlinked_ms`.
    fn of_appended(&self, file: &AppendOnlyFile, unlinked_ms: Option<u64>) -> Seen {
        let mut seen = Seen::of_append_only_file(file);
        let changed_ms = file.changed_s.saturating_mul(1000);
        let ended = self
            .contact
            .filter(|contact| !self.is_master && contact.was_silent_at(changed_ms));
        if ended.is_some() || unlinked_ms.is_some_and(|ms| file.has_changed_since(ms)) {
            seen.has_all_until_s = None;
            seen.last_pong_s = ended.map(|contact| contact.answered_ms / 1000);
        }
        seen
    }

    /// A replica can save old data at any later time.
    fn of_snapshot(&self, snapshot: &Snapshot) -> Seen {
        Seen {
            keys: Some(snapshot.keys),
            position: snapshot.position.clone(),
            has_all_until_s: self.is_master.then_some(snapshot.saved_s),
            has_none_after_s: Some(snapshot.saved_s),
            ..Seen::default()
        }
    }
}

impl Seen {
    pub(super) fn of_append_only_file(file: &AppendOnlyFile) -> Self {
        let base = file.base.as_ref();
        Self {
            keys: (file.command_bytes == 0).then(|| base.map_or(0, |base| base.keys)),
            has_all_until_s: Some(file.changed_s),
            has_none_after_s: Some(file.changed_s),
            appended: Some(file.clone()),
            ..Self::default()
        }
    }
}

/// A node with `appendonly yes` and no append-only file starts empty, whatever its snapshot has.
pub(super) fn has_ignored_snapshot(
    node: NodeId,
    answers: &NodeAnswers,
    known: &RealCluster,
) -> bool {
    let snapshot = latest_look(known, node).and_then(|look| look.snapshot.as_ref());
    let has_keys = matches!(snapshot, Some(Ok(snapshot)) if snapshot.keys > 0);
    has_keys && answers.appends() && answers.loaded_keys() == Some(0)
}

/// Such files are those of a forgotten node, or of another cluster.
pub(crate) fn is_of_unknown_node(look: &Look, known: &RealCluster) -> bool {
    let lone = known.lone.iter().map(|lone| &lone.line);
    known
        .nodes
        .iter()
        .chain(lone)
        .all(|node| node.id != look.node)
}

pub(crate) fn latest_look(known: &RealCluster, node: NodeId) -> Option<&Look> {
    let own = known.looks.iter().filter(|look| look.node == node);
    own.max_by_key(|look| look.at_s)
}

pub(super) fn position(answers: &NodeAnswers) -> Option<Position> {
    Position::new(
        answers.field("master_replid")?,
        answers.field("master_repl_offset")?,
    )
}

/// `second_repl_offset` is the first byte that the old history lacks.
pub(crate) fn continued(answers: &NodeAnswers) -> Option<Position> {
    let mut end = Position::new(
        answers.field("master_replid2")?,
        answers.field("second_repl_offset")?,
    )?;
    end.offset -= 1;
    Some(end)
}
