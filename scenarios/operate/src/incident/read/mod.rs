//! Reads the files once, and keeps the lines that mean something.

mod csv_columns;
mod cut_lines;
pub(super) mod dates;
pub(super) mod daylight_saving;
pub(super) mod error;
mod file_formats;
mod json_records;
pub(super) mod knowledge;
mod line_prefixes;
pub(super) mod log_names;
pub(super) mod logs;
mod node_labels;
mod open_files;
mod other_text;
mod pastes;
pub(super) mod processes;
pub(crate) mod slowlog;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;

use indexmap::{IndexMap, IndexSet};
use redrill_sim::limits::TEXT_MB;
use redrill_sim::server_lines::phrases::{Known, after, between};
use redrill_sim::server_lines::remarks::Remark;
use redrill_sim::server_lines::unimportant::is_unimportant;
use redrill_sim::server_lines::words::{Ending, Said};
use rustc_hash::FxBuildHasher;

use daylight_saving::{ClockChanges, HOUR_MS};
use error::IncidentError;
use file_formats::Scanner;
use line_prefixes::{Entry, Precision};
use node_labels::Label;
use open_files::LogFile;
use other_text::Collector;

pub(crate) use csv_columns::Naming;
pub(crate) use cut_lines::Topic;
pub(crate) use line_prefixes::Role;
pub use other_text::OtherText;
pub(crate) use pastes::CONTAINER_PIDS;

/// A line of a server. A long log has millions, so it is small.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Line {
    /// See [`dates`] and [`daylight_saving`].
    pub(crate) at_ms: i64,
    pub(crate) said: Said,
    pub(crate) hint: Option<Hint>,
    pub(crate) pid: u32,
    pub(crate) role: Role,
    precision: Precision,
    /// The index in [`Input::files`].
    pub(crate) file: u16,
    /// Counted from 1.
    pub(crate) number: u32,
    /// The index in [`Input::texts`]. Lines with the same text have the same.
    pub(crate) text: u32,
}

/// Why a line is kept with its text, although it is [`Said::Other`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Hint {
    /// Too little is left to read it.
    Cut(Topic),
    /// The server is about to start a child process.
    WillFork(ForkFor),
    /// The server has started a child process.
    Forks,
    /// A child process says how much memory was copied for it.
    CopyOnWrite,
    /// The server creates or syncs its append-only file.
    UsesAof,
    /// That is also how Redis 6.2 creates one after `CONFIG SET appendonly yes`.
    RewroteAof,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ForkFor {
    Sync,
    Save,
    Rewrite,
}

impl Hint {
    fn of_aof(text: &[u8]) -> Option<Self> {
        if text.starts_with(b"Background AOF rewrite finished") {
            return Some(Self::RewroteAof);
        }
        after(text, &["Creating AOF ", "Calling fsync() on the AOF"]).map(|_| Self::UsesAof)
    }

    fn of_child_process(entry: &Entry<'_>) -> Option<Self> {
        if entry.role == Role::Child {
            let size = between(entry.text, b"used by copy-on-write")
                .or_else(|| after(entry.text, &["Fork CoW for "]));
            return size.map(|_| Self::CopyOnWrite);
        }
        let text = entry.text;
        if text.starts_with(b"Starting BGSAVE for SYNC") {
            return Some(Self::WillFork(ForkFor::Sync));
        } else if text.starts_with(b"Starting automatic rewriting of AOF") {
            return Some(Self::WillFork(ForkFor::Rewrite));
        } else if text.trim_ascii_end().ends_with(b" seconds. Saving...") {
            return Some(Self::WillFork(ForkFor::Save));
        }
        between(after(text, &["Background "])?, b" started by pid ").map(|_| Self::Forks)
    }
}

impl Line {
    /// Whether it is the cause in a crash report.
    pub(crate) const fn is_crash(&self) -> bool {
        matches!(
            self.said,
            Said::Ends(Ending::Signal(_) | Ending::Assertion | Ending::Panic | Ending::OutOfMemory)
        )
    }

    pub(crate) const fn is_cut(&self) -> bool {
        matches!(self.hint, Some(Hint::Cut(_)))
    }

