//! What faults can ask of a supervisor, and tell it.

use std::collections::BTreeSet;

use super::{Life, Revision, Successor};
use crate::director::Stage;
use crate::log::supervised::Happening;
use crate::log::trace::NodeNumber;
use crate::scenario::Selector;
use crate::scenario::deployment::{Deployment, Kind};
use crate::sentence::{Sentence, sentence};

impl<'a> Stage<'_, 'a> {
    pub(crate) const fn deployment(&self) -> &'a Deployment {
        &self.director.scenario.deployment
    }

    /// The StatefulSet of a node, by its index.
    pub(crate) fn set_of(&self, node: NodeNumber) -> Option<usize> {
        let pod = self.director.supervision.pods.get(&node)?;
        let is_there = pod.life != Life::Ended;
        (is_there && self.director.supervisor(pod).kind == Kind::StatefulSet)
            .then_some(pod.supervisor)
    }

    /// The selected nodes that are pods.
    pub(crate) fn select_pods(
        &self,
        selector: &Selector,
    ) -> Result<BTreeSet<NodeNumber>, Sentence> {
        let mut nodes = self.select_nodes(selector)?.nodes;
        nodes.retain(|it| self.set_of(*it).is_some());
        match nodes.is_empty() {
            true => Err(sentence!("no pod matches {}", self.describe(selector))),
            false => Ok(nodes),
        }
    }

    /// Pods that are created from now on have this revision, or the present one again.
    pub(crate) fn revise(&mut self, set: usize, name: Option<&str>) {
        let named = name.and_then(|it| self.deployment().supervisors[set].revisions.get(it));
        let Revision { number, template } = &mut self.director.supervision.revisions[set];
        (*number, *template) = (*number + 1, named.unwrap_or(template));
    }

    pub(crate) fn is_up_to_date(&self, node: NodeNumber) -> bool {
        let supervision = &self.director.supervision;
        let pod = &supervision.pods[&node];
        pod.revision.number == supervision.revisions[pod.supervisor].number
    }

    pub(crate) fn is_ready(&self, node: NodeNumber) -> bool {
        self.director.supervision.is_ready(node) == Some(true)
    }

    /// Whether its pod has not started yet.
    pub(crate) fn is_pending(&self, node: NodeNumber) -> bool {
        self.director.supervision.pods[&node].is_new
    }

    /// Whether it has been ready for `min-ready`.
    pub(crate) fn is_available(&self, node: NodeNumber) -> bool {
        let pod = &self.director.supervision.pods[&node];
        let long_enough = |since_us| {
            since_us == 0 || self.now_us >= since_us + pod.revision.template.min_ready_us
        };
        pod.ready_since_us.is_some_and(long_enough)
    }

    /// Whether its pod has been deleted, and is still there.
    pub(crate) fn is_terminating(&self, node: NodeNumber) -> bool {
        let life = self.director.supervision.pods[&node].life;
        matches!(life, Life::Stopping(stop) if stop.successor != Successor::Process)
    }

    /// `why` follows the name of the node in a sentence.
    pub(crate) fn delete_pod(&mut self, node: NodeNumber, successor: Successor, why: &str) {
        let (now_us, source) = (self.now_us, self.source);
        self.director.with_pod(node, |director, pod| {
            director.note(now_us, node, Happening::Deleted, why.to_owned());
            if let Life::Pending(left) = pod.life {
                director.roles.set_host(node, left);
            }
            let grace_us = pod.revision.template.grace_us;
            director.begin_stop(now_us, pod, successor, grace_us, Some(source));
        });
    }

    /// `kubectl delete --force`: the pod gets no hook and no grace period, and ends even if its host is lost.
    pub(crate) fn force_deletion(&mut self, node: NodeNumber) {
        if let Some(pod) = self.director.supervision.pods.get_mut(&node)
            && let Life::Stopping(stop) = &mut pod.life
        {
            stop.force(self.now_us);
            pod.unpowered_by.clear();
        }
    }

    pub(crate) fn note_refusal(&self, node: NodeNumber, words: String) {
        self.director
            .note(self.now_us, node, Happening::Refused, words);
    }

    pub(crate) fn set_cordon(&mut self, host: usize, is_cordoned: bool) {
        let cordoned = &mut self.director.supervision.cordoned;
        cordoned.remove(&(host, self.source));
        cordoned.extend(is_cordoned.then_some((host, self.source)));
    }

    /// A crash without a length lasts only until the supervisor has seen it. Returns whether the node has one.
    pub(crate) fn leave_to_supervisor(&mut self, node: NodeNumber) -> bool {
        let is_supervised = self.director.supervision.pods.contains_key(&node);
        if is_supervised {
            self.director.release_stop(node, self.source);
        }
        is_supervised
    }

    /// These nodes are without power. So are the hosts that have no other one, and the empty hosts of these zones.
    pub(crate) fn cut_power(&mut self, nodes: &BTreeSet<NodeNumber>, target: &Selector) {
        for (index, host) in self.deployment().hosts.iter().enumerate() {
            let there = self.roles().on_host(index);
            let is_named = matches!(target, Selector::Zones(zones) if zones.contains(&host.zone));
            if is_named || !there.is_empty() && there.iter().all(|it| nodes.contains(it)) {
                self.director.supervision.lost.insert((index, self.source));
            }
        }
        let pods = self.director.supervision.pods.iter_mut();
        for (_, pod) in pods.filter(|it| nodes.contains(it.0)) {
            pod.unpowered_by.insert(self.source);
            pod.unpowered_since_us.get_or_insert(self.now_us);
        }
    }

    pub(crate) fn restore_power(&mut self) {
        let supervision = &mut self.director.supervision;
        supervision.lost.retain(|it| it.1 != self.source);
        for pod in supervision.pods.values_mut() {
            pod.unpowered_by.remove(&self.source);
        }
    }
}
