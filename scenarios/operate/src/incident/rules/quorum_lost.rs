//! ## quorum-lost
//!
//! A FAIL mark and an election both need a majority of the masters that have slots. If half of them or more are down, no
//! replica takes over, and the remaining nodes answer CLUSTERDOWN. A node that is cut off sees the same, so the log of one
//! node gives only a suspect.
//!
//! - Bring the masters back with their data. A master that restarts empty also empties its replicas.
//! - `CLUSTER FAILOVER TAKEOVER` needs no votes. If the old master still serves clients, its writes are lost.
//! - Afterwards, place the masters so that no host or zone has half of them.

// Without a quorum, no node is marked FAIL and no replica is elected, so the logs say least about the worst outage. They
// have only a cluster state that becomes fail without a mark, or an election that gets too few votes.

use std::collections::BTreeMap;

use redrill_node::FailoverObstacle;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity};
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::server_lines::remarks::Remark;
use redrill_sim::server_lines::words::Said;
use redrill_sim::words::list;

use super::codes;
use super::rule_result::{Depth, Finding};
use crate::incident::read::{Line, Topic};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::{WRITABLE_DELAY_MS, is_mark};
use crate::incident::timeline::nodes::{Node, Sign, Who};
use crate::incident::timeline::outages::{APART_MS, Down, SHORTEST_MS};
use crate::incident::wording::names_and_times::length;

/// A missing quorum.
pub(crate) struct NoQuorum {
    pub(crate) finding: Finding,
    /// The line at whose time it says that several masters were down. `None`: the nodes may have been cut off themselves.
    pub(crate) masters_down: Option<Sign>,
}

/// A master that was down, and until when at least, ms.
type Gone = (String, i64);

/// If no replica wins for this time, ms, later elections say nothing about the quorum at its start.
const ELECTS_MS: i64 = 120_000;

/// Nodes notice a failure within this time of each other, ms.
const NOTICES_MS: i64 = 5000;

/// Limits the work for an outage with thousands of failed elections.
const MOST_TRIED: usize = 50;

const NO_TAKEOVER: &str = "Do not use CLUSTER FAILOVER TAKEOVER while the old master may still \
                           serve clients: its writes would be lost. A master that restarts \
                           without its data also empties its replicas.";

/// The smallest cluster that keeps its quorum when so many masters are down.
pub(crate) const fn smallest_that_survives(down: usize) -> Quorum {
    let mut voters = down;
    while !Quorum::of(voters).without(down).is_met() {
        voters += 1;
    }
    Quorum::of(voters)
}

impl Analysis {
    pub(crate) fn no_quorum(&self, from_ms: i64, to_ms: i64) -> Option<NoQuorum> {
        let mut symptoms = self
            .nodes
            .within(from_ms - APART_MS, to_ms, |it| match it.said {
                Said::State { ok } => !ok,
                Said::Counts { votes, needed } => votes < needed,
                said => said == Said::Cannot(FailoverObstacle::Expired),
            });
        symptoms.retain(|it| {
            !matches!(it.line.said, Said::State { .. }) || self.stops_without_mark(*it)
        });
        symptoms.truncate(MOST_TRIED);
        let of_masters = |it: &Sign| {
            Some(NoQuorum {
                finding: self.too_few_masters(*it)?,
                masters_down: Some(*it),
            })
        };
        symptoms.iter().find_map(of_masters).or_else(|| {
            let finding = self
                .no_majority(&symptoms, to_ms)
                .or_else(|| self.replicas_wait(*symptoms.first()?))?;
            Some(NoQuorum {
                finding,
                masters_down: None,
            })
        })
    }

    /// Whether this change of the cluster state to fail lasts, and no line beside it gives another reason.
    pub(crate) fn stops_without_mark(&self, stop: Sign) -> bool {
        let (node, at_ms) = (&self.nodes[stop.who], stop.at_ms());
        let mut before = node.within(at_ms - APART_MS, at_ms).iter();
        let mut after = node.within(at_ms, at_ms + SHORTEST_MS).iter();
        let is_other = |it: &Line| {
            matches!(
                it.said,
                Said::State { ok: true } | Said::Remark(Remark::SlotNotServed)
            )
        };
        let may_be_marked = before.any(|line| is_mark(line.said) || line.may_hide(Topic::Mark));
        self.says_minority(stop)
            || !may_be_marked && !after.any(|line| is_other(line) || line.may_hide(Topic::State))
    }

    fn says_minority(&self, stop: Sign) -> bool {
        let mut beside = self.nodes[stop.who]
            .within(stop.at_ms(), stop.at_ms() + 100)
            .iter();
        beside.any(|it| it.said == Said::Minority)
    }

