//! What the event log and messages say about a program: its output, and how it has ended.

use std::collections::VecDeque;
use std::io;
use std::path::Path;

use redrill_process::{Ended, Launch};
use redrill_tracer::{Stuck, Tracer};

use crate::log::messages::Messages;
use crate::log::output::{Excerpt, SEARCHED_LINES, last_lines};
use crate::log::recorder::Recorder;
use crate::log::trace::{ClientNumber, Event, ProcessChange};
use crate::scenario::words::list;
use crate::scenario::{ClientSpec, CrashKind};

/// How much of its output the event log gets.
const MOST_LINES: usize = 100_000;
const LINE_BYTES: usize = 4_000;

const SIGTERM: i32 = 15;

const USE_SERVE: &str = "`redrill serve` runs the cluster on real ports, for any program";

/// The event log, and the present time.
type Now<'a> = (&'a mut Recorder, u64);

pub(super) struct Process<'a> {
    pub(super) client: ClientNumber,
    pub(super) spec: &'a ClientSpec,
    /// Its real path differs between runs.
    temporary: String,
    /// What it has printed, and what is not a whole line yet.
    unread: Vec<u8>,
    last: VecDeque<String>,
    lines: usize,
    got_sigterm: bool,
    /// Whether it was told that the drill is over.
    knows_end: bool,
    /// Whether its first `SIGTERM` was that at the end of the drill.
    has_outlasted_drill: bool,
    messages: Messages,
}

pub(super) fn cannot_start(launch: &Launch, error: &io::Error) -> String {
    let why = if error.kind() == io::ErrorKind::NotFound {
        "the interpreter that it names does not exist".to_owned()
    } else if error.kind() == io::ErrorKind::PermissionDenied {
        "it is not executable. Use chmod +x".to_owned()
    } else {
        format!("{error}. {USE_SERVE}")
    };
    format!("cannot start {}: {why}", launch.program.display())
}

impl<'a> Process<'a> {
    /// `folder` is that of the tracer.
    pub(super) fn new(client: ClientNumber, spec: &'a ClientSpec, folder: &Path) -> Self {
        Self {
            client,
            spec,
            temporary: folder.join("tmp").display().to_string(),
            unread: Vec::new(),
            last: VecDeque::new(),
            lines: 0,
            got_sigterm: false,
            knows_end: false,
            has_outlasted_drill: false,
            messages: Messages::default(),
        }
    }

    pub(super) const fn knows_end(&self) -> bool {
        self.knows_end
    }

    pub(super) fn end_drill(&mut self, tracer: &mut Tracer) {
        self.knows_end = true;
        self.has_outlasted_drill = !self.got_sigterm;
        self.terminate(tracer);
    }

    pub(super) fn terminate(&mut self, tracer: &mut Tracer) {
        self.got_sigterm = true;
        tracer.terminate(self.client);
    }

    /// Records what is new, and returns whether it still runs.
    pub(super) fn record(&mut self, tracer: &mut Tracer, (recorder, now_us): Now<'_>) -> bool {
        let (client, ended) = (self.client, tracer.ended(self.client));
        self.record_output(tracer, ended.is_some(), (recorder, now_us));
        let what = match ended {
            None => return true,
            Some(Ended::Exit(0)) => None,
            Some(Ended::Exit(code)) if code == 128 + SIGTERM && self.got_sigterm => None,
            Some(Ended::Signal(SIGTERM)) if self.got_sigterm => None,
            Some(Ended::Exit(code)) => Some(format!("it exited with code {code}")),
            Some(Ended::Signal(signal)) => Some(format!("signal {signal} ended it")),
        };
        if self.has_outlasted_drill && what.is_none() && ended != Some(Ended::Exit(0)) {
            let change = ProcessChange::Crashed(CrashKind::Shutdown);
            recorder.record(now_us, Event::ProgramChanged { client, change });
        }
        let error = what.map(|it| self.failure(&it, tracer));
        if let Some(refused) = self.refused(tracer).filter(|_| error.is_none()) {
            recorder.remark(now_us, format!("client {}: {refused}", self.spec.name));
        }
        recorder.record(now_us, Event::ProgramEnded { client, error });
        false
    }

    pub(super) fn record_output(&mut self, tracer: &mut Tracer, is_last: bool, now: Now<'_>) {
        let ((recorder, now_us), client) = (now, self.client);
        self.unread.extend(tracer.take_output(client));
        let whole = memchr::memrchr(b'\n', &self.unread).map_or(0, |last| last + 1);
        let takes_all = is_last || self.unread.len() - whole > LINE_BYTES;
        let end = if takes_all { self.unread.len() } else { whole };
        let lines = self.unread[..end].split_inclusive(|byte| *byte == b'\n');
        for line in lines.filter_map(|line| self.messages.take(line)) {
            let line = String::from_utf8_lossy(line[..line.len().min(LINE_BYTES)].trim_ascii_end());
            let line = line.replace(&self.temporary, "$TMPDIR");
            self.lines += 1;
            if self.lines <= MOST_LINES {
                let line = line.as_str().into();
                recorder.record(now_us, Event::Printed { client, line });
            } else if self.lines == MOST_LINES + 1 {
                let text = format!("the output of a client is left out after {MOST_LINES} lines");
                recorder.remark(now_us, text);
            }
            self.last.extend(Some(line).filter(|it| !it.is_empty()));
            self.last
                .drain(..self.last.len().saturating_sub(SEARCHED_LINES));
        }
        self.unread.drain(..end);
        if is_last {
            if let Some(json) = self.messages.value.take() {
                recorder.record(now_us, Event::HandedOver { client, json });
            }
            // The error is at the end, however much came before.
            let left_out = self.lines.saturating_sub(MOST_LINES);
            for line in self.last.iter().rev().take(left_out).rev() {
                let line = line.as_str().into();
                recorder.record(now_us, Event::Printed { client, line });
            }
        }
    }

    fn refused(&self, tracer: &Tracer) -> Option<String> {
        let tried = Vec::from_iter(tracer.refused(self.client).iter().map(String::as_str));
        let tried = (!tried.is_empty()).then(|| list(&tried))?;
        let tried = tried.replace(&self.temporary, "$TMPDIR");
        Some(format!(
            "it tried to {tried}, which the simulation does not offer"
        ))
    }

    pub(super) fn failure(&self, what: &str, tracer: &Tracer) -> String {
        let refused =
            (self.refused(tracer)).map(|it| format!("; {it}. If it needs that: {USE_SERVE}"));
        format!("{what}{}", refused.unwrap_or_default())
    }

    /// # Errors
    /// If that is our fault, and not that of the program.
    pub(super) fn end_stuck(
        mut self,
        stuck: &Stuck,
        tracer: &mut Tracer,
        (recorder, now_us): Now<'_>,
    ) -> Result<(), String> {
        self.record_output(tracer, true, (recorder, now_us));
        let Stuck::Hangs(_, call) = *stuck else {
            let error = Some(
                "it computed for many seconds without a wait or a look at the clock".to_owned(),
            );
            recorder.record(
                now_us,
                Event::ProgramEnded {
                    client: self.client,
                    error,
                },
            );
            return Ok(());
        };
        let (name, seconds) = (&self.spec.name, now_us as f64 / 1e6);
        let lines = last_lines(Excerpt::of(self.last.make_contiguous()).lines);
        Err(format!(
            "client {name} waits in `{call}` for something that redrill does not simulate (at {seconds:.3} s). {lines}\n{USE_SERVE}."
        ))
    }
}
