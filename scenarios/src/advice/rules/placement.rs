//! Proposes where masters and replicas should be, for all shards at once.
//!
//! The rule is simple: without any one host or zone, most masters and a replica of each lost master must be left. A local
//! search lowers the number of exceptions, with as few moves as it can. It need not find the best placement, and it knows
//! nothing of what a cluster does by itself. The runs decide.

use redrill_sim::judge::cluster_state::Quorum;

use super::moves::{self, Mover, Seat};
use crate::advice::change::step::Fact;
use crate::advice::change::{Act, Change, Work};
use crate::layout::{Layout, Place};

const LOOPBACK: &str = "The nodes know each other by loopback addresses, which no other host can reach. First give them other \
                        addresses (bind, cluster-announce-ip), and rehearse again.";

/// The weights of what can be wrong. One failure that stops the cluster is worth more than any number of moves.
const STOPS: u64 = 1000;
/// No order of moves leads there with one shard at a time.
const HAS_NO_WAY: u64 = 1000 * STOPS;
const SHARD_IS_LOST: u64 = 100;
const LACKS_REPLICAS: u64 = 30;
/// It has no harm of its own, but leads the search towards a placement with a majority.
const MASTER_TOO_MANY: u64 = 40;

#[derive(Clone)]
struct Node {
    first: Seat,
    /// Its host and its zone, as indexes of places.
    places: Vec<usize>,
    is_usable: bool,
    may_stand: bool,
}

#[derive(Clone)]
struct Search {
    nodes: Vec<Node>,
    seats: Vec<Seat>,
    shards: usize,
    places: usize,
    /// `min-replicas-to-write`
    needs: usize,
    /// Whether only failovers are allowed. They are cheap, so a search that begins with them often needs fewer copies.
    keeps_shards: bool,
    /// The first move that helps is taken, and that of a master may not be the cheapest.
    begins_with_replicas: bool,
}

#[derive(Clone, Default)]
struct Flaws {
    harm: u64,
    hint: u64,
    /// For each place, whether its loss stops the cluster.
    stops: Vec<bool>,
    /// For each shard, whether it has a part in that.
    is_weak: Vec<bool>,
}

fn seats(layout: &Layout) -> Vec<Seat> {
    let shards = layout.shards();
    let seat = |node: usize| {
        let is_master = layout.nodes()[node].replica_of.is_none();
        let shard = shards[node].filter(|_| layout.is_well(node) || is_master);
        Seat {
            shard,
            is_master: shard.is_some() && is_master,
        }
    };
    (0..layout.nodes().len()).map(seat).collect()
}

/// The hosts and zones whose loss the rule expects to stop the cluster.
pub fn weak_places(layout: &Layout) -> Vec<Place> {
    let stops = Search::new(layout).flaws().stops;
    layout
        .places()
        .into_iter()
        .zip(stops)
        .filter(|it| it.1)
        .map(|it| it.0)
        .collect()
}

/// A better placement of the nodes that exist.
pub fn of_existing(layout: &Layout) -> Option<Change> {
    let ways = [(true, false), (false, false), (false, true)];
    let each = ways.map(|(fails_over_first, begins_with_replicas)| {
        let mut search = Search::new(layout);
        (search.keeps_shards, search.begins_with_replicas) =
            (fails_over_first, begins_with_replicas);
        search.improve();
        search.keeps_shards = false;
        search.improve();
        search
    });
    each.into_iter()
        .min_by_key(|it| it.cost(false))?
        .change(layout, &[])
}

