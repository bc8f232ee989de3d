//! The way from one placement of the nodes to another, by `CLUSTER FAILOVER` and `CLUSTER REPLICATE`.
//!
//! A replica that moves has no data until it has copied them, and its old shard has one replica less. So we move one at
//! a time, and begin with those that their shards can spare. If only last replicas are left, they form cycles. The first
//! move of a cycle leaves one shard without a replica. It gives the next shard one to spare, and so on, until the last
//! move fills the gap.
//!
//! The cluster would fill that gap itself after 5 s, with a replica of its own choice that nothing bars from elections.
//! So we turn replica migration off meanwhile. Without `CONFIG` we cannot, and swap the replicas of two shards at once.

use std::cmp::Reverse;

use redrill_reports::diagnostics::{Sentence, sentence};

use crate::advice::change::act::{Kept, MIGRATION, Setting};
use crate::advice::change::durations::gossip_s;
use crate::advice::change::step::Fact;
use crate::advice::change::{Act, Change};
use crate::layout::Layout;

const BARRED: &str = "A node that moves has cluster-replica-no-failover yes until it is in sync, so that it cannot be elected \
                      without the data of its new shard.";

const NOT_BARRED: &str = "CONFIG is disabled, so nothing bars a node from elections during its copy. If its new master fails \
                          then, the whole shard can be lost: make a backup first.";

const PINNED: &str = "Until the moves end, some replicas have cluster-allow-replica-migration no, so that none moves by itself.";

/// The place of a node in the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Seat {
    /// `None`: it belongs to no shard, or cannot be used.
    pub shard: Option<usize>,
    pub is_master: bool,
}

#[derive(Clone, Debug)]
pub struct Mover {
    pub name: String,
    pub now: Seat,
    pub wanted: Seat,
    /// Whether the others know it.
    pub is_member: bool,
    pub may_stand: bool,
}

struct Way {
    nodes: Vec<Mover>,
    /// The nodes that have changed their shard, and of which not all masters may know that yet.
    fresh: Vec<usize>,
    /// The nodes that have copied another shard. Their append-only files have the old keys until a rewrite ends.
    copied: Vec<usize>,
    /// The nodes on which replica migration is on, and those on which we have turned it off.
    migrating: Vec<usize>,
    pinned: Vec<usize>,
    /// The shard whose last replica has moved most recently.
    orphan: Option<usize>,
    gossip_s: u64,
    has_config: bool,
    has_aof: bool,
    change: Change,
}

/// `None` if there is no way, or nothing to do.
pub fn change(nodes: &[Mover], layout: &Layout) -> Option<Change> {
    let scenario = &layout.scenario;
    let may_migrate = |node: &usize| {
        let known = layout.find(&nodes[*node].name);
        let config = known.map_or(&scenario.config, |known| scenario.config_of(known));
        config.cluster_allow_replica_migration
    };
    let mut way = Way {
        nodes: nodes.to_vec(),
        fresh: Vec::new(),
        copied: Vec::new(),
        migrating: (0..nodes.len()).filter(may_migrate).collect(),
        pinned: Vec::new(),
        orphan: None,
        gossip_s: gossip_s(scenario),
        has_config: layout.operations.has_config(),
        has_aof: (0..layout.nodes().len()).any(|node| scenario.config_of(node).appendonly),
        change: Change::new(title(nodes)?),
    };
    for _ in 0..=4 * nodes.len() {
        if way.nodes.iter().all(|it| it.now == it.wanted) {
            way.unpin();
            return Some(way.change);
        }
        way.next()?;
    }
    None
}

