//! What the input does not say about the cluster, and how the results depend on it.

use serde::{Deserialize, Serialize};

use super::{Effect, Loss, Rehearsal, Rehearsed, Stop};
use crate::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};
use redrill_sim::words::list;

/// Of the failures with the same other result, the rest is counted.
const MOST_NAMED: usize = 2;

/// So many other results are told for each case.
const MOST_RESULTS: usize = 2;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UnknownFact {
    /// Its key in the drill, as `--set` takes it.
    pub key: String,
    /// Such as `whether the nodes write an append-only file`.
    pub question: String,
    /// The case that the table and the plan are for, such as `appendonly is off`.
    pub assumed: String,
    /// The values that were tried.
    pub values: Vec<String>,
    /// The command that shows it on the real cluster.
    pub command: String,
    /// Whether some result depends on it.
    pub matters: bool,
    /// A number without a worst value. All times hold only for the assumed one.
    pub is_untried: bool,
}

/// The result of a failure if unknown facts are not as assumed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Otherwise {
    /// Those of the facts.
    pub keys: Vec<String>,
    /// Such as `appendonly is on`.
    pub when: String,
    /// What is not clearly different has the value of the assumed case.
    #[serde(flatten)]
    pub effect: Effect,
}

impl Otherwise {
    /// The cases of one failure, without the combinations that only repeat what one of their facts does alone.
    pub fn telling(all: &[Self]) -> impl Iterator<Item = &Self> {
        all.iter().filter(|case| {
            let explains = |simpler: &Self| {
                simpler.keys.len() < case.keys.len()
                    && simpler.keys.iter().all(|key| case.keys.contains(key))
                    && simpler.effect.with_clear_differences_of(case.effect) == simpler.effect
            };
            !all.iter().any(explains)
        })
    }
}

impl Rehearsed {
    /// The harm that it does whatever the unknown facts are. A case that could not be measured refutes nothing.
    #[must_use]
    pub fn least_effect(&self) -> Effect {
        let mut least = self.result.effect;
        for Effect { stop, loss } in self.otherwise.iter().map(|case| case.effect) {
            if stop < least.stop && stop != Stop::Unknown {
                least.stop = stop;
            }
            if loss < least.loss && loss != Loss::Unknown {
                least.loss = loss;
            }
        }
        least
    }

    /// Its effect in the case with this [`Otherwise::when`], or else in the assumed one.
    pub(super) fn effect_if(&self, when: Option<&str>) -> Effect {
        let case = self
            .otherwise
            .iter()
            .find(|case| Some(case.when.as_str()) == when);
        case.map_or(self.result.effect, |case| case.effect)
    }
}

/// The failures that have the same other result in one case.
#[derive(Clone)]
struct Group<'a> {
    when: &'a str,
    /// Whether the cluster stays down, or loses more than a few writes, in only one of the two cases.
    is_decisive: bool,
    result: String,
    failures: Vec<&'a Sentence>,
}

/// What a failure does in one of two cases that differ in so many `facts`.
struct Side<'a> {
    when: &'a str,
    facts: usize,
    effect: Effect,
    other: Effect,
}

const HOW_TO_DECIDE: &str = "Run this, and give the answer to --config, --kubernetes or --set";

impl Rehearsal {
    pub(super) fn open_facts(&self) -> impl Iterator<Item = &UnknownFact> {
        self.unknowns.iter().filter(|fact| fact.matters)
    }

    /// The sentence that limits the headline to the assumed case.
    pub(super) fn condition(&self) -> Option<String> {
        let assumed = Vec::from_iter(self.open_facts().map(|fact| &fact.assumed));
        (!assumed.is_empty()).then(|| {
            format!(
                "This holds if {}, which the input does not show.",
                list(&assumed)
            )
        })
    }

    /// The unknown facts that matter, those about data first. `shortcut` is a step that answers several.
    #[must_use]
    pub fn questions(
        &self,
        shortcut: impl Fn(&UnknownFact) -> Option<NextStep>,
    ) -> Vec<Diagnostic> {
        let questions = self.open_facts().map(|fact| {
            let mut question =
                Diagnostic::new(Severity::Question, codes::UNKNOWN_FACT, &fact.question)
                    .evidence(self.groups(fact).iter().map(Group::sentence))
                    .details([format!("To state it: {}", fact.option())]);
            question.next_steps.extend(shortcut(fact));
            question
                .next_steps
                .push(NextStep::new(HOW_TO_DECIDE).command(&fact.command));
            if fact.is_untried {
                question.consequence(format!("The times hold only if {}.", fact.assumed))
            } else {
                self.with_stake(question, fact)
            }
        });
        let mut questions: Vec<_> = questions.collect();
        questions
            .sort_by_key(|question| (question.cautions.is_empty(), question.consequence.is_none()));
        questions
    }

