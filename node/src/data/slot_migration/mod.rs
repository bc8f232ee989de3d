//! Atomic slot migration (`CLUSTER MIGRATESLOTS`, valkey#1949): a master copies slots to another one, which
//! then takes all of them at once.
//!
//! The source connects to the target as a client. It sends the keys of the slots, and then every change to
//! them. When the target has all of the keys, the source pauses the writes of its clients. When the target
//! has also applied the last change, it takes the slots under a new config epoch, without a vote.
//!
//! In Redis 8.4, the target starts a migration (`CLUSTER MIGRATION IMPORT`): `tasks` asks the source to begin.
//!
//! `source` is the side that gives the slots away, `target` the one that gets them. Until it owns the slots, the
//! target hides their keys, and so do its replicas, which learn of the migration from the replication stream.

mod source;
mod target;
pub(crate) mod tasks;

use std::collections::VecDeque;

use redrill_cluster::{Fact, JobState, MigrationJob, NodeId, PeerIndex, Quirk, SlotRange, SlotSet};

use crate::contract::input::{FromTarget, TargetId};
use crate::data::Data;
use crate::node::Node;
use crate::word::Word;

pub(crate) use self::source::{Export, cancel, feed, start};
pub(crate) use self::target::{
    Import, accept, command_failed, finish_on_replica, load_imports, loaded, obey, source_closed,
};

/// The atomic slot migrations from and to this node.
#[derive(Debug, Default)]
pub(crate) struct SlotMigrations {
    /// The newest first. The last ones that ended are kept, so that an operator can see their result.
    jobs: VecDeque<Job>,
    /// Number of jobs that have not ended. Every write asks for it, and the list can be long.
    unended: usize,
    /// Number of connections to targets so far.
    connections: u32,
    /// Topology and role when the owners of the slots were last compared.
    compared: (u64, bool),
    /// `clusterCron` runs so far.
    cron_runs: u32,
}

/// One migration, as one of its two masters knows it (`slotMigrationJob`).
#[derive(Debug)]
pub(crate) struct Job {
    /// 40 random digits, which both ends use.
    pub(crate) name: Word,
    pub(crate) exports: bool,
    /// The slots, as the operator listed them.
    pub(crate) ranges: Box<[SlotRange]>,
    slots: SlotSet,
    /// The master at the other end; `None` if it is unknown, because this node only follows a migration of
    /// its master.
    pub(crate) other: Option<NodeId>,
    /// Unix s
    pub(crate) created_s: i64,
    /// When `state` changed, Unix s.
    pub(crate) updated_s: i64,
    /// When the other end last confirmed that it is alive, Unix s.
    pub(crate) acknowledged_s: i64,
    pub(crate) state: JobState,
    /// Why it failed.
    pub(crate) message: Option<Box<str>>,
    link: Link,
    /// Size of the cold data of these slots, bytes.
    cold_bytes: u64,
    /// How often the target has asked for the slots again (Redis 8.4).
    pub(crate) retries: u32,
    /// Whether the target asks again if the migration fails.
    is_wanted: bool,
}

/// The connection to the master at the other end.
#[derive(Debug)]
enum Link {
    ToTarget(Export),
    ToSource(Import),
    /// This node asks the source to begin.
    Request(TargetId),
    /// The job has ended, or takes place on this node's master.
    None,
}

/// Number of jobs that are listed after they ended (`cluster-slot-migration-log-max-len`).
const LOG_LEN: usize = 1000;

/// The jobs run with every `clusterCron`, and each tenth of these crons says that this node is alive.
const CRONS_PER_ACK: u32 = 10;

