//! The shell tests for the facts that no pattern in one reply shows. A count that fails never passes.

use redrill_node::SlotRange;
use redrill_sim::checkers::describe_slots;

use super::shell::{Shell, UnknownNode, quoted};
use crate::advice::change::step::{Fact, Word};

/// `keys_in RANGES CLI...` prints the number of keys in these slots, or -1 if the node did not answer for all of them.
/// Valkey 9 counts only in the selected database, and `INFO` lists those that have keys.
const KEYS_IN: &str = r#"keys_in() (
  ranges=$1; shift
  keyspace=$("$@" INFO keyspace 2>/dev/null </dev/null)
  case $keyspace in *'# Keyspace'*) ;; *) echo -1; exit ;; esac
  others=$(echo "$keyspace" | sed -n 's/^db\([1-9][0-9]*\):.*/\1/p')
  { printf '0\n%s\n' "$others" | grep . | while read -r database; do
      [ "$database" = 0 ] || echo "SELECT $database"
      echo "$ranges" | tr , '\n' | while IFS=- read -r first last; do
        seq "$first" "${last:-$first}"
      done | sed 's/^/CLUSTER COUNTKEYSINSLOT /'
    done; echo PING; } | "$@" 2>/dev/null | tr -d '\r' |
    awk '/^[0-9]+$/ { n += $1; next } $0 != "OK" { rest = rest $0 }
      END { print rest == "PONG" ? n + 0 : -1 }'
)"#;

/// `some_keys COUNT`. An operator can accept an empty shard, but not a count that failed.
const SOME_KEYS: &str = r#"some_keys() {
  [ "$1" -gt 0 ] || [ "$1 ${ACCEPT_EMPTY-}" = '0 yes' ]
}"#;

/// `no_more_keys COUNT OTHER_COUNT`.
const NO_MORE_KEYS: &str = r#"no_more_keys() {
  [ "$1" -ge 0 ] && [ "$2" -ge 0 ] && [ $(($1 * 9)) -le $(($2 * 10)) ]
}"#;

/// Redis 8.8 counts no key in a slot that the node does not own, but `DBSIZE` has them. `hidden_keys CLI...` prints that
/// difference, or -1. Clients cannot write within the transaction. Valkey hides none, so database 0 is enough.
const HIDDEN_KEYS: &str = r#"hidden_keys() {
  { echo MULTI; echo DBSIZE; seq 0 16383 |
    sed 's/^/CLUSTER COUNTKEYSINSLOT /'; echo EXEC; } | "$@" 2>/dev/null |
    tr -d '\r' | awk '/^[0-9]+$/ { n = count++ ? n - $1 : $1 }
      END { print count == 16385 ? n : -1 }'
}"#;

/// `no_other_owner SLOT` reads `CLUSTER NODES`. An error has no line with `myself`.
const NO_OTHER_OWNER: &str = r#"no_other_owner() {
  awk -v range="connected.* $1(-| |\$)" '/myself/ { listed = 1; next }
    /,fail|disconnected/ { next } $0 ~ range { owned = 1 }
    END { exit owned || listed == 0 }'
}"#;

/// `owned_by SLOT ID` reads `CLUSTER NODES`.
const OWNED_BY: &str = r#"owned_by() {
  grep -Eq "^$2 .*connected.* $1(-| |\$)"
}"#;

/// `at_position ID OFFSET` reads `INFO`.
const AT_POSITION: &str = r#"at_position() {
  tr -d '\r' | awk -F: -v id="$1" -v offset="$2" '{ info[$1] = $2 }
    END { exit info["loading"] != "0" || info["master_replid"] "" != id "" ||
      info["master_repl_offset"] + 0 < offset + 0 }'
}"#;

