//! Snapshots on disk: saves (RDB) and rewrites of the append-only file. They are triggered by
//! commands, `save` points, the growth of the append-only file, or a shutdown.

use redrill_cluster::{ClientId, Fact, LogLevel, Mono};

use super::{AofState, flag, flush, log, number};
use crate::config::SavePoint;
use crate::contract::action::Action;
use crate::contract::disk::{FromDisk, Rewrite, Save, ToDisk};
use crate::contract::input::Snapshot;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, PausePurpose};
use crate::data::cold;
use crate::data::commands::Ending;
use crate::formats::rdb::Version;

/// Delay after a failed save before the next one, s (`CONFIG_BGSAVE_RETRY_DELAY`).
const RETRY_DELAY_S: i64 = 5;

/// After this many failures in a row, rewrites are delayed (`AOF_REWRITE_LIMITE_THRESHOLD`).
const REWRITE_FAILURES: u64 = 3;

/// The longest delay of a rewrite after failures, min.
const REWRITE_DELAY_MAX_MIN: i64 = 60;

/// The background jobs. Only one runs at a time (`child_type`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Job {
    /// A snapshot to `dbfilename`.
    Save,
    /// A new base of the append-only file.
    Rewrite,
}

/// The state of saves and rewrites: running, scheduled and finished.
#[derive(Debug)]
pub(super) struct Jobs {
    /// The running job, and when it began, Unix s.
    current: Option<(Job, i64)>,
    /// Number of changes that the running save contains.
    covered_changes: u64,
    /// A save in the background that is not complete yet, and when it will be. Until then, the old file
    /// remains.
    incomplete_save: Option<(Mono, Box<Save>)>,
    /// Before this time, the running rewrite cannot end.
    rewrite_ends_at: Mono,
    /// The result of a rewrite that ended earlier than that.
    early_rewrite: Option<Result<u64, Box<str>>>,
    save_scheduled: bool,
    rewrite_scheduled: bool,
    /// The client that waits for `SAVE`, or for a rewrite to begin.
    waiting: Option<ClientId>,
    /// A shutdown that waits for the final save.
    ending: Option<Shutdown>,
    /// Unix s
    last_save_s: i64,
    last_try_s: i64,
    save_failed: bool,
    save_took_s: i64,
    saves: u64,
    rewrite_failed: bool,
    rewrite_took_s: i64,
    rewrites: u64,
    failures_in_a_row: u64,
    delay_min: i64,
    /// No automatic rewrite begins before this time, Unix s; 0 if there is no such limit.
    no_rewrite_before_s: i64,
}

/// The options of a shutdown (`SHUTDOWN_*`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Shutdown {
    /// `SAVE` or `NOSAVE`; with `None`, the server saves if it has `save` points.
    pub(crate) save: Option<bool>,
    /// Exits even if the save fails.
    pub(crate) force: bool,
    /// Lets a replica take over before the process ends.
    pub(crate) failover: bool,
    /// The client that asked for the shutdown, if any.
    pub(crate) client: Option<ClientId>,
}

impl Jobs {
    pub(super) const fn new(now_s: i64) -> Self {
        Self {
            current: None,
            covered_changes: 0,
            incomplete_save: None,
            rewrite_ends_at: Mono(0),
            early_rewrite: None,
            save_scheduled: false,
            rewrite_scheduled: false,
            waiting: None,
            ending: None,
            last_save_s: now_s,
            last_try_s: 0,
            save_failed: false,
            save_took_s: -1,
            saves: 0,
            rewrite_failed: false,
            rewrite_took_s: -1,
            rewrites: 0,
            failures_in_a_row: 0,
            delay_min: 0,
            no_rewrite_before_s: 0,
        }
    }

    pub(super) const fn is_busy(&self) -> bool {
        self.current.is_some()
    }

    pub(super) fn is_rewriting(&self) -> bool {
        self.job() == Some(Job::Rewrite)
    }

    fn job(&self) -> Option<Job> {
        self.current.map(|(job, _)| job)
    }

    pub(super) const fn save_failed(&self) -> bool {
        self.save_failed
    }

    pub(super) const fn rewrite_is_scheduled(&self) -> bool {
        self.rewrite_scheduled
    }

    /// How long a job has been running, s; -1 if it is not running.
    fn takes_s(&self, job: Job, now_s: i64) -> i64 {
        let current = self.current.filter(|&(current, _)| current == job);
        current.map_or(-1, |(_, since_s)| now_s - since_s)
    }

