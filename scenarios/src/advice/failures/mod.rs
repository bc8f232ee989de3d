//! Which failures a cluster is rehearsed with.
//!
//! Sixty nodes have hundreds of failures, and most differ only in their names. Those that hit nodes with the same roles
//! and settings are alike, and only the first of them runs. That is a fact of the layout, and predicts nothing.

pub mod bench;
pub mod drills;
pub mod prices;

use std::collections::BTreeSet;

use redrill_node::SlotRange;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::rehearsal::{CAREFUL_RESTART, PLAIN_RESTART};
use redrill_sim::scenario::deployment::{Address, Owner};

use crate::layout::{Layout, Place};

/// Up to this number, each host or zone with several nodes runs by itself.
const MOST_PLACES: usize = 6;

/// What happens to one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    Kill,
    KillReplica,
    Stall,
    Partition,
    RestartInPlace,
    DeletePod,
    /// A replica copies all data again. Only a probe can make that a failure.
    Resync,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Subject {
    /// `slots` are those of its shard.
    Node {
        fault: Fault,
        node: usize,
        slots: Vec<SlotRange>,
    },
    Place(Place),
    /// One node after another, whatever its role is.
    PlainRestart,
    /// The same with a failover before each master.
    RollingRestart,
    RollingUpdate,
    /// The same for one StatefulSet after another.
    UpdateInTurn,
    /// All hosts, one after another.
    Drain,
    /// All pods are deleted at once. It is no usual failure: see [`of_all_pods`].
    AllPods,
}

/// A subject with its name, such as `zone a fails`.
pub(super) type Named = (Sentence, Subject);

/// Failures that are alike. Only the first of `all` runs; the others share its result.
#[derive(Clone, Debug)]
pub struct Failure {
    pub all: Vec<Named>,
}

impl Failure {
    pub fn stands_for(&self, subject: &Subject) -> bool {
        self.all.iter().any(|(_, own)| subject.is(own))
    }

    pub fn name(&self) -> &Sentence {
        &self.all[0].0
    }

    pub fn subject(&self) -> &Subject {
        &self.all[0].1
    }
}

impl Subject {
    pub const fn node(&self) -> Option<usize> {
        let Self::Node { node, .. } = self else {
            return None;
        };
        Some(*node)
    }

    /// Whether it replaces or restarts all nodes.
    pub const fn is_of_all(&self) -> bool {
        matches!(
            self,
            Self::PlainRestart
                | Self::RollingRestart
                | Self::RollingUpdate
                | Self::UpdateInTurn
                | Self::Drain
                | Self::AllPods
        )
    }

    /// Whether somebody asks Kubernetes for it, so that it need not stop writes at all.
    pub const fn is_planned(&self) -> bool {
        matches!(
            self,
            Self::RollingUpdate
                | Self::UpdateInTurn
                | Self::Drain
                | Self::Node {
                    fault: Fault::DeletePod,
                    ..
                }
        )
    }

    /// Whether a failure of another layout is the same one. Shards are compared by their slots.
    pub fn is(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::Node { fault, slots, .. },
                Self::Node {
                    fault: theirs,
                    slots: their_slots,
                    ..
                },
            ) => {
                let middle = slots
                    .iter()
                    .max_by_key(|it| it.count())
                    .map(|it| it.first.midpoint(it.last));
                fault == theirs
                    && middle.is_some_and(|slot| their_slots.iter().any(|it| it.contains(slot)))
            }
            (Self::Place(ours), Self::Place(theirs)) => {
                (ours.kind, &ours.name) == (theirs.kind, &theirs.name)
            }
            _ => self == other,
        }
    }
}

/// What the nodes of a shard are, as far as a failure can tell.
pub(super) fn kind_of_shard(layout: &Layout, master: usize) -> String {
    const SETTINGS: [&str; 8] = [
        "appendonly",
        "appendfsync",
        "save",
        "cluster-node-timeout",
        "cluster-replica-no-failover",
        "cluster-replica-validity-factor",
        "min-replicas-to-write",
        "min-replicas-max-lag",
    ];
    let of_node = |node: usize| {
        let (config, trouble) = (layout.scenario.config_of(node), &layout.troubles[node]);
        let differences = layout.next_start.differences.iter();
        format!(
            "{:?}",
            (
                layout.scenario.engine_of(node),
                trouble.condition,
                trouble.is_cut_off,
                !trouble.importing.is_empty(),
                exports(layout, node),
                layout
                    .scenario
                    .deployment
                    .supervisor_of(node)
                    .map(|it| &it.template),
                SETTINGS.map(|it| config.get(it)),
                Vec::from_iter(differences.map(|difference| difference.nodes.contains(&node)))
            )
        )
    };
    let mut replicas = Vec::from_iter(
        layout
            .all(|it| layout.nodes()[it].replica_of == Some(master))
            .into_iter()
            .map(of_node),
    );
    replicas.sort();
    of_node(master) + &replicas.concat()
}

