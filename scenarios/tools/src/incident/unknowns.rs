//! What was read, what it does not show, and which log or option would.

use redrill_reports::text::counted;
use redrill_sim::server_lines::words::Said;

use super::absences::End;
use super::analysis::Analysis;
use super::clues::Clue;
use super::deeds::length;
use super::input::{Line, Naming, dates};
use super::outages::{APART_MS, Down, Episode, SHORTEST_MS};

/// Of more things of one kind, only the first are named.
const MOST: usize = 3;

impl Analysis {
    pub(super) fn day(&self, at_ms: i64) -> String {
        match self.input.lacks_years {
            true => dates::day_without_year(at_ms),
            false => dates::day(at_ms),
        }
    }

    /// `n0.log:31`
    pub(super) fn place(&self, line: &Line) -> String {
        format!("{}:{}", self.files[usize::from(line.file)], line.number)
    }

    /// The times of the first and of the last line.
    pub(super) fn span_ms(&self) -> (i64, i64) {
        let logs = || self.nodes.logged().map(|it| it.1);
        let first_ms = logs().map(|it| it.first_ms()).min().unwrap_or(0);
        (first_ms, logs().map(|it| it.last_ms()).max().unwrap_or(0))
    }

    pub(super) fn span(&self) -> String {
        let (first_ms, last_ms) = self.span_ms();
        let time = |ms| dates::time_of_day(ms)[..8].to_owned();
        let until = match dates::is_same_day(first_ms, last_ms) {
            true => time(last_ms),
            false => format!("{} {}", self.day(last_ms), time(last_ms)),
        };
        format!("{} {} to {until}", self.day(first_ms), time(first_ms))
    }

    pub(super) fn what_was_read(&self) -> Vec<String> {
        let logs = self.names(self.nodes.logged().map(|it| it.0));
        let mut read = vec![format!(
            "{} of {logs}, from {}.",
            counted(self.input.count, "line"),
            self.span()
        )];
        for node in self.nodes.all.iter().filter(|it| it.ahead_ms != 0) {
            let way = if node.ahead_ms > 0 { "ahead" } else { "behind" };
            let (name, by) = (&node.name, length(node.ahead_ms.abs()));
            read.push(format!("The clock of {name} is {by} {way}, judging by the events that other logs have too. Its times are corrected."));
        }
        read.extend(self.timeout.origin());
        read.extend(self.tables());
        let skipped = &self.input.skipped;
        read.extend(skipped.iter().take(MOST).map(|(file, error)| match error {
            Some(error) if !self.hides => {
                format!("{} could not be read: {error}.", self.files[*file])
            }
            Some(_) => format!("{} could not be read.", self.files[*file]),
            None => format!("{} has no line of a server.", self.files[*file]),
        }));
        if skipped.len() > MOST {
            read.push(format!(
                "The same is true for {}.",
                counted((skipped.len() - MOST) as u64, "more file")
            ));
        }
        read
    }

    /// How the lines of a table were given to nodes, if no title said it.
    fn tables(&self) -> impl Iterator<Item = String> {
        let shown = |titles: &[String]| match self.hides {
            true => String::new(),
            false => format!(" ({})", titles.join(", ").replace(char::is_control, " ")),
        };
        self.input.tables.iter().take(MOST).map(move |(file, naming)| {
            let how = match naming {
                Naming::Inferred(title) => format!("the only column with names{} is taken for the node", shown(std::slice::from_ref(title))),
                Naming::Unknown(titles) => format!("no column{} is known to name the node, so only process ids tell nodes apart", shown(titles)),
                Naming::Known => String::new(),
            };
            format!("In {}, {how}. --node-field NAME chooses the column.", self.files[*file])
        })
    }

    /// Why lines that seem to be of one node are not used.
    pub(super) fn mixed(&self) -> impl Iterator<Item = String> {
        self.nodes.mixed.iter().take(MOST).map(|[one, other]| {
            format!(
                "The lines {} and {} cannot be of one process, so this log mixes several nodes and is not used. Name the field or \
                 column that has the node with --node-field, or give one file for each node, or use kubectl logs --prefix.",
                self.place(one),
                self.place(other)
            )
        })
    }

    fn cut_lines(&self) -> Option<String> {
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
        (!places.is_empty()).then(|| format!(
            "Lines that are cut or changed, and could not be read: {}{more}. Give the log files instead of a copy from a screen.",
            places.join(", ")
        ))
    }