    /// Whether it is cut within its time, so that it may be as late as the next line.
    pub(crate) fn lacks_time(&self) -> bool {
        self.precision == Precision::NoTime
    }

    /// Whether the line is cut, and may have been about this.
    pub(crate) fn may_hide(&self, topic: Topic) -> bool {
        matches!(self.hint, Some(Hint::Cut(hidden)) if hidden == topic || hidden == Topic::Anything)
    }

    /// Whether a search for failures would have left the line out. A log that has such a line is not filtered.
    pub(crate) const fn is_routine(&self) -> bool {
        self.said.is_aside() && !self.is_cut()
    }
}

/// The lines that a file, or a collector, presents as those of one node.
#[derive(Debug, Default)]
pub(crate) struct Stream {
    /// The path of its file and its label, separated by `/`.
    pub(crate) name: String,
    /// In the order of time, each once.
    pub(crate) lines: Vec<Line>,
    /// Whether it has any line below the level `warning`.
    pub(crate) has_notices: bool,
    /// Whether a collector has named the node.
    pub(crate) has_label: bool,
}

/// Everything that was read.
#[derive(Debug, Default)]
pub(crate) struct Input {
    /// The names of the files.
    pub(crate) files: Vec<String>,
    /// The files without a line of a server, each with the reason if it could not be read.
    pub(crate) skipped: Vec<(usize, Option<String>)>,
    /// The tables in which no column is known to name the node.
    pub(crate) tables: Vec<(usize, Naming)>,
    /// One for each file.
    pub(crate) other_text: Vec<OtherText>,
    pub(crate) slow_commands: Vec<slowlog::SlowCommand>,
    /// The indexes of the files that have some.
    pub(crate) slowlogs: Vec<usize>,
    pub(crate) known: Known,
    texts: IndexSet<Box<[u8]>, FxBuildHasher>,
    /// The number of lines that servers wrote.
    pub(crate) count: u64,
    pub(crate) lacks_years: bool,
    pub(crate) clock_changes: ClockChanges,
    /// The start of each hour with a line, in local time.
    hours_ms: BTreeSet<i64>,
    /// Those of these lines, see [`dates::zone`].
    zones: BTreeSet<Vec<u8>>,
}

/// The streams by the path of their log and their label. A pipe has no path, but its number.
type Streams = IndexMap<(String, usize, String), Stream, FxBuildHasher>;

/// [`Line::text`] of [`Said::Other`] without a hint.
const NO_TEXT: u32 = u32::MAX;

/// Of a longer text, only the start is kept.
const LONGEST_TEXT: usize = 400;

impl Input {
    pub(crate) fn read(
        paths: &[PathBuf],
        node_field: Option<&str>,
    ) -> Result<(Self, Vec<Stream>), IncidentError> {
        let (mut input, mut streams) = (Self::default(), Streams::default());
        let mut breaks = Vec::new();
        let mut free_bytes = TEXT_MB.most as usize * 1_000_000;
        for path in paths {
            let unreadable = |file| |error| IncidentError::Unreadable { file, error };
            for file in LogFile::all(path).map_err(unreadable(path.display().to_string()))? {
                let (index, before) = (input.files.len(), input.count);
                input.files.push(file.shown());
                let mut other = Collector::new(free_bytes);
                let read = input.read_file(&file, node_field, &mut streams, &mut other);
                free_bytes -= other.kept.text.len();
                breaks.push(other.breaks);
                let slow_commands = slowlog::in_text(&other.kept.text);
                let is_slowlog = !slow_commands.is_empty();
                input.slow_commands.extend(slow_commands);
                input.slowlogs.extend(is_slowlog.then_some(index));
                input.other_text.push(OtherText {
                    file: file.shown(),
                    is_in_folder: file.is_in_folder,
                    has_slow_commands: is_slowlog,
                    ..other.kept
                });
                match read {
                    Ok(()) if input.count == before && !is_slowlog => {
                        input.skipped.push((index, None))
                    }
                    Ok(()) => {}
                    Err(error) if file.is_in_folder => {
                        input.skipped.push((index, Some(error.to_string())))
                    }
                    Err(error) => return Err(unreadable(file.shown())(error)),
                }
            }
        }
        for stream in streams.values_mut() {
            input.complete_ids(&mut stream.lines);
        }
        streams.retain(|_, stream| !stream.lines.is_empty());
        let mut logs: Vec<Stream> = streams
            .into_values()
            .flat_map(|stream| pastes::split(stream, &breaks))
            .map(Stream::oldest_first)
            .collect();
        let has_fixed_zone = input.zones.len() == 1 && !input.zones.contains(&Vec::new());
        if !has_fixed_zone {
            input.clock_changes = ClockChanges::remove(&mut logs, &input.hours_ms);
        }
        for log in &mut logs {
            in_order(&mut log.lines);
            keep_first_crashes(&mut log.lines);
        }
        Ok((input, logs))
    }

