//! The events of a story.

use redrill_node::FailoverKind;
use redrill_sim::trace::{NodeNumber, PauseKind};

use super::faults::shortened;
use super::names::Who;
use super::{Names, Said, exact_time, length, losses, time, troubles};
use crate::history::Cause;
use crate::results::facts::{
    ClusterFact, DataFact, Injected, MasterFact, ReplicaFact, Return, StoryFact, Write,
};

impl StoryFact {
    /// The nodes that "it" or "they" means after its sentence, if no others can be meant.
    pub(crate) fn subject(&self) -> &[NodeNumber] {
        if let Self::Master(
            nodes,
            MasterFact::Back(_) | MasterFact::NewAddress | MasterFact::Promoted(_),
        )
        | Self::Fault(Injected::Command(nodes, _) | Injected::FullDisk(nodes)) = self
        {
            nodes
        } else if let Self::Fault(Injected::Restart(victims)) = self
            && victims.nodes().count() == victims.masters.len()
        {
            &victims.masters
        } else {
            &[]
        }
    }

    /// The same, if the sentence before it was about these nodes.
    pub(crate) fn said_after(&self, subject: &[NodeNumber], names: &Names) -> Vec<Said> {
        if let Self::Master(nodes, fact) = self
            && nodes == subject
            && begins_with_masters(fact)
        {
            let pronoun = if nodes.len() == 1 { "It" } else { "They" };
            let who = Who::new(pronoun.to_owned(), nodes.len());
            return vec![of_masters(&who, nodes.len(), fact, names)];
        }
        self.said(names)
    }

    pub(crate) fn said(&self, names: &Names) -> Vec<Said> {
        vec![match self {
            Self::Fault(Injected::Random(fault)) => {
                return vec![
                    fault.said(names),
                    say!("That is one of the drill's random faults."),
                ];
            }
            Self::Fault(fault) => fault.said(names),
            Self::Replica(replica, fact) => of_replica(names.node(*replica), fact, names),
            Self::Master(nodes, fact) => of_masters(&names.nodes(nodes), nodes.len(), fact, names),
            Self::Cluster(fact) => of_cluster(fact, names),
            Self::Data(fact) => of_data(fact, names),
            Self::Obstacle(delay) => return delay.said(names),
            Self::Lost(lost) => losses::why(&lost.why),
        }]
    }
}

fn of_replica(replica: &str, fact: &ReplicaFact, names: &Names) -> Said {
    match fact {
        ReplicaFact::Detached { for_us } => say!(
            "The replica {replica} has received no write for {}.",
            time(*for_us)
        ),
        ReplicaFact::Lags { by_us } => say!(
            "From now on, the replica {replica} is {} behind.",
            exact_time(*by_us)
        ),
        ReplicaFact::CatchesUp => {
            say!("The delayed packets still arrive, so {replica} catches up.")
        }
        ReplicaFact::Syncing => say!("The replica {replica} has not finished its sync."),
        ReplicaFact::SyncsAgainAndAgain => {
            say!("The replica {replica} has begun one sync after another, and finished none.")
        }
        ReplicaFact::RefusesSnapshot => {
            say!("The replica {replica} cannot read the newer snapshot format of its master.")
        }
        ReplicaFact::HasNoLink => say!("The replica {replica} is not connected to its master."),
        ReplicaFact::StartsAlone { master } => say!(
            "{replica} starts, but cannot reach {}.",
            names.node(*master)
        ),
        ReplicaFact::OutrunsBacklog => say!(
            "{replica} reconnects, and needs a full sync: it has missed more writes than repl-backlog-size holds."
        ),
        ReplicaFact::Synced { is_full: true } => say!("{replica} finishes a full sync."),
        ReplicaFact::Synced { is_full: false } => {
            say!("{replica} continues with a partial resync.")
        }
    }
}