fn title(nodes: &[Mover]) -> Option<Sentence> {
    let master = |shard| {
        nodes
            .iter()
            .find(|it| {
                it.now
                    == Seat {
                        shard,
                        is_master: true,
                    }
            })
            .map_or("", |it| &it.name)
    };
    let promoted = nodes
        .iter()
        .filter(|it| it.wanted.is_master && it.now != it.wanted);
    let promoted = promoted.map(|it| {
        sentence!(
            "{} the master of the slots of {}",
            Sentence::node(&it.name),
            Sentence::node(master(it.wanted.shard))
        )
    });
    let new_master = |shard| {
        nodes
            .iter()
            .find(|it| {
                it.wanted
                    == Seat {
                        shard,
                        is_master: true,
                    }
            })
            .map_or("", |it| &it.name)
    };
    let moved = nodes
        .iter()
        .filter(|it| !it.wanted.is_master && it.now.shard != it.wanted.shard);
    let moved = moved.map(|node| {
        sentence!(
            "{} a replica of {}",
            Sentence::node(&node.name),
            Sentence::node(new_master(node.wanted.shard))
        )
    });
    let (promoted, moved) = (Vec::from_iter(promoted), Vec::from_iter(moved));
    let counted = |count: usize, noun| redrill_reports::text::counted(count as u64, noun);
    match (promoted.len(), moved.len()) {
        (0, 0) => None,
        (masters, replicas) if masters + replicas <= 4 => Some(sentence!(
            "Make {}",
            Sentence::list([promoted, moved].concat())
        )),
        (0, replicas) => Some(sentence!(
            "Give {} another master",
            counted(replicas, "replica")
        )),
        (masters, 0) => Some(sentence!("Fail over {}", counted(masters, "master"))),
        (masters, replicas) => Some(sentence!(
            "Fail over {}, and give {} another master",
            counted(masters, "master"),
            counted(replicas, "replica")
        )),
    }
}

impl Mover {
    fn must_move(&self) -> bool {
        !self.now.is_master && self.now.shard != self.wanted.shard
    }
}

impl Way {
    fn find(&self, is_meant: impl Fn(&Mover) -> bool) -> Option<usize> {
        self.nodes.iter().position(is_meant)
    }

    fn master(&self, shard: Option<usize>) -> Option<usize> {
        self.find(|it| {
            it.now
                == Seat {
                    shard,
                    is_master: true,
                }
        })
    }

    fn replicas(&self, shard: Option<usize>) -> usize {
        self.nodes
            .iter()
            .filter(|it| {
                it.now
                    == Seat {
                        shard,
                        is_master: false,
                    }
            })
            .count()
    }

    /// Moves that leave a replica come first, so that the masters have heard of them all after one wait. A failover may
    /// free the replacement for a last replica, so that one moves last.
    fn next(&mut self) -> Option<()> {
        if let Some(node) = self.spare_replica() {
            return self.move_alone(node);
        }
        if let Some(node) = self.heir() {
            return self.fail_over(node);
        }
        let node = self.last_replica()?;
        self.orphan = self.nodes[node].now.shard;
        if self.has_config || self.migrating.is_empty() {
            self.move_alone(node)
        } else {
            self.swap(node)
        }
    }

    /// One for a shard without any comes first, and then one of the shard that has most.
    fn spare_replica(&self) -> Option<usize> {
        let in_shard = |mover: &Mover| match mover.now.shard {
            Some(_) => self.replicas(mover.now.shard),
            None => usize::MAX,
        };
        let movers = self.nodes.iter().enumerate();
        let spare = movers.filter(|(_, mover)| mover.must_move() && in_shard(mover) > 1);
        let first = spare.min_by_key(|(_, mover)| {
            (
                self.replicas(mover.wanted.shard) > 0,
                Reverse(in_shard(mover)),
            )
        });
        first.map(|(node, _)| node)
    }

