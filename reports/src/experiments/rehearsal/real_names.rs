//! A rehearsal as people read it. JSON and Prometheus get the original, with the names of the drill.

use super::{PlacedNode, Plan, Rehearsal, Rehearsed, Runs};
use crate::diagnostics::RealNames;
use crate::results::advice::Advice;

impl Rehearsal {
    /// Only for the terminal and the page: fields that neither shows keep their names.
    pub(crate) fn with_real_names(&self) -> Self {
        let names = &self.real_names;
        let mut shown = self.clone();
        shown.diagnostics = names.diagnostics(&self.diagnostics);
        names.rename(shown.assumed.iter_mut().chain(&mut shown.what_if));
        PlacedNode::rename(&mut shown.nodes, names);
        rename_failures(&mut shown.failures, names);
        for fact in &mut shown.unknowns {
            names.rename([&mut fact.question, &mut fact.assumed]);
        }
        for emergency in &mut shown.on_the_day {
            names.rename([&mut emergency.when]);
            rename_advice(&mut emergency.advice, names);
        }
        for limit in &mut shown.limits {
            names.rename(limit.failures.iter_mut().chain(&mut limit.depends_on));
        }
        if let Some(plan) = &mut shown.plan {
            rename_plan(plan, names);
        }
        shown
    }
}

impl PlacedNode {
    pub fn rename(nodes: &mut [Self], names: &RealNames) {
        for node in nodes {
            // An unknown host is called after its node.
            names.rename(node.host.iter_mut().filter(|host| host.starts_with("of ")));
            names.rename([&mut node.name]);
        }
    }
}

fn rename_plan(plan: &mut Plan, names: &RealNames) {
    PlacedNode::rename(&mut plan.nodes, names);
    rename_failures(&mut plan.failures, names);
    names.rename(plan.new_failures.iter_mut().chain(&mut plan.rejected));
    let windows = plan.risks.iter_mut().flat_map(|risk| &mut risk.windows);
    names.rename(
        windows
            .map(|window| &mut window.fault)
            .chain([&mut plan.cost]),
    );
    for change in &mut plan.changes {
        rename_advice(change, names);
    }
    for step in &mut plan.further_steps {
        names.rename_step(step);
    }
}

fn rename_failures(failures: &mut [Rehearsed], names: &RealNames) {
    for failure in failures {
        names.rename(failure.alike.iter_mut().chain([&mut failure.name]));
        names.rename(failure.notes.iter_mut().chain(&mut failure.node));
        names.rename(failure.otherwise.iter_mut().map(|case| &mut case.when));
        for runs in failure.with_plan.iter_mut().chain([&mut failure.result]) {
            let Runs {
                broken,
                unfinished,
                explanation,
                ..
            } = runs;
            names.rename([broken, unfinished, explanation].into_iter().flatten());
        }
    }
}

fn rename_advice(advice: &mut Advice, names: &RealNames) {
    names.rename([&mut advice.title]);
    names.rename(advice.notes.iter_mut().chain(&mut advice.cautions));
    names.rename_changes(&mut advice.changes);
    names.rename_messages(&mut advice.commands);
}
