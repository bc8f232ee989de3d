//! What really happened in a run, according to the simulator and not to any log.

use std::collections::BTreeMap;

use redrill_node::{Fact, NodeId};
use redrill_sim::checkers::ClusterModel;
use redrill_sim::checkers::cluster_model::Process;
use redrill_sim::trace::{Event, Header, NodeNumber, Trace};

/// Times are ms since the run began.
pub(super) struct World {
    pub(super) seed: u64,
    pub(super) header: Header,
    /// The log of each node, with the true time of each line.
    pub(super) logs: Vec<Vec<(i64, String)>>,
    pub(super) ids: BTreeMap<NodeId, usize>,
    /// For each node, its states and since when it had them.
    pub(super) states: Vec<Vec<(i64, State)>>,
    pub(super) promotions: Vec<Promotion>,
    pub(super) end_ms: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct State {
    pub(super) master: Option<usize>,
    /// Whether it calls itself a master, and no replica has replaced it, or that replica sees it with slots again.
    pub(super) leads: bool,
    pub(super) has_slots: bool,
    /// Whether it would execute a write, and reaches most masters.
    pub(super) serves: bool,
    /// Whether some other node has marked it FAIL.
    pub(super) is_marked: bool,
    pub(super) state_ok: bool,
    pub(super) is_dead: bool,
    pub(super) is_paused: bool,
    /// Whether a fault cuts or disturbs one of its links.
    pub(super) has_bad_link: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Promotion {
    pub(super) at_ms: i64,
    pub(super) old: usize,
    pub(super) new: usize,
}

impl World {
    pub(super) fn new(seed: u64, trace: &Trace) -> Self {
        let count = trace.header.nodes.len();
        let mut world = Self {
            seed,
            header: trace.header.clone(),
            logs: vec![Vec::new(); count],
            ids: trace.header.nodes.iter().map(|it| it.id).zip(0..).collect(),
            states: vec![vec![(i64::MIN / 2, State::default())]; count],
            promotions: Vec::new(),
            end_ms: 0,
        };
        let mut model = ClusterModel::new(&trace.header);
        let mut successors = vec![None; count];
        for instant in trace.records.chunk_by(|one, next| one.at_us == next.at_us) {
            world.end_ms = instant[0].at_us as i64 / 1000;
            for record in instant {
                world.observe(&record.event, &model, &mut successors);
                model.apply(record);
            }
            for (node, successor) in successors.iter_mut().enumerate() {
                let state = state(&model, node as NodeNumber, successor);
                if world.states[node].last().is_some_and(|it| it.1 != state) {
                    world.states[node].push((world.end_ms, state));
                }
            }
        }
        world
    }

    fn observe(
        &mut self,
        event: &Event,
        model: &ClusterModel<'_>,
        successors: &mut [Option<NodeNumber>],
    ) {
        match event {
            Event::Logged { node, line } => {
                // Damage expects a line to begin with its process id.
                let remark = "monotonic: x86 linux, 'constant_tsc' flag not present";
                let line = line.strip_prefix(remark).unwrap_or(line);
                self.logs[usize::from(*node)].push((self.end_ms, line.to_owned()));
            }
            Event::Node {
                node,
                fact: Fact::Started { id, .. },
            } => {
                self.ids.insert(*id, usize::from(*node));
            }
            Event::Node {
                node,
                fact: Fact::ElectionWon { master, .. },
            } => {
                let followed = model
                    .node(*node)
                    .and_then(|it| it.replica_of)
                    .map(usize::from);
                let new = usize::from(*node);
                if let Some(old) = self
                    .ids
                    .get(master)
                    .copied()
                    .or(followed)
                    .filter(|old| *old < successors.len())
                {
                    (successors[old], successors[new]) = (Some(*node), None);
                    self.promotions.push(Promotion {
                        at_ms: self.end_ms,
                        old,
                        new,
                    });
                }
            }
            _ => {}
        }
    }

    /// The times in which a node had such a state, each from its start to its end.
    pub(super) fn spans(&self, node: usize, is_wanted: impl Fn(State) -> bool) -> Vec<(i64, i64)> {
        let states = &self.states[node];
        let ends = states
            .iter()
            .skip(1)
            .map(|it| it.0)
            .chain([self.end_ms + 1]);
        let mut spans: Vec<(i64, i64)> = Vec::new();
        for ((from_ms, _), to_ms) in states.iter().zip(ends).filter(|it| is_wanted(it.0.1)) {
            match spans.last_mut().filter(|last| last.1 == *from_ms) {
                Some(last) => last.1 = to_ms,
                None => spans.push((*from_ms, to_ms)),
            }
        }
        spans
    }

    /// Whether a node had such a state at some time between these.
    pub(super) fn was(
        &self,
        node: usize,
        from_ms: i64,
        to_ms: i64,
        is_wanted: impl Fn(State) -> bool,
    ) -> bool {
        self.spans(node, is_wanted)
            .iter()
            .any(|it| it.0 <= to_ms && it.1 >= from_ms)
    }
}

/// A replaced master keeps a slot that it had just imported, and wins all back if its config epoch is higher.
fn has_slots_again(model: &ClusterModel<'_>, old: NodeNumber, successor: NodeNumber) -> bool {
    let seen = model.node(successor).unwrap();
    let masters = seen.view.voting_masters();
    masters.contains(&old) && (masters.contains(&successor) || seen.replica_of == Some(old))
}

fn state(model: &ClusterModel<'_>, node: NodeNumber, successor: &mut Option<NodeNumber>) -> State {
    let own = model.node(node).unwrap();
    successor.take_if(|new| own.replica_of.is_some() || has_slots_again(model, node, *new));
    let mut others = model.nodes().filter(|it| it.0 != node);
    State {
        master: own.replica_of.map(usize::from),
        leads: own.replica_of.is_none() && successor.is_none(),
        has_slots: own.view.voting_masters().contains(&node),
        serves: model.accepts_writes(node),
        is_marked: others.any(|it| it.1.view.peer(node).failed),
        is_dead: own.process == Process::Down,
        is_paused: own.process == Process::Stalled,
        has_bad_link: model.connectivity.cut_by(node).is_some(),
        state_ok: own.state_ok && model.connectivity.is_running(node),
    }
}
