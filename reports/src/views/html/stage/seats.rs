//! Where the nodes and clients of a run begin in the grid.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use maud::{Html, html};
use redrill_sim::trace::{Header, NodeNumber};
use rustc_hash::FxHashSet;

use super::grid::{Grid, Place, Row};
use crate::drawing::model::Model;
use crate::history::History;

/// More rows of shards do not fit on a laptop.
const MOST_ROWS: usize = 4;

/// More clients or hosts in a column would hide its nodes. Their zone still selects them.
const MOST_IN_HEAD: usize = 4;

pub(super) struct Seats<'a> {
    header: &'a Header,
    /// The names that the drill gives them, by node. Only the lab has them, and there groups can be selected.
    named_hosts: Option<&'a [Option<String>]>,
    /// By node.
    pub(super) hosts: Vec<Option<String>>,
    pub(super) grid: Grid,
    /// The first masters of the shards with a row of their own, by row.
    pub(super) shown: Vec<NodeNumber>,
    /// By node.
    pub(super) row_of: Vec<usize>,
}

impl<'a> Seats<'a> {
    pub(super) fn of(
        history: &History<'a>,
        model: &Model,
        named_hosts: Option<&'a [Option<String>]>,
    ) -> Self {
        let header = &history.trace.header;
        let all: Vec<_> = (0..)
            .zip(&header.nodes)
            .filter(|(_, node)| !node.slots.is_empty())
            .map(|(number, _)| number)
            .collect();
        let places = places(header, named_hosts.unwrap_or_default());
        let hosts: Vec<_> = places.iter().map(|place| place.host.clone()).collect();
        let mut on_one_host = all.clone();
        on_one_host.retain(|shard| is_on_one_host(header, &hosts, *shard));
        let shown = least_healthy(history, model, all.clone(), &on_one_host);
        let mut rows = rows(model, &all, &shown, &on_one_host);
        let row_of: Vec<usize> = (0..)
            .zip(&header.nodes)
            .map(|(number, node)| {
                let shard = node.replica_of.unwrap_or(number);
                let otherwise = if all.contains(&shard) {
                    shown.len()
                } else {
                    rows.len()
                };
                shown.binary_search(&shard).unwrap_or(otherwise)
            })
            .collect();
        rows.extend(row_of.contains(&rows.len()).then(Row::of_spares));
        let mut grid = Grid::new(rows, places);
        for client in &header.clients {
            let zone = zone_name(header, client.zone);
            if grid.columns.iter().all(|column| column.zone != zone) {
                grid.columns.push(Place {
                    zone: zone.to_owned(),
                    host: None,
                });
            }
        }
        Self {
            header,
            named_hosts,
            hosts,
            grid,
            shown,
            row_of,
        }
    }

    pub(super) fn markup(&self) -> Html {
        self.grid
            .markup(&|column| self.head(column), &|_, _| html! {})
    }

    fn head(&self, column: usize) -> Html {
        let Self { header, grid, .. } = self;
        let zone = &grid.columns[column].zone;
        let nodes = |is_in: &dyn Fn(usize) -> bool| {
            (0..header.nodes.len())
                .filter(|node| is_in(*node))
                .collect::<Vec<_>>()
        };
        let host_of = |node: usize| self.hosts[node].as_ref();
        let own = nodes(&|node| grid.column_of[node] == column);
        let hosts: BTreeSet<_> = own.iter().filter_map(|node| host_of(*node)).collect();
        let clients: Vec<_> = (0..header.clients.len())
            .filter(|client| zone_name(header, header.clients[*client].zone) == zone)
            .collect();
        let is_first = grid.columns[..column]
            .iter()
            .all(|earlier| earlier.zone != *zone);
        html! {
            @if is_first { (self.group("zone", zone, &nodes(&|node| grid.columns[grid.column_of[node]].zone == *zone), &clients)) }
            @for host in hosts.iter().filter(|_| hosts.len() <= MOST_IN_HEAD) {
                (self.group("host", host, &nodes(&|node| host_of(node) == Some(host)), &[]))
            }
            @for client in clients.iter().filter(|_| is_first && clients.len() <= MOST_IN_HEAD) {
                button.client type="button" disabled[self.named_hosts.is_none()] data-nodes="[]" data-clients={ "[" (client) "]" } {
                    "client " (header.clients[*client].name)
                }
            }
        }
    }

