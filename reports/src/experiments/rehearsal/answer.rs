//! The answer of a rehearsal, and the sentences that sum up its failures.

use super::{Effect, Loss, Rehearsal, Runs, Stop};
use crate::diagnostics::{Answer, Sentence, sentence};
use crate::results::summary::DrillOutcome;
use crate::text::{capitalized, counted};

/// The failure with the greatest value, or the first of them.
fn worst<'a, T: PartialOrd>(
    all: &[(&'a Sentence, Effect)],
    of: impl Fn(Effect) -> T,
) -> Option<(&'a Sentence, Effect)> {
    all.iter()
        .copied()
        .reduce(|one, other| if of(other.1) > of(one.1) { other } else { one })
}

/// What these failures do, in one sentence without its capital letter and its full stop.
fn verdict(all: &[(&Sentence, Effect)]) -> String {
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

/// The first thing that does not end. The cluster may serve all slots meanwhile, so no [`Effect`] has it.
fn endless<'a>(mut rows: impl Iterator<Item = (&'a Sentence, &'a Runs)>) -> Option<Sentence> {
    rows.find_map(|(name, runs)| {
        Some(sentence!(
            "If {}, something does not end: {}.",
            name,
            runs.unfinished.as_ref()?
        ))
    })
}

fn effects<'a>(
    rows: impl Iterator<Item = (&'a Sentence, &'a Runs)>,
) -> Vec<(&'a Sentence, Effect)> {
    rows.map(|(name, runs)| (name, runs.effect)).collect()
}

impl Rehearsal {
    /// Each failure with its runs, without the plan.
    pub(super) fn results(&self) -> impl Iterator<Item = (&Sentence, &Runs)> {
        self.failures
            .iter()
            .map(|failure| (&failure.name, &failure.result))
    }

    /// What the failures do if the unknown facts are as assumed, without a full stop.
    pub(super) fn summary(&self) -> Sentence {
        let verdict = verdict(&effects(self.results()));
        // "Recovers by itself" could contradict it.
        if let Some((name, _)) = self.results().find(|(_, runs)| runs.broken.is_some()) {
            sentence!("An invariant broke if {}", name)
        } else if self.failures.is_empty() {
            "No failure has been rehearsed".into()
        } else if self.is_interrupted {
            sentence!("Interrupted. So far, {verdict}")
        } else {
            capitalized(&verdict).into()
        }
    }

    /// What the failures do with the plan applied; `None` without a change.
    #[must_use]
    pub fn promise(&self) -> Option<Sentence> {
        let effects = effects(self.with_plan());
        let endless = endless(self.with_plan())
            .map_or_else(Sentence::default, |endless| sentence!(" {}", endless));
        (!self.changes().is_empty())
            .then(|| sentence!("With the plan, {}.{}", verdict(&effects), endless))
    }

    pub(crate) fn what_if_text(&self) -> Option<Sentence> {
        let changes = Sentence::join(&self.what_if, ", ");
        (!changes.is_empty()).then(|| sentence!("What if: {}. This is not the cluster as it is, and the plan does not make this change.", changes))
    }

    #[must_use]
    pub fn answer(&self) -> Answer {
        let has_untried_cases = self.is_interrupted && !self.unknowns.is_empty();
        let otherwise = if self.open_facts().next().is_some() {
            "Whether the usual failures do lasting harm depends on open questions".into()
        } else if has_untried_cases {
            "It was interrupted before it could judge the failures below".into()
        } else {
            self.summary()
        };
        let runs: usize = self.results().map(|(_, runs)| runs.runs).sum();
        let runs = counted(runs as u64, "run");
        let mut basis = vec![sentence!("Simulated: {}; {runs}.", self.cluster)];
        basis.extend(self.what_if_text());
        let mut answer = Answer::new(
            self.diagnostics.clone(),
            otherwise,
            Sentence::join(basis, " "),
        )
        .with_names(&self.real_names);
        // These have an exit code.
        match self.outcome() {
            DrillOutcome::Pass => {}
            DrillOutcome::Inconclusive if answer.problems().next().is_some() => {}
            DrillOutcome::Inconclusive => answer.verdict = "INCONCLUSIVE",
            DrillOutcome::ExpectationMissed => answer.verdict = "MISSED",
            DrillOutcome::InvariantBroken => answer.verdict = "BROKEN",
        }
        answer
    }
}
