//! Moves slots with their keys from one master to another, as `redis-cli --cluster reshard` does.
//!
//! It moves one slot at a time and sends one command at a time. It stops at the first command that
//! fails.

use std::collections::VecDeque;
use std::net::SocketAddr;

use redrill_node::{NodeId, Slot, SlotRange, Word};

use crate::director::{Command, TIMEOUT_US};
use crate::log::recorder::Answer;
use crate::log::trace::NodeNumber;
use crate::sentence::{Sentence, sentence};

/// Keys per `MIGRATE` (`--cluster-pipeline`).
const KEYS_AT_ONCE: usize = 10;

/// Timeout of a `MIGRATE`, in ms (`--cluster-timeout`).
const MIGRATE_TIMEOUT_MS: u64 = 60_000;

/// A source that loses its last slot becomes a replica, and then refuses `SETSLOT` with this error.
/// `redis-cli` ignores it too.
const LOST_ITS_LAST_SLOT: &str = "Please use SETSLOT only with masters.";

/// The source or the target of the slots.
#[derive(Clone, Copy, Debug)]
pub(super) struct Endpoint {
    pub(super) node: NodeNumber,
    pub(super) id: NodeId,
    pub(super) address: SocketAddr,
}

#[derive(Clone, Debug)]
pub(super) struct Reshard {
    from: Endpoint,
    to: Endpoint,
    /// All other masters. They are told about the new owner too.
    others: Vec<NodeNumber>,
    /// The slots that still have to be moved. The first one is being moved now.
    slots: VecDeque<Slot>,
    /// `MIGRATE` sends the first one to the target, and the next one if that is refused.
    passwords: VecDeque<Option<Word>>,
    stage: Stage,
    moved: usize,
    /// Why it stopped early; `None` if it did not.
    stopped: Option<Sentence>,
}

/// The next command for the current slot.
#[derive(Clone, Debug)]
enum Stage {
    SetImporting,
    SetMigrating,
    ListKeys,
    MigrateKeys(Vec<Word>),
    AssignOnTarget,
    AssignOnSource,
    /// Index into `others`.
    AssignOnOther(usize),
}

impl Reshard {
    pub(super) fn new(
        from: Endpoint,
        to: Endpoint,
        others: Vec<NodeNumber>,
        slots: &[SlotRange],
    ) -> Self {
        let slots = slots.iter().flat_map(|range| range.first..=range.last);
        Self {
            from,
            to,
            others,
            slots: slots.collect(),
            passwords: VecDeque::new(),
            stage: Stage::SetImporting,
            moved: 0,
            stopped: None,
        }
    }

    pub(super) fn log_in_with(&mut self, passwords: Vec<Option<Word>>) {
        self.passwords = passwords.into();
    }

    /// Number of slots that have been moved.
    pub(super) const fn moved(&self) -> usize {
        self.moved
    }

    /// Why it stopped early; `None` if it did not.
    pub(super) fn stopped(&self) -> Option<&Sentence> {
        self.stopped.as_ref()
    }

    /// The next command and the node it goes to; `None` at the end.
    pub(super) fn next(&self) -> Option<(NodeNumber, Command)> {
        let slot = *self.slots.front().filter(|_| self.stopped.is_none())?;
        let (from, to) = (&self.from, &self.to);
        let end = || Command::new(format!("CLUSTER SETSLOT {slot} NODE {}", to.id));
        Some(match &self.stage {
            Stage::SetImporting => {
                let line = format!("CLUSTER SETSLOT {slot} IMPORTING {}", from.id);
                (to.node, Command::new(line))
            }
            Stage::SetMigrating => {
                let line = format!("CLUSTER SETSLOT {slot} MIGRATING {}", to.id);
                (from.node, Command::new(line))
            }
            Stage::ListKeys => {
                let line = format!("CLUSTER GETKEYSINSLOT {slot} {KEYS_AT_ONCE}");
                (from.node, Command::new(line))
            }
            Stage::MigrateKeys(keys) => (from.node, self.migrate(keys)),
            Stage::AssignOnTarget => (to.node, end()),
            Stage::AssignOnSource => (from.node, end()),
            Stage::AssignOnOther(index) => (*self.others.get(*index)?, end()),
        })
    }

    fn migrate(&self, keys: &[Word]) -> Command {
        let (host, port) = (self.to.address.ip(), self.to.address.port());
        let start = format!("MIGRATE {host} {port}");
        let rest = format!("0 {MIGRATE_TIMEOUT_MS}");
        let words = start.split(' ').chain([""]).chain(rest.split(' '));
        let words = words.map(|word| Word::copy_from_slice(word.as_bytes()));
        let password = self.passwords.front().cloned().flatten();
        let auth = password
            .into_iter()
            .flat_map(|it| [Word::from_static(b"AUTH"), it]);
        let words = words.chain(auth).chain([Word::from_static(b"KEYS")]);
        Command {
            words: words.chain(keys.iter().cloned()).collect(),
            text: format!("{start} \"\" {rest} KEYS ({} keys)", keys.len()),
            timeout_us: TIMEOUT_US + MIGRATE_TIMEOUT_MS * 1000,
        }
    }

