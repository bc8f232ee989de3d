//! The explanation of one outage, or of logs that show none.

use std::collections::BTreeMap;

use redrill_reports::diagnostics::{Diagnostic, Severity};
use redrill_reports::html::Timeline;
use redrill_reports::measures::Measures;
use redrill_reports::text::counted;
use redrill_sim::checkers::{Findings, check};
use redrill_sim::server_lines::words::Said;
use redrill_sim::trace::Trace;

use super::events_without_outage;
use crate::diagnosis::rules::low_node_timeout::low_node_timeout;
use crate::incident::read::dates;
use crate::incident::rules::rule_result::Finding;
use crate::incident::timeline::analysis::{AFTER_MS, Analysis, BEFORE_MS};
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::{self, Episode};
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::Weight;

/// An outage, its causes, and the lines that show them.
#[derive(Debug)]
pub struct Incident {
    /// The lines as an event log. It has no kind of evidence completely, so checkers and measures know nothing.
    pub trace: Trace,
    pub findings: Findings,
    /// Only `outages` is known, and their lengths are lower bounds.
    pub measures: Measures,
    /// The cause, what else is wrong, and the open questions.
    pub diagnostics: Vec<Diagnostic>,
    /// What was read, and what that cannot show if nothing was found.
    pub basis: String,
    /// The sentences from which the diagnostics select.
    pub explanations: Vec<String>,
    /// What happened, in the order of time.
    pub course: Vec<Evidence>,
    /// What was lost, or may be.
    pub losses: Vec<Evidence>,
    /// What is remarkable in the logs outside of all outages, in the order of time.
    pub remarks: Vec<Evidence>,
    /// The warnings that redrill does not know, each kind once. Those around the outage come first.
    pub warnings: Vec<Evidence>,
    /// Which logs were read, and which were not.
    pub read: Vec<String>,
    /// The lines that the statements rest on, and the others that say something, in the order of time.
    pub lines: Vec<LogLine>,
    /// `None` if nothing happened.
    pub timeline: Option<Timeline>,
    /// When it began: `24 Dec 2026, 05:00:30`.
    pub title: String,
    /// A part of file names: `2026-12-24T05-00-30`.
    pub name: String,
    day: String,
    /// The index of its episode.
    pub(crate) episode: Option<usize>,
}

/// A statement with the lines that it rests on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Evidence {
    /// The time of the day; `None` if the statement is about the whole outage.
    pub time: Option<String>,
    pub text: String,
    /// Whether it follows from several lines and the protocol. Otherwise its lines say it. Nothing is guessed.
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

/// What may explain an outage belongs to its story if it is at most so long before it, ms.
const LEADS_MS: i64 = 300_000;

/// People give a time to the minute, ms.
const MINUTE_MS: i64 = 60_000;

/// The most lines that a page contains, besides those that it cites.
const MOST_LINES: usize = 2000;

/// The most statements in a list. Those of the highest weight are kept.
const MOST_STATEMENTS: usize = 500;

impl Incident {
    /// The day of the outage, as `24 Dec 2026`.
    #[must_use]
    pub fn day(&self) -> String {
        self.day.clone()
    }
}

impl Analysis {
    fn course(&self, index: usize) -> Vec<Statement> {
        let (from_ms, to_ms) = self.window_ms(index);
        let began_ms = self.episodes[index].from_ms;
        let least = |at_ms| match at_ms {
            _ if at_ms < from_ms => Some(Weight::Leading),
            _ if at_ms < began_ms - 1000 => Some(Weight::Remarkable),
            _ => Some(Weight::Plain),
        };
        self.statements(began_ms - LEADS_MS, to_ms, least)
    }

    /// The statements about the times without an outage.
    fn remarks(&self) -> Vec<Statement> {
        let least = |at_ms: i64| {
            let next = self
                .episodes
                .partition_point(|it| it.to_ms + AFTER_MS < at_ms);
            let is_told = self
                .episodes
                .get(next)
                .is_some_and(|it| it.from_ms - BEFORE_MS <= at_ms);
            (!is_told).then_some(Weight::Remarkable)
        };
        self.statements(i64::MIN, i64::MAX, least)
    }

    /// Explains an episode; without one, the whole logs.
    pub(crate) fn explain(&self, index: Option<usize>) -> Incident {
        self.incident(index, self.remarks(), None)
    }

    /// Explains the event without an outage that is nearest to a time, if it is less than `within_ms` from it. `time` gives
    /// that time on the day of another one.
    pub(super) fn explain_event(
        &self,
        time: impl Fn(i64) -> Option<i64>,
        within_ms: i64,
    ) -> Option<Incident> {
        let remarks = self.remarks();
        let apart_ms = |event: &[Statement]| {
            time(event[0].at_ms()).map_or(i64::MAX, |ms| events_without_outage::apart_ms(event, ms))
        };
        let nearest = events_without_outage::events(&remarks).min_by_key(|it| apart_ms(it));
        let event = nearest
            .filter(|it| apart_ms(it) < within_ms.saturating_sub(MINUTE_MS))?
            .to_vec();
        Some(self.incident(None, remarks, Some(&event)))
    }

