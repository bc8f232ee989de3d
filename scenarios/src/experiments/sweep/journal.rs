//! Saves every finished run of a sweep, so that an interrupt loses none of them.
//!
//! The first line of `runs.ndjson` identifies the sweep. Each further line is a run and is written
//! as soon as the run has finished. An interrupt can leave an incomplete last line, which is
//! removed when the file is opened again.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use redrill_reports::saved::{self, BadResults};
use redrill_reports::summary::RunSummary;
use redrill_sim::limits::RESULT_MB;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::identity;
use super::plan::Sweep;
use crate::drill::text_file::{decode_text, read_file};

/// Finished runs by configuration index and seed.
pub type Finished = BTreeMap<(usize, u64), RunSummary>;

/// Says how the work to which a first line belongs differs from ours, if it does.
type Difference<'a> = &'a dyn Fn(Value) -> Result<Option<&'static str>, BadResults>;

/// The open file `runs.ndjson`.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: Mutex<OpenFile>,
}

/// An error in reading or writing the journal.
#[derive(thiserror::Error)]
pub enum JournalError {
    #[error("cannot use {}: {error}", path.display())]
    File {
        path: PathBuf,
        error: std::io::Error,
    },
    #[error(
        "{} contains the runs of another sweep: {what} differs. Choose another --out, or remove \
         the file to start again",
        path.display()
    )]
    OtherSweep { path: PathBuf, what: &'static str },
    #[error(
        "a newer version of redrill wrote {}. Install the newest redrill, or choose another --out",
        path.display()
    )]
    Newer { path: PathBuf },
    /// A line of the file is damaged.
    #[error(
        "{} is damaged in line {line}: {error}. {}",
        path.display(),
        match line {
            1 => "It may not be a file of redrill. Choose another --out, or move the file to start again",
            _ => "Remove this line to make its run again, or choose another --out",
        }
    )]
    Damaged {
        path: PathBuf,
        /// Line number, from 1.
        line: usize,
        error: serde_json::Error,
    },
}

redrill_sim::debug_as_display!(JournalError);

#[derive(Serialize)]
struct Line<'a> {
    configuration: usize,
    #[serde(flatten)]
    run: &'a RunSummary,
}

/// The part of a line that does not belong to the run.
#[derive(Deserialize)]
struct Place {
    configuration: usize,
}

impl Journal {
    /// Opens or creates `runs.ndjson` in a folder and reads the finished runs. A sweep with programs begins again, because
    /// we cannot know whether their code is still the same.
    ///
    /// # Errors
    /// [`JournalError`] if the file cannot be read or written, is damaged, or belongs to another
    /// sweep.
    pub fn open(folder: &Path, sweep: &Sweep) -> Result<(Self, Finished), JournalError> {
        let read_run = |line: Value| {
            let Place { configuration } = Place::deserialize(&line)?;
            let run = saved::run(line)?;
            Ok(((configuration, run.seed), run))
        };
        let difference = |first_line| identity::difference(first_line, sweep);
        let header = identity::header(sweep);
        let (journal, runs) = Self::open_for(folder, &header, &difference, read_run)?;
        if sweep.has_programs() {
            return Ok((journal.emptied(&header)?, Finished::new()));
        }
        Ok((journal, runs.into_iter().collect()))
    }

