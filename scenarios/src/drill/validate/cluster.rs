//! `[cluster]`: the nodes, their zones and their slots.

use redrill_node::{SLOT_COUNT, SlotRange};
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::limits::NODES;
use redrill_sim::scenario::caveat::Bearing;
use redrill_sim::scenario::{Cluster, Formation, NodeSpec};

use super::Checker;
use super::cluster_nodes::listed;
use crate::drill::diagnostic::Draft;
use crate::drill::read::{Context, FromNode};
use crate::drill::schema;
use crate::drill::source::Spanned;
use crate::drill::suggest::did_you_mean;

/// Default port of the first node.
const FIRST_PORT: u64 = 7000;

/// Highest client port for which the cluster bus port (port + 10000) is valid.
pub(super) const LAST_PORT: u64 = 55_535;

/// The replicas of a master are named by a letter.
const MAX_REPLICAS_PER_MASTER: u64 = 26;

pub(super) fn cluster(
    written: Option<&Spanned<schema::Cluster>>,
    checker: &mut Checker<'_, '_>,
) -> Cluster {
    let default = schema::Cluster::default();
    let section = written.map_or(&default, |section| &section.value);
    let formation = formation(section, checker);
    let (zones, nodes) = match &section.nodes {
        Some(nodes) => listed(section, nodes, checker),
        None => {
            let zones = zones(section, checker);
            let nodes = default_layout(section, zones.len(), checker);
            (zones, nodes)
        }
    };
    let cluster = Cluster {
        zones,
        nodes,
        formation,
        starts_apart_us: section.starts_apart.as_ref().map(|period| period.value.us),
    };
    if let Some(zones) = &section.zones {
        warn_of_weak_zones(&cluster, zones, checker);
    }
    cluster
}

/// `[cluster.engines]`: the engines of single nodes, by name.
pub(super) fn set_engines(
    written: Option<&Spanned<schema::Cluster>>,
    cluster: &mut Cluster,
    checker: &mut Checker<'_, '_>,
) {
    let engines = written.and_then(|section| section.value.engines.as_ref());
    for entry in engines.map_or(&[][..], |engines| &engines.value.entries) {
        let mut context = Context {
            sources: checker.sources,
            diagnostics: &mut *checker.diagnostics,
        };
        let Some(engine) = String::from_node(&entry.value, &mut context) else {
            continue;
        };
        let engine = checker.engine(&Spanned::new(engine, entry.value.span));
        let name = &entry.key.value;
        let node = cluster.nodes.iter_mut().find(|node| node.name == *name);
        match node {
            Some(node) => node.engine = Some(engine),
            None if checker.cluster_is_invalid => {}
            None => {
                let names = cluster.nodes.iter().map(|node| node.name.as_str());
                let message = format!("there is no node `{name}`");
                let draft = Draft::error(message, entry.key.span, "not a node of this drill");
                checker.add(draft.help_if(did_you_mean(name, names)));
            }
        }
    }
}

/// Distributes the slots over the masters as `redis-cli --cluster create` does.
#[must_use]
pub fn even_slots(masters: usize) -> Vec<SlotRange> {
    let per_master = SLOT_COUNT as f64 / masters.max(1) as f64;
    let mut first = 0;
    (1..=masters)
        .map(|number| {
            let last = match number == masters {
                true => SLOT_COUNT - 1,
                false => (per_master * number as f64 - 1.0).round() as usize,
            };
            let range = SlotRange {
                first: first as u16,
                last: last as u16,
            };
            first = last + 1;
            range
        })
        .collect()
}

fn formation(section: &schema::Cluster, checker: &mut Checker<'_, '_>) -> Formation {
    match &section.formation {
        None => Formation::Formed,
        Some(word) => checker.choice(
            word,
            "formation",
            &[("formed", Formation::Formed), ("meet", Formation::Meet)],
        ),
    }
}