    /// Handles the reply to the last command. `who` is the name of the node that replied.
    pub(super) fn answered(&mut self, who: &Sentence, command: &str, answer: &Answer) {
        let needs_password = ["NOAUTH", "WRONGPASS"]
            .iter()
            .any(|it| answer.text.contains(it));
        if matches!(self.stage, Stage::MigrateKeys(_)) && needs_password && self.passwords.len() > 1
        {
            self.passwords.pop_front();
            return;
        }
        let is_excused =
            matches!(self.stage, Stage::AssignOnSource) && answer.text.contains(LOST_ITS_LAST_SLOT);
        if answer.failed && !is_excused {
            self.stopped = Some(sentence!("`{command}` on {}: {}", who, answer.text));
            return;
        }
        self.stage = match &self.stage {
            Stage::SetImporting => Stage::SetMigrating,
            Stage::SetMigrating | Stage::MigrateKeys(_) => Stage::ListKeys,
            Stage::ListKeys if answer.text == "(empty array)" => Stage::AssignOnTarget,
            Stage::ListKeys => {
                let keys = answer.text.lines();
                Stage::MigrateKeys(
                    keys.map(|key| Word::copy_from_slice(key.as_bytes()))
                        .collect(),
                )
            }
            Stage::AssignOnTarget => Stage::AssignOnSource,
            Stage::AssignOnSource => self.assign_on_other(0),
            Stage::AssignOnOther(index) => self.assign_on_other(index + 1),
        };
    }

    fn assign_on_other(&mut self, index: usize) -> Stage {
        if index < self.others.len() {
            return Stage::AssignOnOther(index);
        }
        self.slots.pop_front();
        self.moved += 1;
        Stage::SetImporting
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    fn end(node: NodeNumber) -> Endpoint {
        Endpoint {
            node,
            id: NodeId([node as u8; 20]),
            address: (Ipv4Addr::LOCALHOST, 7000 + node).into(),
        }
    }

    fn reshard() -> Reshard {
        let slots = [SlotRange { first: 4, last: 5 }];
        Reshard::new(end(0), end(1), vec![2], &slots)
    }

    fn answer(text: &str, failed: bool) -> Answer {
        let text = text.to_owned();
        Answer {
            text,
            failed,
            reply: None,
        }
    }

    /// Runs all commands; `says` is the reply to each.
    fn run_to_end(mut reshard: Reshard, says: impl Fn(&str) -> Answer) -> (Reshard, Vec<String>) {
        let mut sent = Vec::new();
        while let Some((node, command)) = reshard.next() {
            sent.push(format!("{node}: {}", command.text));
            reshard.answered(&Sentence::node("x"), &command.text, &says(&command.text));
            assert!(sent.len() < 100, "{sent:?}");
        }
        (reshard, sent)
    }

    #[test]
    fn the_target_is_the_first_to_own_a_moved_slot() {
        let (reshard, sent) = run_to_end(reshard(), |line| match line.contains("GETKEYS") {
            true => answer("(empty array)", false),
            false => answer("OK", false),
        });
        let (from, to) = (end(0).id, end(1).id);
        let slot_4 = [
            format!("1: CLUSTER SETSLOT 4 IMPORTING {from}"),
            format!("0: CLUSTER SETSLOT 4 MIGRATING {to}"),
            "0: CLUSTER GETKEYSINSLOT 4 10".to_owned(),
            format!("1: CLUSTER SETSLOT 4 NODE {to}"),
            format!("0: CLUSTER SETSLOT 4 NODE {to}"),
            format!("2: CLUSTER SETSLOT 4 NODE {to}"),
        ];
        assert_eq!(sent[..6], slot_4);
        assert_eq!((sent.len(), reshard.moved()), (12, 2));
        assert_eq!(reshard.stopped(), None);
    }

    #[test]
    fn keys_are_migrated_until_none_is_left() {
        let mut reshard = reshard();
        for text in ["OK", "OK", "a\nb"] {
            reshard.answered(&Sentence::node("x"), "", &answer(text, false));
        }
        let (node, command) = reshard.next().unwrap();
        assert_eq!(node, 0);
        let words = [
            "MIGRATE",
            "127.0.0.1",
            "7001",
            "",
            "0",
            "60000",
            "KEYS",
            "a",
            "b",
        ];
        assert_eq!(*command.words, words);
        reshard.answered(&Sentence::node("x"), "", &answer("OK", false));
        assert!(reshard.next().unwrap().1.text.contains("GETKEYSINSLOT"));
    }

    #[test]
    fn a_reshard_stops_at_a_refused_command() {
        let (reshard, sent) = run_to_end(reshard(), |line| match line.contains("MIGRATING") {
            true => answer("(error) ERR no", true),
            false => answer("OK", false),
        });
        assert_eq!((sent.len(), reshard.moved()), (2, 0));
        assert!(
            reshard
                .stopped()
                .unwrap()
                .in_drill()
                .ends_with("on x: (error) ERR no")
        );
    }

    #[test]
    fn a_source_without_slots_may_refuse_setslot() {
        let mut reshard = reshard();
        for text in ["OK", "OK", "(empty array)", "OK"] {
            reshard.answered(&Sentence::node("x"), "", &answer(text, false));
        }
        let refused = "(error) ERR Please use SETSLOT only with masters.";
        reshard.answered(&Sentence::node("x"), "", &answer(refused, true));
        assert_eq!(reshard.stopped(), None);
        assert_eq!(reshard.next().unwrap().0, 2);
        // From any other node this is an error.
        reshard.answered(&Sentence::node("x"), "", &answer(refused, true));
        assert!(reshard.stopped().is_some());
    }
}
