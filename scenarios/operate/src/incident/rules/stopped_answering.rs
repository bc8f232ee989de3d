//! ## stopped-answering
//!
//! Other nodes marked a node FAIL, and the logs do not show whether it was dead, paused or cut off. Give its own log, back to
//! its start. `uptime_in_seconds` in `INFO server` says whether it has restarted since.
//!
//! A slow fork or command is named as for [failover-without-crash](#failover-without-crash).
//!
//! If several nodes were marked at once, look for what they share, such as a host or a zone.

use std::collections::BTreeSet;

use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::{Id, Said};
use rustc_hash::FxHashSet;

use super::codes;
use super::failover_without_crash::SLOWLOG;
use super::rule_result::{Depth, Finding};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::Clue;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::Down;
use crate::incident::timeline::stalls::Stall;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::names_and_times::length;

/// Nodes that are marked FAIL within this time of each other, ms, have failed together.
const TOGETHER_MS: i64 = 10_000;

impl Analysis {
    pub(crate) fn stall_of(&self, down: &Down) -> Option<Stall<'_>> {
        self.stall_at(down.absence.who, down.absence.mark()?.at_ms())
    }

    /// For a master that was down, if no other rule says why. The others in `alike` have failed in the same way.
    pub(crate) fn stopped_answering(&self, alike: &[&Down], down: &Down) -> Diagnostic {
        let absence = &down.absence;
        if let Some(stall) = self.stall_of(down) {
            let (sentence, signs) = self.stall_evidence(absence.who, &stall);
            let cause = self.cause_of_stall(codes::STOPPED_ANSWERING, absence.who, &stall);
            return cause.evidence([self.cited(&sentence, &signs)]);
        }
        let cleared = absence.find(|clue| matches!(clue, Clue::Cleared(_)));
        let marked = cleared.and_then(|cleared| {
            let mark = absence.mark_of(cleared.who)?;
            let sentence = format!(
                "{} cleared the FAIL mark of {} after {}.",
                self.name(cleared.who),
                self.name(absence.who),
                length(cleared.at_ms() - mark.at_ms())
            );
            Some(self.cited(&sentence, &[mark, cleared]))
        });
        let step = NextStep::new(format!(
            "Ask {} whether it restarted (uptime), or ran a slow command",
            self.name(absence.who)
        ));
        let unexplained = alike.iter().filter(|other| self.stall_of(other).is_none());
        self.problem(
            codes::STOPPED_ANSWERING,
            unexplained.map(|other| other.absence.who),
            "stopped answering; the logs do not show why",
        )
        .evidence(marked)
        .next(
            step.command("redis-cli -h HOST -p PORT INFO server")
                .command(SLOWLOG),
        )
    }

    /// Several nodes were marked FAIL at once.
    pub(crate) fn storm(&self, event: &[Statement]) -> Option<Finding> {
        let mut seen = FxHashSet::default();
        let signs = event.iter().map(|it| it.signs[0]);
        let marks = Vec::from_iter(
            signs
                .clone()
                .filter(|it| marked(*it).is_some_and(|id| seen.insert(id))),
        );
        let together = marks.chunk_by(|one, next| next.at_ms() - one.at_ms() <= TOGETHER_MS);
        let marks @ [first, .., last] = together.max_by_key(|it| it.len())? else {
            return None;
        };
        let candidate = |sign: Sign| match sign.line.said {
            Said::Grants { to, .. } | Said::Refuses { to, .. } => self.nodes.with_id(to),
            _ => None,
        };
        let later = signs.filter(|it| it.at_ms() >= first.at_ms());
        let candidates = BTreeSet::from_iter(later.filter_map(candidate));
        let votes = match candidates.len() {
            0 => String::new(),
            1 => format!(
                " Then {} asked for votes.",
                self.names(candidates.into_iter())
            ),
            count => format!(
                " Then {count} replicas competed for votes: {}.",
                self.names(candidates.into_iter())
            ),
        };
        let nodes = || {
            marks
                .iter()
                .filter_map(|mark| self.nodes.with_id(marked(*mark)?))
        };
        let what = format!(
            "were marked FAIL within {}",
            length(last.at_ms() - first.at_ms())
        );
        let sentence = format!(
            "At {}, {} nodes {what}: {}.{votes}",
            self.time(*first),
            marks.len(),
            self.names(nodes())
        );
        let cause = self
            .problem(codes::STOPPED_ANSWERING, nodes(), &what)
            .next(NextStep::new(
                "Find out what these nodes share, such as a host, a zone or a rollout",
            ));
        Some(Finding::evidence(sentence, [*first, *last]).with_cause(Depth::Symptom, cause))
    }
}

const fn marked(sign: Sign) -> Option<Id> {
    match sign.line.said {
        Said::MarksFailed(id) | Said::HearsFailed { id, .. } => Some(id),
        _ => None,
    }
}
