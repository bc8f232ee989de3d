//! What can go wrong in the middle of a plan, and the drill for each.
//!
//! A plan for sixty nodes has thousands of mishaps, and most differ only in their names. So the list begins with one of
//! each kind, and a rehearsal runs them in order until its budget ends.

use std::mem::{Discriminant, discriminant};

use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_sim::fault::Settling;

use crate::advice::script::plan::{Stage, label};
use redrill::advice::change::act::{Act, Kept};
use redrill::advice::change::first_step;
use redrill::advice::change::step::{self, Action, Step};
use redrill::advice::trial::{loaded, preload};
use redrill::drill::written::{NewDrill, NewStep};
use redrill::layout::Layout;

/// A fault after a step. No later step runs, as if the script had noticed it.
pub(super) struct Mishap {
    pub(super) stage: usize,
    /// The number of the step in `plan.sh`.
    pub(super) label: String,
    /// So many steps of the stage have begun.
    steps: usize,
    pub(super) fault: Fault,
    kind: Kind,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Fault {
    Crash(String),
    Host { name: Sentence, nodes: Vec<String> },
    OperatorStops,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Kind {
    /// Lower ones come first.
    urgency: usize,
    stage: usize,
    act: Discriminant<Act>,
    step_of_act: usize,
    fault_of_step: usize,
}

impl Fault {
    /// Completes "if".
    pub(super) fn words(&self) -> Sentence {
        match self {
            Self::Crash(node) => sentence!("{} crashes", Sentence::node(node)),
            Self::Host { name, .. } => sentence!("host {} fails", name),
            Self::OperatorStops => "you stop".into(),
        }
    }

    /// `None` if it hits none of the nodes that are `present`.
    pub(super) fn step(&self, is_present: impl Fn(&str) -> bool) -> Option<NewStep> {
        let (nodes, how) = match self {
            Self::Crash(node) => (std::slice::from_ref(node), "kill"),
            Self::Host { nodes, .. } => (&nodes[..], "power-off"),
            Self::OperatorStops => return None,
        };
        let nodes: Vec<_> = nodes
            .iter()
            .map(String::as_str)
            .filter(|node| is_present(node))
            .collect();
        // The step before may have stopped the node already.
        (!nodes.is_empty()).then(|| {
            NewStep::new("crash", nodes)
                .set("how", how)
                .set("optional", true)
        })
    }
}

/// All mishaps of a plan, the most telling ones first.
pub(super) fn all(stages: &[Stage<'_>]) -> Vec<Mishap> {
    let mut mishaps = Vec::new();
    let mut number = 0;
    for (index, stage) in stages.iter().enumerate() {
        let mut begun = 0;
        let mut acts = stage.change.acts().peekable();
        while let Some((node, act)) = acts.next() {
            let begins_wait = matches!(acts.peek(), Some((_, Act::EndMove { .. })));
            number += 1;
            let steps = act.steps(node);
            for (step_of_act, step) in steps.iter().enumerate() {
                begun += 1;
                let faults = faults(stage.prepared, step).into_iter().enumerate();
                mishaps.extend(faults.map(|(fault_of_step, fault)| Mishap {
                    stage: index,
                    label: label(number, step_of_act, steps.len()),
                    steps: begun,
                    fault,
                    kind: Kind {
                        urgency: urgency(act, step_of_act + 1 == steps.len(), begins_wait)
                            + fault_of_step,
                        stage: index,
                        act: discriminant(act),
                        step_of_act,
                        fault_of_step,
                    },
                }));
            }
        }
    }
    most_telling_first(mishaps)
}

/// Each earlier mishap of the same kind makes one less urgent.
fn most_telling_first(mishaps: Vec<Mishap>) -> Vec<Mishap> {
    let mut seen = indexmap::IndexMap::<Kind, usize>::new();
    let ranked = mishaps.into_iter().map(|mishap| {
        let earlier = seen.entry(mishap.kind).or_default();
        *earlier += 1;
        (mishap.kind.urgency + 4 * *earlier, mishap)
    });
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, mishap)| mishap).collect()
}

/// The steps that take a copy of the data away come first.
const fn urgency(act: &Act, is_last_step: bool, begins_wait: bool) -> usize {
    match act {
        // All nodes that move together copy now, and that takes most of the time.
        Act::BeginMove { .. } if is_last_step && begins_wait => 0,
        Act::BeginMove { .. } if is_last_step => 3,
        Act::Pod(_) | Act::ByHand(_) => 1,
        Act::Set { kept: Kept::No, .. } => 10,
        Act::FailOver { .. } | Act::Repair(_) | Act::Import { .. } | Act::Set { .. } => 3,
        Act::BeginMove { .. }
        | Act::EndMove { .. }
        | Act::SetPassword { .. }
        | Act::LogIn { .. }
        | Act::Rewrite
        | Act::Join { .. }
        | Act::Forget { .. }
        | Act::Send(_) => 6,
        Act::Wait(_) | Act::Sleep { .. } => 10,
    }
}

/// A step touches the nodes that it names, and the master of its node. That master comes first.
fn faults(layout: &Layout, step: &Step) -> Vec<Fault> {
    let mut names = step.nodes();
    let master = layout
        .find(&step.node)
        .and_then(|node| layout.nodes()[node].replica_of);
    names.extend(master.map(|master| layout.name(master).to_owned()));
    let places = layout.places();
    let mut faults = indexmap::IndexSet::new();
    for node in names.iter().rev().filter_map(|name| layout.find(name)) {
        faults.insert(Fault::Crash(layout.name(node).to_owned()));
        let host = places
            .iter()
            .find(|place| place.kind == "host" && place.nodes.contains(&node));
        faults.extend(host.map(|host| {
            Fault::Host {
                name: host.name.clone(),
                nodes: host
                    .nodes
                    .iter()
                    .map(|node| layout.name(*node).to_owned())
                    .collect(),
            }
        }));
    }
    faults.into_iter().chain([Fault::OperatorStops]).collect()
}

impl Mishap {
    /// The fault comes right after the action, while the script still waits for its result.
    pub(super) fn drill(&self, stage: &Stage<'_>) -> Result<NewDrill, String> {
        let mut steps = stage.change.all_steps();
        steps.truncate(self.steps);
        if let Some(last) = steps.last_mut().filter(|last| last.action != Action::None) {
            last.after.clear();
        }
        let question = format!(
            "What happens if {} after step {} of the plan?",
            self.fault.words().in_drill(),
            self.label
        );
        Ok(drill(stage.prepared, &steps, self.fault.step(|_| true))?.set("question", question))
    }
}

/// As in the usual failures, the nodes return when the cluster has settled.
pub(super) fn drill(
    layout: &Layout,
    steps: &[Step],
    fault: Option<NewStep>,
) -> Result<NewDrill, String> {
    let scenario = &layout.scenario;
    let steps_us: u64 = steps.iter().map(|step| step.longest_us(scenario)).sum();
    let first = first_step(layout.name(*layout.running().first().ok_or("no node runs")?));
    let start = loaded(
        layout,
        steps_us + Settling::longest_us(scenario) + 10_000_000,
        &[],
    )
    .step(first.at("2s").set("jitter", "1s"));
    let end = fault.into_iter().chain([NewStep::new("wait", "settled")]);
    let all = step::in_drill(steps)
        .into_iter()
        .chain(end.map(|step| step.set("then", "0s")));
    Ok(all.fold(start, NewDrill::step).step(preload()))
}