    /// Any file can have the whole id, so this is done after all are read.
    fn complete_ids(&mut self, lines: &mut [Line]) {
        for line in lines.iter_mut().filter(|line| line.is_cut()) {
            if let Some(said) = cut_lines::read_with_whole_ids(&self.text(line), &mut self.known) {
                line.said = said;
                line.hint = None;
            }
        }
    }

    fn read_file(
        &mut self,
        file: &LogFile,
        node_field: Option<&str>,
        streams: &mut Streams,
        other: &mut Collector,
    ) -> io::Result<()> {
        let too_many = |_| io::Error::other("there are too many files: name only the logs");
        let index = u16::try_from(self.files.len() - 1).map_err(too_many)?;
        let log = file.log();
        let mut last: Option<(Label, usize)> = None;
        let found = |number, label: Label, entry: &Entry<'_>| {
            let stream = match &last {
                Some((same, stream)) if *same == label => *stream,
                _ => stream_of(streams, &log, index, &label),
            };
            last = Some((label, stream));
            let line = self.line(index, number, entry);
            streams[stream].add(line, entry.is_notice);
        };
        let mut scanner = Scanner {
            node_field,
            latest_ms: file.written_ms(),
            found,
            headings: BTreeMap::new(),
            other,
        };
        let naming = scanner.scan(file.open()?)?;
        self.tables
            .extend((naming != Naming::Known).then_some((index.into(), naming)));
        Ok(())
    }

    fn line(&mut self, file: u16, number: u32, entry: &Entry<'_>) -> Line {
        self.count += 1;
        self.lacks_years |= entry.precision == Precision::NoYear;
        if matches!(entry.precision, Precision::Whole | Precision::NoYear) {
            self.hours_ms
                .insert(entry.at_ms - entry.at_ms.rem_euclid(HOUR_MS));
            if !self.zones.contains(entry.zone) {
                self.zones.insert(entry.zone.to_vec());
            }
        }
        let read = self.known.read(entry.text).map(|said| match said {
            // A replica without masterauth sends no AUTH, so it is the next command that fails.
            Said::CopyFailed | Said::Remark(Remark::HandshakeFails)
                if between(entry.text, b"NOAUTH").is_some() =>
            {
                Said::CannotAuthenticate
            }
            said => said,
        });
        let hint = cut_lines::topic(entry.text, read)
            .map(Hint::Cut)
            .or_else(|| Hint::of_child_process(entry))
            .or_else(|| Hint::of_aof(entry.text));
        let said = hint.map(|_| Said::Other).or(read).or_else(|| {
            let is_shown = !entry.is_notice && !is_unimportant(entry.text);
            is_shown.then_some(Said::Remark(Remark::UnknownWarning))
        });
        let kept = &entry.text[..entry.text.len().min(LONGEST_TEXT)];
        let text = said.map(|_| {
            let index = self.texts.get_index_of(kept);
            index.unwrap_or_else(|| self.texts.insert_full(kept.into()).0)
        });
        Line {
            at_ms: entry.at_ms,
            said: said.unwrap_or(Said::Other),
            hint,
            pid: entry.pid,
            role: entry.role,
            precision: entry.precision,
            file,
            number,
            text: text.map_or(NO_TEXT, |index| index as u32),
        }
    }

    /// What the server wrote, without control characters. Empty for [`Said::Other`] without a hint.
    pub(crate) fn text(&self, line: &Line) -> String {
        let text = self.texts.get_index(line.text as usize);
        let text = String::from_utf8_lossy(text.map_or(&[], |text| text));
        text.trim().replace(char::is_control, " ")
    }
}

