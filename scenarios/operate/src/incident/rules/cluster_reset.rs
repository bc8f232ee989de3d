//! ## cluster-reset
//!
//! After `CLUSTER RESET`, a node knows no other node and no owner of any slot, and answers CLUSTERDOWN. A replica deletes its
//! keys and becomes a master. A master accepts the command only without keys, so tools send `FLUSHALL` first.
//!
//! Most servers do not log a soft reset. redrill suspects one if a replica becomes master without an election, and its cluster
//! state becomes fail. Look for a start script or an operator that creates the cluster again.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity};
use redrill_sim::server_lines::remarks::Remark;
use redrill_sim::server_lines::words::{Ending, Said};

use super::codes;
use super::rule_result::{Depth, Finding};
use crate::incident::read::{Line, Role};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::{APART_MS, Episode, SHORTEST_MS, Stop};

/// With fewer logs, the silence of the other nodes says nothing.
const SMALLEST_CLUSTER: usize = 3;

impl Analysis {
    /// The resets that were followed by cluster state fail.
    pub(super) fn resets(&self, from_ms: i64, to_ms: i64) -> Vec<Sign> {
        let mut signs = self.nodes.within(from_ms - APART_MS, to_ms, |line| {
            self.says_reset(line)
                || matches!(line.said, Said::Renames { .. }) && line.role == Role::Master
        });
        signs.retain(|sign| {
            let (node, at_ms) = (&self.nodes[sign.who], sign.at_ms());
            let may_be_elected = node.within(at_ms - APART_MS, at_ms).iter().any(|line| {
                line.is_cut()
                    || matches!(
                        line.said,
                        Said::Wins | Said::TakesOver | Said::AsksForVotes { .. }
                    )
            });
            let mut after = node.within(at_ms, at_ms + SHORTEST_MS).iter();
            !may_be_elected && after.any(|line| line.said == Said::State { ok: false })
        });
        signs
    }

    /// `--cluster del-node` resets the node, which is then shut down. The others log nothing, because they have forgotten it.
    pub(crate) fn removal(&self, episode: &Episode) -> Option<Diagnostic> {
        let ([], [Stop { from, to: None }]) = (&episode.downs[..], &episode.stops[..]) else {
            return None;
        };
        let lines = self.nodes[from.who].within(from.at_ms(), i64::MAX);
        let has_left = lines
            .iter()
            .any(|line| line.said == Said::Ends(Ending::InOrder))
            && lines.iter().all(|line| line.said != Said::Starts);
        let marks = self.nodes.within(from.at_ms(), i64::MAX, |line| {
            matches!(line.said, Said::MarksFailed(_) | Said::HearsFailed { .. })
        });
        let title = "answered CLUSTERDOWN alone, and was shut down; suspect: it was removed from the cluster";
        (has_left && marks.is_empty() && self.nodes.logged().count() >= SMALLEST_CLUSTER).then(
            || Diagnostic {
                severity: Severity::Warning,
                ..self
                    .problem(codes::CLUSTER_RESET, [from.who], title)
                    .evidence([self.cited(
                        "No other log has this state, or a later FAIL mark.",
                        &[*from],
                    )])
            },
        )
    }

    fn says_reset(&self, line: &Line) -> bool {
        let has_new_id = matches!(line.said, Said::Is { is_new: true, .. });
        line.said == Said::Remark(Remark::Reset)
            || has_new_id && self.input.text(line).starts_with("Node hard reset")
    }

    pub(crate) fn finding_of_resets(&self, from_ms: i64, to_ms: i64) -> Option<Finding> {
        let mut signs = self.resets(from_ms, to_ms);
        let (deed, title) = if signs.iter().any(|sign| self.says_reset(&sign.line)) {
            signs.retain(|sign| self.says_reset(&sign.line));
            ("got CLUSTER RESET", "got CLUSTER RESET")
        } else {
            (
                "changed from replica to master without an election",
                "became master without an election; suspect: CLUSTER RESET",
            )
        };
        let nodes = || signs.iter().map(|sign| sign.who);
        let sentence = format!(
            "From {} on, {} {deed}, and the cluster state became fail. After a reset, a node knows no owner of any slot.",
            self.time(*signs.first()?),
            self.names(nodes())
        );
        let cause = self.problem(codes::CLUSTER_RESET, nodes(), title)
            .cautions(["A reset deletes the keys of a replica. A master accepts it only without keys, as after FLUSHALL."])
            .next(NextStep::new("Find the person, start script or operator that resets nodes"));
        Some(Finding::evidence(sentence, signs).with_cause(Depth::Trigger, cause))
    }
}
