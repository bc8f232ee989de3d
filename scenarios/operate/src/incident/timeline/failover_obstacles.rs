//! Why a replica did not take over, as far as it or a voter has logged that.

use redrill_node::FailoverObstacle;
use redrill_sim::server_lines::words::{Refusal, Said};

use super::analysis::Analysis;
use super::clock_offsets::MESSAGE_MS;
use super::node_absences::{Absence, End};
use super::nodes::{Sign, Who};
use super::outages::{APART_MS, Down, Episode};
use crate::incident::read::{Line, Role};

/// A logged reason for a failover that was late or did not happen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Obstacle {
    pub(crate) replica: Who,
    /// `None`: the logs do not show its master.
    pub(crate) master: Option<Who>,
    pub(crate) sign: Sign,
    pub(crate) reason: Reason,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Reason {
    DataTooOld,
    TooFewVotes,
    /// The line is that of a voter.
    Refused(Refusal),
    /// The line is the first FAIL mark of its master. The replica set its own only in this one.
    LateMark(Sign),
}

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
        // A vote that is refused just before the win was not needed. A paused master reads the request only after it.
        let until_ms = match absence.end {
            Some(End::Succeeded(won)) => won.at_ms() - MESSAGE_MS,
            _ => (self.next_down(down)).map_or(i64::MAX, |next| next.absence.first().at_ms()),
        };
        let mut all = self.obstacles(down.start_ms(), absence.over_ms() + APART_MS);
        all.find(|obstacle| {
            obstacle.sign.at_ms() <= until_ms
                && obstacle.master == Some(absence.who)
                && successor.is_none_or(|successor| successor == obstacle.replica)
        })
        .or_else(|| self.late_mark(absence))
    }

    /// Of the same master.
    fn next_down(&self, down: &Down) -> Option<&Down> {
        let mut all = self.episodes.iter().flat_map(|episode| &episode.downs);
        all.find(|next| {
            next.absence.who == down.absence.who
                && next.absence.first().at_ms() > down.absence.over_ms()
        })
    }

    /// A replica that has missed the FAIL message waits for the reports of a majority, and logs nothing meanwhile.
    fn late_mark(&self, absence: &Absence) -> Option<Obstacle> {
        let replica = absence.end?.successor()?;
        let (first, own) = (absence.mark()?, absence.mark_of(replica)?);
        let node = &self.nodes[replica];
        let mut meanwhile = node.within(first.at_ms(), own.at_ms()).iter();
        let has_waited = own.at_ms() - first.at_ms() >= APART_MS
            && node.clock == self.nodes[first.who].clock
            && meanwhile.all(|line| line.role == Role::Replica);
        let term = self.term(replica, first.at_ms())?;
        (has_waited && term.master == Some(absence.who)).then_some(Obstacle {
            replica,
            master: term.master,
            sign: first,
            reason: Reason::LateMark(own),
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

    /// A replica that has not synced since its start counts as disconnected since 1970, however new its data is.
    pub(crate) fn last_setback(&self, sign: Sign) -> Option<Sign> {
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

    /// A replica's reason matters also if no line names its master.
    pub(crate) fn obstacle_of_any_master(&self, episode: &Episode) -> Option<Obstacle> {
        let to_ms = if episode.is_open() {
            let next = self
                .episodes
                .iter()
                .find(|next| next.from_ms > episode.from_ms);
            next.map_or(i64::MAX, |next| next.from_ms - 1)
        } else {
            episode.to_ms
        };
        let has_no_successor = |down: &Down| down.absence.end.and_then(End::successor).is_none();
        let is_unexplained = episode.downs.is_empty() || episode.downs.iter().any(has_no_successor);
        self.obstacles(episode.from_ms, to_ms)
            .next()
            .filter(|_| is_unexplained)
    }
}