    /// Moves that lead to a shard without a replica only shift that gap. They come last, or a cycle would open a second one.
    /// They begin at the shard that gets no replica back, so that each further one has a replica to spare.
    fn last_replica(&self) -> Option<usize> {
        let masters = self.nodes.iter().filter(|mover| mover.now.is_master);
        let mut lead_to_gap: Vec<_> = (masters.map(|master| master.now.shard))
            .filter(|shard| self.replicas(*shard) == 0)
            .collect();
        while let Some(node) = self.find(|mover| {
            lead_to_gap.contains(&mover.wanted.shard) && !lead_to_gap.contains(&mover.now.shard)
        }) {
            lead_to_gap.push(self.nodes[node].now.shard);
        }
        let gets_replica = |shard| {
            self.find(|other| other.must_move() && other.wanted.shard == shard)
                .is_some()
        };
        self.find(|mover| mover.must_move() && !lead_to_gap.contains(&mover.wanted.shard))
            .or_else(|| self.find(|mover| mover.must_move() && !gets_replica(mover.now.shard)))
            .or_else(|| self.find(Mover::must_move))
    }

    /// A replica that is to be the master of its shard, or else one that stays while its master must leave.
    fn heir(&self) -> Option<usize> {
        let stays =
            |mover: &Mover| !mover.now.is_master && mover.now.shard.is_some() && !mover.must_move();
        let loses_master = |shard| {
            self.master(shard)
                .is_some_and(|master| self.nodes[master].wanted.shard != shard)
        };
        self.find(|mover| stays(mover) && mover.wanted.is_master)
            .or_else(|| self.find(|mover| stays(mover) && loses_master(mover.now.shard)))
    }

    fn move_alone(&mut self, node: usize) -> Option<()> {
        let master = self.replicate(node, self.nodes[node].wanted.shard)?;
        self.wait_for_sync(node, master);
        Some(())
    }

    /// The replica that must leave the new shard of `node` takes its place at once, and moves on later if it has to.
    fn swap(&mut self, node: usize) -> Option<()> {
        let (old, new) = (self.nodes[node].now.shard, self.nodes[node].wanted.shard);
        let Some(other) = self.find(|mover| mover.must_move() && mover.now.shard == new) else {
            return self.move_alone(node);
        };
        let master = self.replicate(node, new)?;
        let master_of_other = self.replicate(other, old)?;
        self.wait_for_sync(node, master);
        self.wait_for_sync(other, master_of_other);
        Some(())
    }

    /// Turns migration off on the replicas that the cluster could send to the orphan, once the nodes have their seats.
    fn pin(&mut self) {
        if !self.has_config || self.orphan.is_none() || self.replicas(self.orphan) > 0 {
            return;
        }
        let is_spare = |node: &usize| {
            let seat = self.nodes[*node].now;
            !seat.is_master && seat.shard.is_some() && self.replicas(seat.shard) > 1
        };
        let (spare, others): (Vec<_>, _) = self.migrating.iter().copied().partition(is_spare);
        self.set_migration(&spare, "no");
        self.migrating = others;
        self.pinned.extend(spare);
    }

    /// A node that has not heard of the last move would still see an orphan.
    fn unpin(&mut self) {
        let pinned = std::mem::take(&mut self.pinned);
        let Some(first) = pinned.first() else {
            return;
        };
        let seconds = self.gossip_s;
        self.change
            .on(&self.nodes[*first].name, [Act::Sleep { seconds }]);
        self.set_migration(&pinned, "yes");
        self.change.remarks.push(PINNED.into());
    }

    fn set_migration(&mut self, nodes: &[usize], value: &str) {
        let set = Act::Set {
            setting: Setting::new(MIGRATION, value),
            kept: Kept::No,
        };
        let names = nodes.iter().map(|node| self.nodes[*node].name.as_str());
        self.change.on_each(names, [set]);
    }

