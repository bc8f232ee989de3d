//! Which tables and lists of a rehearsal the terminal shows beside its diagnostics.

use super::plan::HOW_TO_APPLY;
use super::table::{addresses, overview, table};
use super::{Plan, Rehearsal};
use crate::diagnostics::{NextStep, Sentence, Severity, codes, sentence};
use crate::document::{Block, Screen, Section};
use crate::results::advice::WITH_CHECKS;
use crate::results::expectations::ExpectationOutcome;

/// The screen has the plan once, in its order. So the steps of a diagnostic only point to its changes.
fn refer_to_plan(steps: &mut Vec<NextStep>) {
    let numbers = steps.iter().filter_map(|step| step.of_plan);
    let numbers: Vec<String> = numbers.map(|number| number.to_string()).collect();
    let action = match &numbers[..] {
        [] => return,
        [one] => sentence!("Run the plan below. Its change {one} is for this"),
        _ => sentence!(
            "Run the plan below. Its changes {} are for this",
            Sentence::list(numbers)
        ),
    };
    steps.retain(|step| step.of_plan.is_none());
    steps.insert(0, NextStep::new(action));
}

impl Rehearsal {
    /// With `details`, the whole table and plan replace their short forms.
    #[must_use]
    pub fn screen(&self, details: bool) -> Screen {
        let mut answer = self.answer();
        if details {
            return Screen {
                details: self.whole(),
                ..Screen::new(answer)
            };
        }
        let mut sections = Vec::new();
        let mut all = self.diagnostics.iter();
        if all.any(|found| found.code == codes::CLUSTER_DOWN) {
            // They are about later failures, and their step could be taken for one of the repair.
            answer.retain(|found| found.severity != Severity::Question);
        } else {
            let limits = self.limits.iter();
            let met = limits.filter(|limit| limit.outcome == ExpectationOutcome::Met);
            sections = vec![
                Section::untitled(overview(&self.failures, &self.real_names)),
                Section::of_sentences("Limits", met.map(|limit| limit.words())),
            ];
        }
        answer.steps_mut().for_each(refer_to_plan);
        sections.extend(self.plan.iter().flat_map(|plan| self.short_plan(plan)));
        Screen {
            sections,
            ..Screen::new(answer)
        }
    }

    /// If the plan mends only what the assumptions have caused.
    pub(crate) fn wait_with_plan(&self) -> Option<Block> {
        let mut steps = self.diagnostics.iter().flat_map(|found| &found.next_steps);
        let wait = "plan.sh is for assumed settings. Answer the open questions before you run it.";
        (self.condition().is_some() && steps.all(|step| step.of_plan.is_none()))
            .then(|| Block::paragraph(wait))
    }

    /// Its changes in their order, its command, and its promise.
    fn short_plan(&self, plan: &Plan) -> Vec<Section> {
        let Some(promise) = self.promise() else {
            return Vec::new();
        };
        if let Some(wait) = self.wait_with_plan() {
            return vec![Section::untitled([wait])];
        }
        let changes = plan.changes.iter().map(|change| NextStep {
            cautions: change.cautions.clone(),
            ..NextStep::new(&change.title)
        });
        let mut way = Block::numbered(&changes.collect::<Vec<_>>(), false);
        way.push(Block::indented(
            plan.check_command.clone().map(Block::Command),
        ));
        let mut result = vec![Block::Paragraph(promise)];
        result.extend(self.limits_of_plan(plan).into_iter().map(Block::sentences));
        let mut all = self.diagnostics.iter();
        let drift = all.find(|diagnostic| diagnostic.code == codes::ROLES_DRIFT);
        result.extend(drift.map(|drift| Block::sentences(sentence!("{}.", drift.title))));
        vec![
            Section::new(
                "The plan. Its script makes these changes, in this order:",
                way,
            ),
            Section::untitled(result),
        ]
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
        let mut sections = vec![
            Section::new(Sentence::join(summary, " "), failures),
            Section::of_sentences("Why it stays down", causes),
            self.limits_section(),
        ];
        sections.extend(self.plan.iter().flat_map(|plan| self.whole_plan(plan)));
        sections.push(self.on_the_day_section(false));
        sections.push(self.assumed_section());
        sections
    }

    /// A terminal has no room for the commands. They are in the scripts that it names.
    pub(crate) fn on_the_day_section(&self, has_commands: bool) -> Section {
        let emergencies = self.on_the_day.iter().flat_map(|emergency| {
            let step = NextStep {
                when: Some(emergency.when.clone()),
                ..emergency.advice.next_step(emergency.file.as_deref())
            };
            let commands = has_commands.then(|| emergency.advice.commands_block(WITH_CHECKS));
            [step.block(true)].into_iter().chain(commands)
        });
        Section::new("On the day", emergencies)
    }

    /// On which unknown facts the results depend.
    pub(crate) fn condition_section(&self) -> Section {
        Section::untitled(self.condition().map(Block::paragraph))
    }

    pub(crate) fn limits_section(&self) -> Section {
        Section::of_sentences("Limits", self.limits.iter().map(|limit| limit.words()))
    }

    pub(crate) fn assumed_section(&self) -> Section {
        Section::of_sentences("Assumed", &self.assumed)
    }

    fn whole_plan(&self, plan: &Plan) -> Vec<Section> {
        let rejected = plan.rejected_section();
        let head = |first| [first].into_iter().chain(self.limits_of_plan(plan));
        let Some(promise) = self.promise() else {
            let none = "redrill found no change that helps.".into();
            return vec![Section::of_sentences("Plan", head(none)), rejected];
        };
        let changes = (1..).zip(&plan.changes).map(|(number, change)| {
            NextStep {
                action: sentence!("{number}. {}", change.title),
                ..change.next_step(None)
            }
            .block(true)
        });
        let head = head(sentence!("{} {HOW_TO_APPLY}", plan.cost)).map(Block::sentences);
        vec![
            Section::new(
                "Plan",
                [Block::indented(self.wait_with_plan())]
                    .into_iter()
                    .chain(head)
                    .chain(changes),
            ),
            Section::new(promise, table(&plan.failures, &self.real_names)),
            rejected,
        ]
    }
}

impl Plan {
    pub(crate) fn rejected_section(&self) -> Section {
        Section::of_sentences("Tried, and not recommended", &self.rejected)
    }
}
