//! `preload`: gives shards data from before the run, so that a result can tell some lost writes from a lost shard.
//!
//! Each shard gets one key as its old data. It is on the replicas, and in the files that the settings would have
//! written long ago. A second key is written after the snapshot: a cluster that is down takes no
//! writes in the run, and can still lose those. The audit reads both, see [`crate::scenario::old_keys`].

use redrill_node::Word;

use super::prelude::*;
use crate::client::WrittenKey;
use crate::director::Command;
use crate::director::stage::{Reply, Watcher};
use crate::log::trace::NodeNumber;
use crate::scenario::old_keys::{OldKey, old_keys};
use crate::scenario::{Scenario, StepAction};

/// For the key to reach the replicas, and for a file to be written and synced.
const PAUSE_US: u64 = 1_200_000;

const BUSY: [&str; 3] = [
    "rdb_bgsave_in_progress:1",
    "aof_rewrite_in_progress:1",
    "aof_rewrite_scheduled:1",
];

pub(super) struct Preload {
    pub(super) target: Selector,
}

impl Declared for Preload {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("preload", Type::Nodes)],
        example: r#"preload = "masters""#,
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        values.selector("preload").map(|target| Self { target })
    }
}

impl Fault for Preload {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let targets = stage.select_nodes(&self.target)?.nodes;
        let specs = &stage.director.scenario.cluster.nodes;
        let mut keys = old_keys(specs.iter().map(|it| &it.slots[..]));
        keys.retain(|it| targets.contains(&it.master));
        keys.iter().for_each(|it| write(it, stage));
        Ending::watch(Preloading {
            keys,
            ticks: 0,
            saving: Vec::new(),
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        wording.clause(&self.target, "gets", "get") + " data from before the run"
    }
}

struct Preloading {
    keys: Vec<OldKey>,
    ticks: u8,
    /// The nodes that may have a child process. A large shard takes minutes to save.
    saving: Vec<NodeNumber>,
}

impl Watcher for Preloading {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        if let Some(node) = self.saving.last() {
            stage.send(*node, Command::new("INFO persistence".to_owned()));
            return false;
        }
        let scenario = stage.director.scenario;
        let saves = (0..stage.node_count())
            .flat_map(|node| saves(scenario, node.into()).map(move |command| (node, command)));
        self.ticks += 1;
        match self.ticks {
            1 => self.saving.extend(saves.map(|it| it.0)),
            2 => {
                for (node, command) in saves {
                    stage.send(node, Command::new(command.to_owned()));
                    self.saving.push(node);
                }
            }
            3 => {
                self.keys = self.keys.iter().map(OldKey::unsaved).collect();
                self.keys.iter().for_each(|it| write(it, stage));
            }
            _ => return true,
        }
        stage.tick_after(PAUSE_US);
        false
    }

    fn answered(&mut self, stage: &mut Stage<'_, '_>, reply: &Reply) {
        if reply.command.starts_with("INFO") {
            let is_busy = BUSY.iter().any(|it| reply.answer.text.contains(it));
            self.saving.pop_if(|_| !is_busy);
            stage.tick_after(if is_busy { PAUSE_US } else { 0 });
        }
        let is_stored = reply.command.starts_with("SET") && !reply.answer.failed;
        let key = self
            .keys
            .iter()
            .find(|it| is_stored && it.master == reply.node);
        stage.director.old_keys.extend(key.map(|it| WrittenKey {
            digest: it.digest(),
            slot: it.slot,
            key: Word::copy_from_slice(it.name.as_bytes()),
        }));
    }
}

fn write(key: &OldKey, stage: &mut Stage<'_, '_>) {
    stage.send(key.master, Command::new(format!("SET {} old", key.name)));
}

/// The commands that write the files which a restart may load. With `appendfsync no`, only a rewrite is synced.
fn saves(scenario: &Scenario, node: usize) -> impl Iterator<Item = &'static str> {
    let config = scenario.config_of(node);
    let ends_aof = |action: &StepAction| matches!(action, StepAction::EditConfig { directive, value, .. } if directive == "appendonly" && value == "no");
    let may_load_snapshot = !config.appendonly || scenario.actions().any(ends_aof);
    let snapshot = (may_load_snapshot && !config.save.is_empty()).then_some("BGSAVE");
    let never_syncs = config.appendonly && config.get("appendfsync").as_deref() == Some("no");
    snapshot
        .into_iter()
        .chain(never_syncs.then_some("BGREWRITEAOF"))
}
