//! A cluster without some of its nodes, for the rules that say why it then stays down.

use std::collections::BTreeSet;

use redrill_sim::judge::cluster_state::State;

use super::harm::Level;
use redrill::layout::Place;

pub(crate) struct Absence<'a> {
    /// Without the absent nodes.
    pub(crate) state: State,
    pub(crate) absent: &'a BTreeSet<usize>,
    pub(crate) places: &'a [Place],
}

impl Absence<'_> {
    pub(crate) fn masters(&self) -> impl Iterator<Item = usize> {
        self.state
            .owners()
            .filter(|master| self.absent.contains(master))
    }

    pub(crate) fn shard(&self, master: usize) -> Vec<usize> {
        [master]
            .into_iter()
            .chain(self.state.replicas_of(master))
            .collect()
    }

    /// The replicas that are still there, of the absent masters for which none can take over.
    pub(crate) fn unfit_replicas(&self) -> impl Iterator<Item = usize> {
        let bereft = self
            .masters()
            .filter(|master| self.state.candidates(*master).is_empty());
        bereft
            .flat_map(|master| self.state.replicas_of(master))
            .filter(|replica| !self.absent.contains(replica))
    }

    /// The smallest kind of place that has failed, and has all these nodes.
    pub(crate) fn level(&self, nodes: &[usize]) -> Level {
        let mut hosts = self
            .places
            .iter()
            .filter(|place| place.kind == Level::Host.word() && place.nodes.is_subset(self.absent));
        if hosts.any(|host| nodes.iter().all(|node| host.nodes.contains(node))) {
            Level::Host
        } else {
            Level::Zone
        }
    }
}
