//! Creates a cluster from empty nodes, as `redis-cli --cluster create` does.

use std::collections::VecDeque;

use redrill_node::CommandLine;
use redrill_node::Word;

use super::Director;
use crate::director::plan::Plan;
use crate::director::world::World;
use crate::log::trace::NodeNumber;
use crate::scenario::Scenario;

/// How long an operator waits for a reply.
pub(crate) const TIMEOUT_US: u64 = 5_000_000;

/// The default of `repl-ping-replica-period`.
const FIRST_PING_US: u64 = 10_000_000;

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Command {
    pub(crate) words: CommandLine,
    /// The command line as typed.
    pub(crate) text: String,
    pub(crate) timeout_us: u64,
}

/// The remaining stages of creating a cluster.
#[derive(Clone, Debug)]
pub(super) struct ClusterCreation {
    stages: VecDeque<Stage>,
    /// Number of commands without a reply.
    open: usize,
    last_error: Option<String>,
}

#[derive(Clone, Debug)]
enum Stage {
    /// Wait until all processes run.
    AllRun,
    /// Wait until every node knows all others.
    AllKnown,
    /// Send these commands, and repeat those that fail.
    Commands(Vec<(NodeNumber, Command)>),
}

impl Command {
    pub(crate) fn new(text: String) -> Self {
        let words = text
            .split(' ')
            .map(|word| Word::copy_from_slice(word.as_bytes()))
            .collect();
        Self {
            words,
            text,
            timeout_us: TIMEOUT_US,
        }
    }
}

impl ClusterCreation {
    pub(super) fn new(scenario: &Scenario, plan: &Plan) -> Self {
        let nodes = || {
            let all = (0..).zip(&scenario.cluster.nodes);
            all.filter(|(_, node)| !node.is_spare)
        };
        let epochs = nodes()
            .filter(|(_, node)| node.config_epoch > 0)
            .map(|(number, node)| {
                (
                    number,
                    Command::new(format!("CLUSTER SET-CONFIG-EPOCH {}", node.config_epoch)),
                )
            });
        let slots = nodes()
            .filter(|(_, node)| !node.slots.is_empty())
            .map(|(number, node)| {
                let mut text = "CLUSTER ADDSLOTSRANGE".to_owned();
                for range in &node.slots {
                    text.push_str(&format!(" {} {}", range.first, range.last));
                }
                (number, Command::new(text))
            });
        let first = plan.nodes[0].address;
        let meet = format!("CLUSTER MEET {} {}", first.ip(), first.port());
        let meets = nodes()
            .skip(1)
            .map(|(number, _)| (number, Command::new(meet.clone())));
        let replicas = nodes().filter_map(|(number, node)| {
            let master = plan.nodes[node.replica_of?].id;
            Some((number, Command::new(format!("CLUSTER REPLICATE {master}"))))
        });
        let stages = [
            Stage::AllRun,
            Stage::Commands(epochs.collect()),
            Stage::Commands(slots.collect()),
            Stage::Commands(meets.collect()),
            Stage::AllKnown,
            Stage::Commands(replicas.collect()),
        ];
        Self {
            stages: stages.into(),
            open: 0,
            last_error: None,
        }
    }

    /// The commands to send now.
    pub(super) fn next(
        &mut self,
        world: &dyn World,
        members: &[NodeNumber],
    ) -> Vec<(NodeNumber, Command)> {
        while self.open == 0 {
            match self.stages.front_mut() {
                Some(Stage::AllRun) if !all_nodes_ready(world, members, false) => break,
                Some(Stage::AllKnown) if !all_nodes_ready(world, members, true) => break,
                Some(Stage::Commands(commands)) if !commands.is_empty() => {
                    self.open = commands.len();
                    return std::mem::take(commands);
                }
                Some(Stage::AllRun | Stage::AllKnown | Stage::Commands(_)) => {
                    self.stages.pop_front();
                }
                None => break,
            }
        }
        Vec::new()
    }

    /// Handles a reply. A command that failed is sent again.
    pub(super) fn answered(&mut self, node: NodeNumber, command: &str, failed: bool, reply: &str) {
        self.open = self.open.saturating_sub(1);
        if failed {
            self.last_error = Some(format!("{command}: {reply}"));
            if let Some(Stage::Commands(commands)) = self.stages.front_mut() {
                commands.push((node, Command::new(command.to_owned())));
            }
        }
    }

    /// What the current stage waits for; `None` if the cluster has been created.
    pub(super) fn pending(&self) -> Option<String> {
        let what = match self.stages.front()? {
            Stage::AllRun => "not every process runs",
            Stage::AllKnown => "the nodes have not all met",
            Stage::Commands(_) => "not every command was answered with OK",
        };
        Some(match &self.last_error {
            Some(error) => format!("{what} (last error: {error})"),
            None => what.to_owned(),
        })
    }
}

/// Whether all members run, and, if `must_know_all` is set, each of them knows all others.
fn all_nodes_ready(world: &dyn World, members: &[NodeNumber], must_know_all: bool) -> bool {
    members.iter().all(|&node| {
        let knows_all = world.status(node, |status| {
            status.node_count() == members.len() && status.peers().all(|peer| !peer.in_handshake())
        });
        knows_all.is_some_and(|knows_all| knows_all || !must_know_all)
    })
}

impl Director<'_> {
    /// A new cluster shows clients no replica until the masters have sent their first ping, and gossip has spread the offsets.
    /// A client that began before would read only from masters, which it does in no cluster that is in use.
    pub(super) fn waits_for_listed_replicas(&self, now_us: u64, world: &dyn World) -> bool {
        let scenario = self.scenario;
        let may_read =
            scenario.workload.read_from_replicas || scenario.program_clients().next().is_some();
        let latest_us = self
            .healthy_since_us
            .map(|since_us| since_us + FIRST_PING_US + scenario.config.node_timeout_us());
        let lists_all =
            |node: &NodeNumber| world.status(*node, |status| status.lists_replicas()) == Some(true);
        may_read && Some(now_us) < latest_us && !self.members(world).iter().all(lists_all)
    }
}
