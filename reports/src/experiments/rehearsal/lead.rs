//! The first sentences of a rehearsal.

use super::{Effect, Loss, Rehearsal, Runs, Stop};
use crate::results::lead::Lead;
use crate::text::counted;

/// The failure with the greatest value, or the first of them.
fn worst<'a, T: PartialOrd>(
    all: &[(&'a str, Effect)],
    of: impl Fn(Effect) -> T,
) -> Option<(&'a str, Effect)> {
    all.iter()
        .copied()
        .reduce(|one, other| if of(other.1) > of(one.1) { other } else { one })
}

/// What these failures do, in one sentence without its capital letter and its full stop.
fn verdict(all: &[(&str, Effect)]) -> String {
    let count = |is_meant: &dyn Fn(Effect) -> bool| all.iter().filter(|it| is_meant(it.1)).count();
    let (down, unknown) = (
        count(&|it| it.stop.stays_down()),
        count(&|it| it.stop == Stop::Unknown),
    );
    let failures = counted(all.len() as u64, "usual failure");
    let loss = worst(all, |it| it.loss).map_or(Loss::Unknown, |it| it.1.loss);
    let times = count(&|it| std::mem::discriminant(&it.loss) == std::mem::discriminant(&loss));
    let times = counted(times as u64, "failure");
    let outage = match (down, unknown) {
        (0, 0) => format!("the cluster recovers by itself from all {failures}"),
        (0, _) => format!("{unknown} of {failures} could not be measured"),
        _ => format!("the cluster stays down in {down} of {failures}"),
    };
    let link = if down + unknown == 0 { "but" } else { "and" };
    match loss {
        Loss::Nothing => format!("{outage}, and no run lost a write"),
        Loss::Unknown => format!("{outage}; what it loses is unknown in {times}"),
        Loss::Writes { .. } => format!("{outage}, {link} it loses up to {}", loss.words()),
        Loss::Shard => format!("{outage}, {link} it loses all keys of a shard in {times}"),
        Loss::Unsaved { .. } => {
            format!("{outage}, {link} it loses {} in {times}", loss.words())
        }
    }
}

fn sentence(words: &str) -> String {
    let mut letters = words.chars();
    let first = letters.next().map(char::to_uppercase).into_iter().flatten();
    first.chain(letters).chain(['.']).collect()
}

/// The first thing that does not end. The cluster may serve all slots meanwhile, so no [`Effect`] has it.
fn endless<'a>(mut rows: impl Iterator<Item = (&'a str, &'a Runs)>) -> Option<String> {
    rows.find_map(|(name, runs)| {
        Some(format!(
            "If {name}, something does not end: {}.",
            runs.unfinished.as_ref()?
        ))
    })
}

fn effects<'a>(rows: impl Iterator<Item = (&'a str, &'a Runs)>) -> Vec<(&'a str, Effect)> {
    rows.map(|(name, runs)| (name, runs.effect)).collect()
}

impl Rehearsal {
    /// Each failure with its runs, without the plan.
    pub(super) fn results(&self) -> impl Iterator<Item = (&str, &Runs)> {
        self.failures
            .iter()
            .map(|failure| (failure.name.as_str(), &failure.result))
    }

    /// Whether it does after any failure.
    pub(super) fn stays_down(&self) -> bool {
        self.results()
            .any(|(_, runs)| runs.effect.stop.stays_down())
    }

    fn headline(&self) -> String {
        let verdict = verdict(&effects(self.results()));
        let stays_down = self.stays_down();
        let broken = self.failures.iter().find(|it| it.result.broken.is_some());
        let of_failures = match (broken, self.failures.is_empty()) {
            // "Recovers by itself" could contradict it.
            (Some(it), _) if !stays_down => {
                format!("An invariant broke if {}.", it.name)
            }
            (Some(it), _) => format!("An invariant broke if {}. {}", it.name, sentence(&verdict)),
            (None, true) => "No failure has been rehearsed.".to_owned(),
            (None, false) if self.is_interrupted => {
                format!("Interrupted. So far, {verdict}.")
            }
            (None, false) => sentence(&verdict),
        };
        Vec::from_iter(
            self.conflicts
                .first()
                .into_iter()
                .chain(self.wrong_now.first())
                .cloned()
                .chain([of_failures])
                .chain(endless(self.results()).filter(|_| !stays_down))
                .chain(self.condition()),
        )
        .join(" ")
    }