/// The same with further nodes, each on a new host in one of the zones.
pub fn with_new_nodes(layout: &Layout) -> Option<Change> {
    let (mut search, places) = (Search::new(layout), layout.places());
    let zones = &layout.scenario.cluster.zones;
    let place_of = |zone: &String| {
        places
            .iter()
            .position(|domain| domain.kind == "zone" && domain.name == zone.as_str())
    };
    let mut added = Vec::new();
    for _ in 0..search.shards * (search.needs + 2) {
        let each = zones
            .iter()
            .map(|zone| (search.with_node(place_of(zone)), zone));
        let best = each.min_by_key(|it| {
            (
                it.0.cost(true),
                added.iter().filter(|zone| **zone == it.1).count(),
            )
        });
        let Some((next, zone)) = best.filter(|it| it.0.cost(true) < search.cost(true)) else {
            break;
        };
        search = next;
        added.push(zone);
    }
    search.improve();
    search.change(layout, &added)
}

/// The way back to the roles of `wanted`, which has the same nodes and shards.
pub fn back_to(layout: &Layout, wanted: &Layout) -> Option<Change> {
    let (mut search, theirs) = (Search::new(layout), seats(wanted));
    for (node, seat) in search.seats.iter_mut().enumerate() {
        *seat = Some(theirs[wanted.find(layout.name(node))?])
            .filter(|it| it.shard.is_some() && layout.is_well(node))
            .unwrap_or(*seat);
    }
    moves::change(&search.movers(layout, &[]), layout)
}

impl Search {
    fn new(layout: &Layout) -> Self {
        let (places, seats) = (layout.places(), seats(layout));
        let nodes = seats.iter().enumerate().map(|(node, seat)| Node {
            first: *seat,
            places: (0..places.len())
                .filter(|it| places[*it].nodes.contains(&node))
                .collect(),
            is_usable: layout.is_well(node),
            may_stand: layout.may_stand(node),
        });
        let needs = (0..seats.len())
            .map(|node| layout.needed_replicas(node))
            .max();
        Self {
            nodes: nodes.collect(),
            shards: layout.masters().len(),
            places: places.len(),
            needs: needs.unwrap_or(0),
            keeps_shards: false,
            begins_with_replicas: false,
            seats,
        }
    }

    /// With one more node, in the seat in which it helps most.
    fn with_node(&self, zone: Option<usize>) -> Self {
        let mut search = self.clone();
        let places = zone.into_iter().chain([self.places]).collect();
        search.nodes.push(Node {
            first: Seat::default(),
            places,
            is_usable: true,
            may_stand: true,
        });
        search.seats.push(Seat::default());
        search.places += 1;
        search.move_node(self.nodes.len(), true);
        search
    }

    fn flaws(&self) -> Flaws {
        let mut flaws = Flaws {
            stops: vec![false; self.places],
            is_weak: vec![false; self.shards],
            ..Flaws::default()
        };
        let mut seated = Vec::from_iter(
            self.seats
                .iter()
                .zip(&self.nodes)
                .filter(|it| it.0.shard.is_some()),
        );
        seated.sort_unstable_by_key(|it| (it.0.shard, !it.0.is_master));
        let mut masters = vec![0_usize; self.places];
        for (shard, members) in seated
            .chunk_by(|one, other| one.0.shard == other.0.shard)
            .enumerate()
        {
            members[0]
                .1
                .places
                .iter()
                .for_each(|place| masters[*place] += 1);
            let harm = self.harm_of_shard(members, &mut flaws.stops);
            (flaws.harm, flaws.is_weak[shard]) = (flaws.harm + harm, harm > 0);
        }
        let most = Quorum::of(self.shards).spare();
        for (seat, node) in seated.iter().filter(|it| it.0.is_master) {
            flaws.is_weak[seat.shard.unwrap_or(0)] |=
                node.places.iter().any(|it| masters[*it] > most);
        }
        for (place, count) in masters.into_iter().enumerate() {
            flaws.stops[place] |= count > most;
            flaws.hint += MASTER_TOO_MANY * count.saturating_sub(most) as u64;
        }
        flaws.harm += STOPS * flaws.stops.iter().filter(|it| **it).count() as u64;
        flaws
    }