pub(super) fn zones(section: &schema::Cluster, checker: &mut Checker<'_, '_>) -> Vec<String> {
    let Some(written) = &section.zones else {
        return vec!["a".to_owned()];
    };
    let mut zones: Vec<String> = Vec::new();
    for zone in &written.value {
        let name = zone.value.trim();
        checker.check_name(zone);
        let problem = if name.is_empty() || name.contains([',', ':']) {
            Some("must not be empty or contain a comma or colon")
        } else if zones.iter().any(|known| known == name) {
            Some("duplicate")
        } else {
            None
        };
        match problem {
            Some(label) => {
                checker.add(Draft::error(
                    format!("invalid zone name `{name}`"),
                    zone.span,
                    label,
                ));
                checker.cluster_is_invalid = true;
            }
            None => zones.push(name.to_owned()),
        }
    }
    if written.value.is_empty() {
        checker.add(
            Draft::error(
                "`zones` is empty",
                written.span,
                "expected at least one name",
            )
            .help("for a cluster in one zone, remove `zones`"),
        );
        checker.cluster_is_invalid = true;
    }
    if zones.is_empty() {
        zones.push("a".to_owned());
    }
    zones
}

/// The default layout. Masters `m1`, `m2`, ... are assigned to the zones in turn. Their replicas
/// `r1`, `r2`, ... (or `r1a`, `r1b`, ... with more than one per master) are in the zones after
/// their master's.
fn default_layout(
    section: &schema::Cluster,
    zone_count: usize,
    checker: &mut Checker<'_, '_>,
) -> Vec<NodeSpec> {
    let masters = section.masters.as_ref().map_or(3, |masters| masters.value);
    let replicas = (section.replicas_per_master.as_ref()).map_or(1, |replicas| replicas.value);
    let first_port = (section.first_port.as_ref()).map_or(FIRST_PORT, |port| port.value);
    if let Some(written) = &section.masters
        && written.value == 0
    {
        checker.cluster_is_invalid = true;
        checker.add(
            Draft::error(
                "the cluster has no masters",
                written.span,
                "expected 1 or more",
            )
            .help("a cluster needs at least 3 masters to survive a failure"),
        );
        return Vec::new();
    }
    if let Some(written) = &section.replicas_per_master
        && written.value > MAX_REPLICAS_PER_MASTER
    {
        checker.cluster_is_invalid = true;
        checker.add(Draft::error(
            "too many replicas per master",
            written.span,
            format!("at most {MAX_REPLICAS_PER_MASTER}"),
        ));
        return Vec::new();
    }
    let spares = section.spares.as_ref().map_or(0, |spares| spares.value);
    let count = masters.saturating_mul(1 + replicas).saturating_add(spares);
    let written = [
        &section.masters,
        &section.spares,
        &section.replicas_per_master,
    ];
    let written = written.into_iter().flatten();
    if let Some(most) = written.max_by_key(|count| count.value)
        && checker.has_too_many(NODES, count, most.span)
    {
        checker.cluster_is_invalid = true;
        return Vec::new();
    }
    if first_port == 0 || first_port.saturating_add(count - 1) > LAST_PORT {
        checker.cluster_is_invalid = true;
        let span = (section.first_port.as_ref().map(|port| port.span))
            .or(section.masters.as_ref().map(|masters| masters.span));
        if let Some(span) = span {
            checker.add(Draft::error(
                format!("there are not enough ports for {count} nodes from port {first_port}"),
                span,
                format!("the last client port is {LAST_PORT}, because the bus uses port + 10000"),
            ));
        }
        return Vec::new();
    }
    node_specs(
        masters as usize,
        replicas as usize,
        spares as usize,
        zone_count,
        first_port as u16,
    )
}

