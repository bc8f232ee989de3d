//! How each program of the user has done.

mod exposure;
mod partly_stuck;
mod problem;
mod repeated;
mod verdict;

use redrill_sim::checkers::Findings;
use redrill_sim::judge::programs::{Fate, Standing, cut_short, fates};
use redrill_sim::log::attempt::{End, Purpose};
use redrill_sim::trace::{ClientInfo, ClientNumber, Event, Evidence, Outcome, Trace};
use rustc_hash::FxHashSet;
use serde::{Deserialize, Serialize};

pub(crate) use self::exposure::Exposure;
pub use self::problem::{Problem, ProblemKind};
pub use self::repeated::RepeatedWrites;
use self::verdict::Surroundings;
use super::{RunTimes, count, ms};
use crate::history::{History, Part};
use crate::text::{counted, grouped, rough_time};

/// A program that is this late is stuck, µs. A library that sleeps between its retries is late by less.
pub(crate) const STUCK_US: u64 = 10_000_000;

/// The result of one program. After their first line, its messages have what it printed last.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ProgramResult {
    pub name: String,
    /// Its commands that succeeded, without those that libraries send by themselves.
    pub succeeded: u64,
    /// Its commands and connects that failed, and the redirects that it did not follow.
    pub failed: u64,
    /// Its commands that got an error about themselves, such as `WRONGTYPE`. As operations, they were served.
    pub rejected: u64,
    /// The longest time from a failed attempt to the end of the last one that followed it without a success, ms.
    pub failing_ms: f64,
    /// Its writes that a node executed, although the program got no reply.
    pub executed_unanswered: u64,
    /// Results up to version 0.7 lack them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeated_writes: Option<RepeatedWrites>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failures: Vec<String>,
    /// Why the run does not show whether it survives.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unknown: Option<String>,
    /// What a reader should know, although it decides nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The facts behind `failures` and `unknown`. Results up to version 0.5 lack them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<Problem>,
    /// The notes that say what the run cannot show.
    #[serde(skip)]
    pub not_checked: Vec<String>,
    /// Those of them that are about its commands.
    #[serde(skip)]
    pub(crate) unchecked_commands: Vec<String>,
    /// Whether the `SIGTERM` at the end of the drill has killed it, so that its own checks gave no verdict.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub cut_short: bool,
    /// What it has handed over to its test, as JSON. No file has it.
    #[serde(skip)]
    pub value: Option<String>,
    pub(crate) exposure: Exposure,
    /// Whether the run has faults, and the drill wants one to hit it in some seed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) must_be_hit: bool,
    #[serde(skip)]
    pub(crate) is_partly_stuck: bool,
    /// Its commands that it [may have given up](Fate::is_overtaken) before their reply.
    #[serde(skip)]
    pub(crate) overtaken: u64,
    /// The lost writes among them.
    #[serde(skip)]
    pub(crate) lost_overtaken: u64,
}

impl ProgramResult {
    /// Its first problem as a sentence, and what it printed.
    #[must_use]
    pub fn headline(&self) -> Option<(String, Vec<&str>)> {
        let Some(problem) = self.problems.first() else {
            return Some(saved_headline(
                self.failures.first().or(self.unknown.as_ref())?,
            ));
        };
        Some((
            problem.sentence(),
            problem.output.iter().map(String::as_str).collect(),
        ))
    }

    /// Its failures, without what differs between runs.
    pub(crate) fn failure_words(&self) -> impl Iterator<Item = &String> {
        let failures = self
            .problems
            .iter()
            .filter(|problem| problem.kind.is_failure());
        failures.map(|problem| &problem.words)
    }

    /// The least is shown first.
    #[must_use]
    pub fn rank(&self) -> impl Ord + use<> {
        (
            self.failures.is_empty(),
            self.problems.first().map(Problem::rank),
        )
    }

