//! A host's disk: the state file (`nodes.conf`), the append-only file and the RDB file.
//!
//! We keep what the files mean, not their bytes, and for each file what a loss of power would leave
//! of it.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::BytesMut;
use redrill_node::formats::aof::AofReader;
use redrill_node::formats::rdb::{self, Aux, Rdb, RdbFault, Version};
use redrill_node::formats::resp;
use redrill_node::{
    Action, AppendSync, CommandLine, Config, Fact, FromDisk, Input, LoadedFrom, Node, Now,
    ReplicationId, Rewrite, Save, SavedState, Setting, Snapshot, StateFile, ToDisk,
};

use super::cpu;
use super::event_loop::TurnStatus;
use super::host::{FileEvent, LoopState};
use super::simulation::{ScheduledEvent, Simulation};
use crate::log::recorder::MIN_PAUSE_US;
use crate::log::trace::NodeNumber;
use crate::machine::disk::HostDisk;
use crate::machine::tcp::NEVER;

#[derive(Debug)]
pub(super) struct Disk {
    /// The state file as a process reads it.
    pub(super) state: StateOnDisk,
    /// The state file as a loss of power would leave it.
    pub(super) durable_state: StateOnDisk,
    /// The last write of the state file includes an fsync.
    pub(super) state_sync: bool,
    pub(super) data: DataFiles,
    /// Jobs beside the event loop, each with the time at which it is done.
    jobs: VecDeque<(u64, DiskJob)>,
    /// The event loop waits for an fsync of the append-only file (`appendfsync always`).
    waits_for_append_sync: bool,
    /// Only used for how long an fsync takes.
    pub(super) times: HostDisk,
}

#[derive(Clone, Debug)]
pub(super) enum StateOnDisk {
    /// The node is new.
    Absent,
    Whole(Arc<StateFile>),
    /// The host lost power during a write, and the file cannot be read.
    Torn,
}

impl Disk {
    /// A disk that holds nothing but a state file.
    pub(super) fn new(state: Arc<SavedState>, times: HostDisk) -> Self {
        let state = StateOnDisk::Whole(Arc::new(state.into()));
        Self {
            state: state.clone(),
            durable_state: state,
            state_sync: false,
            data: DataFiles::default(),
            jobs: VecDeque::new(),
            waits_for_append_sync: false,
            times,
        }
    }

    /// Removes all files.
    pub(super) fn erase(&mut self) {
        self.state = StateOnDisk::Absent;
        self.durable_state = StateOnDisk::Absent;
        self.data = DataFiles::default();
        self.jobs.clear();
    }

    /// The host lost power. `in_place` says that the state file is written in place, so that a
    /// write that was not synced leaves a torn file instead of the old one.
    pub(super) fn lose_power(&mut self, in_place: bool) {
        self.state = match in_place && !self.is_state_durable() {
            true => StateOnDisk::Torn,
            false => self.durable_state.clone(),
        };
        self.data.lose_power();
    }

    fn end_job(&mut self, job: Job) -> FromDisk {
        match self.times.is_full() {
            true => self.data.fail_job(&job),
            false => self.data.finish_job(job),
        }
    }

    fn is_state_durable(&self) -> bool {
        match (&self.state, &self.durable_state) {
            (StateOnDisk::Whole(state), StateOnDisk::Whole(durable)) => Arc::ptr_eq(state, durable),
            (StateOnDisk::Torn, StateOnDisk::Torn) | (StateOnDisk::Absent, StateOnDisk::Absent) => {
                true
            }
            (StateOnDisk::Whole(_) | StateOnDisk::Torn | StateOnDisk::Absent, _) => false,
        }
    }
}

