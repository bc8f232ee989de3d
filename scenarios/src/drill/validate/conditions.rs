//! `state` and `importing` of a node: what is wrong with a cluster when the drill begins.
//!
//! The cluster forms as a healthy one, and steps then do to it what has happened to the real one. So the nodes know
//! what real ones would know, and no world needs a second way to start.

use redrill_node::SlotRange;
use redrill_sim::network::Port;
use redrill_sim::scenario::StepExpectation;
use redrill_sim::scenario::{
    Cluster, CrashKind, NodeChange, Scenario, Selector, Step, StepAction, Trigger,
};
use rustc_hash::FxHashSet;

use super::Checker;
use super::cluster_nodes::slot_ranges;
use crate::drill::diagnostic::Draft;
use crate::drill::schema;
use crate::drill::source::Spanned;

/// More open slots are not the remains of a resharding.
const MOST_OPEN_SLOTS: usize = 1000;

/// What can be wrong with a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Condition {
    /// A replica that does not take over, although its master has failed.
    Stuck,
    /// A replica that cannot connect to its master.
    OutOfSync,
    /// The same, and it has never had any data.
    Empty,
    /// Empty, because it lacks the password of its master.
    NoMasterauth,
    Down,
    /// Down, and no plan may start it.
    Gone,
    /// Another node answers at its address (`noaddr`).
    Replaced,
}

impl Condition {
    pub const WORDS: [(&'static str, Self); 7] = [
        ("down", Self::Down),
        ("gone", Self::Gone),
        ("replaced", Self::Replaced),
        ("out-of-sync", Self::OutOfSync),
        ("empty", Self::Empty),
        ("no-masterauth", Self::NoMasterauth),
        ("stuck", Self::Stuck),
    ];

    pub fn word(self) -> &'static str {
        Self::WORDS
            .iter()
            .find(|it| it.1 == self)
            .map_or("", |it| it.0)
    }

    pub const fn runs(self) -> bool {
        matches!(self, Self::Stuck) || self.lacks_link()
    }

    /// Whether it is a replica that cannot connect to its master.
    pub const fn lacks_link(self) -> bool {
        matches!(self, Self::OutOfSync) || self.lacks_data()
    }

    pub const fn lacks_data(self) -> bool {
        matches!(self, Self::Empty | Self::NoMasterauth)
    }
}

/// What a drill says about a node besides its place in the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Trouble {
    pub condition: Option<Condition>,
    pub importing: Vec<SlotRange>,
    /// It is a replica that has no contact with any other node on the cluster bus.
    pub is_cut_off: bool,
    /// Its address in the drill is invented, so commands for people must not have it.
    pub lacks_address: bool,
    /// It is a former master that is down, and its master in the drill is only assumed.
    pub lacks_shard: bool,
    /// The other masters would not vote for a replica of this dead master.
    pub lacks_votes: bool,
    /// The slots of this dead master that have no owner in the table of some real node.
    pub unowned: Vec<SlotRange>,
}

/// The steps that cause the troubles.
#[derive(Default)]
pub(super) struct Causes {
    /// They cut off the replicas that must not get the data of a `preload`.
    before_data: Vec<Step>,
    after_data: Vec<Step>,
}

impl Causes {
    pub(super) fn add_to(self, scenario: &mut Scenario) {
        let steps = &mut scenario.steps;
        let is_data = |step: &Step| {
            step.trigger == Trigger::Before && matches!(step.action, StepAction::Preload { .. })
        };
        let index = steps.iter().position(is_data).unwrap_or(steps.len());
        steps.splice(index..index, self.before_data);
        for mut step in self.after_data {
            // The drill only says that the node is down. A later step may make its failover possible.
            if matches!(step.action, StepAction::Crash { .. }) {
                step.expectation = Some(StepExpectation::Any);
            }
            steps.push(step);
        }
    }
}

