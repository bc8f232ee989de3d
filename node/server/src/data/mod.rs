//! Persistence: the append-only file with its manifest, base and increments (`aof.c`), and RDB files
//! (`rdb.c`).

mod append;
mod load;
mod manifest;
mod rewrite;
mod save;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::BytesMut;
use redrill_node::formats::aof::Manifest;
use redrill_node::{Config, LogLevel, Setting};

use crate::file_system::{DataFile, FileSystem};

pub(crate) use append::WriteResult;
pub use load::LoadError;
pub(crate) use rewrite::RewriteOutcome;
pub(crate) use save::SaveOutcome;

/// Log lines of an operation.
pub(crate) type Lines = Vec<(LogLevel, String)>;

/// The data files of one process.
pub(crate) struct DataFiles {
    files: Arc<dyn FileSystem>,
    paths: Paths,
    manifest: Manifest,
    /// The file to which commands are appended, or `None` if `appendonly` is off.
    increment: Option<Increment>,
    /// Data to append, including data that could not be written before (`server.aof_buf`).
    buffer: BytesMut,
    last_write_failed: bool,
    /// When a write error was last logged, in seconds of the monotonic clock.
    last_error_logged_s: Option<u64>,
    /// Cancels the running rewrite.
    rewrite: Option<CancelFlag>,
    /// Cancels the running background save.
    save: Option<CancelFlag>,
    /// Number of temporary files so far. Makes their names unique.
    temp_files: u64,
    /// Lines that the event loop must write to the log.
    pub(crate) lines: Lines,
}

/// The increment of the append-only file that is currently written (`*.incr.aof`).
struct Increment {
    file: Box<dyn DataFile>,
    len: u64,
    /// The increment is not in the manifest until the first base exists (`AOF_WAIT_REWRITE`).
    is_temporary: bool,
}

/// The configured paths of the data files.
#[derive(Clone, Debug)]
struct Paths {
    dir: PathBuf,
    appenddirname: String,
    appendfilename: String,
    dbfilename: String,
}

/// Shared with a background job, which checks whether its result is still wanted.
#[derive(Clone, Debug, Default)]
struct CancelFlag(Arc<AtomicBool>);

impl CancelFlag {
    fn cancel(&self) {
        self.0.store(true, Ordering::Release);
    }

    fn is_cancelled(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }
}

impl Paths {
    fn new(config: &Config) -> Self {
        Self {
            dir: PathBuf::from(&*config.dir),
            appenddirname: config.appenddirname.to_string(),
            appendfilename: config.appendfilename.to_string(),
            dbfilename: config.dbfilename.to_string(),
        }
    }

    /// The folder of the append-only file.
    fn append_folder(&self) -> PathBuf {
        self.dir.join(&self.appenddirname)
    }

    /// The path of a file in the folder of the append-only file.
    fn in_append_folder(&self, name: &str) -> PathBuf {
        self.append_folder().join(name)
    }

    fn manifest_name(&self) -> String {
        format!("{}.manifest", self.appendfilename)
    }

    fn temporary_increment_name(&self) -> String {
        format!("temp-{}.incr", self.appendfilename)
    }

    fn rdb_file(&self) -> PathBuf {
        self.dir.join(&self.dbfilename)
    }
}

impl DataFiles {
    pub(crate) fn new(files: Arc<dyn FileSystem>, config: &Config) -> Self {
        Self {
            files,
            paths: Paths::new(config),
            manifest: Manifest::default(),
            increment: None,
            buffer: BytesMut::new(),
            last_write_failed: false,
            last_error_logged_s: None,
            rewrite: None,
            save: None,
            temp_files: 0,
            lines: Vec::new(),
        }
    }

    /// Applies the directives that `CONFIG SET` can change: `dir` and `dbfilename`.
    pub(crate) fn update_config(&mut self, config: &Config) {
        if Path::new(&*config.dir) != self.paths.dir || *config.dbfilename != *self.paths.dbfilename
        {
            self.paths = Paths::new(config);
        }
    }

    fn notice(&mut self, line: impl Into<String>) {
        self.lines.push((LogLevel::Notice, line.into()));
    }

    fn warn(&mut self, line: impl Into<String>) {
        self.lines.push((LogLevel::Warning, line.into()));
    }

    /// A unique path for a file that is written first and then renamed.
    fn temp_path(&mut self, prefix: &str, extension: &str) -> PathBuf {
        self.temp_files += 1;
        let (pid, number) = (std::process::id(), self.temp_files);
        let name = format!("{prefix}-{pid}-{number}.{extension}");
        self.paths.dir.join(name)
    }
}

fn flag(config: &Config, name: &str) -> bool {
    config.setting(name) == Some(Setting::Flag(true))
}

fn file_name(path: &Path) -> String {
    path.file_name()
        .map(|name| name.to_string_lossy().into_owned())
        .unwrap_or_default()
}