/// The files that keep the keyspace.
#[derive(Debug, Default)]
pub(super) struct DataFiles {
    /// The base file of the append-only file; `None` if there is no append-only file.
    base: Option<Snapshot>,
    /// The base file is an RDB file, not commands. Only then does it have a version that an engine can refuse.
    has_rdb_base: bool,
    /// The commands in the incremental files.
    log: Vec<CommandLine>,
    /// Commands that could not be written because the disk was full. They are written first as soon
    /// as there is space.
    unwritten: Vec<CommandLine>,
    /// The last write failed.
    has_failed: bool,
    /// How many commands of the log would survive a loss of power.
    durable: usize,
    /// During a rewrite: index in the log at which the new incremental file begins.
    new_increment: Option<usize>,
    /// The log is in a temporary file that is only used after the first rewrite has finished. This
    /// is the case after `CONFIG SET appendonly yes`.
    is_temporary: bool,
    /// Until when a background fsync blocks writes to the append-only file.
    busy_until_us: u64,
    /// The RDB file.
    snapshot: Option<(Snapshot, Option<(ReplicationId, u64)>)>,
}

/// Work that the disk does while the event loop continues.
#[derive(Debug)]
struct DiskJob {
    /// Number of the process start that requested it. A later process gets no result.
    start: u32,
    job: Job,
}

#[derive(Debug)]
enum Job {
    /// An fsync of the append-only file, which then has this many commands.
    Sync(usize),
    Rewrite(Box<Rewrite>),
    Save(Box<Save>),
}

impl DataFiles {
    /// The process ended, and an unfinished rewrite with it.
    pub(super) fn process_ended(&mut self) {
        self.new_increment = None;
        self.unwritten.clear();
        self.busy_until_us = 0;
        if std::mem::take(&mut self.is_temporary) {
            self.log.clear();
            self.durable = 0;
        }
    }

    fn lose_power(&mut self) {
        self.process_ended();
        self.log.truncate(self.durable);
    }

    /// Why an engine cannot load these files.
    pub(super) fn refusal(&self, config: &Config) -> Option<RdbFault> {
        let snapshot = match config.appendonly {
            true => self.base.as_ref().filter(|_| self.has_rdb_base),
            false => self.snapshot.as_ref().map(|(snapshot, _)| snapshot),
        };
        snapshot?.version.refusal(config.engine)
    }

    /// Loads the keyspace into a node that is about to start, as `redrill_server` does.
    pub(super) fn load(&mut self, node: &mut Node, now: Now) {
        if !node.config().appendonly {
            if let Some((snapshot, replication)) = &self.snapshot {
                node.load_rdb(now, &as_rdb(snapshot, *replication));
            }
            node.loaded(now, LoadedFrom::Rdb);
            return;
        }
        self.load_append_only(node, now);
    }

    fn load_append_only(&mut self, node: &mut Node, now: Now) {
        if self.base.is_none() {
            let preamble = node.config().setting("aof-use-rdb-preamble");
            self.has_rdb_base = preamble == Some(Setting::Flag(true));
        }
        let base = self.base.get_or_insert_with(|| first_base(node.config()));
        node.load_base(now, &as_rdb(base, None));
        let mut bytes = BytesMut::new();
        for command in &self.log {
            resp::encode_command(command, &mut bytes);
        }
        let mut reader = AofReader::new(&bytes, 0);
        let mut commands = 0;
        // The reader stops before an incomplete transaction; that and what follows is dropped.
        while let Ok(Some(command)) = reader.next_command() {
            if node.replay(now, &command).is_err() {
                break;
            }
            commands += 1;
        }
        if commands < self.log.len() {
            self.truncate_log(reader.valid_up_to());
        }
        self.durable = self.durable.min(self.log.len());
        let base_bytes = base_bytes(self.base.as_ref());
        let size_bytes = base_bytes + bytes.len() as u64;
        node.loaded(
            now,
            LoadedFrom::AppendOnly {
                size_bytes,
                base_bytes,
            },
        );
    }

    /// Keeps only the commands that are complete within the first `valid_bytes`.
    fn truncate_log(&mut self, valid_bytes: usize) {
        let mut end = 0;
        let valid = self.log.iter().take_while(|command| {
            end += resp::command_len(command);
            end <= valid_bytes
        });
        let count = valid.count();
        self.log.truncate(count);
    }