/// For each shard that a place has nodes of: its kind, whether its master is there, and how many replicas that are in
/// sync. `kinds` has the masters.
fn kind_of_place(layout: &Layout, place: &Place, kinds: &[(usize, String)]) -> String {
    let touched = kinds.iter().filter_map(|(master, kind)| {
        let replicas = layout
            .replicas_of(*master)
            .into_iter()
            .filter(|it| place.nodes.contains(it));
        let (standing, others): (Vec<_>, Vec<_>) = replicas.partition(|it| layout.may_stand(*it));
        let lost = (place.nodes.contains(master), standing.len(), others.len());
        (lost != (false, 0, 0)).then_some((lost, kind))
    });
    let mut touched = Vec::from_iter(touched);
    touched.sort();
    // A shard that keeps its master hardly matters, so we do not count those.
    touched.dedup_by(|next, first| next == first && !first.0.0);
    format!("{} {touched:?}", place.kind)
}

pub fn usual(layout: &Layout) -> Vec<Failure> {
    let kinds = Vec::from_iter(
        layout
            .masters()
            .into_iter()
            .map(|it| (it, kind_of_shard(layout, it))),
    );
    let mut failures: indexmap::IndexMap<String, Failure> = indexmap::IndexMap::new();
    let mut add = |(likeness, named): (String, Named)| {
        failures
            .entry(likeness)
            .or_insert(Failure { all: Vec::new() })
            .all
            .push(named)
    };
    let of_nodes = |fault| {
        kinds.iter().filter_map(move |(master, kind)| {
            Some((
                format!("{fault:?} {kind}"),
                of_shard(layout, *master, fault)?,
            ))
        })
    };
    [Fault::Kill, Fault::KillReplica]
        .into_iter()
        .flat_map(of_nodes)
        .for_each(&mut add);
    let mut places = layout.places();
    places.retain(|place| place.nodes.iter().any(|it| layout.runs(*it)));
    for place in &places {
        let only_replica = place
            .nodes
            .first()
            .filter(|_| place.nodes.len() == 1)
            .and_then(|it| {
                layout.nodes()[*it]
                    .replica_of
                    .filter(|_| layout.is_well(*it))
            });
        let is_one_of_few = place.nodes.len() > 1
            && places.iter().filter(|it| it.kind == place.kind).count() <= MOST_PLACES;
        let name = sentence!("{} {} fails", place.kind, place.name);
        // Only a master that counts its replicas can tell one without power from one that was killed.
        let likeness = match kinds
            .iter()
            .find(|it| Some(it.0) == only_replica && layout.runs(it.0))
        {
            Some((master, kind))
                if layout.needed_replicas(*master) == 0
                    && layout.scenario.deployment.supervisors.is_empty() =>
            {
                format!("{:?} {kind}", Fault::KillReplica)
            }
            _ if is_one_of_few => name.in_drill(),
            _ => kind_of_place(layout, place, &kinds),
        };
        add((likeness, (name, Subject::Place(place.clone()))));
    }
    [
        Fault::Stall,
        Fault::Partition,
        Fault::RestartInPlace,
        Fault::Resync,
        Fault::DeletePod,
    ]
    .into_iter()
    .flat_map(of_nodes)
    .for_each(&mut add);
    for named in of_all(layout) {
        add((named.0.in_drill(), named));
    }
    failures.into_values().collect()
}

