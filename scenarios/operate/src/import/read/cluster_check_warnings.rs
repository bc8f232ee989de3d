//! Reads the lines with `[WARNING]` and `[ERR]` of `redis-cli --cluster check`. It has asked all nodes, so they show
//! what its list does not.

use redrill_node::{SLOT_COUNT, SavedNode, Slot, SlotSet};

use super::{node_line, pasted};

#[derive(Clone, Default, Debug)]
pub(crate) struct CheckWarnings {
    pub(crate) open: Vec<OpenSlots>,
    /// Whether the paste goes on to the line after the last of them.
    has_all_open: bool,
    /// The nodes do not agree about the owners of slots, or several masters have keys of one.
    pub(crate) has_disagreement: bool,
    /// It has reached no master for some slots.
    pub(crate) lacks_coverage: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct OpenSlots {
    pub(crate) address: String,
    pub(crate) is_importing: bool,
    pub(crate) slots: SlotSet,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mark {
    Migrating,
    Importing,
}

impl CheckWarnings {
    /// Of several checks, the last one counts. `--cluster fix` prints the same warnings, and then closes the slots.
    pub(crate) fn in_text(text: &str) -> Self {
        let plain = pasted::without_fences(text);
        let last = plain
            .rsplit("Performing Cluster Check")
            .next()
            .unwrap_or_default();
        let words = last.split_whitespace().collect::<Vec<_>>().join(" ");
        let fixes = words
            .split("Fixing open slot ")
            .skip(1)
            .filter(|fix| !fix.contains("ERR"));
        let fixed: SlotSet = fixes
            .filter_map(|fix| slot(fix.split(' ').next()?))
            .collect();
        let mut open: Vec<_> = words
            .split("[WARNING] Node ")
            .skip(1)
            .filter_map(OpenSlots::parse)
            .collect();
        for warning in &mut open {
            warning.slots.remove_all(&fixed);
        }
        open.retain(|warning| !warning.slots.is_empty());
        Self {
            open,
            has_all_open: words.contains("The following slots are open"),
            lacks_coverage: words.contains("[ERR] Not all 16384 slots")
                && !words.contains("Covering slot"),
            has_disagreement: words.contains("[ERR] Nodes don't agree")
                || words.contains("[WARNING] Slot "),
        }
    }

    /// The slots that have this mark, and not the other one on any node that has answered.
    pub(crate) fn only(&self, mark: Mark) -> SlotSet {
        let marked = |is_importing| -> SlotSet {
            let open = self
                .open
                .iter()
                .filter(|open| open.is_importing == is_importing);
            open.flat_map(|open| open.slots.iter()).collect()
        };
        if !self.has_all_open {
            return SlotSet::new();
        }
        let mut slots = marked(mark == Mark::Importing);
        slots.remove_all(&marked(mark != Mark::Importing));
        slots
    }

    pub(crate) fn open_on(&self, node: &SavedNode) -> impl Iterator<Item = &OpenSlots> {
        let address = node_line::shown(node);
        self.open.iter().filter(move |open| open.address == address)
    }
}

impl OpenSlots {
    /// `10.0.0.1:6379 has slots in migrating state 7,8.` Older versions put the slots in brackets.
    fn parse(warning: &str) -> Option<Self> {
        let (address, rest) = warning.split_once(" has slots in ")?;
        let (direction, rest) = rest.split_once(" state ")?;
        let numbers = rest.split('.').next()?.split([',', '(', ')', ' ']);
        let slots = numbers.filter(|word| !word.is_empty()).map_while(slot);
        Some(Self {
            address: address.replace("localhost:", "127.0.0.1:"),
            is_importing: direction == "importing",
            slots: slots.collect(),
        })
    }
}

fn slot(word: &str) -> Option<Slot> {
    word.parse()
        .ok()
        .filter(|slot| usize::from(*slot) < SLOT_COUNT)
}