    /// What no part of the logs shows.
    pub(super) fn unknown_everywhere(&self) -> Vec<String> {
        let mut unknown: Vec<String> = self.mixed().chain(self.cut_lines()).collect();
        let mut quiet = self
            .nodes
            .logged()
            .filter(|it| it.1.has_only_warnings)
            .peekable();
        if quiet.peek().is_some() {
            let is_of_election = |said| {
                matches!(
                    said,
                    Said::WillAsk { .. } | Said::Grants { .. } | Said::Wins
                )
            };
            let mut lines = quiet.clone().flat_map(|it| &it.1.lines);
            let elections = match lines.any(|it| is_of_election(it.said)) {
                true => "",
                false => " In Valkey, and from Redis 7.2 on, so do elections.",
            };
            unknown.push(format!(
                "Whatever is no warning: the lines of {} are only warnings, as with loglevel warning. FAIL marks need loglevel \
                 notice, the default.{elections}",
                self.names(quiet.map(|it| it.0))
            ));
        }
        unknown
    }

    /// They are too short to count as an outage, but may be the start of one.
    fn refusals_at_end(&self, episode: &Episode) -> Option<String> {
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
        Some(format!(
            "Whether another outage began: {} refused connections in the last second of the logs. Later lines would show it.",
            self.names(nodes)
        ))
    }

    pub(super) fn unknown(&self, episode: &Episode) -> Vec<String> {
        let mut unknown = self.unknown_everywhere();
        let downs = episode.longest_downs();
        for down in downs.iter().take(MOST) {
            unknown.extend(self.unknown_cause(down));
            unknown.extend(self.unknown_end(down, episode));
        }
        if downs.iter().any(|it| self.lacks_timeout(it)) {
            unknown.push("The node-timeout, for which a node is silent before it is marked FAIL. --config redis.conf gives it.".into());
        }
        let quorum = self.no_quorum(episode.from_ms, episode.to_ms + APART_MS);
        unknown.push(match downs.is_empty() && quorum.is_none_or(|it| it.masters_down.is_none()) {
            false => "The exact start. A master can hang or be cut off before any node logs it, so each length is a lower bound. \
                      The errors of your clients would show it.",
            true => "Why the cluster state was fail: no line proves that a master was down. A node also stops if it reaches no \
                     majority of the masters, or if a slot has no owner. The logs of all masters would show more.",
        }.into());
        unknown.extend(self.unknown_clocks(episode));
        unknown.extend(self.refusals_at_end(episode));
        unknown.dedup();
        unknown
    }

    fn unknown_cause(&self, down: &Down) -> Option<String> {
        let absence = &down.absence;
        let (node, name) = (&self.nodes[absence.who], self.name(absence.who));
        let before = node
            .within(i64::MIN, absence.first().at_ms())
            .last()
            .filter(|_| {
                absence.first().who != absence.who || node.first_ms() < absence.first().at_ms()
            });
        if absence.find(|it| it == Clue::Ends).is_some() {
            return None;
        }
        Some(match (before, absence.has_ended()) {
            _ if node.master_in.is_some() => format!(
                "Which node was {name}, and why it was down. No warning names it, so it may also appear under its own name."
            ),
            (None, _) if node.lines.is_empty() => format!(
                "Why {name} was down: no log is known to be its own. Give its log, back to its start."
            ),
            (None, _) => format!(
                "Why {name} was down: its log begins later. Give the one before, such as that of kubectl logs --previous."
            ),
            (Some(_), true) => format!(
                "Why the process of {name} ended: no line says it. kill -9, the out-of-memory killer and a power loss leave none. \
                 See the log of its host (journalctl -k)."
            ),
            (Some(last), false) => format!(
                "Whether {name} was paused, cut off or dead. Its last line before is from {}. The metrics of its host would show it.",
                dates::time_of_day(last.at_ms)
            ),
        })
    }

    fn unknown_end(&self, down: &Down, episode: &Episode) -> Option<String> {
        let name = self.name(down.absence.who);
        Some(match down.absence.end {
            Some(End::Replaced { by: Some(by), .. }) => format!(
                "When {} took over. Its own log of that time would show it.",
                self.name(by)
            ),
            Some(End::Replaced { by: None, .. }) => format!(
                "Which node replaced {name}, and when. The logs of its replicas would show it."
            ),
            None if self.obstacle_of_any_master(episode).is_some() || down.absence.is_gone() => {
                format!(
                    "Whether a node took over for {name} later. CLUSTER NODES or later logs would show it."
                )
            }
            None => format!(
                "Whether {name} had a replica that could take over, and whether one did. The logs of its replicas, also of a later time, would show it."
            ),
            Some(End::Succeeded(_) | End::Returned(_)) => return None,
        })
    }

    fn unknown_clocks(&self, episode: &Episode) -> Option<String> {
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
        Some(format!(
            "Whether the clock of {} agrees with that of {}. No length depends on it, but the order of their lines does.",
            self.name(first.who),
            self.names(others.map(|it| it.0))
        ))
    }
}
