//! `--zone NAME=...`: assigns the nodes of a cluster to zones.

use std::collections::BTreeSet;

use super::imported::NamedNode;
use crate::import::read::error::ImportError;
use crate::import::read::node_line::address;
use redrill::drill::node_patterns::{NodeNames, ZoneRule};

/// Sets the zone of every node. Returns the zones in the order of the options.
pub(crate) fn assign(
    nodes: &mut [NamedNode],
    rules: &[ZoneRule],
) -> Result<Vec<String>, ImportError> {
    if rules.is_empty() {
        return Ok(announced(nodes));
    }
    let mut unassigned = Vec::new();
    for named in nodes.iter_mut() {
        let mut matching = (rules.iter())
            .filter(|rule| {
                rule.patterns
                    .iter()
                    .any(|pattern| names_of(named).matches(pattern))
            })
            .map(|rule| &rule.name);
        let first = matching.next();
        let second = matching.find(|name| Some(*name) != first);
        match (first, second) {
            (None, _) => unassigned.push(format!("{} ({})", named.name, address(&named.node))),
            (Some(zone), None) => named.zone = zone.clone(),
            (Some(first), Some(second)) => {
                return Err(ImportError::TwoZones {
                    node: address(&named.node),
                    first: first.clone(),
                    second: second.clone(),
                });
            }
        }
    }
    if !unassigned.is_empty() {
        return Err(ImportError::NoZone(unassigned));
    }
    let mut zones: Vec<String> = Vec::new();
    for rule in rules {
        let unmatched = (rule.patterns.iter())
            .find(|pattern| !nodes.iter().any(|named| names_of(named).matches(pattern)));
        if let Some(pattern) = unmatched {
            return Err(ImportError::NoSuchNode {
                zone: rule.name.clone(),
                pattern: pattern.clone(),
            });
        }
        if !zones.contains(&rule.name) {
            zones.push(rule.name.clone());
        }
    }
    Ok(zones)
}

/// The zone of nodes that name none, if others do.
pub(crate) const UNKNOWN: &str = "unknown";

/// Keeps the zones that the nodes name themselves. If none does, all are in one zone.
fn announced(nodes: &mut [NamedNode]) -> Vec<String> {
    let are_named = nodes.iter().any(|named| !named.zone.is_empty());
    for named in nodes.iter_mut() {
        named.zone = match named.zone.trim() {
            "" if are_named => UNKNOWN.to_owned(),
            "" => "a".to_owned(),
            // Selectors use these characters.
            zone => zone.replace([',', ':', ' '], "-"),
        };
    }
    let zones: BTreeSet<&String> = nodes.iter().map(|named| &named.zone).collect();
    zones.into_iter().cloned().collect()
}

fn names_of(named: &NamedNode) -> NodeNames<'_> {
    NodeNames {
        name: &named.name,
        ip: named.node.address.ip,
        port: named.node.address.port,
        hostname: named.node.hostname.as_deref(),
    }
}
