//! What is left when a cluster had time to recover from all faults: an outage that does not end, or damage that
//! shows only with the next fault.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_node::Fact;
pub use redrill_sim::dead_ends::Problem;
use redrill_sim::dead_ends::{cannot_start, dead_ends, had_peers, refused_replicas};
use redrill_sim::state::{ClusterState, NodeState};
use redrill_sim::trace::{Event, Header, NodeNumber, Record};
use serde::{Deserialize, Serialize};

use crate::diagnostics::{Sentence, sentence};
use crate::history::{Announcements, Elections, History, MasterLink};
use crate::results::advice::Advice;
use crate::text::counted;

/// The state in which a drill left the cluster.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Aftermath {
    /// Whether some slots are still not served, although all faults were undone.
    pub is_down: bool,
    /// Whether a master still refuses the password of a replica.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_refused_replica: bool,
    /// What an operator must repair, the worst first.
    pub problems: Vec<Problem>,
    /// What would have ended an outage that lasted until the drill undid all faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub at_end: Vec<Problem>,
    /// The commands that helped when the run was repeated with them. `None` if none did, or if none were tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repair: Option<Advice>,
}

/// The real states of the nodes, as the log has them.
#[derive(Debug, Default)]
pub(super) struct States<'t> {
    before_heal: Option<&'t ClusterState>,
    last: Option<&'t ClusterState>,
    /// The errors with which processes ended after all faults were undone.
    fatal: LiteMap<NodeNumber, &'t str>,
    /// When each node last started with an empty disk.
    erased_us: BTreeMap<NodeNumber, u64>,
}

impl<'t> States<'t> {
    pub(super) fn observe(&mut self, record: &'t Record) {
        if let Event::State(state) = &record.event {
            self.before_heal.get_or_insert(state);
            self.last = Some(state);
        } else if let Event::DiskErased { node } = record.event {
            self.erased_us.insert(node, record.at_us);
        } else if let Event::Node {
            node,
            fact: fact @ Fact::Fatal { error },
        } = &record.event
            && self.before_heal.is_some()
            && fact.crash().is_none()
        {
            self.fatal.insert(*node, error);
        }
    }

    pub(super) fn has_evicted(&self) -> bool {
        let states = self.before_heal.iter().chain(&self.last);
        states
            .flat_map(|it| it.running())
            .any(|it| it.1.has_evicted)
    }

    /// `None` for logs of real servers and of old versions, which lack the real state.
    pub(super) fn aftermath(&self, history: &History<'_>) -> Option<Aftermath> {
        let header = &history.trace.header;
        let (first, last) = (self.before_heal?, self.last?);
        let problems = |state| dead_ends(state, &header.nodes);
        let shards = Shards {
            state: last,
            header,
            log: &history.elections,
            announcements: &history.nodes.announcements,
        };
        let is_down = !history.unserved.as_ref()?.is_empty();
        let has_ended = |node: NodeNumber| last.nodes.get(usize::from(node)) == Some(&None);
        let ended = self.fatal.iter().filter(|(node, _)| has_ended(**node));
        let ended = ended.map(|(node, error)| cannot_start(shards.name(*node), error));
        let mut left: Vec<Problem> = ended.chain(problems(last)).collect();
        left.extend(shards.emptied_replicas(&self.erased_us));
        if !is_down {
            left.extend(shards.damage());
        }
        Some(Aftermath {
            is_down,
            has_refused_replica: refused_replicas(last).next().is_some(),
            problems: left,
            at_end: problems(first),
            repair: None,
        })
    }
}

struct Shards<'a> {
    state: &'a ClusterState,
    header: &'a Header,
    log: &'a Elections,
    announcements: &'a Announcements,
}

