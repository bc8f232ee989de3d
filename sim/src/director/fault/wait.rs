//! `wait = "settled"`: waits until the cluster has done all that it does by itself.
//!
//! We look at the nodes, and do not predict them. The protocol only tells us for how long nothing may change before we
//! believe that nothing will. A cluster that serves all slots has little left to do, so its time is short.

use super::prelude::*;
use crate::director::Director;
use crate::director::stage::Watcher;
use crate::director::world::World;
use crate::judge::dead_ends::unwritable;
use crate::judge::succession::Settings;
use crate::log::state::ClusterState;
use crate::log::trace::{NodeInfo, NodeNumber};
use crate::scenario::Scenario;

const SECOND_US: u64 = 1_000_000;

/// A replica migrates 5 s after a master has lost its last one.
const QUIET_WHILE_SERVING_US: u64 = 7 * SECOND_US;

/// Elections without a winner go on forever, so we give up after this many quiet periods.
const MOST_PERIODS: u64 = 5;

pub(super) struct Wait {}

impl Declared for Wait {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("wait", Type::Word(&["settled"]))],
        example: r#"wait = "settled""#,
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        values.text("wait").map(|_| Self {})
    }
}

impl Fault for Wait {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        Ending::watch(Settling::new(stage.now_us))
    }

    fn words(&self, _: &Wording<'_>) -> Sentence {
        "wait until the cluster has settled".into()
    }
}

#[derive(Debug)]
pub struct Settling {
    began_us: u64,
    next_look_us: u64,
    /// The last look, and since when it has not changed.
    last: Option<(Look, u64)>,
    nodes: Vec<NodeInfo>,
}

#[derive(PartialEq, Debug)]
struct Look {
    state: ClusterState,
    /// For each node, its current epoch and the number of peers that it has marked as FAIL.
    views: Vec<Option<(u64, usize)>>,
}

/// The times of the protocol, for the slowest node.
struct Times {
    /// Until a failure is noticed by all who care.
    notice_us: u64,
    /// Between two things that a cluster does for a slot without a master: an election is repeated, or a copy ends.
    quiet_us: u64,
}

impl Times {
    fn of(scenario: &Scenario) -> Self {
        let (mut notice_us, mut quiet_us) = (0, 0);
        for config in (0..scenario.cluster.nodes.len()).map(|node| scenario.config_of(node)) {
            let settings = Settings::of(config);
            let lag_s = config.min_replicas_max_lag_s.max(0).unsigned_abs();
            let lag_us = lag_s * SECOND_US * u64::from(config.min_replicas_to_write > 0);
            let delay_us = config.repl_diskless_sync_delay_s.max(0).unsigned_abs() * SECOND_US;
            notice_us = notice_us.max(settings.node_timeout_us * 3 / 2).max(lag_us);
            quiet_us = quiet_us.max(settings.retry_us()).max(delay_us);
        }
        let copy_us = scenario.config.data_speed.copy_time_us(scenario.cold_bytes);
        Self {
            notice_us: notice_us + 3 * SECOND_US,
            quiet_us: quiet_us + QUIET_WHILE_SERVING_US + 2 * copy_us,
        }
    }
}

impl Settling {
    pub(in crate::director) const fn new(now_us: u64) -> Self {
        Self {
            began_us: now_us,
            next_look_us: now_us,
            last: None,
            nodes: Vec::new(),
        }
    }

    /// The longest time for which `wait = "settled"` waits.
    #[must_use]
    pub fn longest_us(scenario: &Scenario) -> u64 {
        let times = Times::of(scenario);
        times.notice_us + MOST_PERIODS * times.quiet_us
    }

    pub(in crate::director) fn is_over(
        &mut self,
        director: &Director<'_>,
        now_us: u64,
        world: &dyn World,
    ) -> bool {
        if now_us < self.next_look_us {
            return false;
        }
        self.next_look_us = now_us + SECOND_US;
        if self.nodes.is_empty() {
            self.nodes = crate::director::node_infos(director.scenario, director.plan);
        }
        let (look, is_loading) = look(director, world);
        let times = Times::of(director.scenario);
        let quiet_us =
            match unwritable(&look.state, &self.nodes).is_empty() && !refuses(&look.state) {
                true => QUIET_WHILE_SERVING_US,
                false => times.quiet_us,
            };
        let unchanged = self.last.take().filter(|it| it.0 == look && !is_loading);
        let since_us = self.last.insert(unchanged.unwrap_or((look, now_us))).1;
        let waited_us = now_us - self.began_us;
        waited_us >= times.notice_us && now_us - since_us >= quiet_us
            || waited_us >= Self::longest_us(director.scenario)
    }
}

/// Whether a master refuses writes now, even if a replica may end that.
fn refuses(state: &ClusterState) -> bool {
    state
        .running()
        .any(|(_, node)| node.lacks.is_some() && !node.slots.is_empty())
}

/// Also returns whether a node or a supervisor is busy with work that will end. One that a fault has paused does not count as running.
fn look(director: &Director<'_>, world: &dyn World) -> (Look, bool) {
    let nodes = || 0..director.hosts.nodes;
    let is_paused = |node: NodeNumber| director.paused_by.contains_key(&node);
    let mut state = director.state(world);
    for node in nodes().filter(|it| is_paused(*it)) {
        state.nodes[usize::from(node)] = None;
    }
    let views = nodes().map(|node| {
        world.status(node, |status| {
            let failed = status.peers().filter(|it| it.is_failed());
            (status.info().current_epoch, failed.count())
        })
    });
    let views = views.collect();
    let is_loading = nodes().any(|it| world.runs(it) && !world.answers(it) && !is_paused(it));
    (
        Look { state, views },
        is_loading || director.supervision.is_busy(),
    )
}

impl Watcher for Settling {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        let is_over = self.is_over(stage.director, stage.now_us, stage.world);
        if !is_over {
            stage.tick_after(SECOND_US);
        }
        is_over
    }

    fn waits_for(&self, _: &Stage<'_, '_>) -> Option<Sentence> {
        Some("the cluster had not settled when the drill ended".into())
    }
}
