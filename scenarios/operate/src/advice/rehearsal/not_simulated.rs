//! Names, for each failure, the parts of a deployment that can change its result and that the simulation lacks.

use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_sim::judge::cluster_state::{Ending, Files};
use redrill_sim::scenario::deployment::{Deployment, NotSimulated, Restart, Supervisor};

use redrill::advice::failures::{Fault, Subject};

/// What a failure does to the pods that it hits. Each step includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Network,
    /// A process starts again.
    Restart,
    /// A kubelet stops it first.
    Stop,
    NewPod,
}

pub(super) fn notes(deployment: &Deployment, subject: &Subject) -> Vec<Sentence> {
    let sets = deployment
        .supervisors
        .iter()
        .filter(|set| is_hit(set, subject));
    let matters = |part: &NotSimulated| {
        sets.clone()
            .any(|set| set.not_simulated.contains(part) && affects(*part, set, subject))
    };
    let parts = NotSimulated::ALL.into_iter().filter(matters);
    parts
        .map(|part| sentence!("Not simulated: {}.", words(part)))
        .collect()
}

fn is_hit(set: &Supervisor, subject: &Subject) -> bool {
    if let Subject::Place(place) = subject {
        return place.nodes.iter().any(|node| set.nodes.contains(node));
    }
    subject.node().is_none_or(|node| set.nodes.contains(&node))
}

fn reach(set: &Supervisor, subject: &Subject) -> Reach {
    match subject {
        Subject::Node { fault, .. } => match fault {
            Fault::Stall | Fault::Resync if set.template.liveness.is_some() => Reach::Stop,
            Fault::Stall | Fault::Resync | Fault::Partition => Reach::Network,
            Fault::Kill | Fault::KillReplica | Fault::RestartInPlace => Reach::Restart,
            Fault::DeletePod => Reach::NewPod,
        },
        Subject::Place(_) | Subject::PlainRestart | Subject::RollingRestart => Reach::Restart,
        Subject::RollingUpdate | Subject::UpdateInTurn | Subject::Drain | Subject::AllPods => {
            Reach::NewPod
        }
    }
}

/// A kubelet restarts a killed process within a second. If it has its id, no other program has anything to do.
fn is_over_at_once(set: &Supervisor, subject: &Subject) -> bool {
    let is_kill = matches!(
        subject,
        Subject::Node {
            fault: Fault::Kill | Fault::KillReplica,
            ..
        }
    );
    is_kill && set.template.restart != Restart::Never && restarts_with_files(set)
}

fn restarts_with_files(set: &Supervisor) -> bool {
    Files::on(set.template.volume).survive(Ending::Process)
}

fn affects(part: NotSimulated, set: &Supervisor, subject: &Subject) -> bool {
    let reach = reach(set, subject);
    match part {
        NotSimulated::Operator | NotSimulated::Sidecar => !is_over_at_once(set, subject),
        NotSimulated::StartScript => reach >= Reach::Restart,
        NotSimulated::DataKept | NotSimulated::IdKept => {
            reach == Reach::NewPod || reach >= Reach::Restart && !restarts_with_files(set)
        }
        NotSimulated::HookScript => reach >= Reach::Stop,
        NotSimulated::SidecarProxy | NotSimulated::HostPath => reach == Reach::NewPod,
        NotSimulated::ParallelUpdate => {
            matches!(subject, Subject::RollingUpdate | Subject::UpdateInTurn)
        }
        NotSimulated::PlacementRule | NotSimulated::UnreadyEviction => *subject == Subject::Drain,
    }
}

const fn words(part: NotSimulated) -> &'static str {
    match part {
        NotSimulated::Operator => "the operator, which may fail over or repair by itself",
        NotSimulated::StartScript => {
            "the start script, which may repair the cluster or change its files"
        }
        NotSimulated::Sidecar => "a sidecar, which may send commands to the server",
        NotSimulated::SidecarProxy => {
            "the sidecar proxy. It may end before the server, and hides the addresses of replicas from a hook"
        }
        NotSimulated::HookScript => "what else the preStop hook does, such as a SAVE",
        NotSimulated::DataKept => {
            "the data files outlive nodes.conf, so lost keys may still be on the volume"
        }
        NotSimulated::IdKept => {
            "nodes.conf outlives the data. A master can return empty with its id, and its replicas then lose all keys too"
        }
        NotSimulated::HostPath => {
            "with hostPath, a new pod can get another host, where it has neither its data nor its id"
        }
        NotSimulated::ParallelUpdate => {
            "maxUnavailable, with which an update can stop a master and its replica together"
        }
        NotSimulated::PlacementRule => {
            "a rule about other pods or labels, which may leave a pod without a host"
        }
        NotSimulated::UnreadyEviction => {
            "AlwaysAllow, with which a budget never holds a pod that is not ready"
        }
    }
}
