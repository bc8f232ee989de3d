//! The explanation of one outage.

use redrill_reports::measures::{FailoverHow, Measures};
use redrill_reports::summary::{RunSummary, explanations};
use redrill_reports::text::{counted, rough_time};
use redrill_sim::TraceHash;
use redrill_sim::checkers::{Findings, check};
use redrill_sim::trace::Trace;

use super::analysis::Told;
use super::hidden::hide;
use super::losses::losses;
use super::reader::Logs;
use super::signs::Source;
use super::statements::statements;
use super::timeout::{Knowledge, Timeout};
use super::words::Said;
use super::{Incidents, dates};

/// An outage, its causes, and the lines that show them.
#[derive(Debug)]
pub struct Incident {
    /// The event log, as a simulated run has it.
    pub trace: Trace,
    pub findings: Findings,
    pub measures: Measures,
    /// What was down, for how long and why, in a few sentences.
    pub explanations: Vec<String>,
    /// What happened, in the order of time.
    pub course: Vec<Evidence>,
    /// What was probably lost.
    pub losses: Vec<Evidence>,
    /// What the logs do not show, and what redrill assumes instead.
    pub unknown: Vec<String>,
    /// The lines that the statements rest on, and the others that say something, in the order of time.
    pub lines: Vec<LogLine>,
    /// A part of file names: `2026-12-24T05-00-30`.
    pub name: String,
    pub(super) told: Told,
    /// Whether a node has loaded an append-only file.
    pub(super) loads_aof: bool,
}

/// A statement with the lines that it rests on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Evidence {
    /// The time of the day; `None` if the statement is about the whole outage.
    pub time: Option<String>,
    pub text: String,
    /// Whether no line shows this time.
    pub is_guess: bool,
    /// File and line, as `n0.log:31`.
    pub lines: Vec<String>,
}

/// A line of a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogLine {
    /// File and line, as `n0.log:31`.
    pub place: String,
    /// The time of the day by the clock that most nodes agree with.
    pub time: String,
    pub text: String,
}

/// How long each phase of the longest failover took.
fn phases(measures: &Measures) -> Option<String> {
    let automatic = measures
        .failovers
        .iter()
        .filter(|it| it.how == FailoverHow::Automatic);
    let longest = automatic.max_by(|one, other| one.won_ms.total_cmp(&other.won_ms))?;
    let (failed_ms, asked_ms) = (longest.fail_ms?, longest.election_start_ms?);
    Some(format!(
        "{} passed until {} was marked FAIL, which takes 1 to 2 x cluster-node-timeout, {} until {} asked for votes, and {} \
         until it won.",
        rough_time(failed_ms),
        longest.node,
        rough_time(asked_ms - failed_ms),
        longest.promoted,
        rough_time(longest.won_ms - asked_ms)
    ))
}

/// The most lines that a page contains.
const MOST_LINES: usize = 2000;

impl Incident {
    /// `logs` has all lines of the episode.
    pub(super) fn new(incidents: &Incidents, episode: usize, logs: &Logs) -> Self {
        let analysis = &incidents.analysis;
        let told = analysis.tell(episode, Some(&logs.lines));
        let findings = check(&told.trace);
        let measures = Measures::of(&told.trace, &findings);
        let summary = RunSummary::judged(
            None,
            &told.trace,
            TraceHash::of(&told.trace),
            &findings,
            measures.clone(),
        );
        let place = |source: &Source| incidents.place(*source);
        let course = statements(analysis, &told, &logs.lines)
            .into_iter()
            .map(|statement| Evidence {
                time: Some(dates::time_of_day(statement.at_ms)),
                text: statement.text,
                is_guess: statement.is_guess,
                lines: statement.sources.iter().map(place).collect(),
            });
        let losses = losses(analysis, &told).into_iter().map(|loss| Evidence {
            time: None,
            text: loss.text,
            is_guess: false,
            lines: loss.sources.iter().map(place).collect(),
        });
        let mut explanations = explanations(&[summary]);
        explanations.extend(phases(&measures));
        Self {
            explanations,
            course: course.collect(),
            losses: losses.collect(),
            unknown: incidents.unknown(&told),
            lines: incidents.log_lines(logs),
            name: dates::file_name(told.origin_ms),
            trace: told.trace.clone(),
            findings,
            measures,
            loads_aof: logs
                .lines
                .iter()
                .any(|line| line.said == Said::Loaded { from_aof: true }),
            told,
        }
    }

