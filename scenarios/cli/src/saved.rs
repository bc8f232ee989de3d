//! Reads the files that commands saved earlier.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use flate2::bufread::MultiGzDecoder;
use redrill::internal::{check_size, decoded, read_text_file};
use redrill::{FinishedRun, Outcome};
use redrill_sim::limits::RESULT_MB;
use redrill_sim::panics;
use redrill_sim::trace::Trace;
use redrill_sim::trace_io::{self, TraceError};

/// A small gzip file can unpack to more than fits into memory.
const MOST_UNPACKED_MB: u64 = 1000;

/// The file that a path stands for: itself, or if it is a folder, the first of `names` in it.
///
/// # Errors
/// A message if the folder contains none of them.
pub(crate) fn find(path: &Path, names: &[&str]) -> Result<PathBuf, String> {
    if !path.is_dir() {
        return Ok(path.to_owned());
    }
    let files = names.iter().map(|name| path.join(name));
    files.clone().find(|file| file.exists()).ok_or_else(|| {
        let path = path.display();
        match names {
            [name] => format!("{path} contains no {name}"),
            names => format!("{path} contains neither {}", names.join(" nor ")),
        }
    })
}

/// Reads a text file.
///
/// # Errors
/// A message that names the file.
pub(crate) fn text(path: &Path) -> Result<String, String> {
    read_text_file(path, RESULT_MB)
        .map_err(|error| format!("cannot read {}: {error}", path.display()))
}

/// [`redrill::replay`]. A file can break assumptions that hold for any run.
///
/// # Errors
/// A message that names the file.
pub(crate) fn replay(
    path: &Path,
    trace: &Trace,
    command: &str,
    each: &(dyn Fn(&FinishedRun<'_>) + Sync),
) -> Result<Outcome, String> {
    panics::catch(|| redrill::internal::replay(trace, command, each)).map_err(|why| {
        format!(
            "{}: its records contradict each other, so there is no verdict. If the file is as redrill wrote it, please report this bug: {why}",
            path.display()
        )
    })
}

/// Reads an event log, or the one in the folder of a run. It may be in gzip.
///
/// # Errors
/// A message that names the file.
pub(crate) fn log(path: &Path) -> Result<Trace, String> {
    let path = find(path, &["events.ndjson", "events.ndjson.gz"])?;
    crate::one_result::add_input(&path);
    let read = |path: &Path| {
        let cannot_open = |source| TraceError::Io { line: 0, source };
        let file = File::open(path).map_err(cannot_open)?;
        let size = file.metadata().map_err(cannot_open)?.len();
        check_size(size, RESULT_MB).map_err(cannot_open)?;
        let mut file = BufReader::new(file);
        let start = file.fill_buf().map_err(cannot_open)?;
        if matches!(start, [0x1f, 0x8b, ..]) {
            return unpacked_log(file);
        }
        trace_io::read(BufReader::new(decoded(file)))
    };
    let trace = read(&path).map_err(|error| {
        let because = std::error::Error::source(&error);
        let because = because.map_or_else(String::new, |source| format!(": {source}"));
        format!("{}: {error}{because}", path.display())
    })?;
    if let Some(damage) = trace.damage() {
        return Err(format!(
            "{}: {damage}. Use the file as redrill wrote it",
            path.display()
        ));
    }
    Ok(trace)
}

fn unpacked_log(file: impl BufRead) -> Result<Trace, TraceError> {
    let mut unpacked = MultiGzDecoder::new(file).take(MOST_UNPACKED_MB * 1_000_000 + 1);
    let trace = trace_io::read(BufReader::new(decoded(&mut unpacked)));
    if unpacked.limit() == 0 {
        let problem =
            format!("it unpacks to more than {MOST_UNPACKED_MB} MB; unpack it with gunzip first");
        return Err(TraceError::Io {
            line: 0,
            source: io::Error::new(io::ErrorKind::FileTooLarge, problem),
        });
    }
    trace
}
