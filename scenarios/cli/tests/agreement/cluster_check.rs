//! What `redis-cli --cluster check` prints for these replies. It leaves out the nodes that have failed.

use std::collections::{BTreeMap, BTreeSet};

use crate::design::address;
use crate::replies::{NodeReplies, Replies};

pub(crate) fn print(replies: &Replies) -> String {
    let witness = replies.witness();
    let mut text = String::new();
    let mut nodes = vec![witness];
    for line in witness.lines() {
        if line.flags.contains(&"myself") || line.flags.contains(&"noaddr") {
            continue;
        }
        match replies
            .nodes
            .iter()
            .find(|peer| address(peer.node) == line.address)
        {
            None => {
                text += &format!(
                    "Could not connect to Redis at {}: Connection refused\n",
                    line.address
                )
            }
            Some(_) if line.flags.contains(&"fail") => {}
            Some(peer) => nodes.push(peer),
        }
    }
    text += &totals(&nodes);
    text += &format!(
        ">>> Performing Cluster Check (using node {})\n",
        address(witness.node)
    );
    text.extend(nodes.iter().map(|node| entry(node, &nodes)));
    text += if nodes.iter().all(|node| owners(node) == owners(witness)) {
        "[OK] All nodes agree about slots configuration.\n"
    } else {
        "[ERR] Nodes don't agree about configuration!\n"
    };
    text += &open_slots(&nodes);
    text += ">>> Check slots coverage...\n";
    let covered: BTreeSet<_> = nodes.iter().flat_map(|node| slots(node)).collect();
    text + if covered.len() == redrill_node::SLOT_COUNT {
        "[OK] All 16384 slots covered.\n"
    } else {
        "[ERR] Not all 16384 slots are covered by nodes.\n"
    }
}

fn slots(node: &NodeReplies) -> Vec<u16> {
    let ranges = node.myself().slots.into_iter().flat_map(|range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        first.parse::<u16>().unwrap()..=last.parse().unwrap()
    });
    ranges.collect()
}

fn owners(node: &NodeReplies) -> BTreeMap<&str, Vec<&str>> {
    let with_slots = node.lines().filter(|line| !line.slots.is_empty());
    with_slots.map(|line| (line.id, line.slots)).collect()
}

fn replica_count(master: &NodeReplies, nodes: &[&NodeReplies]) -> usize {
    let id = master.myself().id;
    nodes
        .iter()
        .filter(|node| node.myself().master == id)
        .count()
}

fn totals(nodes: &[&NodeReplies]) -> String {
    let masters: Vec<_> = nodes.iter().filter(|node| !node.is_replica()).collect();
    let mut text = String::new();
    for master in &masters {
        text += &format!(
            "{} ({}...) -> {} keys | {} slots | {} slaves.\n",
            address(master.node),
            &master.myself().id[..8],
            master.keys.len(),
            slots(master).len(),
            replica_count(master, nodes)
        );
    }
    let keys: usize = masters.iter().map(|master| master.keys.len()).sum();
    let mean = keys as f64 / redrill_node::SLOT_COUNT as f64;
    format!(
        "{text}[OK] {keys} keys in {} masters.\n{mean:.2} keys per slot on average.\n",
        masters.len()
    )
}

fn entry(node: &NodeReplies, nodes: &[&NodeReplies]) -> String {
    let own = node.myself();
    let head = format!("{} {}", own.id, address(node.node));
    if node.is_replica() {
        return format!(
            "S: {head}\n   slots: (0 slots) slave\n   replicates {}\n",
            own.master
        );
    }
    let ranges: Vec<_> = own.slots.iter().map(|range| format!("[{range}]")).collect();
    let text = format!(
        "M: {head}\n   slots:{} ({} slots) master\n",
        ranges.join(","),
        slots(node).len()
    );
    match replica_count(node, nodes) {
        0 => text,
        count => format!("{text}   {count} additional replica(s)\n"),
    }
}

fn open_slots(nodes: &[&NodeReplies]) -> String {
    let mut text = ">>> Check for open slots...\n".to_owned();
    let mut open = BTreeSet::new();
    for node in nodes {
        for mark in node.myself().open_slots {
            let (slot, rest) = mark[1..].split_once('-').unwrap();
            let state = if rest.starts_with('>') {
                "migrating"
            } else {
                "importing"
            };
            text += &format!(
                "[WARNING] Node {} has slots in {state} state {slot}.\n",
                address(node.node)
            );
            open.insert(slot);
        }
    }
    if !open.is_empty() {
        let open: Vec<_> = open.into_iter().collect();
        text += &format!(
            "[WARNING] The following slots are open: {}.\n",
            open.join(",")
        );
    }
    text
}
