//! `drain`: `kubectl drain`. It cordons a host, and evicts all its pods at once, as far as the budgets allow.
//!
//! Several hosts are drained in turn, as in an upgrade of Kubernetes. Nothing waits for the new pods, except a budget.

use std::collections::{BTreeSet, VecDeque};

use litemap::LiteMap;

use super::prelude::*;
use crate::director::CHECK_EVERY_US;
use crate::director::stage::Watcher;
use crate::director::supervisor::Successor;
use crate::log::trace::NodeNumber;
use crate::scenario::deployment::Budget;

/// `kubectl` repeats an eviction that was refused after this time.
const RETRY_US: u64 = 5_000_000;

pub(super) struct Drain {
    /// The hosts of these nodes.
    pub(super) target: Selector,
}

impl Declared for Drain {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("drain", Type::Hosted)],
        example: r#"drain = "host:worker-1""#,
        lasts: Lasts::Optional,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let target = values.selector("drain")?;
        Some(Self { target })
    }
}

impl Fault for Drain {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let pods = stage.select_pods(&self.target)?.into_iter();
        let hosts = BTreeSet::from_iter(pods.filter_map(|it| stage.roles().host(it)));
        if hosts.is_empty() {
            return Err(sentence!(
                "the drill names no host for {}",
                stage.describe(&self.target)
            ));
        }
        Ending::watch(Draining {
            hosts: hosts.into_iter().collect(),
            stays_us: stage.lasts_us,
            refused: LiteMap::new(),
            empty_since_us: None,
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        if let Selector::Host(name) = &self.target {
            return sentence!("host {name} is drained");
        }
        sentence!(
            "the hosts of {} are drained in turn",
            wording.of(&self.target)
        )
    }

    fn effect(&self) -> Effect {
        Effect::Starts(self.target.clone())
    }
}

struct Draining {
    /// The first one is being drained.
    hosts: VecDeque<usize>,
    /// How long an empty host stays cordoned. `None`: until the drill ends.
    stays_us: Option<u64>,
    /// When the eviction of a pod was refused last.
    refused: LiteMap<NodeNumber, u64>,
    empty_since_us: Option<u64>,
}

fn pods_on(stage: &Stage<'_, '_>, host: usize) -> Vec<NodeNumber> {
    let mut nodes = stage.roles().on_host(host);
    nodes.retain(|it| stage.set_of(*it).is_some());
    nodes
}

/// A pod that is not ready may go if the others are enough. The API server evicts none that has two budgets.
/// It asks no budget about a pod that is pending: `canIgnorePDB`.
fn forbidding<'a>(stage: &Stage<'_, 'a>, node: NodeNumber) -> Option<&'a Budget> {
    if stage.is_pending(node) {
        return None;
    }
    let budgets = stage.deployment().budgets.iter();
    let mut own = budgets.filter(|it| it.nodes.contains(&node.into()));
    let is_used_up = |budget: &&Budget| {
        let pods = budget.nodes.iter().map(|it| *it as NodeNumber);
        let missing =
            pods.filter(|it| stage.set_of(*it).is_some() && (*it == node || !stage.is_ready(*it)));
        missing.count() > budget.max_unavailable
    };
    own.next().filter(is_used_up).or(own.next())
}

impl Draining {
    fn evict(&mut self, stage: &mut Stage<'_, '_>, node: NodeNumber, host: &str) {
        let rests = self
            .refused
            .get(&node)
            .is_some_and(|at_us| stage.now_us < at_us + RETRY_US);
        if rests || stage.is_terminating(node) {
            return;
        }
        match forbidding(stage, node) {
            None => stage.delete_pod(node, Successor::Pod, &format!("is evicted from {host}")),
            Some(budget) if self.refused.insert(node, stage.now_us).is_none() => {
                stage.note_refusal(
                    node,
                    format!(
                        "stays on {host} for now: the budget {} allows no eviction",
                        budget.name
                    ),
                );
            }
            Some(_) => {}
        }
    }
}

impl Watcher for Draining {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        let Some(&host) = self.hosts.front() else {
            return true;
        };
        stage.set_cordon(host, true);
        let pods = pods_on(stage, host);
        for &node in &pods {
            self.evict(stage, node, &stage.deployment().hosts[host].name);
        }
        let since_us = pods
            .is_empty()
            .then(|| *self.empty_since_us.get_or_insert(stage.now_us));
        if since_us.is_some_and(|it| stage.now_us >= it + self.stays_us.unwrap_or(0)) {
            stage.set_cordon(host, self.stays_us.is_none());
            self.hosts.pop_front();
            self.refused.clear();
            self.empty_since_us = None;
        }
        stage.tick_after(CHECK_EVERY_US);
        self.hosts.is_empty()
    }

    fn waits_for(&self, stage: &Stage<'_, '_>) -> Option<Sentence> {
        // The first host can be empty already, while the others wait for their turn.
        let (node, host) = self.hosts.iter().find_map(|&host| {
            let node = *pods_on(stage, host).first()?;
            Some((node, &stage.deployment().hosts[host].name))
        })?;
        let why = forbidding(stage, node).map_or(String::new(), |it| {
            format!(": the budget {} allows no eviction", it.name)
        });
        Some(sentence!(
            "{} was still on {host} when the drill ended{why}",
            stage.name(node)
        ))
    }
}
