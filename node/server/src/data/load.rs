//! Loads the data files at startup (`loadDataFromDisk`, `loadAppendOnlyFiles`).

use std::io;

use redrill_node::formats::aof::{
    AofError, AofFault, AofReader, Manifest, ManifestError, RDB_SIGNATURES,
};
use redrill_node::formats::rdb::{self, Rdb, RdbError};
use redrill_node::{Config, LoadedFrom, Node, Now, Rewrite, Snapshot};

use super::{DataFiles, flag};
use crate::file_system::os_error_text;

/// Why a server cannot start with its data files. The files are not changed, except with
/// [`NotLast`](Self::NotLast).
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// A file cannot be read or written.
    #[error("{what}: {}", os_error_text(source))]
    Io {
        /// Redis's log line for this error.
        what: String,
        source: io::Error,
    },
    /// The manifest is damaged.
    #[error("*** FATAL AOF MANIFEST FILE ERROR *** {path}: {source}")]
    Manifest { path: String, source: ManifestError },
    /// An append-only file is damaged in the middle, or its end is missing and `aof-load-truncated`
    /// is `no`.
    #[error("{advice}")]
    AppendOnly {
        /// What is wrong, and how to repair the file.
        advice: String,
        source: AofError,
    },
    /// An RDB file is damaged.
    #[error("{what}: {source}")]
    Rdb {
        /// Redis's log line for this error.
        what: String,
        source: RdbError,
    },
    /// The end of an append-only file is missing, but the manifest lists more files after it. As in
    /// Redis, the incomplete command at its end has been removed already.
    #[error("Fatal error: the truncated file is not the last file: {0}")]
    NotLast(String),
    /// The append-only file contains a command that this server does not know.
    #[error("{0}")]
    UnknownCommand(String),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Loaded {
    Complete,
    /// The end of the file was missing, and the incomplete command at its end was removed.
    Truncated,
}

impl DataFiles {
    /// Loads the keyspace into a node that is about to start. If `appendonly` is on, also opens the
    /// append-only file for writing.
    pub(crate) fn load(&mut self, node: &mut Node, now: &dyn Fn() -> Now) -> Result<(), LoadError> {
        let config = node.config().clone();
        if !config.appendonly {
            self.manifest = self.read_manifest()?;
            return self.load_rdb(node, now);
        }
        self.reload(node, now)?;
        self.open(&config, now().wall.0.div_euclid(1000))
            .map_err(|source| {
                let what = "The append-only file cannot be opened".to_owned();
                LoadError::Io { what, source }
            })
    }

    /// Loads the append-only file into a node that has no keys. The node may already be running.
    pub(crate) fn reload(
        &mut self,
        node: &mut Node,
        now: &dyn Fn() -> Now,
    ) -> Result<(), LoadError> {
        let config = node.config().clone();
        let from = self.load_append_only(node, &config, now)?;
        node.loaded(now(), from);
        Ok(())
    }

    fn open(&mut self, config: &Config, now_s: i64) -> io::Result<()> {
        self.create_append_folder()?;
        if self.manifest.is_empty() {
            let empty = Rewrite {
                snapshot: Snapshot {
                    version: rdb::Version::of(config.engine),
                    ..Snapshot::default()
                },
                used_memory_bytes: 0,
                as_rdb: flag(config, "aof-use-rdb-preamble"),
                first: false,
            };
            self.create_first_base(empty, now_s)?;
        }
        self.open_last_increment()
    }

    fn load_rdb(&mut self, node: &mut Node, now: &dyn Fn() -> Now) -> Result<(), LoadError> {
        let (path, start) = (self.paths.rdb_file(), now().mono);
        let failed = |source: io::Error| LoadError::Io {
            what: format!("Fatal error loading the DB, {}", path.display()),
            source,
        };
        if let Some(bytes) = self.files.read(&path).map_err(failed)? {
            let rdb = read_rdb(&bytes, node).map_err(|source| LoadError::Rdb {
                what: format!("Fatal error loading the DB, {}", path.display()),
                source,
            })?;
            let (loaded, expired) = node.load_rdb(now(), &rdb);
            self.notice(format!(
                "Done loading RDB, keys loaded: {loaded}, keys expired: {expired}."
            ));
            let seconds = seconds_since(start, now());
            self.notice(format!("DB loaded from disk: {seconds:.3} seconds"));
        }
        node.loaded(now(), LoadedFrom::Rdb);
        Ok(())
    }

