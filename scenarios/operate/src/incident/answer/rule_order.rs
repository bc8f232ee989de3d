//! Asks the rules about a master that was down, an obstacle or a single statement. The first rule that applies decides.

use redrill_reports::diagnostics::Diagnostic;

use crate::incident::rules::rule_result::{Depth, Finding};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::{Obstacle, Reason};
use crate::incident::timeline::kinds_of_failure::Failure;
use crate::incident::timeline::nodes::Who;
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::wording::merged_lines::Statement;

impl Analysis {
    /// The title names all masters of the episode that failed in the same way.
    pub(super) fn finding_of_down(&self, down: &Down, episode: &Episode) -> Finding {
        let finding = Finding::evidence(self.down(down), [down.proof.from, down.proof.to]);
        if let Some(obstacle) = self.obstacle_of(down) {
            let signs = vec![down.proof.from, obstacle.sign];
            return Finding { signs, ..finding }
                .with_cause(Depth::Blocker, self.cause_of_obstacle(obstacle));
        }
        let failure = Failure::of(down);
        let downs = episode.downs.iter();
        let alike: Vec<&Down> = downs
            .filter(|other| Failure::of(other) == failure)
            .collect();
        let nodes: Vec<Who> = alike.iter().map(|other| other.absence.who).collect();
        let trigger = self
            .server_shut_down(&nodes, failure)
            .or_else(|| self.server_crashed(&nodes, failure))
            .or_else(|| self.process_gone(&nodes, failure));
        match trigger {
            Some(cause) => finding.with_cause(Depth::Trigger, cause),
            None => finding.with_cause(Depth::Symptom, self.stopped_answering(&alike, down)),
        }
    }

    pub(super) fn finding_of_statement(&self, statement: &Statement) -> Finding {
        if statement.discards_data() {
            // It has a diagnostic of its own.
            return Finding::detail(self.timed(statement));
        }
        Finding::evidence(self.timed(statement), statement.signs.iter().copied())
            .with_cause(Depth::Circumstance, self.cause_of_statement(statement))
    }

    fn cause_of_statement(&self, statement: &Statement) -> Diagnostic {
        self.logged_shutdown(statement)
            .or_else(|| self.logged_crash(statement))
            .or_else(|| self.logged_auth_failure(statement))
            .or_else(|| self.logged_state_fail(statement))
            .or_else(|| self.save_failed(statement))
            .unwrap_or_else(|| self.logged_event(statement))
    }

    pub(super) fn finding_of_obstacle(&self, obstacle: Obstacle) -> Finding {
        let signs = self
            .last_setback(obstacle.sign)
            .into_iter()
            .chain([obstacle.sign]);
        Finding::evidence(self.obstacle_in_words(obstacle), signs)
            .with_cause(Depth::Blocker, self.cause_of_obstacle(obstacle))
    }

    fn cause_of_obstacle(&self, obstacle: Obstacle) -> Diagnostic {
        match obstacle.reason {
            Reason::DataTooOld => self
                .replica_auth_failed(obstacle)
                .unwrap_or_else(|| self.replica_data_too_old(obstacle)),
            Reason::TooFewVotes => self.too_few_votes(obstacle),
            Reason::Refused(_) => self.vote_refused(obstacle),
            Reason::LateMark(_) => self.marked_late(obstacle),
        }
    }

    /// Sentences that begin with the name of a node, so that they can continue another sentence.
    pub(super) fn obstacle_in_words(&self, obstacle: Obstacle) -> String {
        match obstacle.reason {
            Reason::DataTooOld => self.old_data_in_words(obstacle),
            Reason::TooFewVotes => self.too_few_votes_in_words(obstacle),
            Reason::Refused(why) => self.vote_refused_in_words(obstacle, why),
            Reason::LateMark(own) => self.marked_late_in_words(obstacle, own),
        }
    }
}
