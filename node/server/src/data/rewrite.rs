//! Rewrites of the append-only file (`BGREWRITEAOF`).
//!
//! A rewrite opens a new increment for further commands and writes the current keyspace to a new
//! base file in the background (`rewriteAppendOnlyFileBackground`). When the base is complete, a new
//! manifest replaces the old files (`backgroundRewriteDoneHandler`).

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::BytesMut;
use redrill_node::formats::aof;
use redrill_node::formats::rdb::{self, Aux};
use redrill_node::formats::resp;
use redrill_node::{LogLevel, Rewrite};

use super::save::write_durably;
use super::{CancelFlag, DataFiles, Increment, Lines, file_name};
use crate::file_system::{DataFile, FileSystem, OpenMode, os_error_text};

/// Writes a new base file. Can run on any thread.
pub(crate) struct RewriteJob {
    files: Arc<dyn FileSystem>,
    rewrite: Rewrite,
    created_s: i64,
    temp_path: PathBuf,
    cancel: CancelFlag,
}

/// The job to run in the background, and the previous increment, which the caller must sync.
pub(crate) type StartedRewrite = (RewriteJob, Option<Box<dyn DataFile>>);

pub(crate) struct RewriteOutcome {
    lines: Lines,
    /// Length of the new base, bytes.
    result: io::Result<u64>,
    temp_path: PathBuf,
    as_rdb: bool,
    cancel: CancelFlag,
}

impl DataFiles {
    /// Starts a rewrite. Commands are appended to a new increment from now on.
    pub(crate) fn start_rewrite(
        &mut self,
        rewrite: Rewrite,
        created_s: i64,
    ) -> Result<StartedRewrite, Box<str>> {
        let opened = self
            .create_append_folder()
            .and_then(|()| self.open_new_increment(rewrite.first));
        let old = opened.map_err(|error| Box::<str>::from(os_error_text(&error)))?;
        self.cancel_rewrite();
        let cancel = CancelFlag::default();
        self.rewrite = Some(cancel.clone());
        let pid = std::process::id();
        self.notice(format!(
            "Background append only file rewriting started by pid {pid}"
        ));
        let job = RewriteJob {
            files: Arc::clone(&self.files),
            rewrite,
            created_s,
            temp_path: self.temp_path("temp-rewriteaof-bg", "aof"),
            cancel,
        };
        Ok((job, old))
    }

    /// Opens a new increment and returns the previous one (`openNewIncrAofForAppend`). The first
    /// increment is temporary until its base exists. Does nothing if `appendonly` is off.
    fn open_new_increment(&mut self, first: bool) -> io::Result<Option<Box<dyn DataFile>>> {
        if !first && self.increment.is_none() {
            return Ok(None);
        }
        if !self.buffer.is_empty() && self.increment.is_some() {
            // The new base will contain the commands that could not be written. If they were also
            // appended to the new increment, they would be executed twice when the file is loaded.
            return Err(io::Error::other("what was appended could not be written"));
        }
        let mut manifest = self.manifest.clone();
        let name = if first {
            self.paths.temporary_increment_name()
        } else {
            manifest.new_increment(&self.paths.appendfilename)
        };
        let opened = self
            .files
            .open(&self.paths.in_append_folder(&name), OpenMode::Truncate);
        let file = opened.map_err(|error| self.cannot_open(&name, error))?;
        if !first {
            self.persist_manifest(&manifest)?;
            self.manifest = manifest;
        }
        self.notice(format!(
            "Creating AOF incr file {name} on background rewrite"
        ));
        let increment = Increment {
            file,
            len: 0,
            is_temporary: first,
        };
        Ok(self.increment.replace(increment).map(|old| old.file))
    }

    /// Puts a new base into use. Returns the result for the node, or `None` if the rewrite was
    /// cancelled.
    pub(crate) fn finish_rewrite(&mut self, done: RewriteOutcome) -> Option<Result<u64, Box<str>>> {
        if done.cancel.is_cancelled() {
            let _ = self.files.remove(&done.temp_path);
            return None;
        }
        self.rewrite = None;
        self.lines.extend(done.lines);
        let installed = match done.result {
            Ok(len) => {
                self.notice("Background AOF rewrite terminated with success");
                self.install_base(&done.temp_path, done.as_rdb)
                    .map(|()| len)
            }
            Err(error) => {
                self.warn("Background AOF rewrite terminated with error");
                Err(error)
            }
        };
        if installed.is_ok() {
            self.remove_history();
            self.notice("Background AOF rewrite finished successfully");
        } else {
            let _ = self.files.remove(&done.temp_path);
            self.drop_temporary_increment();
        }
        Some(installed.map_err(|error| os_error_text(&error).into()))
    }

