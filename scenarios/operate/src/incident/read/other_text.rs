//! Keeps what a file has besides log lines, such as a node list or `INFO`. A pipe cannot be read again for that.

use memchr::memmem::find;

use super::pastes::{self, Break};

/// The lines of one file that no server has logged.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OtherText {
    /// The path, or `standard input`.
    pub file: String,
    /// Whether the user has named only its folder.
    pub is_in_folder: bool,
    /// Log lines and crash reports are empty lines here, so that all other lines keep their numbers.
    pub text: String,
    pub log_lines: u64,
    pub has_slow_commands: bool,
    /// Whether the end is missing, because all files together have more text than `TEXT_MB`.
    pub is_cut: bool,
}

#[derive(Debug, Default)]
pub(super) struct Collector {
    pub(super) kept: OtherText,
    pub(super) breaks: Vec<Break>,
    most_bytes: usize,
    last_number: u32,
    follows_log_line: bool,
    /// A crash report has `INFO` and a node list. They are of the past, and must not pass for the present state.
    pub(super) is_in_crash_report: bool,
}

impl Collector {
    pub(super) fn new(most_bytes: usize) -> Self {
        Self {
            most_bytes,
            ..Self::default()
        }
    }

    pub(super) const fn log_line(&mut self, is_notice: bool) {
        self.kept.log_lines += 1;
        self.follows_log_line = true;
        self.is_in_crash_report &= !is_notice;
    }

    pub(super) fn other_line(&mut self, number: u32, line: &[u8]) {
        let line = line.trim_ascii_end();
        if self.kept.is_cut || line.is_empty() || line.contains(&0) || self.is_of_crash_report(line)
        {
            return;
        }
        let line = String::from_utf8_lossy(line);
        let empty_lines = (number - self.last_number).saturating_sub(1) as usize;
        if self.kept.text.len() + empty_lines + line.len() >= self.most_bytes {
            self.kept.is_cut = true;
            return;
        }
        self.kept
            .text
            .extend(std::iter::repeat_n('\n', empty_lines));
        self.kept.text.extend([&line, "\n"]);
        self.last_number = number;
        if std::mem::take(&mut self.follows_log_line) {
            self.breaks.push(Break {
                number,
                names_server: false,
            });
        }
        if let Some(last) = self.breaks.last_mut().filter(|_| !line.starts_with("```")) {
            last.names_server = pastes::names_server(&line);
        }
    }

    /// For a file that looked like an export, and has no log line. Only its `head` is still there.
    pub(super) fn instead_of_export(&mut self, head: &[u8], is_whole: bool) {
        for (number, line) in (1..).zip(head.split(|byte| *byte == b'\n')) {
            self.other_line(number, line);
        }
        self.kept.is_cut |= !is_whole;
    }

    /// People paste only a part of a report, so each section begins one, and their own words end it.
    fn is_of_crash_report(&mut self, line: &[u8]) -> bool {
        let has = |words: &str| find(line, words.as_bytes()).is_some();
        if has("BUG REPORT END") {
            self.is_in_crash_report = false;
            return true;
        }
        if [
            "BUG REPORT START",
            " OUTPUT ------",
            "------ STACK TRACE",
            "------ REGISTERS",
        ]
        .into_iter()
        .any(has)
        {
            self.is_in_crash_report = true;
        } else if self.is_in_crash_report {
            let introduces = line.ends_with(b":")
                && !line.ends_with(b"):")
                && has(" ")
                && !has("EIP:")
                && !has("Backtrace:");
            let is_command = line.starts_with(b"$ ") || has("-cli ") && !has("=");
            self.is_in_crash_report = !(introduces || is_command || line.starts_with(b"```"));
        }
        self.is_in_crash_report
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_beyond_the_limit_is_cut_at_a_line_end() {
        let mut collector = Collector::new(12);
        collector.other_line(2, b"first\r\n");
        assert!(!collector.kept.is_cut);
        collector.other_line(3, b"second\n");
        collector.other_line(4, b"3\n");
        assert_eq!(collector.kept.text, "\nfirst\n");
        assert!(collector.kept.is_cut);
    }
}