/// The trouble of each node of the cluster, and the steps that cause it.
pub(super) fn read(
    written: Option<&Spanned<schema::Cluster>>,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> (Vec<Trouble>, Causes) {
    let mut troubles = vec![Trouble::default(); cluster.nodes.len()];
    let Some(written) = written else {
        return (troubles, Causes::default());
    };
    let mut lines = vec![checker.line(written.span); cluster.nodes.len()];
    for node in written.value.nodes.iter().flat_map(|nodes| &nodes.value) {
        let name = node.value.name.as_ref().map(|name| &name.value);
        if let Some(index) = cluster
            .nodes
            .iter()
            .position(|spec| Some(&spec.name) == name)
        {
            troubles[index] = trouble(&node.value, index, cluster, checker);
            lines[index] = checker.line(node.span);
        }
    }
    let are_empty = written
        .value
        .replicas_have_data
        .as_ref()
        .is_some_and(|word| {
            checker.choice(word, "replicas-have-data", &[("yes", false), ("no", true)])
        });
    for (trouble, spec) in troubles.iter_mut().zip(&cluster.nodes) {
        if are_empty && spec.replica_of.is_some() && trouble.condition.is_none_or(Condition::runs) {
            trouble.condition = Some(Condition::Empty);
        }
    }
    let causes = causes(&troubles, &lines, cluster);
    (troubles, causes)
}

fn causes(troubles: &[Trouble], lines: &[usize], cluster: &Cluster) -> Causes {
    let (mut causes, mut states) = (Causes::default(), Vec::new());
    for (node, trouble) in troubles.iter().enumerate() {
        let cut = trouble.is_cut_off.then(|| StepAction::Isolate {
            targets: vec![named(cluster, node)],
            port: Some(Port::Bus),
        });
        let actions = opening(cluster, node, &trouble.importing).chain(cut);
        causes
            .after_data
            .extend(actions.map(|action| step(action, lines[node])));
        states.extend(trouble.condition.map(|condition| (condition, node)));
    }
    // A replica must be stuck before its master fails.
    states.sort();
    let has_lone_master = has_lone_master(cluster);
    for (condition, node) in states {
        let mut actions = causing(condition, cluster, node);
        if has_lone_master && condition.lacks_link() {
            actions.push(staying(cluster, node));
        }
        let steps = actions.into_iter().map(|action| step(action, lines[node]));
        match condition.lacks_data() {
            true => causes.before_data.extend(steps),
            false => causes.after_data.extend(steps),
        }
    }
    causes
}

fn trouble(
    node: &schema::ClusterNode,
    index: usize,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Trouble {
    let spec = &cluster.nodes[index];
    let condition = node.state.as_ref().and_then(|word| {
        let condition = checker.choice(word, "state", &Condition::WORDS);
        if condition.runs() && spec.replica_of.is_none() {
            checker.add(Draft::error(
                "only a replica can have this state",
                word.span,
                "the node has no `replica-of`",
            ));
            return None;
        }
        Some(condition)
    });
    let importing = node.importing.as_ref().map_or_else(Vec::new, |written| {
        let ranges = Vec::from_iter(
            slot_ranges(&written.value, checker)
                .into_iter()
                .map(|it| it.0),
        );
        let slots = || ranges.iter().flat_map(|it| it.first..=it.last);
        let problem = if slots().count() > MOST_OPEN_SLOTS {
            format!("expected at most {MOST_OPEN_SLOTS} slots")
        } else if spec.replica_of.is_some()
            || spec.is_spare
            || slots().any(|it| owner(cluster, it).is_none_or(|it| it == index))
        {
            "a master imports slots that another master owns".to_owned()
        } else {
            return ranges;
        };
        checker.add(Draft::error(
            "this node cannot import these slots",
            written.span,
            problem,
        ));
        Vec::new()
    });
    let lacks_address = node.address_is_unknown.as_ref().is_some_and(|it| it.value);
    let unowned = node
        .unowned
        .iter()
        .flat_map(|written| slot_ranges(&written.value, checker));
    Trouble {
        unowned: unowned.map(|(range, _)| range).collect(),
        lacks_votes: node.votes_are_refused.as_ref().is_some_and(|key| key.value),
        condition,
        is_cut_off: is_cut_off(node, spec.replica_of.is_some(), checker),
        importing,
        lacks_address,
        lacks_shard: node.shard_is_unknown.as_ref().is_some_and(|key| key.value),
    }
}

fn is_cut_off(node: &schema::ClusterNode, is_replica: bool, checker: &mut Checker<'_, '_>) -> bool {
    let Some(key) = node.cut_off.as_ref().filter(|key| key.value) else {
        return false;
    };
    if !is_replica {
        let error = Draft::error(
            "only a replica can be cut off from the start",
            key.span,
            "the node has no `replica-of`",
        );
        checker.add(error.help("use a step with `cut`"));
    }
    is_replica
}

fn owner(cluster: &Cluster, slot: u16) -> Option<usize> {
    cluster
        .nodes
        .iter()
        .position(|node| node.slots.iter().any(|it| it.contains(slot)))
}

fn named(cluster: &Cluster, node: usize) -> Selector {
    Selector::Name(cluster.nodes[node].name.clone())
}

fn opening<'a>(
    cluster: &'a Cluster,
    target: usize,
    ranges: &'a [SlotRange],
) -> impl Iterator<Item = StepAction> + 'a {
    let slots = ranges.iter().flat_map(|it| it.first..=it.last);
    slots
        .filter_map(|slot| Some((slot, owner(cluster, slot)?)))
        .flat_map(move |(slot, source)| {
            [(target, "IMPORTING", source), (source, "MIGRATING", target)].map(
                |(node, word, peer)| StepAction::Run {
                    command: format!(
                        "CLUSTER SETSLOT {slot} {word} {{id:{}}}",
                        cluster.nodes[peer].name
                    ),
                    on: named(cluster, node),
                },
            )
        })
}

