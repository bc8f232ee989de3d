//! The nodes of an event log: their names, roles and slots when it begins.

use redrill_node::{NodeId, SLOT_COUNT, ServerVersion, SlotRange};
use redrill_sim::trace::{NodeInfo, NodeNumber};

use super::cluster::Cluster;
use super::following::Following;
use super::members::{Member, Members, Who};
use super::reader::Logs;

/// The nodes at the start of an event log.
#[derive(Debug, Default)]
pub(super) struct Topology {
    pub(super) infos: Vec<NodeInfo>,
    /// By number.
    pub(super) who: Vec<Who>,
    numbers: Vec<Option<NodeNumber>>,
    /// Whether the slots are known. Otherwise they are divided equally.
    pub(super) knows_slots: bool,
}

impl Topology {
    /// `cluster` is the state at `from_ms`. Nodes that appear after `to_ms` are left out.
    pub(super) fn new(
        logs: &Logs,
        members: &Members,
        following: &Following,
        cluster: &Cluster,
        (from_ms, to_ms): (i64, i64),
    ) -> Self {
        let run = |member: &Member, index: usize| {
            member
                .runs
                .get(index)
                .map(|run| &logs.runs[usize::from(*run)])
        };
        let exists = |who: &Who| run(members.get(*who), 0).is_none_or(|run| run.first_ms <= to_ms);
        // A node without a state file that starts later has not joined yet.
        let is_spare = |who: Who| {
            run(members.get(who), 0).is_some_and(|run| run.is_new && run.first_ms > from_ms)
        };
        let mut who: Vec<Who> = members.numbers().filter(exists).collect();
        who.sort_by_key(|who| {
            let name = &members.get(*who).name;
            (!cluster.is_master(*who), name.len(), name.clone())
        });
        let mut numbers = vec![None; members.all.len()];
        for (number, who) in (0..).zip(&who) {
            numbers[usize::from(*who)] = Some(number);
        }
        let info = |who: &Who| {
            let member = members.get(*who);
            let id = member
                .ids
                .first()
                .and_then(|id| logs.known.ids.get_index(usize::from(*id)).copied());
            let id = id.or(member.saved.as_ref().map(|saved| saved.id));
            let master =
                (!cluster.is_master(*who)).then(|| cluster.master_of(*who, following, from_ms));
            NodeInfo {
                engine: member.version().map(ServerVersion::engine),
                replica_of: master.map(|master| {
                    let number = master.and_then(|master| numbers[usize::from(master)]);
                    number.unwrap_or(NodeNumber::MAX)
                }),
                address: address(member),
                is_spare: is_spare(*who),
                ..NodeInfo::new(&member.name, id.unwrap_or(invented(*who)))
            }
        };
        let infos: Vec<NodeInfo> = who.iter().map(info).collect();
        let mut topology = Self {
            infos,
            who,
            numbers,
            knows_slots: false,
        };
        topology.attach_strays();
        topology.assign_slots(members);
        topology
    }

    pub(super) fn number(&self, who: Who) -> Option<NodeNumber> {
        self.numbers[usize::from(who)]
    }

    pub(super) fn id(&self, who: Who) -> Option<NodeId> {
        self.number(who)
            .map(|number| self.infos[usize::from(number)].id)
    }

    /// A replica whose master no line names belongs to the master with the fewest replicas.
    fn attach_strays(&mut self) {
        let masters: Vec<usize> = (0..self.infos.len())
            .filter(|it| self.infos[*it].replica_of.is_none())
            .collect();
        for index in 0..self.infos.len() {
            if self.infos[index].replica_of != Some(NodeNumber::MAX) {
                continue;
            }
            let replicas = |master: &usize| {
                let of = |info: &&NodeInfo| info.replica_of == Some(*master as NodeNumber);
                self.infos.iter().filter(of).count()
            };
            let fewest = masters.iter().copied().min_by_key(replicas);
            self.infos[index].replica_of = fewest.map(|master| master as NodeNumber);
        }
    }

    /// The slots of a shard stay there when its master changes.
    fn assign_slots(&mut self, members: &Members) {
        let saved = |who: Who| members.get(who).saved.as_ref();
        let shard = |who: Who| saved(who).map(|saved| saved.replica_of.unwrap_or(saved.id));
        let owners = || {
            members
                .numbers()
                .filter_map(saved)
                .filter(|saved| !saved.slots.is_empty())
        };
        for (info, who) in self.infos.iter_mut().zip(&self.who) {
            if info.replica_of.is_none() {
                let owner = owners().find(|owner| Some(owner.id) == shard(*who));
                info.slots = owner.map_or_else(Vec::new, |owner| owner.slots.ranges().to_vec());
                self.knows_slots |= owner.is_some();
            }
        }
        if self.knows_slots {
            return;
        }
        let is_owner = |info: &&mut NodeInfo| info.replica_of.is_none() && !info.is_spare;
        let count = self.infos.iter_mut().filter(is_owner).count();
        for (index, info) in self.infos.iter_mut().filter(is_owner).enumerate() {
            let first = |index: usize| index * SLOT_COUNT / count;
            info.slots = vec![SlotRange {
                first: first(index) as u16,
                last: first(index + 1) as u16 - 1,
            }];
        }
    }
}

fn address(member: &Member) -> String {
    match &member.saved {
        Some(saved) => {
            let host = saved.hostname.as_ref().map(ToString::to_string);
            let host = host.or_else(|| saved.address.ip.map(|ip| ip.to_string()));
            format!("{}:{}", host.unwrap_or_default(), saved.address.port)
        }
        None => member
            .port
            .map_or_else(String::new, |port| format!(":{port}")),
    }
}

/// An id for a node whose id no log contains.
fn invented(who: Who) -> NodeId {
    let mut id = [0; 20];
    id[18..].copy_from_slice(&who.to_be_bytes());
    NodeId(id)
}