    /// A job ends without space on the disk.
    fn fail_job(&mut self, job: &Job) -> FromDisk {
        match job {
            // What was written before can still be synced.
            Job::Sync(count) => self.finish_job(Job::Sync(*count)),
            Job::Rewrite(_) => {
                self.new_increment = None;
                FromDisk::Rewritten(Err(NO_SPACE.into()))
            }
            Job::Save(_) => FromDisk::Saved(Err(NO_SPACE.into())),
        }
    }

    fn finish_job(&mut self, job: Job) -> FromDisk {
        match job {
            Job::Sync(count) => {
                self.busy_until_us = 0;
                self.durable = self.durable.max(count.min(self.log.len()));
                FromDisk::AppendSynced(Ok(()))
            }
            Job::Rewrite(rewrite) => {
                let from = self.new_increment.take().unwrap_or(0);
                self.log.drain(..from);
                self.durable = self.durable.saturating_sub(from);
                self.is_temporary = false;
                let bytes = base_bytes(Some(&rewrite.snapshot));
                self.base = Some(rewrite.snapshot);
                self.has_rdb_base = rewrite.as_rdb;
                FromDisk::Rewritten(Ok(bytes))
            }
            Job::Save(save) => {
                self.snapshot = Some((save.snapshot, save.replication));
                FromDisk::Saved(Ok(()))
            }
        }
    }
}

/// `ENOSPC`
const NO_SPACE: &str = "No space left on device";

/// The empty base with which a server begins its append-only file.
fn first_base(config: &Config) -> Snapshot {
    Snapshot {
        version: Version::of(config.engine),
        ..Snapshot::default()
    }
}

fn as_rdb(snapshot: &Snapshot, replication: Option<(ReplicationId, u64)>) -> Rdb {
    Rdb {
        snapshot: snapshot.clone(),
        aux: Aux {
            replication,
            ..Aux::default()
        },
        len: 0,
    }
}

fn base_bytes(base: Option<&Snapshot>) -> u64 {
    let mut bytes = BytesMut::new();
    if let Some(base) = base {
        rdb::encode(base, &mut bytes);
    }
    bytes.len() as u64
}

/// The state file.
impl Simulation {
    /// Writes the state file. With `sync` the event loop waits for the fsync.
    pub(super) fn persist(
        &mut self,
        node: NodeNumber,
        state: Arc<StateFile>,
        sync: bool,
    ) -> TurnStatus {
        let now_us = self.now_us;
        let disk = &mut self.disks[usize::from(node)];
        if disk.times.is_full() {
            return self.exit(
                node,
                format!("can't update the cluster config file: {NO_SPACE}"),
            );
        }
        disk.state = StateOnDisk::Whole(state);
        disk.state_sync = sync;
        let sync_us = match sync {
            true => disk.times.sync_time_us(now_us),
            false => 0,
        };
        let process = self.hosts[usize::from(node)].node.as_ref();
        let known_nodes = process.map_or(0, |process| process.view().peers().count());
        let took_us = sync_us + cpu::state_file_us(known_nodes);
        if took_us == 0 {
            self.on_state_saved(node);
            return TurnStatus::Running;
        }
        let until_us = now_us + took_us;
        self.block_on_disk(node, until_us, LoopState::Syncing { until_us })
    }

    /// Lets a process end itself after the present event, because it cannot write a file that it needs.
    pub(super) fn exit(&mut self, node: NodeNumber, error: String) -> TurnStatus {
        let now_us = self.now_us;
        let error = error.into();
        let fact = Fact::Fatal { error };
        self.recorder.borrow_mut().fact(now_us, node, fact);
        let host = &mut self.hosts[usize::from(node)];
        host.loop_state = LoopState::Syncing { until_us: NEVER };
        host.exits = true;
        self.queue.push(now_us, ScheduledEvent::Exit(node));
        TurnStatus::Blocked
    }

    pub(super) fn on_exit(&mut self, node: NodeNumber) {
        if self.hosts[usize::from(node)].exits {
            self.recorder.borrow_mut().exited(self.now_us, node, None);
            self.kill(node);
        }
    }

    fn block_on_disk(&mut self, node: NodeNumber, until_us: u64, state: LoopState) -> TurnStatus {
        let now_us = self.now_us;
        let host = &mut self.hosts[usize::from(node)];
        host.loop_state = state;
        host.last_turn.has_waited = true;
        self.recorder
            .borrow_mut()
            .waits_for_disk(now_us, node, until_us - now_us);
        self.queue.push(until_us, ScheduledEvent::Resume(node));
        TurnStatus::Blocked
    }