    /// What the failures do with the plan applied; `None` without a change.
    #[must_use]
    pub fn promise(&self) -> Option<String> {
        let effects = effects(self.with_plan());
        let endless = endless(self.with_plan()).map_or(String::new(), |it| format!(" {it}"));
        (!self.changes().is_empty())
            .then(|| format!("With the plan, {}.{endless}", verdict(&effects)))
    }

    pub(crate) fn what_if_text(&self) -> Option<String> {
        let changes = self.what_if.join(", ");
        (!changes.is_empty()).then(|| format!("What if: {changes}. This is not the cluster as it is, and the plan does not make this change."))
    }

    /// The conflicts and problems that the headline lacks.
    pub(crate) fn also_wrong(&self) -> impl Iterator<Item = &String> {
        self.conflicts
            .iter()
            .skip(1)
            .chain(self.wrong_now.iter().skip(1))
    }

    fn has_trouble(&self) -> bool {
        let is_bad = |it: &Runs| it.effect.is_serious() || it.unfinished.is_some();
        !self.wrong_now.is_empty()
            || !self.conflicts.is_empty()
            || self.failures.iter().any(|it| is_bad(&it.result))
    }

    pub(crate) fn to_do(&self) -> String {
        let titles = Vec::from_iter(
            (1..)
                .zip(self.changes())
                .map(|(number, it)| format!("{number}. {}.", it.title)),
        );
        match (&self.plan, self.has_trouble()) {
            (None, _) => "No plan was made.".to_owned(),
            (Some(_), _) if !titles.is_empty() => titles.join(" "),
            (Some(_), true) => "redrill found no change that helps.".to_owned(),
            (Some(_), false) if self.condition().is_some() => {
                "Check the unknown facts. If they are as assumed, no failure needs an operator."
                    .to_owned()
            }
            (Some(_), false) => {
                "Nothing: redrill found no change that helps, and no failure needs an operator."
                    .to_owned()
            }
        }
    }

    #[must_use]
    pub fn lead(&self) -> Lead {
        let effects = effects(self.results());
        let runs: usize = self.failures.iter().map(|it| it.result.runs).sum();
        let basis = format!(
            "This is a simulation of {}: {}.",
            self.cluster,
            counted(runs as u64, "run")
        );
        let unknown = || "unknown".to_owned();
        let assumed = self.condition().map_or("", |_| " (with the assumed facts)");
        Lead {
            headline: self.headline(),
            is_alarm: self.has_trouble()
                || self.failures.iter().any(|it| it.result.broken.is_some()),
            writes_stopped: worst(&effects, |it| it.stop).map_or_else(
                unknown,
                |(name, it)| match it.stop {
                    Stop::Ends { .. } => format!("at worst {}, if {name}", it.stop.words()),
                    Stop::Unknown => format!("unknown, if {name}"),
                    Stop::UntilItReturns => format!("until it is back, if {name}"),
                    Stop::UntilRepaired => {
                        format!("until an operator repairs the cluster, if {name}")
                    }
                },
            ) + assumed,
            data_lost: worst(&effects, |it| it.loss).map_or_else(unknown, |(name, it)| {
                match it.loss == Loss::Nothing {
                    true => it.loss.words(),
                    false => format!("{}, if {name}", it.loss.words()),
                }
            }) + assumed,
            to_do: self.to_do(),
            basis: Vec::from_iter([basis].into_iter().chain(self.what_if_text())).join(" "),
        }
    }
}