/// Of the facts that often follow another one about the same masters.
const fn begins_with_masters(fact: &MasterFact) -> bool {
    matches!(
        fact,
        MasterFact::Back(_)
            | MasterFact::Lacks { .. }
            | MasterFact::Promoted(
                FailoverKind::Manual | FailoverKind::Force | FailoverKind::Takeover
            )
            | MasterFact::Blocked(PauseKind::Save | PauseKind::Loading, _)
            | MasterFact::Refuses(Cause::DiskFailed | Cause::OutOfMemory)
    )
}

fn of_masters(who: &Who, count: usize, fact: &MasterFact, names: &Names) -> Said {
    let Who {
        s, is, has, its, ..
    } = who;
    match fact {
        MasterFact::Blocked(pause, lasted) => blocked(who, *pause, &length(*lasted)),
        MasterFact::Refuses(cause) => refuses(who, *cause),
        MasterFact::Losing {
            replica: Some(replica),
        } => say!(
            "{who} keeps answering OK, but these writes do not reach {}.",
            names.node(*replica)
        ),
        MasterFact::Losing { replica: None } => {
            say!("{who} keeps accepting writes that will be lost.")
        }
        MasterFact::WritesLate { for_us } => say!(
            "{who} does not know of the failover, and acknowledges writes for another {}.",
            time(*for_us)
        ),
        MasterFact::Busy => say!("{who} begins to answer BUSY (busy-reply-threshold)."),
        MasterFact::LosesFiles => say!("The files of {who} are gone, including nodes.conf."),
        MasterFact::NewAddress => say!("{who} gets a new IP address."),
        MasterFact::Exits(error) => say!(
            "{who} exits with an error: {}.",
            error.trim_end_matches('.')
        ),
        MasterFact::Probed(words) => troubles::supervised(&who.to_string(), words),
        MasterFact::MarkedFail(Some(wait)) => say!(
            "The other masters mark {who} as FAIL: {} of cluster-node-timeout, and {} to notice and agree.",
            exact_time(wait.timeout_us),
            time(wait.rest_us)
        ),
        MasterFact::MarkedFail(None) if count > 1 => {
            say!("The other masters begin to mark {who} as FAIL.")
        }
        MasterFact::MarkedFail(None) => say!("The other masters mark {who} as FAIL."),
        MasterFact::Promoted(FailoverKind::Automatic) if count > 1 => {
            say!("The replicas {who} have won their elections.")
        }
        MasterFact::Promoted(FailoverKind::Automatic) => {
            say!("The replica {who} wins the election.")
        }
        MasterFact::Promoted(FailoverKind::Manual) => {
            say!("{who} takes over in a manual failover.")
        }
        MasterFact::Promoted(FailoverKind::Force | FailoverKind::Takeover) => {
            say!("{who} takes over by force.")
        }
        MasterFact::Back(Return::Start) => {
            say!("{who} {is} up again, and still own{s} {its} slots.")
        }
        MasterFact::Back(Return::WakeUp) => {
            say!("{who} respond{s} again, and still own{s} {its} slots.")
        }
        MasterFact::Demoted { master, after } => {
            let master = names.node(*master);
            match after {
                Some(Return::Start) => {
                    say!("{who} is up again, and becomes a replica of {master}.")
                }
                Some(Return::WakeUp) => say!("{who} wakes up, and becomes a replica of {master}."),
                None => say!("{who} becomes a replica of {master}."),
            }
        }
        MasterFact::MarkStays => say!(
            "The other masters clear the FAIL mark of {who}, which they keep for twice the cluster-node-timeout."
        ),
        MasterFact::GetsSlots => say!("The slots go to {who}."),
        MasterFact::Serves => say!("{who} serve{s} again."),
        MasterFact::Lacks { is_empty: true } => say!("{who} {has} no keys."),
        MasterFact::Lacks { is_empty: false } => say!("{who} lack{s} the latest writes."),
    }
}

