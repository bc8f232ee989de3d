//! The log of a server. It explains what the server did, and has the reports of its crashes.

use std::collections::VecDeque;

use redrill_node::Fact;
use redrill_process::Ended;

use crate::log::output::{LAST_LINES, last_lines};
use crate::log::server_lines::message;
use crate::scenario::passwords::HIDDEN;

/// The errors of the system, and what a server says if a write stores only a part.
const NO_SPACE: [&str; 3] = [
    "No space left on device",
    "Disk quota exceeded",
    "Short write while writing to the AOF",
];

#[derive(Default)]
pub(super) struct ServerLog {
    /// What the server has printed, and what is not a whole line yet.
    pub(super) unread: Vec<u8>,
    last: VecDeque<String>,
    /// How many lines of a crash report it has. Only the first ones say what happened.
    of_report: usize,
    /// The first failed assertion, panic or report of a sanitizer that is not recorded yet.
    crash: Option<Fact>,
    /// Whether that can be about a child, which ends without the server.
    may_be_of_child: bool,
    /// Whether it gave up a snapshot that it then found to be intact.
    refused_good_snapshot: bool,
    pub(super) reads_processor_counter: bool,
    /// Whether it could not write a file for lack of space, since this was last reset.
    pub(super) lacks_space: bool,
}

impl ServerLog {
    /// Takes the whole lines. A server repeats a line of its configuration that it refuses, and the command during which
    /// it crashes, so we remove the passwords.
    pub(super) fn take_lines(&mut self, passwords: &[String]) -> Vec<String> {
        let end = memchr::memrchr(b'\n', &self.unread).map_or(0, |last| last + 1);
        let text: Vec<u8> = self.unread.drain(..end).collect();
        let hide = |line: &str| match message(line) == line || line.contains("argv") {
            true => passwords
                .iter()
                .fold(line.to_owned(), |line, it| line.replace(it, HIDDEN)),
            false => line.to_owned(),
        };
        let lines: Vec<String> = String::from_utf8_lossy(&text).lines().map(hide).collect();
        lines.iter().for_each(|line| self.note(line));
        lines
    }

    fn note(&mut self, line: &str) {
        let message = message(line);
        if self.crash.is_none() {
            let is_child = line.split(' ').next().is_some_and(|it| it.ends_with(":C"));
            let signal = signal_in(message).filter(|_| is_child);
            self.crash = (assertion_in(message).or(signal)).or_else(|| sanitizer_report_in(line));
            self.may_be_of_child = is_child || message == line;
        }
        self.refused_good_snapshot |= line.ends_with("RDB looks OK! \\o/");
        self.reads_processor_counter |= message.starts_with("monotonic clock: X86 TSC");
        self.lacks_space |= NO_SPACE.iter().any(|it| message.contains(it));
        if !line.trim().is_empty() && self.of_report < LAST_LINES - 1 {
            self.of_report += usize::from(self.of_report > 0 || line.contains("BUG REPORT START"));
            self.last.push_back(line.to_owned());
            self.last
                .drain(..self.last.len().saturating_sub(LAST_LINES));
        }
    }

    /// While the server runs: why one of its children has crashed, such as the one that writes a snapshot.
    pub(super) fn take_crash_of_child(&mut self) -> Option<Fact> {
        self.crash.take_if(|_| self.may_be_of_child)
    }

    /// The crash that the log reports, also if the process has not ended yet.
    pub(super) const fn crash(&self) -> Option<&Fact> {
        self.crash.as_ref()
    }

    /// Why a process ended itself; `None` after an orderly shutdown.
    pub(super) fn fatal(&self, ended: Ended) -> Option<Fact> {
        match (ended, &self.crash) {
            // The exit code is that of the check of the snapshot.
            (Ended::Exit(_), None) if self.refused_good_snapshot => {
                Some(Fact::exited_in("rdbLoadRio"))
            }
            (_, Some(crash)) => Some(crash.clone()),
            (Ended::Exit(0), None) => None,
            (Ended::Signal(signal), None) => {
                Some(Fact::crashed_in(&format!("the server (signal {signal})")))
            }
            (Ended::Exit(code), None) => {
                let last = self.last_line();
                Some(Fact::Fatal {
                    error: format!("exit code {code}: {last}").into(),
                })
            }
        }
    }

    pub(super) fn last_line(&self) -> &str {
        self.last.back().map_or("", |line| message(line))
    }

    pub(super) fn last_lines(&self) -> String {
        last_lines(&self.last)
    }
}

fn assertion_in(message: &str) -> Option<Fact> {
    let condition = message
        .strip_prefix("==> ")
        .and_then(|it| it.split_once(" '")?.1.strip_suffix("' is not true"));
    let found = condition.or_else(|| message.strip_prefix("Guru Meditation: "));
    // A replica that cannot write ends on purpose (`replica-ignore-disk-write-errors`).
    found.map(
        |it| match it.starts_with("Replica was unable to write command to disk") {
            true => Fact::Fatal { error: it.into() },
            false => Fact::assertion_failed(it),
        },
    )
}

/// `Redis 7.0.15 crashed by signal: 11, si_code: 1`.
fn signal_in(message: &str) -> Option<Fact> {
    let signal = message
        .split_once(" crashed by signal: ")?
        .1
        .split(',')
        .next()?;
    Some(Fact::crashed_in(&format!("a child (signal {signal})")))
}

/// `SUMMARY: AddressSanitizer: heap-use-after-free /src/dict.c:12 in dictFind`. We leave out folders and addresses, so that
/// two builds with the same bug have the same report.
fn sanitizer_report_in(line: &str) -> Option<Fact> {
    let (tool, rest) = line.strip_prefix("SUMMARY: ")?.split_once("Sanitizer: ")?;
    let (kind, place) = rest.split_once(' ').unwrap_or((rest, ""));
    let (file, function) = place.rsplit_once(" in ").unwrap_or((place, ""));
    let file = file.rsplit('/').next().filter(|_| !file.starts_with('('));
    let place = match (function.trim(), file.unwrap_or_default().trim()) {
        ("", "") => String::new(),
        ("", file) => format!(" at {file}"),
        (function, _) => format!(" in {function}"),
    };
    Some(Fact::exited_in(&format!("{tool}Sanitizer ({kind}{place})")))
}
