//! Finds the nodes in whatever people have: a state file, or what a server or `redis-cli` printed.

use std::collections::BTreeMap;
use std::ops::Range;

use redrill_node::nodes_conf::NodesConfError;
use redrill_node::{NodeId, SavedNode, SavedState};

use super::error::ImportError;
use super::line_kinds::{Lines, bold_line};
use super::list_doubts::Doubt;
use super::{
    cluster_check, cluster_nodes, config_file, merged, passwords, pasted, shards, short_ids,
    wrapped,
};

pub(crate) struct NodeList {
    pub(crate) nodes: Vec<SavedNode>,
    pub(crate) doubts: Vec<Doubt>,
    /// The lists of `CLUSTER NODES` that count.
    pub(crate) views: Vec<merged::View>,
}

impl NodeList {
    /// Adds [`Doubt::about_slots`].
    pub(crate) fn new(nodes: Vec<SavedNode>, mut doubts: Vec<Doubt>, needs_myself: bool) -> Self {
        doubts.extend(Doubt::about_slots(&nodes, needs_myself));
        Self {
            nodes,
            doubts,
            views: Vec::new(),
        }
    }
}

/// An error about a part of a pasted text.
pub(crate) fn damage(
    text: &str,
    span: Range<usize>,
    field: &'static str,
    problem: String,
) -> NodesConfError {
    let before = &text[..span.start];
    NodesConfError {
        line: 1 + before.matches('\n').count(),
        column: 1 + before
            .bytes()
            .rev()
            .take_while(|byte| *byte != b'\n')
            .count(),
        field,
        problem,
        span,
        hint: "save one whole list in a file: redis-cli CLUSTER NODES > nodes.txt",
    }
}

/// The nodes in a text. `is_state_file` says that it is a complete `nodes.conf`.
pub(crate) fn nodes(text: &str, is_state_file: bool) -> Result<NodeList, ImportError> {
    if config_file::is_configuration(text) {
        return Err(ImportError::Configuration);
    }
    if let Some(line) = bold_line(text) {
        return Err(ImportError::Bold { line });
    }
    if is_state_file {
        let state = SavedState::parse(pasted::without_fences(text).as_bytes())?
            .ok_or(ImportError::Empty)?;
        return Ok(NodeList::new(state.nodes, Vec::new(), true));
    }
    // An error must not repeat a password, and a password can look like a damaged id.
    let read = printed_list(text).or_else(|_| printed_list(&passwords::hidden(text)));
    read.or_else(|error| {
        // Fields of `INFO`, such as `run_id`, look like damaged nodes.
        let lines = Lines::of(text);
        printed_list(&lines.list_with_prose())
            .or_else(|_| printed_list(&lines.list_without_mentions()))
            .or(Err(error))
    })
}

/// The `availability-zone` of nodes. Since Valkey 9.1, `nodes.conf` and `CLUSTER SHARDS` have it.
pub(crate) fn zones(text: &str) -> BTreeMap<NodeId, String> {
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
pub(crate) fn unreached(text: &str) -> Vec<String> {
    let plain = pasted::plain(text);
    let lines = plain.lines().filter_map(|line| {
        let (_, rest) = line.split_once("Could not connect to ")?;
        let (_, rest) = rest.split_once(" at ")?;
        Some(rest.split_once(": ")?.0.to_owned())
    });
    lines.collect()
}

/// The nodes in the output of a command, also if its lines are wrapped.
pub(crate) fn printed_nodes(text: &str) -> Result<Vec<SavedNode>, ImportError> {
    Ok(printed_list(text)?.nodes)
}

/// Whether it is a part of what `CLUSTER SHARDS` or `redis-cli --cluster check` prints.
pub(crate) fn is_cut(text: &str) -> bool {
    text.contains("slots") && (shards::parse(text).is_err() || cluster_check::parse(text).is_err())
}

fn printed_list(text: &str) -> Result<NodeList, ImportError> {
    // The short lines of CLUSTER SHARDS can look like wrapped ones.
    if !text.contains("connected")
        && let Some(nodes) = shards::parse(text)?
    {
        return Ok(merged::last(nodes));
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
    unwrapped_nodes(text)
        .or_else(|error| short_ids::parse(text).ok_or(first_error.unwrap_or(error)))
}

fn unwrapped_nodes(text: &str) -> Result<NodeList, ImportError> {
    let nodes = pasted::only_nodes(&cluster_check::without_ids(text));
    if nodes.contains("connected") {
        let mut list = cluster_nodes::parse(&nodes)?;
        list.doubts
            .extend(pasted::stray_line(text).map(Doubt::StrayLine));
        return Ok(list);
    }
    if let Some(nodes) = cluster_check::parse(text)? {
        return Ok(merged::last(nodes));
    }
    if let Some(nodes) = shards::parse(text)? {
        return Ok(merged::last(nodes));
    }
    if !nodes.trim().is_empty() {
        return Ok(cluster_nodes::parse(&nodes)?);
    }
    Err(match pasted::server_error(text) {
        Some(error) => ImportError::ServerError(error.to_owned()),
        None if text.trim().is_empty() => ImportError::Empty,
        None => ImportError::NoList,
    })
}