    /// Returns the new master.
    fn replicate(&mut self, node: usize, shard: Option<usize>) -> Option<usize> {
        let master = self.master(shard)?;
        let (name, of_master) = (
            self.nodes[node].name.clone(),
            self.nodes[master].name.clone(),
        );
        if !std::mem::replace(&mut self.nodes[node].is_member, true) {
            self.change.on(
                &name,
                [Act::Join {
                    member: of_master.clone(),
                }],
            );
        }
        let from = self
            .master(self.nodes[node].now.shard)
            .map(|old| self.nodes[old].name.clone());
        self.nodes[node].now = Seat {
            shard,
            is_master: false,
        };
        self.pin();
        let is_barred = self.is_barred(node);
        self.change.on(
            &name,
            [Act::BeginMove {
                from,
                to: of_master,
                is_barred,
            }],
        );
        if self.nodes[node].may_stand {
            if is_barred {
                self.change.remarks = vec![BARRED.into()];
            } else {
                self.change.cautions = vec![NOT_BARRED.into()];
            }
        }
        self.fresh.push(node);
        Some(master)
    }

    /// We do not change `cluster-replica-no-failover` on a node that already has it.
    fn is_barred(&self, node: usize) -> bool {
        self.has_config && self.nodes[node].may_stand
    }

    fn wait_for_sync(&mut self, node: usize, master: usize) {
        let end = Act::EndMove {
            to: self.nodes[master].name.clone(),
            is_barred: self.is_barred(node),
        };
        self.change.on(&self.nodes[node].name, [end]);
        self.copied.push(node);
    }

