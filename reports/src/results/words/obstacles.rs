//! Why a failover came late, or not at all.

use redrill_node::VoteRefusal;

use super::names::{Who, plural};
use super::{Names, Said, exact_time, time};
use crate::history::{Election, Masters, Obstacle, Unfit};
use crate::results::facts::Delay;

impl Delay {
    pub(crate) fn said(&self, names: &Names) -> Vec<Said> {
        let master = names.nodes(&self.masters);
        let missing = names.nodes(&self.missing);
        let many = plural(self.missing.len());
        vec![match &self.obstacle {
            Obstacle::NoReplica => say!("{master} had no replica."),
            Obstacle::Migrated(replica, to) => say!(
                "{master} had no replica left, because {} had migrated to {}.",
                names.node(*replica),
                names.node(*to)
            ),
            Obstacle::ReplicasLeft(_) => say!("{missing} no longer replicated {master}."),
            Obstacle::NoQuorum(masters) => return no_quorum(*masters),
            Obstacle::ReplicasAbsent => say!(
                "The replica{many} {missing} {} unavailable too.",
                missing.was
            ),
            Obstacle::ReplicasInMinority => say!(
                "The replica{many} {missing} could not reach a majority of the masters for their votes."
            ),
            Obstacle::Forgotten(_) => {
                say!("{missing} had forgotten {master} (CLUSTER FORGET), which blocks an election.")
            }
            Obstacle::SlowVoters(_, _, timeout_us) => say!(
                "The majority needed {missing}, whose cluster-node-timeout is {}.",
                exact_time(*timeout_us)
            ),
            Obstacle::Displaced => say!(
                "{master} came back with a new node id, and the old id was never marked as FAIL."
            ),
            Obstacle::NeverMarked => say!("The masters never agreed to mark {master} as FAIL."),
            Obstacle::Busy => say!("While {master} answered BUSY, its peers saw it as alive."),
            Obstacle::NotMarked if self.are_back => say!(
                "{master} {} back before the other masters had agreed on FAIL.",
                master.was
            ),
            Obstacle::NotAsked if self.are_back => {
                say!("{master} {} back before the election began.", master.was)
            }
            Obstacle::NotMarked => say!("The masters had not yet agreed that {master} had failed."),
            Obstacle::NotAsked => say!("The election had not begun yet."),
            Obstacle::Replicas(replicas) => {
                let alike = replicas.chunk_by(|(_, one), (_, next)| one == next);
                let each = alike.flat_map(|group| {
                    let nodes: Vec<_> = group.iter().map(|(replica, _)| *replica).collect();
                    of_replicas(&names.nodes(&nodes), &group[0].1, names)
                });
                return each.collect();
            }
        }]
    }
}

fn no_quorum(masters: Masters) -> Vec<Said> {
    let (needed, voters) = (masters.quorum.needed(), masters.quorum.voters);
    let mut all = vec![match masters.quorum.reachable {
        0 => say!("No master was left to vote for a replica."),
        left => {
            say!("An election needs {needed} of the {voters} masters, and only {left} could vote.")
        }
    }];
    all.extend((masters.without_slots > 0).then(|| say!("A master without slots has no vote.")));
    all
}

fn of_replicas(who: &Who, unfit: &Unfit, names: &Names) -> Vec<Said> {
    let Who { was, has, its, .. } = who;
    vec![match unfit {
        Unfit::Absent => say!("{who} {was} unavailable too for most of that time."),
        Unfit::NoFailover => say!("{who} {has} cluster-replica-no-failover yes."),
        Unfit::Loading => say!("{who} {was} still loading a full sync."),
        Unfit::NotSynced => say!(
            "{who} had not finished {its} sync, and so could not be elected (cluster-replica-validity-factor)."
        ),
        Unfit::NeverConnected {
            has_restarted: false,
        } => say!(
            "{who} had been out of sync since before the drill, and so could not be elected (cluster-replica-validity-factor)."
        ),
        Unfit::NeverConnected {
            has_restarted: true,
        } => say!(
            "{who} had restarted, and a restarted replica takes over only after it has reached its master once (cluster-replica-validity-factor)."
        ),
        Unfit::OldData {
            age_us, settings, ..
        } => say!(
            "{who} had been disconnected for {}, which is too long for cluster-replica-validity-factor {}.",
            time(*age_us),
            settings.validity_factor
        ),
        Unfit::AskedBefore { retry_us, .. } => say!(
            "{who} had asked for votes shortly before, and a replica waits {} between two elections.",
            exact_time(*retry_us)
        ),
        Unfit::Lost { election, retry_us } => {
            let retry = say!(
                "{who} lost an election, and had to wait up to {} for the next one.",
                exact_time(*retry_us)
            );
            return [retry]
                .into_iter()
                .chain(missing_votes(election, names))
                .collect();
        }
    }]
}

fn missing_votes(election: &Election, names: &Names) -> Option<Said> {
    // Votes count only for two node-timeouts.
    if election.votes >= election.needed {
        return None;
    }
    if let Some((voter, why)) = election.refusals.iter().next() {
        return Some(say!(
            "{} refused its vote, because {}.",
            names.node(*voter),
            refusal(*why)
        ));
    }
    (!election.silent.is_empty())
        .then(|| say!("No vote arrived from {}.", names.nodes(&election.silent)))
}

const fn refusal(why: VoteRefusal) -> &'static str {
    match why {
        VoteRefusal::StaleEpoch { .. } => "the request was of an old epoch",
        VoteRefusal::JustStarted => "it had just started",
        VoteRefusal::AlreadyVoted => "it had already voted in that epoch",
        VoteRefusal::IsMaster => "it took the candidate for a master",
        VoteRefusal::MasterUnknown => "it did not know the candidate's master",
        VoteRefusal::MasterIsUp => "it had not marked the master as FAIL",
        VoteRefusal::VotedForThatMaster { .. } => {
            "it had just voted for another replica of that master"
        }
        VoteRefusal::StaleSlotEpoch { .. } => {
            "the candidate claimed slots with an old config epoch"
        }
    }
}