    /// The master is the first of `members`.
    fn harm_of_shard(&self, members: &[(&Seat, &Node)], stops: &mut [bool]) -> u64 {
        let (master, replicas) = (members[0].1, &members[1..]);
        let mut harm = STOPS * u64::from(!replicas.iter().any(|it| it.1.may_stand));
        // If a lone master changes places with a replica, its own shard and the other one lack a replica while it copies.
        let is_newcomer = members[0].0.shard != master.first.shard;
        harm += HAS_NO_WAY * u64::from(is_newcomer && replicas.is_empty());
        harm += STOPS
            * u64::from(self.needs > 0)
            * (self.needs + 1).saturating_sub(replicas.len()) as u64;
        for (index, (_, node)) in members.iter().enumerate() {
            for place in node.places.iter().filter(|place| {
                members[..index]
                    .iter()
                    .all(|it| !it.1.places.contains(place))
            }) {
                let mut left = members.iter().filter(|it| !it.1.places.contains(place));
                let lacks = (self.needs + 1).saturating_sub(left.clone().count())
                    * usize::from(self.needs > 0);
                let is_lost = master.places.contains(place) && !left.any(|it| it.1.may_stand);
                harm += SHARD_IS_LOST * u64::from(is_lost) + LACKS_REPLICAS * lacks as u64;
                stops[*place] |= is_lost || lacks > 0;
            }
        }
        harm
    }

    /// A failover is cheaper than a copy of a shard.
    fn cost(&self, with_hints: bool) -> (u64, usize) {
        let flaws = self.flaws();
        let moves = self.seats.iter().zip(&self.nodes).map(|(seat, node)| {
            2 * usize::from(seat.shard != node.first.shard)
                + usize::from(seat.is_master && *seat != node.first)
        });
        (flaws.harm + flaws.hint * u64::from(with_hints), moves.sum())
    }

    /// First with the hints. Then without them, which undoes the moves that have led nowhere.
    fn improve(&mut self) {
        for with_hints in [true, false] {
            loop {
                let is_weak = self.flaws().is_weak;
                let matters = |node: &usize| {
                    let seat = self.seats[*node];
                    seat != self.nodes[*node].first || seat.shard.is_none_or(|it| is_weak[it])
                };
                let mut nodes = Vec::from_iter((0..self.nodes.len()).filter(matters));
                nodes.sort_by_key(|it| self.begins_with_replicas && self.seats[*it].is_master);
                let moved = nodes
                    .into_iter()
                    .filter(|it| self.move_node(*it, with_hints));
                if moved.count() == 0 {
                    break;
                }
            }
        }
    }

    /// Takes the best of the moves of a node, and of those of others into its shard. Returns whether one has helped.
    fn move_node(&mut self, node: usize, with_hints: bool) -> bool {
        let (seats, mut best) = (self.seats.clone(), (self.cost(with_hints), None));
        for changes in self.moves_of(node) {
            changes
                .iter()
                .for_each(|(node, seat)| self.seats[*node] = *seat);
            let is_allowed = |(node, seat): &(usize, Seat)| {
                let node = &self.nodes[*node];
                node.is_usable
                    && (!self.keeps_shards || seat.shard == node.first.shard)
                    && (node.may_stand || !seat.is_master || *seat == node.first)
                    && (seat.shard.is_some() || node.first.shard.is_none())
            };
            let cost = changes
                .iter()
                .all(is_allowed)
                .then(|| self.cost(with_hints));
            self.seats.clone_from(&seats);
            if let Some(cost) = cost.filter(|it| *it < best.0) {
                best = (cost, Some(changes));
            }
        }
        best.1
            .iter()
            .flatten()
            .for_each(|(node, seat)| self.seats[*node] = *seat);
        best.1.is_some()
    }

