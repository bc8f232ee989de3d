//! A plan on built-in nodes, with a fault after a random step.
//!
//! A rehearsal has time for only a sample of such faults. This shows whether that sample finds what matters.

use std::path::Path;

use redrill_reports::rehearsal::{Loss, Rehearsal};
use redrill_testing::Dice;
use toml::{Table, Value, toml};

use crate::support::redrill;

/// If the fault destroys a shard, the plan must say so, or the same fault does that without the plan too.
pub(super) fn assert_named(seed: u64, rehearsal: &Rehearsal, folder: &Path, out: &str) {
    let dice = &mut Dice::new(!seed);
    let drill = std::fs::read_to_string(folder.join("o/plan/apply.toml")).unwrap();
    let drill: Table = drill.parse().unwrap();
    let fault = draw_fault(dice, rehearsal);
    // The last two steps wait and write the old keys.
    let steps = 1 + dice.below(drill["step"].as_array().unwrap().len() - 2);
    let loses_shard = |steps| loses_shard(with_fault(drill.clone(), steps, &fault), folder);
    let plan = rehearsal.plan.as_ref().unwrap();
    let mut windows = plan.risks.iter().flat_map(|risk| &risk.windows);
    let is_named = windows.any(|window| window.effect.loss == Loss::Shard)
        || plan.cost.contains("without its keys");
    assert!(
        is_named || !loses_shard(steps) || loses_shard(1),
        "after {steps} steps of plan/apply.toml, this loses a shard:\n{fault}\n{out}"
    );
}

fn draw_fault(dice: &mut Dice, rehearsal: &Rehearsal) -> Table {
    let well: Vec<_> = rehearsal
        .nodes
        .iter()
        .filter(|node| node.state.is_none())
        .collect();
    let victim = dice.pick(&well);
    let how = dice.pick(&["kill", "power-off"]);
    let hit = well
        .iter()
        .filter(|node| node.name == victim.name || how == "power-off" && node.host == victim.host);
    let names: Vec<_> = hit.map(|node| node.name.as_str()).collect();
    toml! {
        then = "0s"
        crash = names
        how = how
        optional = true
    }
}

fn with_fault(mut drill: Table, after: usize, fault: &Table) -> Table {
    let steps = drill["step"].as_array_mut().unwrap();
    let wait = steps.len() - 2;
    steps.splice(after..wait, [Value::Table(fault.clone())]);
    drill
}

fn loses_shard(drill: Table, folder: &Path) -> bool {
    std::fs::write(folder.join("o/plan/fault.toml"), drill.to_string()).unwrap();
    let done = redrill(
        folder,
        &[
            "run",
            "o/plan/fault.toml",
            "--seed",
            "7",
            "--format",
            "json",
        ],
    );
    let result: serde_json::Value = serde_json::from_str(&done.out).expect(&done.err);
    !result["runs"][0]["lost_shards"].is_null()
}
