//! `[[step]]`: each step has one action and one trigger.

use redrill_sim::fault::syntax::Lasts;
use redrill_sim::scenario::caveat::Bearing;
use redrill_sim::scenario::{Step, StepExpectation, Trigger};

use super::Checker;
use super::actions::action;
use super::values::above_zero;
use crate::drill::Nodes;
use crate::drill::diagnostic::Draft;
use crate::drill::log_lines;
use crate::drill::schema;
use crate::drill::selector::Names;
use crate::drill::source::{Span, Spanned};

/// A step, and the positions of its action and its times.
pub(super) struct SpannedStep {
    pub(super) step: Step,
    pub(super) action: Span,
    pub(super) at: Span,
    pub(super) lasts: Span,
}

pub(super) fn steps(
    written: Option<&Spanned<Vec<Spanned<schema::Step>>>>,
    names: &Names<'_>,
    checker: &mut Checker<'_, '_>,
) -> Vec<SpannedStep> {
    let written = written.map_or(&[][..], |steps| &steps.value);
    let steps = written.iter().filter_map(|it| step(it, names, checker));
    steps.collect()
}

/// With [`Step::number`]. The copies that `each` makes of a step have its position in the file.
pub(super) fn numbered(steps: &[SpannedStep]) -> Vec<Step> {
    let positions: indexmap::IndexSet<Span> = steps.iter().map(|step| step.action).collect();
    let has_copies = positions.len() < steps.len();
    let with_number = |spanned: &SpannedStep| {
        let index = positions.get_index_of(&spanned.action);
        Step {
            number: index.filter(|_| has_copies).map(|index| index as u32 + 1),
            ..spanned.step.clone()
        }
    };
    steps.iter().map(with_number).collect()
}

/// Reads all keys even after an error, so that all errors are reported at once.
fn step(
    written: &Spanned<schema::Step>,
    names: &Names<'_>,
    checker: &mut Checker<'_, '_>,
) -> Option<SpannedStep> {
    let (step, span) = (&written.value, written.span);
    let action = action(&step.action, "step", span, names, checker);
    let trigger = trigger(written, names, checker);
    let lasts_us = step.lasts.as_ref().map(|it| above_zero("for", it, checker));
    let expectation = step.expect.as_ref().map(|word| {
        let words = [
            ("failover", StepExpectation::Failover),
            ("no-failover", StepExpectation::NoFailover),
            ("any", StepExpectation::Any),
        ];
        checker.choice(word, "expect", &words)
    });
    let action = action?;
    let is_endless = action.length.is_none() && action.syntax.lasts != Lasts::Never;
    if is_endless && action.syntax.lasts == Lasts::Required {
        let message = format!("`{}` has no duration", action.syntax.name());
        checker.add(Draft::error(message, span, "missing `for`").help("add for = \"20s\""));
    }
    let while_forming = step.while_forming.as_ref().filter(|flag| flag.value);
    if let Some(flag) = while_forming.filter(|_| is_endless) {
        let message = "a fault while the cluster forms must end";
        checker.add(
            Draft::error(message, flag.span, "this step has no `for`").help("add for = \"5s\""),
        );
    }
    let lasts_us = lasts_us.or_else(|| action.value.as_ref()?.sleep_us());
    Some(SpannedStep {
        step: Step {
            trigger: trigger?,
            action: action.value?,
            lasts_us,
            expectation,
            optional: step.optional.as_ref().is_some_and(|flag| flag.value),
            while_forming: while_forming.is_some(),
            line: checker.line(span),
            number: None,
        },
        action: action.span,
        at: step.at.as_ref().map_or(span, |at| at.span),
        lasts: action.length.unwrap_or(span),
    })
}