    pub(super) fn on_state_saved(&mut self, node: NodeNumber) {
        let disk = &mut self.disks[usize::from(node)];
        let StateOnDisk::Whole(state) = &disk.state else {
            return;
        };
        let (current_epoch, last_vote_epoch) = (state.current_epoch, state.last_vote_epoch);
        let synced = disk.state_sync;
        if synced {
            disk.durable_state.clone_from(&disk.state);
        }
        let mut recorder = self.recorder.borrow_mut();
        recorder.state_saving(node, current_epoch, last_vote_epoch);
        recorder.state_saved(self.now_us, node, synced);
    }
}

/// The append-only file and the RDB file.
impl Simulation {
    pub(super) fn run_disk_action(&mut self, node: NodeNumber, action: ToDisk) -> TurnStatus {
        match action {
            ToDisk::Append { commands, sync } => return self.append(node, commands, sync),
            ToDisk::Rewrite(rewrite) => self.start_rewrite(node, rewrite),
            ToDisk::Save(save) if !save.beside => return self.save_in_event_loop(node, save),
            ToDisk::Save(save) | ToDisk::Keep(save) => {
                self.cancel_save(node);
                self.start_disk_job(node, Job::Save(save));
            }
            ToDisk::StopAppending => {
                let files = &mut self.disks[usize::from(node)].data;
                files.durable = files.log.len();
                files.process_ended();
            }
            ToDisk::Reload { commands } => self.reload(node, commands),
        }
        TurnStatus::Running
    }

    /// A new snapshot cancels an older one that is still being written.
    fn cancel_save(&mut self, node: NodeNumber) {
        let jobs = &mut self.disks[usize::from(node)].jobs;
        jobs.retain(|(_, job)| !matches!(job.job, Job::Save(_)));
    }

    /// `SAVE`, `FLUSHALL` and a shutdown block the event loop until their snapshot is on disk. So no write comes between the
    /// final snapshot and the end of the process.
    fn save_in_event_loop(&mut self, node: NodeNumber, save: Box<Save>) -> TurnStatus {
        self.cancel_save(node);
        let host = &mut self.hosts[usize::from(node)];
        (host.held_actions)
            .retain(|it| !matches!(it, Action::ToDisk(ToDisk::Save(_) | ToDisk::Keep(_))));
        host.save = Some(save);
        // With much data, the process sleeps first. The fsync then begins when its turn continues.
        if host.loop_state == LoopState::Polling {
            self.wait_for_save(node);
        }
        TurnStatus::Blocked
    }

    pub(super) fn is_saving(&self, node: NodeNumber) -> bool {
        self.hosts[usize::from(node)].save.is_some()
    }

    pub(super) fn wait_for_save(&mut self, node: NodeNumber) {
        let times = &self.disks[usize::from(node)].times;
        let until_us = self.now_us + times.sync_time_us(self.now_us);
        // A short fsync belongs to the pause in which the process wrote the snapshot. A long one is a pause of its own.
        if until_us - self.now_us >= MIN_PAUSE_US {
            self.recorder.borrow_mut().continues(self.now_us, node);
        }
        self.block_on_disk(node, until_us, LoopState::Saving { until_us });
    }

    /// The node gets the result before any other input.
    pub(super) fn on_saved(&mut self, node: NodeNumber) {
        if let Some(save) = self.hosts[usize::from(node)].save.take() {
            let result = self.disks[usize::from(node)].end_job(Job::Save(save));
            self.handle_input(node, Input::Disk(result));
        }
    }

    /// Loads the append-only file into the running node (`DEBUG LOADAOF`).
    fn reload(&mut self, node: NodeNumber, commands: Vec<CommandLine>) {
        let now = self.clock(node);
        let disk = &mut self.disks[usize::from(node)];
        disk.data.unwritten.extend(commands);
        if !disk.times.is_full() {
            disk.data.log.append(&mut disk.data.unwritten);
        }
        if let Some(process) = &mut self.hosts[usize::from(node)].node {
            disk.data.load_append_only(process, now);
        }
    }