impl Fact {
    /// The definitions of the shell functions that its test calls. Empty if it has no such test.
    pub(crate) const fn functions(&self) -> &'static [&'static str] {
        match self {
            Self::HasKeys(_) | Self::HasKeysFor { .. } => &[KEYS_IN, SOME_KEYS],
            Self::HasNoMoreKeys { .. } => &[KEYS_IN, NO_MORE_KEYS],
            Self::MayHaveKeys(_) => &[KEYS_IN, HIDDEN_KEYS, SOME_KEYS],
            Self::HasNoKeys(_) => &[KEYS_IN, HIDDEN_KEYS],
            Self::OwnerIsGone(_) => &[NO_OTHER_OWNER],
            Self::SeesOwner { .. } => &[OWNED_BY],
            Self::HasPosition { .. } => &[AT_POSITION],
            _ => &[],
        }
    }

    /// The parts of a shell test for `node`, between which a line may end. `cli` gives the start of a command for a node.
    pub(crate) fn test(
        &self,
        shell: &Shell<'_>,
        node: &str,
        cli: impl Fn(&str) -> Result<String, UnknownNode>,
    ) -> Result<Vec<String>, UnknownNode> {
        let own = cli(node)?;
        Ok(match self {
            Self::HasKeys(slots) | Self::HasKeysFor { slots, .. } => vec![
                format!("some_keys \"$(keys_in {}", ranges(slots)),
                format!("{own})\""),
            ],
            Self::HasNoKeys(slots) => vec![
                format!("[ \"$(keys_in {}", ranges(slots)),
                format!("{own})\" = 0 ] &&"),
                format!("[ \"$(hidden_keys {own})\" = 0 ]"),
            ],
            Self::MayHaveKeys(slots) => vec![
                format!("some_keys \"$(keys_in {}", ranges(slots)),
                format!("{own})\" ||"),
                format!("[ \"$(hidden_keys {own})\" -gt 0 ]"),
            ],
            Self::HasNoMoreKeys { slots, than } => vec![
                format!("no_more_keys \"$(keys_in {}", ranges(slots)),
                format!("{own})\""),
                format!("\"$(keys_in {}", ranges(slots)),
                format!("{})\"", cli(than)?),
            ],
            Self::OwnerIsGone(slot) => vec![
                format!("{own} CLUSTER NODES |"),
                format!("no_other_owner {slot}"),
            ],
            Self::SeesOwner { slot, owner } => vec![
                format!("{own} CLUSTER NODES |"),
                format!("owned_by {slot} {}", shell.word(&Word::old_id(owner))?),
            ],
            Self::HasPosition { id, offset } => vec![
                format!("{own} INFO |"),
                format!("at_position {} {offset}", quoted(id)),
            ],
            _ => vec!["false".to_owned()],
        })
    }

    /// What is wrong if the test fails, in sentences.
    pub(crate) fn problem(&self, node: &str) -> String {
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
                format!(
                    "{node} has more keys than {than}, or one of them does not answer. The next command could delete keys."
                )
            }
            Self::OwnerIsGone(slot) => {
                format!("{node} reaches a master that owns slot {slot}, or does not answer.")
            }
            Self::SeesOwner { slot, owner } => {
                format!(
                    "{node} does not list {owner} as the owner of slot {slot}, or does not answer."
                )
            }
            Self::HasPosition { .. } => {
                format!("{node} no longer has the copy that redrill saw, or does not answer.")
            }
            _ => String::new(),
        }
    }
}

fn ranges(slots: &[SlotRange]) -> String {
    let each: Vec<_> = slots.iter().map(ToString::to_string).collect();
    quoted(&each.join(","))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Each function is a node. `holding DATABASE KEYS` has so many keys in slot 0 of that database.
    const NODES: &str = r#"
silent() { return 1; }
refusing() { echo NOAUTH Authentication required.; }
loading() { if [ "${1-}" = INFO ]; then echo '# Keyspace'; else echo LOADING; fi; }
holding() {
  case ${3-} in
    INFO) printf '# Keyspace\r\ndb%s:keys=%s\r\n' "$1" "$2" ;;
    CLUSTER) echo 'a :1 myself,slave b 0 0 1 connected' ;;
    *) awk -v own="$1" -v keys="$2" '/SELECT/ { db = $2; print "OK" } /PING/ { print "PONG" }
         /DBSIZE|COUNTKEYS/ { print (db + 0 == own && $3 + 0 == 0) ? keys : 0 }' ;;
  esac
}"#;

    fn slots() -> Vec<SlotRange> {
        vec![SlotRange { first: 0, last: 9 }]
    }

    fn no_more_than(node: &str) -> Fact {
        Fact::HasNoMoreKeys {
            slots: slots(),
            than: node.to_owned(),
        }
    }

    fn passes(guard: &Fact, node: &str, accept_empty: &str) -> bool {
        let drill = crate::Drill::parse("").unwrap();
        let operations = crate::drill::operations::Operations::default();
        let shell = Shell::new(drill.scenario(), &operations);
        let test = guard.test(&shell, node, |node| Ok(node.to_owned()));
        let functions = guard.functions().join("\n");
        let script = format!("{NODES}\n{functions}\n{}", test.unwrap().join(" "));
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &script])
            .env("ACCEPT_EMPTY", accept_empty);
        shell.status().unwrap().success()
    }

    #[test]
    fn no_guard_passes_without_an_answer() {
        let guards = [
            Fact::HasKeys(slots()),
            Fact::MayHaveKeys(slots()),
            Fact::HasNoKeys(slots()),
            Fact::OwnerIsGone(0),
            no_more_than("holding 0 1"),
        ];
        for node in ["silent", "refusing", "loading"] {
            for guard in &guards {
                assert!(passes(guard, "holding 0 0", "yes"), "{guard:?}");
                assert!(!passes(guard, node, "yes"), "{guard:?} on {node}");
            }
            assert!(!passes(&no_more_than(node), "holding 0 0", "yes"), "{node}");
        }
    }

    #[test]
    fn keys_count_in_every_database() {
        for node in ["holding 0 100", "holding 1 100", "holding 12 100"] {
            assert!(passes(&Fact::HasKeys(slots()), node, ""), "{node}");
            assert!(!passes(&Fact::HasNoKeys(slots()), node, ""), "{node}");
            assert!(!passes(&no_more_than("holding 0 50"), node, ""), "{node}");
        }
    }
}
