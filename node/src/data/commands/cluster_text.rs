//! Replies of `CLUSTER` that describe nodes, slots and links.

use std::fmt::Write;

use super::redirect::preferred_endpoint;
use crate::config::EndpointType;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::node::Node;
use redrill_cluster::wire::nodes_conf::ip_text;
use redrill_cluster::{Link, MYSELF, MessageKind, Peer, PeerIndex, saved_node};

/// `CLUSTER NODES`: one line for each node.
pub(super) fn nodes(node: &Node) -> String {
    let mut lines = String::new();
    for (index, _) in node.cluster.nodes().peers() {
        saved_node(node.cluster.nodes(), index).describe(&mut lines);
        lines.push('\n');
    }
    lines
}

/// The line of one node in `CLUSTER NODES`.
pub(super) fn node(node: &Node, index: PeerIndex) -> String {
    let mut line = String::new();
    saved_node(node.cluster.nodes(), index).describe(&mut line);
    line
}

/// Appends formatted text. Writing to a string cannot fail.
fn put(out: &mut String, text: std::fmt::Arguments<'_>) {
    let _infallible = out.write_fmt(text);
}

/// `CLUSTER INFO`.
pub(super) fn info(node: &Node) -> String {
    let cluster = node.cluster.nodes();
    let (mut assigned, mut failed, mut suspected) = (0, 0, 0);
    for (slots, owner) in cluster.owned_ranges() {
        let count = slots.count();
        assigned += count;
        if cluster[owner].is_failed() {
            failed += count;
        } else if cluster[owner].is_timed_out() {
            suspected += count;
        }
    }
    let myself = cluster.myself();
    let epoch_of = myself
        .replica_of
        .filter(|_| myself.is_replica())
        .unwrap_or(MYSELF);
    let mut out = String::new();
    let mut line = |name: &str, value: &dyn std::fmt::Display| {
        put(&mut out, format_args!("{name}:{value}\r\n"));
    };
    line(
        "cluster_state",
        if node.cluster.is_ok() { &"ok" } else { &"fail" },
    );
    line("cluster_slots_assigned", &assigned);
    line("cluster_slots_ok", &(assigned - failed - suspected));
    line("cluster_slots_pfail", &suspected);
    line("cluster_slots_fail", &failed);
    line("cluster_known_nodes", &cluster.node_count());
    line("cluster_size", &node.cluster.size());
    line("cluster_current_epoch", &node.cluster.current_epoch());
    line("cluster_my_epoch", &cluster[epoch_of].config_epoch);
    for (counters, direction) in [
        (node.cluster.messages_sent(), "sent"),
        (node.cluster.messages_received(), "received"),
    ] {
        for (count, kind) in counters.iter().zip(MessageKind::ALL) {
            if *count > 0 {
                line(
                    &format!("cluster_stats_messages_{}_{direction}", kind.name()),
                    count,
                );
            }
        }
        let total: u64 = counters.iter().sum();
        line(&format!("cluster_stats_messages_{direction}"), &total);
    }
    let exceeded = node.data.clients.stats.links_over_limit;
    line("total_cluster_links_buffer_limit_exceeded", &exceeded);
    out
}

/// `CLUSTER SLOTS` (`clusterReplyMultiBulkSlots`).
pub(super) fn slot_map(node: &Node) -> Reply {
    let cluster = node.cluster.nodes();
    let ranges = cluster.owned_ranges().map(|(range, owner)| {
        let mut parts = vec![
            Reply::Integer(i64::from(range.first)),
            Reply::Integer(i64::from(range.last)),
            contact(&node.data, &cluster[owner]),
        ];
        let replicas = cluster[owner].replicas.iter().copied();
        let available = replicas.filter(|&replica| is_available(node, replica));
        parts.extend(available.map(|replica| contact(&node.data, &cluster[replica])));
        Reply::Array(parts)
    });
    Reply::Array(ranges.collect())
}

