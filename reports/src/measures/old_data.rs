//! Shards that have lost the data from before the run. Only drills with a `preload` step have such data.

use std::collections::BTreeSet;

use redrill_sim::scenario::old_keys::{OldKey, old_keys};
use redrill_sim::trace::{Event, Phase, Trace};

impl super::Measures {
    /// [`Self::lost_shards`] as a sentence.
    #[must_use]
    pub fn lost_shards_text(&self) -> Option<String> {
        let (shards, names) = (&self.lost_shards, super::stories::list(&self.lost_shards));
        let noun = if shards.len() == 1 { "shard" } else { "shards" };
        (!shards.is_empty()).then(|| {
            format!("All keys of {noun} {names} were deleted, also those from before the drill.")
        })
    }
}

/// The names of their masters at the start.
pub(super) fn lost_shards(trace: &Trace) -> Vec<String> {
    let masters = masters_without(trace, OldKey::digest).into_iter();
    masters
        .map(|it| trace.header.nodes[it].name.clone())
        .collect()
}

/// The masters at the start of the shards that have lost what they had not saved before the run.
#[must_use]
pub fn lost_unsaved(trace: &Trace) -> Vec<usize> {
    masters_without(trace, |it| it.unsaved().digest())
}

fn masters_without(trace: &Trace, digest: fn(&OldKey) -> u64) -> Vec<usize> {
    let audit = trace.records.iter().rev().map(|it| &it.event);
    let missing = audit
        .take_while(|it| !it.begins(Phase::Audit))
        .filter_map(|event| {
            let Event::Audited {
                key,
                found: None,
                node: Some(_),
            } = event
            else {
                return None;
            };
            Some(*key)
        });
    let (missing, nodes) = (BTreeSet::from_iter(missing), &trace.header.nodes);
    if missing.is_empty() {
        return Vec::new();
    }
    let keys = old_keys(nodes.iter().map(|it| &it.slots[..])).into_iter();
    let lost = keys.filter(|it| missing.contains(&digest(it)));
    lost.map(|it| it.master.into()).collect()
}
