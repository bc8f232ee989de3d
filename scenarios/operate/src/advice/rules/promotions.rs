//! Proposes new masters for slots whose master is lost. These are the repairs that can delete the last copy of keys.
//!
//! When a node takes slots, the replicas of their old master copy it, and other nodes no longer serve the keys that they
//! have in them. Our run only assumes where the keys are. So each such step first counts them on the real nodes.

use std::collections::BTreeSet;

use redrill_node::{NodeId, SlotRange, SlotSet};
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_sim::checkers::describe_slots;
use redrill_sim::judge::cluster_state::State;
use redrill_sim::state::NodeState;

use super::dead_ends::Situation;
use super::restore::{Heir, Restore};
use super::returned_slots::after_clearing;
use redrill::advice::change::step::{Action, Check, Fact, Step, Word, words};
use redrill::advice::change::{Act, Change};
use redrill::layout::Layout;

/// Where the keys of slots without an owner are.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Keys {
    /// The other nodes still list the heir as their owner, so clients have sent them to no other node.
    AsListed,
    OnHeir,
    /// No node that runs has one.
    Nowhere,
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failover {
    /// It needs the votes of a majority.
    Force,
    /// It needs none, so it gives slots two masters if the old one runs.
    Takeover,
}

/// A lost master, and the replica that replaces it.
struct Succession<'a> {
    master: NodeId,
    slots: &'a [SlotRange],
    heir: u16,
    has_data: bool,
    /// They will copy the heir.
    siblings: Vec<u16>,
    /// What we have seen of the real heir.
    chosen: Option<&'a Heir>,
}