    fn incident(
        &self,
        index: Option<usize>,
        mut remarks: Vec<Statement>,
        event: Option<&[Statement]>,
    ) -> Incident {
        let episode = index.map(|index| &self.episodes[index]);
        let course = index.map_or_else(Vec::new, |index| self.course(index));
        remarks.retain(|it| {
            course
                .binary_search_by_key(&it.at_ms(), Statement::at_ms)
                .is_err()
        });
        let (from_ms, to_ms) = index.map_or_else(|| self.span_ms(), |index| self.window_ms(index));
        let warnings = Weighed::of(self.unknown_warnings((from_ms, to_ms)));
        let mut story = match episode {
            Some(episode) => self.story(episode, &course),
            None => self.overview(&remarks, event),
        };
        let cause = self.diagnose(&story, episode);
        let basis = self.basis(if cause.is_none() && remarks.is_empty() {
            &story
        } else {
            &[]
        });
        let elsewhere = episode.and_then(|_| self.elsewhere(&remarks));
        let mut diagnostics = self.discarded_data(course.iter().chain(&remarks));
        diagnostics.extend(cause);
        diagnostics.extend(episode.and_then(|episode| self.unjoined_servers(episode)));
        let beside = episode.and_then(|episode| self.silence_beside(episode));
        diagnostics.extend(
            beside.and_then(|silence| self.diagnose(&[self.finding_of_silence(&silence)], None)),
        );
        diagnostics.extend(
            self.diagnose(elsewhere.as_slice(), None)
                .map(|other| Diagnostic {
                    severity: Severity::Warning,
                    next_steps: Vec::new(),
                    ..other
                }),
        );
        // With a list, the diagnosis of the nodes has it.
        if self.listed.is_empty() {
            let timeout = self.settings.get("cluster-node-timeout");
            diagnostics.extend(timeout.and_then(low_node_timeout));
        }
        diagnostics.extend(self.diagnose_warnings(&warnings.kept, episode.is_none()));
        diagnostics.extend(episode.map_or_else(
            || self.unknown_everywhere(),
            |episode| self.unknown(episode),
        ));
        let told_ms = episode
            .map(|episode| (episode.from_ms, episode.to_ms))
            .or_else(|| {
                let event = event.or_else(|| self.worst_event(&remarks))?;
                Some(events_without_outage::span_ms(event))
            });
        diagnostics.extend(told_ms.and_then(|(from_ms, to_ms)| self.clock_change(from_ms, to_ms)));
        diagnostics.sort_by_key(|diagnostic| diagnostic.severity);
        story.extend(elsewhere);
        let began_ms = told_ms.map_or(from_ms, |(began_ms, _)| began_ms);
        let downs = episode.iter().flat_map(|it| &it.downs);
        let losses: Vec<_> = downs
            .filter_map(|down| self.loss(down))
            .take(MOST_STATEMENTS)
            .collect();
        let course = Weighed::of(course);
        let timeline = match episode {
            Some(episode) => Some(self.timeline(episode, &course.kept)),
            None => event
                .or_else(|| self.worst_event(&remarks))
                .map(|event| self.timeline_of_event(event)),
        };
        let remarks = Weighed::of(remarks);
        let cited = course
            .signs()
            .chain(remarks.signs())
            .chain(warnings.signs())
            .chain(losses.iter().flat_map(|it| it.1.clone()));
        let lines = self.lines_of_page(cited, from_ms, to_ms);
        let trace = self.event_log(&lines);
        let findings = check(&trace);
        Incident {
            measures: self.measures(&trace, &findings, episode),
            diagnostics,
            basis,
            explanations: story.into_iter().map(|finding| finding.sentence).collect(),
            timeline,
            course: self.evidence(&course, began_ms),
            losses: losses
                .iter()
                .map(|(text, signs)| self.cite(None, text.clone(), true, signs))
                .collect(),
            remarks: self.evidence(&remarks, began_ms),
            warnings: self.evidence(&warnings, began_ms),
            read: self.what_was_read(),
            lines: lines
                .into_iter()
                .map(|(sign, text)| self.log_line(sign, text))
                .collect(),
            title: format!(
                "{}, {}",
                self.day(began_ms),
                &self.time_of_day(began_ms)[..8]
            ),
            name: dates::file_name(self.input.clock_changes.local_ms(began_ms)),
            day: self.day(began_ms),
            episode: index,
            trace,
            findings,
        }
    }

