//! A file system in memory that can simulate a power loss, a full disk and failing syncs.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::file_system::{DataFile, FileSystem, OpenMode};

/// A file system in memory. Clones share their files.
///
/// After a power loss, a file is truncated to its synced length, and a name refers to the file it
/// referred to when its folder was last synced.
#[derive(Clone, Debug, Default)]
pub struct MemoryFileSystem(Arc<Mutex<Inner>>);

#[derive(Debug, Default)]
struct Inner {
    names: BTreeMap<PathBuf, Inode>,
    durable_names: BTreeMap<PathBuf, Inode>,
    folders: Vec<PathBuf>,
    files: BTreeMap<Inode, Content>,
    last_inode: Inode,
    /// Bytes that can still be written. `None` means no limit.
    free_bytes: Option<usize>,
}

type Inode = u64;

#[derive(Debug, Default)]
struct Content {
    bytes: Vec<u8>,
    synced_len: usize,
}

impl MemoryFileSystem {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Simulates a power loss: everything that was not synced is lost.
    pub fn lose_power(&self) {
        let mut inner = self.inner();
        inner.names = inner.durable_names.clone();
        for content in inner.files.values_mut() {
            content.bytes.truncate(content.synced_len);
        }
    }

    /// Removes all files, durably.
    pub fn erase(&self) {
        let mut inner = self.inner();
        inner.names.clear();
        inner.durable_names.clear();
        inner.files.clear();
    }

    /// Limits how many bytes can still be written. `None` removes the limit.
    pub fn set_free_bytes(&self, bytes: Option<usize>) {
        self.inner().free_bytes = bytes;
    }

    /// Creates or replaces a file, durably.
    pub fn put(&self, path: &Path, bytes: &[u8]) {
        let mut inner = self.inner();
        let inode = inner.create(path);
        inner.files.insert(
            inode,
            Content {
                bytes: bytes.to_vec(),
                synced_len: bytes.len(),
            },
        );
        inner.durable_names.insert(path.to_owned(), inode);
    }

    /// The paths of all files, sorted.
    #[must_use]
    pub fn paths(&self) -> Vec<PathBuf> {
        self.inner().names.keys().cloned().collect()
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    fn create(&mut self, path: &Path) -> Inode {
        self.last_inode += 1;
        self.names.insert(path.to_owned(), self.last_inode);
        self.files.insert(self.last_inode, Content::default());
        self.last_inode
    }

    fn find(&self, path: &Path) -> io::Result<Inode> {
        self.names
            .get(path)
            .copied()
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn content(&mut self, inode: Inode) -> &mut Content {
        self.files.entry(inode).or_default()
    }
}

impl FileSystem for MemoryFileSystem {
    fn read(&self, path: &Path) -> io::Result<Option<Vec<u8>>> {
        let inner = self.inner();
        let content = inner
            .names
            .get(path)
            .and_then(|inode| inner.files.get(inode));
        Ok(content.map(|content| content.bytes.clone()))
    }

    fn len(&self, path: &Path) -> io::Result<Option<u64>> {
        let inner = self.inner();
        if inner.folders.iter().any(|folder| folder == path) {
            return Ok(Some(0));
        }
        let content = inner
            .names
            .get(path)
            .and_then(|inode| inner.files.get(inode));
        Ok(content.map(|content| content.bytes.len() as u64))
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn DataFile>> {
        let mut inner = self.inner();
        let inode = match inner.find(path) {
            Ok(inode) => inode,
            Err(_) => inner.create(path),
        };
        if mode == OpenMode::Truncate {
            *inner.content(inode) = Content::default();
        }
        drop(inner);
        let files = self.clone();
        Ok(Box::new(MemoryDataFile { files, inode }))
    }

    fn truncate(&self, path: &Path, len: u64) -> io::Result<()> {
        let mut inner = self.inner();
        let inode = inner.find(path)?;
        let content = inner.content(inode);
        content.bytes.truncate(len as usize);
        content.synced_len = content.bytes.len();
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut inner = self.inner();
        let inode = inner.find(from)?;
        inner.names.remove(from);
        inner.names.insert(to.to_owned(), inode);
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut inner = self.inner();
        inner.find(path)?;
        inner.names.remove(path);
        Ok(())
    }

    fn create_folder(&self, path: &Path) -> io::Result<()> {
        let mut inner = self.inner();
        if !inner.folders.iter().any(|folder| folder == path) {
            inner.folders.push(path.to_owned());
        }
        Ok(())
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        let mut inner = self.inner();
        let inner = &mut *inner;
        let is_here = |name: &PathBuf| crate::file_system::folder_of(name) == path;
        inner.durable_names.retain(|name, _| !is_here(name));
        let here = inner.names.iter().filter(|(name, _)| is_here(name));
        inner
            .durable_names
            .extend(here.map(|(name, &inode)| (name.clone(), inode)));
        let (named, durable) = (&inner.names, &inner.durable_names);
        inner.files.retain(|inode, _| {
            named
                .values()
                .chain(durable.values())
                .any(|kept| kept == inode)
        });
        Ok(())
    }
}

#[derive(Debug)]
struct MemoryDataFile {
    files: MemoryFileSystem,
    inode: Inode,
}

impl DataFile for MemoryDataFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut inner = self.files.inner();
        let free = inner.free_bytes.unwrap_or(bytes.len());
        let len = free.min(bytes.len());
        if len == 0 && !bytes.is_empty() {
            return Err(io::Error::new(
                io::ErrorKind::StorageFull,
                "No space left on device",
            ));
        }
        inner.free_bytes = inner.free_bytes.map(|free| free - len);
        inner
            .content(self.inode)
            .bytes
            .extend_from_slice(&bytes[..len]);
        Ok(len)
    }

    fn truncate(&mut self, len: u64) -> io::Result<()> {
        let mut inner = self.files.inner();
        let content = inner.content(self.inode);
        content.bytes.truncate(len as usize);
        content.synced_len = content.synced_len.min(content.bytes.len());
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut inner = self.files.inner();
        let content = inner.content(self.inode);
        content.synced_len = content.bytes.len();
        Ok(())
    }

    fn duplicate(&self) -> io::Result<Box<dyn DataFile>> {
        Ok(Box::new(Self {
            files: self.files.clone(),
            inode: self.inode,
        }))
    }
}
