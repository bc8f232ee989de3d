//! Which tables and lists of a rehearsal the terminal shows beside its diagnostics.

use super::plan::HOW_TO_APPLY;
use super::table::{addresses, overview, table};
use super::{Plan, Rehearsal};
use crate::diagnostics::{Block, NextStep, Screen, Section, Sentence, codes, sentence};
use crate::results::expectations::ExpectationOutcome;

impl Rehearsal {
    /// With `details`, the whole table and plan replace their short forms.
    #[must_use]
    pub fn screen(&self, details: bool) -> Screen {
        let mut screen = Screen::new(self.answer());
        if details {
            screen.details = self.whole();
        } else if self
            .diagnostics
            .iter()
            .all(|found| found.code != codes::CLUSTER_DOWN)
        {
            let limits = self.limits.iter();
            let met = limits.filter(|limit| limit.outcome == ExpectationOutcome::Met);
            screen.sections = vec![
                Section::new("", overview(&self.failures, &self.real_names)),
                Section::of_sentences("Limits", met.map(|limit| limit.words())),
            ];
        }
        if let Some(plan) = self.plan.as_ref().filter(|_| !details) {
            screen.sections.extend(self.rest_of_plan(plan));
        }
        screen
    }

    /// Its promise, and the changes that no diagnostic has as its next step.
    fn rest_of_plan(&self, plan: &Plan) -> Option<Section> {
        let promise = self.promise()?;
        if plan.further_steps.len() == plan.changes.len() && self.condition().is_some() {
            let wait =
                "plan.sh is for assumed settings. Answer the open questions before you run it.";
            return Some(Section::new("", [Block::paragraph(wait)]));
        }
        let mut blocks = vec![Block::Paragraph(promise)];
        let missed = self.limits_of_plan(plan);
        blocks.extend(missed.into_iter().map(Block::Sentences));
        let mut all = self.diagnostics.iter();
        let drift = all.find(|diagnostic| diagnostic.code == codes::ROLES_DRIFT);
        blocks.extend(drift.map(|drift| Block::Sentences(sentence!("{}.", drift.title))));
        blocks.extend(plan.further_steps.iter().map(|step| {
            Block::Step(NextStep {
                action: sentence!("Also: {}", step.action),
                ..step.clone()
            })
        }));
        Some(Section::new("", blocks))
    }

    fn whole(&self) -> Vec<Section> {
        let summary = [sentence!("{}.", self.summary())];
        let summary: Vec<_> = summary
            .into_iter()
            .chain(self.condition().map(Sentence::from))
            .collect();
        let legend = self.real_names.legend().map(Block::sentences);
        let failures = table(&self.failures, &self.real_names)
            .into_iter()
            .chain(legend.or_else(|| addresses(self)));
        let causes = self.results().filter_map(|(name, runs)| {
            let explanation = runs.explanation.as_ref()?;
            let stays_down = runs.effect.stop.stays_down();
            stays_down.then(|| sentence!("If {}: {}", name, explanation))
        });
        let emergencies = self.on_the_day.iter().map(|emergency| {
            Block::Step(NextStep {
                when: Some(emergency.when.clone()),
                ..emergency.advice.next_step(emergency.file.as_deref())
            })
        });
        let mut sections = vec![
            Section::new(Sentence::join(summary, " "), failures),
            Section::of_sentences("Why it stays down", causes),
            Section::of_sentences("Limits", self.limits.iter().map(|limit| limit.words())),
        ];
        sections.extend(self.plan.iter().flat_map(|plan| self.whole_plan(plan)));
        sections.push(Section::new("On the day", emergencies));
        sections.push(Section::of_sentences("Assumed", self.assumed.clone()));
        sections
    }

    fn whole_plan(&self, plan: &Plan) -> Vec<Section> {
        let rejected = Section::of_sentences("Tried, and not recommended", plan.rejected.clone());
        let head = |first| [first].into_iter().chain(self.limits_of_plan(plan));
        let Some(promise) = self.promise() else {
            let none = "redrill found no change that helps.".into();
            return vec![Section::of_sentences("Plan", head(none)), rejected];
        };
        let changes = (1..).zip(&plan.changes).map(|(number, change)| {
            Block::Step(NextStep {
                action: sentence!("{number}. {}", change.title),
                ..change.next_step(None)
            })
        });
        let head = head(sentence!("{} {HOW_TO_APPLY}", plan.cost)).map(Block::Sentences);
        vec![
            Section::new("Plan", head.chain(changes)),
            Section::new(promise, table(&plan.failures, &self.real_names)),
            rejected,
        ]
    }
}
