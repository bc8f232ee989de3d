//! Finds the worst event among the statements that belong to no outage, and puts it into the first sentences.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use redrill_sim::server_lines::words::Said;

use crate::incident::read::Role;
use crate::incident::rules::rule_result::Finding;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Who;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::Weight;

/// Statements that follow each other within this time, ms, are one event.
const EVENT_MS: i64 = 30_000;

/// An event of this severity is mentioned beside an outage: a crash, lost data, or three nodes that have failed.
const SEVERE: u32 = 18;

/// `remarks` are in the order of time.
pub(crate) fn events(remarks: &[Statement]) -> impl Iterator<Item = &[Statement]> {
    remarks.chunk_by(|one, next| next.at_ms() - one.at_ms() <= EVENT_MS)
}

/// How far an event is from a time, ms.
pub(crate) fn apart_ms(event: &[Statement], at_ms: i64) -> i64 {
    let (from_ms, to_ms) = span_ms(event);
    (from_ms - at_ms).max(at_ms - to_ms).max(0)
}

pub(crate) fn span_ms(event: &[Statement]) -> (i64, i64) {
    (event[0].at_ms(), event[event.len() - 1].at_ms())
}

impl Analysis {
    /// Only the order matters: two failed nodes are worse than one grave line, and better than a crash.
    fn severity(&self, statement: &Statement) -> u32 {
        let sign = statement.signs[0];
        match (statement.deed.weight, sign.line.said) {
            (Weight::Dire, _) => 100,
            (_, Said::State { ok: false }) if self.stops_without_mark(sign) => 20,
            (Weight::Grave, _) => 10,
            (_, Said::State { ok: false } | Said::MarksFailed(_) | Said::HearsFailed { .. }) => 6,
            (_, Said::Wins | Said::TakesOver) => 4,
            (Weight::Leading, _) => 2,
            _ => 1,
        }
    }

    /// What is said again adds nothing. Lesser things count only between events that are equal otherwise.
    fn severity_of(&self, event: &[Statement]) -> (u32, u32) {
        let kinds = BTreeMap::from_iter(event.iter().map(|it| (&it.deed.words, self.severity(it))));
        let sum = |least| kinds.values().filter(|it| **it >= least).sum();
        (sum(4), sum(0))
    }

