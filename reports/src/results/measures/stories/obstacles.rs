//! Words for what kept a replica from taking over.

use redrill_node::VoteRefusal;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::trace::Evidence;

use super::{list, time};
use crate::history::{Election, Masters, Obstacle, Unfit};
use crate::text::counted;

/// A clause that can follow "because".
pub(super) fn words(obstacle: &Obstacle, master: &str, model: &ClusterModel<'_>) -> String {
    match obstacle {
        Obstacle::NoReplica => format!("{master} had no replica"),
        Obstacle::Migrated(replica, to) => {
            let [replica, to] = [*replica, *to].map(|node| model.name(node));
            format!("{replica} had migrated to {to}, and {master} had no other replica")
        }
        Obstacle::ReplicasLeft(replicas) => {
            format!("{} no longer replicated {master}", model.names(replicas))
        }
        Obstacle::NoQuorum(masters) => majority_words(*masters),
        Obstacle::ReplicasAbsent => "the replicas were down or cut off too".to_owned(),
        Obstacle::ReplicasInMinority => {
            "no replica could reach a majority of the masters, whose votes it needs".to_owned()
        }
        Obstacle::Forgotten(nodes) => format!(
            "{} had forgotten {master} (CLUSTER FORGET)",
            model.names(nodes)
        ),
        Obstacle::SlowVoters(quorum, slow, timeout_us) => format!(
            "{} of the {} must agree that {master} has failed, and {} suspects a node only after \
             {} (its cluster-node-timeout)",
            quorum.needed(),
            counted(quorum.voters as u64, "master"),
            model.names(slow),
            time(*timeout_us)
        ),
        Obstacle::Displaced => {
            format!("{master} had returned with a new node id, and no node marked the old one FAIL")
        }
        Obstacle::NeverMarked => format!("the masters never agreed to mark {master} FAIL"),
        Obstacle::NotMarked => format!("no node had marked {master} FAIL by then"),
        Obstacle::NotAsked => "no replica had asked for votes by then".to_owned(),
        Obstacle::Replicas(replicas) => {
            let each = replicas.iter().map(|(replica, unfit)| {
                format!(
                    "{} {}",
                    model.name(*replica),
                    unfit_words(unfit, master, model)
                )
            });
            each.collect::<Vec<_>>().join("; ")
        }
    }
}

fn unfit_words(unfit: &Unfit, master: &str, model: &ClusterModel<'_>) -> String {
    match *unfit {
        Unfit::Absent { for_us } => format!("was down or cut off itself for {}", time(for_us)),
        Unfit::NoFailover => "had cluster-replica-no-failover set".to_owned(),
        Unfit::Loading { for_us } => format!("loaded the data of a full sync for {}", time(for_us)),
        Unfit::NotSynced => format!("had not finished its initial sync with {master}"),
        Unfit::NeverConnected(settings) => format!(
            "had not been connected to {master} since its start; \
             cluster-replica-validity-factor {} forbids a failover with data of unknown age",
            settings.validity_factor
        ),
        Unfit::OldData {
            age_us,
            allowed_us,
            settings,
        } => {
            let limit = allowed_us.map(time);
            format!(
                "had been disconnected from {master} for {}; cluster-replica-validity-factor {} \
                 allows {}",
                time(age_us),
                settings.validity_factor,
                limit.as_deref().unwrap_or("that only now")
            )
        }
        Unfit::AskedBefore {
            before_us,
            retry_us,
        } => format!(
            "had asked for votes {} before {master} failed, and waits {} \
             (4 x cluster-node-timeout) before it asks again",
            time(before_us),
            time(retry_us)
        ),
        Unfit::Lost {
            ref election,
            retry_us,
        } => format!(
            "asked for votes{}, and waits up to {} before it asks again",
            answers(election, model),
            time(retry_us)
        ),
    }
}

fn answers(election: &Election, model: &ClusterModel<'_>) -> String {
    if election.votes >= election.needed {
        // Votes count only for two node-timeouts.
        return ", but got too few of them in time".to_owned();
    }
    let mut text = format!(" and got {} of {}", election.votes, election.needed);
    if !election.silent.is_empty() && model.header().has(Evidence::Drill) {
        let names: Vec<_> = election
            .silent
            .iter()
            .map(|voter| model.name(*voter))
            .collect();
        text += &format!(" (no answer came from {})", list(&names));
    }
    for (voter, why) in election.refusals.iter().take(2) {
        text += &format!(" ({} refused: {})", model.name(*voter), refusal_words(*why));
    }
    text
}

pub(super) fn majority_words(masters: Masters) -> String {
    let quorum = masters.quorum;
    if quorum.voters == 0 {
        return "no master was left".to_owned();
    }
    if quorum.voters == 1 && quorum.reachable == 0 {
        return "the only master with slots was gone, so nobody could vote".to_owned();
    }
    let needed = quorum.needed();
    let left = match quorum.reachable {
        0 => "none was".to_owned(),
        1 => "only 1 was".to_owned(),
        more => format!("only {more} were"),
    };
    let mut text = format!(
        "{needed} of the {} with slots must agree, and {left} left",
        counted(quorum.voters as u64, "master")
    );
    if masters.without_slots > 0 {
        let (empty, verb) = (masters.without_slots as u64, "without slots cannot vote");
        text += &format!(" ({} {verb})", counted(empty, "master"));
    }
    text
}

fn refusal_words(why: VoteRefusal) -> String {
    match why {
        VoteRefusal::StaleEpoch { .. } => "the request was of an old epoch".into(),
        VoteRefusal::JustStarted => "it had started less than 2 s ago".into(),
        VoteRefusal::AlreadyVoted => "it had already voted in that epoch".into(),
        VoteRefusal::IsMaster => "the candidate was a master".into(),
        VoteRefusal::MasterUnknown => "it did not know the candidate's master".into(),
        VoteRefusal::MasterIsUp => "it had not marked the master FAIL".into(),
        VoteRefusal::VotedForThatMaster { .. } => {
            "it had just voted for another replica of that master".into()
        }
        VoteRefusal::StaleSlotEpoch { .. } => {
            "the candidate claimed slots with an old config epoch".into()
        }
    }
}
