//! The headline and the next step for a master that was down, and for a single statement.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity};
use redrill_sim::server_lines::words::Said;

use crate::incident::read::Role;
use crate::incident::rules::codes;
use crate::incident::rules::finding::{Depth, Finding};
use crate::incident::rules::replica_auth_failed::set_masterauth;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::{Obstacle, Reason};
use crate::incident::timeline::kinds_of_failure::Failure;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::timeline::saves_and_syncs::What;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::Weight;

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
        let alike = episode
            .downs
            .iter()
            .filter(|other| Failure::of(other) == failure);
        let nodes = alike.map(|other| other.absence.who);
        let gone = |nodes, words| {
            let step = NextStep::new(
                "Look for the out-of-memory killer, a reboot or a failed liveness probe on the host",
            );
            self.problem(codes::PROCESS_GONE, nodes, words)
                .next(step.command("journalctl -k    # or: kubectl describe pod POD"))
        };
        match failure {
            Failure::Ended(ending) => {
                finding.with_cause(Depth::Trigger, self.cause_of_ending(nodes, ending))
            }
            Failure::Refused => finding.with_cause(
                Depth::Trigger,
                gone(nodes, "refused connections; suspect: the process ended"),
            ),
            Failure::Restarted => finding.with_cause(
                Depth::Trigger,
                gone(nodes, "restarted, and no line says why"),
            ),
            Failure::Silent => finding.with_cause(Depth::Symptom, self.cause_unknown(nodes, down)),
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
        let Sign { line, .. } = statement.signs[0];
        let nodes = statement.signs.iter().map(|sign| sign.who);
        let words = &statement.deed.gist;
        match line.said {
            Said::Ends(ending) if line.role != Role::Child => self.cause_of_ending(nodes, ending),
            Said::Signalled { .. } => self.problem(codes::SERVER_SHUT_DOWN, nodes, words),
            Said::CannotAuthenticate => self.problem(codes::AUTH_FAILED, nodes, words).next(set_masterauth()),
            Said::State { ok: false } => self.problem(codes::STATE_WAS_FAIL, nodes, words),
            Said::SaveFailed { .. } | Said::CannotSave | Said::AofFails => self
                .problem(codes::SAVE_FAILED, nodes, words)
                .cautions(["Do not restart a node whose saves still fail: its files lack the latest writes."])
                .next(NextStep::new("Check the free disk space, the permissions, and the memory for a fork")),
            _ => {
                let is_problem = statement.deed.weight >= Weight::Grave || matches!(statement.concluded, Some(What::Copies(_)));
                Diagnostic {
                    severity: if is_problem { Severity::Problem } else { Severity::Warning },
                    ..self.problem(codes::LOGGED_EVENT, nodes, words)
                }
            }
        }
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
        let problem = |code, why: &str| {
            self.problem(
                code,
                [obstacle.replica],
                &format!("could not take over: {why}"),
            )
            .nodes(obstacle.master.map(|master| self.name(master)))
        };
        let check_bus = NextStep::new(
            "Check that the replica and all masters reach each other on the cluster bus port",
        );
        let setback = self.last_setback(obstacle.sign).map(|sign| sign.line.said);
        let stale = match (obstacle.reason, setback) {
            (Reason::TooFewVotes, _) => {
                return problem(codes::TOO_FEW_VOTES, "it got too few votes").next(check_bus);
            }
            (Reason::Refused(_), _) => {
                return problem(codes::TOO_FEW_VOTES, "a master refused its vote");
            }
            (Reason::DataTooOld, Some(Said::CannotAuthenticate)) => {
                problem(codes::AUTH_FAILED, "masterauth is missing or wrong").next(set_masterauth())
            }
            (Reason::DataTooOld, Some(Said::CopyFailed)) => {
                problem(codes::STALE_REPLICA, "its full resync had failed")
            }
            (Reason::DataTooOld, Some(_)) => {
                problem(codes::STALE_REPLICA, "it had not synced since its start")
            }
            (Reason::DataTooOld, None) => problem(codes::STALE_REPLICA, "its data was too old"),
        };
        let name = self.name(obstacle.replica);
        let mut later = self.nodes[obstacle.replica]
            .within(obstacle.sign.at_ms(), i64::MAX)
            .iter();
        let end = later.find(|line| {
            matches!(
                line.said,
                Said::Wins | Said::TakesOver | Said::InSync { .. }
            )
        });
        let caution = match end.map(|line| line.said) {
            Some(Said::InSync { .. }) => return stale,
            Some(_) => {
                format!("{name} took over later without a sync, so it may have old data, or none.")
            }
            None => format!(
                "{name} may have old data, or none. If its master can return with its data, do not force a failover or set \
                 cluster-replica-validity-factor to 0: that master would then copy {name}."
            ),
        };
        stale.cautions([caution])
    }

    /// Sentences that begin with the name of a node, so that they can continue another sentence.
    pub(super) fn obstacle_in_words(&self, obstacle: Obstacle) -> String {
        let replica = self.name(obstacle.replica);
        let time = self.time(obstacle.sign);
        match obstacle.reason {
            Reason::DataTooOld => format!(
                "{replica} could not take over at {time}, because it had been without its master for too long \
                 (cluster-replica-validity-factor).{}",
                self.why_not_in_sync(obstacle.sign).unwrap_or_default()
            ),
            Reason::TooFewVotes => format!(
                "{replica} could not take over at {time}, because it did not get enough votes{}.{}",
                self.counted_votes(obstacle.sign).unwrap_or_default(),
                self.refused_vote(obstacle.sign).unwrap_or_default()
            ),
            Reason::Refused(why) => format!(
                "{} refused to vote for {replica} at {time}, because {}.",
                self.name(obstacle.sign.who),
                why.words()
            ),
        }
    }
}
