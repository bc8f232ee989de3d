//! ## state-was-fail
//!
//! A node answered CLUSTERDOWN, and no line proves why. It does that if a slot has no working master, or if it reaches no
//! majority of the masters.
//!
//! A master that has lost the majority stays in this state for the node-timeout, but for at least 500 ms and at most 5 s after
//! the majority is back. So repeated stops of half a second point to a very low `cluster-node-timeout`. Its unit is
//! milliseconds.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::Said;

use super::codes;
use super::rule_result::{Depth, Finding, MOST_DOWNS};
use crate::incident::read::{Line, Role};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::is_mark;
use crate::incident::timeline::nodes::Who;
use crate::incident::timeline::outages::{self, APART_MS, SHORTEST_MS, Stop};
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::names_and_times::length;

/// A master that has lost the majority stays in state fail for the node-timeout, but at least for this time, ms.
const LEAST_REJOIN_MS: i64 = 500;

/// Two waits for the same timer differ by less than this, ms. The delay of an election is random.
const SAME_MS: i64 = 20;

/// All stops of one node.
struct Total {
    who: Who,
    first_ms: i64,
    /// `None` if the end of one is not in the logs.
    length_ms: Option<i64>,
}

/// The longest first.
fn totals(stops: &[Stop]) -> Vec<Total> {
    let mut by_node: BTreeMap<Who, Total> = BTreeMap::new();
    for stop in stops {
        let who = stop.from.who;
        let total = by_node.entry(who).or_insert(Total {
            who,
            first_ms: stop.from.at_ms(),
            length_ms: Some(0),
        });
        let lengths = total.length_ms.zip(stop.length_ms());
        total.length_ms = lengths.map(|(sum, next)| sum + next);
    }
    let mut totals: Vec<Total> = by_node.into_values().collect();
    totals.sort_by_key(|total| (Reverse(total.length_ms), total.first_ms));
    totals
}

impl Analysis {
    pub(crate) fn finding_of_stops(&self, stops: &[Stop]) -> Option<Finding> {
        let finding = Finding {
            signs: vec![stops.first()?.from],
            ..Finding::consequence(self.stops(stops)?)
        };
        let cause = self.problem(
            codes::STATE_WAS_FAIL,
            stops.iter().map(|stop| stop.from.who),
            "answered CLUSTERDOWN; the logs do not show why",
        );
        Some(finding.with_cause(Depth::Symptom, cause))
    }

    /// A stop of a master in this time that is too short for an outage, and that no FAIL mark explains.
    pub(crate) fn finding_of_short_stop(&self, from_ms: i64, to_ms: i64) -> Option<Finding> {
        let least_ms = self
            .timeout
            .ms()
            .map_or(LEAST_REJOIN_MS, |ms| ms.max(LEAST_REJOIN_MS));
        let mut stops = outages::stops(&self.nodes);
        stops.retain(|stop| {
            let before = self.nodes[stop.from.who].within(
                stop.from.at_ms() - APART_MS,
                stop.to.unwrap_or(stop.from).at_ms(),
            );
            let is_of_failover = |line: &Line| {
                is_mark(line.said)
                    || line.is_cut()
                    || matches!(line.said, Said::Grants { .. } | Said::Follows(_))
            };
            stop.from.line.role == Role::Master
                && stop
                    .length_ms()
                    .is_some_and(|ms| (least_ms - SAME_MS..SHORTEST_MS).contains(&ms))
                && !before.iter().any(is_of_failover)
        });
        let stop = *stops
            .iter()
            .find(|stop| (from_ms..=to_ms).contains(&stop.from.at_ms()))?;
        let (who, length_ms) = (stop.from.who, stop.length_ms()?);
        stops.retain(|other| {
            other.from.who == who
                && other
                    .length_ms()
                    .is_some_and(|ms| (ms - length_ms).abs() < SAME_MS)
        });
        let long = length(length_ms);
        let (times, suspect) = match stops.len() {
            1 => (String::new(), ""),
            count => (
                format!(" ({count} times in this log)"),
                "; suspect: it lost the majority",
            ),
        };
        let sentence = format!(
            "At {}, the cluster state of {} was fail for {long}{times}, and no line shows a FAIL mark. That fits a master that \
             briefly reached no majority of the masters, with a node-timeout of at most {long}. If the log lacks FAIL marks, \
             a failover of another shard fits too.",
            self.time(stop.from),
            self.name(who)
        );
        let cause = self
            .problem(
                codes::STATE_WAS_FAIL,
                [who],
                &format!("answered CLUSTERDOWN for {long}{suspect}"),
            )
            .next(
                NextStep::new(
                    "Check whether the node-timeout is that low. Its unit is milliseconds",
                )
                .command("redis-cli -h HOST -p PORT CONFIG GET cluster-node-timeout"),
            );
        Some(Finding::evidence(sentence, [stop.from, stop.to?]).with_cause(Depth::Symptom, cause))
    }

    /// For how long nodes refused clients in all. Nodes with about the same time are named together.
    fn stops(&self, stops: &[Stop]) -> Option<String> {
        let is_alike = |one: &Total, next: &Total| match (one.length_ms, next.length_ms) {
            (Some(one), Some(next)) => one - next <= 200.max(one / 10),
            (one, next) => one == next,
        };
        let part = |alike: &[Total]| {
            let names = self.names(alike.iter().map(|total| total.who));
            let ends = [&alike[alike.len() - 1], &alike[0]];
            match ends.map(|total| total.length_ms.map(length)) {
                [Some(least), Some(most)] if least == most => format!("on {names} for {most}"),
                [Some(least), Some(most)] => format!("on {names} for {least} to {most}"),
                _ => format!("on {names} for a time whose end is not in the logs"),
            }
        };
        let totals = totals(stops);
        let parts: Vec<String> = totals
            .chunk_by(is_alike)
            .take(MOST_DOWNS)
            .map(part)
            .collect();
        (!parts.is_empty()).then(|| {
            format!(
                "The cluster state was fail (CLUSTERDOWN) {}.",
                parts.join("; ")
            )
        })
    }

    pub(crate) fn logged_state_fail(&self, statement: &Statement) -> Option<Diagnostic> {
        (statement.said() == Said::State { ok: false })
            .then(|| self.stated(codes::STATE_WAS_FAIL, statement))
    }
}
