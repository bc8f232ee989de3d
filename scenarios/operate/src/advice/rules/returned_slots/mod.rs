//! Keeps a master that gets its slots back from losing them in its next failover (redis#12564).
//!
//! A node marks the slots that their owner no longer claims, and reads a claim only if it differs from its table. So the
//! marks outlast `CLUSTER ADDSLOTS`, and in some versions also a promotion. We delete the slots from the tables of the
//! replicas, which then read the next claim. A replica that lists only some of the slots refuses the command, but its
//! table differs already.
//!
//! Other masters keep their marks. They get these slots only by a migration, and without the slots in their tables they
//! would refuse all clients until the next ping.

use redrill_node::{Bug, Engine, SlotRange, SlotSet};
use redrill_reports::diagnostics::{Sentence, sentence};

use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::read::merged::View;
use redrill::advice::change::step::{Action, Fact, Step, Word, words};
use redrill::advice::change::{Act, Change};
use redrill::layout::Layout;

#[cfg(test)]
mod tests;

pub(super) struct Return<'a> {
    pub(super) imported: &'a Imported<'a>,
    pub(super) heir: &'a NamedNode,
    pub(super) slots: &'a SlotSet,
}

impl Return<'_> {
    /// Adds steps around the `assignment` of the slots.
    ///
    /// The replicas of the heir come before it, so a script that stops never leaves them with marks on served slots.
    /// Other replicas may migrate to the heir one day. They come last, because they need its claim to serve reads again.
    pub(super) fn protect(&self, layout: &Layout, assignment: Change) -> Change {
        if !may_have_bug(layout) {
            return assignment;
        }
        let nodes = self.imported.nodes.iter();
        let marked = nodes.filter(|named| named.master.is_some() && self.may_have_marks(named));
        let (reached, missed): (Vec<_>, Vec<_>) = marked.partition(|named| self.reaches(named));
        let (own, others): (Vec<&NamedNode>, Vec<&NamedNode>) =
            reached.iter().partition(|named| self.follows_heir(named));

        let own: Vec<&str> = own.iter().map(|named| named.name.as_str()).collect();
        let slots = self.slots.ranges();
        let mut change = after_clearing(layout, &self.heir.name, &own, &slots, &assignment);
        for replica in others {
            let step = Step::new(&replica.name, deletion(&slots));
            change.on(&replica.name, [Act::Repair(step)]);
        }
        change.remarks.extend(self.remarks(&reached, &missed));
        change
    }

    fn remarks(&self, reached: &[&NamedNode], missed: &[&NamedNode]) -> Vec<Sentence> {
        let heir = &self.heir.name;
        let mut remarks = Vec::new();
        if !reached.is_empty() {
            remarks.push(sentence!("The replicas delete the slots from their lists, and refuse reads until {} claims them again. Otherwise \
                 Redis 7.0.13 to 7.2.3 can drop their keys after the next failover (redis-12564). A replica that does not \
                 list them all answers with an error, which does no harm.", Sentence::node(heir)));
        }
        let own = missed.iter().filter(|named| self.follows_heir(named));
        let own: Vec<&str> = own.map(|named| named.name.as_str()).collect();
        if !own.is_empty() {
            remarks.push(sentence!("The commands leave out {}. If such a replica still runs, restart it afterwards: otherwise it can drop \
                 these slots when it replaces {} (redis-12564).", Sentence::nodes(&own), Sentence::node(heir)));
        }
        remarks
    }

    fn own_view(&self, named: &NamedNode) -> Option<&View> {
        self.imported.known.view_of(named.node.id)
    }

    /// Whether its table may be equal to the claim of the heir.
    fn may_have_marks(&self, named: &NamedNode) -> bool {
        self.own_view(named).is_none_or(|view| {
            let line = view.line(self.heir.node.id);
            line.is_some_and(|line| self.slots.iter().all(|slot| line.slots.contains(slot)))
        })
    }

    /// A script does not begin unless all its nodes answer.
    fn reaches(&self, named: &NamedNode) -> bool {
        let is_silent = self.imported.known.asked.is_some() && self.own_view(named).is_none();
        !named.is_lost && !named.lacks_address && !is_silent
    }

    fn follows_heir(&self, named: &NamedNode) -> bool {
        named.node.replica_of == Some(self.heir.node.id) && named.follows.is_none()
    }
}

/// The `assignment` of slots to the heir, after these replicas of it have cleared their marks.
pub(super) fn after_clearing(
    layout: &Layout,
    heir: &str,
    replicas: &[&str],
    slots: &[SlotRange],
    assignment: &Change,
) -> Change {
    let mut clearing = Change::default();
    if may_have_bug(layout) && !replicas.is_empty() {
        clearing.on(heir, [conditions(heir, assignment)]);
        for replica in replicas {
            // If it has been promoted since the list, it would delete slots of its own.
            let follows = Fact::Follows(heir.to_owned());
            let step = Step::new(replica, deletion(slots)).only_if([follows]);
            clearing.on(replica, [Act::Repair(step)]);
        }
    }
    clearing.then(assignment)
}

/// All versions with the bug have this command.
fn deletion(slots: &[SlotRange]) -> Action {
    let ends = slots.iter().flat_map(|range| [range.first, range.last]);
    let mut command = words("CLUSTER DELSLOTSRANGE");
    command.extend(ends.map(|slot| Word::Text(slot.to_string())));
    Action::Try(command)
}

/// `redis-7.2` without a patch release, such as the tag of an image, may be an early one.
fn may_have_bug(layout: &Layout) -> bool {
    let may_have =
        |engine: Engine| Bug::DropsReturnedSlots.is_in(engine) || engine == Engine::Redis72;
    layout.lacks_engine() || layout.scenario.engines().into_iter().any(may_have)
}

/// No replica deletes a slot unless the assignment can follow.
fn conditions(heir: &str, assignment: &Change) -> Act {
    let mut step = Step::new(heir, Action::None);
    let steps = assignment.all_steps().into_iter();
    step.before
        .extend(steps.take(1).flat_map(|first| first.before));
    Act::Repair(step)
}