impl SlotMigrations {
    /// All jobs, the newest first.
    pub(crate) fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.jobs.iter()
    }

    /// Whether a running job moves one of these slots in this direction.
    pub(crate) fn moves(&self, exports: bool, slots: &SlotSet) -> bool {
        let has_begun = |job: &&Job| !job.state.is_ended() && job.state != JobState::Requesting;
        let mut running = self.jobs.iter().filter(has_begun);
        running.any(|job| job.exports == exports && job.overlaps(slots))
    }

    /// The jobs that get slots: what a snapshot of this node has to contain.
    pub(crate) fn imports(&self) -> Vec<(Word, Box<[SlotRange]>)> {
        let running = (self.jobs.iter()).filter(|job| !job.exports && !job.state.is_ended());
        running
            .map(|job| (job.name.clone(), job.ranges.clone()))
            .collect()
    }

    /// Whether a change may have to be sent to the target of a migration.
    pub(crate) fn is_exporting(&self) -> bool {
        let mut jobs = self.jobs.iter();
        self.has_unended() && jobs.any(|job| job.exports && job.state.is_running())
    }

    /// Whether a job has not ended, or will be tried again.
    pub(crate) fn has_work(&self) -> bool {
        let waits = |job: &Job| job.is_wanted && job.state == JobState::Failed;
        self.has_unended() || self.jobs.iter().any(waits)
    }

    const fn has_unended(&self) -> bool {
        self.unended > 0
    }

    fn next_connection(&mut self) -> TargetId {
        self.connections += 1;
        TargetId(self.connections)
    }

    /// Positions of the running jobs.
    fn running(&self) -> Vec<usize> {
        let jobs = self.jobs.iter().enumerate();
        let running = jobs.filter(|(_, job)| job.state.is_running());
        running.map(|(index, _)| index).collect()
    }

    /// Removes the oldest entries of jobs that ended (`clusterCleanupSlotMigrationLog`).
    fn shorten_log(&mut self) {
        while self.jobs.len() > LOG_LEN
            && let Some(oldest) = self.jobs.iter().rposition(|job| job.state.is_ended())
        {
            self.jobs.remove(oldest);
        }
    }
}

impl Job {
    fn new(data: &Data, name: Word, exports: bool, ranges: Box<[SlotRange]>) -> Self {
        let now_s = data.unix_s();
        Self {
            name,
            exports,
            slots: slots_of(&ranges),
            ranges,
            other: None,
            created_s: now_s,
            updated_s: now_s,
            acknowledged_s: now_s,
            state: JobState::OnMaster,
            message: None,
            link: Link::None,
            cold_bytes: 0,
            retries: 0,
            is_wanted: false,
        }
    }

    /// Its state in `CLUSTER MIGRATION STATUS`. An import that failed is repeated until it is cancelled.
    pub(crate) fn state_in_redis(&self) -> &'static str {
        let is_given_up = !self.exports && self.state == JobState::Failed && !self.is_wanted;
        let state = if is_given_up {
            JobState::Cancelled
        } else {
            self.state
        };
        state.name_in_redis()
    }

    fn overlaps(&self, slots: &SlotSet) -> bool {
        slots.iter().any(|slot| self.slots.contains(slot))
    }

    fn described(&self) -> Box<MigrationJob> {
        Box::new(MigrationJob {
            exports: self.exports,
            other: self.other,
            slots: self.ranges.clone(),
            message: self.message.clone(),
        })
    }
}

/// All slots of these ranges.
pub(crate) fn slots_of(ranges: &[SlotRange]) -> SlotSet {
    let slots = ranges.iter().flat_map(|range| range.first..=range.last);
    slots.collect()
}

/// `clusterSlotMigrationCron`, ten times a second.
pub(crate) fn cron(node: &mut Node) {
    if node.data.slot_migrations.jobs.is_empty() {
        return;
    }
    node.data.slot_migrations.cron_runs += 1;
    let runs = node.data.slot_migrations.cron_runs;
    if runs.is_multiple_of(CRONS_PER_ACK) {
        tasks::retry(node);
    }
    for index in node.data.slot_migrations.running() {
        if has_timed_out(&node.data, index) {
            let why = "Timed out after too long with no interaction";
            finish(node, index, JobState::Failed, Some(why));
            continue;
        }
        source::advance(node, index);
        if runs.is_multiple_of(CRONS_PER_ACK) {
            acknowledge(&mut node.data, index);
        }
    }
    node.data.slot_migrations.shorten_log();
}