    fn fail_over(&mut self, node: usize) -> Option<()> {
        let old = self.master(self.nodes[node].now.shard)?;
        let gossip = self.fresh.contains(&node).then_some(Act::Sleep {
            seconds: self.gossip_s,
        });
        if gossip.is_some() {
            self.fresh.clear();
        }
        let rewrite =
            (self.has_aof && self.copied.contains(&node)).then_some(Act::Wait(Fact::AofIsWritten));
        // After a failover in its shard, a replica may have to copy the new master.
        let is_promotion = |(name, act): (&str, &Act)| {
            name == self.nodes[old].name && matches!(act, Act::FailOver { .. })
        };
        let sync = self
            .change
            .acts()
            .any(is_promotion)
            .then_some(Act::until_in_sync());
        let acts = gossip
            .into_iter()
            .chain(sync)
            .chain(rewrite)
            .chain([Act::take_over_from(&self.nodes[old].name)]);
        self.nodes[node].now.is_master = true;
        self.nodes[old].now.is_master = false;
        self.pin();
        self.change.on(&self.nodes[node].name, acts);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use indexmap::{IndexMap, IndexSet};
    use proptest::prelude::*;

    use super::*;

    /// Follows the acts of a change on a cluster in which each shard has a master and at least one replica.
    #[derive(Default)]
    struct Model {
        master_of: IndexMap<String, String>,
        copying: IndexSet<String>,
        pinned: IndexSet<String>,
    }

    impl Model {
        fn replicas<'m>(&'m self, master: &'m str) -> impl Iterator<Item = &'m String> {
            let own = self.master_of.iter().filter(move |(_, own)| *own == master);
            own.map(|(replica, _)| replica)
        }

        fn apply(&mut self, node: &str, act: &Act) {
            let node = node.to_owned();
            if let Act::BeginMove { to, .. } = act {
                self.master_of.insert(node.clone(), to.clone());
                self.copying.insert(node);
            } else if let Act::EndMove { .. } = act {
                self.copying.shift_remove(&node);
            } else if let Act::FailOver { master } = act {
                self.master_of.shift_remove(&node);
                let siblings = self.master_of.values_mut().filter(|own| *own == master);
                siblings.for_each(|own| own.clone_from(&node));
                self.master_of.insert(master.clone(), node);
            } else if matches!(act, Act::Set { setting, .. } if setting.value == "no") {
                self.pinned.insert(node);
            } else if let Act::Set { .. } = act {
                self.pinned.shift_remove(&node);
            }
        }

        fn masters<'m>(&'m self, nodes: &'m [Mover]) -> impl Iterator<Item = &'m str> {
            let names = nodes.iter().map(|node| node.name.as_str());
            names.filter(|name| !self.master_of.contains_key(*name))
        }

        fn exposed(&self, nodes: &[Mover]) -> usize {
            let lacks = |master: &&str| {
                self.replicas(master)
                    .all(|replica| self.copying.contains(replica))
            };
            self.masters(nodes).filter(lacks).count()
        }

        fn may_migrate(&self, nodes: &[Mover]) -> bool {
            let has_spare = |master| {
                self.replicas(master).count() > 1
                    && self
                        .replicas(master)
                        .any(|replica| !self.pinned.contains(replica))
            };
            self.masters(nodes)
                .any(|master| self.replicas(master).count() == 0)
                && self.masters(nodes).any(has_spare)
        }
    }

    /// The first seats are those of the masters, and the next ones those of their first replicas.
    fn movers() -> impl Strategy<Value = Vec<Mover>> {
        (3..10_usize, 0..4_usize).prop_flat_map(|(shards, more)| {
            let seat = move |index: usize| Seat {
                shard: Some(index % shards),
                is_master: index < shards,
            };
            let seats: Vec<_> = (0..2 * shards + more).map(seat).collect();
            Just(seats).prop_shuffle().prop_map(move |wanted| {
                let each = wanted.into_iter().enumerate().map(|(index, wanted)| Mover {
                    name: format!("n{index}"),
                    now: seat(index),
                    wanted,
                    is_member: true,
                    may_stand: true,
                });
                each.collect()
            })
        })
    }

    /// For four masters that stay, and the replicas n4 to n6, each with its present shard and its wanted one.
    fn order_of_moves(replicas: [(usize, usize); 3]) -> Vec<String> {
        let masters = (0..4).map(|shard| (shard, shard, true));
        let replicas = replicas.map(|(now, wanted)| (now, wanted, false));
        let each = masters.chain(replicas).enumerate();
        let nodes = Vec::from_iter(each.map(|(index, (now, wanted, is_master))| {
            let [now, wanted] = [now, wanted].map(|shard| Seat {
                shard: Some(shard),
                is_master,
            });
            Mover {
                name: format!("n{index}"),
                now,
                wanted,
                is_member: true,
                may_stand: true,
            }
        }));
        let drill = crate::Drill::parse("").unwrap();
        let change = change(&nodes, &drill.layout(&[]).unwrap()).unwrap();
        let moves = (change.acts()).filter(|(_, act)| matches!(act, Act::BeginMove { .. }));
        moves.map(|(node, _)| node.to_owned()).collect()
    }

    #[test]
    fn a_cycle_ends_before_a_shard_gives_its_last_replica_to_one_without_any() {
        assert_eq!(order_of_moves([(1, 0), (2, 3), (3, 2)]), ["n5", "n6", "n4"]);
    }

    #[test]
    fn a_chain_of_moves_begins_at_the_shard_that_gets_no_replica_back() {
        assert_eq!(order_of_moves([(1, 2), (2, 0), (3, 1)]), ["n6", "n4", "n5"]);
    }

    proptest! {
        #[test]
        fn one_shard_at_a_time_lacks_a_replica_and_two_without_config(nodes in movers(), has_config: bool) {
            let command = if has_config { "available" } else { "disabled" };
            let drill = crate::Drill::parse(format!("operations.config-command = '{command}'")).unwrap();
            prop_assume!(nodes.iter().any(|node| node.now != node.wanted));
            let change = change(&nodes, &drill.layout(&[]).unwrap()).unwrap();
            let mut model = Model::default();
            for node in nodes.iter().filter(|node| !node.now.is_master) {
                model.master_of.insert(node.name.clone(), format!("n{}", node.now.shard.unwrap()));
            }
            for (node, act) in change.acts() {
                let begins_wait = matches!(act, Act::EndMove { .. });
                prop_assert!(!(begins_wait && model.may_migrate(&nodes)), "{change:#?}");
                model.apply(node, act);
                prop_assert!(model.exposed(&nodes) <= if has_config { 1 } else { 2 }, "{change:#?}");
            }
            prop_assert!(model.pinned.is_empty() && model.copying.is_empty());
        }
    }
}
