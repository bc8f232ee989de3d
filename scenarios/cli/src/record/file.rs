//! Appends to the record of a host. A recorder that starts again continues the same file.

use std::fs::{File, TryLockError};
use std::io::{self, Seek, Write};
use std::path::Path;

use redrill::internal::record::{Entry, HEADER};
use redrill_sim::limits::RECORDING_MB;

pub(super) struct RecordFile<'a> {
    file: File,
    path: &'a Path,
}

impl<'a> RecordFile<'a> {
    pub(super) fn open(path: &'a Path) -> Result<Self, String> {
        let file = open(path).map_err(|error| crate::files::cannot_write(path, &error))?;
        Ok(Self { file, path })
    }

    /// Writes without a buffer, so that the lines survive a killed recorder.
    pub(super) fn append(&mut self, entries: &[Entry]) -> Result<(), String> {
        let lines: String = entries.iter().map(|entry| format!("{entry}\n")).collect();
        let written = self.file.write_all(lines.as_bytes());
        written.map_err(|error| crate::files::cannot_write(self.path, &error))
    }
}

fn open(path: &Path) -> io::Result<File> {
    let mut file = File::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    // Some network file systems have no locks. We record there too.
    if let Err(TryLockError::WouldBlock) = file.try_lock() {
        return Err(io::Error::other("another `redrill record` is writing it"));
    }
    let old = redrill::internal::read_stream(&file, RECORDING_MB)?;
    let text = old.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&old);
    if !text.is_empty() && !text.starts_with(HEADER.as_bytes()) {
        return Err(io::Error::other(
            "it is not a record; use another --out or --name",
        ));
    }
    // A power failure or a full disk can leave a part of a line.
    let complete = old
        .iter()
        .rposition(|byte| *byte == b'\n')
        .map_or(0, |at| at + 1);
    file.set_len(complete as u64)?;
    file.seek(io::SeekFrom::End(0))?;
    if complete == 0 {
        writeln!(file, "{HEADER}")?;
    }
    Ok(file)
}