    fn read_manifest(&mut self) -> Result<Manifest, LoadError> {
        let path = self.paths.in_append_folder(&self.paths.manifest_name());
        let read = self.files.read(&path).map_err(|source| LoadError::Io {
            what: format!(
                "Fatal error: can't open the AOF manifest file {} for reading",
                path.display()
            ),
            source,
        })?;
        let Some(text) = read else {
            return Ok(Manifest::default());
        };
        Manifest::parse(&text).map_err(|source| {
            self.warn("*** FATAL AOF MANIFEST FILE ERROR ***");
            if source.line > 0 {
                let line = source.line;
                self.warn(format!("Reading the manifest file, at line {line}"));
                self.warn(format!(">>> '{}'", source.text));
            }
            self.warn(source.reason);
            let path = path.display().to_string();
            LoadError::Manifest { path, source }
        })
    }

    fn load_append_only(
        &mut self,
        node: &mut Node,
        config: &Config,
        now: &dyn Fn() -> Now,
    ) -> Result<LoadedFrom, LoadError> {
        let start = now().mono;
        self.manifest = self.read_manifest()?;
        self.upgrade().map_err(|source| LoadError::Io {
            what: format!(
                "Error trying to move the old AOF file {} into dir {}",
                self.paths.appendfilename, self.paths.appenddirname
            ),
            source,
        })?;
        if self.manifest.is_empty() {
            return Ok(LoadedFrom::AppendOnly {
                size_bytes: 0,
                base_bytes: 0,
            });
        }
        let base = self.manifest.base.iter();
        let names: Vec<String> = base
            .chain(&self.manifest.increments)
            .map(|file| file.name.clone())
            .collect();
        let mut sizes = Vec::with_capacity(names.len());
        for name in &names {
            sizes.push(self.file_len(name)?);
        }
        let has_base = self.manifest.base.is_some();
        let total: u64 = sizes.iter().sum();
        for (index, name) in names.iter().enumerate().filter(|_| total > 0) {
            let is_last = index + 1 == names.len();
            let file_start = now().mono;
            let loaded = self.load_file(node, config, name, now)?;
            if loaded == Loaded::Truncated && !is_last {
                let line = "Fatal error: the truncated file is not the last file";
                self.warn(line);
                return Err(LoadError::NotLast(name.clone()));
            }
            let kind = if index == 0 && has_base {
                "base"
            } else {
                "incr"
            };
            let seconds = seconds_since(file_start, now());
            self.notice(format!(
                "DB loaded from {kind} file {name}: {seconds:.3} seconds"
            ));
        }
        let seconds = seconds_since(start, now());
        self.notice(format!(
            "DB loaded from append only file: {seconds:.3} seconds"
        ));
        Ok(LoadedFrom::AppendOnly {
            size_bytes: total,
            base_bytes: sizes.first().copied().filter(|_| has_base).unwrap_or(0),
        })
    }

    fn file_len(&mut self, name: &str) -> Result<u64, LoadError> {
        let len = self.files.len(&self.paths.in_append_folder(name));
        let len = len.and_then(|len| len.ok_or_else(|| io::ErrorKind::NotFound.into()));
        len.map_err(|source| {
            let what = format!("Unable to obtain the AOF file {name} length. stat");
            LoadError::Io { what, source }
        })
    }

    /// Moves an append-only file of Redis 6 or older, which is a single file, into the folder and
    /// uses it as the base (`aofUpgradePrepare`).
    fn upgrade(&mut self) -> io::Result<()> {
        let name = self.paths.appendfilename.clone();
        let old = self.paths.dir.join(&name);
        if self.files.len(&old)?.is_none() {
            return Ok(());
        }
        let moved = self.paths.in_append_folder(&name);
        let interrupted = self.manifest.increments.is_empty()
            && self
                .manifest
                .base
                .as_ref()
                .is_some_and(|base| base.name == name)
            && self.files.len(&moved)?.is_none();
        if !(self.manifest.is_empty() || interrupted) {
            return Ok(());
        }
        self.create_append_folder()?;
        let manifest = Manifest::of_old_file(&name);
        self.persist_manifest(&manifest)?;
        self.manifest = manifest;
        self.files.rename(&old, &moved)?;
        self.files.sync_folder(&self.paths.append_folder())?;
        self.files.sync_folder(&self.paths.dir)?;
        let folder = self.paths.appenddirname.clone();
        self.notice(format!(
            "Successfully migrated an old-style AOF file ({name}) into the AOF directory \
             ({folder})."
        ));
        Ok(())
    }

