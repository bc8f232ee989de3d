//! All that the answer about one run is made from. The other fields of the measures have the same in words.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Measures;
use super::stories::{Moment, Subject, Tale};
use crate::history::{ClientError, History, Span};
use crate::results::facts::{Access, Aside, Blame, Failing, Impact, Lost, OwnFigures, Unexpected};
use crate::results::words::{Names, paragraph};

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RunFacts {
    pub(crate) names: Names,
    /// One for each of [`Measures::stories`].
    pub(crate) tales: Vec<Tale>,
    /// What the steps did, and the failovers, if they are few.
    pub(crate) steps: Vec<Moment>,
    /// One for each of [`Measures::side_effects`].
    pub(crate) asides: Vec<Aside>,
    /// The most frequent first.
    pub(crate) errors: Vec<(ClientError, u64)>,
    /// `None` if no command for a shard has failed.
    pub(crate) failing: Option<Failing>,
    /// Those that have sent a command for a key, with the longest standstill first.
    pub(crate) programs: Vec<OwnFigures>,
    pub(crate) unexpected: Vec<Unexpected>,
    /// If a script has caused one of them: whether it returned before that was over.
    pub(crate) has_script_returned: Option<bool>,
    /// Whether a replica took over while its master ran a script.
    pub(crate) has_replaced_script: bool,
}

impl RunFacts {
    /// Each with the index of its story. Without those that the story of another outage tells.
    pub(crate) fn outages(&self) -> impl Iterator<Item = (usize, &Impact)> + Clone {
        let tales = self.tales.iter().enumerate();
        let all = tales.filter_map(|(index, tale)| Some((index, tale.impact()?)));
        all.filter(|(_, impact)| !impact.is_told)
    }

    /// The first of the longest ones that did not end, or else of all.
    pub(crate) fn worst_outage(&self) -> Option<(usize, &Impact)> {
        self.outages().min_by_key(|(_, impact)| {
            std::cmp::Reverse((impact.down.end, impact.longest_us(), impact.down.longest_us))
        })
    }

    /// The largest first.
    pub(crate) fn losses(&self) -> impl Iterator<Item = &Lost> + Clone {
        self.tales.iter().filter_map(Tale::lost)
    }
}

impl Measures {
    pub(crate) fn facts(&self) -> Option<&RunFacts> {
        self.facts.as_deref()
    }

    pub(crate) fn facts_mut(&mut self) -> Option<&mut RunFacts> {
        self.facts.as_deref_mut()
    }

    /// They would be most of a sweep.
    pub fn forget_stories(&mut self) {
        self.stories = Vec::new();
        self.facts = None;
    }

    /// Names a known Redis bug as the cause of an outage, and of the other outages in its story.
    /// If `outage` is `None`, it names the bug as the cause of the broken invariant.
    pub fn blame_known_bug(&mut self, outage: Option<usize>, blame: Blame) {
        let Some(RunFacts { tales, names, .. }) = self.facts.as_deref_mut() else {
            return;
        };
        let found = tales
            .iter_mut()
            .zip(&mut self.stories)
            .find(|(tale, _)| match &tale.subject {
                Subject::Outage(_, indexes) => outage.is_some_and(|index| indexes.contains(&index)),
                Subject::Violation(..) => outage.is_none(),
                Subject::Loss(_) => false,
            });
        let Some((tale, story)) = found else {
            return;
        };
        tale.blame = Some(blame);
        *story = tale.story(names);
        let mut sentences = tale
            .impact()
            .map_or_else(Vec::new, |impact| impact.said_with_cause(names));
        sentences.push(blame.said());
        for index in story.outages.clone() {
            self.outages[index].known_bug = Some(blame.bug().name().to_owned());
            self.outages[index].explanation = paragraph(&sentences);
        }
    }
}

pub(super) fn failing(history: &History<'_>) -> Option<Failing> {
    let [writes, reads] = [true, false].map(|is_write| history.clients.failed(is_write));
    let access = match (writes.clone().next(), reads.clone().next()) {
        (None, None) => return None,
        (Some(_), None) => Access::Writes,
        (None, Some(_)) => Access::Reads,
        (Some(_), Some(_)) => Access::All,
    };
    let all = writes.chain(reads);
    let shards: BTreeSet<_> = all.clone().map(|(shard, _)| shard).collect();
    let times = all.map(|(_, sent_us)| sent_us);
    Some(Failing {
        access,
        shards: shards.into_iter().collect(),
        span: Span::new(times.clone().min()?, times.max()?),
    })
}