    /// Whether a stop without a mark is more than a log without the lines about marks.
    fn shows_no_majority(&self, stop: Sign) -> bool {
        let node = &self.nodes[stop.who];
        let is_whole = !node.has_only_warnings && node.lines.iter().any(Line::is_routine);
        matches!(stop.line.said, Said::State { .. }) && (is_whole || self.says_minority(stop))
    }

    /// Whether the others marked the writer FAIL at the time of this line, for which they needed a quorum.
    fn is_marked_at(&self, stop: Sign) -> bool {
        let (own, at_ms) = (self.nodes[stop.who].id, stop.at_ms());
        let is_about_it = |line: &Line| match line.said {
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } => Some(id) == own,
            _ => false,
        };
        !self
            .nodes
            .within(at_ms - APART_MS, at_ms + APART_MS, is_about_it)
            .is_empty()
    }

    /// Several masters were down at the time of this line, and no replica won while they were.
    fn too_few_masters(&self, symptom: Sign) -> Option<Finding> {
        let (at_ms, gone) = (symptom.at_ms(), self.gone(symptom.at_ms()));
        let until_ms = gone.iter().map(|it| it.1).min()?.min(at_ms + ELECTS_MS);
        let wins = self.nodes.within(at_ms, until_ms, |line| {
            line.said == Said::Wins || line.may_hide(Topic::Role)
        });
        let count = Some(gone.len()).filter(|count| *count > 1 && wins.is_empty())?;
        let listed = self.listed.iter().filter(|it| !it.slots.is_empty()).count();
        let enough = smallest_that_survives(count);
        let (of, is_certain) = match symptom.line.said {
            // A cluster that needs so many votes may be large enough.
            Said::Counts { needed, .. } if enough.needed() <= needed.into() => return None,
            _ if Quorum::of(listed).without(count).is_met() => return None,
            _ if listed >= count => (format!(" of {listed}"), true),
            Said::Counts { .. } => (String::new(), true),
            // A node that is missing itself reaches no majority, however many the others are.
            _ if gone.iter().any(|it| it.0 == self.name(symptom.who)) => return None,
            _ if self.is_marked_at(symptom) => return None,
            _ => (String::new(), self.shows_no_majority(symptom)),
        };
        let names = Vec::from_iter(gone.into_iter().map(|it| it.0));
        let down = format!(
            "{count}{of} masters were down at {} ({})",
            self.time(symptom),
            list(&names[..count.min(6)])
        );
        let so = "no replica can be elected until enough masters are back";
        let (sentence, title) = if is_certain {
            (
                format!("There was no quorum: {down}. Without a majority of the masters, {so}."),
                format!("{count}{of} masters were down, which left no quorum"),
            )
        } else {
            (
                format!(
                    "{down}, which leaves no quorum if there are at most {}. Then {so}.",
                    enough.voters - 1
                ),
                format!("{count} masters were down; suspect: no quorum"),
            )
        };
        let cause = Diagnostic::new(Severity::Outage, codes::QUORUM_LOST, title)
            .named_nodes(names)
            .cautions([NO_TAKEOVER])
            .next(NextStep::new(
                "Find out what these masters share, such as a host, a zone or a rollout",
            ));
        Some(Finding::evidence(sentence, [symptom]).with_cause(Depth::Blocker, cause))
    }

    /// A log, an id and an address can be the same node. So we count masters in each way, and take the highest count.
    fn gone(&self, at_ms: i64) -> Vec<Gone> {
        let until_ms =
            |it: &Down| match (it.absence.end, it.absence.back(), it.absence.is_covered()) {
                (None, None, false) => i64::MAX,
                _ => it.proof.to.at_ms(),
            };
        let downs = |is_wanted: &dyn Fn(Who) -> bool| {
            let episodes =
                &self.episodes[..self.episodes.partition_point(|it| it.from_ms <= at_ms)];
            let downs = episodes.iter().rev().take(2).flat_map(|it| &it.downs);
            let downs = downs.filter(|it| {
                is_wanted(it.absence.who) && (it.proof.start_ms()..=until_ms(it)).contains(&at_ms)
            });
            let by_node = BTreeMap::from_iter(downs.map(|it| (it.absence.who, until_ms(it))));
            Vec::from_iter(
                by_node
                    .into_iter()
                    .map(|(who, ms)| (self.name(who).to_owned(), ms)),
            )
        };
        let ways = [
            self.refusing(at_ms),
            downs(&|who| self.nodes[who].id.is_some()),
            downs(&|who| !self.nodes[who].lines.is_empty()),
        ];
        ways.into_iter().max_by_key(Vec::len).unwrap_or_default()
    }

    /// The masters that refused their replicas at that time, by their addresses.
    fn refusing(&self, at_ms: i64) -> Vec<Gone> {
        let is_refusal = |it: &&Line| it.said == Said::CannotConnect { is_refused: true };
        let mut by_address = BTreeMap::new();
        for (who, node) in self.nodes.logged() {
            let lines = node
                .within(at_ms - WRITABLE_DELAY_MS, at_ms + ELECTS_MS)
                .iter();
            let times = Vec::from_iter(lines.filter(is_refusal).map(|it| it.at_ms));
            let mut series = times.chunk_by(|one, next| next - one <= WRITABLE_DELAY_MS);
            let Some(series) = series.next().filter(|it| it[0] <= at_ms) else {
                continue;
            };
            let Some((term, address)) = self
                .term(who, series[0])
                .and_then(|it| Some((it, it.address?)))
            else {
                continue;
            };
            let name = match term.master {
                Some(master) => self.name(master).to_owned(),
                None => format!("the master of {}", self.name(who)),
            };
            by_address.insert(
                address,
                (name, series[series.len() - 1] + WRITABLE_DELAY_MS),
            );
        }
        by_address.into_values().collect()
    }

    /// Warnings do not show marks, or whether two replicas have the same master.
    fn replicas_wait(&self, symptom: Sign) -> Option<Finding> {
        let is_refusal = |it: &Line| it.said == Said::CannotConnect { is_refused: true };
        let is_refused = |node: &Node, at_ms| {
            node.within(at_ms - WRITABLE_DELAY_MS, at_ms)
                .iter()
                .any(is_refusal)
        };
        let (from_ms, to_ms) = (symptom.at_ms(), symptom.at_ms() + NOTICES_MS);
        let quiet = self.nodes.logged().filter(|it| it.1.has_only_warnings);
        let waiting = Vec::from_iter(
            quiet
                .filter(|it| is_refused(it.1, from_ms) && is_refused(it.1, to_ms))
                .map(|it| it.0),
        );
        let wins = self
            .nodes
            .within(from_ms, from_ms + ELECTS_MS, |it| it.said == Said::Wins);
        let sentence = (waiting.len() > 1 && wins.is_empty()).then(|| {
            format!(
                "The cluster state became fail at {}, and {} later the masters of {} still \
                 refused them. If those are half of all masters or more, there was no quorum, and \
                 no replica could be elected.",
                self.time(symptom),
                length(NOTICES_MS),
                self.names(waiting.iter().copied())
            )
        })?;
        let cause = self
            .problem(
                codes::QUORUM_LOST,
                waiting,
                "lost their masters; suspect: no quorum",
            )
            .cautions([NO_TAKEOVER]);
        Some(Finding::evidence(sentence, [symptom]).with_cause(Depth::Blocker, cause))
    }

    /// Some nodes reached no majority, and nothing shows that others did.
    fn no_majority(&self, symptoms: &[Sign], to_ms: i64) -> Option<Finding> {
        let stops = Vec::from_iter(symptoms.iter().filter(|it| self.shows_no_majority(**it)));
        let first = **stops.first()?;
        let has_quorum = |it: &Line| match it.said {
            Said::Wins | Said::Follows(_) | Said::Replaced { .. } => true,
            said => is_mark(said) && (0..=NOTICES_MS).contains(&(it.at_ms - first.at_ms())),
        };
        let others = self
            .nodes
            .within(first.at_ms() - NOTICES_MS, to_ms + APART_MS, has_quorum);
        let is_logged = stops.iter().all(|stop| self.says_minority(**stop));
        if !others.is_empty() || !is_logged && !self.resets(first.at_ms(), to_ms).is_empty() {
            return None;
        }
        let (why, title) = if is_logged {
            ("", "reached no quorum of the masters")
        } else {
            (
                " The cluster state became fail without a FAIL mark; otherwise only a slot \
                 without an owner does that.",
                "answered CLUSTERDOWN; suspect: no quorum of the masters",
            )
        };
        let nodes = || stops.iter().map(|stop| stop.who);
        let sentence = format!(
            "From {} on, {} reached no quorum of the masters.{why} Without a quorum, no replica \
             can be elected.",
            self.time(first),
            self.names(nodes())
        );
        let cause = self
            .problem(codes::QUORUM_LOST, nodes(), title)
            .next(NextStep::new(
                "Check whether the other masters ran at that time, and were reachable on the \
                 cluster bus port",
            ));
        Some(Finding::evidence(sentence, [first]).with_cause(Depth::Symptom, cause))
    }
}