impl Situation<'_> {
    fn successions(&self) -> Vec<Succession<'_>> {
        let lost = self.state.lost_masters().into_iter();
        let each = lost.filter_map(|(master, slots)| {
            let members = self.state.members();
            let mut replicas: Vec<_> = members
                .filter(|(_, node)| node.replica_of == Some(master))
                .collect();
            replicas.sort_by_key(|(replica, node)| {
                let condition = self.layout.troubles[usize::from(*replica)].condition;
                (condition, !node.may_stand)
            });
            let replicas = replicas.into_iter().map(|(replica, _)| replica);
            let chosen = match self.restore_of(master) {
                Some(restore) => Some(restore.heir.as_ref()?),
                None => None,
            };
            let is_chosen = |node: &u16| chosen.is_none_or(|heir| heir.node == usize::from(*node));
            let heir = replicas.clone().find(is_chosen)?;
            let siblings: BTreeSet<u16> = replicas.chain(self.listed_replicas(master)).collect();
            Some(Succession {
                master,
                slots,
                heir,
                has_data: chosen.map_or(!self.layout.lacks_data(heir.into()), |heir| {
                    heir.may_have_keys
                }),
                chosen,
                siblings: siblings
                    .into_iter()
                    .filter(|sibling| *sibling != heir)
                    .collect(),
            })
        });
        each.collect()
    }

    fn restore_of(&self, master: NodeId) -> Option<&Restore> {
        let master = self.down_in_layout(master)?;
        let mut all = self.restores?.shards.iter();
        all.find(|restore| restore.master == master)
    }

    /// The node of the layout, if it was down before the run.
    fn down_in_layout(&self, id: NodeId) -> Option<usize> {
        let node = self.layout.find(self.name_of_old(id)?)?;
        (!self.layout.runs(node)).then_some(node)
    }

    /// The running replicas of a master that is down in the real cluster. In our run, one may have migrated away.
    fn listed_replicas(&self, master: NodeId) -> Vec<u16> {
        let master = self.down_in_layout(master);
        let is_replica = |node: &u16| {
            master.is_some() && self.layout.nodes()[usize::from(*node)].replica_of == master
        };
        self.state
            .members()
            .map(|(node, _)| node)
            .filter(is_replica)
            .collect()
    }

    /// The voters of our run know each master, so only the drill says whether the real ones refuse.
    fn has_votes(&self) -> bool {
        if self.restores.is_some_and(|restores| restores.lacks_votes) {
            return false;
        }
        let mut state = State::of_run(self.state);
        let lost: Vec<usize> = state.lost_owners().collect();
        for (id, master) in self.state.lost_masters().into_keys().zip(&lost) {
            let real = self
                .down_in_layout(id)
                .map(|node| &self.layout.state().members[node]);
            state.members[*master].seen.is_replaceable =
                real.and_then(|real| real.seen.is_replaceable);
        }
        lost.into_iter()
            .all(|master| state.lack_of_votes(master) == Ok(None))
    }

    /// Promotes the replicas that have data.
    pub(crate) fn promote(&self, how: Failover) -> Option<Change> {
        let mut successions = self.successions();
        successions.retain(|succession| succession.has_data);
        let mut change = self.promotions(&successions, how)?;
        change.remarks.push(
            "The commands stop if it has no key of its shard; for a shard that is empty, set ACCEPT_EMPTY=yes.".into(),
        );
        Some(change)
    }

    /// For the shards in which no replica has data. For a failure that is only rehearsed, the advice is to let one sync.
    pub(crate) fn promote_empty(&self) -> Option<Change> {
        let mut successions = self.successions();
        successions.retain(|succession| {
            !succession.has_data && self.down_in_layout(succession.master).is_some()
        });
        let how = if self.has_votes() {
            Failover::Force
        } else {
            Failover::Takeover
        };
        let mut change = self.promotions(&successions, how)?;
        let old = self.old_masters(&successions);
        change.title += sentence!(", without the keys of {}", Sentence::nodes(&old));
        change.stakes.given_up.extend(old);
        Some(change)
    }

    fn old_masters(&self, successions: &[Succession<'_>]) -> Vec<String> {
        let names = successions
            .iter()
            .filter_map(|succession| self.name_of_old(succession.master));
        names.map(str::to_owned).collect()
    }

    fn promotions(&self, successions: &[Succession<'_>], how: Failover) -> Option<Change> {
        if successions.is_empty() || how == Failover::Force && !self.has_votes() {
            return None;
        }
        let heirs: Vec<&str> = successions
            .iter()
            .map(|succession| self.name(succession.heir))
            .collect();
        let mut change = Change::new(sentence!("Promote {}", Sentence::nodes(&heirs)));
        if how == Failover::Takeover {
            change
                .stakes
                .must_not_run
                .extend(self.old_masters(successions));
        }
        for succession in successions {
            let siblings = succession.siblings.iter().map(|node| self.name(*node));
            change.stakes.memory.extend(siblings.map(str::to_owned));
            change
                .stakes
                .files
                .extend(self.dead_of_shard(succession.master));
            let heir = self.name(succession.heir);
            let unowned = unowned_among(self.layout, succession.slots);
            change.on(
                heir,
                [Act::Repair(self.promotion(succession, how, &unowned))],
            );
            if !unowned.is_empty() {
                change.on(heir, [Act::Repair(claim(self.layout, heir, &unowned))]);
            }
        }
        Some(change)
    }

    /// The command is refused if the node has won an election meanwhile.
    fn promotion(&self, succession: &Succession<'_>, how: Failover, unowned: &[SlotRange]) -> Step {
        let (heir, slots) = (self.name(succession.heir), succession.slots);
        let command = match how {
            Failover::Force => "CLUSTER FAILOVER FORCE",
            Failover::Takeover => "CLUSTER FAILOVER TAKEOVER",
        };
        let has_keys = match unowned {
            [] => Fact::HasKeys(slots.to_vec()),
            [..] => Fact::MayHaveKeys(slots.to_vec()),
        };
        let mut step = Step::new(heir, Action::Try(words(command)))
            .only_if(owner_is_gone(slots))
            .until([Fact::IsMaster]);
        // Without an election, nothing else would show that the others have forgotten the replica.
        if let Some((master, _)) = self.masters().next().filter(|_| how == Failover::Takeover) {
            step.before
                .push(Fact::Knows(heir.to_owned()).on(self.name(master)));
        }
        step.before.extend(self.is_best_copy(succession));
        if !unowned.is_empty() {
            let others = self.holders(succession.heir).into_iter().filter(|name| {
                succession
                    .siblings
                    .iter()
                    .all(|sibling| self.name(*sibling) != *name)
            });
            step.before.extend(have_no_keys(others, unowned));
        }
        // This comes last, because the other checks name the node that has the keys.
        step.only_if(succession.has_data.then_some(has_keys))
    }

    /// A chosen heir must still have the copy that we saw. In a run, we have only assumed that it has the most.
    fn is_best_copy(&self, succession: &Succession<'_>) -> Vec<Check> {
        let heir = self.name(succession.heir);
        if let Some(chosen) = succession.chosen {
            let position = chosen.position.clone();
            let fact = position.map(Fact::HasPosition);
            return Vec::from_iter(fact.map(|fact| fact.on(heir)));
        }
        let has_no_more = Fact::HasNoMoreKeys {
            slots: succession.slots.to_vec(),
            than: heir.to_owned(),
        };
        let siblings = succession.siblings.iter();
        siblings
            .map(|sibling| has_no_more.clone().on(self.name(*sibling)))
            .collect()
    }

    /// The other nodes whose keys are no copy of a running master's.
    fn holders(&self, heir: u16) -> Vec<&str> {
        let is_holder = |node: &NodeState| {
            node.replica_of
                .is_none_or(|master| self.state.find(master).is_none())
        };
        let holders = self
            .state
            .members()
            .filter(|(number, node)| *number != heir && is_holder(node));
        holders.map(|(number, _)| self.name(number)).collect()
    }

    /// The last resort: slots without a replica get another master.
    pub(crate) fn give_away_slots(&self) -> Option<Change> {
        let has_replica = |id: &NodeId| {
            let mut members = self.state.members();
            members.any(|(_, node)| node.replica_of == Some(*id))
                || self
                    .restore_of(*id)
                    .is_some_and(|restore| restore.heir.is_some())
        };
        let (waiting, lost): (Vec<_>, Vec<_>) = self
            .state
            .lost_masters()
            .into_iter()
            .partition(|(id, _)| has_replica(id));
        let mut slots: SlotSet = self.infos.iter().flat_map(|info| &info.slots).collect();
        slots.remove_all(&self.masters().flat_map(|(_, node)| &node.slots).collect());
        slots.remove_all(&waiting.iter().flat_map(|(_, slots)| *slots).collect());
        let heir = self.heir_of(&slots)?;
        let (name, others) = (self.name(heir), self.holders(heir));
        if lost.is_empty() {
            let assignment = assign(self.layout, name, &slots.ranges(), Keys::Unknown, &others);
            let replicas = self.state.members().filter(|(_, node)| {
                node.replica_of.and_then(|id| self.state.find(id)) == Some(heir)
            });
            let replicas: Vec<&str> = replicas.map(|(node, _)| self.name(node)).collect();
            return Some(after_clearing(
                self.layout,
                name,
                &replicas,
                &slots.ranges(),
                &assignment,
            ));
        }
        let old = lost
            .iter()
            .map(|(id, _)| Some((self.name_of_old(*id)?, *id)));
        let old: Vec<(&str, NodeId)> = old.collect::<Option<_>>()?;
        let names = Sentence::nodes(old.iter().map(|(name, _)| name));
        let mut change = Change::new(sentence!(
            "Give the slots of {} to {}, without their keys",
            names,
            Sentence::node(name)
        ));
        for (master, id) in &old {
            change.stakes.must_not_run.insert((*master).to_owned());
            change.stakes.given_up.insert((*master).to_owned());
            change.stakes.forgotten.insert((*master).to_owned());
            change.stakes.files.extend(self.dead_of_shard(*id));
        }
        if self.layout.lacks_engine() {
            change
                .remarks
                .push("The commands need Redis 7 or Valkey. For Redis 6.2, give --engine.".into());
        }
        // The real node may have kept its id, or its keys.
        let alone = self.state.running().filter(|(_, node)| node.knows == 1);
        let alone = alone.map(|(node, _)| self.name(node));
        change.on_each(
            alone.filter(|name| old.iter().any(|(lost, _)| lost == name)),
            [Fact::IsAlone, Fact::HasNoKeys(slots.ranges())].map(Act::Wait),
        );
        let gone = lost.iter().filter_map(|(_, slots)| owner_is_gone(slots));
        change.on(name, gone.map(Act::Wait));
        // They come before FORGET, which alone would make it harder to bring the master back.
        let counts = have_no_keys(others, &slots.ranges());
        for check in counts.clone() {
            change.on(&check.node, [Act::Wait(check.fact)]);
        }
        let forget = old.into_iter().map(|(name, id)| Act::Forget {
            name: name.to_owned(),
            old_id: self.runs_anew(name).then_some(id),
        });
        change.on_each(self.member_names(), forget);
        let mut add = Step::new(name, Action::Send(add_slots(self.layout, &slots.ranges())));
        // The script may be resumed much later.
        add.before = counts;
        change.on(name, [Act::Repair(add.only_if([Fact::IsMaster]))]);
        Some(change)
    }

    /// A master that had these slots or imports some may have keys in them. Otherwise the smallest one.
    fn heir_of(&self, slots: &SlotSet) -> Option<u16> {
        let masters = self
            .state
            .members()
            .filter(|(_, node)| node.replica_of.is_none() && !slots.is_empty());
        let best = masters.min_by_key(|(number, node)| {
            let mut near = self.infos[usize::from(*number)]
                .slots
                .iter()
                .chain(&node.importing);
            let may_have_keys =
                near.any(|range| (range.first..=range.last).any(|slot| slots.contains(slot)));
            let size: usize = node.slots.iter().map(|range| range.count()).sum();
            (!may_have_keys, node.slots.is_empty(), size)
        });
        best.map(|(number, _)| number)
    }

    /// A lost master and its dead replicas. When one of them starts, it copies the new owner of its slots.
    fn dead_of_shard(&self, master: NodeId) -> impl Iterator<Item = String> {
        let nodes = self.infos.iter().zip(&self.state.nodes);
        let dead = nodes.filter(move |(info, state)| {
            let head = info
                .replica_of
                .map_or(*info, |head| &self.infos[usize::from(head)]);
            state.is_none() && head.id == master
        });
        dead.map(|(info, _)| info.name.clone())
    }

    fn runs_anew(&self, name: &str) -> bool {
        self.state
            .running()
            .any(|(node, _)| self.name(node) == name)
    }
}

/// Stops unless this master has about the keys of the node, which will copy it.
pub(crate) fn keys_are_on(master: &str, slots: &[SlotRange]) -> Act {
    Act::Wait(Fact::HasNoMoreKeys {
        slots: slots.to_vec(),
        than: master.to_owned(),
    })
}

fn have_no_keys<'a>(nodes: impl IntoIterator<Item = &'a str>, slots: &[SlotRange]) -> Vec<Check> {
    let guard = Fact::HasNoKeys(slots.to_vec());
    nodes
        .into_iter()
        .map(|node| guard.clone().on(node))
        .collect()
}

