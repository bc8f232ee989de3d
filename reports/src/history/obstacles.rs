//! Why a failover came late, or not at all.
//!
//! Its conditions build on each other: the shard has a replica, a quorum of the masters can vote,
//! they agree that the master has failed, a replica's data are recent enough, and it gets the votes.
//! We name what still barred all replicas at the end, or else the first condition that was not met. We name nothing that the
//! log does not show.

use std::collections::BTreeSet;

use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::log::trace::ErrorCode;
use redrill_sim::succession::{Link, Refusal, Settings};
use redrill_sim::trace::{Evidence, FailoverKind, FaultKind, NodeNumber, PauseKind};
use serde::{Deserialize, Serialize};

use super::{
    Absence, Cause, ClientError, Election, Failover, Fault, History, MasterLink, Masters,
    NOTABLE_US, Span,
};

/// After `CLUSTER FORGET`, a node ignores gossip about that peer for so long.
const BANNED_US: u64 = 60_000_000;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Obstacle {
    NoReplica,
    /// The last replica had moved to this master.
    Migrated(NodeNumber, NodeNumber),
    /// They follow another master now, or have returned without their `nodes.conf`.
    ReplicasLeft(Vec<NodeNumber>),
    NoQuorum(Masters),
    ReplicasAbsent,
    /// They run, but reach no quorum of the masters.
    ReplicasInMinority,
    /// These nodes had removed the master from their tables.
    Forgotten(Vec<NodeNumber>),
    /// The quorum needed one of these masters, with this longer node-timeout.
    SlowVoters(Quorum, Vec<NodeNumber>, u64),
    /// A node with another id answers at its address.
    Displaced,
    /// No FAIL mark came, and we do not know that more time would have brought one.
    NeverMarked,
    /// It ran a script, and had begun to answer its peers again.
    Busy,
    NotMarked,
    NotAsked,
    Replicas(Vec<(NodeNumber, Unfit)>),
}

impl Obstacle {
    /// Whether more time would have removed it.
    pub(crate) const fn is_about_time(&self) -> bool {
        matches!(self, Self::NotMarked | Self::NotAsked)
    }
}

/// What kept one replica from taking over.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Unfit {
    Absent,
    NoFailover,
    Loading,
    NotSynced,
    NeverConnected {
        /// Otherwise it has had no link since before the drill.
        has_restarted: bool,
    },
    OldData {
        age_us: u64,
        /// `None` if these settings allow any age.
        allowed_us: Option<u64>,
        settings: Settings,
    },
    /// It had asked for votes this long before the master failed.
    AskedBefore {
        before_us: u64,
        retry_us: u64,
    },
    Lost {
        election: Election,
        retry_us: u64,
    },
}