fn trigger(
    step: &Spanned<schema::Step>,
    names: &Names<'_>,
    checker: &mut Checker<'_, '_>,
) -> Option<Trigger> {
    let written = &step.value;
    if let Some(before) = written.before.as_ref().filter(|it| it.value) {
        let times = [&written.at, &written.then].map(|it| it.as_ref().map(|it| it.span));
        let others = [
            written.after.as_ref().map(|it| it.span),
            written.while_forming.as_ref().map(|it| it.span),
        ];
        if let Some(other) = times.into_iter().chain(others).flatten().next() {
            checker.add(
                Draft::error("this step has two triggers", other, "second trigger")
                    .also(before.span, "first trigger"),
            );
        }
        return Some(Trigger::Before);
    }
    // Where the time of the step before is known, `then` has become `at`.
    if let (Some(then), None, None) = (&written.then, &written.at, &written.after) {
        if let Some(jitter) = &written.jitter {
            checker.add(Draft::error(
                "`jitter` needs a step with a known time",
                jitter.span,
                "this step follows one that waits",
            ));
        }
        return Some(Trigger::Then {
            delay_us: then.value.us,
        });
    }
    match (&written.at, &written.after) {
        (Some(at), Some(after)) => {
            checker.add(
                Draft::error("this step has two triggers", after.span, "second trigger")
                    .also(at.span, "first trigger"),
            );
            None
        }
        (None, None)
            if ["at", "then", "after"]
                .iter()
                .any(|key| written.unreadable.contains(key)) =>
        {
            None
        }
        (None, None) => {
            checker.add(
                Draft::error(
                    "this step has no trigger",
                    step.span,
                    "missing `at` or `after`",
                )
                .help("add at = \"30s\", or after = \"...\" with a part of a log line"),
            );
            None
        }
        (Some(at), None) => {
            for (key, span) in [
                ("nth", written.nth.as_ref().map(|it| it.span)),
                ("delay", written.delay.as_ref().map(|it| it.span)),
            ] {
                if let Some(span) = span {
                    checker.add(
                        Draft::error(
                            format!("`{key}` can only be used with `after`"),
                            span,
                            "no `after`",
                        )
                        .help("for a random delay after `at`, use `jitter`"),
                    );
                }
            }
            Some(Trigger::At {
                at_us: at.value.us,
                jitter_us: written.jitter.as_ref().map_or(0, |jitter| jitter.value.us),
            })
        }
        (None, Some(after)) => after_trigger(written, after, names, checker),
    }
}

fn after_trigger(
    step: &schema::Step,
    after: &Spanned<String>,
    names: &Names<'_>,
    checker: &mut Checker<'_, '_>,
) -> Option<Trigger> {
    if let Some(jitter) = &step.jitter {
        checker.add(
            Draft::error(
                "`jitter` can only be used with `at`",
                jitter.span,
                "no `at`",
            )
            .help("for a delay after a log line, use `delay`"),
        );
    }
    let (ordinal, text) = split_ordinal(after.value.trim());
    if let (Some(_), Some(nth)) = (ordinal, &step.nth) {
        checker.add(
            Draft::error("the occurrence is given twice", nth.span, "here")
                .also(after.span, "and here"),
        );
    }
    if let Some(nth) = &step.nth
        && !(1..=u64::from(u32::MAX)).contains(&nth.value)
    {
        checker.add(Draft::error(
            "occurrences are counted from 1",
            nth.span,
            "expected 1 or more",
        ));
    }
    if text.is_empty() {
        checker.add(Draft::error(
            "`after` is empty",
            after.span,
            "expected a part of a log line",
        ));
        return None;
    }
    let is_of_program = (names.clients.iter())
        .any(|it| it.is_program && redrill_sim::log::attempt::is_about(text, &it.name));
    if checker.nodes == Nodes::BuiltIn && !is_of_program && !log_lines::is_ever_logged(text, names)
    {
        let help = match log_lines::nearest_phrase(text) {
            Some(phrase) => format!("did you mean \"{phrase}\"?"),
            None => "write a part of a node's log line, for example \"failover election won\""
                .to_owned(),
        };
        checker.add(
            Draft::warning(
                Bearing::Judged,
                "no node logs this text",
                after.span,
                "this step will never run",
            )
            .help(help),
        );
    }
    let nth = step.nth.as_ref().map_or(1, |nth| nth.value as u32);
    Some(Trigger::After {
        text: text.to_owned(),
        nth: ordinal.unwrap_or(nth),
        delay_us: step.delay.as_ref().map_or(0, |delay| delay.value.us),
    })
}

/// Splits `second vote granted` into 2 and `vote granted`.
fn split_ordinal(text: &str) -> (Option<u32>, &str) {
    const WORDS: [&str; 10] = [
        "first", "second", "third", "fourth", "fifth", "sixth", "seventh", "eighth", "ninth",
        "tenth",
    ];
    let Some((word, rest)) = text.split_once(' ') else {
        return (None, text);
    };
    let number = match WORDS.iter().position(|known| *known == word.to_lowercase()) {
        Some(index) => Some(index as u32 + 1),
        None => (["st", "nd", "rd", "th"].iter())
            .find_map(|ending| word.strip_suffix(ending)?.parse::<u32>().ok())
            .filter(|number| *number > 0),
    };
    match number {
        Some(number) => (Some(number), rest.trim_start()),
        None => (None, text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ordinal_counts_occurrences() {
        assert_eq!(
            split_ordinal("second vote granted"),
            (Some(2), "vote granted")
        );
        assert_eq!(
            split_ordinal("12th vote granted"),
            (Some(12), "vote granted")
        );
        assert_eq!(split_ordinal("vote granted"), (None, "vote granted"));
        assert_eq!(split_ordinal("0th vote"), (None, "0th vote"));
        assert_eq!(split_ordinal("FAIL"), (None, "FAIL"));
    }
}
