//! The change that ends the migrations of open slots.

use redrill_node::{SlotRange, SlotSet};
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_sim::checkers::describe_slots;

use super::step::{Action, Fact, Step, Word, words_with};
use super::{Act, Change};

pub const NO_RESHARDING: &str = "Make sure first that no resharding runs.";

/// The most pairs of masters in a title.
const MOST_NAMED: usize = 3;

/// The slots that one master imports from another.
pub struct Import<'a> {
    target: &'a str,
    /// Such a target knows no owner of a slot and would refuse the keys, so it is told the owner first.
    is_down: bool,
    source: &'a str,
    slots: SlotSet,
}

impl<'a> Import<'a> {
    /// For a target that serves.
    pub fn new(source: &'a str, target: &'a str, slots: &SlotSet) -> Self {
        Self {
            target,
            is_down: false,
            source,
            slots: slots.clone(),
        }
    }

    /// One for each of the `owners` that has some of the `open` slots of a target.
    pub fn all(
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

/// What `script/runtime/slots.sh` does. No key moves while either side answers CLUSTERDOWN.
pub(super) fn step(target: &str, slots: &[SlotRange], source: &str) -> Step {
    let is_closed = Fact::HasClosed(slots.to_vec());
    Step {
        node: target.to_owned(),
        before: vec![
            Fact::IsMaster.on(target),
            Fact::Serves.on(target),
            Fact::Serves.on(source),
        ],
        action: Action::Import {
            slots: slots.to_vec(),
            from: source.to_owned(),
        },
        after: vec![
            Fact::Owns(slots.to_vec()).on(target),
            is_closed.clone().on(target),
            is_closed.on(source),
        ],
    }
}

/// `None` without imports.
pub fn finish(imports: &[Import<'_>]) -> Option<Change> {
    let titles = imports.iter().map(|import| {
        sentence!(
            "Move the rest of {} from {} to {}",
            describe_slots(&import.slots.ranges()),
            Sentence::node(import.source),
            Sentence::node(import.target)
        )
    });
    let mut change = match imports.len() {
        0 => return None,
        1..=MOST_NAMED => Change::new(Sentence::join(titles, ". ")),
        _ => Change::new("Move the rest of each open slot to its target"),
    };
    change.cautions.push(NO_RESHARDING.into());
    for import in imports.iter().filter(|import| import.is_down) {
        let tell = |slot| {
            let owner = Word::Id(import.source.to_owned());
            Act::Send(words_with(&format!("CLUSTER SETSLOT {slot} NODE"), owner))
        };
        change.on(import.target, import.slots.iter().map(tell));
        change.remarks.push(sentence!(
            "{} is first told that {} is the owner now, because it takes no key before that.",
            Sentence::node(import.target),
            Sentence::node(import.source)
        ));
    }
    for import in imports {
        let (slots, from) = (import.slots.ranges(), import.source.to_owned());
        change.on(import.target, [Act::Import { slots, from }]);
    }
    Some(change)
}
