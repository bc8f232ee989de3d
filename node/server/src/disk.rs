//! A server's disk: the state file (`nodes.conf`) and the file system for its data files.

use std::future::Future;
use std::io;
use std::path::Path;
use std::sync::Arc;

use crate::file_system::FileSystem;

/// How the state file's content is replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Replace {
    /// Write a temporary file and rename it. After a power loss the file has either the old or the
    /// new content.
    Atomic,
    /// Truncate the file and write it in place. A power loss may leave any part of the new content.
    /// Only a node with the planted bug [`redrill_node::Bug::TornStateFile`] does this.
    InPlace,
}

/// Stores a server's state file (`cluster-config-file`) and its data files. The implementation
/// chooses the path of the state file.
pub trait Disk: 'static {
    /// Locks the state file until the process ends (`clusterLockConfig`). Returns false if another
    /// server has locked it.
    ///
    /// # Errors
    /// If the file cannot be opened or created.
    fn lock(&self) -> io::Result<bool> {
        Ok(true)
    }

    /// Reads the state file. Returns `None` if it does not exist.
    ///
    /// # Errors
    /// If the file exists and cannot be read.
    fn load(&self) -> impl Future<Output = io::Result<Option<Vec<u8>>>>;

    /// Replaces the state file's content. If `sync` is set, the future completes only when the new
    /// content would survive a power loss. The event loop is blocked until then.
    ///
    /// # Errors
    /// If the file cannot be written. The server then exits, as Redis does.
    fn save(
        &self,
        content: Vec<u8>,
        replace: Replace,
        sync: bool,
    ) -> impl Future<Output = io::Result<()>>;

    /// Passes the text of the file `path` to `edit` and replaces it with the result, atomically and
    /// durably. If the file does not exist, `edit` gets an empty text.
    ///
    /// # Errors
    /// If the file cannot be read or replaced. It is unchanged in that case. The default
    /// implementation always fails, for disks that have no configuration file.
    fn edit_file(&self, path: &Path, edit: &mut dyn FnMut(&str) -> String) -> io::Result<()> {
        let _ = (path, edit);
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The file system for the append-only file and the RDB file.
    fn files(&self) -> Arc<dyn FileSystem>;

    /// Does work that waits for the disk, such as a sync. The event loop is blocked until it is
    /// done.
    fn run_blocking<T: 'static>(
        &self,
        work: impl FnOnce() -> T + 'static,
    ) -> impl Future<Output = T>;

    /// Does work that waits for the disk while the event loop continues. The future returns `None`
    /// if the work did not finish.
    fn run_in_background<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Option<T>> + 'static;

    /// Notes that a background sync of the append-only file begins.
    fn append_sync_begins(&self) {}

    /// Waits for that sync: Linux blocks a write to a file while it syncs the file. Only a simulated
    /// disk needs this, because on a real one the write itself waits.
    fn ready_to_append(&self) -> impl Future<Output = ()> {
        std::future::ready(())
    }
}
