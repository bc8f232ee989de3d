//! Persistence: the append-only file, snapshots on disk, and loading them at start.
//!
//! The node decides what to write, and the shell writes it. [`ToDisk`] is sent in order with all
//! other actions, and the results come back as [`FromDisk`].

pub(crate) mod jobs;
mod load;

use redrill_cluster::LogLevel;

use crate::config::{AppendFsync, Config, Setting};
use crate::contract::action::Action;
use crate::contract::disk::{AppendSync, ToDisk};
use crate::contract::input::CommandLine;
use crate::data::Data;
use crate::data::clients;
use crate::data::loading::{self, Visibility};
use crate::data::scripts::Libraries;
use crate::formats::resp::command_len;
use crate::word::Word;

pub(crate) use self::jobs::{
    Shutdown, answered, client_gone, cron, flushed, keep_received_snapshot, last_save_s,
    rewrite_command, save_beside_command, save_command, set_appendonly, shutdown, sync_began,
};
pub use self::load::{LoadedFrom, ReplayError};

/// The maximum time that a write waits for a running sync, s.
const WRITES_WAIT_S: i64 = 2;

/// The persistence state of a node.
#[derive(Debug)]
pub(crate) struct Persistence {
    aof: AppendOnly,
    /// Changes since the last save (`dirty`).
    pub(crate) changes: u64,
    /// Whether a command of the append-only file is running.
    pub(crate) is_replaying: bool,
    jobs: jobs::Jobs,
    /// Whether write commands got an error at the last check, because the disk failed.
    refuses_writes: bool,
    pub(crate) loaded: load::Counts,
}

/// The node's state of the append-only file.
#[derive(Debug, Default)]
struct AppendOnly {
    state: AofState,
    needs_select: bool,
    /// Commands to write at the end of the turn.
    buffer: Vec<CommandLine>,
    buffered_bytes: u64,
    /// Whether something was written after the last sync began.
    unsynced: bool,
    sync_under_way: bool,
    /// Unix s
    last_sync_s: i64,
    /// Since when writes have been waiting for a sync, Unix s.
    postponed_since_s: Option<i64>,
    /// How often a write went ahead without waiting any longer for a sync.
    delayed_syncs: u64,
    /// The system's error message if the last write failed.
    write_error: Option<Box<str>>,
    /// The same for the last sync in the background.
    sync_error: Option<Box<str>>,
    /// Size of the base and all increments, bytes.
    size_bytes: u64,
    /// Size when the last rewrite ended, bytes.
    base_size_bytes: u64,
    /// Size of the current increment, bytes.
    increment_bytes: u64,
}

/// Whether commands are appended (`aof_state`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum AofState {
    #[default]
    Off,
    /// It was switched on, but its first base is not written yet.
    WaitsForRewrite,
    On,
}

impl Persistence {
    pub(crate) fn new(config: &Config, now_s: i64) -> Self {
        let state = if config.appendonly {
            AofState::On
        } else {
            AofState::Off
        };
        Self {
            aof: AppendOnly {
                state,
                needs_select: true,
                last_sync_s: now_s,
                ..AppendOnly::default()
            },
            changes: 0,
            is_replaying: false,
            jobs: jobs::Jobs::new(now_s),
            refuses_writes: false,
            loaded: load::Counts::default(),
        }
    }

    /// Whether commands are appended now.
    pub(crate) fn appends(&self) -> bool {
        match self.aof.state {
            AofState::Off => false,
            AofState::WaitsForRewrite => self.jobs.is_rewriting(),
            AofState::On => true,
        }
    }

    /// The error for write commands while the disk has a problem
    /// (`writeCommandsDeniedByDiskError`).
    pub(crate) fn refusal(&self, config: &Config) -> Option<String> {
        let stops = || flag(config, "stop-writes-on-bgsave-error");
        if self.jobs.save_failed() && !config.save.is_empty() && stops() {
            return Some(RDB_MISCONF.to_owned());
        }
        if self.aof.state == AofState::Off {
            return None;
        }
        let error = self
            .aof
            .write_error
            .as_ref()
            .or(self.aof.sync_error.as_ref());
        error.map(|error| format!("MISCONF Errors writing to the AOF file: {error}"))
    }

