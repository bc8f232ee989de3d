//! Joins the findings about an event into one diagnostic, whose title is the cause that explains most.

use std::cmp::Reverse;

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity};
use redrill_sim::server_lines::words::Said;

use crate::incident::rules::rule_result::{Depth, Finding, MOST_EVIDENCE, Part};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::outages::Episode;

/// Logs are of the past, so they give no repair that redrill could try.
#[must_use]
pub fn ask_the_cluster() -> NextStep {
    NextStep {
        when: Some("the cluster is still down".into()),
        ..NextStep::new("give redrill a running node, to get a repair")
            .command("redrill incident HOST:PORT")
    }
}

#[must_use]
pub fn check_the_cluster() -> NextStep {
    NextStep::new("Check the present state of the cluster").command("redrill incident HOST:PORT")
}

impl Analysis {
    /// `None` if no finding has a cause.
    pub(super) fn diagnose(
        &self,
        findings: &[Finding],
        episode: Option<&Episode>,
    ) -> Option<Diagnostic> {
        if let Some(removal) = episode.and_then(|episode| self.removal(episode)) {
            return Some(removal.next(check_the_cluster()));
        }
        let mut findings: Vec<&Finding> = findings.iter().collect();
        findings.sort_by_key(|finding| Reverse(finding.cause.as_ref().map(|cause| cause.depth)));
        let cause = findings.first()?.cause.as_ref()?;
        let mut diagnostic = cause.diagnostic.clone();
        let mut consequences: Vec<Sentence> = diagnostic.consequence.take().into_iter().collect();
        for finding in &findings {
            let sentence = Sentence::from(self.cited(&finding.sentence, &finding.signs));
            match finding.part {
                _ if finding.repeats(findings[0]) => {}
                Part::Evidence if diagnostic.evidence.len() < MOST_EVIDENCE => {
                    diagnostic.evidence.push(sentence)
                }
                Part::Evidence | Part::Detail => diagnostic.details.push(sentence),
                Part::Consequence => consequences.push(sentence),
            }
            for caution in finding
                .cause
                .iter()
                .flat_map(|cause| &cause.diagnostic.cautions)
            {
                if !diagnostic.cautions.contains(caution) {
                    diagnostic.cautions.push(caution.clone());
                }
            }
        }
        diagnostic.consequence =
            (!consequences.is_empty()).then(|| Sentence::join(consequences, " "));
        if let Some(episode) = episode {
            diagnostic.severity = if self.is_down_at_end(episode) {
                Severity::Down
            } else {
                Severity::Outage
            };
            diagnostic
                .cautions
                .extend(self.loss_cautions(episode).into_iter().map(Sentence::from));
        }
        if episode.map_or(cause.depth == Depth::Blocker, Episode::is_open) {
            diagnostic.next_steps.insert(0, ask_the_cluster());
        } else if diagnostic.next_steps.is_empty() {
            diagnostic.next_steps.push(check_the_cluster());
        }
        if let Some(episode) = episode {
            diagnostic
                .next_steps
                .splice(..0, self.rescue_steps(episode));
        }
        Some(diagnostic)
    }

    /// An outage whose end is merely missing from the logs does not count.
    fn is_down_at_end(&self, episode: &Episode) -> bool {
        let is_last = self
            .episodes
            .last()
            .is_some_and(|last| last.from_ms == episode.from_ms);
        let recoveries = self.nodes.within(episode.to_ms, i64::MAX, |line| {
            matches!(
                line.said,
                Said::State { ok: true } | Said::Wins | Said::TakesOver | Said::Follows(_)
            )
        });
        // From Redis 7.2 on, the change to ok is no warning.
        let goes_on = episode
            .stops
            .iter()
            .any(|stop| stop.to.is_none() && !self.nodes[stop.from.who].has_only_warnings)
            || episode
                .downs
                .iter()
                .any(|down| down.absence.is_gone() || self.obstacle_of(down).is_some());
        is_last && episode.is_open() && goes_on && recoveries.is_empty()
    }
}