    /// `shop: 512 commands succeeded; 41 attempts failed, for up to 8.3 s in a row`
    #[must_use]
    pub fn words(&self) -> String {
        let mut succeeded = format!(
            "{}: {} succeeded",
            self.name,
            counted(self.succeeded, "command")
        );
        if self.rejected > 0 {
            succeeded += &format!(", {} got an error reply", grouped(self.rejected));
        }
        match self.failed {
            0 => succeeded,
            1 => format!("{succeeded}; 1 attempt failed"),
            failed => format!(
                "{succeeded}; {} attempts failed, for up to {} in a row",
                grouped(failed),
                rough_time(self.failing_ms)
            ),
        }
    }
}

/// The program that failed first. A failure comes before an unknown result.
#[must_use]
pub fn worst<'a>(programs: impl Iterator<Item = &'a ProgramResult>) -> Option<&'a ProgramResult> {
    let with_problem =
        programs.filter(|program| !program.failures.is_empty() || program.unknown.is_some());
    with_problem.min_by_key(|program| program.rank())
}

/// Splits a message from an older result into a sentence, and what the program printed.
pub(crate) fn saved_headline(problem: &str) -> (String, Vec<&str>) {
    let mut lines = problem.lines();
    let first = lines.next().unwrap_or_default();
    let sentence = first.split(". ").next().unwrap_or_default();
    let sentence = format!("The {}.", sentence.trim_end_matches(['.', ':']));
    (
        sentence,
        lines
            .map(|it| it.strip_prefix("  ").unwrap_or(it))
            .collect(),
    )
}

/// `is_down` says whether the cluster did not recover. Then no program can.
pub(super) fn all(history: &History<'_>, findings: &Findings, is_down: bool) -> Vec<ProgramResult> {
    let History {
        trace, times, part, ..
    } = history;
    let fates = fates(trace, &findings.ledger);
    let clients = (0..)
        .zip(&trace.header.clients)
        .filter(|(client, info)| info.is_program && part.has(*client, None));
    let programs = Vec::from_iter(clients.map(|(client, info)| {
        Program {
            trace,
            times,
            part: *part,
            client,
            info,
            standing: Standing::at_end(trace, client),
            fates: fates
                .iter()
                .filter(|it| it.attempt.client == client)
                .collect(),
        }
    }));
    let has_error = programs.iter().any(|program| !program.errors().is_empty());
    let around = Surroundings {
        has_witness: has_error || programs.iter().any(|program| program.standing.has_tried),
        has_error,
        is_down,
    };
    let results = programs
        .iter()
        .filter_map(|program| program.result(around, history));
    results.collect()
}

/// Why the programs may have seen failures that the wire does not show.
pub(super) fn doubt_of_failures(
    history: &History<'_>,
    programs: &[ProgramResult],
) -> Option<&'static str> {
    if !history.clients.holds.is_empty() {
        return Some("a library held commands back, and may have failed them without an attempt");
    }
    let has_overtaken = programs.iter().any(|program| program.overtaken > 0);
    has_overtaken.then_some(OVERTAKEN)
}

pub(super) const OVERTAKEN: &str =
    "some replies came so late that a library may have given up on them";

/// Why the programs may have repeated more writes than we have counted.
pub(super) fn doubt_of_repeats(trace: &Trace, programs: &[ProgramResult]) -> Option<String> {
    let counts = programs.iter().flat_map(|program| &program.repeated_writes);
    let possible: u64 = counts.map(|count| count.possible).sum();
    if possible > 0 {
        return Some(format!(
            "retries possibly applied {} twice",
            counted(possible, "write")
        ));
    }
    let is_unread = !programs.is_empty() && !trace.header.has(Evidence::ClientWrites);
    is_unread.then(|| Evidence::not_shown(&[Evidence::ClientWrites]))
}

struct Program<'a> {
    trace: &'a Trace,
    times: &'a RunTimes,
    part: Part<'a>,
    client: ClientNumber,
    info: &'a ClientInfo,
    standing: Standing<'a>,
    fates: Vec<&'a Fate<'a>>,
}

