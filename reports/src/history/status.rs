//! Whether a node would execute a write now, and if not, why.

use redrill_node::StateReason;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::trace::{ClientNumber, Evidence, FaultKind, NodeNumber, PauseKind};
use serde::{Deserialize, Serialize};

use super::nodes::replicas;
use super::{Absence, Fault, Nodes, Span};

/// Why no write is executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Cause {
    Dead,
    Stalled(PauseKind),
    /// Neither a client nor a quorum of the masters reaches the client port.
    Unreachable,
    /// The master has noticed that it is cut off from the other masters.
    CutOff,
    /// Too few of the other masters answer.
    NoQuorum,
    /// `cluster-require-full-coverage`
    NoCoverage,
    /// Its cluster state is not ok again yet, as after a start or a partition.
    Rejoining,
    OutOfMemory,
    DiskFailed,
    TooFewReplicas,
    WritesPaused,
    /// No node claims the slots.
    NoOwner,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Status {
    /// `None`: the node executes writes to its slots.
    pub(super) cause: Option<Cause>,
    pub(super) fault: Option<Fault>,
}

impl Nodes {
    pub(crate) fn is_dead(&self, node: NodeNumber, at_us: u64) -> bool {
        self.all[usize::from(node)].status.at(at_us).cause == Some(Cause::Dead)
    }

    /// The last time with this cause that has ended within a span.
    pub(crate) fn last_ended(&self, node: NodeNumber, cause: Cause, span: Span) -> Option<Span> {
        let all = self.get(node)?.status.touching(span);
        let meant =
            all.filter(|(own, status)| status.cause == Some(cause) && own.to_us <= span.to_us);
        meant.map(|(own, _)| own).last()
    }

    /// The longest time with this cause that touches a span. It goes on if the node is replaced meanwhile.
    pub(crate) fn whole(&self, node: NodeNumber, cause: Cause, span: Span) -> Option<Span> {
        let all = self.get(node)?.status.touching(span);
        let meant = all.filter(|(own, status)| status.cause == Some(cause) && own.overlaps(span));
        meant.map(|(own, _)| own).max_by_key(|own| own.length_us())
    }

    pub(super) fn update_status(&mut self, model: &ClusterModel<'_>, node: NodeNumber) {
        let before = self.all[usize::from(node)].status.at(model.now_us());
        let cause = self.cause(model, node, before.cause);
        // The reply to a `CONFIG SET` comes after its effect.
        let may_be_set = matches!(cause, Some(Cause::OutOfMemory | Cause::TooFewReplicas));
        if cause != before.cause || may_be_set && before.fault.is_none() {
            let fault = cause.and_then(|cause| self.fault_behind(model, node, cause));
            let status = &mut self.all[usize::from(node)].status;
            status.set(model.now_us(), Status { cause, fault });
        }
    }

    fn cause(
        &self,
        model: &ClusterModel<'_>,
        node: NodeNumber,
        before: Option<Cause>,
    ) -> Option<Cause> {
        let now = model.node(node)?;
        let lacks_coverage = matches!(
            now.state_why,
            Some(StateReason::SlotOwnerFailed | StateReason::SlotUnowned)
        );
        // That reason holds until the node notices that more masters are gone.
        let is_silent = |voter| {
            let peer = now.view.peer(voter);
            !model.connectivity.are_connected(node, voter)
                && (!lacks_coverage || peer.suspected || peer.failed)
        };
        Some(if !model.connectivity.is_running(node) {
            now.pause.map_or(Cause::Dead, Cause::Stalled)
        } else if !now.view.votes(node) {
            Cause::NoOwner
        } else if self.is_unreachable(model, node) {
            Cause::Unreachable
        } else if !now.state_ok && model.is_cut_off(node) {
            Cause::CutOff
        } else if now.refusals.out_of_memory {
            Cause::OutOfMemory
        } else if now.refusals.disk_failed {
            Cause::DiskFailed
        } else if now.refusals.too_few_replicas {
            Cause::TooFewReplicas
        } else if now.state_ok {
            return now.refusals.paused.then_some(Cause::WritesPaused);
        } else if lacks_quorum(model, node, is_silent) {
            Cause::NoQuorum
        } else if lacks_coverage {
            Cause::NoCoverage
        } else {
            // A node gives its reason only when its state changes.
            match now.state_why {
                Some(StateReason::Minority)
                    if before == Some(Cause::NoQuorum)
                        || before.is_none()
                            && self.recent_absence(node, model.now_us()).is_none() =>
                {
                    Cause::NoQuorum
                }
                Some(_) | None => Cause::Rejoining,
            }
        })
    }

