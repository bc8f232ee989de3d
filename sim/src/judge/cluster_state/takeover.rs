//! Who can take over, or why not?
//!
//! The question is about a master that is lost. For one that runs, ask [`State::without`] it.

use super::known::first_reason;
use super::{Known, Link, Member, Quorum, Role, State};
use crate::judge::succession::Refusal;

/// Why no replica replaces a master by itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Obstacle {
    NoQuorum(Quorum),
    /// See [`super::Seen::is_replaceable`].
    VotesRefused,
    NoReplica,
    ReplicasLost,
    /// Each replica that is not lost, with its reason.
    ReplicasUnfit(Vec<(usize, Unfit)>),
}

/// Why one replica does not win an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unfit {
    Lost,
    /// Its settings bar it, alone or with the age of its data.
    Barred(Refusal),
    /// Another side has the quorum.
    CutOff,
    /// It is seen not to stand, and the state does not say why.
    Passive,
}

pub(crate) const fn oldest_data_us(ping_period_us: u64, timeout_us: u64, factor: u64) -> u64 {
    ping_period_us.saturating_add(timeout_us.saturating_mul(factor))
}

/// The time in which the failure of the master is detected does not count.
pub(crate) const fn longest_disconnect_us(oldest_data_us: u64, timeout_us: u64) -> u64 {
    oldest_data_us.saturating_add(timeout_us)
}

impl Member {
    /// Why it does not ask for votes if its master fails now.
    pub fn unfit(&self) -> Known<Option<Unfit>> {
        let barred = self.bar().map(|bar| bar.map(Unfit::Barred));
        let standing = match self.seen.stands {
            Some(true) => Ok(None),
            Some(false) => first_reason([barred, Ok(Some(Unfit::Passive))]),
            None => barred,
        };
        let lost = self.process.map(|_| self.is_lost().then_some(Unfit::Lost));
        first_reason([lost, standing])
    }

    pub(crate) fn bar(&self) -> Known<Option<Refusal>> {
        let no_failover = self.settings.no_failover;
        let forbidden = no_failover.map(|is_set| is_set.then_some(Refusal::NotAllowed));
        first_reason([forbidden, self.old_data()])
    }

    /// `clusterHandleSlaveFailover`.
    fn old_data(&self) -> Known<Option<Refusal>> {
        let settings = &self.settings;
        if settings.validity_factor == Ok(0) {
            return Ok(None);
        }
        let down_us = match self.link? {
            Link::Up => return Ok(None),
            Link::Never => {
                return settings
                    .validity_factor
                    .map(|_| Some(Refusal::NeverConnected));
            }
            Link::Down { for_us } => for_us?,
        };
        let factor = settings.validity_factor?;
        let timeout_us = settings.node_timeout_us?;
        let limit_us = oldest_data_us(settings.ping_period_us?, timeout_us, factor);
        let is_too_old = down_us > longest_disconnect_us(limit_us, timeout_us);
        Ok(is_too_old.then(|| Refusal::DataTooOld {
            age_us: down_us - timeout_us,
            limit_us,
        }))
    }
}

impl State {
    /// The replicas of which one replaces this master.
    pub fn takeover(&self, master: usize) -> Known<Result<Vec<usize>, Obstacle>> {
        let obstacle = first_reason([self.lack_of_votes(master), self.lack_of_heirs(master)])?;
        if let Some(obstacle) = obstacle {
            return Ok(Err(obstacle));
        }
        let candidates = self.candidates(master);
        assert!(
            !candidates.is_empty(),
            "node {master} has neither an heir nor an obstacle"
        );
        Ok(Ok(candidates))
    }

    /// The half of [`Self::takeover`] that also stops `CLUSTER FAILOVER FORCE`.
    pub fn lack_of_votes(&self, master: usize) -> Known<Option<Obstacle>> {
        let is_refused = self.members[master].seen.is_replaceable == Some(false);
        let quorum = self.quorum();
        first_reason([
            quorum.map(|quorum| (!quorum.is_met()).then_some(Obstacle::NoQuorum(quorum))),
            Ok(is_refused.then_some(Obstacle::VotesRefused)),
        ])
    }

    /// The half of [`Self::takeover`] that is about the shard. The master may still run.
    pub fn lack_of_heirs(&self, master: usize) -> Known<Option<Obstacle>> {
        let replicas = self.replicas_of(master);
        let each: Vec<_> = replicas.map(|node| (node, self.unfit(node))).collect();
        if each.is_empty() {
            return Ok(Some(Obstacle::NoReplica));
        }
        if each.iter().any(|(_, unfit)| *unfit == Ok(None)) {
            return Ok(None);
        }
        let mut running = Vec::new();
        for (replica, unfit) in each {
            let unfit = unfit?.filter(|unfit| *unfit != Unfit::Lost);
            running.extend(unfit.map(|unfit| (replica, unfit)));
        }
        Ok(Some(if running.is_empty() {
            Obstacle::ReplicasLost
        } else {
            Obstacle::ReplicasUnfit(running)
        }))
    }

    pub fn unfit(&self, replica: usize) -> Known<Option<Unfit>> {
        let member = &self.members[replica];
        let is_cut_off = member.seen.quorum.is_some_and(|own| !own.is_met())
            && self.quorum().is_ok_and(Quorum::is_met);
        first_reason([member.unfit(), Ok(is_cut_off.then_some(Unfit::CutOff))])
    }

    /// Whether no known fact keeps it from winning an election. For a master, that is about its time as a replica.
    #[must_use]
    pub fn may_stand(&self, node: usize) -> bool {
        !matches!(self.unfit(node), Ok(Some(_)))
    }

    /// The replicas that [may stand](Self::may_stand).
    #[must_use]
    pub fn candidates(&self, master: usize) -> Vec<usize> {
        let replicas = self.replicas_of(master);
        replicas.filter(|node| self.may_stand(*node)).collect()
    }

    /// The state after a candidate has replaced each lost master that has one. It does not ask for their votes.
    #[must_use]
    pub fn with_heirs(&self) -> Self {
        let mut after = self.clone();
        for master in self.lost_owners() {
            if let Some(heir) = self.candidates(master).first() {
                after.promote(*heir);
            }
        }
        after
    }

    /// Whether a replica has the present data of this master, and can replace it.
    #[must_use]
    pub fn is_protected(&self, master: usize) -> bool {
        let is_heir = |replica: usize| {
            self.unfit(replica) == Ok(None) && self.members[replica].link == Ok(Link::Up)
        };
        Quorum::of(self.owners().count()).allows_failovers()
            && self.replicas_of(master).any(is_heir)
    }

    pub(crate) fn promote(&mut self, heir: usize) {
        let role @ Role::ReplicaOf(old) = self.members[heir].role else {
            unreachable!("node {heir} is promoted, but is no replica");
        };
        assert_eq!(
            self.members[old].role,
            Role::Owner,
            "node {heir} replaces a node without slots"
        );
        for member in self.members.iter_mut().filter(|member| member.role == role) {
            member.role = Role::ReplicaOf(heir);
        }
        self.members[old].role = Role::ReplicaOf(heir);
        self.members[heir].role = Role::Owner;
    }
}
