//! `[[cluster.node]]`: an explicit list of nodes, as written by `redrill import`.

use std::net::{IpAddr, SocketAddr};

use redrill_node::{Engine, NodeId, SLOT_COUNT, SlotRange};
use redrill_sim::scenario::NodeSpec;
use rustc_hash::FxHashMap;

use super::Checker;
use super::cluster::{LAST_PORT, zones};
use crate::drill::diagnostic::Draft;
use crate::drill::read::{AnyValue, OneOrMany};
use crate::drill::schema;
use crate::drill::source::{Span, Spanned};
use crate::drill::suggest::did_you_mean;
use crate::drill::tree::Value;

/// The zones, and the nodes of `[[cluster.node]]` with masters first.
pub(super) fn listed(
    section: &schema::Cluster,
    written: &Spanned<Vec<Spanned<schema::ClusterNode>>>,
    checker: &mut Checker<'_, '_>,
) -> (Vec<String>, Vec<NodeSpec>) {
    report_layout_keys(section, checker);
    if written.value.is_empty() {
        checker.cluster_is_invalid = true;
        checker.add(Draft::error(
            "the cluster has no nodes",
            written.span,
            "empty list",
        ));
    }
    let mut zones = match &section.zones {
        Some(_) => zones(section, checker),
        None => Vec::new(),
    };
    let mut drafts: Vec<NodeDraft<'_>> = Vec::new();
    let errors = checker.diagnostics.count();
    for node in &written.value {
        let draft = NodeDraft::read(node, section.zones.is_some(), &mut zones, checker);
        drafts.extend(draft);
    }
    let has_read_all = checker.diagnostics.count() == errors
        && (written.value.iter()).all(|node| node.value.unreadable.is_empty());
    if zones.is_empty() {
        zones.push("a".to_owned());
    }
    // In the file a replica may come before its master.
    let (masters, replicas): (Vec<_>, Vec<_>) =
        (drafts.into_iter()).partition(|draft| draft.replica_of.is_none());
    let drafts: Vec<NodeDraft<'_>> = masters.into_iter().chain(replicas).collect();
    report_duplicates(&drafts, checker);
    let specs = link_replicas(&drafts, checker);
    if specs.len() < written.value.len() {
        checker.cluster_is_invalid = true;
    }
    if specs.iter().all(|spec| spec.replica_of.is_some()) {
        checker.cluster_is_invalid = true;
        if !specs.is_empty() {
            checker.add(Draft::error(
                "the cluster has no masters",
                written.span,
                "all nodes are replicas",
            ));
        }
    }
    let gap = report_slots(&drafts, checker);
    // A node that could not be read may own the slots that the others lack.
    if has_read_all {
        let span = drafts.first().map_or(written.span, |draft| draft.span);
        checker.unowned = gap.map(|gap| (gap, span));
    }
    (zones, specs)
}

fn report_layout_keys(section: &schema::Cluster, checker: &mut Checker<'_, '_>) {
    let layout = [
        ("masters", section.masters.as_ref().map(|it| it.span)),
        (
            "replicas-per-master",
            section.replicas_per_master.as_ref().map(|it| it.span),
        ),
        ("spares", section.spares.as_ref().map(|it| it.span)),
        ("first-port", section.first_port.as_ref().map(|it| it.span)),
    ];
    for (key, span) in layout {
        if let Some(span) = span {
            checker.add(
                Draft::error(
                    format!("`{key}` cannot be combined with [[cluster.node]]"),
                    span,
                    "the nodes are listed explicitly",
                )
                .help("remove one of them"),
            );
        }
    }
}

struct NodeDraft<'a> {
    span: Span,
    name: &'a Spanned<String>,
    id: Option<(NodeId, Span)>,
    address: (Option<IpAddr>, u16, Span),
    zone: usize,
    slots: Vec<(SlotRange, Span)>,
    replica_of: Option<&'a Spanned<String>>,
    config_epoch: u64,
    engine: Option<Engine>,
    is_spare: bool,
}

