//! Finds the nodes in whatever people have: a state file, or what a server or `redis-cli` printed.

use std::collections::BTreeMap;

use redrill_node::nodes_conf::{NodesConfError, parse_cluster_nodes};
use redrill_node::{NodeId, SavedNode, SavedState};

use super::{
    ImportError, Text, cluster_check, config_file, passwords, pasted, shards, views, wrapped,
};

/// The nodes in a text. `is_state_file` says that it is a complete `nodes.conf`.
pub(super) fn nodes(
    text: &(impl Text + ?Sized),
    is_state_file: bool,
) -> Result<Vec<SavedNode>, ImportError> {
    let words = text.text();
    if config_file::is_configuration(&words) {
        return Err(ImportError::Configuration);
    }
    if is_state_file {
        let state = SavedState::parse(text.bytes())?.ok_or(ImportError::Empty)?;
        return Ok(state.nodes);
    }
    // An error must not repeat a password, and a password can look like a damaged id.
    printed_nodes(&words).or_else(|_| printed_nodes(&passwords::hidden(&words)))
}

/// The `availability-zone` of nodes. Since Valkey 9.1, `nodes.conf` and `CLUSTER SHARDS` have it.
pub(super) fn zones(text: &str) -> BTreeMap<NodeId, String> {
    let of_line = |line: &str| {
        let mut words = line[pasted::id_start(line)?..].split_whitespace();
        let id = NodeId::from_hex(words.next()?.as_bytes()).ok()?;
        let mut fields = words.next()?.split(',');
        let zone = fields.find_map(|field| field.strip_prefix("availability-zone="))?;
        (!zone.is_empty()).then(|| (id, zone.to_owned()))
    };
    let mut zones = shards::zones(text);
    zones.extend(text.lines().filter_map(of_line));
    zones
}

/// The addresses that `redis-cli --cluster check` could not reach. It leaves these nodes out.
pub(super) fn unreached(text: &str) -> Vec<String> {
    let plain = pasted::plain(text);
    let lines = plain.lines().filter_map(|line| {
        let (_, rest) = line.split_once("Could not connect to ")?;
        let (_, rest) = rest.split_once(" at ")?;
        Some(rest.split_once(": ")?.0.to_owned())
    });
    lines.collect()
}

/// The nodes in the output of a command, also if its lines are wrapped.
pub(super) fn printed_nodes(text: &str) -> Result<Vec<SavedNode>, ImportError> {
    // The short lines of CLUSTER SHARDS can look like wrapped ones.
    if let Some(nodes) = shards::parse(text).filter(|_| !text.contains("connected")) {
        return Ok(nodes);
    }
    let mut first_error = None;
    for joined in wrapped::readings(text) {
        match unwrapped_nodes(&joined.text) {
            Ok(nodes) => return Ok(nodes),
            Err(ImportError::Unreadable(error)) => {
                let span = joined.original(error.span.start)..joined.original(error.span.end);
                let error = ImportError::Unreadable(NodesConfError { span, ..error });
                first_error.get_or_insert(error);
            }
            Err(_) => {}
        }
    }
    unwrapped_nodes(text).map_err(|error| first_error.unwrap_or(error))
}

fn unwrapped_nodes(text: &str) -> Result<Vec<SavedNode>, ImportError> {
    let nodes = pasted::only_nodes(text);
    if nodes.contains("connected") {
        return Ok(views::parse(&nodes)?);
    }
    if let Some(nodes) = cluster_check::parse(text)? {
        return Ok(nodes);
    }
    if let Some(nodes) = shards::parse(text) {
        return Ok(nodes);
    }
    if !nodes.trim().is_empty() {
        return Ok(parse_cluster_nodes(nodes.as_bytes())?);
    }
    Err(match pasted::server_error(text) {
        Some(error) => ImportError::ServerError(error.to_owned()),
        None if text.trim().is_empty() => ImportError::Empty,
        None => ImportError::NoList,
    })
}