/// Whether the other end has been silent for longer than `repl-timeout`. After the source has granted the
/// slots to the target, only the end of the pause counts.
fn has_timed_out(data: &Data, index: usize) -> bool {
    let job = &data.slot_migrations.jobs[index];
    let heard_s = match (&job.link, job.state) {
        (_, JobState::Granted) | (Link::None, _) => return false,
        (Link::ToTarget(_), _) => job.acknowledged_s,
        (Link::ToSource(import), _) => import.heard_s(data),
        (Link::Request(_), _) => job.updated_s,
    };
    data.unix_s() - heard_s > data.config.repl_timeout_s
}

/// Tells the other end that this node is alive. Not while a snapshot is sent, and not before the migration is
/// established (`canSlotMigrationJobSendAck`).
fn acknowledge(data: &mut Data, index: usize) {
    let job = &data.slot_migrations.jobs[index];
    let may_send = match job.state {
        JobState::WaitingToSnapshot
        | JobState::Replicating
        | JobState::Paused
        | JobState::ReceivingSnapshot
        | JobState::WaitingForPaused
        | JobState::FailoverRequested
        | JobState::FailoverGranted => true,
        JobState::Connecting
        | JobState::Authenticating
        | JobState::Establishing
        | JobState::Snapshotting
        | JobState::Granted
        | JobState::Requesting
        | JobState::WaitingForAck
        | JobState::CleaningUp
        | JobState::OnMaster
        | JobState::Succeeded
        | JobState::Cancelled
        | JobState::Failed => false,
    };
    if may_send {
        tell(data, index, "ACK");
    }
}

/// Sends `CLUSTER SYNCSLOTS` with this subcommand to the other end (`sendSyncSlotsMessage`).
fn tell(data: &mut Data, index: usize, subcommand: &'static str) {
    let words = ["CLUSTER", "SYNCSLOTS", subcommand].map(Word::from);
    match &data.slot_migrations.jobs[index].link {
        Link::ToTarget(export) => {
            let to = export.connection;
            source::send(data, to, words.into());
        }
        Link::ToSource(import) => {
            let client = import.client;
            target::send(data, client, words);
        }
        Link::Request(_) | Link::None => {}
    }
}

/// The end of a turn: the target takes the slots that the source granted, and deletes the keys of migrations
/// that failed.
pub(crate) fn turn_end(node: &mut Node) {
    if node.data.slot_migrations.has_unended() {
        target::turn_end(node);
    }
}

/// Ends the jobs whose slots got another owner, and those that this node's new role ends
/// (`clusterUpdateSlotExportsOnOwnershipChange`, `clusterUpdateSlotImportsOnOwnershipChange`).
pub(crate) fn compare_owners(node: &mut Node) {
    if !node.data.slot_migrations.has_unended() {
        return;
    }
    let is_master = node.cluster.myself().is_master();
    let present = (node.cluster.topology(), is_master);
    let before = std::mem::replace(&mut node.data.slot_migrations.compared, present);
    if before == present {
        return;
    }
    for index in node.data.slot_migrations.running() {
        match node.data.slot_migrations.jobs[index].exports {
            true => source::compare_owner(node, index),
            false => target::compare_owner(node, index, is_master),
        }
    }
}

/// `FLUSHALL` deleted all keys (`clusterHandleFlushDuringSlotMigration`).
pub(crate) fn flushed(node: &mut Node) {
    for index in node.data.slot_migrations.running() {
        finish(node, index, JobState::Failed, Some("Data was flushed"));
    }
}

/// The owner of all slots of a job; `None` if they have several owners, or one has none.
fn owner(node: &Node, index: usize) -> Option<PeerIndex> {
    let slots = &node.data.slot_migrations.jobs[index].slots;
    let first = slots.iter().next()?;
    let owner = node.cluster.owner(first)?;
    let is_same = |slot| node.cluster.owner(slot) == Some(owner);
    slots.iter().all(is_same).then_some(owner)
}

