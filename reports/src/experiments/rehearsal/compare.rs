//! `redrill compare` for two rehearsals: what has become worse or better, failure by failure.

use serde::Serialize;

use super::{Effect, Rehearsal, Rehearsed};
use crate::diagnostics::Sentence;
use crate::document::{Block, Document, Section};
use crate::text::counted;

#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Comparison {
    pub schema_version: u32,
    pub clusters: [String; 2],
    /// What is wrong now only in the second one.
    pub newly_wrong: Vec<String>,
    pub no_longer_wrong: Vec<String>,
    pub failures: Vec<Compared>,
    /// Why the two may differ although their clusters do not.
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Compared {
    pub name: String,
    /// `None` if that rehearsal has no such failure.
    pub first: Option<Effect>,
    pub second: Option<Effect>,
    pub worse: Vec<String>,
    pub better: Vec<String>,
}

/// The result of a failure, or of the like failure that ran in its place.
fn find(rehearsal: &Rehearsal, name: &Sentence) -> Option<Effect> {
    let with = |is_meant: &dyn Fn(&&Rehearsed) -> bool| rehearsal.failures.iter().find(is_meant);
    let found = with(&|failure| failure.name == *name)
        .or_else(|| with(&|failure| failure.alike.contains(name)));
    found.map(|it| it.result.effect)
}

impl Comparison {
    #[must_use]
    pub fn of(one: &Rehearsal, other: &Rehearsal) -> Self {
        let has_one_of_version_1 = (one.schema_version == 1) != (other.schema_version == 1);
        let mut failures: Vec<Compared> = Vec::new();
        for name in one
            .failures
            .iter()
            .chain(&other.failures)
            .map(|it| &it.name)
        {
            let (first, second) = (find(one, name), find(other, name));
            let both = first.zip(second);
            if failures.iter().all(|known| known.name != name.in_drill()) {
                let worse = both.map_or_else(Vec::new, |(first, second)| second.worse_than(first));
                let better =
                    both.map_or_else(Vec::new, |(first, second)| second.better_than(first));
                failures.push(Compared {
                    name: name.in_drill(),
                    first,
                    second,
                    worse,
                    better,
                });
            }
        }
        let only = |ours: &Rehearsal, theirs: &Rehearsal| {
            Vec::from_iter(
                ours.conflicts
                    .iter()
                    .filter(|_| theirs.schema_version > 2)
                    .chain(&ours.wrong_now)
                    .filter(|problem| {
                        !has_one_of_version_1
                            && !theirs.wrong_now.contains(problem)
                            && !theirs.conflicts.contains(problem)
                    })
                    .cloned(),
            )
        };
        let versions = has_one_of_version_1
            .then_some("One of them is from redrill 0.4, which ended each failure at a fixed time, and took all nodes for healthy.");
        let partial =
            (one.is_interrupted || other.is_interrupted).then_some("One of them was interrupted.");
        let notes = versions.into_iter().chain(partial).map(str::to_owned);
        let conditions = [("A", one), ("B", other)]
            .into_iter()
            .filter_map(|(side, rehearsal)| Some(format!("{side}: {}", rehearsal.condition()?)));
        Self {
            schema_version: 1,
            clusters: [one, other].map(|it| {
                let what_if = it.what_if.iter().map(Sentence::in_drill);
                Vec::from_iter([it.cluster.clone()].into_iter().chain(what_if)).join(", ")
            }),
            newly_wrong: only(other, one),
            no_longer_wrong: only(one, other),
            failures,
            notes: notes.chain(conditions).collect(),
        }
    }

    #[must_use]
    pub fn text(&self) -> String {
        let listed = |of: &dyn Fn(&Compared) -> Vec<String>| {
            let all = self
                .failures
                .iter()
                .map(|it| (&it.name, of(it)))
                .filter(|it| !it.1.is_empty());
            Vec::from_iter(all.map(|(name, words)| format!("If {name}, {}.", words.join("; "))))
        };
        let (worse, better, open) = (
            listed(&|it| it.worse.clone()),
            listed(&|it| it.better.clone()),
            listed(&not_compared),
        );
        let compared = counted((self.failures.len() - open.len()) as u64, "failure");
        let headline = match (worse.len(), better.len()) {
            _ if open.len() == self.failures.len() => {
                "No failure has a result in both A and B, so nothing was compared.".to_owned()
            }
            (0, 0) => format!("B does not clearly differ from A in {compared}."),
            (worse, better) => {
                format!("B is worse than A in {worse} and better in {better} of {compared}.")
            }
        };
        let [first, second] = &self.clusters;
        let head = [headline, format!("A: {first}"), format!("B: {second}")];
        let head = head.iter().chain(&self.notes);
        let mut sections = vec![Section::new("", head.map(Block::paragraph))];
        for (title, items) in [
            ("Wrong in B, before any failure", &self.newly_wrong),
            ("No longer wrong", &self.no_longer_wrong),
            ("Worse", &worse),
            ("Better", &better),
            ("Not compared", &open),
        ] {
            sections.push(Section::of_sentences(title, items.clone()));
        }
        Document::new(sections).text(false)
    }
}

fn not_compared(failure: &Compared) -> Vec<String> {
    let only = |side: &str, it: Effect| {
        format!(
            "only {side} has a result; writes stop: {}; lost: {}",
            it.stop.words(),
            it.loss.words()
        )
    };
    Vec::from_iter(match (failure.first, failure.second) {
        (Some(first), None) => Some(only("A", first)),
        (None, Some(second)) => Some(only("B", second)),
        (Some(first), Some(second))
            if first.is_incomparable_with(second)
                && failure.worse.is_empty()
                && failure.better.is_empty() =>
        {
            Some("a result is unknown".to_owned())
        }
        _ => None,
    })
}