impl Program<'_> {
    /// `None` if the log has nothing about it, as an older one.
    fn result(&self, around: Surroundings, history: &History<'_>) -> Option<ProgramResult> {
        let exposure = self.exposure(history);
        let mut problems = self.errors();
        if problems.is_empty() && self.info.must_work {
            let problem = self.problem_in_commands(around);
            problems.extend(problem.or_else(|| self.unfinished()));
        } else if problems.is_empty() && self.fates.is_empty() {
            return None;
        }
        let messages = |is_failure| {
            let wanted = problems
                .iter()
                .filter(move |problem| problem.kind.is_failure() == is_failure);
            wanted.map(Problem::message)
        };
        let failures = messages(true).collect();
        let unknown = messages(false).next();
        let cut_short =
            self.info.must_work && cut_short(self.trace).any(|client| client == self.client);
        let mut unchecked_commands = self.unchecked_commands();
        let partly_stuck = self.partly_stuck(history);
        unchecked_commands.extend(partly_stuck.clone());
        if self.info.must_work && problems.is_empty() && !around.has_error {
            unchecked_commands.extend(self.without_work());
        }
        let mut not_checked = unchecked_commands.clone();
        if cut_short && problems.is_empty() && !around.has_error {
            not_checked.insert(0, self.missing_verdict());
        }
        Some(ProgramResult {
            failures,
            unknown,
            notes: [self.notes(&exposure), not_checked.clone()].concat(),
            problems,
            not_checked,
            unchecked_commands,
            cut_short,
            exposure,
            must_be_hit: history.first_fault_us().is_some()
                && self
                    .trace
                    .header
                    .expected
                    .iter()
                    .any(|expected| expected.must_be_hit.contains(&self.info.name)),
            is_partly_stuck: partly_stuck.is_some(),
            repeated_writes: Some(self.repeated_writes()),
            ..self.counts()
        })
    }

    fn counts(&self) -> ProgramResult {
        let mut result = ProgramResult {
            name: self.info.name.clone(),
            failed: self.unfollowed_redirects(),
            ..ProgramResult::default()
        };
        let mut since_us = None;
        for fate in &self.fates {
            let attempt = fate.attempt;
            if fate.is_overtaken && self.part.has(self.client, attempt.slot) {
                result.overtaken += 1;
                result.lost_overtaken += u64::from(fate.is_lost);
            }
            result.executed_unanswered +=
                u64::from(fate.is_executed_unanswered() && !fate.is_cut_short);
            let is_error = attempt.reply.as_deref().is_some_and(|it| it != "nil");
            result.rejected += u64::from(
                attempt.purpose == Purpose::Work && attempt.end == End::Rejected && is_error,
            );
            if attempt.has_failed() && !fate.is_cut_short {
                let from_us = *since_us.get_or_insert(fate.sent_us);
                let until_us = attempt.ended_us.unwrap_or(fate.sent_us);
                result.failed += 1;
                result.failing_ms = result.failing_ms.max(ms(until_us.saturating_sub(from_us)));
            } else if attempt.purpose == Purpose::Work && attempt.end == End::Succeeded {
                result.succeeded += 1;
                since_us = None;
            } else if attempt.is_subscription() && !attempt.has_failed() && attempt.reply.is_none()
            {
                result.succeeded += 1;
            }
        }
        result
    }

    /// As attempts they were answered, so only the operations show them.
    fn unfollowed_redirects(&self) -> u64 {
        let records = self.trace.records.iter();
        count(records.filter(|record| {
            matches!(&record.event, Event::Operation(operation)
                if operation.client == self.client && operation.outcome == Outcome::TooManyRedirects)
        }))
    }

    fn notes(&self, exposure: &Exposure) -> Vec<String> {
        let name = &self.info.name;
        let unanswered = self.note_on(|it| it.is_executed_unanswered() && !it.is_cut_short);
        let mut notes = Vec::from_iter(unanswered.into_iter().chain(self.note_on(|it| it.is_lost)));
        notes.extend(self.flush());
        if *exposure == Exposure::EndedEarly {
            notes.push(format!(
                "{name} sent no data command after the first fault."
            ));
        }
        notes
    }

    /// A standby or a monitor is meant to be idle, so this does not fail a run in which another program works.
    fn without_work(&self) -> Option<String> {
        let is_idle = !self.standing.has_tried && self.standing.unread.is_none();
        is_idle.then(|| {
            format!(
                "Not checked: whether {} works, because it sent no data command.",
                self.info.name
            )
        })
    }

    /// Test suites often begin with such a command.
    fn flush(&self) -> Option<String> {
        let mut attempts = self.fates.iter().map(|fate| fate.attempt);
        let flush = attempts.find(|attempt| {
            ["FLUSHALL", "FLUSHDB"].contains(&&*attempt.command) && attempt.end == End::Succeeded
        })?;
        let has_workload = self
            .trace
            .header
            .clients
            .iter()
            .any(|client| !client.is_program);
        has_workload.then(|| format!(
            "{} sent {}. If that deletes keys of the drill's own clients, their writes count as lost. Delete only your own keys.",
            self.info.name, flush.command
        ))
    }

    fn missing_verdict(&self) -> String {
        format!(
            "SIGTERM ended {} when the drill was over, so its own checks gave no verdict. Let a service \
             handle SIGTERM and exit with the result, or give its [[program]] endless = true.",
            self.info.name
        )
    }

    fn unchecked_commands(&self) -> Vec<String> {
        let name = &self.info.name;
        let mut notes = Vec::new();
        notes.extend(self.standing.unread.map(|why| match why {
            _ if why.ends_with("SUBSCRIBE") => {
                format!("Not checked: whether {name} receives its Pub/Sub messages.")
            }
            "TLS" => {
                format!("Not checked: whether the commands of {name} succeed, because it uses TLS.")
            }
            _ => format!(
                "Not checked: a connection of {name}, which redrill cannot read after {why}."
            ),
        }));
        notes.extend(self.always_rejected());
        notes
    }

    /// Such an error can be intended, so it decides nothing. But no fault can hit what this command was meant to do.
    fn always_rejected(&self) -> Option<String> {
        let attempts = self.fates.iter().map(|fate| fate.attempt);
        let work = attempts.filter(|attempt| attempt.purpose == Purpose::Work);
        let succeeded = work.clone().filter(|attempt| attempt.end == End::Succeeded);
        let working: FxHashSet<_> = succeeded.map(|attempt| &attempt.command).collect();
        let mut rejected = work
            .filter(|attempt| attempt.end == End::Rejected && !working.contains(&attempt.command));
        rejected.find_map(|attempt| {
            // After `NOSCRIPT`, libraries send the script with `EVAL`.
            let error = attempt
                .reply
                .as_deref()
                .filter(|reply| !["nil", "NOSCRIPT"].contains(reply))?;
            Some(format!(
                "No {} of {} succeeded; it got the error {error}.",
                attempt.command, self.info.name
            ))
        })
    }

    /// Names the first of these writes.
    fn note_on(&self, is_meant: fn(&Fate<'_>) -> bool) -> Option<String> {
        let mut writes = self.fates.iter().filter(|it| is_meant(it));
        let first = writes.next()?;
        let more = match writes.count() as u64 {
            0 => String::new(),
            more => format!(" The same happened to {}.", counted(more, "more write")),
        };
        let (command, name) = (first.attempt.words(), &self.info.name);
        let at = rough_time(self.times.drill_ms(first.sent_us));
        Some(format!(
            "`{command}` of {name} at {at} {}.{more}",
            first.words()
        ))
    }

    /// What the simulation has refused to the program. The log has it right before the end of each process.
    fn remarks(&self) -> String {
        let remarks = self.trace.records.windows(2).filter_map(|pair| {
            match (&pair[0].event, &pair[1].event) {
                (Event::Remark { text }, Event::ProgramEnded { client, .. })
                    if *client == self.client && pair[0].at_us == pair[1].at_us =>
                {
                    Some(format!("; {text}"))
                }
                _ => None,
            }
        });
        remarks.collect()
    }
}
