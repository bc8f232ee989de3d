//! What is compared, and when the logs decide it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use redrill_reports::html::ComparedRow;
use redrill_reports::lead::Spread;
use redrill_reports::measures::{Failover, FailoverHow, Measures};
use redrill_reports::text::rough_time;
use redrill_sim::scenario::{Scenario, StepAction};
use redrill_sim::server_lines::words::Said;

use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::Clue;
use crate::incident::timeline::node_absences::{Absence, End};
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::outages::{Down, Episode, SHORTEST_MS};
use crate::incident::timeline::real_names::Names;
use crate::incident::wording::names_and_times::length;

/// A few dozen runs do not show the rarest times, and the clocks of two servers differ.
const SLACK: f64 = 1.25;
const SLACK_MS: f64 = 200.0;

/// Fewer runs can all have the same successor by chance.
const ENOUGH_RUNS: usize = 8;

/// Of more failovers, only the first have rows of their own, and those that differ.
const MOST_FAILOVERS: usize = 6;

pub(super) const WRITES_STOP: &str = "writes stop";

const NOT_SHOWN: &str = "not shown";

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) kind: Kind,
    pub(crate) cells: ComparedRow,
    /// Why it is unknown or differs, and what would help.
    pub(crate) note: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Count,
    Time,
    Other,
}

/// The runs, and the part of the logs that they are compared with.
pub(crate) struct Sides<'a> {
    pub(crate) analysis: &'a Analysis,
    pub(crate) scenario: &'a Scenario,
    pub(crate) runs: &'a [&'a Measures],
    pub(crate) episodes: &'a [Episode],
    pub(crate) during_ms: (i64, i64),
}

impl Row {
    fn new(kind: Kind, what: &str, [predicted, seen]: [String; 2], agrees: Option<bool>) -> Self {
        let cells = ComparedRow {
            what: what.to_owned(),
            predicted,
            seen,
            agrees,
        };
        let note = None;
        Self { kind, cells, note }
    }

    fn if_unknown(mut self, note: &str) -> Self {
        if self.cells.agrees.is_none() {
            self.note = Some(note.to_owned());
        }
        self
    }

    /// Says why a time is ok that no run had.
    fn if_outside(mut self, predicted: &Spread, ms: f64) -> Self {
        let is_inside =
            ms >= predicted.least_ms && (predicted.worst.at_least || ms <= predicted.worst.value);
        if self.cells.agrees == Some(true) && !is_inside {
            let percent = (SLACK - 1.0) * 100.0;
            self.note = Some(format!(
                "A time is ok up to {percent} % and {SLACK_MS} ms outside of those of the runs."
            ));
        }
        self
    }
}

