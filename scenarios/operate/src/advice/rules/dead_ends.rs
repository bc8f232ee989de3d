//! Proposes repairs for the state in which a run has left a cluster. Those that can do no harm come first.

use indexmap::IndexMap;
use redrill_node::{NodeId, Word, quoted};
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_sim::dead_ends::refused_replicas;
use redrill_sim::scenario::deployment::Volume;
use redrill_sim::state::{ClusterState, NodeState, Shortage};
use redrill_sim::trace::NodeInfo;
use rustc_hash::FxHashSet;

use super::promotions::{Failover, keys_are_on};
use super::restore::{Fate, Restores};
use redrill::advice::change::act::{Kept, Setting};
use redrill::advice::change::chore::{Chore, Kind};
use redrill::advice::change::open_slots::{self, Import};
use redrill::advice::change::pod_act::PodAct;
use redrill::advice::change::step::Fact;
use redrill::advice::change::{Act, Change, meet};
use redrill::advice::rules::configure::{set, set_masterauth};
use redrill::advice::rules::moves::{self, Mover, Seat};
use redrill::layout::Layout;

pub(crate) struct Situation<'a> {
    pub(crate) layout: &'a Layout,
    pub(crate) state: &'a ClusterState,
    pub(crate) infos: &'a [NodeInfo],
    /// Every `requirepass` of the drill.
    pub(crate) passwords: &'a [Word],
    /// The copies to keep, if we have seen those of a real cluster. Otherwise the rules choose by the run.
    pub(crate) restores: Option<&'a Restores>,
}