    fn append(
        &mut self,
        node: NodeNumber,
        commands: Vec<CommandLine>,
        sync: AppendSync,
    ) -> TurnStatus {
        let now_us = self.now_us;
        let disk = &mut self.disks[usize::from(node)];
        disk.data.unwritten.extend(commands);
        let writes = !disk.data.unwritten.is_empty();
        if writes && disk.times.is_full() {
            if sync == AppendSync::Wait {
                return self.exit(
                    node,
                    format!("can't write the append-only file: {NO_SPACE}"),
                );
            }
            disk.data.has_failed = true;
            // The node hears of it in the same turn. It tries again in every later one.
            let failed = FromDisk::AppendFailed(NO_SPACE.into());
            return self.handle_input(node, Input::Disk(failed));
        }
        let unwritten = std::mem::take(&mut disk.data.unwritten);
        disk.data.log.extend(unwritten);
        if std::mem::take(&mut disk.data.has_failed) {
            self.handle_input(node, Input::Disk(FromDisk::AppendRecovered));
        }
        let disk = &mut self.disks[usize::from(node)];
        let mut until_us = now_us;
        if writes {
            // Linux blocks a write to a file while it syncs that file.
            until_us = until_us.max(disk.data.busy_until_us);
        }
        match sync {
            AppendSync::No => {}
            AppendSync::Beside => {
                let count = disk.data.log.len();
                self.start_disk_job(node, Job::Sync(count));
            }
            AppendSync::Wait => {
                until_us += disk.times.sync_time_us(until_us);
                disk.waits_for_append_sync = true;
            }
        }
        if until_us > now_us {
            return self.block_on_disk(node, until_us, LoopState::Appending { until_us });
        }
        self.on_appended(node);
        TurnStatus::Running
    }

    /// The event loop continues after a write to the append-only file.
    pub(super) fn on_appended(&mut self, node: NodeNumber) {
        let disk = &mut self.disks[usize::from(node)];
        if std::mem::take(&mut disk.waits_for_append_sync) {
            disk.data.durable = disk.data.log.len();
        }
    }

    fn start_rewrite(&mut self, node: NodeNumber, rewrite: Box<Rewrite>) {
        let files = &mut self.disks[usize::from(node)].data;
        if rewrite.first {
            files.log.clear();
            files.durable = 0;
            files.is_temporary = true;
        }
        files.new_increment = Some(files.log.len());
        self.deliver_disk_result(node, FromDisk::RewriteBegan(Ok(())));
        self.start_disk_job(node, Job::Rewrite(rewrite));
    }

    fn start_disk_job(&mut self, node: NodeNumber, job: Job) {
        let disk = &mut self.disks[usize::from(node)];
        let done_us = self.now_us + disk.times.sync_time_us(self.now_us);
        if let Job::Sync(_) = job {
            disk.data.busy_until_us = done_us;
        }
        let start = self.hosts[usize::from(node)].starts;
        disk.jobs.push_back((done_us, DiskJob { start, job }));
        self.queue.push(done_us, ScheduledEvent::Disk(node));
    }

    /// Finishes every job whose time has come.
    pub(super) fn on_disk_event(&mut self, node: NodeNumber) {
        let now_us = self.now_us;
        let host = &self.hosts[usize::from(node)];
        let (start, is_running) = (host.starts, host.node.is_some());
        loop {
            let disk = &mut self.disks[usize::from(node)];
            let due = disk.jobs.iter().position(|(done_us, _)| *done_us <= now_us);
            let Some((_, job)) = due.and_then(|index| disk.jobs.remove(index)) else {
                return;
            };
            if job.start == start && is_running {
                let result = disk.end_job(job.job);
                self.deliver_disk_result(node, result);
            }
        }
    }

    fn deliver_disk_result(&mut self, node: NodeNumber, result: FromDisk) {
        self.hosts[usize::from(node)].disk_results.push_back(result);
        self.notify_process(node, FileEvent::Disk);
    }
}
