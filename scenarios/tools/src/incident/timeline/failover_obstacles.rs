//! Why a replica did not take over, as far as it or a voter has logged that.

use redrill_node::FailoverObstacle;
use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::{Refusal, Said};

use super::analysis::Analysis;
use super::clock_offsets::MESSAGE_MS;
use super::node_absences::End;
use super::nodes::{Sign, Who};
use super::outages::{APART_MS, Down};
use crate::incident::answer::rule_order::set_masterauth;
use crate::incident::read::{Line, Role};
use crate::incident::rules::codes;
use crate::incident::rules::finding::{Depth, Finding};

/// A logged reason for a failover that was late or did not happen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Obstacle {
    pub(crate) replica: Who,
    /// `None`: the logs do not show its master.
    pub(crate) master: Option<Who>,
    pub(crate) sign: Sign,
    reason: Reason,
}

#[derive(Clone, Copy, Debug)]
enum Reason {
    DataTooOld,
    TooFewVotes,
    /// The line is that of a voter.
    Refused(Refusal),
}

/// The lines about one election are within this time, ms: twice the default node-timeout, and some more.
const ELECTION_MS: i64 = 35_000;

impl Analysis {
    /// The obstacles of a time. Those that a replica has logged come first, because one refused vote decides nothing.
    pub(crate) fn obstacles(&self, from_ms: i64, to_ms: i64) -> impl Iterator<Item = Obstacle> {
        let is_relevant = |line: &Line| matches!(line.said, Said::Cannot(_) | Said::Refuses { .. });
        let mut signs = self.nodes.within(from_ms, to_ms, is_relevant);
        signs.sort_by_key(|sign| matches!(sign.line.said, Said::Refuses { .. }));
        signs.into_iter().filter_map(|sign| self.obstacle(sign))
    }

    /// What kept a replica of this master from replacing it.
    pub(crate) fn obstacle_of(&self, down: &Down) -> Option<Obstacle> {
        let absence = &down.absence;
        let successor = absence.end.and_then(End::successor);
        self.obstacles(down.start_ms(), absence.over_ms() + APART_MS)
            .find(|obstacle| {
                // A paused master reads the request for its vote after the election.
let is_late = matches!(absence.end, Some(End::Succeeded(won)) if won.at_ms() < obstacle.sign.at_ms());
!is_late && obstacle.master == Some(absence.who)
                    && successor.is_none_or(|successor| successor == obstacle.replica)
            })
    }

    fn obstacle(&self, sign: Sign) -> Option<Obstacle> {
        let writer = &self.nodes[sign.who];
        let has_waited = writer.last_ms() >= sign.at_ms() + APART_MS;
        let (replica, reason) = match sign.line.said {
            Said::Cannot(FailoverObstacle::DataAge) => (sign.who, Reason::DataTooOld),
            Said::Cannot(FailoverObstacle::Expired) => (sign.who, Reason::TooFewVotes),
            Said::Cannot(FailoverObstacle::WaitingVotes) if has_waited => {
                (sign.who, Reason::TooFewVotes)
            }
            Said::Refuses { to, why, .. } => (self.nodes.with_id(to)?, Reason::Refused(why)),
            _ => return None,
        };
        (!self.is_soon_over(sign)).then(|| Obstacle {
            replica,
            master: self
                .term(replica, sign.at_ms())
                .and_then(|term| term.master),
            sign,
            reason,
        })
    }

    /// An ordinary failover has such lines too: each candidate waits for votes, and its rival is refused.
    fn is_soon_over(&self, sign: Sign) -> bool {
        let is_final = matches!(
            sign.line.said,
            Said::Cannot(FailoverObstacle::DataAge | FailoverObstacle::Expired)
        );
        let later = self.nodes[sign.who].within(sign.at_ms(), sign.at_ms() + APART_MS);
        later.iter().any(|line| match line.said {
            Said::Follows(_) => true,
            _ if is_final => false,
            Said::Wins | Said::State { ok: true } | Said::Replaced { .. } => true,
            _ => line.is_cut() || sign.line.role == Role::Replica && line.role == Role::Master,
        })
    }

    pub(crate) fn finding_of_obstacle(&self, obstacle: Obstacle) -> Finding {
        let signs = self
            .last_setback(obstacle.sign)
            .into_iter()
            .chain([obstacle.sign]);
        Finding::evidence(self.obstacle_in_words(obstacle), signs)
            .with_cause(Depth::Blocker, self.cause_of_obstacle(obstacle))
    }

    pub(crate) fn cause_of_obstacle(&self, obstacle: Obstacle) -> Diagnostic {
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
    pub(crate) fn obstacle_in_words(&self, obstacle: Obstacle) -> String {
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

    /// A replica that has not synced since its start counts as disconnected since 1970, however new its data is.
    fn last_setback(&self, sign: Sign) -> Option<Sign> {
        let before = self.nodes[sign.who].within(i64::MIN, sign.at_ms());
        let mut since_sync = before
            .iter()
            .rev()
            .take_while(|line| !matches!(line.said, Said::InSync { .. } | Said::LinkLost));
        let line = *since_sync.find(|line| {
            matches!(
                line.said,
                Said::Ready | Said::Starts | Said::CannotAuthenticate | Said::CopyFailed
            )
        })?;
        // After a refused PSYNC, a replica tries SYNC. If the master dies just then, that looks like a failed copy.
        let mut just_before =
            since_sync.take_while(|earlier| line.at_ms - earlier.at_ms <= MESSAGE_MS);
        let refusal = just_before.find(|earlier| {
            line.said == Said::CopyFailed && earlier.said == Said::CannotAuthenticate
        });
        Some(Sign {
            line: *refusal.unwrap_or(&line),
            ..sign
        })
    }

    fn why_not_in_sync(&self, sign: Sign) -> Option<String> {
        let setback = self.last_setback(sign)?;
        let cause = match setback.line.said {
            Said::CannotAuthenticate => "could not authenticate to its master (masterauth)",
            Said::CopyFailed => "had failed in a full resync",
            _ => "had started",
        };
        Some(format!(
            " It {cause} at {}, and no line shows a sync after that.",
            self.time(setback)
        ))
    }

    /// The count follows the line that it belongs to.
    fn counted_votes(&self, sign: Sign) -> Option<String> {
        let later = self.nodes[sign.who].within(sign.at_ms(), sign.at_ms() + ELECTION_MS);
        let election = later
            .iter()
            .skip_while(|line| **line != sign.line)
            .take_while(|line| {
                !matches!(line.said, Said::WillAsk { .. } | Said::AsksForVotes { .. })
            });
        let counts = election.filter_map(|line| match line.said {
            Said::Counts { votes, needed } if votes < needed => {
                Some(format!(" ({votes} of the {needed} that it needed)"))
            }
            _ => None,
        });
        counts.last()
    }

    fn refused_vote(&self, sign: Sign) -> Option<String> {
        let candidate = self.nodes[sign.who].id?;
        let is_refusal =
            |line: &Line| matches!(line.said, Said::Refuses { to, .. } if to == candidate);
        let refusals = self.nodes.within(
            sign.at_ms() - ELECTION_MS,
            sign.at_ms() + APART_MS,
            is_refusal,
        );
        let refusal = *refusals.last()?;
        Some(format!(
            " At {}, {} {}.",
            self.time(refusal),
            self.name(refusal.who),
            self.deed(refusal)?.words
        ))
    }
}
