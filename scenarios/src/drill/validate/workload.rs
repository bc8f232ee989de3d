//! `[workload]`: the clients and their operations.

use std::collections::BTreeSet;

use redrill_sim::limits::CLIENTS;
use redrill_sim::scenario::{ClientSpec, Cluster, Keys, Workload};

use super::Checker;
use super::values::above_zero;
use crate::drill::diagnostic::Draft;
use crate::drill::schema;
use crate::drill::source::Spanned;
use crate::drill::suggest::did_you_mean;
use crate::drill::units::{MILLISECOND_US, Rate};

/// Every value contains this many bytes that make it unique.
const MIN_VALUE_BYTES: usize = 24;

const VALUE_BYTES: usize = 32;

/// Redis allows 512 MB, but a simulation does not need more than this.
const MAX_VALUE_BYTES: u64 = 1 << 20;

const KEYS: Keys = Keys::Uniform { count: 10_000 };

const WRITES: f64 = 0.5;

const RATE: Rate = Rate { per_s: 100.0 };

const TIMEOUT_US: u64 = 500 * MILLISECOND_US;

pub(super) fn workload(
    written: Option<&Spanned<schema::Workload>>,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Workload {
    let default = schema::Workload::default();
    let section = written.map_or(&default, |section| &section.value);
    let mut clients = Vec::new();
    let nodes = cluster.nodes.iter().map(|node| node.name.clone());
    let mut taken: BTreeSet<String> = nodes.collect();
    match &section.clients {
        None => {
            let group = schema::Clients::default();
            add_group(&group, cluster, &mut taken, &mut clients, checker);
        }
        Some(groups) => {
            for group in &groups.value.0 {
                add_group(&group.value, cluster, &mut taken, &mut clients, checker);
            }
        }
    }
    report_ignored_keys(section, checker);
    Workload {
        clients,
        keys: section.keys.as_ref().map_or(KEYS, |keys| keys.value),
        writes: section
            .writes
            .as_ref()
            .map_or(WRITES, |share| share.value.0),
        read_from_replicas: (section.read_from_replicas.as_ref()).is_some_and(|flag| flag.value),
        value_bytes: value_bytes(section, checker),
        wait_for_replicas: (section.wait_for_replicas.as_ref())
            .map_or(0, |count| u16::try_from(count.value).unwrap_or(u16::MAX)),
        refresh_interval_us: (section.refresh_interval.as_ref())
            .map(|time| above_zero("refresh-interval", time, checker)),
        ttl_ms: (section.ttl.as_ref())
            .map(|time| above_zero("ttl", time, checker).div_ceil(MILLISECOND_US)),
    }
}

/// Reports keys that only clients without `hedge` and `sticky` follow.
fn report_ignored_keys(section: &schema::Workload, checker: &mut Checker<'_, '_>) {
    let mut groups = section.clients.iter().flat_map(|groups| &groups.value.0);
    if !groups.any(|group| group.value.hedge.is_some() || group.value.sticky.is_some()) {
        return;
    }
    let wait = section.wait_for_replicas.as_ref().map(|it| it.span);
    let refresh = section.refresh_interval.as_ref().map(|it| it.span);
    for (span, what, command) in [
        (wait, "wait for replicas", "WAIT"),
        (refresh, "refresh their slot map", "CLUSTER SLOTS"),
    ] {
        if let Some(span) = span {
            let message = format!("clients with `hedge` or `sticky` cannot {what}");
            checker.add(
                Draft::error(message, span, format!("only other clients send {command}"))
                    .help("remove `hedge` and `sticky`, or this key"),
            );
        }
    }
}

fn value_bytes(section: &schema::Workload, checker: &mut Checker<'_, '_>) -> usize {
    let Some(size) = &section.value_size else {
        return VALUE_BYTES;
    };
    if !(MIN_VALUE_BYTES as u64..=MAX_VALUE_BYTES).contains(&size.value.bytes) {
        checker.add(
            Draft::error(
                "`value-size` is out of range",
                size.span,
                format!("expected {MIN_VALUE_BYTES} to {MAX_VALUE_BYTES} bytes"),
            )
            .help("every value contains data that makes it unique"),
        );
    }
    size.value.bytes as usize
}

/// The zone of a client, and the master whose slots it uses; `None` means all slots.
type Placement = (usize, Option<usize>);

fn add_group(
    group: &schema::Clients,
    cluster: &Cluster,
    taken: &mut BTreeSet<String>,
    clients: &mut Vec<ClientSpec>,
    checker: &mut Checker<'_, '_>,
) {
    if let Some(name) = &group.name {
        checker.check_name(name);
    }
    let placements = placements(group, cluster, checker);
    let rate = group.rate.as_ref().map_or(RATE, |rate| rate.value);
    if let Some(written) = &group.rate
        && written.value.per_s <= 0.0
    {
        checker.add(
            Draft::error(
                "the rate must not be zero",
                written.span,
                "expected more than zero",
            )
            .help("for a drill without clients, write clients = { count = 0 }"),
        );
    }
    for (written, key) in [(&group.timeout, "timeout"), (&group.hedge, "hedge")] {
        if let Some(written) = written {
            above_zero(key, written, checker);
        }
    }
    let is_lone = placements.len() == 1;
    for (index, (zone, only_slots_of)) in placements.into_iter().enumerate() {
        let name = match &group.name {
            Some(name) if is_lone => name.value.clone(),
            Some(name) => format!("{}{}", name.value, index + 1),
            None => free_name(clients.len(), taken),
        };
        let is_taken = !taken.insert(name.clone());
        report_invalid_name(&name, group.name.as_ref(), is_taken, checker);
        clients.push(ClientSpec {
            name,
            zone,
            rate_per_s: rate.per_s,
            timeout_us: group.timeout.as_ref().map_or(TIMEOUT_US, |it| it.value.us),
            hedge_us: group.hedge.as_ref().map(|hedge| hedge.value.us),
            only_slots_of,
            sticky: group.sticky.as_ref().is_some_and(|flag| flag.value),
            is_program: false,
            must_work: false,
            program: Default::default(),
        });
    }
}

fn free_name(clients: usize, taken: &BTreeSet<String>) -> String {
    let names = (clients + 1..).map(|number| format!("c{number}"));
    { names }
        .find(|name| !taken.contains(name))
        .unwrap_or_default()
}

/// The zone and slots of each client in the group.
fn placements(
    group: &schema::Clients,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Vec<Placement> {
    let zone = group.zone.as_ref().map(|zone| {
        super::network::zone_named(&zone.value, zone.span, cluster, checker).unwrap_or(0)
    });
    let zones = 0..cluster.zones.len();
    let counts = [&group.count, &group.per_zone, &group.per_master];
    let mut given = counts.iter().filter_map(|count| count.as_ref());
    if let (Some(first), Some(second)) = (given.next(), given.next()) {
        checker.add(
            Draft::error(
                "`count`, `per-zone` and `per-master` cannot be combined",
                second.span,
                "the second",
            )
            .also(first.span, "the first"),
        );
        return Vec::new();
    }
    if let Some(count) = counts.iter().find_map(|count| count.as_ref())
        && checker.has_too_many(CLIENTS, count.value, count.span)
    {
        return Vec::new();
    }
    if let (Some(zone), Some(per_zone)) = (&group.zone, &group.per_zone) {
        checker.add(
            Draft::error(
                "`zone` and `per-zone` cannot be combined",
                zone.span,
                "one zone",
            )
            .also(per_zone.span, "every zone")
            .help("for clients in one zone, use `count`"),
        );
    }
    let slots_of = slots_of(group, cluster, checker);
    if let Some(count) = &group.count {
        // Without `zone`, clients are distributed over the zones in turn.
        let spread = |number: usize| zone.unwrap_or(number % cluster.zones.len().max(1));
        return (0..count.value as usize)
            .map(|number| (spread(number), slots_of))
            .collect();
    }
    if let Some(per_master) = &group.per_master {
        let masters = cluster.nodes.iter().enumerate();
        return masters
            .filter(|(_, node)| node.replica_of.is_none() && !node.slots.is_empty())
            .flat_map(|(index, node)| {
                let placement = (zone.unwrap_or(node.zone), Some(index));
                std::iter::repeat_n(placement, per_master.value as usize)
            })
            .collect();
    }
    let per_zone = group
        .per_zone
        .as_ref()
        .map_or(1, |count| count.value as usize);
    match zone {
        Some(zone) => vec![(zone, None); per_zone],
        None => zones
            .flat_map(|zone| vec![(zone, None); per_zone])
            .collect(),
    }
}

/// The master whose slots the clients use.
fn slots_of(
    group: &schema::Clients,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Option<usize> {
    let written = group.slots_of.as_ref()?;
    if let Some(per_master) = &group.per_master {
        checker.add(
            Draft::error(
                "`slots-of` and `per-master` cannot be combined",
                written.span,
                "one master",
            )
            .also(per_master.span, "every master"),
        );
    }
    let masters = (cluster.nodes.iter().enumerate()).filter(|(_, node)| !node.slots.is_empty());
    let found = masters.clone().find(|(_, node)| node.name == written.value);
    if found.is_none() && !checker.cluster_is_invalid {
        let names = masters.map(|(_, node)| node.name.as_str());
        checker.add(
            Draft::error(
                format!("there is no master `{}` with slots", written.value),
                written.span,
                "expected a master",
            )
            .help_if(did_you_mean(&written.value, names)),
        );
    }
    found.map(|(index, _)| index)
}

pub(super) fn report_invalid_name(
    name: &str,
    written: Option<&Spanned<String>>,
    is_taken: bool,
    checker: &mut Checker<'_, '_>,
) {
    let Some(written) = written else {
        return;
    };
    if is_taken || name.is_empty() || name.contains([':', ',']) {
        checker.add(Draft::error(
            format!("invalid client name `{name}`"),
            written.span,
            if is_taken {
                "already in use"
            } else {
                "must not be empty or contain a colon or comma"
            },
        ));
    }
}