    /// The same for any kind of run. `header` is the first line of a new file.
    pub(in crate::experiments) fn open_for<T>(
        folder: &Path,
        header: &str,
        difference: Difference<'_>,
        read_run: impl Fn(Value) -> Result<T, serde_json::Error>,
    ) -> Result<(Self, Vec<T>), JournalError> {
        let path = folder.join("runs.ndjson");
        let failed = |error| JournalError::File {
            path: path.clone(),
            error,
        };
        std::fs::create_dir_all(folder).map_err(failed)?;
        let bytes = match read_file(&path, RESULT_MB) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            read => read.map_err(failed)?,
        };
        let size = bytes.len();
        let text = decode_text(&bytes).map_err(failed)?;
        let mut text = whole_lines(text);
        let finished = read(&path, &text, difference, read_run)?;
        if finished.is_empty() {
            // There is nothing to continue, so the file can get today's header.
            header.clone_into(&mut text);
        }
        if finished.is_empty() || text.len() != size {
            replace(&path, &text).map_err(failed)?;
        }
        let runs = text.split_once('\n').map_or("", |(_, runs)| runs);
        let file = Mutex::new(OpenFile {
            file: OpenOptions::new()
                .append(true)
                .open(&path)
                .map_err(failed)?,
            renewed: (!text.starts_with(header)).then(|| format!("{header}{runs}")),
        });
        Ok((Self { path, file }, finished))
    }

    fn emptied(self, header: &str) -> Result<Self, JournalError> {
        let path = self.path;
        match replace(&path, header) {
            Ok(file) => Ok(Self {
                path,
                file: Mutex::new(OpenFile {
                    file,
                    renewed: None,
                }),
            }),
            Err(error) => Err(JournalError::File { path, error }),
        }
    }

    /// Appends a finished run.
    ///
    /// # Errors
    /// [`JournalError::File`] if it cannot be written.
    pub fn append(&self, configuration: usize, run: &RunSummary) -> Result<(), JournalError> {
        self.append_line(&Line { configuration, run })
    }

    pub(in crate::experiments) fn append_line(
        &self,
        line: &impl Serialize,
    ) -> Result<(), JournalError> {
        let failed = |error| JournalError::File {
            path: self.path.clone(),
            error,
        };
        let text = serde_json::to_string(line);
        let text = text.map_err(|error| failed(error.into()))? + "\n";
        let mut open = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(renewed) = open.renewed.take() {
            open.file = replace(&self.path, &renewed).map_err(failed)?;
        }
        open.file.write_all(text.as_bytes()).map_err(failed)
    }
}

#[derive(Debug)]
struct OpenFile {
    file: File,
    /// The text with today's header, if another release began the file. It gets that before our first line, which the
    /// other release may not be able to read.
    renewed: Option<String>,
}

/// Returns the new file, for appending.
fn replace(path: &Path, text: &str) -> io::Result<File> {
    let new = path.with_file_name(".redrill-runs.new");
    std::fs::write(&new, text)?;
    std::fs::rename(&new, path)?;
    OpenOptions::new().append(true).open(path)
}

/// Removes the last line if an interrupt cut it off. Some editors remove only its line break.
fn whole_lines(mut text: String) -> String {
    let end = text.rfind('\n').map_or(0, |at| at + 1);
    match serde_json::from_str::<IgnoredAny>(&text[end..]) {
        Ok(_) => text.push('\n'),
        // Unless it begins like a header, the only line is somebody else's.
        Err(_) if end == 0 && !text.starts_with('{') => {}
        Err(_) => text.truncate(end),
    }
    text
}

fn read<T>(
    path: &Path,
    text: &str,
    difference: Difference<'_>,
    read_run: impl Fn(Value) -> Result<T, serde_json::Error>,
) -> Result<Vec<T>, JournalError> {
    let mut finished = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let damaged = |error| JournalError::Damaged {
            path: path.to_path_buf(),
            line: index + 1,
            error,
        };
        if line.trim().is_empty() {
            continue;
        }
        let value: Value = serde_json::from_str(line).map_err(damaged)?;
        if index == 0 {
            match difference(value) {
                Ok(None) => continue,
                Ok(Some(what)) => {
                    let path = path.to_path_buf();
                    return Err(JournalError::OtherSweep { path, what });
                }
                Err(BadResults::Malformed(error)) => return Err(damaged(error)),
                Err(_) => {
                    let path = path.to_path_buf();
                    return Err(JournalError::Newer { path });
                }
            }
        }
        finished.push(read_run(value).map_err(damaged)?);
    }
    Ok(finished)
}
