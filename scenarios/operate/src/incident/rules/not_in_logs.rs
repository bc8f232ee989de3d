//! ## not-in-logs
//!
//! The logs leave something open. Each question says which log or option would answer it. Servers do not log their
//! node-timeout or their time zone, and they log their own node id only at their start.

use redrill_reports::diagnostics::{Diagnostic, Sentence, Severity};
use redrill_sim::server_lines::words::Said;

use super::codes;
use crate::incident::read::dates;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::Clue;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::Node;
use crate::incident::timeline::outages::{APART_MS, Down, Episode, SHORTEST_MS};
use crate::incident::wording::what_was_read::MOST;

fn question(title: impl Into<Sentence>, way_out: impl Into<Sentence>) -> Diagnostic {
    Diagnostic::new(Severity::Question, codes::NOT_IN_LOGS, title).consequence(way_out)
}

/// A limit that changes no decision.
fn note(title: impl Into<Sentence>, reason: &str) -> Diagnostic {
    Diagnostic::new(Severity::Note, codes::NOT_IN_LOGS, title).consequence(reason)
}

/// A crash report consists of warnings at any log level.
fn is_only_crash_report(node: &Node) -> bool {
    let mut lines = node.lines.iter();
    lines
        .clone()
        .any(|line| line.is_crash() && line.at_ms - node.first_ms() < SHORTEST_MS)
        && lines.all(|line| line.is_crash() || line.said.is_aside())
}

impl Analysis {
    fn cut_lines(&self) -> Option<Diagnostic> {
        let mut cut = self.nodes.signs().filter(|sign| sign.line.is_cut());
        let places: Vec<String> = cut
            .by_ref()
            .take(MOST)
            .map(|sign| self.place(&sign.line))
            .collect();
        let more = match cut.count() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        let title = format!(
            "the lines that are cut or changed, and could not be read: {}{more}",
            places.join(", ")
        );
        (!places.is_empty())
            .then(|| question(title, "Give the log files instead of a copy from a screen."))
    }

    /// What no part of the logs shows.
    pub(crate) fn unknown_everywhere(&self) -> Vec<Diagnostic> {
        let mut unknown: Vec<Diagnostic> =
            self.mixed().into_iter().chain(self.cut_lines()).collect();
        let mut quiet = self
            .nodes
            .logged()
            .filter(|(_, node)| node.has_only_warnings && !is_only_crash_report(node))
            .peekable();
        if quiet.peek().is_some() {
            let is_of_election = |said| {
                matches!(
                    said,
                    Said::WillAsk { .. } | Said::Grants { .. } | Said::Wins
                )
            };
            let mut lines = quiet.clone().flat_map(|it| &it.1.lines);
            let elections = if lines.any(|line| is_of_election(line.said)) {
                ""
            } else {
                " In Valkey, and from Redis 7.2 on, so do elections."
            };
            let names = self.names(quiet.map(|(who, _)| who));
            unknown.push(question(
                format!(
                    "any notices of {names}: there are only warnings, as with loglevel warning"
                ),
                format!("FAIL marks need loglevel notice, the default.{elections}"),
            ));
        }
        unknown
    }

    /// Daylight saving time began or ended between two times, or near them. A stall can last beyond its outage.
    pub(crate) fn clock_change(&self, from_ms: i64, to_ms: i64) -> Option<Diagnostic> {
        const NEAR_MS: i64 = 600_000;
        let changes = &self.input.clock_changes;
        let change = changes.between(from_ms - NEAR_MS, to_ms.saturating_add(NEAR_MS))?;
        let hour = &dates::time_of_day(change.hour_ms)[..5];
        Some(if change.is_skipped {
            question(
                format!("whether the clocks skipped the hour from {hour} for daylight saving time"),
                "Some time zones did on that day, and no log has a line in that hour. So the \
                 lengths leave it out. If the clocks did not change, as in UTC, each length across \
                 it is one hour longer.",
            )
        } else {
            note(
                format!("the clocks went back to {hour}, at the end of daylight saving time"),
                "Times are as in the logs, and lengths are corrected.",
            )
        })
    }

    /// They are too short to count as an outage, but may be the start of one.
    fn refusals_at_end(&self, episode: &Episode) -> Option<Diagnostic> {
        let last = self
            .episodes
            .last()
            .filter(|last| last.from_ms == episode.from_ms)?;
        let since_ms = last.to_ms.max(self.span_ms().1 - SHORTEST_MS);
        let refusing = self.absences.iter().filter(|absence| {
            absence.end.is_none()
                && absence.first().at_ms() > since_ms
                && absence
                    .find(|clue| matches!(clue, Clue::Refuses { .. }))
                    .is_some()
        });
        let mut nodes = refusing.map(|absence| absence.who).peekable();
        nodes.peek()?;
        let names = self.names(nodes);
        Some(question(
            format!(
                "whether another outage began: {names} refused connections in the last second of \
                 the logs"
            ),
            "Later lines would show it.",
        ))
    }

