//! The headline and the next step for a master that was down, and for a single statement.

use redrill_node::FailoverKind;
use redrill_reports::diagnostics::{Code, Diagnostic, NextStep, Severity};
use redrill_sim::server_lines::words::{Ending, Said};

use super::outage_story::MANUAL_MS;
use crate::incident::read::{Line, Role};
use crate::incident::rules::codes;
use crate::incident::rules::finding::{Depth, Finding};
use crate::incident::rules::suspects::SLOWLOG;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::Clue;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::timeline::saves_and_syncs::What;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::{Weight, ending_in_words, length};

pub(crate) fn set_masterauth() -> NextStep {
    NextStep::new(
        "Set masterauth (with ACL users also masteruser) on all nodes, and in their redis.conf",
    )
}

impl Analysis {
    /// The title begins with the names of the nodes, and goes on with `words`.
    pub(crate) fn problem(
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
            .nodes(nodes.iter().map(|who| self.name(*who)))
    }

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

    fn cause_unknown(&self, nodes: impl Iterator<Item = Who>, down: &Down) -> Diagnostic {
        let absence = &down.absence;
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
        self.problem(
            codes::STOPPED_ANSWERING,
            nodes,
            "stopped answering; the logs do not show why",
        )
        .evidence(marked)
        .next(
            step.command("redis-cli -h HOST -p PORT INFO server")
                .command(SLOWLOG),
        )
    }

    fn cause_of_ending(&self, nodes: impl Iterator<Item = Who>, ending: Ending) -> Diagnostic {
        let action = match ending {
            Ending::InOrder => {
                "Find out who stopped the server. Before a planned stop of a master, run CLUSTER FAILOVER on its replica"
            }
            Ending::Signal(_) | Ending::Assertion | Ending::Panic => {
                "Keep the crash report, and search the issues and release notes of the server for its first lines"
            }
            Ending::OutOfMemory | Ending::KilledForMemory => {
                "Compare maxmemory with the memory of the host or container. Leave room for forks and buffers"
            }
            Ending::CannotReadStateFile => {
                "Check whether nodes.conf is damaged, or in use by another process"
            }
            Ending::CannotWriteStateFile | Ending::CannotWriteAof => {
                "Check the free space and the permissions of the data folder"
            }
            Ending::CannotLoadData => {
                "Check the data files with redis-check-aof or redis-check-rdb"
            }
            Ending::CannotListen => {
                "Check the settings port and bind, and whether another process has the port"
            }
        };
        let caution = match ending {
            Ending::CannotReadStateFile => {
                Some("Do not delete nodes.conf: the node would lose its id and its slots.")
            }
            Ending::CannotLoadData => Some(
                "Copy the files first: redis-check-aof --fix drops all writes after the damage.",
            ),
            _ => None,
        };
        let code = if ending == Ending::InOrder {
            codes::SERVER_SHUT_DOWN
        } else {
            codes::SERVER_CRASHED
        };
        self.problem(code, nodes, &ending_in_words(ending))
            .cautions(caution)
            .next(NextStep::new(action))
    }

    /// A planned failover makes no episode, but it answers why the roles have changed.
    pub(super) fn finding_of_manual_failover(&self, from_ms: i64, to_ms: i64) -> Option<Finding> {
        let is_request = |line: &Line| line.said == Said::Manual(FailoverKind::Manual);
        let request = self
            .nodes
            .within(from_ms, to_ms, is_request)
            .into_iter()
            .find(|request| {
                let later =
                    self.nodes[request.who].within(request.at_ms(), request.at_ms() + MANUAL_MS);
                later.iter().any(|line| line.said == Said::Wins)
            })?;
        let mut cause = self
            .problem(
                codes::MANUAL_FAILOVER,
                [request.who],
                "took over because a client sent CLUSTER FAILOVER",
            )
            .next(NextStep::new(
                "If that was not planned, look for a preStop hook, an operator or a script",
            ));
        cause.severity = Severity::Warning;
        let finding =
            Finding::detail("Newer servers name the client in the line of the request.".to_owned());
        Some(finding.with_cause(Depth::Symptom, cause))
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
}

/// How a master failed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    Ended(Ending),
    Refused,
    Restarted,
    Silent,
}

impl Failure {
    /// What happened to a process after its FAIL mark is not the reason for that mark.
    fn of(down: &Down) -> Self {
        let absence = &down.absence;
        let last_words = absence.find(|clue| clue == Clue::Ends);
        let is_before_mark = |sign: &Sign| {
            absence
                .mark()
                .is_none_or(|mark| sign.at_ms() <= mark.at_ms())
        };
        match last_words.filter(is_before_mark).map(|sign| sign.line.said) {
            Some(Said::Ends(ending)) => Self::Ended(ending),
            _ if absence.process_end().is_some() => Self::Refused,
            _ if last_words.is_none()
                && absence
                    .find(|clue| matches!(clue, Clue::Starts { .. }))
                    .is_some() =>
            {
                Self::Restarted
            }
            _ => Self::Silent,
        }
    }
}
