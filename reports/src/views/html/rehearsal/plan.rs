//! The plan on the page of a rehearsal.

use maud::{Html, html};

use crate::diagnostics::{Sentence, sentence};
use crate::document::{Block, Document, Section};
use crate::experiments::rehearsal::plan::HOW_TO_APPLY;
use crate::experiments::rehearsal::{Plan, Rehearsal, Risk};
use crate::results::advice::Advice;

pub(super) fn section(rehearsal: &Rehearsal, plan: &Plan) -> Html {
    let names = &rehearsal.real_names;
    let shown = |section| Document::new([section]).with_names(names).html();
    html! {
        h2 { "The plan" }
        (shown(Section::untitled(rehearsal.wait_with_plan())))
        @if let Some(promise) = rehearsal.promise() { p.promise { (promise.shown(names)) } }
        (super::still::with_changes(&plan.nodes, &rehearsal.nodes, names))
        p.advice { (plan.cost) " " (HOW_TO_APPLY) " " (Sentence::join(rehearsal.limits_of_plan(plan), " ").shown(names)) }
        ol { @for (index, advice) in plan.changes.iter().enumerate() { li { (shown(change(advice, plan.risks.get(index)))) } } }
        p.note { "This applies the plan in the simulation: " code { (plan.command) } }
        @if rehearsal.price().is_empty() { p { "None of these failures gets worse with the plan." } }
    }
}

fn change(advice: &Advice, risk: Option<&Risk>) -> Section {
    let windows = risk.iter().flat_map(|risk| &risk.windows).map(|window| {
        let about = Block::paragraph(sentence!("The run in which {}:", window.fault));
        Block::indented([about, Block::Command(window.command.clone())])
    });
    let step = advice.next_step(None).block(true);
    Section::untitled(
        [step]
            .into_iter()
            .chain(windows)
            .chain([advice.commands_block("The commands, without the first checks of plan.sh")]),
    )
}