    pub(super) fn info_save(&self, now_s: i64) -> [(&'static str, String); 7] {
        let status = if self.save_failed { "err" } else { "ok" };
        let running = u8::from(self.job() == Some(Job::Save));
        [
            ("rdb_bgsave_in_progress", running.to_string()),
            ("rdb_last_save_time", self.last_save_s.to_string()),
            ("rdb_last_bgsave_status", status.to_owned()),
            ("rdb_last_bgsave_time_sec", self.save_took_s.to_string()),
            (
                "rdb_current_bgsave_time_sec",
                self.takes_s(Job::Save, now_s).to_string(),
            ),
            ("rdb_saves", self.saves.to_string()),
            ("rdb_last_cow_size", "0".to_owned()),
        ]
    }

    pub(super) fn info_rewrite(&self, now_s: i64) -> [(&'static str, String); 7] {
        let status = if self.rewrite_failed { "err" } else { "ok" };
        [
            (
                "aof_rewrite_in_progress",
                u8::from(self.is_rewriting()).to_string(),
            ),
            (
                "aof_rewrite_scheduled",
                u8::from(self.rewrite_scheduled).to_string(),
            ),
            ("aof_last_rewrite_time_sec", self.rewrite_took_s.to_string()),
            (
                "aof_current_rewrite_time_sec",
                self.takes_s(Job::Rewrite, now_s).to_string(),
            ),
            ("aof_last_bgrewrite_status", status.to_owned()),
            ("aof_rewrites", self.rewrites.to_string()),
            (
                "aof_rewrites_consecutive_failures",
                self.failures_in_a_row.to_string(),
            ),
        ]
    }

    /// Whether the last save failed too recently to try again.
    const fn save_must_wait(&self, now_s: i64) -> bool {
        self.save_failed && now_s - self.last_try_s <= RETRY_DELAY_S
    }
}

/// The part of `serverCron` that concerns persistence.
pub(crate) fn cron(data: &mut Data) {
    finish_slow_jobs(data);
    let points_at = data.config.save.is_empty();
    let jobs = &data.persistence.jobs;
    if points_at && data.persistence.aof.state == AofState::Off && !jobs.rewrite_scheduled {
        if jobs.save_scheduled && jobs.current.is_none() {
            save_beside(data);
        }
        return;
    }
    if data.persistence.jobs.current.is_none()
        && data.persistence.jobs.rewrite_scheduled
        && !rewrites_are_held_back(data)
    {
        rewrite(data);
    }
    if data.persistence.jobs.current.is_none() {
        save_at_a_point(data);
    }
    if data.persistence.jobs.current.is_none() {
        rewrite_what_grew(data);
    }
    let jobs = &data.persistence.jobs;
    if jobs.current.is_none() && jobs.save_scheduled && !jobs.save_must_wait(data.unix_s()) {
        save_beside(data);
    }
}

/// Ends the jobs that took as long as their data needs.
fn finish_slow_jobs(data: &mut Data) {
    let now = data.now.mono;
    let jobs = &mut data.persistence.jobs;
    if jobs.job() != Some(Job::Save) {
        jobs.incomplete_save = None;
    }
    if let Some((_, save)) = jobs.incomplete_save.take_if(|(at, _)| *at <= now) {
        data.immediate(Action::ToDisk(ToDisk::Save(save)));
    }
    let jobs = &mut data.persistence.jobs;
    if jobs.rewrite_ends_at <= now
        && let Some(result) = jobs.early_rewrite.take()
    {
        rewritten(data, result);
    }
}

fn save_at_a_point(data: &mut Data) {
    let (now_s, changes) = (data.unix_s(), data.persistence.changes);
    let jobs = &data.persistence.jobs;
    let since_s = u64::try_from(now_s - jobs.last_save_s).unwrap_or(0);
    let reached = |point: &&SavePoint| changes >= point.changes && since_s > point.after_s;
    if jobs.save_must_wait(now_s) {
        return;
    }
    if let Some(&point) = data.config.save.iter().find(reached) {
        let SavePoint { after_s, changes } = point;
        let line = format!("{changes} changes in {after_s} seconds. Saving...");
        log(data, LogLevel::Notice, line);
        save_beside(data);
    }
}

fn rewrite_what_grew(data: &mut Data) {
    let aof = &data.persistence.aof;
    if aof.state != AofState::On {
        return;
    }
    let (size, base) = (aof.size_bytes, aof.base_size_bytes.max(1));
    let percent = number(&data.config, "auto-aof-rewrite-percentage");
    if percent == 0 || size <= number(&data.config, "auto-aof-rewrite-min-size") {
        return;
    }
    let growth = (size * 100 / base).saturating_sub(100);
    if growth >= percent && !rewrites_are_held_back(data) {
        let line = format!("Starting automatic rewriting of AOF on {growth}% growth");
        log(data, LogLevel::Notice, line);
        rewrite(data);
    }
}

/// Whether rewrites are delayed after repeated failures: by one minute at first, then by two, then
/// by four (`aofRewriteLimited`).
fn rewrites_are_held_back(data: &mut Data) -> bool {
    let now_s = data.unix_s();
    let jobs = &mut data.persistence.jobs;
    if jobs.failures_in_a_row < REWRITE_FAILURES {
        (jobs.delay_min, jobs.no_rewrite_before_s) = (0, 0);
        return false;
    }
    if jobs.no_rewrite_before_s != 0 {
        let held_back = now_s < jobs.no_rewrite_before_s;
        if !held_back {
            jobs.no_rewrite_before_s = 0;
        }
        return held_back;
    }
    jobs.delay_min = (jobs.delay_min * 2).clamp(1, REWRITE_DELAY_MAX_MIN);
    jobs.no_rewrite_before_s = now_s + jobs.delay_min * 60;
    let line = format!(
        "Background AOF rewrite has repeatedly failed and triggered the limit, will retry in {} \
         minutes",
        jobs.delay_min
    );
    log(data, LogLevel::Warning, line);
    true
}

/// `SAVE`. It is answered after the file is written.
pub(crate) fn save_command(data: &mut Data, client: Option<ClientId>) -> Option<Reply> {
    if data.persistence.jobs.job() == Some(Job::Save) {
        return Some(Reply::error("ERR Background save already in progress"));
    }
    data.persistence.jobs.waiting = client;
    save(data, false);
    None
}

/// `BGSAVE`, or with `schedule` `BGSAVE SCHEDULE`.
pub(crate) fn save_beside_command(data: &mut Data, schedule: bool) -> Reply {
    match data.persistence.jobs.job() {
        Some(Job::Save) => Reply::error("ERR Background save already in progress"),
        Some(Job::Rewrite) if schedule => {
            data.persistence.jobs.save_scheduled = true;
            Reply::Simple("Background saving scheduled".into())
        }
        Some(Job::Rewrite) => Reply::error(
            "ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE \
             SCHEDULE in order to schedule a BGSAVE whenever possible.",
        ),
        None => {
            save_beside(data);
            Reply::Simple("Background saving started".into())
        }
    }
}

/// `BGREWRITEAOF`. It is answered when the rewrite has begun.
pub(crate) fn rewrite_command(data: &mut Data, client: Option<ClientId>) -> Option<Reply> {
    match data.persistence.jobs.job() {
        Some(Job::Rewrite) => Some(Reply::error(
            "ERR Background append only file rewriting already in progress",
        )),
        Some(Job::Save) => {
            data.persistence.jobs.rewrite_scheduled = true;
            data.persistence.jobs.failures_in_a_row = 0;
            let said = "Background append only file rewriting scheduled";
            Some(Reply::Simple(said.into()))
        }
        None => {
            data.persistence.jobs.waiting = client;
            rewrite(data);
            None
        }
    }
}

/// The time of the last save for `LASTSAVE`, Unix s.
pub(crate) const fn last_save_s(data: &Data) -> i64 {
    data.persistence.jobs.last_save_s
}

/// A client disconnected, so it gets no answer.
pub(crate) fn client_gone(data: &mut Data, client: ClientId) {
    let waiting = &mut data.persistence.jobs.waiting;
    *waiting = waiting.filter(|&waiting| waiting != client);
}

/// Begins a save in the background (`rdbSaveBackground`).
pub(crate) fn save_beside(data: &mut Data) {
    data.persistence.jobs.save_scheduled = false;
    save(data, true);
}

/// `FLUSHALL` deleted all keys. With save points, it also replaces the snapshot, so that the keys do
/// not return after a crash (`flushAllDataAndResetRDB`).
pub(crate) fn flushed(data: &mut Data) {
    if data.persistence.is_replaying {
        return;
    }
    if data.persistence.jobs.job() == Some(Job::Save) {
        data.persistence.jobs.current = None;
    }
    if !data.config.save.is_empty() {
        save(data, false);
        // The flush itself counts as a change only after this call.
        data.persistence.jobs.covered_changes += 1;
    }
}

fn save(data: &mut Data, beside: bool) {
    let takes_us = cold::save_time_us(data);
    if beside {
        cold::fork(data);
    } else {
        cold::save_in_event_loop(data);
    }
    let (now_s, complete_at) = (data.unix_s(), data.now.mono.plus_us(takes_us));
    let jobs = &mut data.persistence.jobs;
    jobs.saves += 1;
    jobs.covered_changes = data.persistence.changes;
    if beside {
        jobs.last_try_s = now_s;
        jobs.current = Some((Job::Save, now_s));
    }
    let save = Save {
        snapshot: snapshot(data),
        replication: data.replication.saved_position(),
        used_memory_bytes: data.store.used_bytes() as u64,
        beside,
    };
    let save = Box::new(save);
    if beside && takes_us > 0 {
        data.persistence.jobs.incomplete_save = Some((complete_at, save));
    } else {
        data.immediate(Action::ToDisk(ToDisk::Save(save)));
    }
}

/// Puts the present keyspace into the files, in no time.
pub(super) fn save_at_once(data: &mut Data) {
    if data.persistence.aof.state != AofState::Off {
        begin_rewrite(data, 0);
    }
    if !data.config.save.is_empty() {
        write_snapshot(data);
    }
}

/// A replica has loaded the file with the snapshot of its master. That file stays as its own, also without save points, and
/// ends a save that still runs (`readSyncBulkPayload`).
pub(crate) fn keep_received_snapshot(data: &mut Data) {
    let has_persistence =
        !data.config.save.is_empty() || data.persistence.aof.state != AofState::Off;
    if has_persistence || !super::flag(&data.config, "rdb-del-sync-files") {
        data.persistence.jobs.incomplete_save = None;
        write_snapshot(data);
    }
}

fn write_snapshot(data: &mut Data) {
    let save = Save {
        snapshot: snapshot(data),
        replication: data.replication.saved_position(),
        used_memory_bytes: data.store.used_bytes() as u64,
        beside: false,
    };
    data.immediate(Action::ToDisk(ToDisk::Keep(Box::new(save))));
}

/// Begins a rewrite (`rewriteAppendOnlyFileBackground`).
fn rewrite(data: &mut Data) {
    cold::fork(data);
    let takes_us = cold::save_time_us(data);
    begin_rewrite(data, takes_us);
}

fn begin_rewrite(data: &mut Data, takes_us: u64) {
    let now_s = data.unix_s();
    data.persistence.aof.needs_select = true;
    if data.persistence.aof.state != AofState::Off
        && let Some(append) = flush(data, true)
    {
        data.immediate(append);
    }
    let persistence = &mut data.persistence;
    persistence.jobs.rewrites += 1;
    persistence.jobs.rewrite_scheduled = false;
    persistence.jobs.current = Some((Job::Rewrite, now_s));
    let rewrite = Rewrite {
        snapshot: snapshot(data),
        used_memory_bytes: data.store.used_bytes() as u64,
        as_rdb: flag(&data.config, "aof-use-rdb-preamble"),
        first: data.persistence.aof.state == AofState::WaitsForRewrite,
    };
    data.persistence.aof.increment_bytes = 0;
    data.persistence.jobs.rewrite_ends_at = data.now.mono.plus_us(takes_us);
    data.immediate(Action::ToDisk(ToDisk::Rewrite(Box::new(rewrite))));
}

/// `CONFIG SET appendonly` (`startAppendOnly`, `stopAppendOnly`). Called after the configuration
/// has changed.
pub(crate) fn set_appendonly(data: &mut Data, on: bool) {
    let now_s = data.unix_s();
    match (data.persistence.aof.state, on) {
        (AofState::Off, true) => {
            let aof = &mut data.persistence.aof;
            aof.state = AofState::WaitsForRewrite;
            aof.last_sync_s = now_s;
            (aof.write_error, aof.sync_error) = (None, None);
            if data.persistence.jobs.is_busy() {
                data.persistence.jobs.rewrite_scheduled = true;
                log(data, LogLevel::Warning, AOF_SCHEDULED);
            } else {
                rewrite(data);
            }
        }
        (AofState::WaitsForRewrite | AofState::On, false) => stop(data),
        (AofState::Off, false) | (AofState::WaitsForRewrite | AofState::On, true) => {}
    }
}

const AOF_SCHEDULED: &str = "AOF was enabled but there is already another background operation. An \
                             AOF background was scheduled to start when possible.";

fn stop(data: &mut Data) {
    if let Some(append) = flush(data, true) {
        data.immediate(append);
    }
    data.immediate(Action::ToDisk(ToDisk::StopAppending));
    let persistence = &mut data.persistence;
    persistence.aof = super::AppendOnly {
        needs_select: true,
        ..super::AppendOnly::default()
    };
    persistence.jobs.rewrite_scheduled = false;
    if persistence.jobs.is_rewriting() {
        persistence.jobs.current = None;
    }
}

/// A snapshot from the master replaced the keyspace, so the append-only file is obsolete and starts
/// again (`restartAOFAfterSYNC`).
pub(crate) fn sync_began(data: &mut Data) {
    if data.persistence.aof.state != AofState::Off {
        data.persistence.aof.buffer.clear();
        data.persistence.aof.buffered_bytes = 0;
        stop(data);
        set_appendonly(data, true);
    }
}

/// Handles a result from the disk.
pub(crate) fn answered(data: &mut Data, event: FromDisk) {
    let aof = &mut data.persistence.aof;
    match event {
        FromDisk::AppendFailed(reason) => {
            aof.sync_under_way = false;
            aof.unsynced = true;
            aof.write_error = Some(reason);
        }
        FromDisk::AppendRecovered => {
            aof.write_error = None;
            let line = "AOF write error looks solved, Redis can write again.";
            log(data, LogLevel::Warning, line);
        }
        FromDisk::AppendSynced(result) => {
            aof.sync_under_way = false;
            aof.sync_error = result.err();
        }
        FromDisk::RewriteBegan(result) => rewrite_began(data, result),
        FromDisk::Rewritten(result) => rewritten(data, result),
        FromDisk::Saved(result) => saved(data, &result),
    }
    note_refusal(data);
}

/// Notes whether the node refuses writes because of its disk, if that has changed.
fn note_refusal(data: &mut Data) {
    let refusal = data.persistence.refusal(&data.config);
    if data.persistence.refuses_writes != refusal.is_some() {
        data.persistence.refuses_writes = refusal.is_some();
        data.note(match refusal {
            Some(error) => Fact::DiskFailed {
                error: error.into(),
            },
            None => Fact::DiskRecovered,
        });
    }
}

fn rewrite_began(data: &mut Data, result: Result<(), Box<str>>) {
    let waiting = data.persistence.jobs.waiting.take();
    let answer = match result {
        Ok(()) => Reply::Simple("Background append only file rewriting started".into()),
        Err(_) => {
            let jobs = &mut data.persistence.jobs;
            jobs.current = None;
            jobs.rewrite_failed = true;
            if data.persistence.aof.state == AofState::WaitsForRewrite {
                data.persistence.aof.state = AofState::Off;
                log(data, LogLevel::Warning, CANNOT_ENABLE);
            }
            Reply::error(
                "ERR Can't execute an AOF background rewriting. Please check the server logs for \
                 more information.",
            )
        }
    };
    if let Some(client) = waiting {
        clients::reply(data, client, answer);
    }
}

const CANNOT_ENABLE: &str = "Redis needs to enable the AOF but can't trigger a background AOF \
                             rewrite operation. Check the above logs for more info about the error.";

/// `backgroundRewriteDoneHandler`
fn rewritten(data: &mut Data, result: Result<u64, Box<str>>) {
    let (now, now_s) = (data.now.mono, data.unix_s());
    let persistence = &mut data.persistence;
    if !persistence.jobs.is_rewriting() {
        return;
    }
    if now < persistence.jobs.rewrite_ends_at {
        persistence.jobs.early_rewrite = Some(result);
        return;
    }
    persistence.jobs.rewrite_took_s = persistence.jobs.takes_s(Job::Rewrite, now_s);
    persistence.jobs.current = None;
    persistence.jobs.rewrite_failed = result.is_err();
    match result {
        Ok(base_bytes) => {
            persistence.jobs.failures_in_a_row = 0;
            let aof = &mut persistence.aof;
            if aof.state != AofState::Off {
                aof.state = AofState::On;
                aof.size_bytes = base_bytes + aof.increment_bytes;
                aof.base_size_bytes = aof.size_bytes;
            }
        }
        Err(_) => persistence.jobs.failures_in_a_row += 1,
    }
    // The first base is tried again until it succeeds.
    if data.persistence.aof.state == AofState::WaitsForRewrite {
        data.persistence.jobs.rewrite_scheduled = true;
    }
}

/// `backgroundSaveDoneHandlerDisk`, and the end of `SAVE`
fn saved(data: &mut Data, result: &Result<(), Box<str>>) {
    let now_s = data.unix_s();
    let jobs = &mut data.persistence.jobs;
    let beside = jobs.job() == Some(Job::Save);
    if beside {
        jobs.save_took_s = jobs.takes_s(Job::Save, now_s);
        jobs.current = None;
    }
    if result.is_ok() {
        jobs.save_failed = false;
        jobs.last_save_s = now_s;
        let covered = std::mem::take(&mut jobs.covered_changes);
        data.persistence.changes = data.persistence.changes.saturating_sub(covered);
    } else if beside {
        jobs.save_failed = true;
    }
    if beside {
        let (level, line) = match result {
            Ok(()) => (
                LogLevel::Notice,
                "Background saving terminated with success",
            ),
            Err(_) => (LogLevel::Warning, "Background saving error"),
        };
        log(data, level, line);
        return;
    }
    if let Some(ending) = data.persistence.jobs.ending.take() {
        end(data, ending, result.is_ok());
    } else if let Some(client) = data.persistence.jobs.waiting.take() {
        let answer = match result {
            Ok(()) => Reply::OK,
            Err(_) => Reply::error("ERR"),
        };
        clients::reply(data, client, answer);
    }
}

/// Makes the data durable as configured, and ends the process (`finishShutdown`). If the shutdown
/// should wait for replicas, that happens before this call.
///
/// If the data cannot be saved, the client gets an error and the server continues.
pub(crate) fn shutdown(data: &mut Data, how: Shutdown) {
    let jobs = &mut data.persistence.jobs;
    if jobs.ending.is_some() {
        return;
    }
    if jobs.job() == Some(Job::Rewrite) && data.persistence.aof.state == AofState::WaitsForRewrite {
        if !how.force {
            log(data, LogLevel::Warning, "Writing initial AOF, can't exit.");
            refuse_to_end(data);
            return;
        }
        log(data, LogLevel::Warning, "Writing initial AOF. Exit anyway.");
    }
    match data.persistence.jobs.current.take() {
        Some((Job::Save, _)) => {
            let line = "There is a child saving an .rdb. Killing it!";
            log(data, LogLevel::Warning, line);
        }
        Some((Job::Rewrite, _)) => {
            let line = "There is a child rewriting the AOF. Killing it!";
            log(data, LogLevel::Warning, line);
        }
        None => {}
    }
    if data.persistence.aof.state != AofState::Off {
        log(data, LogLevel::Notice, "Calling fsync() on the AOF file.");
        if let Some(append) = flush(data, true) {
            data.immediate(append);
        }
        data.immediate(Action::ToDisk(ToDisk::StopAppending));
    }
    let wanted = how.save.unwrap_or(!data.config.save.is_empty());
    if wanted {
        let line = "Saving the final RDB snapshot before exiting.";
        log(data, LogLevel::Notice, line);
        data.persistence.jobs.ending = Some(how);
        save(data, false);
    } else {
        end(data, how, true);
    }
}

fn end(data: &mut Data, how: Shutdown, saved: bool) {
    if !saved && !how.force {
        let line = "Error trying to save the DB, can't exit.";
        log(data, LogLevel::Warning, line);
        refuse_to_end(data);
        return;
    }
    if !saved {
        let line = "Error trying to save the DB. Exit anyway.";
        log(data, LogLevel::Warning, line);
    }
    let offset = data.replication.own_offset();
    data.clients.ending = Some(Ending { how, offset });
}

fn refuse_to_end(data: &mut Data) {
    let line = "Errors trying to shut down the server. Check the logs for more information.";
    log(data, LogLevel::Warning, line);
    clients::resume(data, PausePurpose::Shutdown);
    clients::unblock_shutdown(data);
}

/// The keyspace as the files contain it.
fn snapshot(data: &Data) -> Snapshot {
    Snapshot {
        version: Version::of(data.config.engine),
        entries: data.store.snapshot(),
        stream_digest: data.version,
        open_slots: Vec::new(),
        libraries: data.scripts.libraries.sources(),
        imports: data.slot_migrations.imports(),
        cold_bytes: data.store.cold_bytes,
    }
}
