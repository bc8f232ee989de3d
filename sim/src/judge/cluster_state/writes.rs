//! Does this shard take writes?
//!
//! The answer is for the time when the nodes have noticed what the state says. A master that has just lost its
//! replica, for example, still takes writes for `min-replicas-max-lag`.

use std::ops::Not;

use super::known::{both, first_reason};
use super::{Known, Link, Missing, Quorum, Settings, State};

/// Why a shard takes no writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stop {
    MasterIsLost,
    Refuses(Refusal),
    /// `NOREPLICAS`.
    TooFewReplicas,
    NoQuorum(Quorum),
    /// Other slots have no master, with `cluster-require-full-coverage`.
    NoCoverage,
    /// See [`super::Seen::is_accepted`].
    NotAccepted,
}

/// What a running node can have that no other node sees, so that no failover follows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    BusyScript,
    Loading,
    FullMemory,
    FailedSave,
    Pause,
}

impl Settings {
    /// The replicas in sync without which a master refuses writes.
    pub fn needed_replicas(&self) -> Known<usize> {
        if self.min_replicas == Ok(0) || self.max_lag_s? == 0 {
            return Ok(0);
        }
        Ok(self.min_replicas? as usize)
    }

    /// For the count of [`super::Seen::good_replicas`].
    pub fn are_too_few(&self, good: usize) -> Known<bool> {
        Ok(good == 0 || (good as u64) < self.min_replicas?)
    }
}

impl State {
    /// The reasons within the shard come before those that all shards have.
    pub fn writes(&self, master: usize) -> Known<Result<(), Stop>> {
        Ok(first_reason(self.reasons(master))?.map_or(Ok(()), Err))
    }

    /// Whether this is known to stop its writes, alone or with other reasons.
    #[must_use]
    pub fn is_stopped_by(&self, master: usize, stop: Stop) -> bool {
        self.reasons(master).contains(&Ok(Some(stop)))
    }

    /// The masters that it [stops](Self::is_stopped_by).
    pub fn stopped_by(&self, stop: Stop) -> impl Iterator<Item = usize> {
        self.owners()
            .filter(move |master| self.is_stopped_by(*master, stop))
    }

    /// The facts that could show a further reason.
    pub fn unchecked(&self, master: usize) -> impl Iterator<Item = Missing> {
        self.reasons(master).into_iter().filter_map(Result::err)
    }

    fn reasons(&self, master: usize) -> Vec<Known<Option<Stop>>> {
        let member = &self.members[master];
        if member.is_lost() {
            return vec![Ok(Some(Stop::MasterIsLost))];
        }
        let mut reasons = vec![member.process.map(|_| None)];
        match &member.refusals {
            Ok(all) => reasons.extend(all.iter().map(|why| Ok(Some(Stop::Refuses(*why))))),
            Err(missing) => reasons.push(Err(*missing)),
        }
        let when = |holds: Known<bool>, stop| Ok(holds?.then_some(stop));
        let quorum = self.quorum_of(master);
        reasons.extend([
            when(self.lacks_replicas(master), Stop::TooFewReplicas),
            quorum.map(|quorum| (!quorum.is_met()).then_some(Stop::NoQuorum(quorum))),
            when(self.lacks_coverage(master), Stop::NoCoverage),
            when(
                Ok(member.seen.is_accepted == Some(false)),
                Stop::NotAccepted,
            ),
        ]);
        reasons
    }

    /// `checkGoodReplicasStatus` in `replication.c`. A 0 in either setting turns the check off.
    fn lacks_replicas(&self, master: usize) -> Known<bool> {
        let member = &self.members[master];
        let needed = member.settings.min_replicas.map(|count| count as usize);
        if let Some(good) = member.seen.good_replicas {
            return member.settings.are_too_few(good);
        }
        let are_too_few = needed.and_then(|needed| self.has_fewer_replicas(master, needed));
        both(are_too_few, member.settings.max_lag_s.map(|lag| lag > 0))
    }

    fn has_fewer_replicas(&self, master: usize, needed: usize) -> Known<bool> {
        let are_good = self.replicas_of(master).map(|replica| {
            let replica = &self.members[replica];
            both(replica.runs(), replica.link.map(|link| link == Link::Up))
        });
        let certain = are_good.clone().filter(|good| *good == Ok(true)).count();
        let unknown: Vec<Missing> = are_good.filter_map(Result::err).collect();
        match unknown.first() {
            Some(missing) if certain < needed && certain + unknown.len() >= needed => Err(*missing),
            Some(_) | None => Ok(certain < needed),
        }
    }

    /// A master that is lost leaves a gap, also if this one has not marked it yet.
    fn lacks_coverage(&self, master: usize) -> Known<bool> {
        let member = &self.members[master];
        let runs = |owner: usize| self.members[owner].runs();
        let unowned = self.has_unowned_slots;
        let are_owned = member.seen.has_coverage.map_or(unowned.map(Not::not), Ok);
        let has_gap = self.owners().map(runs).fold(are_owned, both).map(Not::not);
        both(has_gap, member.settings.needs_full_coverage)
    }
}
