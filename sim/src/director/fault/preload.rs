//! `preload`: gives shards data from before the run, so that a result can tell some lost writes from a lost shard.
//!
//! One key stands for all old data of a shard. It is on the replicas, and in the files that the settings would have
//! written long ago. A second one stands for the writes since the last snapshot: a cluster that is down takes no
//! writes in the run, and can still lose those. The audit reads both, see [`crate::scenario::old_keys`].

use redrill_node::Word;

use super::prelude::*;
use crate::client::WrittenKey;
use crate::director::Command;
use crate::director::stage::{Reply, Watcher};
use crate::log::trace::NodeNumber;
use crate::scenario::old_keys::{OldKey, old_keys};

/// For the key to reach the replicas, and for a file to be written and synced.
const PAUSE_US: u64 = 1_200_000;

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
        Ending::watch(Preloading { keys, ticks: 0 })
    }

    fn words(&self, wording: &Wording<'_>) -> String {
        wording.clause(&self.target, "gets", "get") + " data from before the run"
    }
}

struct Preloading {
    keys: Vec<OldKey>,
    ticks: u8,
}

impl Watcher for Preloading {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        self.ticks += 1;
        match self.ticks {
            1 => {}
            2 => (0..stage.node_count()).for_each(|node| save(node, stage)),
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

/// With `appendfsync no`, only a rewrite is synced.
fn save(node: NodeNumber, stage: &mut Stage<'_, '_>) {
    let config = stage.director.scenario.config_of(node.into());
    let command = match (config.appendonly, config.get("appendfsync").as_deref()) {
        (true, Some("no")) => "BGREWRITEAOF",
        (false, _) if !config.save.is_empty() => "SAVE",
        _ => return,
    };
    stage.send(node, Command::new(command.to_owned()));
}