/// The address at which clients reach a node (`addNodeToNodeReply`): the preferred endpoint, and
/// the other known endpoints as metadata.
fn contact(data: &Data, peer: &Peer) -> Reply {
    let preferred = data.config.cluster_preferred_endpoint_type;
    let mut metadata = Vec::new();
    if preferred != EndpointType::Ip {
        metadata.push(("ip", Reply::bulk(ip_text(peer.address.ip))));
    }
    if preferred != EndpointType::Hostname
        && let Some(hostname) = hostname(peer)
    {
        metadata.push(("hostname", Reply::bulk(hostname.to_owned())));
    }
    let endpoint = match preferred {
        EndpointType::Ip | EndpointType::Hostname => Reply::bulk(preferred_endpoint(data, peer)),
        EndpointType::UnknownEndpoint => Reply::Nil,
    };
    Reply::Array(vec![
        endpoint,
        Reply::Integer(i64::from(peer.address.port)),
        Reply::bulk(peer.id.to_string()),
        Reply::fields(metadata),
    ])
}

fn hostname(peer: &Peer) -> Option<&str> {
    peer.hostname.as_deref().filter(|name| !name.is_empty())
}

/// Whether a replica is up and has received data (`isReplicaAvailable`).
fn is_available(node: &Node, index: PeerIndex) -> bool {
    !node.cluster.nodes()[index].is_failed() && offset_of(node, index) != 0
}

fn offset_of(node: &Node, index: PeerIndex) -> u64 {
    if index == MYSELF {
        node.cluster.replication_offset(&node.data)
    } else {
        node.cluster.nodes()[index].offset
    }
}

/// `CLUSTER SHARDS` (`clusterReplyShards`).
pub(super) fn shards(node: &Node) -> Reply {
    let cluster = node.cluster.nodes();
    let masters = cluster.peers().filter(|(_, peer)| peer.is_master());
    let shards = masters.map(|(index, master)| {
        let ranges = master.slots.ranges();
        let bounds = ranges.iter().flat_map(|range| [range.first, range.last]);
        let members = std::iter::once(index).chain(master.replicas.iter().copied());
        let slots = Reply::Array(bounds.map(|slot| Reply::Integer(i64::from(slot))).collect());
        let nodes = Reply::Array(members.map(|member| shard_node(node, member)).collect());
        Reply::fields([("slots", slots), ("nodes", nodes)])
    });
    Reply::Array(shards.collect())
}

/// `addNodeDetailsToShardReply`.
fn shard_node(node: &Node, index: PeerIndex) -> Reply {
    let peer = &node.cluster.nodes()[index];
    let offset = offset_of(node, index);
    let mut pairs = vec![("id", Reply::bulk(peer.id.to_string()))];
    if peer.address.port != 0 {
        pairs.push(("port", Reply::Integer(i64::from(peer.address.port))));
    }
    pairs.push(("ip", Reply::bulk(ip_text(peer.address.ip))));
    pairs.push((
        "endpoint",
        Reply::bulk(preferred_endpoint(&node.data, peer)),
    ));
    if let Some(hostname) = hostname(peer) {
        pairs.push(("hostname", Reply::bulk(hostname.to_owned())));
    }
    let role = if peer.is_replica() {
        "replica"
    } else {
        "master"
    };
    let health = if peer.is_failed() {
        "fail"
    } else if peer.is_replica() && offset == 0 {
        "loading"
    } else {
        "online"
    };
    pairs.push(("role", Reply::bulk(role)));
    pairs.push(("replication-offset", Reply::Integer(offset as i64)));
    pairs.push(("health", Reply::bulk(health)));
    Reply::fields(pairs)
}

/// `CLUSTER LINKS` (`addReplyClusterLinkDescription`). The shell has the send buffers, so their
/// sizes are 0 here.
pub(super) fn links(node: &Node) -> Reply {
    let cluster = node.cluster.nodes();
    let of_peer = |peer: &Peer| {
        let ends = [peer.link(), peer.inbound_link].into_iter().flatten();
        let links: Vec<Reply> = ends
            .filter_map(|link| cluster.link(link))
            .map(|link| describe_link(&link, peer))
            .collect();
        links
    };
    Reply::Array(
        cluster
            .peers()
            .flat_map(|(_, peer)| of_peer(peer))
            .collect(),
    )
}

fn describe_link(link: &Link, peer: &Peer) -> Reply {
    let direction = if link.inbound { "from" } else { "to" };
    // While a link connects, the event loop waits until it is writable.
    let events = if link.inbound || link.up { "r" } else { "w" };
    Reply::fields(vec![
        ("direction", Reply::bulk(direction)),
        ("node", Reply::bulk(peer.id.to_string())),
        ("create-time", Reply::Integer(link.created.0)),
        ("events", Reply::bulk(events)),
        ("send-buffer-allocated", Reply::Integer(0)),
        ("send-buffer-used", Reply::Integer(0)),
    ])
}