    /// Of equal events, the last one is most likely what the user asks about.
    pub(super) fn worst_event<'a>(&self, remarks: &'a [Statement]) -> Option<&'a [Statement]> {
        events(remarks).max_by_key(|it| self.severity_of(it))
    }

    /// The worst of some statements first.
    pub(super) fn worst_first<'a>(
        &self,
        statements: impl Iterator<Item = &'a Statement>,
    ) -> Vec<&'a Statement> {
        let mut all = Vec::from_iter(statements);
        all.sort_by_cached_key(|it| Reverse(self.severity(it)));
        all
    }

    /// The first sentences about logs that prove no outage. Without `event`, they are about the worst one, and about what is
    /// grave at other times.
    pub(crate) fn overview(
        &self,
        remarks: &[Statement],
        event: Option<&[Statement]>,
    ) -> Vec<Finding> {
        let others = if event.is_some() { &[] } else { remarks };
        let Some(chosen) = event.or_else(|| self.worst_event(remarks)) else {
            let limits = "They say nothing about other nodes or times, or about a pause that is shorter than the node-timeout.";
            let nothing = format!(
                "They have no FAIL mark, election, restart, lost connection to a master or failed save. {limits}"
            );
            return [Finding::detail(nothing)]
                .into_iter()
                .chain(self.open_slots())
                .collect();
        };
        let (from_ms, to_ms) = span_ms(chosen);
        let (quorum, storm) = (self.no_quorum(from_ms, to_ms), self.storm(chosen));
        // Without an outage, nothing shows that a refused vote has mattered.
        let obstacle = self
            .obstacles(from_ms, to_ms + EVENT_MS)
            .find(|obstacle| obstacle.sign.who == obstacle.replica);
        let mut restarts = self.nodes.new_ids.clone();
        restarts
            .retain(|restart| event.is_none() || (from_ms..=to_ms).contains(&restart.sign.at_ms()));
        let is_proven = quorum
            .as_ref()
            .is_some_and(|quorum| quorum.masters_down.is_some());
        let is_new = |it: &&Statement| storm.is_none() || it.deed.weight >= Weight::Leading;
        let own = self.worst_first(chosen.iter().filter(is_new));
        let grave = self.worst_first(others.iter().filter(|it| it.deed.weight >= Weight::Grave));
        let untold = own
            .into_iter()
            .chain(grave)
            .filter(|statement| !statement.is_covered_by(obstacle.as_slice()));
        let mut findings: Vec<Finding> = self
            .finding_of_new_ids(&restarts, true)
            .into_iter()
            .collect();
        findings.extend(obstacle.map(|obstacle| self.finding_of_obstacle(obstacle)));
        if let Some(quorum) = quorum {
            findings.insert(if is_proven { 0 } else { findings.len() }, quorum.finding);
        }
        findings.extend(self.finding_of_resets(from_ms, to_ms));
        let silence = self
            .silences_within(from_ms, to_ms)
            .into_iter()
            .max_by_key(|silence| silence.is_proved);
        findings.extend(silence.map(|silence| self.finding_of_silence(&silence)));
        findings.extend(self.finding_of_short_stop(from_ms, to_ms));
        findings.extend(
            storm
                .into_iter()
                .chain(self.first_findings(untold))
                .chain(self.open_slots()),
        );
        let then = if event.is_some() { " then" } else { "" };
        let manual = self.finding_of_manual_failover(from_ms, to_ms);
        if !is_proven && silence.is_none() && manual.is_none() {
            let request = if self.lacks_log_of_shard(chosen) {
                " The logs of a master and of its replicas together would decide it for that shard."
            } else {
                ""
            };
            findings.push(Finding::consequence(format!(
                "These logs do not prove that a master was down{then}, or that none was.{request}"
            )));
        }
        // Anything worse stays the headline.
        let mut causes = findings.iter().filter_map(|finding| finding.cause.as_ref());
        let has_problem = causes.any(|cause| cause.diagnostic.severity.is_problem());
        findings.extend(manual.filter(|_| !has_problem));
        findings
    }

    /// Whether a line of an event is about a master or a replica whose log is missing, or may be.
    fn lacks_log_of_shard(&self, event: &[Statement]) -> bool {
        let signs = || event.iter().flat_map(|statement| &statement.signs);
        let has_log = |who: Who| !self.nodes[who].lines.is_empty();
        let writers = |role: Role| -> BTreeSet<Who> {
            let own = signs().filter(|sign| sign.line.role == role);
            own.map(|sign| sign.who).collect()
        };
        let (masters, replicas) = (writers(Role::Master), writers(Role::Replica));
        signs().any(|sign| match sign.line.said {
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } => {
                !self.nodes.with_id(id).is_some_and(has_log)
            }
            _ if sign.line.role == Role::Replica => {
                let term = self.term(sign.who, sign.at_ms());
                match term.and_then(|term| term.master) {
                    Some(master) => !has_log(master),
                    None => masters.iter().all(|master| *master == sign.who),
                }
            }
            _ => {
                replicas.iter().all(|replica| *replica == sign.who)
                    && self.replicas_of(sign.who).next().is_none()
            }
        })
    }

    /// What may be worse than the outage that is explained.
    pub(super) fn elsewhere(&self, remarks: &[Statement]) -> Option<Finding> {
        let event = self
            .worst_event(remarks)
            .filter(|event| self.severity_of(event).0 >= SEVERE)?;
        let (from_ms, to_ms) = span_ms(event);
        let mut finding = (self.no_quorum(from_ms, to_ms).map(|quorum| quorum.finding))
            .or_else(|| self.storm(event))
            .or_else(|| Some(self.finding_of_statement(self.worst_first(event.iter()).first()?)))?;
        let (day, time) = (self.day(from_ms), self.time_of_day(from_ms));
        finding.sentence = format!(
            "At another time (--at \"{day} {}\"): {}",
            &time[..8],
            finding.sentence
        );
        Some(finding)
    }
}