    /// Renames a new base (and a temporary increment) to its final name and replaces the manifest.
    fn install_base(&mut self, temp_path: &std::path::Path, as_rdb: bool) -> io::Result<()> {
        let mut manifest = self.manifest.clone();
        let base = manifest.new_base(&self.paths.appendfilename, as_rdb);
        let base_path = self.paths.in_append_folder(&base);
        self.files
            .rename(temp_path, &base_path)
            .inspect_err(|error| {
                let temp_path = file_name(temp_path);
                self.warn(format!(
                "Error trying to rename the temporary AOF base file {temp_path} into {base}: {}",
                os_error_text(error)
            ));
            })?;
        let temp_path = file_name(temp_path);
        self.notice(format!(
            "Successfully renamed the temporary AOF base file {temp_path} into {base}"
        ));
        if self.has_temporary_increment() {
            let temporary = self.paths.temporary_increment_name();
            let increment = manifest.new_increment(&self.paths.appendfilename);
            let (from, to) = (
                self.paths.in_append_folder(&temporary),
                self.paths.in_append_folder(&increment),
            );
            self.files.rename(&from, &to).inspect_err(|error| {
                self.warn(format!(
                    "Error trying to rename the temporary AOF incr file {temporary} into \
                     {increment}: {}",
                    os_error_text(error)
                ));
                let _ = self.files.remove(&base_path);
            })?;
            self.notice(format!(
                "Successfully renamed the temporary AOF incr file {temporary} into {increment}"
            ));
        }
        manifest.retire_increments(self.increment.is_some());
        self.persist_manifest(&manifest).inspect_err(|_| {
            let _ = self.files.remove(&base_path);
        })?;
        self.manifest = manifest;
        if let Some(increment) = &mut self.increment {
            increment.is_temporary = false;
        }
        Ok(())
    }

    fn has_temporary_increment(&self) -> bool {
        let increment = self.increment.as_ref();
        increment.is_some_and(|increment| increment.is_temporary)
    }

    pub(super) fn cancel_rewrite(&mut self) {
        if let Some(running) = self.rewrite.take() {
            running.cancel();
        }
    }

    /// Removes the temporary increment after the first rewrite failed. Without a base it is useless.
    fn drop_temporary_increment(&mut self) {
        if self.has_temporary_increment() {
            self.increment = None;
            self.buffer.clear();
            let name = self.paths.temporary_increment_name();
            self.notice(format!(
                "Removing the temp incr aof file {name} in the background"
            ));
            let _ = self.files.remove(&self.paths.in_append_folder(&name));
        }
    }

    /// Writes an empty base when the server starts with `appendonly` for the first time
    /// (`aofOpenIfNeededOnServerStart`).
    pub(super) fn create_first_base(&mut self, rewrite: Rewrite, created_s: i64) -> io::Result<()> {
        let as_rdb = rewrite.as_rdb;
        let job = RewriteJob {
            files: Arc::clone(&self.files),
            rewrite,
            created_s,
            temp_path: self.temp_path("temp-rewriteaof", "aof"),
            cancel: CancelFlag::default(),
        };
        let done = job.run();
        self.lines.extend(
            done.lines
                .into_iter()
                .filter(|(level, _)| *level == LogLevel::Warning),
        );
        done.result?;
        let mut manifest = self.manifest.clone();
        let name = manifest.new_base(&self.paths.appendfilename, as_rdb);
        self.files
            .rename(&done.temp_path, &self.paths.in_append_folder(&name))?;
        self.manifest = manifest.clone();
        self.notice(format!("Creating AOF base file {name} on server start"));
        self.persist_manifest(&manifest)
    }
}

impl RewriteJob {
    /// Writes the base to its temporary path.
    pub(crate) fn run(self) -> RewriteOutcome {
        let mut content = BytesMut::new();
        let snapshot = &self.rewrite.snapshot;
        if self.rewrite.as_rdb {
            let aux = Aux {
                redis_version: None,
                created_s: Some(self.created_s),
                used_memory_bytes: i64::try_from(self.rewrite.used_memory_bytes).ok(),
                replication: None,
                aof_base: Some(true),
            };
            rdb::encode_with(snapshot, &aux, &mut content);
        } else {
            for source in &snapshot.libraries {
                resp::encode_command(&[b"FUNCTION".as_slice(), b"LOAD", source], &mut content);
            }
            aof::encode_entries(&snapshot.entries, &mut content);
        }
        let written = write_durably(&*self.files, &self.temp_path, &content);
        let line = match &written {
            Ok(()) => {
                let temp_path = file_name(&self.temp_path);
                let line = format!("Successfully created the temporary AOF base file {temp_path}");
                (LogLevel::Notice, line)
            }
            Err(error) => {
                let reason = os_error_text(error);
                let line = format!("Write error writing append only file on disk: {reason}");
                (LogLevel::Warning, line)
            }
        };
        if written.is_err() || self.cancel.is_cancelled() {
            let _ = self.files.remove(&self.temp_path);
        }
        RewriteOutcome {
            lines: vec![line],
            result: written.map(|()| content.len() as u64),
            temp_path: self.temp_path,
            as_rdb: self.rewrite.as_rdb,
            cancel: self.cancel,
        }
    }
}