/// Gives slots without an owner to a master, if none of the `others` has keys in them.
pub(crate) fn assign(
    layout: &Layout,
    master: &str,
    slots: &[SlotRange],
    keys: Keys,
    others: &[&str],
) -> Change {
    let mut change = Change::new(sentence!(
        "Give {} to {}",
        describe_slots(slots),
        Sentence::node(master)
    ));
    change.cautions.push(match keys {
        Keys::AsListed => sentence!("Other nodes still list {} as their owner.", Sentence::node(master)),
        Keys::OnHeir => sentence!("{} has keys in them.", Sentence::node(master)),
        Keys::Nowhere => "No node of the cluster that answers has a key in them. A master that is down, or that all others \
                          have forgotten, may still have some, and would lose them. So the commands stop until you have \
                          checked that, and set ACCEPT_EMPTY=yes.".into(),
        Keys::Unknown => sentence!("Their keys may be on any node. So the commands count them first, and stop unless only {} has some. If \
             you are sure that there are none, also on nodes that are down or forgotten, set ACCEPT_EMPTY=yes.", Sentence::node(master)),
    });
    let mut step = Step::new(master, Action::Send(add_slots(layout, slots)));
    if keys != Keys::AsListed {
        step.before = have_no_keys(others.iter().copied(), slots);
        // Each gap may have had another owner, so keys in one of them say nothing about the others.
        let together = if keys == Keys::Unknown {
            1
        } else {
            slots.len()
        };
        let parts = slots.chunks(together.max(1));
        step = step.only_if(parts.map(|part| Fact::MayHaveKeys(part.to_vec())));
    }
    // A node that has become a replica since the list would take the slots too, and serve none of them.
    change.on(master, [Act::Repair(step.only_if([Fact::IsMaster]))]);
    change
}