    fn group(&self, kind: &str, name: &str, nodes: &[usize], clients: &[usize]) -> Html {
        let mut named = self.named_hosts.iter().copied().flatten().flatten();
        let is_address = kind == "host" && named.all(|host| host != name);
        let selector = if is_address {
            name.to_owned()
        } else {
            format!("{kind}:{name}")
        };
        html! {
            button.group type="button" disabled[self.named_hosts.is_none()] data-selector=(selector)
                data-nodes=(format!("{nodes:?}")) data-clients=(format!("{clients:?}")) { (kind) " " (name) }
        }
    }
}

fn rows(
    model: &Model,
    all: &[NodeNumber],
    shown: &[NodeNumber],
    on_one_host: &[NodeNumber],
) -> Vec<Row> {
    let row = |shard: &NodeNumber| Row {
        warning: on_one_host
            .contains(shard)
            .then(|| "all on one host".to_owned()),
        ..Row::of_shard(model.short_name(*shard))
    };
    let mut rows: Vec<Row> = shown.iter().map(row).collect();
    if shown != all {
        let folded = on_one_host
            .iter()
            .filter(|shard| !shown.contains(shard))
            .count();
        rows.push(Row {
            warning: (folded > 0).then(|| format!("{folded} with all on one host")),
            ..Row::folded(all.len() - shown.len())
        });
    }
    rows
}

/// Whether a master has replicas, and all of them on its own host.
fn is_on_one_host(header: &Header, hosts: &[Option<String>], master: NodeNumber) -> bool {
    let own = &hosts[usize::from(master)];
    let nodes = header.nodes.iter().zip(hosts);
    let mut replicas = nodes
        .filter(|(node, _)| node.replica_of == Some(master))
        .peekable();
    own.is_some() && replicas.peek().is_some() && replicas.all(|(_, host)| host == own)
}

/// Those that get a row of their own, in their order.
fn least_healthy(
    history: &History<'_>,
    model: &Model,
    mut shards: Vec<NodeNumber>,
    on_one_host: &[NodeNumber],
) -> Vec<NodeNumber> {
    if shards.len() <= MOST_ROWS {
        return shards;
    }
    let hit = model.faults.iter().flat_map(|fault| &fault.nodes);
    let hit: BTreeSet<_> = hit
        .filter_map(|node| {
            Some(
                model
                    .header
                    .nodes
                    .get(usize::from(*node))?
                    .replica_of
                    .unwrap_or(*node),
            )
        })
        .collect();
    shards.sort_by_cached_key(|shard| {
        let own = history
            .notable_outages()
            .filter(|outage| outage.shard == *shard && !outage.is_knock_on());
        Reverse((
            own.map(|outage| outage.length.us).max(),
            hit.contains(shard),
            on_one_host.contains(shard),
        ))
    });
    shards.truncate(MOST_ROWS - 1);
    shards.sort_unstable();
    shards
}

fn zone_name(header: &Header, zone: usize) -> &str {
    header.zones.get(zone).map_or("?", String::as_str)
}

/// The log has no names of hosts. An address shows a host only if some nodes share it, and others do not.
fn places(header: &Header, hosts: &[Option<String>]) -> Vec<Place> {
    let addresses: Vec<&str> = header
        .nodes
        .iter()
        .map(|node| node.address.rsplit_once(':').map_or("", |(host, _)| host))
        .collect();
    let different = addresses.iter().collect::<FxHashSet<_>>().len();
    let shows_hosts = 1 < different && different < addresses.len();
    let places = header.nodes.iter().enumerate().map(|(index, node)| Place {
        zone: zone_name(header, node.zone).to_owned(),
        host: hosts
            .get(index)
            .cloned()
            .flatten()
            .or_else(|| shows_hosts.then(|| addresses[index].to_owned())),
    });
    places.collect()
}
