//! The sentences about an event, each with its place in a diagnostic.

use redrill_reports::diagnostics::{Code, Diagnostic, Severity};
use redrill_sim::server_lines::words::Said;

use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::Obstacle;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::wording::merged_lines::Statement;

#[derive(Clone, Debug)]
pub(crate) struct Finding {
    pub(crate) sentence: String,
    pub(crate) part: Part,
    /// The lines that it cites.
    pub(crate) signs: Vec<Sign>,
    /// The headline, if no other finding explains more.
    pub(crate) cause: Option<Cause>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    Evidence,
    Consequence,
    Detail,
}

#[derive(Clone, Debug)]
pub(crate) struct Cause {
    pub(crate) depth: Depth,
    pub(crate) diagnostic: Diagnostic,
}

/// How much a cause explains. A cluster is built to survive a crash, so the reason why it did not comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Depth {
    /// It happened at that time.
    Circumstance,
    /// What failed, without a reason.
    Symptom,
    /// Why a node failed.
    Trigger,
    /// Why the cluster did not recover.
    Blocker,
}

/// Of more masters that were down, the first sentences have only the longest outages.
pub(crate) const MOST_DOWNS: usize = 4;

/// Each finding takes about three lines. Further ones are details.
pub(crate) const MOST_EVIDENCE: usize = 3;

impl Finding {
    pub(crate) fn evidence(sentence: String, signs: impl IntoIterator<Item = Sign>) -> Self {
        Self {
            sentence,
            part: Part::Evidence,
            signs: signs.into_iter().collect(),
            cause: None,
        }
    }

    pub(crate) fn consequence(sentence: String) -> Self {
        Self {
            part: Part::Consequence,
            ..Self::evidence(sentence, [])
        }
    }

    pub(crate) fn detail(sentence: String) -> Self {
        Self {
            part: Part::Detail,
            ..Self::evidence(sentence, [])
        }
    }

    /// Whether it only names a change of role or state that `main` explains.
    pub(crate) fn repeats(&self, main: &Self) -> bool {
        let is_plain = |finding: &Self| {
            finding
                .cause
                .as_ref()
                .is_some_and(|cause| cause.depth == Depth::Circumstance)
        };
        let is_cited = |sign: &Sign| {
            matches!(sign.line.said, Said::Follows(_) | Said::State { .. })
                && main.signs.contains(sign)
        };
        is_plain(self) && !is_plain(main) && self.signs.iter().all(is_cited)
    }

    pub(crate) fn with_cause(self, depth: Depth, diagnostic: Diagnostic) -> Self {
        Self {
            cause: Some(Cause { depth, diagnostic }),
            ..self
        }
    }
}

impl Analysis {
    /// The title begins with the names of the nodes, and goes on with `words`.
    pub(super) fn problem(
        &self,
        code: Code,
        nodes: impl IntoIterator<Item = Who>,
        words: &str,
    ) -> Diagnostic {
        let mut nodes: Vec<Who> = nodes.into_iter().collect();
        nodes.sort_unstable();
        nodes.dedup();
        let title = format!("{} {words}", self.names(nodes.iter().copied()));
        Diagnostic::new(Severity::Problem, code, title)
            .named_nodes(nodes.iter().map(|who| self.name(*who)))
    }

    /// The title is what the statement says.
    pub(super) fn stated(&self, code: Code, statement: &Statement) -> Diagnostic {
        self.problem(code, statement.nodes(), &statement.deed.gist)
    }

    pub(super) fn could_not_take_over(
        &self,
        code: Code,
        obstacle: Obstacle,
        why: &str,
    ) -> Diagnostic {
        self.problem(
            code,
            [obstacle.replica],
            &format!("could not take over: {why}"),
        )
        .named_nodes(obstacle.master.map(|master| self.name(master)))
    }
}
