//! What an operator does, in order, and the steps of a drill that do the same.

use redrill_node::{NodeId, SlotRange, SlotSet};

use super::pods::PodAct;
use crate::drill::written::NewStep;

/// Nodes are named, because their numbers change with their roles.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Change {
    /// What to do, as a sentence without its full stop.
    pub(crate) title: String,
    /// What the reader must check or accept first, because no run can know it.
    pub(crate) cautions: Vec<String>,
    pub(crate) tasks: Vec<Task>,
}

/// All acts for one node, then for the next one.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Task {
    pub(crate) nodes: Vec<String>,
    pub(crate) acts: Vec<Act>,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Act {
    /// A command, with the placeholders of a drill.
    Run(String),
    /// The same, if a refusal means that the cluster has done it by itself.
    Try(String),
    /// Repeats a command until its reply has a text.
    Poll {
        command: &'static str,
        until: String,
    },
    /// `CONFIG SET`.
    Set {
        name: &'static str,
        value: String,
    },
    Sleep {
        seconds: u64,
    },
    /// `CLUSTER FORGET`. With an id, another node has taken the name.
    Forget {
        name: String,
        old_id: Option<NodeId>,
    },
    /// Ends the migration of slots to this node.
    Import {
        slots: Vec<SlotRange>,
        from: String,
    },
    Pod(PodAct),
    /// What has no command: each site does it in its own way.
    ByHand(Work),
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Work {
    /// Starts a process that is down.
    Start,
    /// Finds the new address of a node that runs with all its files.
    Find,
    /// Removes what keeps a replica from its master.
    Reconnect,
    /// Starts an empty node on a new host.
    Add { zone: String },
}

impl Act {
    pub(crate) fn run(command: impl Into<String>) -> Self {
        Self::Run(command.into())
    }

    pub(crate) fn poll(command: &'static str, until: impl Into<String>) -> Self {
        Self::Poll {
            command,
            until: until.into(),
        }
    }

    pub(crate) fn until_in_sync() -> Self {
        Self::poll("INFO replication", "master_link_status:up")
    }

    pub(crate) fn until_master() -> Self {
        Self::poll("INFO replication", "role:master")
    }

    pub(crate) fn until_serving() -> Self {
        Self::poll("CLUSTER INFO", "cluster_state:ok")
    }

    /// `None` if the simulation has nothing to do.
    fn step(&self, node: &str) -> Option<NewStep> {
        let run = |command: &str| NewStep::new("run", command).set("on", node);
        let step = match self {
            Self::Run(command) => run(command),
            Self::Try(command) => run(command).set("optional", true),
            Self::Poll { command, until } => NewStep::new("poll", *command)
                .set("on", node)
                .set("until", until.as_str()),
            Self::Set { name, value } => run(&set_command(name, value)),
            Self::Forget { name, old_id } => {
                let id = old_id.map_or_else(|| id_of(name), |id| id.to_string());
                run(&format!("CLUSTER FORGET {id}")).set("optional", true)
            }
            Self::Import { slots, from } => {
                let slots = Vec::from_iter(slots.iter().map(ToString::to_string));
                let keys: [(&str, toml::Value); 3] = [
                    ("slots", slots.into()),
                    ("from", from.as_str().into()),
                    ("to", node.into()),
                ];
                NewStep::new(
                    "move-slots",
                    toml::Table::from_iter(keys.map(|(key, value)| (key.to_owned(), value))),
                )
            }
            Self::Pod(act) => return act.step(node),
            Self::ByHand(Work::Start) => NewStep::new("restart", node),
            Self::ByHand(Work::Find) => NewStep::new("restart", node).set("address", "new"),
            Self::ByHand(Work::Reconnect) => NewStep::new("resync", node),
            Self::ByHand(Work::Add { .. }) | Self::Sleep { .. } => return None,
        };
        Some(step)
    }
}

pub(crate) fn set_command(name: &str, value: &str) -> String {
    match value.contains(' ') {
        true => format!("CONFIG SET {name} \"{value}\""),
        false => format!("CONFIG SET {name} {value}"),
    }
}

pub(crate) fn id_of(node: &str) -> String {
    format!("{{id:{node}}}")
}

pub(crate) fn meet(node: &str) -> Act {
    Act::Run(format!("CLUSTER MEET {{address:{node}}}"))
}

impl Change {
    pub(crate) fn new(title: impl Into<String>) -> Self {
        Self {
            title: title.into(),
            ..Self::default()
        }
    }

    pub(crate) fn on(&mut self, node: &str, acts: impl IntoIterator<Item = Act>) {
        self.on_each([node], acts);
    }

    pub(crate) fn on_each<'a>(
        &mut self,
        nodes: impl IntoIterator<Item = &'a str>,
        acts: impl IntoIterator<Item = Act>,
    ) {
        let nodes = Vec::from_iter(nodes.into_iter().map(str::to_owned));
        let acts = acts.into_iter().collect();
        self.tasks
            .extend((!nodes.is_empty()).then_some(Task { nodes, acts }));
    }

    /// This change, and then another one.
    pub(crate) fn then(&self, next: &Self) -> Self {
        let title = match self.tasks.is_empty() {
            true => next.title.clone(),
            false => format!("{}. {}", self.title, next.title),
        };
        Self {
            title,
            cautions: [&self.cautions[..], &next.cautions].concat(),
            tasks: [&self.tasks[..], &next.tasks].concat(),
        }
    }

    /// Whether it assumes another cause than the one that the drill of the cluster has.
    pub(crate) fn has_guess(&self) -> bool {
        self.acts().any(|it| *it.1 == Act::ByHand(Work::Find))
    }

    /// Each act with its node, in order.
    pub(crate) fn acts(&self) -> impl Iterator<Item = (&str, &Act)> {
        let nodes = self
            .tasks
            .iter()
            .flat_map(|task| task.nodes.iter().map(move |node| (node, task)));
        nodes.flat_map(|(node, task)| task.acts.iter().map(move |act| (node.as_str(), act)))
    }

    /// The steps, each after the one before is done. The first one waits, so that `then` counts in this way. It gets no
    /// time here. The last one waits until the cluster has settled, which ends the drill.
    pub(crate) fn steps(&self, any_running: &str) -> (NewStep, Vec<NewStep>) {
        let (mut steps, mut sleep_s) = (Vec::new(), 0);
        for (node, act) in self.acts() {
            if let Act::Sleep { seconds } = act {
                sleep_s += seconds;
            }
            let step = act.step(node);
            steps.extend(
                step.map(|it| it.set("then", format!("{}s", std::mem::take(&mut sleep_s)))),
            );
        }
        steps.push(NewStep::new("wait", "settled").set("then", "0s"));
        let first = NewStep::new("poll", "PING")
            .set("on", any_running)
            .set("until", "PONG");
        (first, steps)
    }

    /// Ends the migration of the `open` slots of a target, from each of the `owners` that has some. A target that `is_down`
    /// knows no owner of a slot and would refuse the keys, so it is told the owner first.
    pub(crate) fn import<'a>(
        &mut self,
        (target, is_down): (&str, bool),
        open: &[SlotRange],
        owners: impl Iterator<Item = (&'a str, &'a [SlotRange])>,
    ) {
        let open: SlotSet = open.iter().collect();
        for (source, owned) in owners {
            let owned = owned.iter().flat_map(|it| it.first..=it.last);
            let moving = Vec::from_iter(owned.filter(|it| open.contains(*it)));
            if moving.is_empty() {
                continue;
            }
            let slots = SlotSet::from_iter(moving).ranges();
            if is_down {
                let tell =
                    |slot| Act::Run(format!("CLUSTER SETSLOT {slot} NODE {}", id_of(source)));
                self.on(
                    target,
                    slots.iter().flat_map(|it| it.first..=it.last).map(tell),
                );
            }
            let from = source.to_owned();
            self.on(target, [Act::Import { slots, from }]);
        }
    }
}
