//! Conditions that look at the keys of a real node, right before a step that could delete them.
//!
//! A repair is tried on a cluster that we have rebuilt from a list, with the keys where we assume them. That run cannot
//! show that the assumption is wrong. A guard can: it is a test for the shell, which a block and `plan.sh` share.

use redrill_node::SlotRange;

use super::shell::quoted;

/// `keys_in RANGES CLI...` prints the number of keys in these slots, or -1 if the node did not answer for all of them.
pub(super) const FUNCTIONS: &str = r#"keys_in() {
  { echo "$1" | tr , '\n' | while IFS=- read -r first last; do
      seq "$first" "${last:-$first}"
    done | sed 's/^/CLUSTER COUNTKEYSINSLOT /'; echo PING; } |
    { shift; "$@" 2>/dev/null; } | tr -d '\r' |
    awk '/^[0-9]+$/ { n += $1; next } { rest = rest $0 }
      END { print rest == "PONG" ? n + 0 : -1 }'
}"#;

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Guard {
    /// It has a key in one of these slots. A replica that never finished its copy has none.
    HasKeys(Vec<SlotRange>),
}

impl Guard {
    /// The node that it asks besides its own.
    pub(super) const fn other_node(&self) -> Option<&str> {
        match self {
            Self::HasKeys(_) => None,
        }
    }

    /// The parts of a shell test for `node`. `cli` gives the start of a command for a node.
    pub(super) fn test<E>(
        &self,
        node: &str,
        cli: impl Fn(&str) -> Result<String, E>,
    ) -> Result<Vec<String>, E> {
        Ok(match self {
            Self::HasKeys(slots) => vec![
                format!("[ \"$(keys_in {}", ranges(slots)),
                format!("{})\" -gt 0 ] ||", cli(node)?),
                r#"[ "${ACCEPT_EMPTY-}" = yes ]"#.to_owned(),
            ],
        })
    }

    /// What is wrong if the test fails, as a sentence.
    pub(super) fn problem(&self, node: &str) -> String {
        match self {
            Self::HasKeys(_) => format!(
                "{node} has no key of its shard. If the shard is empty, set ACCEPT_EMPTY=yes."
            ),
        }
    }
}

fn ranges(slots: &[SlotRange]) -> String {
    let each: Vec<_> = slots.iter().map(ToString::to_string).collect();
    quoted(&each.join(","))
}
