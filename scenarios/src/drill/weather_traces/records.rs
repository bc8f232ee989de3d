//! Reads a folder with the files of `redrill record`.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use redrill_sim::limits::{NODES, RECORDING_MB};

use super::table::{Columns, Line, LineError, lines};
use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::record::{Entry, Event};
use crate::drill::source::{Sources, Span};
use crate::drill::suggest::did_you_mean;

const COLUMNS: Columns = Columns {
    needed: &["unix_s", "event", "ms"],
    optional: &["name"],
};

/// What was measured on one host.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) name: String,
    addresses: Vec<String>,
    /// When the recorder ran, in order.
    pub(super) observed: Vec<Range<u64>>,
    /// When the host was paused, in order.
    paused: Vec<Range<u64>>,
    /// In order of time.
    pub(super) entries: Vec<Entry>,
}

/// The records in a folder, by name. `span` is where the drill names the folder.
pub(super) fn read(
    folder: &Path,
    span: Span,
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) -> Vec<Record> {
    let unusable = |path: &Path, why: String| {
        Draft::error(
            format!("cannot read {}: {why}", path.display()),
            span,
            "records given here",
        )
        .help(
            "the folder needs one file of `redrill record` for each host, and no other .csv files",
        )
    };
    let paths = files(folder).unwrap_or_else(|error| {
        diagnostics.add(unusable(folder, error.to_string()));
        Vec::new()
    });
    let mut records: Vec<Record> = Vec::new();
    for path in paths {
        let record =
            crate::drill::text_file::read_text_file(&path, RECORDING_MB).and_then(|text| {
                let whole = sources.add(path.display().to_string(), complete_lines(&text));
                let entries = lines(Some(whole), &COLUMNS, sources, diagnostics, entry);
                Record::of(entries)
                    .ok_or_else(|| io::Error::other("it does not begin with the event `start`"))
            });
        match record {
            Ok(record) if records.iter().any(|it| it.name == record.name) => {
                diagnostics.add(unusable(
                    &path,
                    format!("it is the second record of {}", record.name),
                ));
            }
            Ok(record) => records.push(record),
            Err(error) => diagnostics.add(unusable(&path, error.to_string())),
        }
    }
    records.sort_by(|one, other| one.name.cmp(&other.name));
    records
}

fn files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    if folder.is_file() {
        return Ok(vec![folder.to_owned()]);
    }
    let (mut paths, mut bytes) = (Vec::new(), 0);
    for file in std::fs::read_dir(folder)? {
        let file = file?;
        let name = file.file_name().to_string_lossy().to_lowercase();
        // Archives from macOS have a hidden file beside each real one.
        if name.ends_with(".csv") && !name.starts_with('.') && file.path().is_file() {
            bytes += file.path().metadata()?.len();
            paths.push(file.path());
        }
    }
    crate::drill::text_file::check_size(bytes, RECORDING_MB)?;
    NODES.check(paths.len() as u64).map_err(io::Error::other)?;
    paths.sort();
    match paths.is_empty() {
        true => Err(io::Error::other("it contains no records")),
        false => Ok(paths),
    }
}

/// A file that was copied while it grew can end in the middle of a number or an address.
fn complete_lines(text: &str) -> &str {
    // A recorder ends with `alive`, and a part of that line is harmless as soon as it has its length.
    let is_end = |line: &str| {
        let line = line.to_ascii_lowercase();
        line.split_once("alive")
            .is_some_and(|(_, rest)| rest.contains('0'))
    };
    match text.rsplit_once('\n') {
        Some((complete, last)) if !is_end(last) => complete,
        Some(_) | None => text,
    }
}

fn entry(line: &Line<'_>) -> Result<Entry, LineError> {
    let (time, event) = (line.field(0), line.field(1));
    let unix_s = time.number()?.filter(|it| (0.0..1e11).contains(it));
    let unix_s = unix_s.ok_or_else(|| {
        time.error(
            format!("`{}` is not a time", time.text),
            "expected seconds since 1970",
        )
    })?;
    let known = Event::ALL
        .into_iter()
        .find(|it| it.name().eq_ignore_ascii_case(event.text));
    let known = known.ok_or_else(|| LineError {
        help: did_you_mean(event.text, Event::ALL.map(Event::name)),
        ..event.error(
            format!("unknown event `{}`", event.text),
            "not an event of a record",
        )
    })?;
    let at_us = (unix_s * 1e3).round() as u64 * 1000;
    Ok(Entry::new(
        at_us,
        known,
        line.time_us(2)?,
        line.field(3).text,
    ))
}

impl Record {
    fn of(mut entries: Vec<Entry>) -> Option<Self> {
        let name = entries
            .first()
            .filter(|it| it.event == Event::Start)?
            .name
            .clone();
        let sessions = entries.chunk_by(|_, next| next.event != Event::Start);
        let observed =
            union(sessions.map(|it| it[0].at_us..it.iter().map(Entry::end_us).max().unwrap_or(0)));
        entries.sort_by_key(|entry| entry.at_us);
        let all = |event| entries.iter().filter(move |it| it.event == event);
        Some(Self {
            name,
            addresses: all(Event::Address).map(|it| it.name.clone()).collect(),
            observed,
            paused: union(all(Event::Pause).map(|it| it.at_us..it.end_us())),
            entries,
        })
    }

    /// Its name and its addresses.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.name)
            .chain(&self.addresses)
            .map(String::as_str)
    }

    /// Whether the host was paused for most of a measurement. Then the disk or the link was not the cause.
    pub(super) fn was_paused_during(&self, entry: &Entry) -> bool {
        let paused = parts_within(&self.paused, entry.at_us..entry.end_us());
        paused.map(|part| part.end - part.start).sum::<u64>() * 2 > entry.lasts_us
    }
}

/// The same times in order, without overlaps.
fn union(times: impl Iterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut times: Vec<Range<u64>> = times.filter(|time| !time.is_empty()).collect();
    times.sort_by_key(|time| time.start);
    times.dedup_by(|next, kept| {
        let overlaps = next.start <= kept.end;
        if overlaps {
            kept.end = kept.end.max(next.end);
        }
        overlaps
    });
    times
}

/// The parts of `times`, which are in order, that are within another time.
pub(super) fn parts_within(
    times: &[Range<u64>],
    Range { start, end }: Range<u64>,
) -> impl Iterator<Item = Range<u64>> {
    let first = times.partition_point(|time| time.end <= start);
    let overlapping = times[first..]
        .iter()
        .take_while(move |time| time.start < end);
    overlapping.map(move |time| time.start.max(start)..time.end.min(end))
}