impl History<'_> {
    /// Why no replica replaced a master until this time.
    pub(crate) fn obstacle(&self, absence: &Absence, until_us: u64) -> Option<Obstacle> {
        let span = Span::new(absence.span.from_us, until_us);
        let log = &self.elections;
        let mut replicas = absence.replicas.iter().copied().filter(|replica| {
            let followed = log
                .followed
                .during(*replica, span.until(until_us.saturating_sub(1)));
            followed
                .last()
                .is_none_or(|(_, master)| *master == Some(absence.node))
        });
        let count = replicas.clone().count();
        if count == 0 && !absence.replicas.is_empty() {
            return Some(Obstacle::ReplicasLeft(absence.replicas.clone()));
        }
        if count == 0 {
            let mut before = log
                .migrations
                .iter()
                .filter(|moved| moved.at_us <= span.from_us);
            let moved = before.rfind(|moved| moved.from == Some(absence.node));
            let moved = moved.and_then(|moved| Some(Obstacle::Migrated(moved.replica, moved.to?)));
            let wiped = self.wiped_replicas(absence.node, span.from_us);
            let left = (!wiped.is_empty()).then_some(Obstacle::ReplicasLeft(wiped));
            return moved.or(left).or(Some(Obstacle::NoReplica));
        }
        // Without a FAIL mark, no replica would have tried.
        if !log.fail_marks.during(absence.node, span).is_empty()
            && let Some(bars) = self.lasting_bars(absence.node, replicas.clone(), span)
        {
            return Some(bars);
        }
        if let Some(masters) = log.missing_quorum(span) {
            return Some(Obstacle::NoQuorum(masters));
        }
        if replicas
            .clone()
            .all(|replica| self.absent(replica, span).is_some())
        {
            let mut absences =
                replicas.flat_map(|replica| self.nodes.absences_during(replica, span));
            return Some(if absences.all(|absence| absence.is_cut_off) {
                Obstacle::ReplicasInMinority
            } else {
                Obstacle::ReplicasAbsent
            });
        }
        if let Some(voters) = self.forgetful_quorum(absence.node, span) {
            return Some(Obstacle::Forgotten(voters));
        }
        // The end of the drill starts dead replicas.
        let before_end = span.until(until_us.saturating_sub(1));
        let unfit = replicas
            .clone()
            .filter_map(|replica| Some((replica, self.unfit(replica, before_end)?)));
        let unfit: Vec<_> = unfit.collect();
        if unfit.len() == count {
            Some(Obstacle::Replicas(unfit))
        } else if !self.trace.header.has(Evidence::Drill) {
            // Log files can lack lines, so their silence proves nothing.
            None
        } else if !log.challenges.during(absence.node, span).is_empty() {
            (!unfit.is_empty()).then_some(Obstacle::Replicas(unfit))
        } else if log.fail_marks.during(absence.node, span).is_empty() {
            Some(self.why_not_marked(absence, span))
        } else {
            let masters = log.masters.at(until_us.saturating_sub(1));
            let is_out = |replica| {
                self.nodes
                    .absence_at(replica, before_end.to_us)
                    .is_some_and(|own| !own.is_cut_off)
            };
            // A replica waits up to 1 s after the FAIL mark, and 1 s more for each better one.
            let marked_us = log.fail_marks.first_us(absence.node, span)?;
            let is_early = until_us <= marked_us + (count as u64 + 1) * NOTABLE_US;
            if !masters.quorum.is_met() {
                Some(Obstacle::NoQuorum(masters))
            } else if replicas.all(is_out) {
                Some(Obstacle::ReplicasAbsent)
            } else {
                is_early.then_some(Obstacle::NotAsked)
            }
        }
    }

    /// Those that followed a master until they lost their `nodes.conf`, before this time.
    fn wiped_replicas(&self, master: NodeNumber, until_us: u64) -> Vec<NodeNumber> {
        let all = 0..self.trace.header.nodes.len() as NodeNumber;
        let wiped = all.filter(|node| {
            let before = self
                .nodes
                .absences_during(*node, Span::new(0, until_us))
                .iter();
            before
                .filter(|absence| absence.is_displaced)
                .any(|absence| self.master_of(*node, absence.span.from_us) == Some(master))
        });
        wiped.collect()
    }

    /// In the node's own view.
    pub(crate) fn master_of(&self, node: NodeNumber, at_us: u64) -> Option<NodeNumber> {
        let first = self.trace.header.nodes[usize::from(node)].replica_of;
        let followed = self.elections.followed.until(node, at_us);
        followed.last().map_or(first, |(_, master)| *master)
    }

    /// If the quorum and all replicas were there at the end, and no replica would ever have asked for votes.
    fn lasting_bars(
        &self,
        master: NodeNumber,
        replicas: impl Iterator<Item = NodeNumber>,
        span: Span,
    ) -> Option<Obstacle> {
        let last_us = span.to_us.saturating_sub(1);
        if !self.elections.masters.at(last_us).quorum.is_met()
            || self.forgetful(master, span).is_some()
        {
            return None;
        }
        let bars = replicas.map(|replica| {
            let unfit = self.unfit(replica, span.until(last_us))?;
            let lasts = matches!(
                unfit,
                Unfit::NoFailover
                    | Unfit::NotSynced
                    | Unfit::NeverConnected { .. }
                    | Unfit::OldData { .. }
            );
            (lasts && self.nodes.absence_at(replica, last_us).is_none()).then_some((replica, unfit))
        });
        bars.collect::<Option<_>>().map(Obstacle::Replicas)
    }

    /// When a client first got BUSY from a master during its absence.
    pub(crate) fn busy_since_us(&self, absence: &Absence) -> Option<u64> {
        let script = self.nodes.whole(
            absence.node,
            Cause::Stalled(PauseKind::Script),
            absence.span,
        )?;
        self.clients
            .first_with(ClientError::Reply(ErrorCode::Busy), &absence.slots, script)
    }

    fn why_not_marked(&self, absence: &Absence, span: Span) -> Obstacle {
        let master = absence.node;
        let last_us = span.to_us.saturating_sub(1);
        let masters = self.elections.masters.at(last_us);
        let mut absences = self.nodes.absences(master).iter();
        let recent = Span::new(span.from_us.saturating_sub(BANNED_US), span.to_us);
        let has_forgotten_voter = || {
            self.slots
                .owners(last_us)
                .into_iter()
                .any(|voter| self.forgetful(voter, recent).is_some())
        };
        if self.slots.count_of(master, last_us) == 0
            && absences.any(|absence| absence.is_displaced && absence.span.to_us < last_us)
        {
            Obstacle::Displaced
        } else if !masters.quorum.is_met() {
            Obstacle::NoQuorum(masters)
        } else if self.busy_since_us(absence).is_some() {
            Obstacle::Busy
        } else if span.length_us() > 2 * self.nodes.timeout_us(last_us) + NOTABLE_US
            || !absence.is_missed
            || has_forgotten_voter()
        {
            Obstacle::NeverMarked
        } else {
            Obstacle::NotMarked
        }
    }

    /// The masters that cannot vote. One that has lost its node id counts until a replica replaces it.
    pub(crate) fn missing_voters(&self, at_us: u64) -> Vec<NodeNumber> {
        let owners = self.slots.owners(at_us).into_iter();
        let absent = owners.filter(|voter| self.nodes.absence_at(*voter, at_us).is_some());
        let displaced = self.nodes.absences_of_masters().filter(|absence| {
            let from_us = absence.span.from_us;
            let mut promotions = self.elections.promotions.iter();
            absence.is_displaced
                && from_us <= at_us
                && !promotions.any(|won| won.replaces(absence.node, Span::new(from_us, at_us)))
        });
        let mut voters: Vec<_> = absent
            .chain(displaced.map(|absence| absence.node))
            .collect();
        voters.sort_unstable();
        voters.dedup();
        voters
    }

    /// Why a failover took long.
    pub(crate) fn delay(&self, absence: &Absence, failover: &Failover) -> Option<Obstacle> {
        let winner = failover.promotion.node;
        // The election that an operator forces says nothing about what the replica would have done.
        let is_forced = failover.promotion.how != FailoverKind::Automatic
            && failover.origin_us > absence.span.from_us;
        let until_us = if is_forced {
            failover.origin_us
        } else {
            failover.promotion.at_us
        };
        let span = Span::new(absence.span.from_us, until_us - 1);
        let of_winner = || {
            Some(Obstacle::Replicas(vec![(
                winner,
                self.unfit(winner, span)?,
            )]))
        };
        let quorum = self.elections.missing_quorum(span).map(Obstacle::NoQuorum);
        self.forgetful(absence.node, span)
            .map(Obstacle::Forgotten)
            .or_else(|| {
                if !is_forced {
                    return None;
                }
                self.lasting_bars(absence.node, [winner].into_iter(), span)
            })
            .or(quorum)
            .or_else(|| self.slow_voters(absence.node, span))
            .or_else(of_winner)
    }

    /// The step whose command made a node remove a master from its table.
    pub(crate) fn command_that_forgot(
        &self,
        node: NodeNumber,
        master: NodeNumber,
        until_us: u64,
    ) -> Option<Fault> {
        let (at_us, _) = self
            .elections
            .forgotten
            .until(master, until_us)
            .iter()
            .rfind(|(_, by)| *by == node)?;
        self.last_fault(node, FaultKind::Run, *at_us)
    }

    /// The nodes that removed a master from their tables, if there are any.
    fn forgetful(&self, master: NodeNumber, span: Span) -> Option<Vec<NodeNumber>> {
        let removals = self.elections.forgotten.during(master, span);
        let nodes: BTreeSet<_> = removals.iter().map(|(_, node)| *node).collect();
        (!nodes.is_empty()).then(|| nodes.into_iter().collect())
    }

    /// The voters that had forgotten a master before any replica asked to replace it, if the others were no quorum. They
    /// refuse every request, so whatever happens to the replica later is only a consequence.
    fn forgetful_quorum(&self, master: NodeNumber, span: Span) -> Option<Vec<NodeNumber>> {
        let asked_us = self
            .elections
            .challenges
            .first_us(master, span)
            .unwrap_or(span.to_us);
        let mut voters = self.forgetful(
            master,
            Span::new(span.from_us.saturating_sub(BANNED_US), asked_us),
        )?;
        voters.retain(|node| self.slots.count_of(*node, asked_us) > 0);
        let quorum = self.elections.masters.at(span.from_us).quorum;
        (!voters.is_empty() && !quorum.without(voters.len()).is_met()).then_some(voters)
    }

    fn slow_voters(&self, master: NodeNumber, span: Span) -> Option<Obstacle> {
        let failed_us = self.elections.fail_marks.first_us(master, span)?;
        let usual_us = self.nodes.timeout_us(failed_us);
        let voters = (0..)
            .zip(&self.nodes.all)
            .filter(|(node, _)| *node != master && self.slots.count_of(*node, failed_us) > 0);
        let (slow, timeouts): (Vec<NodeNumber>, Vec<u64>) = voters
            .map(|(number, node)| (number, node.settings.at(failed_us).node_timeout_us))
            .filter(|(_, timeout_us)| *timeout_us > usual_us)
            .unzip();
        let quorum = self.elections.masters.at(failed_us).quorum;
        let is_needed = !quorum.without(slow.len()).is_met();
        let timeout_us = timeouts.into_iter().min().filter(|_| is_needed)?;
        Some(Obstacle::SlowVoters(quorum, slow, timeout_us))
    }

    fn unfit(&self, replica: NodeNumber, span: Span) -> Option<Unfit> {
        let settings = self
            .nodes
            .get(replica)?
            .settings
            .at(span.from_us.midpoint(span.to_us));
        if settings.refusal(Link::Up, span.to_us) == Some(Refusal::NotAllowed) {
            return Some(Unfit::NoFailover);
        }
        self.loading(replica, span)
            .or_else(|| self.old_data(replica, span, settings))
            .or_else(|| self.absent(replica, span))
            .or_else(|| self.unelected(replica, span, settings.retry_us()))
    }

    /// The replica was out for most of the time.
    fn absent(&self, replica: NodeNumber, span: Span) -> Option<Unfit> {
        let absences = self.nodes.absences_during(replica, span).iter();
        let for_us: u64 = absences
            .map(|absence| absence.span.within(span).length_us())
            .sum();
        (2 * for_us > span.length_us()).then_some(Unfit::Absent)
    }

    /// A replica does not ask for votes while it loads its master's data.
    fn loading(&self, replica: NodeNumber, span: Span) -> Option<Unfit> {
        let links = self.elections.links.until(replica, span.to_us);
        let last = links
            .iter()
            .rposition(|(_, link)| *link == MasterLink::Loading)?;
        let loaded_us = links.get(last + 1).map_or(span.to_us, |(at_us, _)| *at_us);
        (2 * span.until(loaded_us).length_us() > span.length_us()).then_some(Unfit::Loading)
    }

    fn old_data(&self, replica: NodeNumber, span: Span, settings: Settings) -> Option<Unfit> {
        let log = &self.elections;
        let refused_us = log.old_data.first_us(replica, span);
        let links = log.links.until(replica, refused_us.unwrap_or(span.to_us));
        let last = |wanted| links.iter().rposition(|(_, link)| *link == wanted);
        let emptied = [
            MasterLink::Started,
            MasterLink::Promoted,
            MasterLink::Loading,
            MasterLink::Refused,
        ]
        .map(last);
        // Servers log this refusal only after a while.
        let must_refuse = |link, at_us| {
            settings.refusal(link, at_us).is_some()
                && self.trace.header.has(Evidence::Drill)
                && log.requests.during(replica, span).is_empty()
        };
        if last(MasterLink::Synced) > emptied.into_iter().max()? {
            // Until it closes a silent link, a replica counts from the last data.
            let lost_us = match last(MasterLink::Lost)
                .filter(|lost| Some(*lost) > last(MasterLink::Synced))
            {
                Some(lost) => links[lost].0,
                None => self.nodes.detachment(replica, span.from_us)?.0,
            };
            // Its data would also grow too old while it waits for another reason.
            let due_us = span.to_us.min(span.from_us + 2 * settings.node_timeout_us);
            let barred_us = must_refuse(Link::LostAt(lost_us), due_us).then_some(due_us);
            let age_us = refused_us.or(barred_us)?.saturating_sub(lost_us);
            return Some(Unfit::OldData {
                age_us,
                allowed_us: settings.longest_disconnect_us(),
                settings,
            });
        }
        let is_syncing = last(MasterLink::SyncStarted) > last(MasterLink::Started);
        let unfit = if is_syncing {
            Unfit::NotSynced
        } else {
            let started = last(MasterLink::Started).map(|index| links[index].0);
            Unfit::NeverConnected {
                has_restarted: started.is_none_or(|at_us| at_us >= self.times.formed_us),
            }
        };
        (refused_us.is_some() || must_refuse(Link::Never, span.to_us)).then_some(unfit)
    }

    /// A lost election blocks the next one, and so does one before the failure on some engines.
    fn unelected(&self, replica: NodeNumber, span: Span, retry_us: u64) -> Option<Unfit> {
        let requests = &self.elections.requests;
        let own = requests.during(replica, span);
        if let Some((_, first)) = own.first()
            && (own.len() > 1 || first.votes < first.needed)
        {
            return Some(Unfit::Lost {
                election: first.clone(),
                retry_us,
            });
        }
        let (asked_us, _) = requests.until(replica, span.from_us).last()?;
        let free_us = asked_us + retry_us;
        let has_waited = own.first()?.0.abs_diff(free_us) <= 2 * NOTABLE_US;
        let before_us = span.from_us - asked_us;
        has_waited.then_some(Unfit::AskedBefore {
            before_us,
            retry_us,
        })
    }
}
