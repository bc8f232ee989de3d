//! A repair as the steps of a result: the work before its script, the script, and the work that follows.

use std::path::Path;

use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::{NextStep, Sentence, sentence};

use crate::advice::script::shell::Shell;
use redrill::advice::change::chore::{Chore, Kind};
use redrill::advice::change::stakes::MOST_CAUTIONS;
use redrill::advice::change::{Act, Change, Work};

/// Commands that have ended the outage in the simulation.
#[derive(Clone, Debug)]
pub struct Repair {
    /// Completes "if".
    pub when: Option<Sentence>,
    pub advice: Advice,
    /// They come before those of all other repairs.
    pub(super) urgent: Vec<NextStep>,
    before: Vec<NextStep>,
    /// The step of the script, without its command.
    own: NextStep,
    after: Vec<NextStep>,
}

impl Repair {
    /// `note` says whether a run has tried it.
    pub(super) fn new(
        shell: &Shell<'_>,
        change: &Change,
        when: Option<Sentence>,
        note: &str,
    ) -> Self {
        let advice = shell.advice(change, [note.into()]);
        let precautions = change.precautions();
        let mut own = advice.next_step(None);
        own.action = action(change);
        own.cautions
            .retain(|caution| !precautions.contains(caution));
        // The advice has the error if a step names an unknown node.
        let steps = |chores: &[Chore]| {
            chores
                .iter()
                .filter_map(|chore| shell.step_of(chore).ok())
                .collect()
        };
        let first = if when.is_none() {
            chores_before(change)
        } else {
            Vec::new()
        };
        let (urgent, before): (Vec<Chore>, Vec<Chore>) =
            first.into_iter().partition(Chore::is_urgent);
        Self {
            when,
            advice,
            urgent: steps(&urgent),
            before: steps(&before),
            own,
            after: steps(&change.afterwards),
        }
    }

    pub(super) fn sentences_mut(&mut self) -> impl Iterator<Item = &mut Sentence> {
        let steps = self
            .before
            .iter_mut()
            .chain(&mut self.urgent)
            .chain(&mut self.after)
            .chain([&mut self.own]);
        let of_steps = steps.flat_map(NextStep::sentences_mut);
        of_steps
            .chain(self.advice.sentences_mut())
            .chain(&mut self.when)
    }

    /// As one step. Its script says the rest. `file` is where that is, if it was written.
    pub(super) fn step(&self, file: Option<&Path>) -> NextStep {
        let mut step = self.advice.next_step(file);
        step.when.clone_from(&self.when);
        // The script has a step for each precaution, and none for the other cautions.
        if step.cautions.len() > MOST_CAUTIONS {
            step.cautions.clone_from(&self.own.cautions);
            step.action +=
                sentence!(". Keep each stopped node down until the script asks for its start");
        }
        step
    }

    /// A repair with a condition stays one step, because each of the others would need that condition too.
    pub(super) fn steps(&self, file: Option<&Path>) -> Vec<NextStep> {
        let whole = self.step(file);
        if self.when.is_some() {
            return vec![whole];
        }
        let own = NextStep {
            commands: whole.commands,
            ..self.own.clone()
        };
        [self.before.clone(), vec![own], self.after.clone()].concat()
    }
}

/// What the operator can do before the script. No check of the script may have to come first.
fn chores_before(change: &Change) -> Vec<Chore> {
    let has_starts = change.title_after_starts.is_some();
    let mut chores: Vec<Chore> = Vec::new();
    for (node, act) in change.acts() {
        let file = if *act == Act::ByHand(Work::Start) && has_starts {
            None
        } else if let (Act::ByHand(Work::StartFrom(file)), true) = (act, has_starts) {
            Some(*file)
        } else if matches!(act, Act::Wait(_) | Act::ByHand(Work::Chores { .. })) {
            chores.extend_from_slice(act.chores());
            continue;
        } else {
            break;
        };
        Chore::add(&mut chores, Kind::Start(file), node);
    }
    chores
}

/// An operator who reads only the result may start a node before the script asks for it.
fn appendonly_of_starts(change: &Change) -> Sentence {
    let each = change.acts().filter_map(|(node, act)| {
        let Act::ByHand(work) = act else { return None };
        let value = if work.file()?.appendonly()? {
            "yes"
        } else {
            "no"
        };
        Some(sentence!(
            ". {} must start with appendonly {value}",
            Sentence::node(node)
        ))
    });
    Sentence::join(each, "")
}

fn action(change: &Change) -> Sentence {
    let mut acts = change.acts();
    let has_turns = acts.any(|(_, act)| {
        matches!(
            act,
            Act::ByHand(Work::Start | Work::StartFrom(_) | Work::Stop { .. })
        )
    });
    match &change.title_after_starts {
        Some(title) if title.is_empty() => {
            "Check the keys with the script, and wait for its end".into()
        }
        Some(title) => sentence!("{}. Run the script, and wait for its end", title),
        None if has_turns => sentence!(
            "Run the script. It tells you when to stop or start a node, and does the rest, in this order: {}{}",
            change.title,
            appendonly_of_starts(change)
        ),
        None => sentence!("{}. Run the script, and wait for its end", change.title),
    }
}