    fn basis(&self, limits: &[Finding]) -> String {
        let servers = self
            .nodes
            .logged()
            .count()
            .saturating_sub(self.nodes.new_ids.len());
        let mut logs = counted(servers as u64, "node");
        // Its name is that of its file, such as `paste`.
        let only = self.nodes.logged().next().filter(|_| servers == 1);
        logs.extend(only.map(|(who, _)| format!(" (called {} below)", self.name(who))));
        let mut sentences = vec![format!("Read the logs of {logs}, {}.", self.span())];
        sentences.extend(limits.iter().map(|finding| finding.sentence.clone()));
        let unreadable = self
            .input
            .skipped
            .iter()
            .filter(|(_, error)| error.is_some())
            .count();
        sentences.extend(
            (unreadable > 0)
                .then(|| format!("{} could not be read.", counted(unreadable as u64, "file"))),
        );
        sentences.join(" ")
    }

    fn timeline_of_event(&self, event: &[Statement]) -> Timeline {
        let (from_ms, to_ms) = events_without_outage::span_ms(event);
        let stops = outages::stops(&self.nodes);
        let episode = Episode {
            from_ms,
            to_ms,
            stops,
            downs: Vec::new(),
        };
        self.timeline(&episode, &event[..event.len().min(MOST_STATEMENTS)])
    }

    /// A statement names its day if that is not the one of the statement before, or at first of `title_ms`.
    fn evidence(&self, statements: &Weighed, title_ms: i64) -> Vec<Evidence> {
        let mut day = Some(self.day(title_ms));
        let evidence = |it: &Statement| {
            let signs: Vec<Sign> = it.signs.iter().chain(&it.last).copied().collect();
            let today = self.day(it.at_ms());
            let text = match day.replace(today.clone()) {
                Some(before) if before == today => self.sentence(it),
                _ => format!("({today}) {}", self.sentence(it)),
            };
            self.cite(
                Some(self.time(signs[0])),
                text,
                it.concluded.is_some(),
                &signs,
            )
        };
        let mut all: Vec<Evidence> = statements.kept.iter().map(evidence).collect();
        if statements.left_out > 0 {
            let text = format!(
                "{} left out.",
                counted(statements.left_out as u64, "more statement")
            );
            all.push(self.cite(None, text, false, &[]));
        }
        all
    }

    fn cite(&self, time: Option<String>, text: String, is_guess: bool, signs: &[Sign]) -> Evidence {
        Evidence {
            time,
            text,
            is_guess,
            lines: signs.iter().map(|it| self.place(&it.line)).collect(),
        }
    }

    /// Lines with their texts. A hidden text is replaced by our own words, if we have any.
    fn lines_of_page(
        &self,
        cited: impl Iterator<Item = Sign>,
        from_ms: i64,
        to_ms: i64,
    ) -> Vec<(Sign, String)> {
        let first = self.nodes.logged().flat_map(|(who, node)| {
            let lines = node
                .within(from_ms, to_ms)
                .iter()
                .filter(|it| it.said != Said::Other);
            lines
                .take(MOST_LINES)
                .map(move |line| Sign { who, line: *line })
        });
        let mut first: Vec<Sign> = first.collect();
        first.sort_by_key(Sign::at_ms);
        let all = first.into_iter().take(MOST_LINES).chain(cited);
        let all: BTreeMap<_, Sign> = all
            .map(|it| ((it.at_ms(), it.line.file, it.line.number, it.line.text), it))
            .collect();
        let with_text = |sign: Sign| match self.hides {
            true => Some((
                sign,
                format!("{} {}", self.name(sign.who), self.deed(sign)?.words),
            )),
            false => Some((sign, self.input.text(&sign.line))),
        };
        all.into_values().filter_map(with_text).collect()
    }

    fn log_line(&self, sign: Sign, text: String) -> LogLine {
        LogLine {
            place: self.place(&sign.line),
            time: self.time(sign),
            text,
        }
    }
}

/// A list that is short enough to read.
struct Weighed {
    kept: Vec<Statement>,
    left_out: usize,
}

impl Weighed {
    fn of(mut kept: Vec<Statement>) -> Self {
        let left_out = kept.len().saturating_sub(MOST_STATEMENTS);
        if left_out > 0 {
            kept.sort_by_key(|it| std::cmp::Reverse(it.deed.weight));
            kept.truncate(MOST_STATEMENTS);
            kept.sort_by_key(Statement::at_ms);
        }
        Self { kept, left_out }
    }

    fn signs(&self) -> impl Iterator<Item = Sign> {
        self.kept
            .iter()
            .flat_map(|it| it.signs.iter().take(10).chain(&it.last).copied())
    }
}
