//! What servers say when they start, save and end.

use memchr::memmem::find;

use super::phrases::{Known, after, between, number, said};
use super::words::{Ending, Said};

impl Known {
    pub(super) fn life(&mut self, line: &[u8]) -> Option<Said> {
        said(line, PLAIN)
            .or_else(|| self.start(line))
            .or_else(|| with_number(line))
    }

    fn start(&mut self, line: &[u8]) -> Option<Said> {
        let mut first_part = |before: &str, text: &[u8]| {
            let part = text.split(|byte| *byte == b',').next()?;
            self.text(&[before.as_bytes(), part].concat())
        };
        if let Some(version) = after(line, &["Redis version=", "Server started, Redis version "]) {
            return first_part("redis ", version).map(Said::Version);
        }
        if let Some(version) = after(line, &["Valkey version="]) {
            return first_part("valkey ", version).map(Said::Version);
        }
        if let Some(mode) = after(line, &["Running mode="]) {
            // The port is in the same line, see `port`.
            return first_part("", mode).map(Said::Mode);
        }
        let new = [
            "No cluster configuration found, I'm ",
            "Node hard reset, now I'm ",
        ];
        let (id, is_new) = match after(line, &new) {
            Some(id) => (id, true),
            None => (after(line, &["Node configuration loaded, I'm "])?, false),
        };
        let (id, _) = self.id(id)?;
        Some(Said::Is { id, is_new })
    }
}

fn with_number(line: &[u8]) -> Option<Said> {
    let signal = |text| u8::try_from(number(text)?).ok();
    if let Some(keys) = after(line, &["Done loading RDB, keys loaded: "]) {
        return Some(Said::LoadedKeys(number(keys)?));
    }
    if let Some(rest) = after(line, &["Background saving terminated by signal "]) {
        // With SIGUSR1, a server ends a save that it no longer needs.
        let signal = signal(rest).filter(|signal| *signal != 10)?;
        return Some(Said::SaveFailed {
            signal: Some(signal),
        });
    }
    if let Some(rest) = after(line, &["==> "]) {
        return find(rest, b"is not true").map(|_| Said::Ends(Ending::Assertion));
    }
    if let Some(rest) = after(line, &["Can't open "]) {
        let unlocked = find(rest, b"in order to acquire a lock");
        return unlocked.map(|_| Said::Ends(Ending::CannotReadStateFile));
    }
    let rest = after(line.trim_ascii_start(), &["Redis ", "Valkey ", "valkey "])?;
    let crashed = between(rest, b"crashed by signal: ")?;
    Some(Said::Ends(Ending::Signal(signal(crashed)?)))
}

/// Lines whose start says everything.
const PLAIN: &[(&[&str], Said)] = &[
    (&["oO0OoO0OoO0Oo "], Said::Starts),
    (
        &[
            "WARNING Memory overcommit",
            "WARNING overcommit_memory",
            "WARNING: Changing databases number",
            "WARNING: The TCP backlog",
            "WARNING you have Transparent Huge Pages",
            "Server initialized",
        ],
        Said::Boots,
    ),
    (
        &[
            "Ready to accept connections",
            "The server is now ready to accept",
        ],
        Said::Ready,
    ),
    (&["DB loaded from disk"], Said::Loaded { from_aof: false }),
    (
        &["DB loaded from append only file"],
        Said::Loaded { from_aof: true },
    ),
    (&["DB saved on disk"], Said::Saved),
    (
        &["Background saving terminated with success"],
        Said::SaveDone,
    ),
    (
        &["Background saving error", "Can't save in background"],
        Said::SaveFailed { signal: None },
    ),
    (
        &[
            "Write error saving DB",
            "Write error while saving DB",
            "Failed opening the temp RDB file",
            "Failed opening the RDB file",
            "Failed opening .rdb for saving",
            "Error moving temp DB file",
            "Error trying to save the DB",
        ],
        Said::CannotSave,
    ),
    (
        &[
            "Error writing to the AOF file",
            "Short write while writing to the AOF file",
        ],
        Said::AofFails,
    ),
    (
        &[
            "Could not open temp cluster config file",
            "Could not sync tmp cluster config file",
            "Could not rename tmp cluster config file",
            "Could not sync cluster config file dir",
            "Cluster config updated even though",
            "Failed after writing (",
        ],
        Said::CannotSaveState,
    ),
    (&["AOF write error looks solved"], Said::AofWorks),
    (
        &["Asynchronous AOF fsync is taking too long"],
        Said::DiskIsSlow,
    ),
    (&["Received SIGTERM"], Said::Signalled { is_term: true }),
    (&["Received SIGINT"], Said::Signalled { is_term: false }),
    (&["User requested shutdown"], Said::ShutsDown),
    (
        &["Redis is now ready to exit", "Valkey is now ready to exit"],
        Said::Ends(Ending::InOrder),
    ),
    (&["Guru Meditation"], Said::Ends(Ending::Panic)),
    (
        &["Out Of Memory allocating"],
        Said::Ends(Ending::OutOfMemory),
    ),
    (&["Killed process "], Said::Ends(Ending::KilledForMemory)),
    (
        &[
            "Unrecoverable error: corrupted cluster config file",
            "Loading the cluster node config from",
            "Sorry, the cluster configuration file",
            "Impossible to lock ",
            "Unable to obtain the cluster node config file",
        ],
        Said::Ends(Ending::CannotReadStateFile),
    ),
    (
        &["Fatal: can't update cluster config file"],
        Said::Ends(Ending::CannotWriteStateFile),
    ),
    (
        &[
            "Can't persist AOF",
            "Can't recover from AOF write error",
            "FATAL: * the AOF can't be turned on",
        ],
        Said::Ends(Ending::CannotWriteAof),
    ),
    (
        &[
            "Fatal error loading the DB",
            "Bad file format reading the append only file",
            "Unexpected end of file reading the append only file",
        ],
        Said::Ends(Ending::CannotLoadData),
    ),
    (
        &[
            "Failed listening on port",
            "Redis port number too high",
            "Valkey port number too high",
            "No bind address is configured",
            "Missing connection type",
        ],
        Said::Ends(Ending::CannotListen),
    ),
];
