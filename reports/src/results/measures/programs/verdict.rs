//! The problems of one program. Its own exit code comes first, and then what its commands show.

use redrill_sim::judge::programs::{Keys, Kind, Life, Routes, Stop, Symptom, own_end_us};
use redrill_sim::log::attempt::{Attempt, End, Purpose, WithoutFaults};
use redrill_sim::log::output::{Excerpt, PANICKED, SEARCHED_LINES};
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{Event, ProcessChange, Record};

use super::{Problem, ProblemKind, Program, ms};
use crate::text::rough_time;

/// Logs up to version 0.5 have the output of a process in its error, after one of these.
const OLD_ENDINGS: [&str; 2] = [". Its last lines:", ". It printed nothing."];

/// What the rest of the run means for each program.
#[derive(Clone, Copy)]
pub(super) struct Surroundings {
    /// Whether any program has tried a command. A load generator only talks to a web service, and that one to the cluster.
    pub(super) has_witness: bool,
    /// Whether a program has ended with an error, so that the others may lack work.
    pub(super) has_error: bool,
    /// Whether the cluster did not recover. Then no program can.
    pub(super) is_down: bool,
}

impl Program<'_> {
    pub(super) fn errors(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        let mut panic = None;
        for (index, record) in self.trace.records.iter().enumerate() {
            if let Event::ProgramEnded {
                client,
                error: Some(error),
            } = &record.event
                && *client == self.client
            {
                let problem = self.error(index, error);
                if error == PANICKED {
                    panic = Some(problem);
                } else {
                    problems.push(problem);
                }
            }
        }
        // The message of a panic says more, but it is recorded only at the end of the run.
        if let Some((panic, message)) = panic.as_ref().zip(problems.first_mut()) {
            message.at_ms = message.at_ms.min(panic.at_ms);
        }
        problems.extend(panic);
        problems
    }

    fn error(&self, index: usize, error: &str) -> Problem {
        let records = &self.trace.records;
        let mut lines = error.lines();
        let first = lines.next().unwrap_or(error);
        let first = OLD_ENDINGS
            .iter()
            .find_map(|ending| first.strip_suffix(ending))
            .unwrap_or(first);
        let mut excerpt = self.excerpt(&records[..index]);
        if excerpt.lines.is_empty() {
            excerpt.lines = lines.map(str::to_owned).collect();
            excerpt.failed_tests = Excerpt::of(&excerpt.lines).failed_tests;
        }
        let is_hung = records
            .get(index + 1)
            .is_some_and(|next| self.is_ended_by(CrashKind::Kill, next));
        Problem {
            kind: if is_hung {
                ProblemKind::Hung
            } else {
                ProblemKind::Error
            },
            at_ms: self.times.drill_ms(records[index].at_us),
            words: format!("client {} failed: {first}", self.info.name),
            details: None,
            output: excerpt.lines,
            failed_tests: excerpt.failed_tests,
            subject: (!is_hung).then(|| excerpt.error.unwrap_or_else(|| error.to_owned())),
        }
    }

    fn is_ended_by(&self, how: CrashKind, record: &Record) -> bool {
        let change = ProcessChange::Crashed(how);
        record.event
            == Event::ProgramChanged {
                client: self.client,
                change,
            }
    }

    /// For a test suite that the end of the drill has killed.
    pub(super) fn unfinished(&self) -> Option<Problem> {
        let takes_us = own_end_us(self.trace, self.client)?;
        // The faults have cost it less time than the whole drill.
        let end_us = self.times.load_end_us();
        let enough_s = (takes_us + end_us - self.times.formed_us).div_ceil(1_000_000);
        let words = format!(
            "gave no verdict, because SIGTERM ended it when the drill was over. Without faults, it ends by itself after {}. \
             A Rust script can call wait_for_program({:?}). To let it finish without one, set duration={enough_s}s",
            rough_time(ms(takes_us)),
            self.info.name,
        );
        Some(self.problem(ProblemKind::Idle, end_us, &words))
    }

    /// For a program without an error of its own.
    pub(super) fn problem_in_commands(&self, around: Surroundings) -> Option<Problem> {
        let standing = &self.standing;
        let end_us = self.times.load_end_us();
        let prevented = self.prevented();
        if !around.has_witness && prevented.is_none() {
            let what = if standing.has_connected {
                "only connected to the cluster"
            } else {
                "sent no command to the cluster"
            };
            let words = format!("{what}, so the run says nothing about it{}", self.remarks());
            return Some(self.problem(ProblemKind::Idle, end_us, &words));
        }
        let failure = self
            .ended_early()
            .or_else(|| self.never_worked())
            .or_else(|| self.stopped(around))
            .or(prevented);
        failure.filter(|_| !around.is_down).or_else(|| {
            let words = "sent no command after it was started again, so the run does not show that it works";
            let is_idle = standing.is_silent_since_start && standing.life != Life::Down;
            is_idle.then(|| self.problem(ProblemKind::Idle, end_us, words))
        })
    }

    /// For a service that exits without an error, as Python does when an exception has ended its last thread.
    fn ended_early(&self) -> Option<Problem> {
        let Life::Ended(ended_us) = self.standing.life else {
            return None;
        };
        let mut stops = self.standing.stops.iter();
        let stop =
            stops.find(|stop| stop.last.attempt.without_faults == Some(WithoutFaults::GoesOn))?;
        let words = format!(
            "failed: it ended without an error at {}, but kept working in a run without faults",
            self.time(ended_us)
        );
        Some(Problem {
            details: stop
                .failure
                .map(|failure| self.attempt_words(failure.attempt)),
            subject: Some(stop.kind.command.to_owned()),
            ..self.problem(ProblemKind::Stopped, ended_us, &words)
        })
    }

    /// For a part of the program that has not survived its start.
    fn prevented(&self) -> Option<Problem> {
        let failure = self.standing.early_failure()?;
        let kind = failure.attempt.prevented.as_deref()?;
        let words = format!(
            "after a fault during its start, it sent {kind} once at most, but kept sending it in a run without faults"
        );
        Some(self.failure(ProblemKind::Stopped, failure.at_us, &words))
    }

    fn never_worked(&self) -> Option<Problem> {
        let standing = &self.standing;
        if standing.has_worked || standing.unread.is_some() || !standing.has_tried {
            return None;
        }
        let words = self.too_late(|_| true).map_or_else(
            || "none of its commands succeeded".to_owned(),
            |late| format!("its commands worked {late}"),
        );
        Some(Problem {
            details: Some(self.attempt_words(standing.last_failure?)),
            ..self.failure(ProblemKind::NeverWorked, self.times.formed_us, &words)
        })
    }

    fn stopped(&self, around: Surroundings) -> Option<Problem> {
        let standing = &self.standing;
        let failing = match standing.life {
            Life::Ended(_) => Some(standing.failing?),
            Life::Runs | Life::Stops(_) | Life::Down => standing.failed_start(),
        };
        if let Some(failing) = failing {
            let words = format!(
                "it never worked again after {}",
                self.time(failing.since_us)
            );
            return Some(Problem {
                details: Some(self.attempt_words(failing.last.attempt)),
                ..self.failure(ProblemKind::Stopped, failing.since_us, &words)
            });
        }
        let is_own = |stop: &&Stop<'_>| !around.has_error || stop.symptom == Symptom::StillFails;
        let stops = standing.stops.iter().filter(|stop| stop.is_for_good());
        self.stopped_kinds(&stops.filter(is_own).collect::<Vec<_>>())
    }

    fn stopped_kinds(&self, stops: &[&Stop<'_>]) -> Option<Problem> {
        let first = stops.first()?;
        let words = self.stop_words(first);
        let mut details = match first.failure {
            Some(failure) => self.attempt_words(failure.attempt),
            None => "the program no longer sent it".to_owned(),
        };
        let names_key = first
            .failure
            .is_some_and(|failure| failure.attempt.key.is_some());
        if let Some(key) = first.last.attempt.key.as_ref().filter(|_| !names_key) {
            details += &format!("; its last key was `{key}`");
        }
        let mut others: Vec<&str> = stops.iter().map(|stop| stop.kind.command).collect();
        others.retain(|command| *command != first.kind.command);
        others.sort_unstable();
        others.dedup();
        if !others.is_empty() {
            details += &format!("; {} stopped too", redrill_sim::words::list(&others));
        }
        Some(Problem {
            details: Some(details),
            subject: Some(first.kind.command.to_owned()),
            ..self.failure(ProblemKind::Stopped, first.since_us, &words)
        })
    }

    fn stop_words(&self, stop: &Stop<'_>) -> String {
        let (kind, since) = (self.kind_words(stop), self.time(stop.since_us));
        let routes = Routes::new(self.trace.header.nodes.iter().map(|node| &node.slots));
        let is_of_kind = |attempt: &Attempt| {
            Kind::of(attempt, &routes, self.patterns).any(|kind| kind == stop.kind)
        };
        if let Some(late) = self.too_late(is_of_kind) {
            format!("{kind} stopped after {since}, and worked again {late}")
        } else if stop.last.attempt.without_faults == Some(WithoutFaults::GoesOn) {
            format!(
                "{kind} never worked again after {since}, but kept working in a run without faults"
            )
        } else {
            format!("{kind} never worked again after {since}")
        }
    }

    /// The end of a sentence, if such a command succeeded after the drill had stopped waiting for it.
    fn too_late(&self, is_wanted: impl Fn(&Attempt) -> bool) -> Option<String> {
        let first = self.fates.iter().find(|fate| {
            fate.sent_us >= self.times.load_end_us()
                && fate.attempt.purpose == Purpose::Work
                && fate.attempt.end == End::Succeeded
                && is_wanted(fate.attempt)
        })?;
        let at = rough_time(self.times.drill_ms(first.sent_us));
        Some(format!(
            "only at {at}, when the drill was over (converge-within)"
        ))
    }

    /// `SET with the slots of m1`, or `SET order`
    pub(super) fn kind_words(&self, stop: &Stop<'_>) -> String {
        let command = stop.kind.command;
        match stop.kind.keys {
            Keys::OfShard(None) | Keys::WithWord("") => command.to_owned(),
            Keys::OfShard(shard) => format!("{command} with the slots of {}", self.node(shard)),
            Keys::WithWord(word) => format!("{command} {word}"),
            Keys::Like(pattern) => format!("{command} {pattern}").trim_end().to_owned(),
        }
    }

    /// A program that has ended without an error may have meant to give up.
    fn failure(&self, kind: ProblemKind, at_us: u64, why: &str) -> Problem {
        if let Life::Ended(_) = self.standing.life {
            self.problem(
                ProblemKind::GaveUp,
                at_us,
                &format!("ended without an error, but {why}"),
            )
        } else {
            self.problem(kind, at_us, &format!("failed: {why}"))
        }
    }

    fn problem(&self, kind: ProblemKind, at_us: u64, what: &str) -> Problem {
        Problem {
            kind,
            at_ms: self.times.drill_ms(at_us),
            words: format!("client {} {what}", self.info.name),
            details: None,
            output: self.excerpt(&self.trace.records).lines,
            subject: None,
            failed_tests: Vec::new(),
        }
    }

    fn time(&self, at_us: u64) -> String {
        format!("{} of the drill", rough_time(self.times.drill_ms(at_us)))
    }

    fn excerpt(&self, records: &[Record]) -> Excerpt {
        let lines = records.iter().rev().filter_map(|record| {
            let Event::Printed { client, line } = &record.event else {
                return None;
            };
            (*client == self.client && !line.is_empty()).then_some(line)
        });
        let mut lines: Vec<_> = lines.take(SEARCHED_LINES).collect();
        lines.reverse();
        Excerpt::of(&lines)
    }

    fn attempt_words(&self, attempt: &Attempt) -> String {
        let node = self.node(attempt.node);
        let is_open = attempt.is_unanswered() && attempt.ended_us >= Some(self.times.load_end_us());
        let end = if is_open {
            "got no reply".to_owned()
        } else {
            attempt.end_words()
        };
        match attempt.purpose {
            Purpose::Connect => format!("its last attempt, a connect to {node}, {end}"),
            Purpose::Upkeep | Purpose::Work => {
                format!("its last attempt, `{}` to {node}, {end}", attempt.words())
            }
        }
    }

    fn node(&self, node: Option<u16>) -> &str {
        let node = node.and_then(|it| self.trace.header.nodes.get(usize::from(it)));
        node.map_or("an address without a node", |it| &it.name)
    }
}