    /// A quick check whether [`Self::refusal`] may return an error.
    pub(crate) const fn is_troubled(&self) -> bool {
        self.jobs.save_failed() || self.aof.write_error.is_some() || self.aof.sync_error.is_some()
    }
}

/// The error for write commands when snapshots fail (`shared.bgsaveerr`).
const RDB_MISCONF: &str = "MISCONF Redis is configured to save RDB snapshots, but it's currently \
                           unable to persist to disk. Commands that may modify the data set are \
                           disabled, because this instance is configured to report errors during \
                           writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). \
                           Please check the Redis logs for details about the RDB error.";

/// Adds a command that changed the keyspace to the append-only file (`feedAppendOnlyFile`).
pub(crate) fn append(data: &mut Data, command: &CommandLine) {
    if !data.persistence.appends() {
        return;
    }
    let aof = &mut data.persistence.aof;
    if std::mem::take(&mut aof.needs_select) {
        aof.push(["SELECT", "0"].map(Word::from).into());
    }
    aof.push(CommandLine::clone(command));
}

impl AppendOnly {
    fn push(&mut self, command: CommandLine) {
        self.buffered_bytes += command_len(&command) as u64;
        self.buffer.push(command);
    }

    /// Takes the commands that are written to the file now, and adds their length to its size.
    fn take_buffer(&mut self) -> Vec<CommandLine> {
        let bytes = std::mem::take(&mut self.buffered_bytes);
        self.size_bytes += bytes;
        self.increment_bytes += bytes;
        std::mem::take(&mut self.buffer)
    }
}

/// Removes all keys and loads the append-only file again (`DEBUG LOADAOF`). If `appendonly` is off, this is the file
/// that the node wrote before, or none. Returns false if the file is not complete, because `appendonly` was just
/// switched on.
pub(crate) fn reload(data: &mut Data) -> bool {
    let aof = &mut data.persistence.aof;
    if aof.state == AofState::WaitsForRewrite {
        return false;
    }
    aof.unsynced |= aof.state == AofState::On;
    let commands = aof.take_buffer();
    clients::touch_all(data);
    data.store.clear();
    data.scripts.libraries = Libraries::default();
    data.immediate(Action::ToDisk(ToDisk::Reload { commands }));
    true
}

/// The end of a turn: appended commands are written before any reply is sent.
pub(crate) fn turn_end(data: &mut Data, actions: &mut Vec<Action>) {
    if data.persistence.aof.state != AofState::Off
        && let Some(action) = flush(data, false)
    {
        // Log lines about this write come before it.
        actions.append(&mut data.take_immediate());
        actions.push(action);
    }
}

/// Returns what must be written and synced now (`flushAppendOnlyFile`). With `force`, a write does
/// not wait for a running sync.
fn flush(data: &mut Data, force: bool) -> Option<Action> {
    let now_s = data.unix_s();
    let policy = data.config.appendfsync;
    let held = data.config.no_appendfsync_on_rewrite && data.persistence.jobs.is_busy();
    let aof = &mut data.persistence.aof;
    let everysec = policy == AppendFsync::Everysec;
    if aof.buffer.is_empty() && aof.write_error.is_none() {
        let due = match policy {
            AppendFsync::Always => true,
            AppendFsync::Everysec => now_s > aof.last_sync_s && !aof.sync_under_way,
            AppendFsync::No => false,
        };
        if !(due && aof.unsynced) || held {
            return None;
        }
    } else if everysec && aof.sync_under_way && !force {
        match aof.postponed_since_s {
            None => {
                aof.postponed_since_s = Some(now_s);
                return None;
            }
            Some(since_s) if now_s - since_s < WRITES_WAIT_S => return None,
            Some(_) => {
                aof.delayed_syncs += 1;
                log(data, LogLevel::Notice, DISK_IS_BUSY);
            }
        }
    }
    let aof = &mut data.persistence.aof;
    aof.postponed_since_s = None;
    let sync = match policy {
        AppendFsync::Always if !held => AppendSync::Wait,
        AppendFsync::Everysec if !held && now_s > aof.last_sync_s => {
            aof.last_sync_s = now_s;
            if aof.sync_under_way {
                AppendSync::No
            } else {
                AppendSync::Beside
            }
        }
        AppendFsync::Always | AppendFsync::Everysec | AppendFsync::No => AppendSync::No,
    };
    aof.unsynced = sync == AppendSync::No;
    aof.sync_under_way |= sync == AppendSync::Beside;
    let commands = aof.take_buffer();
    Some(Action::ToDisk(ToDisk::Append { commands, sync }))
}

