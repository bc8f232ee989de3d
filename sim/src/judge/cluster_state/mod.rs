//! A cluster at one moment, and the four questions that every command asks about it.
//!
//! | question | file |
//! | --- | --- |
//! | Does this shard take writes? | `writes.rs` |
//! | Which side has the quorum? | `quorum.rs` |
//! | Who can take over, or why not? | `takeover.rs` |
//! | What does a restart keep? | `restart.rs` |
//!
//! A real cluster, a drill and a moment of a run all fill the same [`State`], each with the facts that it has. An answer
//! that needs a missing fact names that fact. The state has no sentences and no clock: how long a failover takes is for a
//! run to show.
//!
//! The node and the audit keep their own rules, as witnesses. The checkers compare nodes with the formulas here.

mod known;
mod of_drill;
mod of_run;
mod quorum;
mod restart;
mod settings;
mod takeover;
#[cfg(test)]
mod tests;
mod writes;

pub use known::{Known, Missing};
pub use quorum::Quorum;
pub use restart::{Ending, Files, Loss, Storage};
pub use settings::Settings;
pub use takeover::{Obstacle, Unfit};
pub(crate) use takeover::{longest_disconnect_us, oldest_data_us};
pub use writes::{Refusal, Stop};

/// A node is an index into `members`.
#[derive(Clone, Debug)]
pub struct State {
    pub members: Vec<Member>,
    pub has_unowned_slots: Known<bool>,
}

#[derive(Clone, Debug)]
pub struct Member {
    pub role: Role,
    pub process: Known<Process>,
    /// That of a replica to its master.
    pub link: Known<Link>,
    pub settings: Settings,
    pub storage: Storage,
    /// The reasons of its own for which it refuses writes.
    pub refusals: Known<Vec<Refusal>>,
    pub seen: Seen,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A master with slots. Only these vote.
    Owner,
    ReplicaOf(usize),
    /// A master without slots, or a replica of no member.
    Idle,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Process {
    Runs,
    /// It accepts connections and does not answer, so it still has its keys in memory.
    Hangs,
    Down,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Link {
    Up,
    Down {
        for_us: Known<u64>,
    },
    /// It has not been up since the replica started.
    Never,
}

/// What the nodes have concluded themselves. The rules prefer that to their own conclusions, which they use for `None`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Seen {
    /// The masters in its table, and how many of them it reaches.
    pub quorum: Option<Quorum>,
    /// Whether each slot in its table has an owner that is not marked as failed.
    pub has_coverage: Option<bool>,
    /// Whether the other nodes send clients to this master for its slots.
    pub is_accepted: Option<bool>,
    /// The replicas that a master counts for `min-replicas-to-write`. It counts only while that setting is in force.
    pub good_replicas: Option<usize>,
    /// Whether a replica asks for votes if its master fails.
    pub stands: Option<bool>,
    /// Whether the voters would let a replica replace this master. They refuse if they have forgotten it, or still
    /// reach it.
    pub is_replaceable: Option<bool>,
}

impl Member {
    /// Nothing else is known about it.
    #[must_use]
    pub fn new(role: Role) -> Self {
        Self {
            role,
            process: Err(Missing::Process),
            link: Err(Missing::Link),
            settings: Settings::read(|_| None),
            storage: Storage::read(Err(Missing::Files), |_| None, None),
            refusals: Err(Missing::Info),
            seen: Seen::default(),
        }
    }

    fn runs(&self) -> Known<bool> {
        Ok(self.process? == Process::Runs)
    }

    /// Whether it is known not to answer.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.runs() == Ok(false)
    }
}

impl State {
    fn with_role(&self, role: Role) -> impl Iterator<Item = usize> + Clone {
        (0..self.members.len()).filter(move |node| self.members[*node].role == role)
    }

    pub fn owners(&self) -> impl Iterator<Item = usize> + Clone {
        self.with_role(Role::Owner)
    }

    pub fn lost_owners(&self) -> impl Iterator<Item = usize> + Clone {
        self.owners().filter(|node| self.members[*node].is_lost())
    }

    /// Also those that are down.
    pub fn replicas_of(&self, master: usize) -> impl Iterator<Item = usize> + Clone {
        self.with_role(Role::ReplicaOf(master))
    }

    /// The state right after these nodes have failed.
    #[must_use]
    pub fn without(&self, nodes: impl IntoIterator<Item = usize>) -> Self {
        let mut state = self.clone();
        for node in nodes {
            state.members[node].process = Ok(Process::Down);
        }
        for Member { seen, .. } in &mut state.members {
            seen.quorum = None;
            seen.has_coverage = None;
            seen.good_replicas = None;
        }
        state
    }
}