    /// The day of the outage, as `24 Dec 2026`.
    #[must_use]
    pub fn day(&self) -> String {
        dates::day(self.told.origin_ms)
    }
}

impl Incidents {
    /// The name of a line: `n0.log:31`.
    fn place(&self, source: Source) -> String {
        let file = match self.hides_addresses {
            true => format!("log-{}", source.file + 1),
            false => {
                let shown = &self.files[source.file].shown;
                shown.rsplit(['/', '\\']).next().unwrap_or(shown).to_owned()
            }
        };
        format!("{file}:{}", source.line)
    }

    fn log_lines(&self, logs: &Logs) -> Vec<LogLine> {
        let mut lines: Vec<LogLine> = Vec::new();
        for line in &logs.lines {
            let source = logs.source(line);
            let place = self.place(source);
            if lines.last().is_some_and(|last| last.place == place) {
                continue;
            }
            let text = logs
                .texts
                .get(&(source.file, source.line))
                .map_or("", |text| text);
            lines.push(LogLine {
                place,
                time: dates::time_of_day(line.at_ms),
                text: if self.hides_addresses {
                    hide(text)
                } else {
                    text.to_owned()
                },
            });
        }
        lines.truncate(MOST_LINES);
        lines
    }

    /// What the logs do not say.
    fn unknown(&self, told: &Told) -> Vec<String> {
        let analysis = &self.analysis;
        let mut unknown = Vec::new();
        let Timeout { ms, how } = analysis.timeout;
        let timeout = format!("cluster-node-timeout is not in the logs. redrill assumes {ms} ms");
        match how {
            Knowledge::Given => {}
            Knowledge::Fits(count) => unknown.push(format!(
                "{timeout}, which fits the time from {} to its detection. --config redis.conf gives the real value.",
                counted(count as u64, "failure")
            )),
            Knowledge::Common => unknown.push(format!(
                "{timeout}, the most common value that the logs do not exclude. --config redis.conf gives the real value."
            )),
        }
        if told.faults.iter().flatten().any(|fault| fault.is_guess) {
            unknown.push(
                "When a node stopped answering is not in the logs either, because servers do not log suspicions at the \
                 default level. redrill assumes the usual time before the first FAIL mark, 1.3 x cluster-node-timeout. The \
                 real time can differ by a third of the node-timeout."
                    .to_owned(),
            );
        }
        let versions = analysis.members.all.iter().filter_map(|it| it.version());
        for version in versions.filter(|it| !it.is_known()) {
            let sentence = format!("{}. redrill assumes its rules.", version.relation());
            if !unknown.contains(&sentence) {
                unknown.push(sentence);
            }
        }
        let missing = analysis
            .members
            .all
            .iter()
            .filter(|member| member.runs.is_empty());
        let missing: Vec<&str> = missing.map(|member| member.name.as_str()).collect();
        if !missing.is_empty() {
            let names = redrill_sim::words::list(&missing);
            unknown.push(format!("The logs of {names} are missing. What the others say about them is all that is known."));
        }
        for (member, ahead_ms) in analysis.members.all.iter().zip(&analysis.clocks.ahead_ms) {
            if *ahead_ms != 0 {
                let (name, by) = (&member.name, ahead_ms.unsigned_abs() as f64 / 1000.0);
                let way = if *ahead_ms > 0 { "ahead" } else { "behind" };
                unknown.push(format!(
                    "The clock of {name} is {by:.1} s {way}, as votes and FAIL messages show. Its times are corrected."
                ));
            }
        }
        unknown
    }
}
