//! ## too-few-votes
//!
//! A replica asked for votes, and a majority of the masters did not grant them in time. It tries again after four
//! node-timeouts, and at least 4 s. If a master has logged why it refused, the evidence has that reason. A replica that misses the
//! FAIL message asks only when a majority of the masters have reported its master to it.
//!
//! Otherwise, check that the replica reaches all masters on the cluster bus port. By default, that is the client port plus
//! 10000.

// `timeline/failover_obstacles.rs` finds the lines, and leaves out those of an ordinary election.

use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::{Refusal, Said};

use super::codes;
use crate::incident::read::Line;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::clock_offsets::MESSAGE_MS;
use crate::incident::timeline::failover_obstacles::Obstacle;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::APART_MS;
use crate::incident::wording::names_and_times::length;

/// The lines about one election are within this time, ms: twice the default node-timeout, and some more.
const ELECTION_MS: i64 = 35_000;

const CHECK_BUS: &str =
    "Check that the replica and all masters reach each other on the cluster bus port";

impl Analysis {
    pub(crate) fn too_few_votes(&self, obstacle: Obstacle) -> Diagnostic {
        let diagnostic =
            self.could_not_take_over(codes::TOO_FEW_VOTES, obstacle, "it got too few votes");
        match self.refused_vote(obstacle.sign) {
            Some(_) => diagnostic,
            None => diagnostic.next(NextStep::new(CHECK_BUS)),
        }
    }

    pub(crate) fn too_few_votes_in_words(&self, obstacle: Obstacle) -> String {
        format!(
            "{} could not take over at {}, because it did not get enough votes{}.{}",
            self.name(obstacle.replica),
            self.time(obstacle.sign),
            self.counted_votes(obstacle.sign).unwrap_or_default(),
            self.refused_vote(obstacle.sign).unwrap_or_default()
        )
    }

    /// For an obstacle that only a voter has logged.
    pub(crate) fn vote_refused(&self, obstacle: Obstacle) -> Diagnostic {
        self.could_not_take_over(codes::TOO_FEW_VOTES, obstacle, "a master refused its vote")
    }

    pub(crate) fn vote_refused_in_words(&self, obstacle: Obstacle, why: Refusal) -> String {
        format!(
            "{} refused to vote for {} at {}, because {}.",
            self.name(obstacle.sign.who),
            self.name(obstacle.replica),
            self.time(obstacle.sign),
            why.words()
        )
    }

    pub(crate) fn marked_late(&self, obstacle: Obstacle) -> Diagnostic {
        let why = "it marked its master FAIL late";
        self.could_not_take_over(codes::TOO_FEW_VOTES, obstacle, why)
            .next(NextStep::new(
                "Check that the replica was not paused in that time",
            ))
            .next(NextStep::new(CHECK_BUS))
    }

    pub(crate) fn marked_late_in_words(&self, obstacle: Obstacle, own: Sign) -> String {
        format!(
            "{} could not ask for votes until {}, when it marked its master FAIL, {} after {}.",
            self.name(obstacle.replica),
            self.time(own),
            length(own.at_ms() - obstacle.sign.at_ms()),
            self.name(obstacle.sign.who)
        )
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
        let candidate = &self.nodes[sign.who];
        // A log has its own id only at its start.
        let has_just_asked = |at_ms: i64| {
            let mut lines = candidate
                .within(at_ms - MESSAGE_MS, at_ms + MESSAGE_MS)
                .iter();
            lines.any(|line| matches!(line.said, Said::AsksForVotes { .. }))
        };
        let is_refusal = |line: &Line| match (line.said, candidate.id) {
            (Said::Refuses { to, .. }, Some(id)) => to == id,
            (Said::Refuses { to, .. }, None) => {
                let named = self.nodes.with_id(to);
                named.is_none_or(|who| self.nodes[who].lines.is_empty())
                    && has_just_asked(line.at_ms)
            }
            _ => false,
        };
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
