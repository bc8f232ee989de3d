//! What the nodes that are down have on their disks, and what `look.sh` would print about that.
//!
//! Simulated files have no bytes. So another run of the seed starts these nodes without a network, and asks them. The time
//! of a file is that of its newest key. The script itself runs on real files in the tests of the command.

use std::collections::BTreeMap;

use redrill_node::NodeId;
use redrill_sim::scenario::{CrashKind, Selector, StepAction};

use crate::broken::Past;
use crate::case::Case;
use crate::cluster::{Cluster, appendonly_of_next_start};
use crate::keys::{self, Keys};
use crate::writes::Writes;

/// Of a command in an append-only file.
const WRITE_BYTES: usize = 70;

pub(crate) struct Files {
    pub(crate) id: NodeId,
    pub(crate) keys: Keys,
    /// Its `nodes.conf`.
    pub(crate) state_file: String,
    /// The fields of its line that are about the node, and those that are about its data.
    of_node: String,
    of_data: String,
}

/// Of all nodes that run or can start. A running node is not restarted: its append-only file has what its memory has.
pub(crate) fn read(case: &Case, past: &Past) -> BTreeMap<usize, Files> {
    if appendonly_of_next_start(&case.scenario).is_none() {
        return loaded_with(None, case, past);
    }
    // Only here can a node have two kinds of file with different keys.
    let mut all = loaded_with(Some(true), case, past);
    for (node, snapshot) in loaded_with(Some(false), case, past) {
        match all.get_mut(&node) {
            Some(files) if files.of_data == snapshot.of_data => {}
            Some(files) => {
                files.keys.extend(snapshot.keys);
                files.of_data = format!("{} {}", files.of_data, snapshot.of_data);
            }
            None => drop(all.insert(node, snapshot)),
        }
    }
    all
}

/// `None` is the value in their `redis.conf`.
fn loaded_with(appendonly: Option<bool>, case: &Case, past: &Past) -> BTreeMap<usize, Files> {
    past.repeat(case, |cluster| {
        cluster.act(StepAction::Block {
            from: Selector::All,
            to: Selector::All,
            port: None,
        });
        let is_stopped =
            |node: &usize| cluster.address(*node).is_none() && case.at.can_start[*node];
        let stopped: Vec<usize> = cluster.nodes().filter(is_stopped).collect();
        for node in &stopped {
            cluster.start_with(*node, appendonly);
        }
        cluster.sleep(2000);
        let each = cluster.nodes().filter_map(|node| {
            let files = of_node(cluster, node, &past.writes)?;
            let may_have_more =
                appendonly.is_none() && stopped.contains(&node) && files.keys.is_empty();
            let other = may_have_more.then(|| beside_empty_file(cluster, node, &past.writes));
            Some((node, other.flatten().unwrap_or(files)))
        });
        each.collect()
    })
}

/// With `appendonly yes`, a node ignores its snapshot.
fn beside_empty_file(cluster: &mut Cluster<'_>, node: usize, writes: &Writes) -> Option<Files> {
    if !cluster.scenario.config_of(node).appendonly {
        return None;
    }
    cluster.end(node, CrashKind::Kill);
    cluster.start_with(node, Some(false));
    cluster.sleep(2000);
    of_node(cluster, node, writes)
}

fn of_node(cluster: &mut Cluster<'_>, node: usize, writes: &Writes) -> Option<Files> {
    let keys = keys::when_loaded(cluster, node)?;
    let info = cluster.ask(node, "INFO").ok()?;
    let field = |name: &str| {
        let mut lines = info.lines();
        lines.find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
    };
    let unix_us: u64 = field("server_time_usec")?.parse().ok()?;
    let start_us = unix_us - cluster.now_us();
    let time_s = (start_us + writes.latest_us(&keys).unwrap_or(0)) / 1_000_000;
    let of_data = if keys.is_empty() {
        String::new()
    } else if field("aof_enabled") == Some("1") {
        let (began_s, bytes) = (start_us / 1_000_000, keys.len() * WRITE_BYTES);
        format!("base-keys=0 base-time={began_s} aof-time={time_s} aof-bytes={bytes}")
    } else {
        let position = position(field).unwrap_or_default();
        format!(
            "snapshot-keys={} snapshot-time={time_s} {position}",
            keys.len()
        )
    };
    let list = cluster.ask(node, "CLUSTER NODES").ok()?;
    let lines = list.lines().filter(|line| !line.contains("handshake"));
    let list: String = lines
        .map(|line| line.replace(",fail?", "") + "\n")
        .collect();
    let own = cluster.state_of(node)?;
    let slot = own
        .slots
        .first()
        .map(|range| format!("slot={}", range.first))
        .or_else(|| master_slot(&list));
    Some(Files {
        id: own.id,
        keys,
        state_file: list + "vars currentEpoch 1000 lastVoteEpoch 0\n",
        of_node: format!("at={} {}", unix_us / 1_000_000, slot.unwrap_or_default()),
        of_data,
    })
}

fn master_slot(list: &str) -> Option<String> {
    let own = list.lines().find(|line| line.contains(" myself,"))?;
    let master = own.split(' ').nth(3)?;
    let line = list.lines().find(|line| line.starts_with(master))?;
    let slot = line.split(' ').nth(8)?.split('-').next()?;
    Some(format!("master-slot={slot}"))
}

/// A master that has loaded a snapshot continues its history under a new id.
fn position<'a>(field: impl Fn(&str) -> Option<&'a str>) -> Option<String> {
    let (id, offset) = if field("role")? == "master" {
        let next: u64 = field("second_repl_offset")?.parse().ok()?;
        (field("master_replid2")?, next - 1)
    } else {
        (
            field("master_replid")?,
            field("master_repl_offset")?.parse().ok()?,
        )
    };
    Some(format!("snapshot-id={id} snapshot-offset={offset}"))
}

impl Files {
    pub(crate) fn line(&self) -> String {
        format!(
            "redrill-files {} {} {} end\n",
            self.id, self.of_node, self.of_data
        )
    }
}
