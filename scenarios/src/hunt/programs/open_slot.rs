//! Opens a slot before it moves, so that a program gets `ASK`.
//!
//! A real slot has many keys, and stays open while they move. Ours has a few, and would move between two commands.

use redrill_sim::scenario::Scenario;
use toml::{Table, Value};

use super::moments::Moment;
use super::table;
use super::tactics::time;

/// The slot is open for this long before the command, if the drill has begun by then, ms.
const OPEN_MS: u64 = 1_000;

/// The time for one command of the operator, ms.
const COMMAND_MS: u64 = 10;

const SETSLOT: &str = "CLUSTER SETSLOT";

/// The first two commands of a reshard to the owner of `other_slot`. They are optional, because the user's own steps may have
/// replaced these masters.
pub(super) fn steps(moment: &Moment, other_slot: u16, scenario: &Scenario) -> Option<[Table; 2]> {
    if moment.at_ms < 2 * COMMAND_MS {
        return None;
    }
    let owner = |slot| {
        let mut nodes = scenario.cluster.nodes.iter();
        nodes.find(|node| node.slots.iter().any(|range| range.contains(slot)))
    };
    let (source, target) = (&owner(moment.slot)?.name, &owner(other_slot)?.name);
    let step = |delay_ms, node: &str, state, peer| {
        let command = format!("{SETSLOT} {} {state} {{id:{peer}}}", moment.slot);
        table([
            ("at", time(moment.at_ms.saturating_sub(OPEN_MS) + delay_ms)),
            ("run", command.into()),
            ("on", node.into()),
            ("optional", true.into()),
        ])
    };
    Some([
        step(0, target, "IMPORTING", source),
        step(COMMAND_MS, source, "MIGRATING", target),
    ])
}

/// Whether a smaller drill opens the slot on only one side, or never moves it. A correct program could fail that too.
pub(super) fn is_torn(drill: &Table) -> bool {
    let steps = drill
        .get("step")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let moves = steps.clone().any(|step| step.get("move-slots").is_some());
    let commands = steps.filter_map(|step| step.get("run")?.as_str());
    let sides = commands
        .filter(|command| command.starts_with(SETSLOT))
        .count();
    sides == 1 || sides > 0 && !moves
}
