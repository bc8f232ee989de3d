//! A rehearsal in the terminal.

use super::table::{addresses, table};
use super::unknown::{HOW_TO_DECIDE, Question};
use super::{Rehearsal, Runs};
use crate::text::{TERMINAL_WIDTH, wrapped};

/// Of the ways out, the rest is on the page.
const MOST_ON_SCREEN: usize = 2;

pub(super) fn line(text: &str) -> String {
    wrapped(text, TERMINAL_WIDTH) + "\n"
}

/// Nothing if there are no items.
pub(super) fn section(title: &str, items: impl IntoIterator<Item = String>) -> String {
    match String::from_iter(items) {
        items if items.is_empty() => items,
        items => format!("\n{title}\n{items}"),
    }
}

pub(super) fn sentences<'a>(
    all: impl IntoIterator<Item = &'a String>,
) -> impl Iterator<Item = String> {
    all.into_iter().map(|it| line(&format!("  {it}")))
}

/// The first few, and how many are left out.
fn first_of(items: Vec<String>, most: usize) -> impl Iterator<Item = String> {
    let more = items.len().saturating_sub(most);
    let note = (more > 0).then(|| format!("  The report has {more} more.\n"));
    items.into_iter().take(most).chain(note)
}

fn question(question: &Question<'_>) -> String {
    let answers = question
        .answers
        .iter()
        .map(|answer| line(&format!("    {answer}")));
    format!(
        "{}{}    $ {}\n{}",
        line(&format!("  {}", question.sentence)),
        String::from_iter(answers),
        question.command,
        line(&format!("    or: {}", question.option))
    )
}

impl Rehearsal {
    #[must_use]
    pub fn text(&self) -> String {
        let lead = self.lead();
        let problems = |of: fn(&Runs) -> Option<&String>, end: &str| -> Vec<String> {
            self.results()
                .filter_map(|(name, runs)| Some(line(&format!("  If {name}: {}{end}", of(runs)?))))
                .collect()
        };
        let broken = problems(|runs| runs.broken.as_ref(), "");
        let unfinished = problems(|runs| runs.unfinished.as_ref(), ".");
        let causes = problems(
            |runs| {
                runs.explanation
                    .as_ref()
                    .filter(|_| runs.effect.stop.stays_down())
            },
            "",
        );
        let emergencies = self
            .on_the_day
            .iter()
            .map(|it| it.advice.text(&format!("If {}: ", it.when)));
        [
            line(&lead.headline),
            self.too_few_masters()
                .as_deref()
                .map(line)
                .unwrap_or_default(),
            line(&lead.basis),
            section("Also wrong now", sentences(self.also_wrong())),
            format!(
                "\n{}  Lost: a time means all writes that one shard received during that time.\n{}",
                table(&self.failures),
                addresses(self)
            ),
            section("Why it stays down", first_of(causes, 1)),
            section("What does not end", first_of(unfinished, MOST_ON_SCREEN)),
            section("Broken invariants", broken),
            section(
                "Limits",
                self.limits
                    .iter()
                    .map(|it| line(&format!("  {}", it.words()))),
            ),
            section(
                "Unknown facts that change the result",
                self.questions().iter().map(question).chain(
                    self.condition()
                        .map(|_| line(&format!("  {HOW_TO_DECIDE}"))),
                ),
            ),
            self.plan
                .as_ref()
                .map_or_else(String::new, |it| self.plan_text(it)),
            section(
                "On the day",
                first_of(emergencies.collect(), MOST_ON_SCREEN),
            ),
            section(
                "Afterwards",
                first_of(self.risks().iter().map(|it| it.text("")).collect(), 1),
            ),
            section("Assumed", sentences(&self.assumed)),
        ]
        .concat()
    }
}
