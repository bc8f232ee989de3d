//! What takes several steps: a suspicion until FAIL, a sync, and the move of slots.

use litemap::LiteMap;
use redrill_node::{Fact, SlotMigration};
use redrill_sim::checkers::ClusterModel;
use redrill_sim::succession::quorum;
use redrill_sim::trace::{Event, NodeNumber, ProcessChange};

use super::network::Network;
use super::notes::{Note, Notes, Topic};
use crate::history::History;
use crate::text::counted;

/// The log has the stages of a sync, and not its bytes. The last stage is to be in sync.
const SYNC_STAGES: usize = 3;

pub(super) struct Progress<'a> {
    history: &'a History<'a>,
    syncs: LiteMap<NodeNumber, Note>,
    /// By source.
    moves: LiteMap<NodeNumber, Move>,
}

#[derive(Default)]
struct Move {
    /// The slots that the source had before its first move.
    had: usize,
    /// The first slot that is on its way, and what the card says about it.
    open: Option<(u16, String)>,
}

impl<'a> Progress<'a> {
    pub(super) const fn new(history: &'a History<'a>) -> Self {
        Self {
            history,
            syncs: LiteMap::new(),
            moves: LiteMap::new(),
        }
    }

    /// Takes a record that the model includes.
    pub(super) fn observe(
        &mut self,
        model: &ClusterModel<'_>,
        network: &Network,
        event: &Event,
        notes: &mut Notes,
    ) {
        if let Event::Process {
            node,
            change: ProcessChange::Crashed(_),
        } = event
        {
            self.syncs.remove(node);
        }
        if let Event::Node { node, fact } = event {
            if let Some(peer) = judged_peer(model, fact) {
                self.show_suspicion(model, peer, notes);
            } else if let Fact::Role { .. } = fact {
                for (peer, _) in model.nodes() {
                    self.show_suspicion(model, peer, notes);
                }
            }
            self.follow_sync(*node, fact);
            self.show_sync(model, network, *node, notes);
            self.follow_move(model, *node, fact, notes);
        } else if matches!(event, Event::Process { .. } | Event::Contact(_)) {
            for (node, _) in model.nodes() {
                self.show_suspicion(model, node, notes);
                self.show_sync(model, network, node, notes);
            }
        }
    }

    /// Nodes that are cut off suspect all others, so their marks show only in their own views.
    fn show_suspicion(&self, model: &ClusterModel<'_>, peer: NodeNumber, notes: &mut Notes) {
        let doubting: Vec<_> = model
            .nodes()
            .filter(|(node, now)| {
                let seen = now.view.peer(peer);
                (seen.failed || seen.suspected)
                    && self
                        .history
                        .nodes
                        .absence_at(*node, model.now_us())
                        .is_none()
            })
            .collect();
        let failed = doubting
            .iter()
            .filter(|(_, now)| now.view.peer(peer).failed)
            .count();
        let suspicion = match failed {
            0 => reports(model, doubting.iter().map(|(node, _)| *node)),
            _ => None,
        };
        let wait = match (&suspicion, failed) {
            (None, 0) => self.wait(peer, model.now_us()),
            _ => None,
        };
        notes.set(peer, Topic::Wait, wait);
        notes.set(peer, Topic::Suspected, suspicion);
        notes.set(
            peer,
            Topic::Failed,
            (failed > 0)
                .then(|| Note::plain(format!("marked FAIL by {}", counted(failed as u64, "node")))),
        );
    }