impl<'a> NodeDraft<'a> {
    fn read(
        written: &'a Spanned<schema::ClusterNode>,
        zones_are_fixed: bool,
        zones: &mut Vec<String>,
        checker: &mut Checker<'_, '_>,
    ) -> Option<Self> {
        let node = &written.value;
        let missing = |key: &str, example: &str| {
            Draft::error(
                format!("this node has no `{key}`"),
                written.span,
                format!("missing `{key}`"),
            )
            .help(format!("add {example}"))
        };
        for (is_missing, key, example) in [
            (node.name.is_none(), "name", "name = \"m1\""),
            (
                node.address.is_none(),
                "address",
                "address = \"10.0.0.1:6379\"",
            ),
        ] {
            if is_missing {
                checker.add_missing(key, &node.unreadable, |key| missing(key, example));
            }
        }
        for name in [&node.name, &node.zone].into_iter().flatten() {
            checker.check_name(name);
        }
        let id = match &node.id {
            None => None,
            Some(id) => match id.value.parse::<NodeId>() {
                Ok(parsed) => Some((parsed, id.span)),
                Err(error) => {
                    checker.add(Draft::error("invalid node id", id.span, error.to_string()));
                    None
                }
            },
        };
        let zone = match &node.zone {
            None => 0,
            Some(zone) => match zones.iter().position(|known| *known == zone.value) {
                Some(index) => index,
                None if zones_are_fixed => {
                    let help = did_you_mean(&zone.value, zones.iter().map(String::as_str));
                    checker.add(
                        Draft::error(
                            format!("unknown zone `{}`", zone.value),
                            zone.span,
                            "not in `zones`",
                        )
                        .help_if(help),
                    );
                    0
                }
                None => {
                    zones.push(zone.value.clone());
                    zones.len() - 1
                }
            },
        };
        let slots =
            (node.slots.as_ref()).map_or_else(Vec::new, |slots| slot_ranges(&slots.value, checker));
        if let (Some(master), Some(slots)) = (&node.replica_of, &node.slots) {
            checker.add(
                Draft::error(
                    "a replica cannot own slots",
                    slots.span,
                    "slots of a replica",
                )
                .also(master.span, "replica of this master"),
            );
        }
        Some(Self {
            span: written.span,
            name: node.name.as_ref()?,
            id,
            address: address(node.address.as_ref()?, checker)?,
            zone,
            slots,
            replica_of: node.replica_of.as_ref(),
            config_epoch: node.config_epoch.as_ref().map_or(0, |epoch| epoch.value),
            engine: node.engine.as_ref().map(|engine| checker.engine(engine)),
            is_spare: is_spare(node, checker),
        })
    }
}

fn is_spare(node: &schema::ClusterNode, checker: &mut Checker<'_, '_>) -> bool {
    let Some(spare) = node.spare.as_ref().filter(|spare| spare.value) else {
        return false;
    };
    let belongs = node.slots.as_ref().map(|slots| slots.span);
    let belongs = belongs.or(node.replica_of.as_ref().map(|master| master.span));
    if let Some(span) = belongs {
        let draft = Draft::error(
            "a spare node belongs to no cluster yet",
            spare.span,
            "spare",
        );
        checker.add(
            draft
                .also(span, "a place in the cluster")
                .help("remove one of them"),
        );
    }
    true
}

fn address(
    text: &Spanned<String>,
    checker: &mut Checker<'_, '_>,
) -> Option<(Option<IpAddr>, u16, Span)> {
    let written = text.value.trim();
    let parsed = match written.parse::<SocketAddr>() {
        Ok(address) => Some((Some(address.ip()), address.port())),
        Err(_) => match written.strip_prefix(':').unwrap_or(written).parse::<u16>() {
            Ok(port) => Some((None, port)),
            Err(_) => None,
        },
    };
    let fits = parsed.filter(|(_, port)| (1..=LAST_PORT).contains(&u64::from(*port)));
    if fits.is_none() {
        checker.add(
            Draft::error(
                "invalid address",
                text.span,
                "expected an IP address and a port",
            )
            .help(format!(
                "write \"10.0.0.1:6379\"; the port must be 1 to {LAST_PORT}"
            )),
        );
    }
    fits.map(|(ip, port)| (ip, port, text.span))
}