impl Sides<'_> {
    pub(super) fn rows(&self) -> Vec<Row> {
        let is_replaced = |it: &&Absence| match it.end {
            Some(End::Succeeded(_)) => it.mark().is_some(),
            // Each replica of a master without a name reports it.
            Some(End::Replaced { .. }) => {
                it.mark().is_some() && self.analysis.nodes[it.who].master_in.is_none()
            }
            _ => false,
        };
        let absences = self.downs().map(|it| &it.absence);
        let replaced = Vec::from_iter(absences.filter(is_replaced));
        let mut rows = Vec::from_iter(self.timeout());
        rows.push(self.count(replaced.len()));
        for (index, absence) in replaced.into_iter().enumerate() {
            let own = [self.successor(absence), self.election(absence)];
            let is_shown = |it: &Row| index < MOST_FAILOVERS || it.cells.agrees == Some(false);
            rows.extend(own.into_iter().flatten().filter(is_shown));
        }
        rows.extend(self.outage());
        rows
    }

    fn downs(&self) -> impl Iterator<Item = &Down> {
        self.episodes.iter().flat_map(|it| &it.downs)
    }

    fn failovers(&self) -> impl Iterator<Item = &Failover> {
        self.runs.iter().flat_map(|it| automatic(it))
    }

    /// Only if `--config` shows that the drill is not about this cluster.
    fn timeout(&self) -> Option<Row> {
        let of_drill_ms = self.scenario.config.cluster_node_timeout_ms;
        let real_ms = (self.analysis.timeout.given_ms()).filter(|ms| *ms != of_drill_ms)?;
        let cells = [
            length(of_drill_ms),
            format!("{} (--config)", length(real_ms)),
        ];
        Some(Row {
            note: Some(format!(
                "--set config.cluster-node-timeout={real_ms} runs the drill with the node-timeout of --config."
            )),
            ..Row::new(Kind::Other, "node-timeout", cells, Some(false))
        })
    }

    /// Logs can lack a failover, so fewer than predicted are no difference.
    fn count(&self, seen: usize) -> Row {
        let counts = || self.runs.iter().map(|it| automatic(it).count());
        let range = counts().min().zip(counts().max());
        let predicted = match range {
            Some((least, most)) if least == most => least.to_string(),
            Some((least, most)) => format!("{least} to {most}"),
            None => "unknown".to_owned(),
        };
        let may_be_more = self.may_hide_failovers(seen);
        let agrees = range.and_then(|(least, most)| match seen {
            _ if seen > most => Some(false),
            _ if seen < least || may_be_more => None,
            _ => Some(true),
        });
        let seen = match (may_be_more, seen) {
            (true, 0) => NOT_SHOWN.to_owned(),
            (true, _) => format!("at least {seen}"),
            (false, _) => seen.to_string(),
        };
        Row::new(Kind::Count, "automatic failovers", [predicted, seen], agrees).if_unknown(
            "A failover may be missing in the logs. Give those of all nodes, with loglevel notice, until the cluster was ok again.",
        )
    }

    /// Whether the logs would not show a further failover, or have votes for one whose result they lack.
    fn may_hide_failovers(&self, seen: usize) -> bool {
        let (nodes, (from_ms, to_ms)) = (&self.analysis.nodes, self.during_ms);
        let is_undecided = |it: &Absence| {
            let is_vote = |clue| matches!(clue, Clue::VotedAgainst | Clue::Contested { .. });
            let vote = it.find(is_vote).filter(|_| it.end.is_none());
            vote.is_some_and(|it| (from_ms..=to_ms).contains(&it.at_ms()))
        };
        let has_open_marks = || {
            let open = self.analysis.absences.iter().filter(|it| it.end.is_none());
            let mut marks = open.filter_map(Absence::mark);
            marks.any(|it| (from_ms..=to_ms).contains(&it.at_ms()))
        };
        let votes = nodes.within(from_ms, to_ms, |it| matches!(it.said, Said::Grants { .. }));
        let (first_ms, last_ms) = self.analysis.span_ms();
        nodes.logged().all(|it| it.1.has_only_warnings)
            || to_ms < first_ms
            || last_ms < from_ms
            || self.analysis.absences.iter().any(is_undecided)
            || votes.iter().map(epoch).collect::<BTreeSet<_>>().len() > seen && has_open_marks()
    }

    /// A node of the drill.
    fn shown<'n>(&'n self, name: &'n str) -> &'n str {
        let node = self
            .scenario
            .cluster
            .nodes
            .iter()
            .find(|node| node.name == name);
        let who = node.and_then(|node| self.analysis.listed_as(node.id?));
        match (self.analysis.shown_names, who) {
            (Names::Real, Some(who)) => self.analysis.name(who),
            (Names::Real, None) | (Names::OfLogs, _) => name,
        }
    }

    /// Only if the drill has the ids of these nodes.
    fn successor(&self, absence: &Absence) -> Option<Row> {
        let name = |who: Who| {
            let mut nodes = self.scenario.cluster.nodes.iter();
            let node =
                nodes.find(|it| it.id.and_then(|id| self.analysis.listed_as(id)) == Some(who));
            node.map(|it| it.name.as_str())
        };
        let successor = absence.end?.successor()?;
        let (old, new) = (name(absence.who)?, name(successor)?);
        let of_old = Vec::from_iter(self.failovers().filter(|it| it.node == old));
        let successors = BTreeSet::from_iter(of_old.iter().map(|it| it.promoted.as_str()));
        // A drill such as `crash = "one:master"` may have hit only other masters so far.
        let replaced = |run| BTreeSet::from_iter(automatic(run).map(|it| &it.node));
        let is_fixed = (self.runs.windows(2)).all(|it| replaced(it[0]) == replaced(it[1]));
        let tries = if is_fixed {
            self.runs.len()
        } else {
            of_old.len()
        };
        let agrees = Some(successors.contains(new)).filter(|is| *is || tries >= ENOUGH_RUNS);
        let predicted = match successors.is_empty() {
            true => "none".to_owned(),
            false => successors
                .iter()
                .map(|name| self.shown(name))
                .collect::<Vec<_>>()
                .join(" or "),
        };
        let (old, new) = (self.shown(old), self.shown(new));
        let seen = match self.analysis.name(successor) {
            in_logs if in_logs == new => new.to_owned(),
            in_logs => format!("{new} ({in_logs})"),
        };
        let what = format!("successor of {old}");
        let row = Row::new(Kind::Other, &what, [predicted, seen], agrees);
        Some(row.if_unknown("Too few runs show who can take over. --seeds N makes more."))
    }

    fn election(&self, absence: &Absence) -> Option<Row> {
        let End::Succeeded(won) = absence.end? else {
            return None;
        };
        let mut marks = (absence.clues.iter()).filter(|it| matches!(it.1, Clue::Marked { .. }));
        let (marked, _) = marks.find(|it| self.is_same_clock(it.0, won))?;
        let seen_ms = (won.at_ms() - marked.at_ms()).max(0) as f64;
        let times = self
            .failovers()
            .filter_map(|it| Some(it.won_ms - it.fail_ms?));
        let predicted = Spread::of_ms(times)?;
        let error_ms = error_ms(*marked, won);
        let agrees = allowed(&predicted, error_ms).contains(&seen_ms);
        let what = format!("FAIL to promotion of {}", self.analysis.name(won.who));
        let cells = [predicted.range(), rough_time(seen_ms)];
        let agrees = Some(agrees).filter(|agrees| !agrees || error_ms == 0.0);
        let row = Row::new(Kind::Time, &what, cells, agrees).if_outside(&predicted, seen_ms);
        Some(row.if_unknown("The times in these logs are only exact to a second."))
    }

    /// The longest outage. Without one on either side, there is nothing to compare: logs show no short pause.
    fn outage(&self) -> Option<Row> {
        let predicted = Spread::of_stops(self.runs)?;
        let row =
            |seen, agrees| Row::new(Kind::Time, WRITES_STOP, [predicted.range(), seen], agrees);
        let most_ms = *allowed(&predicted, 0.0).end();
        let Some(down) = self.downs().max_by_key(|it| it.proof.length_ms()) else {
            // A master that is cut off refuses clients for much longer than its shard is down.
            let stop_ms = self.episodes.iter().map(Episode::least_ms).max();
            let is_longer = stop_ms.is_some_and(|ms| ms as f64 > most_ms);
            let unknown = "The logs do not prove that a master was down, so they do not say how long writes stopped.";
            return match stop_ms {
                Some(ms) if is_longer && self.failovers().next().is_none() => {
                    Some(row(format!("at least {}", length(ms)), Some(false)))
                }
                None if predicted.least_ms < SHORTEST_MS as f64 => None,
                _ => Some(row(NOT_SHOWN.to_owned(), None).if_unknown(unknown)),
            };
        };
        let least_ms = down.proof.length_ms();
        if let Some((ms, error_ms)) = self.since_process_ended(down) {
            let agrees = allowed(&predicted, error_ms).contains(&(ms as f64));
            // In another drill, the master may hang before its process ends.
            if least_ms as f64 <= most_ms + error_ms && (agrees || self.only_crashes()) {
                return Some(row(length(ms), Some(agrees)).if_outside(&predicted, ms as f64));
            }
        }
        let agrees = match least_ms as f64 {
            ms if ms > most_ms + error_ms(down.proof.from, down.proof.to) => Some(false),
            ms if predicted.worst.at_least && ms >= predicted.least_ms => Some(true),
            _ => None,
        };
        let (more, note) = match self.analysis.lacks_timeout(down) {
            true => (
                " + node-timeout",
                "The length of the outage needs the node-timeout of the cluster. --cluster or --config gives it.",
            ),
            false => (
                "",
                "The logs give only a lower bound for the outage. Your clients' errors show its length.",
            ),
        };
        Some(row(format!("at least {}{more}", length(least_ms)), agrees).if_unknown(note))
    }

    /// The time from the end of its process until its slots were served again, and by how much that may be wrong, ms.
    fn since_process_ended(&self, down: &Down) -> Option<(i64, f64)> {
        let absence = &down.absence;
        let ended = absence.process_end()?;
        let served = match absence.end? {
            End::Succeeded(won) => won,
            End::Returned(back) => absence.find(|it| it == Clue::Serves).unwrap_or(back),
            End::Replaced { .. } => return None,
        };
        // A length that the lines do not prove may include a time in which the master was back.
        let is_proven = served.at_ms() - down.proof.to.at_ms() <= SLACK_MS as i64
            && down.proof.start_ms() - ended.at_ms() <= SLACK_MS as i64;
        (is_proven && self.is_same_clock(ended, served))
            .then(|| (served.at_ms() - ended.at_ms(), error_ms(ended, served)))
    }

    fn only_crashes(&self) -> bool {
        let mut actions = self.scenario.steps.iter().map(|it| &it.action);
        actions.all(|it| matches!(it, StepAction::Crash { .. } | StepAction::Restart { .. }))
    }

    fn is_same_clock(&self, one: Sign, other: Sign) -> bool {
        self.analysis.nodes[one.who].clock == self.analysis.nodes[other.who].clock
    }
}

fn automatic(run: &Measures) -> impl Iterator<Item = &Failover> {
    (run.failovers.iter()).filter(|it| it.how == FailoverHow::Automatic)
}

const fn epoch(vote: &Sign) -> u32 {
    match vote.line.said {
        Said::Grants { epoch, .. } => epoch,
        _ => 0,
    }
}

/// Syslog has only seconds.
const fn error_ms(from: Sign, to: Sign) -> f64 {
    match (from.at_ms() % 1000, to.at_ms() % 1000) {
        (0, 0) => 1000.0,
        _ => 0.0,
    }
}

/// The times that do not contradict the runs.
fn allowed(predicted: &Spread, error_ms: f64) -> RangeInclusive<f64> {
    let most_ms = match predicted.worst.at_least {
        true => f64::INFINITY,
        false => predicted.worst.value * SLACK + SLACK_MS + error_ms,
    };
    predicted.least_ms / SLACK - SLACK_MS - error_ms..=most_ms
}