fn causing(condition: Condition, cluster: &Cluster, node: usize) -> Vec<StepAction> {
    let (target, same) = (named(cluster, node), NodeChange::default());
    let crash = |restart_after_us, change| StepAction::Crash {
        target: named(cluster, node),
        how: CrashKind::Kill,
        restart_after_us,
        change,
    };
    match condition {
        Condition::Down | Condition::Gone => vec![crash(
            None,
            NodeChange {
                is_gone: true,
                ..same
            },
        )],
        Condition::Replaced => vec![crash(
            Some(1_000_000),
            NodeChange {
                empty_disk: true,
                ..same
            },
        )],
        Condition::Stuck => vec![StepAction::Run {
            command: "CONFIG SET cluster-replica-no-failover yes".to_owned(),
            on: target,
        }],
        // After a restart, a replica has never been connected, which counts as the oldest data.
        Condition::OutOfSync | Condition::Empty | Condition::NoMasterauth => vec![
            StepAction::Block {
                from: target.clone(),
                to: Selector::All,
                port: Some(Port::Client),
            },
            StepAction::Restart {
                target,
                change: same,
            },
            // The master has not seen the old connection end, and would wait for this replica when it shuts down.
            StepAction::Run {
                command: "CLIENT KILL TYPE replica".to_owned(),
                on: named(cluster, cluster.nodes[node].replica_of.unwrap_or(node)),
            },
        ],
    }
}

fn has_lone_master(cluster: &Cluster) -> bool {
    let followed: FxHashSet<usize> = (cluster.nodes.iter())
        .filter_map(|spec| spec.replica_of)
        .collect();
    (cluster.nodes.iter().enumerate())
        .any(|(index, spec)| !spec.slots.is_empty() && !followed.contains(&index))
}

/// After a restart, a replica also migrates to a master that has never had one. But our restart is only a means to cut its link.
fn staying(cluster: &Cluster, node: usize) -> StepAction {
    StepAction::Run {
        command: "CONFIG SET cluster-migration-barrier 1000".to_owned(),
        on: named(cluster, node),
    }
}

pub(super) const fn step(action: StepAction, line: usize) -> Step {
    Step {
        trigger: Trigger::Before,
        expectation: None,
        action,
        lasts_us: None,
        optional: false,
        while_forming: false,
        line,
        number: None,
    }
}