    /// Of a master that the others miss.
    fn wait(&self, node: NodeNumber, now_us: u64) -> Option<Note> {
        let nodes = &self.history.nodes;
        let absence = nodes.absence_at(node, now_us)?;
        let from_us = absence.span.from_us;
        let ends_us = from_us + nodes.timeout_us(from_us);
        // After its failover, its peers can forget it.
        let waits = absence.is_missed && self.history.slots.owners(now_us).contains(&node);
        waits.then(|| Note {
            runs: Some([from_us, ends_us]),
            ..Note::plain("no master suspects it yet")
        })
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "few facts matter here")]
    fn follow_sync(&mut self, node: NodeNumber, fact: &Fact) {
        match fact {
            Fact::SyncStarted { .. } => self.syncs.insert(
                node,
                Note::gauge("sync: waits for the data", 1, SYNC_STAGES),
            ),
            Fact::DeletingOldData { .. }
            | Fact::LoadingStarted {
                from_master: true, ..
            } => self
                .syncs
                .insert(node, Note::gauge("sync: loads the data", 2, SYNC_STAGES)),
            Fact::SnapshotRefused { .. } => self
                .syncs
                .insert(node, Note::plain("sync: cannot read the data")),
            Fact::FullResyncDone { .. }
            | Fact::PartialResyncDone { .. }
            | Fact::MasterLinkLost
            | Fact::Role { .. } => self.syncs.remove(&node),
            _ => None,
        };
    }

    fn show_sync(
        &self,
        model: &ClusterModel<'_>,
        network: &Network,
        node: NodeNumber,
        notes: &mut Notes,
    ) {
        let lost = model
            .node(node)
            .and_then(|now| now.replica_of)
            .filter(|master| !network.reaches(node, *master));
        let note = lost
            .filter(|_| model.connectivity.is_running(node))
            .map(|_| Note::plain("gets no writes"));
        notes.set(
            node,
            Topic::Sync,
            note.or_else(|| self.syncs.get(&node).cloned()),
        );
    }

    fn follow_move(
        &mut self,
        model: &ClusterModel<'_>,
        node: NodeNumber,
        fact: &Fact,
        notes: &mut Notes,
    ) {
        let (
            Some(now),
            Fact::SlotMigration { .. }
            | Fact::MigrationJob { .. }
            | Fact::SlotsOwned { .. }
            | Fact::Role { .. },
        ) = (model.node(node), fact)
        else {
            return;
        };
        let own = || now.view.slots.ranges_of(node);
        let count = || own().map(|range| range.count()).sum::<usize>();
        if let Some(open) = departure(model, fact) {
            self.moves
                .entry(node)
                .or_insert_with(|| Move {
                    had: count(),
                    open: None,
                })
                .open = open;
        }
        if now.replica_of.is_some() {
            self.moves.remove(&node);
        }
        let words = self.moves.get(&node).map(|Move { had, open }| {
            let done = Some(had.saturating_sub(count())).filter(|done| *done > 0);
            let open = open
                .iter()
                .filter(|(slot, _)| own().any(|range| range.contains(*slot)));
            let parts = open
                .map(|(_, words)| words.clone())
                .chain(done.map(|done| format!("{} moved", counted(done as u64, "slot"))));
            parts.collect::<Vec<_>>().join(", ")
        });
        notes.set(
            node,
            Topic::Slots,
            words.filter(|words| !words.is_empty()).map(Note::plain),
        );
    }
}

/// How many of these nodes count for a FAIL mark, if any does.
fn reports(model: &ClusterModel<'_>, doubting: impl Iterator<Item = NodeNumber>) -> Option<Note> {
    let mut masters = doubting.filter(|node| is_voter(model, *node));
    let first = model.node(masters.next()?)?;
    let (count, needed) = (1 + masters.count(), quorum(first.view.voters().into()));
    let words = format!(
        "PFAIL from {}, {needed} needed",
        counted(count as u64, "master")
    );
    Some(Note::gauge(words, count, needed))
}

/// A master that was replaced still takes itself for one, but its reports do not count.
fn is_voter(model: &ClusterModel<'_>, node: NodeNumber) -> bool {
    let agreeing = model.nodes().filter(|(_, now)| now.view.votes(node));
    model.node(node).is_some_and(|own| own.view.votes(node))
        && 2 * agreeing.count() >= model.header().nodes.len()
}

/// The new value of [`Move::open`], if a fact changes it.
#[expect(clippy::wildcard_enum_match_arm, reason = "few facts matter here")]
fn departure(model: &ClusterModel<'_>, fact: &Fact) -> Option<Option<(u16, String)>> {
    match fact {
        Fact::SlotMigration {
            slot,
            state: SlotMigration::Migrating(to),
        } => Some(Some((
            *slot,
            format!("moves slot {slot} to {}", model.name_of(*to)),
        ))),
        Fact::SlotMigration {
            state: SlotMigration::Stable,
            ..
        } => Some(None),
        Fact::MigrationJob { job, .. } if job.exports => {
            let open = (
                job.slots.first()?.first,
                format!("moves slots to {}", model.name_of(job.other?)),
            );
            Some(job.message.is_none().then_some(open))
        }
        _ => None,
    }
}

fn judged_peer(model: &ClusterModel<'_>, fact: &Fact) -> Option<NodeNumber> {
    let (Fact::PossiblyFailing { node, .. }
    | Fact::NoLongerPossiblyFailing { node }
    | Fact::MarkedFailing { node, .. }
    | Fact::FailReceived { node, .. }
    | Fact::FailCleared { node, .. }
    | Fact::NodeRemoved { node }) = fact
    else {
        return None;
    };
    model
        .number(*node)
        .filter(|peer| model.node(*peer).is_some())
}