pub(super) fn slot_ranges(
    written: &OneOrMany<AnyValue>,
    checker: &mut Checker<'_, '_>,
) -> Vec<(SlotRange, Span)> {
    let mut ranges = Vec::new();
    for entry in &written.0 {
        let range = if let Value::Integer(slot) = entry.value.0 {
            u16::try_from(slot).ok().map(|slot| (slot, slot))
        } else if let Value::Text(text) = &entry.value.0 {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            let slot = |text: &str| text.trim().parse::<u16>().ok();
            slot(first).zip(slot(last))
        } else {
            None
        };
        match range.filter(|(first, last)| first <= last && usize::from(*last) < SLOT_COUNT) {
            Some((first, last)) => ranges.push((SlotRange { first, last }, entry.span)),
            None => checker.add(
                Draft::error("invalid range of slots", entry.span, "expected 0 to 16383")
                    .help("write \"0-5460\" for a range, or 42 for one slot"),
            ),
        }
    }
    ranges
}

fn report_duplicates(drafts: &[NodeDraft<'_>], checker: &mut Checker<'_, '_>) {
    let mut names = FxHashMap::default();
    let mut addresses = FxHashMap::default();
    let mut ids = FxHashMap::default();
    for draft in drafts {
        let (ip, port, span) = draft.address;
        if let Some(first) = names.insert(draft.name.value.as_str(), draft.name.span) {
            checker.add(
                Draft::error(
                    format!("two nodes have the name `{}`", draft.name.value),
                    draft.name.span,
                    "the second",
                )
                .also(first, "the first"),
            );
        }
        if let Some(first) = addresses.insert((ip, port), span) {
            checker.add(
                Draft::error("two nodes have the same address", span, "the second")
                    .also(first, "the first"),
            );
        }
        if let Some((id, span)) = draft.id
            && let Some(first) = ids.insert(id, span)
        {
            checker.add(
                Draft::error("two nodes have the same id", span, "the second")
                    .also(first, "the first"),
            );
        }
    }
}

fn link_replicas(drafts: &[NodeDraft<'_>], checker: &mut Checker<'_, '_>) -> Vec<NodeSpec> {
    let mut specs = Vec::new();
    for draft in drafts {
        let replica_of = match draft.replica_of {
            None => None,
            Some(name) => {
                let master = (drafts.iter()).position(|other| other.name.value == name.value);
                match master.map(|index| (index, &drafts[index])) {
                    Some((index, other)) if other.replica_of.is_none() => Some(index),
                    Some((_, other)) => {
                        checker.add(
                            Draft::error(
                                format!("`{}` is itself a replica", name.value),
                                name.span,
                                "expected a master",
                            )
                            .also(other.name.span, "defined here"),
                        );
                        continue;
                    }
                    None => {
                        let names = drafts.iter().map(|other| other.name.value.as_str());
                        checker.add(
                            Draft::error(
                                format!("there is no node `{}`", name.value),
                                name.span,
                                "unknown node",
                            )
                            .help_if(did_you_mean(&name.value, names)),
                        );
                        continue;
                    }
                }
            }
        };
        specs.push(NodeSpec {
            name: draft.name.value.clone(),
            id: draft.id.map(|(id, _)| id),
            ip: draft.address.0,
            port: draft.address.1,
            zone: draft.zone,
            replica_of,
            slots: draft.slots.iter().map(|(range, _)| *range).collect(),
            config_epoch: draft.config_epoch,
            config: None,
            engine: draft.engine,
            is_spare: draft.is_spare,
        });
    }
    specs
}

/// Reports slots with two owners, and returns the first range without an owner.
fn report_slots(drafts: &[NodeDraft<'_>], checker: &mut Checker<'_, '_>) -> Option<SlotRange> {
    let mut ranges: Vec<(SlotRange, Span)> = (drafts.iter())
        .flat_map(|draft| draft.slots.iter().copied())
        .collect();
    ranges.sort_by_key(|(range, _)| *range);
    let mut next = 0_usize;
    let mut before: Option<Span> = None;
    let mut gap: Option<SlotRange> = None;
    let mut note_gap = |from: usize, to: usize| {
        gap.get_or_insert(SlotRange {
            first: from as u16,
            last: (to - 1) as u16,
        });
    };
    for (range, span) in &ranges {
        let (first, end) = (usize::from(range.first), usize::from(range.last) + 1);
        if first < next {
            let message = format!("slot {first} has two owners");
            let draft = Draft::error(message, *span, "owned here");
            checker.add(match before {
                Some(before) => draft.also(before, "and here"),
                None => draft,
            });
        } else if first > next {
            note_gap(next, first);
        }
        if end > next {
            next = end;
            before = Some(*span);
        }
    }
    if next < SLOT_COUNT {
        note_gap(next, SLOT_COUNT);
    }
    gap
}