    /// `loadSingleAppendOnlyFile`
    fn load_file(
        &mut self,
        node: &mut Node,
        config: &Config,
        name: &str,
        now: &dyn Fn() -> Now,
    ) -> Result<Loaded, LoadError> {
        let path = self.paths.in_append_folder(name);
        let bytes = self.files.read(&path).map_err(|source| LoadError::Io {
            what: format!("Fatal error: can't open the append log file {name} for reading"),
            source,
        })?;
        let bytes = bytes.unwrap_or_default();
        let start = self.load_preamble(node, name, &bytes, now)?;
        let mut reader = AofReader::new(&bytes, start);
        let error = loop {
            match reader.next_command() {
                Ok(Some(command)) => {
                    if let Err(error) = node.replay(now(), &command) {
                        let line = format!("{error} reading the append only file {name}");
                        self.warn(line.clone());
                        return Err(LoadError::UnknownCommand(line));
                    }
                }
                Ok(None) => return Ok(Loaded::Complete),
                Err(error) => break error,
            }
        };
        if error.fault == AofFault::Transaction {
            self.warn(format!(
                "Revert incomplete MULTI/EXEC transaction in AOF file {name}"
            ));
        }
        if error.fault.is_truncation() && flag(config, "aof-load-truncated") {
            let valid = reader.valid_up_to() as u64;
            self.warn(format!(
                "!!! Warning: short read while loading the AOF file {name}!!!"
            ));
            self.warn(format!(
                "!!! Truncating the AOF {name} at offset {valid} !!!"
            ));
            match self.files.truncate(&path, valid) {
                Ok(()) => {
                    self.warn(format!(
                        "AOF {name} loaded anyway because aof-load-truncated is enabled"
                    ));
                    return Ok(Loaded::Truncated);
                }
                Err(error) => {
                    let reason = os_error_text(&error);
                    self.warn(format!("Error truncating the AOF file {name}: {reason}"));
                }
            }
        }
        Err(self.refuse(name, error))
    }

    /// Loads the RDB data at the start of a file, if there is any. Returns the offset of the first
    /// command.
    fn load_preamble(
        &mut self,
        node: &mut Node,
        name: &str,
        bytes: &[u8],
        now: &dyn Fn() -> Now,
    ) -> Result<usize, LoadError> {
        if !RDB_SIGNATURES
            .iter()
            .any(|signature| bytes.starts_with(signature))
        {
            return Ok(0);
        }
        let is_old = name == self.paths.appendfilename;
        self.notice(if is_old {
            "Reading RDB preamble from AOF file..."
        } else {
            "Reading RDB base file on AOF loading..."
        });
        let rdb = read_rdb(bytes, node).map_err(|source| {
            let what = if is_old {
                format!(
                    "Error reading the RDB preamble of the AOF file {name}, AOF loading aborted"
                )
            } else {
                format!("Error reading the RDB base file {name}, AOF loading aborted")
            };
            LoadError::Rdb { what, source }
        })?;
        node.load_base(now(), &rdb);
        if is_old {
            self.notice("Reading the remaining AOF tail...");
        }
        Ok(rdb.len)
    }

    fn refuse(&mut self, name: &str, source: AofError) -> LoadError {
        let advice = if source.fault.is_truncation() {
            format!(
                "Unexpected end of file reading the append only file {name}. You can: 1) Make a \
                 backup of your AOF file, then use ./redis-check-aof --fix <filename.manifest>. \
                 2) Alternatively you can set the 'aof-load-truncated' configuration option to \
                 yes and restart the server."
            )
        } else {
            format!(
                "Bad file format reading the append only file {name}: make a backup of your AOF \
                 file, then use ./redis-check-aof --fix <filename.manifest>"
            )
        };
        self.warn(advice.clone());
        LoadError::AppendOnly { advice, source }
    }
}

/// Reads a snapshot that the node's engine can read.
fn read_rdb(bytes: &[u8], node: &Node) -> Result<Rdb, RdbError> {
    let config = node.config();
    let rdb = rdb::read_within(bytes, config.limits)?;
    match rdb.snapshot.version.refusal(config.engine) {
        Some(fault) => Err(RdbError { offset: 0, fault }),
        None => Ok(rdb),
    }
}

fn seconds_since(start: redrill_node::Mono, now: Now) -> f64 {
    now.mono.0.saturating_sub(start.0) as f64 / 1e6
}
