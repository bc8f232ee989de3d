//! Reads one or more lists of `CLUSTER NODES`: `redis-cli --cluster call` prints that of each node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::Range;

use redrill_node::NodeId;
use redrill_node::nodes_conf::{NodesConfError, parse_cluster_nodes};

use super::lists::{NodeList, damage};
use super::merged;

/// Length of a node id, in hexadecimal digits.
const ID_LENGTH: usize = 40;

const MYSELF: &str = "myself,";

/// The nodes in all lists of the text.
///
/// # Errors
/// [`NodesConfError`] with the position of an invalid field.
pub(crate) fn parse(text: &str) -> Result<NodeList, NodesConfError> {
    let (text, names) = without_names(text);
    let mut views = Vec::new();
    let mut seen = BTreeSet::new();
    let ranges = views_of(&text);
    for view in &ranges {
        check_one_cluster(&text, view.clone(), &mut seen)?;
    }
    for view in ranges {
        let start = view.start;
        views.push(
            parse_cluster_nodes(text[view].as_bytes()).map_err(|error| NodesConfError {
                span: error.span.start + start..error.span.end + start,
                ..error
            })?,
        );
    }
    let mut list = merged::newest(views);
    for node in &mut list.nodes {
        if node.hostname.is_none() {
            node.hostname = names.get(&node.id).map(|name| name.as_str().into());
        }
    }
    Ok(list)
}

/// Where each list is. A new one starts with a node that the current one already has, or with a second `myself`.
fn views_of(text: &str) -> Vec<Range<usize>> {
    let mut views = Vec::new();
    let mut seen = BTreeSet::new();
    let (mut start, mut end) = (0, 0);
    for line in text.split_inclusive('\n') {
        let marks = id_of(line)
            .into_iter()
            .chain(line.contains(MYSELF).then_some(MYSELF));
        if marks.clone().any(|mark| seen.contains(mark)) {
            views.push(start..end);
            start = end;
            seen.clear();
        }
        seen.extend(marks);
        end += line.len();
    }
    views.push(start..end);
    for next in 1..views.len() {
        let start = true_start(text, &views[next - 1], &views[next]);
        views[next - 1].end = start;
        views[next].start = start;
    }
    views
}

/// A list that only its `myself` has begun may begin earlier: the lines before it are its own if it lacks their nodes.
fn true_start(text: &str, earlier: &Range<usize>, next: &Range<usize>) -> usize {
    let [before, after] = [earlier, next].map(|view| &text[view.clone()]);
    let first_id = after.lines().next().and_then(id_of);
    if before.lines().any(|line| id_of(line) == first_id) {
        return next.start;
    }
    let ids: BTreeSet<&str> = after.lines().filter_map(id_of).collect();
    let is_own =
        |line: &&str| !line.contains(MYSELF) && id_of(line).is_none_or(|id| !ids.contains(id));
    let own = before.split_inclusive('\n').rev().take_while(is_own);
    next.start - own.map(str::len).sum::<usize>()
}

fn id_of(line: &str) -> Option<&str> {
    line.split_whitespace()
        .next()
        .filter(|word| word.len() == ID_LENGTH)
}

/// A list must have a node in common with those before it, whose ids are `seen`.
fn check_one_cluster<'a>(
    text: &'a str,
    view: Range<usize>,
    seen: &mut BTreeSet<&'a str>,
) -> Result<(), NodesConfError> {
    let ids = || text[view.clone()].lines().filter_map(id_of);
    let is_foreign = !seen.is_empty() && !ids().any(|id| seen.contains(id));
    seen.extend(ids());
    let Some(offset) = text[view.clone()].find(MYSELF).filter(|_| is_foreign) else {
        return Ok(());
    };
    let start = view.start + offset;
    let problem = "the text has two lists with different nodes: they are of two clusters, or a node is new or has lost its \
                   nodes.conf";
    Err(damage(
        text,
        start..start + MYSELF.len(),
        "flags",
        problem.to_owned(),
    ))
}

/// Replaces host names by spaces where Redis has an IP address. Managed services and proxies write them there.
fn without_names(text: &str) -> (String, BTreeMap<NodeId, String>) {
    let mut names = BTreeMap::new();
    let mut bytes = text.as_bytes().to_vec();
    for line in text.lines() {
        let mut words = line.split_whitespace();
        let id = words
            .next()
            .and_then(|word| NodeId::from_hex(word.as_bytes()).ok());
        let (Some(id), Some(address)) = (id, words.next()) else {
            continue;
        };
        let Some((host, _)) = address.split('@').next().and_then(|it| it.rsplit_once(':')) else {
            continue;
        };
        if is_name(host) {
            let start = address.as_ptr() as usize - text.as_ptr() as usize;
            bytes[start..start + host.len()].fill(b' ');
            names.insert(id, host.to_owned());
        }
    }
    // Names are ASCII, so this is still valid.
    (String::from_utf8(bytes).unwrap_or_default(), names)
}

/// Whether this is a host name. A damaged IP address is not.
fn is_name(host: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    host.parse::<IpAddr>().is_err()
        && host.bytes().all(fits)
        && host.bytes().any(|byte| byte.is_ascii_alphabetic())
}