/// For a master that may have these slots already. It refuses them all if it has some.
fn claim(layout: &Layout, master: &str, slots: &[SlotRange]) -> Step {
    Step::new(master, Action::Try(add_slots(layout, slots))).until([Fact::Owns(slots.to_vec())])
}

/// Redis 6.2 has no `ADDSLOTSRANGE`.
fn add_slots(layout: &Layout, slots: &[SlotRange]) -> Vec<Word> {
    let engines = layout.scenario.engines();
    let (command, numbers): (_, Vec<u16>) = if engines
        .iter()
        .any(|engine| engine.version().starts_with("6."))
    {
        (
            "CLUSTER ADDSLOTS",
            slots
                .iter()
                .flat_map(|range| range.first..=range.last)
                .collect(),
        )
    } else {
        (
            "CLUSTER ADDSLOTSRANGE",
            slots
                .iter()
                .flat_map(|range| [range.first, range.last])
                .collect(),
        )
    };
    let numbers = numbers
        .into_iter()
        .map(|number| Word::Text(number.to_string()));
    words(command).into_iter().chain(numbers).collect()
}

fn unowned_among(layout: &Layout, slots: &[SlotRange]) -> Vec<SlotRange> {
    let unowned: SlotSet = layout
        .troubles
        .iter()
        .flat_map(|trouble| &trouble.unowned)
        .collect();
    let slots = slots.iter().flat_map(|range| range.first..=range.last);
    slots
        .filter(|slot| unowned.contains(*slot))
        .collect::<SlotSet>()
        .ranges()
}

/// That the node reaches no owner of these slots. It may know none at all.
fn owner_is_gone(slots: &[SlotRange]) -> Option<Fact> {
    Some(Fact::OwnerIsGone(slots.first()?.first))
}

/// For a master that has started again. The others may have forgotten it, and it may have given up its slots itself.
pub(crate) fn rejoin(layout: &Layout, master: usize) -> Change {
    let mut change = Change::default();
    let (name, unowned) = (
        layout.name(master),
        unowned_among(layout, &layout.nodes()[master].slots),
    );
    if layout.troubles[master].lacks_votes {
        change.on_each(
            layout.names(&layout.running()),
            [redrill::advice::change::meet(name)],
        );
    }
    if unowned.is_empty() {
        return change;
    }
    let step =
        claim(layout, name, &unowned).only_if([Fact::Answers, Fact::MayHaveKeys(unowned.clone())]);
    let mut assignment = Change::default();
    assignment.on(name, [Act::Repair(step)]);
    change.then(&after_clearing(
        layout,
        name,
        &layout.names(&layout.running_replicas_of(master)),
        &unowned,
        &assignment,
    ))
}