fn node_specs(
    masters: usize,
    replicas: usize,
    spares: usize,
    zones: usize,
    first_port: u16,
) -> Vec<NodeSpec> {
    let slots = even_slots(masters);
    let spec = |index: usize, name: String, zone: usize, replica_of, slots| NodeSpec {
        name,
        id: None,
        ip: None,
        port: first_port + index as u16,
        zone,
        replica_of,
        slots,
        config_epoch: index as u64 + 1,
        config: None,
        engine: None,
        is_spare: false,
    };
    let mut nodes: Vec<NodeSpec> = (slots.iter().enumerate())
        .map(|(master, range)| {
            let name = format!("m{}", master + 1);
            spec(master, name, master % zones, None, vec![*range])
        })
        .collect();
    for round in 0..replicas {
        for master in 0..masters {
            let letter = match replicas {
                1 => String::new(),
                _ => char::from(b'a' + round as u8).to_string(),
            };
            let name = format!("r{}{letter}", master + 1);
            let zone = (master + zone_offset(round, zones)) % zones;
            nodes.push(spec(nodes.len(), name, zone, Some(master), Vec::new()));
        }
    }
    for number in 1..=spares {
        let name = format!("s{number}");
        let zone = (number - 1) % zones;
        nodes.push(NodeSpec {
            is_spare: true,
            config_epoch: 0,
            ..spec(nodes.len(), name, zone, None, Vec::new())
        });
    }
    nodes
}

/// How many zones a replica is away from its master; never 0 if there is more than one zone.
fn zone_offset(round: usize, zones: usize) -> usize {
    match zones {
        0 | 1 => 0,
        _ => 1 + round % (zones - 1),
    }
}

/// Warns about layouts that do not survive the loss of one zone.
fn warn_of_weak_zones(
    cluster: &Cluster,
    written: &Spanned<Vec<Spanned<String>>>,
    checker: &mut Checker<'_, '_>,
) {
    if cluster.zones.len() < 2 || cluster.nodes.is_empty() || checker.cluster_is_invalid {
        return;
    }
    let masters = (cluster.nodes.iter()).filter(|node| !node.slots.is_empty());
    let voters = masters.clone().count();
    for (zone, written) in written.value.iter().enumerate() {
        if !cluster.nodes.iter().any(|node| node.zone == zone) {
            checker.add(Draft::warning(
                Bearing::Describes,
                format!("zone {} has no nodes", written.value),
                written.span,
                "unused zone",
            ));
        }
        let inside = masters.clone().filter(|master| master.zone == zone).count();
        if !Quorum::of(voters).without(inside).is_met() {
            checker.add(
                Draft::warning(
                    Bearing::Judged,
                    format!(
                        "zone {} has {inside} of {voters} masters: without it no failover is \
                         possible",
                        written.value
                    ),
                    written.span,
                    "no majority without this zone",
                )
                .help("distribute the masters evenly over three zones"),
            );
        }
    }
    for node in &cluster.nodes {
        if let Some(master) = node.replica_of.and_then(|index| cluster.nodes.get(index))
            && master.zone == node.zone
        {
            checker.add(Draft::warning(
                Bearing::Judged,
                format!(
                    "{} is in the same zone as its master {}",
                    node.name, master.name
                ),
                written.span,
                "both fail if the zone fails",
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_are_distributed_as_redis_cli_does() {
        let text = |masters| {
            let ranges = even_slots(masters);
            ranges
                .iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(text(3), "0-5460 5461-10922 10923-16383");
        assert_eq!(text(1), "0-16383");
        assert_eq!(text(5), "0-3276 3277-6553 6554-9829 9830-13106 13107-16383");
        for masters in 1..200 {
            let owned: usize = even_slots(masters).iter().map(|range| range.count()).sum();
            assert_eq!(owned, SLOT_COUNT, "{masters}");
        }
    }

    #[test]
    fn a_replica_is_in_another_zone_than_its_master() {
        for zones in 2..5 {
            for replicas in 0..4 {
                let nodes = node_specs(5, replicas, 0, zones, 7000);
                for node in &nodes {
                    let master = node.replica_of.map(|index| &nodes[index]);
                    assert!(master.is_none_or(|master| master.zone != node.zone));
                }
            }
        }
    }

    #[test]
    fn three_zones_get_one_master_and_one_replica_each() {
        let nodes = node_specs(3, 1, 0, 3, 7000);
        let zones: Vec<(&str, usize)> = (nodes.iter())
            .map(|node| (node.name.as_str(), node.zone))
            .collect();
        assert_eq!(
            zones,
            [
                ("m1", 0),
                ("m2", 1),
                ("m3", 2),
                ("r1", 1),
                ("r2", 2),
                ("r3", 0)
            ]
        );
        assert_eq!(nodes[5].port, 7005);
    }
}