    /// Adds the worst that this fact decides.
    fn with_stake(&self, question: Diagnostic, fact: &UnknownFact) -> Diagnostic {
        let mut sides = Vec::new();
        for failure in &self.failures {
            for case in Otherwise::telling(&failure.otherwise) {
                if case.keys.contains(&fact.key) {
                    let (assumed, facts) = (failure.result.effect, case.keys.len());
                    sides.push(Side {
                        when: &fact.assumed,
                        facts,
                        effect: assumed,
                        other: case.effect,
                    });
                    sides.push(Side {
                        when: &case.when,
                        facts,
                        effect: case.effect,
                        other: assumed,
                    });
                }
            }
        }
        // A combination says little about one of its facts.
        let fewest = sides.iter().map(|side| side.facts).min();
        sides.retain(|side| Some(side.facts) == fewest);
        let losing = sides.iter().filter(|side| {
            side.effect.loss.is_grave()
                && side.effect.loss > side.other.loss
                && side.other.loss != Loss::Unknown
        });
        let losing = losing.reduce(|one, next| {
            if next.effect.loss > one.effect.loss {
                next
            } else {
                one
            }
        });
        if let Some(Side { when, effect, .. }) = losing {
            return question.cautions([format!(
                "If {when}, a failure can lose {}.",
                effect.loss.words()
            )]);
        }
        let stops =
            |side: &&Side<'_>| side.effect.stop.stays_down() && !side.other.stop.stays_down();
        match sides.iter().find(stops) {
            Some(Side { when, .. }) => {
                question.consequence(format!("If {when}, a failure can keep the cluster down."))
            }
            None => question,
        }
    }

    fn groups(&self, fact: &UnknownFact) -> Vec<Group<'_>> {
        let class = |effect: Effect| (effect.stop.stays_down(), effect.loss.is_grave());
        let mut groups: Vec<Group<'_>> = Vec::new();
        for failure in &self.failures {
            for case in
                Otherwise::telling(&failure.otherwise).filter(|case| case.keys.contains(&fact.key))
            {
                let result = case.effect.words_beside(failure.result.effect);
                match groups
                    .iter_mut()
                    .find(|group| group.when == case.when && group.result == result)
                {
                    Some(group) => group.failures.push(&failure.name),
                    None => groups.push(Group {
                        when: &case.when,
                        is_decisive: class(case.effect) != class(failure.result.effect),
                        result,
                        failures: vec![&failure.name],
                    }),
                }
            }
        }
        groups.sort_by_key(|group| (group.when, !group.is_decisive));
        let cases = groups.chunk_by(|one, next| one.when == next.when);
        cases
            .flat_map(|case| case.iter().take(MOST_RESULTS).cloned())
            .collect()
    }

    /// For the end of the page.
    pub(crate) fn facts_without_effect(&self) -> impl Iterator<Item = String> {
        let idle = self
            .unknowns
            .iter()
            .filter(|fact| !fact.matters && !self.is_interrupted);
        idle.map(|fact| {
            format!(
                "It is unknown {}. No result was clearly different with another value.",
                fact.question
            )
        })
    }
}

impl UnknownFact {
    fn option(&self) -> String {
        let are_words = self
            .values
            .iter()
            .all(|value| !value.is_empty() && !value.contains(' '));
        match are_words && !self.is_untried {
            true => format!("--set {}={}", self.key, self.values.join(" or =")),
            false => format!("--set {}=VALUE", self.key),
        }
    }
}

impl Group<'_> {
    fn sentence(&self) -> Sentence {
        let failures = match self.failures.len().saturating_sub(MOST_NAMED) {
            0 | 1 => Sentence::join(self.failures.iter().copied(), "; "),
            more => sentence!(
                "{}; {more} more",
                Sentence::join(self.failures[..MOST_NAMED].iter().copied(), "; ")
            ),
        };
        sentence!("If {}, {} ({}).", self.when, self.result, failures)
    }
}
