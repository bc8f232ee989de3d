//! The moments of the steps about pods. The event log has a fault for each signal that such a step causes, but a person
//! types one command, at the time of the first deletion.

use litemap::LiteMap;
use redrill_sim::log::supervised::Happening;
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, FaultKind, FaultTargets, Record};

use super::Moment;

/// `began_us` is the start of the drill.
pub(super) fn moments(scenario: &Scenario, records: &[Record], began_us: u64) -> Vec<Moment> {
    let is_about_pods = |step: &u16| scenario.steps[usize::from(*step)].action.is_about_pods();
    let mut by_step: LiteMap<u16, Vec<(u64, u16)>> = LiteMap::new();
    let mut without_signal = Vec::new();
    for (index, record) in records.iter().enumerate() {
        if let Some(it) = record.event.supervised()
            && matches!(it.what, Happening::Deleted | Happening::Refused)
        {
            let step = signalling_step(&records[index..], it.node).filter(is_about_pods);
            let deletions = step.map_or(&mut without_signal, |it| by_step.entry(it).or_default());
            deletions.push((record.at_us, it.node));
        }
    }
    // A pod on a lost host gets no signal, so the log does not name its step. We take them in their order.
    let mut groups = without_signal.chunk_by(|one, next| one.0 == next.0);
    for step in (0..scenario.steps.len() as u16).filter(is_about_pods) {
        by_step
            .entry(step)
            .or_insert_with(|| groups.next().unwrap_or_default().to_vec());
    }
    let each = by_step.into_iter().filter_map(|(step, deletions)| {
        let mut nodes = Vec::from_iter(deletions.iter().map(|it| it.1));
        nodes.sort_unstable();
        nodes.dedup();
        let words = scenario.steps[usize::from(step)]
            .action
            .words(&scenario.cluster.zones);
        Some(Moment {
            at_us: deletions.first()?.0.saturating_sub(began_us),
            step,
            is_end: false,
            targets: FaultTargets {
                nodes: nodes.into_iter().collect(),
                words: words.into(),
                ..FaultTargets::default()
            },
        })
    });
    each.collect()
}

/// The step that ends the process of a node before it gets a new pod.
fn signalling_step(later: &[Record], node: u16) -> Option<u16> {
    let is_replaced = |event: &Event| matches!(event.supervised(), Some(it) if it.node == node && it.what == Happening::Scheduled);
    let mut events = later
        .iter()
        .map(|it| &it.event)
        .take_while(|it| !is_replaced(it));
    events.find_map(|event| {
        let Event::FaultBegan {
            step,
            fault: FaultKind::Crash(_),
            targets,
            ..
        } = event
        else {
            return None;
        };
        targets.nodes.contains(&node).then_some(*step)
    })
}
