//! Whether a replica has the data of its master. A list of nodes does not show it.

use redrill_node::SavedNode;
use redrill_sim::judge::cluster_state::State;

use super::logged::Logged;
use super::real_cluster::RealCluster;
use super::settings::Fact;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::node_line::SILENT;

/// A replica confirms its offset every second. This is the default of `min-replicas-max-lag`.
const SILENT_S: u64 = 10;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ReplicaData {
    InSync,
    /// Its link is down, and it may have old data.
    Old,
    /// It has no key, and has not synced since its start.
    None,
    /// Its master wants a password, and it has no `masterauth`.
    CannotLogIn,
    Unknown,
}

impl RealCluster {
    pub(crate) fn data_of(&self, replica: &SavedNode) -> ReplicaData {
        let answers = self.answers.get(&replica.id);
        let of_master = replica
            .replica_of
            .and_then(|master| self.answers.get(&master));
        let link_is_up = answers.and_then(|answers| answers.link_is_up());
        let link_is_up = link_is_up.or_else(|| of_master?.has_online(&replica.address));
        let link_is_up =
            link_is_up.or_else(|| self.has_only_siblings(of_master?, replica).then_some(false));
        let is_refused = self.has_logged(replica.id, Logged::PasswordRefused);
        let link_is_up = link_is_up.or(is_refused.then_some(false));
        let running = |name| self.observed_on(replica.id, name).or(|| self.running(name));
        let has_keys = answers.is_some_and(|answers| answers.lists_keys());
        // If some replica is in sync, a file or the reply of another node does not show what replicas have.
        let is_disproved = self.observed_on(replica.id, "masterauth") == Fact::Unknown
            && self.has_replica_in_sync();
        match link_is_up {
            Some(true) if of_master.is_some_and(|master| self.has_gone_silent(master, replica)) => {
                ReplicaData::Old
            }
            Some(true) => ReplicaData::InSync,
            _ if lacks_masterauth(running) && !has_keys && !is_disproved => {
                ReplicaData::CannotLogIn
            }
            Some(false) if answers.is_some_and(|answers| answers.has_never_synced()) => {
                ReplicaData::None
            }
            Some(false) => ReplicaData::Old,
            None => ReplicaData::Unknown,
        }
    }

    /// Whether other nodes of the list account for all replicas that are connected to this master.
    fn has_only_siblings(&self, master: &NodeAnswers, replica: &SavedNode) -> bool {
        let siblings = self
            .nodes
            .iter()
            .filter(|node| node.replica_of == replica.replica_of);
        let online = siblings.filter(|node| master.has_online(&node.address) == Some(true));
        master.is_master() && master.number("connected_slaves") == Some(online.count() as f64)
    }

    /// A link counts as up until `repl-timeout`, also if nothing passes. A short lag needs a second sign.
    fn has_gone_silent(&self, master: &NodeAnswers, replica: &SavedNode) -> bool {
        let is_suspected = || {
            let view = replica.replica_of.and_then(|id| self.view_of(id));
            let line = view.and_then(|view| view.line(replica.id));
            line.is_some_and(|line| line.flags.intersects(SILENT))
        };
        let lag_s = master.line_of(&replica.address).and_then(|line| line.lag_s);
        lag_s.is_some_and(|lag_s| {
            lag_s > SILENT_S || lag_s > 1 && (master.good_replicas() == Some(0) || is_suspected())
        })
    }

    pub(super) fn has_replica_in_sync(&self) -> bool {
        let mut answers = self.all_answers();
        answers.any(|answers| {
            answers.link_is_up() == Some(true) || answers.replicas().next().is_some()
        })
    }
}

fn lacks_masterauth<'a>(setting: impl Fn(&'static str) -> Fact<'a>) -> bool {
    setting("requirepass")
        .value()
        .is_some_and(|password| !password.is_empty())
        && setting("masterauth").value() == Some("")
}

/// A replica that all nodes have forgotten still follows its master. Its only sign is that other shards have more replicas.
pub(crate) fn lacks_replicas(state: &State, master: usize) -> bool {
    let replicas = |master: usize| state.replicas_of(master).count();
    let richer = state
        .owners()
        .filter(|other| replicas(*other) > replicas(master))
        .count();
    richer > 0 && richer >= state.owners().count() / 2
}
