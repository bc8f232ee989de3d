//! The change that ends the migrations of open slots.

use indexmap::IndexSet;
use redrill_node::{SlotRange, SlotSet};

use super::step::{Word, words_with};
use super::{Act, Change};

/// The slots that one master imports from another.
pub(crate) struct Import<'a> {
    target: &'a str,
    /// Such a target knows no owner of a slot and would refuse the keys, so it is told the owner first.
    is_down: bool,
    source: &'a str,
    slots: SlotSet,
}

impl<'a> Import<'a> {
    /// One for each of the `owners` that has some of the `open` slots of a target.
    pub(crate) fn all(
        (target, is_down): (&'a str, bool),
        open: &[SlotRange],
        owners: impl Iterator<Item = (&'a str, &'a [SlotRange])>,
    ) -> Vec<Self> {
        let open: SlotSet = open.iter().collect();
        let each = owners.map(|(source, owned)| {
            let owned = owned.iter().flat_map(|range| range.first..=range.last);
            Self {
                target,
                is_down,
                source,
                slots: owned.filter(|slot| open.contains(*slot)).collect(),
            }
        });
        each.filter(|import| !import.slots.is_empty()).collect()
    }
}

/// `None` without imports.
pub(crate) fn finish(imports: &[Import<'_>]) -> Option<Change> {
    let mut change = Change::new("Finish the migration of the open slots");
    change
        .cautions
        .push("Make sure first that no resharding runs.".into());
    let mut to_recover = IndexSet::new();
    for import in imports.iter().filter(|import| import.is_down) {
        let tell = |slot| {
            let owner = Word::Id(import.source.to_owned());
            Act::Send(words_with(&format!("CLUSTER SETSLOT {slot} NODE"), owner))
        };
        change.on(import.target, import.slots.iter().map(tell));
        to_recover.extend([import.source, import.target]);
    }
    // No key moves while either side answers CLUSTERDOWN.
    change.on_each(to_recover, [Act::until_serving()]);
    for import in imports {
        let (slots, from) = (import.slots.ranges(), import.source.to_owned());
        change.on(import.target, [Act::Import { slots, from }]);
    }
    (!imports.is_empty()).then_some(change)
}
