//! What an operator does, in order, and the steps of a drill that do the same.

pub mod act;
pub mod chore;
pub mod durations;
pub mod open_slots;
pub mod pod_act;
pub mod shard_data;
pub mod stakes;
pub mod step;

use redrill_reports::diagnostics::{Sentence, sentence};

use crate::drill::written::NewStep;
use chore::Chore;
use stakes::Stakes;
use step::{Step, Word, words_with};

pub use crate::advice::change::act::{Act, Work};

/// Nodes are named, because their numbers change with their roles.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Change {
    /// What to do, as a sentence without its full stop.
    pub title: Sentence,
    /// What the reader must check or accept first, because no run can know it.
    pub cautions: Vec<Sentence>,
    /// How it works. Unlike cautions, a short result leaves these out.
    pub remarks: Vec<Sentence>,
    /// [`Self::with_precautions`] turns them into steps.
    pub stakes: Stakes,
    pub tasks: Vec<Task>,
    /// The work that is left when its script is done.
    pub afterwards: Vec<Chore>,
    /// What its script still does if the operator has started the nodes before. `None` if the script must come first.
    pub title_after_starts: Option<Sentence>,
    /// The directives whose running values it gives to the next start.
    pub keeps: Vec<&'static str>,
}

/// All acts for one node, then for the next one.
#[derive(Clone, PartialEq, Debug)]
pub struct Task {
    pub nodes: Vec<String>,
    pub acts: Vec<Act>,
}

pub fn meet(node: &str) -> Act {
    Act::Send(words_with("CLUSTER MEET", Word::Address(node.to_owned())))
}

/// It waits, so that `then` counts from the end of each later step.
pub fn first_step(any_running: &str) -> NewStep {
    NewStep::new("poll", "PING")
        .set("on", any_running)
        .set("until", "PONG")
}

impl Change {
    pub fn new(title: impl Into<Sentence>) -> Self {
        Self {
            title: title.into(),
            ..Self::default()
        }
    }

    pub fn on(&mut self, node: &str, acts: impl IntoIterator<Item = Act>) {
        self.on_each([node], acts);
    }

    pub fn on_each<'a>(
        &mut self,
        nodes: impl IntoIterator<Item = &'a str>,
        acts: impl IntoIterator<Item = Act>,
    ) {
        let nodes = Vec::from_iter(nodes.into_iter().map(str::to_owned));
        let acts = acts.into_iter().collect();
        self.tasks
            .extend((!nodes.is_empty()).then_some(Task { nodes, acts }));
    }

    /// This change, and then another one.
    pub fn then(&self, next: &Self) -> Self {
        let title = match self.tasks.is_empty() || self.title.is_empty() {
            true => next.title.clone(),
            false => sentence!("{}. {}", self.title, next.title),
        };
        Self {
            title,
            cautions: [&self.cautions[..], &next.cautions].concat(),
            remarks: [&self.remarks[..], &next.remarks].concat(),
            stakes: self.stakes.with(&next.stakes),
            tasks: [&self.tasks[..], &next.tasks].concat(),
            afterwards: [&self.afterwards[..], &next.afterwards].concat(),
            title_after_starts: None,
            keeps: [&self.keeps[..], &next.keeps].concat(),
        }
    }

    /// Whether it assumes another cause than the one that the drill of the cluster has.
    pub fn has_guess(&self) -> bool {
        self.acts().any(|it| *it.1 == Act::ByHand(Work::Find))
    }

    /// Each act with its node, in order.
    pub fn acts(&self) -> impl Iterator<Item = (&str, &Act)> {
        let nodes = self
            .tasks
            .iter()
            .flat_map(|task| task.nodes.iter().map(move |node| (node, task)));
        nodes.flat_map(|(node, task)| task.acts.iter().map(move |act| (node.as_str(), act)))
    }

    pub fn all_steps(&self) -> Vec<Step> {
        self.acts()
            .flat_map(|(node, act)| act.steps(node))
            .collect()
    }

    pub fn needs_config(&self) -> bool {
        self.all_steps()
            .iter()
            .any(|step| step.words().contains(&Word::Config))
    }

    /// The steps of a drill. The first one gets no time here. The last one waits until the cluster has settled, which ends
    /// the drill.
    pub fn steps(&self, any_running: &str) -> (NewStep, Vec<NewStep>) {
        let mut steps = step::in_drill(&self.all_steps());
        steps.push(NewStep::new("wait", "settled").set("then", "0s"));
        (first_step(any_running), steps)
    }
}