impl Situation<'_> {
    /// With `restores_replicas`, also those for a cluster that serves all slots.
    pub(crate) fn proposals(&self, restores_replicas: bool) -> Vec<Change> {
        let urgent = [
            self.meet_moved(),
            self.promote(Failover::Force),
            self.free_pods().filter(|_| self.restores.is_none()),
            self.promote(Failover::Takeover),
            self.close_slots(),
            self.promote_empty(),
            self.give_away_slots(),
        ];
        let replicas = [
            self.spread_replicas(restores_replicas),
            self.let_copies_end(),
            self.replicate_again(restores_replicas),
        ];
        let settings = [
            self.end_script(),
            self.more_memory(),
            self.unlimited_memory(),
            self.fewer_replicas(),
        ];
        urgent
            .into_iter()
            .chain(self.passwords.iter().rev().map(|it| self.give_password(it)))
            .chain(replicas)
            .chain(settings)
            .flatten()
            .filter(|change| self.layout.operations.has_config() || !change.needs_config())
            .filter(|change| !self.needs_stranger(change))
            .collect()
    }

    /// The node at the address of a master is stopped while a replica replaces that master. In our run, it is not.
    fn needs_stranger(&self, change: &Change) -> bool {
        let shards = self.restores.iter().flat_map(|restores| &restores.shards);
        let mut displaced = shards.filter(|restore| {
            matches!(restore.fate, Fate::Displaced { .. }) && restore.successor().is_some()
        });
        displaced.any(|restore| {
            change
                .acts()
                .any(|(node, _)| node == self.layout.name(restore.master))
        })
    }

    pub(crate) fn name(&self, node: u16) -> &str {
        &self.infos[usize::from(node)].name
    }

    pub(crate) fn masters(&self) -> impl Iterator<Item = (u16, &NodeState)> + Clone {
        self.state.members().filter(|it| !it.1.slots.is_empty())
    }

    pub(crate) fn member_names(&self) -> Vec<&str> {
        self.state.members().map(|it| self.name(it.0)).collect()
    }

    /// `None` for an id that a node has got and lost during the run.
    pub(crate) fn name_of_old(&self, id: NodeId) -> Option<&str> {
        self.infos
            .iter()
            .find(|it| it.id == id)
            .map(|it| it.name.as_str())
    }

    /// `None` for a master without slots.
    fn keys_are_on(&self, master: u16) -> Option<Act> {
        let (_, state) = self.masters().find(|(node, _)| *node == master)?;
        Some(keys_are_on(self.name(master), &state.slots))
    }

    fn meet_moved(&self) -> Option<Change> {
        let silent = self
            .state
            .members()
            .flat_map(|it| &it.1.silent)
            .filter(|it| it.has_moved);
        let moved = FxHashSet::from_iter(silent.filter_map(|it| self.state.find(it.id)));
        let first = self
            .masters()
            .map(|it| it.0)
            .min_by_key(|it| moved.contains(it))
            .filter(|_| !moved.is_empty())?;
        let mut change = Change::new(sentence!(
            "Tell {} the new addresses",
            Sentence::node(self.name(first))
        ));
        let others = self
            .state
            .members()
            .map(|it| it.0)
            .filter(|it| *it != first);
        let has_moved = |node: &u16| moved.contains(node) || moved.contains(&first);
        change.on(
            self.name(first),
            others
                .filter(has_moved)
                .map(|it| meet(self.name(it)))
                .chain([Act::until_serving()]),
        );
        Some(change)
    }

    /// Kubernetes replaces no pod of a host that does not answer.
    fn free_pods(&self) -> Option<Change> {
        let deployment = &self.layout.scenario.deployment;
        let can_move = |node| {
            deployment
                .supervisor_of(node)
                .is_some_and(|set| matches!(set.template.volume, Volume::Zonal | Volume::Network))
        };
        let is_lost = |node: usize| {
            self.state.nodes[node].is_none() && self.layout.is_pod(node) && can_move(node)
        };
        let lost = self.layout.names(&self.layout.all(is_lost));
        let mut change = Change::new(sentence!(
            "Let {} start on other hosts",
            Sentence::nodes(&lost)
        ));
        change.cautions.push(
            "Make sure first that their host is off, and give it the taint node.kubernetes.io/out-of-service:NoExecute, so \
             that their volumes are detached. Another host must be able to attach them, so a local volume will not do.".into(),
        );
        change.on_each(lost.clone(), [Act::Pod(PodAct::Free)]);
        change.on_each(lost.clone(), [Act::Wait(Fact::Answers)]);
        (!lost.is_empty()).then_some(change)
    }

    /// A replica may still try the old address of its master.
    fn replicate_again(&self, restores_replicas: bool) -> Option<Change> {
        let mut change = Change::new("Tell the replicas that are not in sync their master again");
        for (replica, node) in self
            .state
            .members()
            .filter(|it| restores_replicas && !it.1.in_sync)
        {
            if let Some(master) = node.replica_of.and_then(|it| self.state.find(it)) {
                change.on(self.name(replica), self.keys_are_on(master));
                let acts = Act::replicate_again(self.name(master)).into_iter();
                change.on(self.name(replica), acts.chain([Act::until_in_sync()]));
            }
        }
        (!change.tasks.is_empty()).then_some(change)
    }

    fn close_slots(&self) -> Option<Change> {
        let mut imports = Vec::new();
        for (target, node) in self.masters().filter(|it| !it.1.importing.is_empty()) {
            let others = self.masters().filter(|it| it.0 != target);
            let owners = others.map(|(source, it)| (self.name(source), &it.slots[..]));
            imports.extend(Import::all(
                (self.name(target), !node.state_ok),
                &node.importing,
                owners,
            ));
        }
        open_slots::finish(&imports)
    }

    /// Moves nodes outside the cluster, and spare replicas, to shards with too few replicas.
    fn spread_replicas(&self, as_at_start: bool) -> Option<Change> {
        let masters = Vec::from_iter(self.masters());
        let shard = |node: &NodeState| {
            masters
                .iter()
                .position(|it| it.1.id == node.replica_of.unwrap_or(node.id))
        };
        let usable = self
            .state
            .running()
            .filter(|it| !self.infos[usize::from(it.0)].is_spare || it.1.knows > 1);
        let mut movers = Vec::from_iter(usable.map(|(number, node)| {
            let seat = Seat {
                shard: shard(node),
                is_master: !node.slots.is_empty(),
            };
            let may_stand = !self
                .layout
                .scenario
                .config_of(number.into())
                .cluster_replica_no_failover;
            Mover {
                name: self.name(number).to_owned(),
                now: seat,
                wanted: seat,
                is_member: node.knows > 1,
                may_stand,
            }
        }));
        let needs = |shard: usize| match masters[shard].1.lacks {
            Some(Shortage::Replicas(needed)) => usize::from(needed),
            Some(Shortage::Memory | Shortage::EndOfScript) | None => {
                self.layout.needed_replicas(masters[shard].0.into())
            }
        };
        for _ in 0..movers.len() {
            let replicas = |shard| {
                movers
                    .iter()
                    .filter(|it| {
                        it.wanted
                            == Seat {
                                shard: Some(shard),
                                is_master: false,
                            }
                    })
                    .count()
            };
            let poorest = (0..masters.len()).min_by_key(|it| replicas(*it))?;
            let can_go = |it: &Mover| {
                !it.wanted.is_master
                    && it.wanted.shard.is_none_or(|from| {
                        replicas(from) > (replicas(poorest) + 1).max(needs(from))
                    })
            };
            let spared = movers
                .iter()
                .enumerate()
                .filter(|it| can_go(it.1) && (as_at_start || replicas(poorest) < needs(poorest)));
            let was_there = |it: &Mover| {
                self.first_slot(&it.name)
                    .is_some_and(|slot| masters[poorest].1.slots.iter().any(|it| it.contains(slot)))
            };
            let Some((node, _)) =
                spared.min_by_key(|it| (it.1.wanted.shard.is_some(), !was_there(it.1)))
            else {
                break;
            };
            movers[node].wanted.shard = Some(poorest);
        }
        let mut change = moves::change(&movers, self.layout)?;
        self.forget_old_ids(&movers, &mut change);
        Some(change)
    }

    /// A slot of the shard to which a node belonged at the start.
    fn first_slot(&self, name: &str) -> Option<u16> {
        let info = self.infos.iter().find(|it| it.name == name)?;
        Some(
            info.replica_of
                .map_or(info, |it| &self.infos[usize::from(it)])
                .slots
                .first()?
                .first,
        )
    }

    fn forget_old_ids(&self, movers: &[Mover], change: &mut Change) {
        let joined = movers
            .iter()
            .filter(|it| !it.is_member && it.wanted.shard.is_some());
        let old = joined
            .filter_map(|mover| self.infos.iter().find(|it| it.name == mover.name))
            .filter(|it| self.state.find(it.id).is_none());
        let forget = Vec::from_iter(old.map(|it| Act::Forget {
            name: it.name.clone(),
            old_id: Some(it.id),
        }));
        if !forget.is_empty() {
            change.on_each(self.member_names(), forget);
        }
    }

    /// For the refused replicas of one master, because others can have another password.
    fn give_password(&self, password: &Word) -> Option<Change> {
        let (_, master) = refused_replicas(self.state).next()?;
        let own = refused_replicas(self.state).filter(|it| it.1 == master);
        let replicas = Vec::from_iter(own.map(|it| self.name(it.0)));
        let mut checks = Change::default();
        checks.on_each(replicas.iter().copied(), self.keys_are_on(master));
        let mut change = checks.then(&set_masterauth(
            self.layout,
            &replicas,
            &replicas,
            &quoted(password),
        ));
        let master = self.name(master);
        change.title = sentence!(
            "Give {} the password of {}",
            Sentence::nodes(&replicas),
            Sentence::node(master)
        );
        change.cautions.push(sentence!("The password is the requirepass that {} has now. Check masterauth on all other nodes too: a wrong one \
             shows only when a node connects to a master.", Sentence::node(master)));

        Some(change)
    }

    fn let_copies_end(&self) -> Option<Change> {
        let failing = Vec::from_iter(
            self.state
                .members()
                .filter(|it| it.1.unfinished_copies > 1)
                .map(|it| self.name(it.0)),
        );
        (!failing.is_empty())
            .then(|| lift_buffer_limit(self.layout, &self.member_names(), &failing))
    }

    fn lacking(&self, is_meant: impl Fn(Shortage) -> bool) -> Option<Vec<(u16, &NodeState)>> {
        let masters = Vec::from_iter(
            self.masters()
                .filter(|it| it.1.lacks.is_some_and(&is_meant)),
        );
        (!masters.is_empty()).then_some(masters)
    }

    fn end_script(&self) -> Option<Change> {
        let mut change = Change::new("End the script");
        let busy = self.lacking(|it| it == Shortage::EndOfScript)?;
        change.on_each(
            busy.iter().map(|it| self.name(it.0)),
            [Act::run("SCRIPT KILL")],
        );
        Some(change)
    }

    fn more_memory(&self) -> Option<Change> {
        let full = self.lacking(|it| it == Shortage::Memory)?;
        let bytes = full
            .iter()
            .map(|it| self.layout.scenario.config_of(it.0.into()).maxmemory_bytes)
            .max()
            .filter(|it| *it > 0)?;
        let mut change = set(
            self.layout,
            &self.member_names(),
            &Setting::new("maxmemory", &bytes.saturating_mul(4).to_string()),
        );
        change.cautions.push("That is four times as much: check the free memory. It only helps until it is full again.".into());
        Some(change)
    }

    fn unlimited_memory(&self) -> Option<Change> {
        let full = self.lacking(|it| it == Shortage::Memory)?;
        let names = Vec::from_iter(full.iter().map(|it| self.name(it.0)));
        let mut change = Change::new(sentence!("Lift maxmemory on {}", Sentence::nodes(&names)));
        change
            .cautions
            .push("Watch the free memory until you have set the limit again.".into());
        // If only a step has set a limit, no state shows it.
        let limits = full.iter().filter_map(|(node, _)| {
            let bytes = self
                .layout
                .scenario
                .config_of((*node).into())
                .maxmemory_bytes;
            (bytes > 0).then(|| (self.name(*node), bytes.to_string()))
        });
        change.afterwards = set_back("maxmemory", limits, "there is room");
        change.on_each(
            names,
            [Act::Set {
                setting: Setting::new("maxmemory", "0"),
                kept: Kept::No,
            }],
        );
        Some(change)
    }

    /// Only in memory: it is meant for the time until the replicas are back.
    fn fewer_replicas(&self) -> Option<Change> {
        const NAME: &str = "min-replicas-to-write";
        let masters = self.lacking(|it| matches!(it, Shortage::Replicas(_)))?;
        let in_sync = |master: &NodeState| {
            self.state
                .members()
                .filter(|it| it.1.replica_of == Some(master.id) && it.1.in_sync)
                .count()
        };
        let (left, names) = (
            masters.iter().map(|it| in_sync(it.1)).min()?,
            Vec::from_iter(masters.iter().map(|it| self.name(it.0))),
        );
        let mut change = Change::new(sentence!(
            "Lower {NAME} to {left} on {}",
            Sentence::nodes(&names)
        ));
        change
            .cautions
            .push("Writes then have fewer copies, until you set it back.".into());
        let needed = masters.iter().filter_map(|(node, state)| {
            let Some(Shortage::Replicas(count)) = state.lacks else {
                return None;
            };
            Some((self.name(*node), count.to_string()))
        });
        change.afterwards = set_back(NAME, needed, "the replicas are in sync again");
        change.on_each(
            names,
            [Act::Set {
                setting: Setting::new(NAME, &left.to_string()),
                kept: Kept::No,
            }],
        );
        Some(change)
    }
}

/// Asks for the earlier value of each node. No script can wait for the end of the cause. `when` completes "When".
fn set_back<'a>(
    name: &'static str,
    values: impl Iterator<Item = (&'a str, String)>,
    when: &'static str,
) -> Vec<Chore> {
    let mut by_value: IndexMap<String, Vec<&str>> = IndexMap::new();
    for (node, value) in values {
        by_value.entry(value).or_default().push(node);
    }
    let each = by_value.into_iter().filter_map(|(value, nodes)| {
        let setting = Setting { name, value };
        Chore::of(Kind::SetBack { setting, when }, nodes)
    });
    each.collect()
}

/// Removes the limit of the output buffers for replicas on these nodes, and waits for the replicas whose copies have failed.
pub(crate) fn lift_buffer_limit(layout: &Layout, nodes: &[&str], failing: &[&str]) -> Change {
    let setting = Setting::new("client-output-buffer-limit", "replica 0 0 0");
    let mut change = set(layout, nodes, &setting);
    change.cautions.push("A master then keeps all writes of the time of a copy in memory, without a limit: check the free memory.".into());
    change.on_each(failing.iter().copied(), [Act::until_in_sync()]);
    change
}