    /// A master can notice that it was in a minority up to a node-timeout after that has ended.
    fn recent_absence(&self, node: NodeNumber, now_us: u64) -> Option<&Absence> {
        let since_us = now_us.saturating_sub(self.timeout_us(now_us));
        self.absences_during(node, Span::since(since_us)).last()
    }

    fn fault_behind(
        &self,
        model: &ClusterModel<'_>,
        node: NodeNumber,
        cause: Cause,
    ) -> Option<Fault> {
        let now_us = model.now_us();
        let command = || self.faults.command(node, now_us);
        let setting = |directive: &str| self.get(node)?.set_by.get(directive).copied();
        let of_replica = |replica| {
            let absence = self
                .absences(replica)
                .last()
                .filter(|last| !last.span.has_ended());
            let fault = absence.and_then(|absence| absence.fault);
            // A partition may cut only the bus.
            let is_linked =
                self.reaches(model, replica, node) && self.reaches(model, node, replica);
            let cut = if is_linked {
                None
            } else {
                self.faults.separating(model, replica, node)
            };
            let slows = |kind| matches!(kind, FaultKind::Degrade | FaultKind::Resync);
            fault.or(cut).or_else(|| self.faults.on(replica, slows))
        };
        match cause {
            Cause::Dead | Cause::Stalled(_) | Cause::Unreachable | Cause::CutOff => {
                self.faults.silencing(model, node)
            }
            Cause::DiskFailed => self.faults.on(node, |kind| kind == FaultKind::FullDisk),
            Cause::TooFewReplicas => replicas(model, node)
                .find_map(of_replica)
                .or_else(|| setting("min-replicas-to-write")),
            Cause::OutOfMemory => setting("maxmemory"),
            Cause::WritesPaused => {
                let shutdown = self
                    .faults
                    .on(node, |kind| matches!(kind, FaultKind::Crash(_)));
                shutdown.or_else(command)
            }
            Cause::Rejoining => self.recent_absence(node, now_us)?.fault,
            Cause::NoQuorum | Cause::NoCoverage | Cause::NoOwner => None,
        }
    }

    /// Whether one node reaches the client port of another. Old logs show only the cluster bus.
    pub(super) fn reaches(
        &self,
        model: &ClusterModel<'_>,
        from: NodeNumber,
        to: NodeNumber,
    ) -> bool {
        if model.header().has(Evidence::Contact) {
            !self.unreachable.contains(&(from, to))
        } else {
            !is_cut(model, from, to)
        }
    }

    pub(super) fn clients_cut_from(
        &self,
        model: &ClusterModel<'_>,
        node: NodeNumber,
    ) -> Vec<ClientNumber> {
        if !model.header().has(Evidence::Contact) {
            return model.connectivity.clients_cut_from(node);
        }
        let clients = 0..model.header().clients.len() as ClientNumber;
        let is_cut = |client: &u16| !self.reaches(model, self.all.len() as u16 + client, node);
        clients.filter(is_cut).collect()
    }

    fn is_unreachable(&self, model: &ClusterModel<'_>, node: NodeNumber) -> bool {
        (model.connectivity.has_cuts() || !self.unreachable.is_empty())
            && lacks_quorum(model, node, |voter| !self.reaches(model, voter, node))
            && self.clients_cut_from(model, node).len() == model.header().clients.len()
    }
}

/// Whether two nodes run, but cannot exchange messages.
fn is_cut(model: &ClusterModel<'_>, one: NodeNumber, other: NodeNumber) -> bool {
    let links = &model.connectivity;
    links.is_running(one) && links.is_running(other) && !links.are_connected(one, other)
}

/// Whether the masters that a node knows are no quorum without the lost ones.
fn lacks_quorum(
    model: &ClusterModel<'_>,
    node: NodeNumber,
    is_lost: impl Fn(NodeNumber) -> bool,
) -> bool {
    let voters = model
        .node(node)
        .map_or_else(Vec::new, |now| now.view.voting_masters());
    !voters.is_empty() && !Quorum::among(voters, |voter| !is_lost(voter)).is_met()
}