impl Shards<'_> {
    /// Replicas that are missing where the cluster had some.
    fn damage(&self) -> Vec<Problem> {
        let masters = self
            .state
            .running()
            .filter(|(_, node)| !node.slots.is_empty());
        let unprotected = masters.filter(|(_, node)| self.has_lost_its_copy(node));
        let (alone, others): (Vec<_>, Vec<_>) =
            unprotected.partition(|(_, node)| self.replicas_of(node).next().is_none());
        let names: Vec<_> = alone.iter().map(|(master, _)| self.name(*master)).collect();
        let mut found = match &names[..] {
            [] => Vec::new(),
            [name] => vec![Problem::new(sentence!(
                "{} has no replica, so nothing can take over if it fails",
                name
            ))],
            names => vec![Problem::new(sentence!(
                "{} have no replica, so nothing can take over if one of them fails",
                Sentence::list(names)
            ))],
        };
        found.extend(
            others
                .into_iter()
                .filter_map(|(master, node)| self.without_sync(master, node)),
        );
        found.extend(self.strangers());
        found.extend(self.moved_replicas());
        found
    }

    fn replicas_of(&self, master: &NodeState) -> impl Iterator<Item = (NodeNumber, &NodeState)> {
        let id = master.id;
        self.state
            .running()
            .filter(move |(_, node)| node.replica_of == Some(id))
    }

    /// A master whose data are nowhere else, although its slots had a replica at the start.
    fn has_lost_its_copy(&self, master: &NodeState) -> bool {
        let Some(first) = master.slots.first() else {
            return false;
        };
        let nodes = &self.header.nodes;
        let owner = nodes
            .iter()
            .position(|node| node.slots.iter().any(|range| range.contains(first.first)));
        let had_replica = owner.is_some_and(|owner| {
            nodes
                .iter()
                .any(|node| node.replica_of == Some(owner as NodeNumber))
        });
        had_replica && !self.replicas_of(master).any(|(_, replica)| replica.in_sync)
    }

    fn without_sync(&self, master: NodeNumber, node: &NodeState) -> Option<Problem> {
        let name = self.name(master);
        // A refused replica is a dead end, which has its own sentence.
        let (replica, _) = self.replicas_of(node).find(|(_, it)| !it.is_refused)?;
        let copies = self.log.unfinished_copies(replica);
        let replica_name = self.name(replica);
        let (why, remedy) = if self.log.refused_snapshot(replica) {
            let why = sentence!(
                "{} cannot read its snapshot, which has a newer format",
                replica_name
            );
            (
                why,
                format!(
                    "Upgrade {} (redrill has not tried that)",
                    replica_name.in_drill()
                ),
            )
        } else if copies > 1 {
            let why = sentence!(
                "{} began to copy its data {copies} times and never finished",
                replica_name
            );
            (why, String::new())
        } else if copies == 0 && node.has_wrong_address {
            (self.misdirected(replica, master), String::new())
        } else {
            let why = sentence!("{} has not copied its data yet", replica_name);
            (why, String::new())
        };
        Some(Problem {
            problem: sentence!(
                "{} has no replica in sync, so its writes have no second copy: {}",
                name,
                why
            ),
            remedy,
        })
    }

    /// Why a replica is not in sync with a master that announces a wrong address.
    fn misdirected(&self, replica: NodeNumber, master: NodeNumber) -> Sentence {
        let was_in_sync = self.announcements.has_ended_sync(replica, master);
        let settings = self.announcements.settings(master);
        let [replica, master] = [replica, master].map(|node| self.name(node));
        let mut why = if was_in_sync {
            sentence!(
                "{} was in sync until {} announced a wrong address",
                replica,
                master
            )
        } else {
            sentence!(
                "{} cannot reach the address that {} announces",
                replica,
                master
            )
        };
        if !settings.is_empty() {
            why += format!(" ({})", settings.join(", "));
        }
        why + ". Waiting does not help"
    }

    /// A replica connects to the address of its master, and does not check which node answers there.
    fn emptied_replicas(&self, erased_us: &BTreeMap<NodeNumber, u64>) -> Vec<Problem> {
        let of_master = |(&master, &at_us): (&NodeNumber, &u64)| {
            let old_id = self.header.nodes.get(usize::from(master))?.id;
            let emptied = self.state.running().filter(|(replica, node)| {
                node.replica_of == Some(old_id) && self.log.has_synced_since(*replica, at_us)
            });
            let names: Vec<Sentence> = emptied.map(|(replica, _)| self.name(replica)).collect();
            (!names.is_empty()).then(|| Problem {
                problem: sentence!(
                    "{} lost its files, and a full sync then deleted the keys on {}",
                    self.name(master),
                    Sentence::list(&names)
                ),
                remedy: "Restore them from a backup (redrill cannot try that)".to_owned(),
            })
        };
        erased_us.iter().filter_map(of_master).collect()
    }

    /// Nodes that were reset or lost their files.
    fn strangers(&self) -> Option<Problem> {
        let has_peers = had_peers(&self.header.nodes);
        let is_alone = |(number, node): &(NodeNumber, &NodeState)| {
            let info = self.header.nodes.get(usize::from(*number));
            node.knows == 1 && has_peers && info.is_some_and(|it| !it.is_spare)
        };
        let alone: Vec<Sentence> = (self.state.running().filter(is_alone))
            .map(|(number, _)| self.name(number))
            .collect();
        let verb = if alone.len() == 1 { "knows" } else { "know" };
        (!alone.is_empty()).then(|| {
            Problem::new(sentence!(
                "{} {verb} no other node",
                Sentence::join(&alone, ", ")
            ))
        })
    }

    /// Replica migration moves a replica to a master without one, and never back.
    fn moved_replicas(&self) -> Vec<Problem> {
        let mut found = Vec::new();
        for moved in &self.log.migrations {
            let (Some(from), Some(to)) = (moved.from, moved.to) else {
                continue;
            };
            let now = |node: NodeNumber| self.state.nodes.get(usize::from(node))?.as_ref();
            let (Some(replica), Some(donor), Some(master)) =
                (now(moved.replica), now(from), now(to))
            else {
                continue;
            };
            let (left, there) = (
                self.replicas_of(donor).count(),
                self.replicas_of(master).count(),
            );
            if replica.replica_of == Some(master.id) && left + 1 < there {
                let name = self.name(moved.replica);
                let (from, to) = (self.name(from), self.name(to));
                found.push(Problem::new(sentence!(
                        "{0} moved from {1} to {2}, for which it saw no working replica, and stays there: {1} has {3}, and {2} has {there}",
                    name,
                    from,
                    to,
                    counted(left as u64, "replica")
                )));
            }
        }
        found
    }

    fn name(&self, node: NodeNumber) -> Sentence {
        let info = self.header.nodes.get(usize::from(node));
        info.map_or_else(Sentence::default, |info| Sentence::node(&info.name))
    }
}

impl Elections {
    /// How often a replica began to copy its master's data since it last was in sync.
    fn unfinished_copies(&self, replica: NodeNumber) -> usize {
        let links = self.links.until(replica, u64::MAX).iter().rev();
        let since = links.take_while(|(_, link)| *link != MasterLink::Synced);
        since
            .filter(|(_, link)| *link == MasterLink::SyncStarted)
            .count()
    }

    fn has_synced_since(&self, replica: NodeNumber, since_us: u64) -> bool {
        let mut links = self.links.until(replica, u64::MAX).iter();
        links.any(|(at_us, link)| *link == MasterLink::Synced && *at_us > since_us)
    }

    fn refused_snapshot(&self, replica: NodeNumber) -> bool {
        let last = self.links.until(replica, u64::MAX).iter();
        last.rev()
            .take_while(|(_, link)| *link != MasterLink::Synced)
            .any(|it| it.1 == MasterLink::Refused)
    }
}
