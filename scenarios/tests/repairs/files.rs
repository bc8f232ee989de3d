//! What the nodes that are down have on their disks, and what `look.sh` would print about that.
//!
//! Simulated files have no bytes. So another run of the seed starts these nodes without a network, and asks them. The time
//! of a file is that of its newest key. The script itself runs on real files in the tests of the command.

use std::collections::BTreeMap;

use redrill::sim::scenario::{Selector, StepAction};
use redrill_node::NodeId;

use crate::broken::Past;
use crate::case::Case;
use crate::cluster::Cluster;
use crate::keys::{self, Keys};
use crate::writes::Writes;

const MOST_LOADING_S: usize = 600;

pub(crate) struct Files {
    pub(crate) id: NodeId,
    pub(crate) keys: Keys,
    /// The fields of its line.
    fields: String,
}

/// Of all nodes that run or can start. A running node is not restarted: its append-only file has what its memory has.
pub(crate) fn read(case: &Case, past: &Past) -> BTreeMap<usize, Files> {
    past.repeat(case, |cluster| {
        cluster.act(StepAction::Block {
            from: Selector::All,
            to: Selector::All,
            port: None,
        });
        for node in cluster.nodes().filter(|node| case.can_start[*node]) {
            cluster.start(node);
        }
        cluster.sleep(2000);
        let each = cluster.nodes();
        each.filter_map(|node| Some((node, of_node(cluster, node, &past.writes)?)))
            .collect()
    })
}

fn of_node(cluster: &mut Cluster<'_>, node: usize, writes: &Writes) -> Option<Files> {
    let keys = (0..MOST_LOADING_S).find_map(|_| {
        let loaded = keys::on(cluster, node);
        let has_ended = cluster.address(node).is_none();
        if loaded.is_none() && !has_ended {
            cluster.sleep(1000);
            return None;
        }
        Some(loaded)
    })??;
    let info = cluster.ask(node, "INFO").ok()?;
    let field = |name: &str| {
        let mut lines = info.lines();
        lines.find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
    };
    let unix_us: u64 = field("server_time_usec")?.parse().ok()?;
    let start_us = unix_us - cluster.now_us();
    let time_s = (start_us + writes.latest_us(&keys).unwrap_or(0)) / 1_000_000;
    let fields = if keys.is_empty() {
        String::new()
    } else if field("aof_enabled") == Some("1") {
        format!("aof-time={time_s} aof-bytes={}", keys.len())
    } else {
        let position = position(field).unwrap_or_default();
        format!(
            "snapshot-keys={} snapshot-time={time_s} {position}",
            keys.len()
        )
    };
    let own = cluster.state_of(node)?;
    let slot = own
        .slots
        .first()
        .map(|range| format!("slot={}", range.first));
    Some(Files {
        id: own.id,
        keys,
        fields: format!(
            "at={} {} {fields}",
            unix_us / 1_000_000,
            slot.unwrap_or_default()
        ),
    })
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
        format!("redrill-files {} {} end\n", self.id, self.fields)
    }
}