fn stream_of(streams: &mut Streams, log: &str, file: u16, label: &Label) -> usize {
    let (log, pipe) = match (label.is_unique, log) {
        (true, _) => ("", 0),
        (false, "") => ("", usize::from(file) + 1),
        (false, log) => (log, 0),
    };
    let entry = streams.entry((log.to_owned(), pipe, label.name.clone()));
    let index = entry.index();
    entry.or_insert_with(|| Stream {
        name: format!("{log}/{}", label.name),
        has_label: !label.name.is_empty(),
        ..Stream::default()
    });
    index
}

impl Stream {
    fn add(&mut self, mut line: Line, is_notice: bool) {
        if line.precision == Precision::NoTime {
            let Some(before) = self
                .lines
                .iter()
                .rfind(|before| before.precision != Precision::NoZone)
            else {
                return;
            };
            line.at_ms = before.at_ms;
        }
        self.has_notices |= is_notice;
        // Of lines that only show that a process runs, the first and the last say everything.
        let is_alike = |other: &Line| {
            other.text == NO_TEXT && other.pid == line.pid && other.role == line.role
        };
        match &mut self.lines[..] {
            [.., first, last] if is_alike(first) && is_alike(last) && is_alike(&line) => {
                *last = line
            }
            _ if line.role == Role::Child && (line.text == NO_TEXT || line.is_cut()) => {}
            _ => self.lines.push(line),
        }
    }

    fn oldest_first(mut self) -> Self {
        for lines in self.lines.chunk_by_mut(|one, other| one.file == other.file) {
            give_zones(lines);
            // Lines of the same millisecond keep their order, so we must know which way the file runs.
            let steps = lines
                .windows(2)
                .map(|it| (it[1].at_ms - it[0].at_ms).signum());
            if steps.sum::<i64>() < 0 {
                lines.reverse();
            }
        }
        self
    }
}

/// A process crashes only once. It may fail again while it writes its report, and old servers end each report by a signal.
fn keep_first_crashes(lines: &mut Vec<Line>) {
    const REPORT_MS: i64 = 1000;
    let mut crash: Option<Line> = None;
    lines.retain(|line| {
        if processes::is_of_start(line.said) {
            crash = None;
        }
        if !line.is_crash() {
            return true;
        }
        let is_again = crash
            .is_some_and(|first| first.pid == line.pid && line.at_ms - first.at_ms < REPORT_MS);
        if !is_again {
            crash = Some(*line);
        }
        !is_again
    });
}

/// Sorts lines by time, and removes those that occur twice.
pub(crate) fn in_order(lines: &mut Vec<Line>) {
    /// Limits the work for a log in which all lines have the same time.
    const COMPARED: usize = 200;
    lines.sort_by_key(|line| line.at_ms);
    let mut kept = 0;
    for index in 0..lines.len() {
        let line = lines[index];
        let before = lines[..kept].iter().rev().take(COMPARED);
        let mut same_time = before.take_while(|it| it.at_ms == line.at_ms);
        if line.is_cut()
            || !same_time.any(|it| (it.text, it.pid, it.role) == (line.text, line.pid, line.role))
        {
            lines[kept] = line;
            kept += 1;
        }
    }
    lines.truncate(kept);
}

/// A line of a signal handler gets the time of the line beside it with which the server reacts.
fn give_zones(lines: &mut [Line]) {
    for index in 0..lines.len() {
        let line = lines[index];
        if line.precision != Precision::NoZone {
            continue;
        }
        let is_reaction = |other: &&Line| {
            let by_ms = other.at_ms - line.at_ms;
            let zones_ms = dates::nearest_zones_ms(by_ms);
            (0..2000).contains(&(by_ms - zones_ms)) && zones_ms.abs() <= 14 * 3_600_000
        };
        let mut beside = [index + 1, index.wrapping_sub(1)]
            .into_iter()
            .filter_map(|it| lines.get(it));
        lines[index].at_ms = beside.find(is_reaction).map_or(line.at_ms, |it| it.at_ms);
    }
}