const DISK_IS_BUSY: &str = "Asynchronous AOF fsync is taking too long (disk is busy?). Writing the \
                            AOF buffer without waiting for fsync to complete, this may slow down \
                            Redis.";

/// Writes a line to the log, with the text that Redis uses.
pub(crate) fn log(data: &mut Data, level: LogLevel, line: impl Into<Box<str>>) {
    let line = line.into();
    data.immediate(Action::Log { level, line });
}

/// `DEBUG COLD-DATA` has changed the size of the data. The files contain it at once, as if it had always
/// been there.
pub(crate) fn cold_data_changed(data: &mut Data) {
    // Without save points, a replica still has the file of its first sync.
    let has_sync_file = data.replication.link_state().is_some()
        && data.config.text_of("repl-diskless-load") == "disabled";
    if has_sync_file && data.config.save.is_empty() {
        jobs::keep_received_snapshot(data);
    }
    jobs::save_at_once(data);
}

/// Whether a child process is saving or rewriting (`hasActiveChildProcess`).
pub(crate) const fn is_busy(data: &Data) -> bool {
    data.persistence.jobs.is_busy()
}

/// The value of a `yes`/`no` directive.
pub(crate) fn flag(config: &Config, name: &str) -> bool {
    config.setting(name) == Some(Setting::Flag(true))
}

/// The value of a directive that is a number or an amount of memory.
fn number(config: &Config, name: &str) -> u64 {
    match config.setting(name) {
        Some(Setting::Number(number)) => u64::try_from(number).unwrap_or(0),
        Some(Setting::Bytes(bytes)) => bytes,
        Some(Setting::Flag(_) | Setting::Text(_) | Setting::Words(_)) | None => 0,
    }
}

/// The fields of `INFO persistence`.
pub(crate) fn info(data: &Data) -> Vec<(&'static str, String)> {
    let (persistence, now_s) = (&data.persistence, data.unix_s());
    let (aof, jobs) = (&persistence.aof, &persistence.jobs);
    let ok = |ok: bool| if ok { "ok" } else { "err" }.to_owned();
    let bit = |bit: bool| u8::from(bit).to_string();
    let is_on = aof.state != AofState::Off;
    let loads = loading::visibility(data);
    let mut fields = vec![
        ("loading", bit(loads == Some(Visibility::Blocks))),
        ("async_loading", bit(loads == Some(Visibility::Beside))),
        ("current_cow_peak", "0".to_owned()),
        ("current_cow_size", "0".to_owned()),
        ("current_cow_size_age", "0".to_owned()),
        ("current_fork_perc", "0.00".to_owned()),
        ("current_save_keys_processed", "0".to_owned()),
        ("current_save_keys_total", "0".to_owned()),
        (
            "rdb_changes_since_last_save",
            persistence.changes.to_string(),
        ),
    ];
    fields.extend(jobs.info_save(now_s));
    fields.extend([
        (
            "rdb_last_load_keys_expired",
            persistence.loaded.expired.to_string(),
        ),
        (
            "rdb_last_load_keys_loaded",
            persistence.loaded.keys.to_string(),
        ),
        ("aof_enabled", bit(is_on)),
    ]);
    fields.extend(jobs.info_rewrite(now_s));
    let written = aof.write_error.is_none() && aof.sync_error.is_none();
    fields.extend([
        ("aof_last_write_status", ok(written)),
        ("aof_last_cow_size", "0".to_owned()),
        ("module_fork_in_progress", bit(false)),
        ("module_fork_last_cow_size", "0".to_owned()),
    ]);
    if is_on {
        fields.extend([
            ("aof_current_size", aof.size_bytes.to_string()),
            ("aof_base_size", aof.base_size_bytes.to_string()),
            ("aof_pending_rewrite", bit(jobs.rewrite_is_scheduled())),
            ("aof_buffer_length", aof.buffered_bytes.to_string()),
            ("aof_pending_bio_fsync", bit(aof.sync_under_way)),
            ("aof_delayed_fsync", aof.delayed_syncs.to_string()),
        ]);
    }
    fields
}