fn blocked(who: &Who, pause: PauseKind, time: &str) -> Said {
    match pause {
        PauseKind::DebugSleep | PauseKind::Sigstop => say!("{who} is paused for {time}."),
        PauseKind::Disk => say!("A write to the disk blocks {who} for {time}."),
        PauseKind::Fork => say!("A fork blocks {who} for {time}."),
        PauseKind::Save => say!("{who} is blocked for {time} while it saves its data."),
        PauseKind::Loading => {
            say!("{who} loads its data for {time}, and serves no key meanwhile.")
        }
        PauseKind::Migrate => {
            say!("A MIGRATE blocks {who} for {time}, because its target does not answer.")
        }
        PauseKind::Script => say!("The script blocks {who} for {time}."),
    }
}

fn refuses(who: &Who, cause: Cause) -> Said {
    let Who { s, is, has, .. } = who;
    match cause {
        Cause::Dead | Cause::Stalled(_) => say!("{who} {is} down."),
        Cause::Unreachable => say!("No client can reach {who}."),
        Cause::CutOff | Cause::NoQuorum => {
            say!(
                "{who} {has} lost contact with the majority of the masters, and answer{s} CLUSTERDOWN."
            )
        }
        Cause::NoCoverage => say!(
            "{who} answer{s} CLUSTERDOWN, because some slots have no master (cluster-require-full-coverage)."
        ),
        Cause::Rejoining => say!("{who} still answer{s} CLUSTERDOWN."),
        Cause::OutOfMemory => say!("{who} {is} above maxmemory, and refuse{s} writes."),
        Cause::DiskFailed => say!("{who} cannot write to disk, and refuse{s} writes."),
        Cause::TooFewReplicas => {
            say!("{who} {has} too few replicas in sync, and refuse{s} writes.")
        }
        Cause::WritesPaused => say!("{who} pause{s} all writes."),
        Cause::NoOwner => say!("No node owns the slots that {who} had."),
    }
}

fn of_cluster(fact: &ClusterFact, names: &Names) -> Said {
    match fact {
        ClusterFact::NoElection(masters) if masters.quorum.reachable == 0 => {
            say!("No master is left to vote for a replica.")
        }
        ClusterFact::NoElection(masters) => say!(
            "No election is possible now: that needs {} of the {} masters.",
            masters.quorum.needed(),
            masters.quorum.voters
        ),
        ClusterFact::LacksCoverage {
            serves_reads: false,
        } => {
            say!(
                "All other shards now answer CLUSTERDOWN, because cluster-require-full-coverage is yes."
            )
        }
        ClusterFact::LacksCoverage { serves_reads: true } => {
            say!(
                "All other shards now answer writes with CLUSTERDOWN, because cluster-require-full-coverage is yes."
            )
        }
        ClusterFact::AllServe => say!("All shards serve again."),
        ClusterFact::MinorityWait { master, for_us } => say!(
            "{} has waited out its rejoin delay of {}, after its time in the minority.",
            names.node(*master),
            exact_time(*for_us)
        ),
        ClusterFact::DrillEnds { restarts: false } => {
            say!("The drill ends, and undoes its faults.")
        }
        ClusterFact::DrillEnds { restarts: true } => say!(
            "The drill ends, and restarts each dead node whose crash lacks returns = \"never\"."
        ),
        ClusterFact::Violation(code) => say!("The check {} fails.", code.label()),
    }
}

fn of_data(fact: &DataFact, names: &Names) -> Said {
    let name = |node: &NodeNumber| names.node(*node);
    let what = |write: &Write| {
        write.command.as_ref().map_or_else(
            || "a write".to_owned(),
            |command| format!("`{}`", shortened(command)),
        )
    };
    match fact {
        DataFact::FirstLost(write) => say!(
            "{} acknowledges {}, the first that is lost.",
            name(&write.node),
            what(write)
        ),
        DataFact::LastKept { write, is_known } => {
            let is = if *is_known { "is" } else { "may be" };
            say!(
                "{} acknowledges {}, the last that {is} kept.",
                name(&write.node),
                what(write)
            )
        }
        DataFact::Erased(node) => {
            say!("The resync erases the writes that only {} had.", name(node))
        }
        DataFact::SlotMoved { slot, from, to } => {
            say!("Its slot {slot} moves from {} to {}.", name(from), name(to))
        }
    }
}