/// Ends a job (`finishSlotMigrationJob`). If a master gives up an import, its keys are deleted first, at the
/// end of the turn.
fn finish(node: &mut Node, index: usize, state: JobState, message: Option<&str>) {
    let job = &mut node.data.slot_migrations.jobs[index];
    job.message = message.map(Into::into);
    let is_import = !job.exports;
    let previous = std::mem::replace(&mut job.link, Link::None);
    match previous {
        Link::ToTarget(export) => source::close(&mut node.data, &export),
        Link::ToSource(import) => target::close(&mut node.data, &import),
        Link::Request(connection) => source::disconnect(&mut node.data, connection),
        Link::None => {}
    }
    let is_master = node.cluster.myself().is_master();
    let before = node.data.slot_migrations.jobs[index].state;
    if before == JobState::Requesting {
        // Neither keys nor replicas know of it.
        set_state(&mut node.data, index, state);
        return;
    }
    let was_cleaned = before == JobState::CleaningUp;
    // The end of a migration in an append-only file means that its keys are deleted already.
    let is_clean = was_cleaned || node.data.persistence.is_replaying;
    if is_import && is_master && !is_clean && state != JobState::Succeeded {
        set_state(&mut node.data, index, JobState::CleaningUp);
        return;
    }
    set_state(&mut node.data, index, state);
    if is_import {
        target::finished(&mut node.data, index, is_master);
    } else if state == JobState::Succeeded {
        let store = &mut node.data.store;
        let moved = node.data.slot_migrations.jobs[index].cold_bytes;
        store.cold_bytes = store.cold_bytes.saturating_sub(moved);
    }
}

fn set_state(data: &mut Data, index: usize, state: JobState) {
    let now_s = data.unix_s();
    let migrations = &mut data.slot_migrations;
    let job = &mut migrations.jobs[index];
    migrations.unended += usize::from(job.state.is_ended());
    migrations.unended -= usize::from(state.is_ended());
    (job.state, job.updated_s) = (state, now_s);
    let job = job.described();
    data.note(Fact::MigrationJob { job, state });
}

/// Adds a job to the list.
fn add(data: &mut Data, job: Job) {
    let (described, state) = (job.described(), job.state);
    data.slot_migrations.jobs.push_front(job);
    data.slot_migrations.unended += 1;
    data.note(Fact::MigrationJob {
        job: described,
        state,
    });
}

/// Why a node can take part in no migration; `None` if it can (`validateSlotMigrationCanStartOrReply`).
pub(crate) fn obstacle(node: &Node) -> Option<&'static str> {
    let nodes = node.cluster.nodes();
    if !node.cluster.myself().is_master() {
        Some("Slot migration can only be used on primary nodes.")
    } else if nodes.is_importing_any() {
        Some("Slots are being manually imported")
    } else if nodes.is_migrating_any() {
        Some("Slots are being manually migrated")
    } else {
        None
    }
}

/// Whether this engine has atomic slot migration.
pub(crate) fn is_known(data: &Data) -> bool {
    data.has_quirk(Quirk::MigratesSlotsAtOnce) || data.has_quirk(Quirk::ImportsSlotsAtOnce)
}

/// Handles an event on a connection that this node opened for a migration.
pub(crate) fn from_target(node: &mut Node, connection: TargetId, event: FromTarget) {
    let is_meant = |job: &Job| match &job.link {
        Link::ToTarget(export) => export.connection == connection,
        Link::Request(request) => *request == connection,
        Link::ToSource(_) | Link::None => false,
    };
    let Some(index) = node.data.slot_migrations.jobs.iter().position(is_meant) else {
        return;
    };
    match node.data.slot_migrations.jobs[index].exports {
        true => source::from_target(node, index, connection, event),
        false => tasks::from_source(node, index, connection, event),
    }
}
