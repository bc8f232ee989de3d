//! Fills the [`State`] from the evidence about a real cluster. What no source shows stays unknown.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{NodeFlags, NodeId};
use redrill_sim::judge::cluster_state::{
    Files, Known, Link, Member, Missing, Process, Quorum, Role, Seen, Settings, State, Storage,
};

use super::disagreements::missing_slots;
use super::imported::{NO_FAILOVER, NamedNode};
use super::logged::Logged;
use super::lost_nodes::{
    is_disconnected, is_forgotten, is_known_to_run, is_unconfirmed, stays_unmarked,
};
use super::real_cluster::RealCluster;
use super::refusals::refusals;
use super::replicas::ReplicaData;
use super::settings::Fact;
use super::unowned_slots;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::merged::View;
use crate::import::read::node_line::SILENT;

/// A node tries to connect ten times per second.
const RECONNECT_MS: i64 = 1000;

pub(super) struct Evidence<'a> {
    pub(super) known: &'a RealCluster,
    pub(super) nodes: &'a [NamedNode],
    pub(super) common: &'a BTreeMap<&'static str, Fact<'a>>,
}

impl Evidence<'_> {
    pub(super) fn state(&self) -> State {
        let next_appendonly = self.known.next_start("appendonly").value();
        // Whether the files of a pod last is read into the keys of its drill.
        let are_kept = self.known.in_pods.is_none() && self.known.doubt_about_files().is_none();
        let files = are_kept.then_some(Files::Last).ok_or(Missing::Files);
        let members = self.nodes.iter().map(|named| {
            let running = |name| self.setting(named, name).map(str::to_owned);
            let answers = self.answers(named).ok_or(Missing::Info);
            Member {
                role: self.role(named),
                process: self.process(named),
                link: self.link(named),
                settings: Settings::read(running),
                storage: Storage::read(files, running, next_appendonly.map(str::to_owned)),
                refusals: answers
                    .and_then(|answers| refusals(answers, |name| self.setting(named, name))),
                seen: self.seen(named),
            }
        });
        let unowned = unowned_slots::slots(&self.known.nodes);
        State {
            members: members.collect(),
            has_unowned_slots: if self.known.is_partial() {
                Err(Missing::Nodes)
            } else {
                Ok(!unowned.is_empty())
            },
        }
    }

    fn answers(&self, named: &NamedNode) -> Option<&NodeAnswers> {
        self.known.answers.get(&named.node.id)
    }

    fn setting(&self, named: &NamedNode, name: &str) -> Option<&str> {
        if name == NO_FAILOVER
            && let Some(listed) = named.no_failover(self.known)
        {
            return Some(listed);
        }
        let own = self.known.observed_on(named.node.id, name);
        own.or(|| self.common.get(name).copied().unwrap_or(Fact::Unknown))
            .value()
    }

    fn index(&self, id: NodeId) -> Option<usize> {
        self.nodes.iter().position(|named| named.node.id == id)
    }

    fn role(&self, named: &NamedNode) -> Role {
        match named.node.replica_of.and_then(|master| self.index(master)) {
            Some(master) => Role::ReplicaOf(master),
            None if named.owns_slots() => Role::Owner,
            None => Role::Idle,
        }
    }

    fn process(&self, named: &NamedNode) -> Known<Process> {
        let hangs = self.answers(named).is_some_and(|answers| answers.hangs);
        let is_silent = hangs || named.has(NodeFlags::PFAIL) || is_disconnected(named, self.known);
        if named.is_lost {
            Ok(if hangs { Process::Hangs } else { Process::Down })
        } else if is_silent && !is_known_to_run(named, self.known) {
            Err(Missing::Process)
        } else {
            Ok(Process::Runs)
        }
    }

    fn link(&self, named: &NamedNode) -> Known<Link> {
        // At the end of the load, its link counts as up for a moment, even if the master has ended.
        if self
            .answers(named)
            .is_some_and(NodeAnswers::is_loading_sync)
        {
            return Err(Missing::Link);
        }
        let since_s = self.answers(named).and_then(|answers| {
            answers.number("master_link_down_since_seconds").or(answers
                .number("master_last_io_seconds_ago")
                .filter(|seconds| *seconds >= 0.0))
        });
        match named.data.ok_or(Missing::Link)? {
            ReplicaData::InSync => Ok(Link::Up),
            ReplicaData::None | ReplicaData::CannotLogIn => Ok(Link::Never),
            ReplicaData::Old if since_s.is_some_and(f64::is_sign_negative) => Ok(Link::Never),
            ReplicaData::Old => Ok(Link::Down {
                for_us: since_s
                    .map(|seconds| (seconds * 1e6) as u64)
                    .ok_or(Missing::Link),
            }),
            ReplicaData::Unknown => Err(Missing::Link),
        }
    }

    fn seen(&self, named: &NamedNode) -> Seen {
        let Self { known, nodes, .. } = *self;
        let id = named.node.id;
        let view = known.view_of(id);
        // A node that was reset knows no master but itself.
        let view = view.filter(|view| view.nodes.len() > 1 && !known.is_partial());
        let is_too_old =
            known.has_logged(id, Logged::DataTooOld) && named.data != Some(ReplicaData::InSync);
        let master = named.node.replica_of.and_then(|master| self.index(master));
        let waits_in_vain = master.is_some_and(|master| stays_unmarked(&nodes[master], known));
        let is_refused = named.is_lost
            && named.owns_slots()
            && (is_forgotten(named, nodes, known) || is_unconfirmed(named, nodes, known));
        Seen {
            quorum: view.and_then(|view| self.quorum_in(named, view)),
            has_coverage: view.map(|view| {
                let alive = view
                    .nodes
                    .iter()
                    .filter(|line| !line.flags.contains(NodeFlags::FAIL));
                unowned_slots::slots(alive).is_empty()
            }),
            is_accepted: self.is_accepted(named),
            good_replicas: self.answers(named).and_then(NodeAnswers::good_replicas),
            stands: (is_too_old || waits_in_vain || named.is_outside_its_shard()).then_some(false),
            is_replaceable: is_refused.then_some(false),
        }
    }

    /// One master that says no is enough. A replica can be out of date by itself, so it counts only if all lists agree.
    fn is_accepted(&self, master: &NamedNode) -> Option<bool> {
        let id = master.node.id;
        if !master.owns_slots() || !self.known.has_view_of(id) {
            return None;
        }
        let mut is_listed = None;
        for other in self.nodes.iter().filter(|other| other.node.id != id) {
            let Some(view) = self.known.view_of(other.node.id) else {
                continue;
            };
            let ignores_failures =
                || self.setting(other, "cluster-require-full-coverage") == Some("no");
            let accepts = view.line(id).is_some_and(|line| {
                missing_slots(&master.node, line).is_empty()
                    && (!line.flags.contains(NodeFlags::FAIL) || ignores_failures())
            });
            if !accepts && other.owns_slots() {
                return Some(false);
            }
            is_listed = is_listed.max(Some(accepts));
        }
        is_listed
    }

    /// A master answers a ping on any connection, but sends its vote only on its own.
    fn cannot_vote_for(&self, voter: &NamedNode, replica: &NamedNode) -> bool {
        let lacks_link = |view: &View| {
            view.line(replica.node.id).is_some_and(|line| {
                !line.link_up
                    && (1..view.last_pong_ms.saturating_sub(RECONNECT_MS))
                        .contains(&line.ping_sent_ms)
            })
        };
        replica.master.is_some() && self.known.view_of(voter.node.id).is_some_and(lacks_link)
    }

    /// A list can be some seconds behind what we know about a voter. `None` if that could decide.
    fn quorum_in(&self, named: &NamedNode, view: &View) -> Option<Quorum> {
        let lines = view
            .nodes
            .iter()
            .filter(|line| !line.flags.intersects(SILENT));
        let reached: BTreeSet<NodeId> = lines.map(|line| line.id).collect();
        let voters = self.nodes.iter().filter(|named| named.owns_slots());
        let is_reached = |voter: &NamedNode| {
            Ok(reached.contains(&voter.node.id)
                && !self.cannot_vote_for(voter, named)
                && self.process(voter)? == Process::Runs)
        };
        Quorum::if_certain(voters.map(is_reached)).ok()
    }
}
