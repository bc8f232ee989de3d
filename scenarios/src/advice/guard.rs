//! Conditions that look at the keys of a real node, right before a step that could delete them.
//!
//! A repair is tried on a cluster that we have rebuilt from a list, with the keys where we assume them. That run cannot
//! show that the assumption is wrong. A guard can: it is a test for the shell, which a block and `plan.sh` share.

use redrill_node::{Slot, SlotRange};
use redrill_sim::checkers::describe_slots;

use super::shell::quoted;

/// `keys_in RANGES CLI...` prints the number of keys in these slots, or -1 if the node did not answer for all of them.
const KEYS_IN: &str = r#"keys_in() {
  { echo "$1" | tr , '\n' | while IFS=- read -r first last; do
      seq "$first" "${last:-$first}"
    done | sed 's/^/CLUSTER COUNTKEYSINSLOT /'; echo PING; } |
    { shift; "$@" 2>/dev/null; } | tr -d '\r' |
    awk '/^[0-9]+$/ { n += $1; next } { rest = rest $0 }
      END { print rest == "PONG" ? n + 0 : -1 }'
}"#;

/// Redis 8.8 counts no key in a slot that the node does not own, but `DBSIZE` has them. `hidden_keys CLI...` prints that
/// difference, or -1. Clients cannot write within the transaction.
const HIDDEN_KEYS: &str = r#"hidden_keys() {
  { echo MULTI; echo DBSIZE; seq 0 16383 |
    sed 's/^/CLUSTER COUNTKEYSINSLOT /'; echo EXEC; } | "$@" 2>/dev/null |
    tr -d '\r' | awk '/^[0-9]+$/ { n = count++ ? n - $1 : $1 }
      END { print count == 16385 ? n : -1 }'
}"#;

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Guard {
    /// It has a key in one of these slots. A replica that never finished its copy has none.
    HasKeys(Vec<SlotRange>),
    /// The same for a master whose replica is about to start.
    HasKeysFor {
        slots: Vec<SlotRange>,
        replica: String,
    },
    /// The same for slots that it does not own yet. Hidden keys count, because they may be in these slots.
    MayHaveKeys(Vec<SlotRange>),
    /// Hidden keys count here too.
    HasNoKeys(Vec<SlotRange>),
    /// The other node has at least 90 % of its keys in these slots. Two replicas of one master differ a little.
    HasNoMoreKeys { slots: Vec<SlotRange>, than: String },
    /// No other node that answers it owns the range that begins with this slot. The slot may have no owner at all.
    ReachesNoOwner(Slot),
}

impl Guard {
    /// The node that it asks besides its own.
    pub(super) fn other_node(&self) -> Option<&str> {
        match self {
            Self::HasNoMoreKeys { than, .. } => Some(than),
            Self::HasKeys(_)
            | Self::HasKeysFor { .. }
            | Self::MayHaveKeys(_)
            | Self::HasNoKeys(_)
            | Self::ReachesNoOwner(_) => None,
        }
    }

    /// The definitions of the shell functions that its test calls.
    pub(super) const fn functions(&self) -> &'static [&'static str] {
        match self {
            Self::HasKeys(_) | Self::HasKeysFor { .. } | Self::HasNoMoreKeys { .. } => &[KEYS_IN],
            Self::MayHaveKeys(_) | Self::HasNoKeys(_) => &[KEYS_IN, HIDDEN_KEYS],
            Self::ReachesNoOwner(_) => &[],
        }
    }

    /// The parts of a shell test for `node`, between which a line may end. `cli` gives the start of a command for a node.
    pub(super) fn test<E>(
        &self,
        node: &str,
        cli: impl Fn(&str) -> Result<String, E>,
    ) -> Result<Vec<String>, E> {
        let own = cli(node)?;
        Ok(match self {
            Self::HasKeys(slots) | Self::HasKeysFor { slots, .. } => vec![
                format!("[ \"$(keys_in {}", ranges(slots)),
                format!("{own})\" -gt 0 ] ||"),
                r#"[ "${ACCEPT_EMPTY-}" = yes ]"#.to_owned(),
            ],
            Self::HasNoKeys(slots) => vec![
                format!("[ \"$(keys_in {}", ranges(slots)),
                format!("{own})\" = 0 ] &&"),
                format!("[ \"$(hidden_keys {own})\" = 0 ]"),
            ],
            Self::MayHaveKeys(slots) => vec![
                format!("[ \"$(keys_in {}", ranges(slots)),
                format!("{own})\" -gt 0 ] ||"),
                format!("[ \"$(hidden_keys {own})\" -gt 0 ] ||"),
                r#"[ "${ACCEPT_EMPTY-}" = yes ]"#.to_owned(),
            ],
            Self::HasNoMoreKeys { slots, than } => vec![
                format!("[ $(($(keys_in {}", ranges(slots)),
                format!("{own}) * 9)) -le"),
                format!("$(($(keys_in {}", ranges(slots)),
                format!("{}) * 10)) ]", cli(than)?),
            ],
            Self::ReachesNoOwner(slot) => vec![
                format!("! {own} CLUSTER NODES |"),
                "grep -Ev 'myself|,fail|disconnected' |".to_owned(),
                format!("grep -Eq 'connected.* {slot}(-| |$)'"),
            ],
        })
    }

    /// What is wrong if the test fails, in sentences.
    pub(super) fn problem(&self, node: &str) -> String {
        match self {
            Self::HasKeys(slots) | Self::MayHaveKeys(slots) => format!(
                "{node} has no key in {}, or does not answer. If a node that is down or forgotten has them, \
                 bring that back. If these slots are empty, set ACCEPT_EMPTY=yes.",
                describe_slots(slots)
            ),
            Self::HasKeysFor { replica, .. } => format!(
                "{node} has no key, or does not answer. The files of {replica} may have the last copy, and its start would \
                 overwrite them. Copy them first. Then, or if the shard is empty, set ACCEPT_EMPTY=yes."
            ),
            Self::HasNoKeys(slots) => format!(
                "{node} may have keys in {}, or does not answer. The next command could delete them.",
                describe_slots(slots)
            ),
            Self::HasNoMoreKeys { than, .. } => {
                format!("{node} has more keys than {than}, and the next command would delete them.")
            }
            Self::ReachesNoOwner(slot) => format!("{node} reaches a master that owns slot {slot}."),
        }
    }
}

fn ranges(slots: &[SlotRange]) -> String {
    let each: Vec<_> = slots.iter().map(ToString::to_string).collect();
    quoted(&each.join(","))
}