    fn moves_of(&self, node: usize) -> Vec<Vec<(usize, Seat)>> {
        let (own, replica) = (self.seats[node], |shard| Seat {
            shard,
            is_master: false,
        });
        let mut moves = Vec::new();
        for (other, &seat) in self.seats.iter().enumerate().filter(|it| *it.1 != own) {
            moves.push(vec![(node, seat), (other, own)]);
            if seat.is_master && !own.is_master {
                moves.push(vec![(node, replica(seat.shard))]);
                moves.push(vec![(node, seat), (other, replica(seat.shard))]);
            } else if own.is_master && !seat.is_master {
                moves.push(vec![(other, replica(own.shard))]);
                moves.push(vec![(other, own), (node, replica(own.shard))]);
            }
        }
        moves.extend((!own.is_master).then(|| vec![(node, Seat::default())]));
        moves
    }

    /// `new` are the names of the nodes that the layout lacks.
    fn movers(&self, layout: &Layout, new: &[String]) -> Vec<Mover> {
        let names = layout
            .nodes()
            .iter()
            .map(|it| (it.name.clone(), !it.is_spare))
            .chain(new.iter().map(|it| (it.clone(), false)));
        let movers = names.zip(self.nodes.iter().zip(&self.seats));
        movers
            .map(|((name, is_member), (node, seat))| Mover {
                name,
                now: node.first,
                wanted: *seat,
                is_member,
                may_stand: node.may_stand,
            })
            .collect()
    }

    /// `zones` are those of the nodes that the layout lacks. Only the ones with a seat are added.
    fn change(&self, layout: &Layout, zones: &[&String]) -> Option<Change> {
        let mut free = (1..)
            .map(|number| format!("new{number}"))
            .filter(|it| layout.find(it).is_none());
        let is_used = self.seats[layout.nodes().len()..]
            .iter()
            .map(|it| it.shard.is_some());
        let names = Vec::from_iter(
            is_used.map(|is_used| is_used.then(|| free.next()).flatten().unwrap_or_default()),
        );
        let moves = moves::change(&self.movers(layout, &names), layout)?;
        let added = Vec::from_iter(names.iter().zip(zones).filter(|it| !it.0.is_empty()));
        let mut change = Change::new(match added.len() {
            1 => "Add a node on a new host".to_owned(),
            count => format!("Add {count} nodes, each on a new host"),
        });
        let is_local = layout
            .nodes()
            .iter()
            .any(|node| node.ip.is_some_and(|ip| ip.is_loopback()));
        change
            .cautions
            .extend((is_local && !added.is_empty()).then(|| LOOPBACK.into()));
        for (name, zone) in added {
            change.on(
                name,
                [Act::ByHand(Work::Add {
                    zone: (*zone).clone(),
                })]
                .into_iter()
                .chain(
                    layout
                        .scenario
                        .config
                        .appendonly
                        .then_some(Act::Wait(Fact::AofIsOn)),
                ),
            );
        }
        Some(change.then(&moves))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lone_master_does_not_change_places_with_the_only_replica_of_another_shard() {
        // With r3 in the place of m1, only one host would have masters without a replica.
        let drill = "cluster.node = [
        { name = 'm1', address = '192.0.2.1:7000', slots = '0-3999' },
        { name = 'm2', address = '192.0.2.2:7000', slots = '4000-7999' },
        { name = 'm3', address = '192.0.2.3:7000', slots = '8000-11999' },
        { name = 'm4', address = '192.0.2.4:7000', slots = '12000-13999' },
        { name = 'm5', address = '192.0.2.5:7000', slots = '14000-16383' },
        { name = 'r3', address = '192.0.2.2:7001', replica-of = 'm3' },
        { name = 'r4', address = '192.0.2.6:7000', replica-of = 'm4' },
        { name = 'r5', address = '192.0.2.7:7000', replica-of = 'm5' },
    ]";
        let layout = crate::Drill::parse(drill).unwrap().layout(&[]).unwrap();
        let change = of_existing(&layout);
        let acts = change.iter().flat_map(Change::acts);
        let moved = acts.filter(|(_, act)| matches!(act, Act::BeginMove { .. }));
        let moved = Vec::from_iter(moved.map(|(node, _)| node));
        assert!(!moved.contains(&"m1"), "{moved:?}");
    }
}