    pub(crate) fn unknown(&self, episode: &Episode) -> Vec<Diagnostic> {
        let mut unknown = self.unknown_everywhere();
        let downs = episode.longest_downs();
        for down in downs.iter().take(MOST) {
            unknown.extend(self.unknown_cause(down));
            unknown.extend(self.unknown_end(down, episode));
        }
        if downs.iter().any(|it| self.lacks_timeout(it)) {
            unknown.push(question(
                "the node-timeout",
                "--config redis.conf gives it.",
            ));
        }
        let quorum = self.no_quorum(episode.from_ms, episode.to_ms + APART_MS);
        if !downs.is_empty() || quorum.is_some_and(|quorum| quorum.masters_down.is_some()) {
            unknown.push(note(
                "each length is a lower bound",
                "A master can hang or be cut off before any node logs it. The errors of your \
                 clients would show the exact start.",
            ));
        } else if self.resets(episode.from_ms, episode.to_ms).is_empty()
            && self.silences_of(episode).is_empty()
        {
            unknown.push(question(
                "why the cluster state was fail: no line proves that a master was down",
                "A node also stops if it reaches no majority of the masters, or if a slot has no \
                 owner. The logs of all masters would show more.",
            ));
        }
        unknown.extend(self.unknown_clocks(episode));
        unknown.extend(self.refusals_at_end(episode));
        unknown.dedup();
        unknown
    }

    fn unknown_cause(&self, down: &Down) -> Option<Diagnostic> {
        let absence = &down.absence;
        let (node, name) = (&self.nodes[absence.who], self.name(absence.who));
        let before = node
            .within(i64::MIN, absence.first().at_ms())
            .last()
            .filter(|_| {
                absence.first().who != absence.who || node.first_ms() < absence.first().at_ms()
            });
        if absence.find(|clue| clue == Clue::Ends).is_some()
            || self.silence_of(down).is_some()
            || self.stall_of(down).is_some()
        {
            return None;
        }
        Some(match (before, absence.has_ended()) {
            _ if node.master_in.is_some() => question(
                format!("which node was {name}, and why it was down"),
                "No warning names it, so it may also appear under its own name.",
            ),
            (None, _) if node.lines.is_empty() => question(
                format!("why {name} was down: no log is known to be its own"),
                "Give its log, back to its start.",
            ),
            (None, _) => question(
                format!("why {name} was down: its log begins later"),
                "Give the one before, such as that of kubectl logs --previous.",
            ),
            (Some(_), true) => question(
                format!("why the process of {name} ended"),
                "SIGKILL, the out-of-memory killer and a power loss leave no line.",
            ),
            (Some(last), false) => question(
                format!("whether {name} was paused, cut off or dead"),
                format!(
                    "Its last line before is from {}. The metrics of its host would show it.",
                    self.time_of_day(last.at_ms)
                ),
            ),
        })
    }

    fn unknown_end(&self, down: &Down, episode: &Episode) -> Option<Diagnostic> {
        let name = self.name(down.absence.who);
        Some(match down.absence.end {
            Some(End::Replaced { by: Some(by), .. }) => question(
                format!("when {} took over", self.name(by)),
                "Its own log of that time would show it.",
            ),
            Some(End::Replaced { by: None, .. }) => question(
                format!("which node replaced {name}, and when"),
                "The logs of its replicas would show it.",
            ),
            None if self.obstacle_of_any_master(episode).is_some() || down.absence.is_gone() => {
                question(
                    format!("whether a node took over for {name} later"),
                    "CLUSTER NODES or later logs would show it.",
                )
            }
            None if self.replicas_of(down.absence.who).next().is_some() => question(
                format!("whether a replica took over for {name}"),
                format!(
                    "CLUSTER NODES would show it, or later lines of {} and of any other replica.",
                    self.names(self.replicas_of(down.absence.who))
                ),
            ),
            None => question(
                format!("whether {name} had a replica that could take over, and whether one did"),
                "The logs of its replicas, also of a later time, would show it.",
            ),
            Some(End::Succeeded(_) | End::Returned(_)) => return None,
        })
    }

    fn unknown_clocks(&self, episode: &Episode) -> Option<Diagnostic> {
        let speaks = || {
            self.nodes
                .logged()
                .filter(|it| !it.1.within(episode.from_ms, episode.to_ms).is_empty())
        };
        let first = episode
            .downs
            .first()
            .map(|it| it.proof.to)
            .or(episode.stops.first().map(|it| it.from))?;
        let mut others = speaks()
            .filter(|it| it.1.clock != self.nodes[first.who].clock)
            .peekable();
        others.peek()?;
        let title = format!(
            "the clock of {} may differ from that of {}",
            self.name(first.who),
            self.names(others.map(|(who, _)| who))
        );
        Some(note(
            title,
            "No length depends on it, but the order of their lines does.",
        ))
    }
}
