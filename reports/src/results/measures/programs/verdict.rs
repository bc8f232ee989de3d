//! The problems of one program. Its own exit code comes first, and then what its commands show.

use redrill_sim::judge::programs::{Life, Routes, own_end_us};
use redrill_sim::log::attempt::{Attempt, End, MESSAGE, Purpose, Shortfall};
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
        if !around.has_witness && self.shortfalls().next().is_none() {
            let what = if standing.has_connected {
                "only connected to the cluster"
            } else {
                "sent no command to the cluster"
            };
            let words = format!("{what}, so the run says nothing about it{}", self.remarks());
            return Some(self.problem(ProblemKind::Idle, end_us, &words));
        }
        if around.is_down {
            return None;
        }
        let (proved, rare): (Vec<_>, Vec<_>) =
            self.shortfalls().partition(|shortfall| shortfall.is_proved);
        let of_baseline = |shortfalls: &[&Shortfall]| {
            (!around.has_error)
                .then(|| self.shortfall(shortfalls))
                .flatten()
        };
        if let Life::Ended(ended_us) = standing.life {
            return self
                .ended_early(ended_us, &proved)
                .or_else(|| self.never_worked())
                .or_else(|| self.gave_up());
        }
        self.never_worked()
            .or_else(|| of_baseline(&proved))
            .or_else(|| self.still_fails())
            .or_else(|| of_baseline(&rare))
    }

    /// Those of patterns come first, because a drill can name them.
    pub(super) fn shortfalls(&self) -> impl Iterator<Item = &Shortfall> {
        self.trace.records.iter().filter_map(|record| {
            let Event::Shortfall(shortfall) = &record.event else {
                return None;
            };
            (shortfall.client == self.client).then_some(&**shortfall)
        })
    }

    /// For a service that exits without an error, as Python does when an exception has ended its last thread.
    fn ended_early(&self, ended_us: u64, shortfalls: &[&Shortfall]) -> Option<Problem> {
        let words = format!(
            "failed: it ended without an error at {}, but kept working in a run without faults",
            self.time(ended_us)
        );
        Some(Problem {
            subject: Some(command_of(shortfalls.first()?).to_owned()),
            details: self
                .standing
                .last_failure
                .map(|failure| self.attempt_words(failure)),
            ..self.problem(ProblemKind::Stopped, ended_us, &words)
        })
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

    fn gave_up(&self) -> Option<Problem> {
        let failing = self.standing.failing?;
        let words = format!(
            "it never worked again after {}",
            self.time(failing.since_us)
        );
        Some(Problem {
            details: Some(self.attempt_words(failing.last.attempt)),
            ..self.failure(ProblemKind::Stopped, failing.since_us, &words)
        })
    }

    /// That needs no baseline.
    fn still_fails(&self) -> Option<Problem> {
        let failing = self
            .standing
            .still_failing()
            .min_by_key(|failing| failing.since_us)?;
        let attempt = failing.last.attempt;
        let routes = Routes::new(self.trace.header.nodes.iter().map(|node| &node.slots));
        let kind = self.kind_words(
            &attempt.command,
            attempt.slot.and_then(|slot| routes.shard(slot)),
        );
        let words = format!(
            "{kind} never worked again after {}",
            self.time(failing.since_us)
        );
        Some(Problem {
            details: Some(self.attempt_words(attempt)),
            subject: Some(attempt.command.to_string()),
            ..self.failure(ProblemKind::Stopped, failing.since_us, &words)
        })
    }

    /// Tells the worst one: a kind that has stopped comes before one that is slow.
    fn shortfall(&self, all: &[&Shortfall]) -> Option<Problem> {
        let slow_rates = |shortfall: &Shortfall| shortfall.per_hour.filter(|[now, _]| *now > 0);
        let worst = all
            .iter()
            .min_by_key(|shortfall| slow_rates(shortfall).is_some())?;
        let (kind, command) = (self.kind_words(&worst.kind, worst.shard), command_of(worst));
        let since_us = worst.success_us.unwrap_or(self.times.formed_us);
        let (problem, words, detail) = match slow_rates(worst) {
            _ if !worst.is_proved => (
                ProblemKind::TooRare,
                format!("may not have recovered, but {kind} is too rare to tell"),
                Some("raise converge-within".to_owned()),
            ),
            Some([now, usual]) => (
                ProblemKind::Slow,
                format!("has not fully recovered: {kind} stays below its rate without faults"),
                Some(format!(
                    "at the end it succeeded {} times a second instead of {}",
                    per_second(now),
                    per_second(usual)
                )),
            ),
            None => (
                ProblemKind::Stopped,
                format!("failed: {}", self.stop_words(&kind, worst)),
                worst.last.as_ref().map(|last| self.attempt_words(last)),
            ),
        };
        let mut others: Vec<&str> = all.iter().map(|shortfall| command_of(shortfall)).collect();
        others.retain(|other| *other != command);
        others.sort_unstable();
        others.dedup();
        let others = (!others.is_empty())
            .then(|| format!("so it is with {}", redrill_sim::words::list(&others)));
        // A program that keeps trying in vain has not meant to stop.
        let way_out = self.standing.failing.is_none().then(|| {
            format!(
                "if that is intended, add may-stop = [{:?}] to its [[program]]",
                worst.kind
            )
        });
        let details: Vec<String> = detail.into_iter().chain(others).chain(way_out).collect();
        Some(Problem {
            details: Some(details.join("; ")),
            subject: Some(command.to_owned()),
            ..self.problem(problem, since_us, &words)
        })
    }

    fn stop_words(&self, kind: &str, shortfall: &Shortfall) -> String {
        let Some(success_us) = shortfall.success_us else {
            return format!(
                "{kind} did not work at the end, but kept working in a run without faults"
            );
        };
        let since = self.time(success_us);
        let last = shortfall.last.as_ref();
        let is_same = |attempt: &Attempt| {
            &*attempt.command == command_of(shortfall)
                && last.is_some_and(|last| last.key == attempt.key)
        };
        match self.too_late(is_same) {
            Some(late) => format!("{kind} stopped after {since}, and worked again {late}"),
            None => format!(
                "{kind} never worked again after {since}, but kept working in a run without faults"
            ),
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
    fn kind_words(&self, kind: &str, shard: Option<u16>) -> String {
        let kind = kind.replacen(
            MESSAGE,
            "the delivery of messages",
            usize::from(kind.starts_with(MESSAGE)),
        );
        match shard {
            Some(_) => format!("{kind} with the slots of {}", self.node(shard)),
            None => kind,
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
            Purpose::Upkeep | Purpose::Work | Purpose::Message => {
                format!("its last attempt, `{}` to {node}, {end}", attempt.words())
            }
        }
    }

    fn node(&self, node: Option<u16>) -> &str {
        let node = node.and_then(|it| self.trace.header.nodes.get(usize::from(it)));
        node.map_or("an address without a node", |it| &it.name)
    }
}

fn command_of(shortfall: &Shortfall) -> &str {
    shortfall.kind.split(' ').next().unwrap_or_default()
}

fn per_second(per_hour: u64) -> String {
    let rate = per_hour as f64 / 3600.0;
    format!("{rate:.*}", if rate < 9.95 { 1 } else { 0 })
}
