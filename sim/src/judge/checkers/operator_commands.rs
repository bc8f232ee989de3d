//! Remembers what operators have changed: where, and when.
//!
//! `CLUSTER SETSLOT`, `FORGET`, `RESET` and others may legally produce states that would otherwise
//! break an invariant. Checkers ask here before they report one. Each question names its nodes or
//! slots, so that a command excuses nothing in the rest of the cluster.

use std::collections::BTreeSet;

use litemap::LiteMap;

use crate::log::trace::NodeNumber;
use crate::scenario::effects::{Effect, Slots};

/// The beginnings of the settings on which a node's timers and its decisions in the cluster depend.
const OF_PROTOCOL: [&str; 6] = ["cluster-", "repl", "slave-", "min-", "hz", "dynamic-hz"];

/// After a pause, a node first works through what has waited.
const AFTER_PAUSE_US: u64 = 1_000_000;

/// Commands that were refused do not count.
#[derive(Clone, Debug, Default)]
pub struct OperatorCommands {
    assignments: Vec<Change>,
    writes: Vec<Change>,
    /// The names of the changed settings of each node.
    settings: LiteMap<NodeNumber, BTreeSet<String>>,
    /// The nodes that were given another master, or had to forget a node.
    redirected: BTreeSet<NodeNumber>,
    paused_until_us: LiteMap<NodeNumber, u64>,
    /// An atomic slot migration pauses a node that its command need not name.
    has_migration: bool,
}

#[derive(Clone, Debug)]
struct Change {
    node: NodeNumber,
    slots: Slots,
    at_us: u64,
}

/// A slot, and the nodes that have had its keys since some time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place<'a> {
    /// `None` if it is not known.
    pub(super) slot: Option<u16>,
    pub(super) nodes: &'a [NodeNumber],
    pub(super) since_us: u64,
}

impl Change {
    fn concerns(&self, place: Place<'_>) -> bool {
        let is_there = match (&self.slots, place.slot) {
            (Slots::Named(ranges), Some(slot)) => ranges.iter().any(|range| range.contains(slot)),
            (Slots::Named(_), None) | (Slots::OfNode, _) => place.nodes.contains(&self.node),
        };
        is_there && self.at_us >= place.since_us
    }
}

impl OperatorCommands {
    pub(super) fn note(&mut self, node: NodeNumber, command: &str, at_us: u64) {
        let change = |slots| Change { node, slots, at_us };
        match Effect::of(command) {
            Effect::Assigns(slots) => self.assignments.push(change(slots)),
            Effect::Writes(slots) => self.writes.push(change(slots)),
            Effect::Resets => {
                self.assignments.push(change(Slots::OfNode));
                self.writes.push(change(Slots::OfNode));
            }
            Effect::Configures(names) => self.settings.entry(node).or_default().extend(names),
            Effect::Redirects => {
                self.redirected.insert(node);
            }
            Effect::Pauses { length_us, .. } => {
                let until_us = (at_us + AFTER_PAUSE_US).saturating_add(length_us);
                let known_us = self.paused_until_us.entry(node).or_default();
                *known_us = until_us.max(*known_us);
            }
            Effect::Migrates => self.has_migration = true,
            Effect::Other => {}
        }
    }

    /// Whether the slot was given to a node or taken from one by hand.
    pub(super) fn has_assigned(&self, place: Place<'_>) -> bool {
        self.assignments.iter().any(|change| change.concerns(place))
    }

    /// Whether keys of the slot may have been written or deleted.
    pub(super) fn has_written(&self, place: Place<'_>) -> bool {
        self.writes.iter().any(|change| change.concerns(place))
    }

    /// Whether a setting of a node was changed whose name begins in one of these ways.
    pub(super) fn has_configured(&self, node: NodeNumber, starts: &[&str]) -> bool {
        let mut names = self.settings.get(&node).into_iter().flatten();
        names.any(|name| starts.iter().any(|start| name.starts_with(start)))
    }

    pub(super) fn has_configured_any(&self, starts: &[&str]) -> bool {
        let mut nodes = self.settings.keys();
        nodes.any(|node| self.has_configured(*node, starts))
    }

    /// Whether the header of the log may no longer say how a node decides. The age of a replica's data also depends on
    /// how often its master pings it.
    pub(super) fn has_changed_rules(&self, node: NodeNumber) -> bool {
        self.has_configured(node, &OF_PROTOCOL) || self.has_configured_any(&["repl-ping-"])
    }

    pub(super) fn has_redirected(&self, node: NodeNumber) -> bool {
        self.redirected.contains(&node)
    }

    pub(super) fn may_have_paused(&self, node: NodeNumber, since_us: u64) -> bool {
        self.has_migration || self.paused_until_us.get(&node) >= Some(&since_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Node 0 has executed this command at 10 µs.
    fn after(command: &str) -> OperatorCommands {
        let mut commands = OperatorCommands::default();
        commands.note(0, command, 10);
        commands
    }

    const fn place(slot: u16, nodes: &[NodeNumber], since_us: u64) -> Place<'_> {
        Place {
            slot: Some(slot),
            nodes,
            since_us,
        }
    }

    #[test]
    fn a_write_concerns_only_earlier_writes_in_the_slot_of_its_key() {
        assert!(after("hset b field 1").has_written(place(3300, &[1], 10)));
        assert!(!after("DEL b").has_written(place(3300, &[0], 11)));
        assert!(!after("DEL b").has_written(place(3301, &[0], 0)));
        assert!(!after("GET b").has_written(place(3300, &[0], 0)));
        assert!(!after("DEL spare:{b}").has_written(place(3300, &[0], 0)));
    }

    #[test]
    fn a_flush_or_a_script_concerns_only_the_keys_of_its_node() {
        for command in ["FLUSHALL", "EVAL x 1 b", "CLUSTER RESET"] {
            assert!(after(command).has_written(place(7, &[0], 0)));
            assert!(!after(command).has_written(place(7, &[1], 0)));
        }
    }

    #[test]
    fn an_assignment_concerns_only_its_slots() {
        for command in [
            "cluster delslotsrange 5 7",
            "CLUSTER ADDSLOTS 6 9",
            "CLUSTER SETSLOT 6 STABLE",
        ] {
            assert!(after(command).has_assigned(place(6, &[1], 0)));
            assert!(!after(command).has_assigned(place(8, &[0], 0)));
        }
    }

    #[test]
    fn only_a_setting_of_the_protocol_changes_the_rules_and_only_for_its_node() {
        let timeout = after("CONFIG SET loglevel debug Cluster-Node-Timeout 1");
        assert!(timeout.has_changed_rules(0) && !timeout.has_changed_rules(1));
        assert!(!after("CONFIG SET loglevel debug").has_changed_rules(0));
    }

    #[test]
    fn a_migration_that_begins_at_its_source_pauses_no_other_node() {
        let exporting = after("CLUSTER MIGRATESLOTS SLOTSRANGE 0 9 NODE a");
        assert!(exporting.may_have_paused(0, 20) && !exporting.may_have_paused(1, 20));
        assert!(after("CLUSTER MIGRATION IMPORT 0 9").may_have_paused(1, 20));
        assert!(!after("CLUSTER MIGRATION STATUS ALL").may_have_paused(0, 20));
    }

    #[test]
    fn a_pause_concerns_its_node_until_it_ends() {
        let paused = after("CLIENT PAUSE 2000 WRITE");
        assert!(paused.may_have_paused(0, 2_000_000));
        assert!(!paused.may_have_paused(0, 4_000_000) && !paused.may_have_paused(1, 0));
    }
}
