//! The files of a node. They are real files in a private folder, and we remember what a loss of power would leave of them.
//!
//! The state file goes through the same [`HostDisk`] as in the other worlds, because Redis 7.0 overwrites it in place. It does
//! not truncate the file first, so we assume that a loss of power leaves the last synced content. All other files only
//! grow, so their length at the last sync is enough.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use litemap::LiteMap;
use redrill_node::SavedState;

use crate::machine::disk::HostDisk;

pub(super) const STATE_FILE: &str = "nodes.conf";

pub(super) struct Folder {
    pub(super) path: PathBuf,
    pub(super) disk: HostDisk,
    state_inode: u64,
    /// The content of a temporary state file that was synced, and will be renamed.
    synced_draft: Option<Vec<u8>>,
    /// By inode. We keep each file open, so that no other one gets its number.
    synced_lengths: LiteMap<u64, (File, u64)>,
    /// The saves of the state file that are not recorded yet, and whether each was synced.
    pub(super) saves: Vec<(SavedState, bool)>,
}

impl Folder {
    pub(super) fn new(path: PathBuf, mut disk: HostDisk, state: String) -> io::Result<Self> {
        fs::create_dir(&path)?;
        fs::write(path.join(STATE_FILE), &state)?;
        disk.replace(STATE_FILE, state.into_bytes());
        disk.sync(STATE_FILE);
        Ok(Self {
            state_inode: inode(&fs::metadata(path.join(STATE_FILE))?),
            path,
            disk,
            synced_draft: None,
            synced_lengths: LiteMap::new(),
            saves: Vec::new(),
        })
    }

    /// Finds out whether the server has written its state file.
    pub(super) fn read_state(&mut self) {
        let path = self.path.join(STATE_FILE);
        let (Some(content), Ok(metadata)) = (state_in(&path), fs::metadata(&path)) else {
            return;
        };
        let is_renamed =
            std::mem::replace(&mut self.state_inode, inode(&metadata)) != inode(&metadata);
        if is_renamed {
            let is_synced = self.synced_draft.take().as_ref() == Some(&content);
            self.disk.replace(STATE_FILE, content);
            self.note_save(is_synced);
        } else if self.disk.read(STATE_FILE) != Some(&content) {
            self.disk.replace(STATE_FILE, content);
            self.note_save(false);
        }
    }

    /// A sync of a file has ended. `link` is a symbolic link to it.
    pub(super) fn synced(&mut self, link: &Path) {
        let target = fs::read_link(link).unwrap_or_default();
        let name = target.file_name().unwrap_or_default().to_string_lossy();
        if name == STATE_FILE {
            self.read_state();
            self.note_save(true);
        } else if name.starts_with(STATE_FILE) {
            self.synced_draft = state_in(link);
        } else if let Ok(metadata) = fs::metadata(link) {
            if metadata.is_dir() {
                self.read_state();
            } else if let Some((_, length)) = self.synced_lengths.get_mut(&inode(&metadata)) {
                *length = metadata.len();
            } else if let Ok(file) = File::open(link) {
                self.synced_lengths
                    .retain(|_, (file, _)| file.metadata().is_ok_and(|it| has_name(&it)));
                self.synced_lengths
                    .insert(inode(&metadata), (file, metadata.len()));
            }
        }
    }

    fn note_save(&mut self, is_synced: bool) {
        if is_synced {
            self.disk.sync(STATE_FILE);
        }
        let state = self
            .disk
            .read(STATE_FILE)
            .and_then(|it| SavedState::parse(it).ok()?);
        self.saves.extend(state.map(|state| (state, is_synced)));
    }

    /// Fails if the real disk is full.
    pub(super) fn try_space(&self) -> io::Result<()> {
        io::Write::write_all(&mut tempfile::tempfile_in(&self.path)?, &[1; 8192])
    }

    /// Removes everything that was not synced.
    pub(super) fn lose_power(&mut self, now_us: u64) -> io::Result<()> {
        self.disk.lose_power(now_us);
        self.truncate_files(&self.path)?;
        let path = self.path.join(STATE_FILE);
        fs::write(&path, self.disk.read(STATE_FILE).unwrap_or_default())?;
        self.state_inode = inode(&fs::metadata(path)?);
        Ok(())
    }

    fn truncate_files(&self, folder: &Path) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let metadata = entry.metadata()?;
            if metadata.is_dir() {
                self.truncate_files(&entry.path())?;
            } else if metadata.is_file() {
                let synced = self
                    .synced_lengths
                    .get(&inode(&metadata))
                    .map_or(0, |it| it.1);
                File::options()
                    .write(true)
                    .open(entry.path())?
                    .set_len(synced.min(metadata.len()))?;
            }
        }
        Ok(())
    }

    pub(super) fn erase(&mut self) -> io::Result<()> {
        self.disk.erase();
        self.synced_lengths.clear();
        self.state_inode = 0;
        fs::remove_dir_all(&self.path)?;
        fs::create_dir(&self.path)
    }
}

/// Redis 7.0 fills a file that gets shorter with empty lines, and truncates it after the sync.
fn state_in(path: &Path) -> Option<Vec<u8>> {
    let mut content = fs::read(path).ok().filter(|it| !it.is_empty())?;
    while content.ends_with(b"\n\n") {
        content.pop();
    }
    Some(content)
}

#[cfg(unix)]
fn inode(metadata: &fs::Metadata) -> u64 {
    std::os::unix::fs::MetadataExt::ino(metadata)
}

#[cfg(unix)]
fn has_name(metadata: &fs::Metadata) -> bool {
    std::os::unix::fs::MetadataExt::nlink(metadata) > 0
}

/// No server starts on these systems.
#[cfg(not(unix))]
fn inode(_: &fs::Metadata) -> u64 {
    0
}

#[cfg(not(unix))]
fn has_name(_: &fs::Metadata) -> bool {
    true
}
