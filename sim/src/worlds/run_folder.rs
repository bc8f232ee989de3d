//! The private folder of a run with real processes.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::time::Duration;

use tempfile::TempDir;

const PREFIX: &str = "redrill-servers-";

const REMOVAL_TRIES: usize = 20;

/// Dropping it removes the folder.
pub(super) struct RunFolder {
    folder: TempDir,
    _lock: File,
}

impl RunFolder {
    pub(super) fn new() -> io::Result<Self> {
        static CLEAN: Once = Once::new();
        CLEAN.call_once(remove_abandoned);
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let mut in_use = in_use();
        let folder = builder.prefix(PREFIX).tempdir()?;
        in_use.retain(|path| path.exists());
        in_use.push(folder.path().to_owned());
        let lock = File::open(folder.path())?;
        lock.lock()?;
        Ok(Self {
            folder,
            _lock: lock,
        })
    }

    pub(super) fn path(&self) -> &Path {
        self.folder.path()
    }
}

/// The folders of this process that may still exist.
fn in_use() -> MutexGuard<'static, Vec<PathBuf>> {
    static IN_USE: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());
    IN_USE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Ends the process in the middle of its runs, and removes their folders, because no destructor will.
pub fn exit_during_runs(code: i32) -> ! {
    // We keep the lock, so that no further run begins.
    let in_use = in_use();
    for path in in_use.iter() {
        // A server may create a file meanwhile.
        let _ = (0..REMOVAL_TRIES).any(|_| fs::remove_dir_all(path).is_ok());
    }
    std::process::exit(code)
}

/// A redrill that was killed could not remove its folders. Their lock has ended with it.
fn remove_abandoned() {
    let entries = fs::read_dir(std::env::temp_dir())
        .into_iter()
        .flatten()
        .flatten();
    for entry in entries.filter(|it| it.file_name().to_string_lossy().starts_with(PREFIX)) {
        let age = entry
            .metadata()
            .ok()
            .filter(fs::Metadata::is_dir)
            .and_then(|it| it.modified().ok()?.elapsed().ok());
        // A new folder is not locked yet.
        if age > Some(Duration::from_secs(1))
            && File::open(entry.path()).is_ok_and(|it| it.try_lock().is_ok())
        {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

pub(super) fn folder_error(error: io::Error) -> String {
    let folder = std::env::temp_dir();
    format!(
        "cannot write the files of the run in {}: {error}. TMPDIR chooses another folder.",
        folder.display()
    )
}