/// The failures that restart all nodes. For pods, updates and drains replace the rolling restart.
fn of_all(layout: &Layout) -> Vec<Named> {
    let deployment = &layout.scenario.deployment;
    let has_pods = deployment.has_pods();
    let can_fail_over = layout
        .masters()
        .into_iter()
        .any(|master| !layout.replicas_of(master).is_empty());
    let rolling = deployment
        .stateful_sets()
        .filter(|it| !it.is_on_delete)
        .count();
    // An operator updates its sets one after another.
    let has_operator = deployment
        .stateful_sets()
        .all(|set| matches!(set.owner, Some(Owner::Operator(_))));
    let all = [
        (!has_pods, PLAIN_RESTART, Subject::PlainRestart),
        (
            !has_pods && can_fail_over,
            CAREFUL_RESTART,
            Subject::RollingRestart,
        ),
        (
            rolling == 1 || rolling > 1 && !has_operator,
            "a rolling update runs",
            Subject::RollingUpdate,
        ),
        (
            rolling > 1,
            "the sets are updated in turn",
            Subject::UpdateInTurn,
        ),
        (
            has_pods && !deployment.host_of.is_empty(),
            "all hosts are drained in turn",
            Subject::Drain,
        ),
    ];
    let possible = all.into_iter().filter(|it| it.0);
    possible
        .map(|(_, name, subject)| (name.into(), subject))
        .collect()
}

/// `None` unless each node is a pod whose successor gets another address. No node can find another one then, and no plan
/// can prevent that. As a row, it would make nearly every cluster in Kubernetes miss any limit on outages.
pub fn of_all_pods(layout: &Layout) -> Option<Failure> {
    let gets_new_address = |node| {
        let set = layout.scenario.deployment.stateful_set_of(node);
        set.is_some_and(|set| set.template.address == Address::New)
    };
    let name = "all pods restart at once with new addresses";
    layout
        .running()
        .into_iter()
        .all(gets_new_address)
        .then(|| Failure {
            all: vec![(name.into(), Subject::AllPods)],
        })
}

/// `None` if the shard has no such node that runs.
fn of_shard(layout: &Layout, master: usize, fault: Fault) -> Option<Named> {
    let node = match fault {
        Fault::KillReplica | Fault::Resync => *layout.replicas_of(master).first()?,
        Fault::Kill
        | Fault::Stall
        | Fault::Partition
        | Fault::RestartInPlace
        | Fault::DeletePod => master,
    };
    let template = layout
        .scenario
        .deployment
        .supervisor_of(node)
        .map(|it| &it.template);
    let applies = match fault {
        // A supervisor makes every crash one with a restart.
        Fault::RestartInPlace => template.is_none(),
        Fault::Resync => {
            template.is_some_and(|it| it.liveness.is_some()) && layout.scenario.cold_bytes > 0
        }
        Fault::DeletePod => layout.is_pod(node),
        Fault::Kill | Fault::KillReplica | Fault::Stall | Fault::Partition => true,
    };
    let name = Sentence::node(layout.name(node));
    let name = match fault {
        Fault::Kill => sentence!("master {} is killed", name),
        Fault::KillReplica => sentence!("replica {} is killed", name),
        Fault::Stall => sentence!("{} stalls", name),
        Fault::Partition => sentence!("{} is cut off with a client", name),
        Fault::RestartInPlace => sentence!("{} crashes and restarts at once", name),
        Fault::DeletePod => sentence!("master {} is deleted", name),
        Fault::Resync => sentence!("{} copies all data again", name),
    };
    let slots = layout.nodes()[master].slots.clone();
    (applies && layout.runs(master)).then_some((name, Subject::Node { fault, node, slots }))
}

/// The nodes that are away for as long as the failure lasts. After a restart, a node is back without help.
pub fn absent(subject: &Subject) -> BTreeSet<usize> {
    if let Subject::Place(place) = subject {
        return place.nodes.clone();
    }
    let restarts = matches!(
        subject,
        Subject::Node {
            fault: Fault::RestartInPlace | Fault::DeletePod | Fault::Resync,
            ..
        }
    );
    subject.node().filter(|_| !restarts).into_iter().collect()
}

impl Failure {
    /// The absent nodes of this failure, and of each that is like it.
    pub fn absences(&self) -> Vec<BTreeSet<usize>> {
        self.all
            .iter()
            .map(|(_, subject)| absent(subject))
            .collect()
    }
}

/// Whether another master imports one of its slots.
fn exports(layout: &Layout, node: usize) -> bool {
    let mut open = layout
        .troubles
        .iter()
        .flat_map(|trouble| &trouble.importing);
    let own = &layout.nodes()[node].slots;
    open.any(|open| {
        own.iter()
            .any(|own| own.first <= open.last && open.first <= own.last)
    })
}
