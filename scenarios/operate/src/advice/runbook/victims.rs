//! A person needs one node for each step, so all runs of a runbook get the nodes that its first seed has drawn.

use redrill_sim::scenario::{Scenario, Selector, StepAction};

use super::Moment;

/// Steps with several selectors stay as they are: their moment does not say which one has drawn a node.
pub(super) fn pin(scenario: &mut Scenario, moments: &[Moment]) {
    for moment in moments
        .iter()
        .filter(|moment| !moment.is_end && !moment.targets.nodes.is_empty())
    {
        let selector = only_selector(&mut scenario.steps[usize::from(moment.step)].action);
        if let Some(drawn @ (Selector::One(_) | Selector::Minority)) = selector {
            let nodes = moment
                .targets
                .nodes
                .iter()
                .filter_map(|node| scenario.cluster.nodes.get(usize::from(*node)));
            *drawn = Selector::Union(
                nodes
                    .map(|node| Selector::Name(node.name.clone()))
                    .collect(),
            );
        }
    }
}

fn only_selector(action: &mut StepAction) -> Option<&mut Selector> {
    let (StepAction::Crash { target, .. }
    | StepAction::Restart { target, .. }
    | StepAction::Stall { target, .. }
    | StepAction::Overload { target, .. }
    | StepAction::Clock { target, .. }
    | StepAction::SlowDisk { target, .. }
    | StepAction::FullDisk { target }
    | StepAction::HangDisk { target }
    | StepAction::Resync { target }
    | StepAction::DeletePod { target, .. }
    | StepAction::Run { on: target, .. }
    | StepAction::EditConfig { on: target, .. }) = action
    else {
        return None;
    };
    Some(target)
}
