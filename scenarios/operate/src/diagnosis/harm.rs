//! What failures have done in runs, and what a cause is blamed for.

use std::collections::BTreeSet;

use indexmap::IndexSet;
use redrill_reports::diagnostics::{Diagnostic, Sentence, sentence};
use redrill_reports::rehearsal::{Effect, Loss, Stop};

use super::cluster::Cluster;
use super::phrases::some_of;
use redrill::layout::Place;

/// A failure with the harm that it does whatever the unknown facts are.
pub(crate) struct Harm<'a> {
    pub(crate) name: &'a Sentence,
    /// The nodes that are away while it lasts, and then those of each failure that is like it.
    pub(crate) absences: Vec<BTreeSet<usize>>,
    pub(crate) effect: Effect,
    /// What happened in its worst run.
    pub(crate) explanation: Option<Sentence>,
    pub(crate) stop_by_probe: Option<Sentence>,
    pub(crate) unfinished: Option<Sentence>,
    /// Whether it is planned work that clients notice.
    pub(crate) is_needless: bool,
}

/// What one cause is responsible for.
#[derive(Default)]
pub(crate) struct Blame<'a> {
    pub(crate) nodes: BTreeSet<usize>,
    /// The failures in which it stops writes.
    pub(crate) stops: Vec<&'a Harm<'a>>,
    pub(crate) losses: Vec<&'a Harm<'a>>,
}

impl<'a> Blame<'a> {
    pub(crate) fn harms(&self) -> impl Iterator<Item = &'a Harm<'a>> {
        self.stops.iter().chain(&self.losses).copied()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    Host,
    Zone,
}

impl Level {
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Host => "host",
            Self::Zone => "zone",
        }
    }
}

/// The words of a cause.
pub(crate) struct Weakness {
    pub(crate) describe: fn(&Blamed<'_>) -> Diagnostic,
    /// The usual way out, for a result without a tried one. It has no full stop.
    pub(crate) remedy: &'static str,
}

pub(crate) struct Blamed<'a> {
    pub(crate) cluster: &'a Cluster<'a>,
    pub(crate) places: &'a [Place],
    pub(crate) nodes: &'a [usize],
    pub(crate) harms: &'a [&'a Harm<'a>],
}

impl Blamed<'_> {
    pub(crate) fn names(&self) -> Sentence {
        self.cluster.some_of(self.nodes)
    }

    /// What the first run that has such a text says.
    pub(crate) fn of_runs(
        &self,
        text: for<'h> fn(&'h Harm<'_>) -> Option<&'h Sentence>,
    ) -> Option<Sentence> {
        self.harms.iter().find_map(|harm| {
            Some(sentence!(
                "If {}: {}.",
                harm.name,
                text(harm)?.clone().without_full_stop()
            ))
        })
    }

    /// Such as `Host a has m1 and r1; b has m2 and r2.`
    pub(crate) fn by_place(&self, level: Level) -> Sentence {
        const MOST_PLACES: usize = 6;

        let places = self
            .places
            .iter()
            .filter(|place| place.kind == level.word());
        let parts = places.filter_map(|place| {
            let nodes: Vec<_> = self
                .nodes
                .iter()
                .copied()
                .filter(|node| place.nodes.contains(node))
                .collect();
            let names = some_of(&self.cluster.names_of(&nodes));
            (!nodes.is_empty()).then(|| sentence!("{} has {}", place.name, names))
        });
        let mut parts: Vec<_> = parts.collect();
        let more = parts.len().saturating_sub(MOST_PLACES);
        parts.truncate(MOST_PLACES);
        parts.extend((more > 0).then(|| sentence!("and {more} more")));
        let kind = if level == Level::Host { "Host" } else { "Zone" };
        sentence!("{kind} {}.", Sentence::join(parts, "; "))
    }
}

pub(crate) fn consequence(blame: &Blame<'_>) -> Option<Sentence> {
    let stop = worst(&blame.stops, |harm| harm.effect.stop).and_then(|(when, stop)| {
        let length = match stop {
            Stop::UntilItReturns => "until it is back".to_owned(),
            Stop::UntilRepaired => "until you repair the cluster".to_owned(),
            Stop::Ends { worst_ms, .. } if worst_ms > 0.0 => format!("for {}", stop.words()),
            Stop::Ends { .. } | Stop::Unknown => return None,
        };
        Some(sentence!("If {}, writes stop {length}.", when))
    });
    let loss = worst(&blame.losses, |harm| harm.effect.loss).map(|(when, loss)| {
        let lost = if loss == Loss::Shard {
            "all keys of a shard".to_owned()
        } else {
            loss.words()
        };
        sentence!("If {}, you lose {lost}.", when)
    });
    let sentences: Vec<_> = loss.into_iter().chain(stop).collect();
    (!sentences.is_empty()).then(|| Sentence::join(sentences, " "))
}

/// The greatest value, after the failures that have it.
fn worst<T: PartialOrd + Copy>(
    harms: &[&Harm<'_>],
    of: impl Fn(&Harm<'_>) -> T,
) -> Option<(Sentence, T)> {
    let values = harms.iter().map(|harm| of(harm));
    let value = values.reduce(|one, next| if next > one { next } else { one })?;
    let having = harms.iter().filter(|harm| of(harm) == value);
    let names: IndexSet<_> = having.map(|harm| harm.name).collect();
    let mut when = (*names.first()?).clone();
    if let (2, Some(other)) = (names.len(), names.last()) {
        when += sentence!(", or {}", *other);
    } else if names.len() > 2 {
        when += format!(" (+{} more)", names.len() - 1);
    }
    Some((when, value))
}
