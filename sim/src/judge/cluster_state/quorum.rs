//! Which side has the quorum?
//!
//! A FAIL mark, an election and `cluster_state:ok` each need more than half of the masters with slots. Dead masters
//! count too, until a replica has replaced them.

use serde::{Deserialize, Serialize};

use super::{Known, Missing, State};

/// The masters with slots, as one side of the cluster sees them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Quorum {
    pub voters: usize,
    pub reachable: usize,
}

impl Quorum {
    /// All voters are reachable.
    #[must_use]
    pub const fn of(voters: usize) -> Self {
        Self {
            voters,
            reachable: voters,
        }
    }

    pub fn among<T>(voters: impl IntoIterator<Item = T>, is_reachable: impl Fn(T) -> bool) -> Self {
        let mut quorum = Self::default();
        for voter in voters {
            quorum.voters += 1;
            quorum.reachable += usize::from(is_reachable(voter));
        }
        quorum
    }

    /// From whether each voter is reachable. An unknown one counts as reachable, unless that decides.
    pub fn if_certain(voters: impl Iterator<Item = Known<bool>> + Clone) -> Known<Self> {
        let most = Self::among(voters.clone(), |is_reachable| is_reachable != Ok(false));
        let least = Self::among(voters, |is_reachable| is_reachable == Ok(true));
        (most.is_met() == least.is_met())
            .then_some(most)
            .ok_or(Missing::Process)
    }

    /// `needed_quorum` in `cluster.c`.
    #[must_use]
    pub const fn needed(self) -> usize {
        self.voters / 2 + 1
    }

    #[must_use]
    pub const fn is_met(self) -> bool {
        self.reachable >= self.needed()
    }

    /// How many more voters may fail.
    #[must_use]
    pub const fn spare(self) -> usize {
        self.reachable.saturating_sub(self.needed())
    }

    /// After so many more voters have failed.
    #[must_use]
    pub const fn without(self, lost: usize) -> Self {
        Self {
            voters: self.voters,
            reachable: self.reachable.saturating_sub(lost),
        }
    }

    /// Whether the cluster has enough masters for any failover.
    #[must_use]
    pub const fn allows_failovers(self) -> bool {
        Self::of(self.voters).without(1).is_met()
    }
}

impl State {
    /// That of the side with the most votes.
    pub fn quorum(&self) -> Known<Quorum> {
        let seen = self.members.iter().filter_map(|member| member.seen.quorum);
        let best = seen.max_by_key(|quorum| quorum.reachable);
        best.map_or_else(|| self.quorum_of_running(), Ok)
    }

    /// That of the side of this node.
    pub fn quorum_of(&self, node: usize) -> Known<Quorum> {
        let seen = self.members[node].seen.quorum;
        seen.map_or_else(|| self.quorum_of_running(), Ok)
    }

    fn quorum_of_running(&self) -> Known<Quorum> {
        Quorum::if_certain(self.owners().map(|node| self.members[node].runs()))
    }
}
