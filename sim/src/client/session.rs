//! What the replies on the connection of a session show by themselves.
//!
//! We do not know what a command should return. But it has no second reply, and a server that has queued it must not send its
//! transaction to another node. We judge only transactions of one command: several are routed by what they do together.

use std::collections::VecDeque;

use redrill_node::{Reply, Slot, Word, key_slot, keys_of_command};

use crate::log::defect::{Defect, DefectKind};
use crate::log::trace::NodeNumber;
use crate::scenario::command_table::blocking;
use crate::scenario::commands::{has_one_reply, is_of_migration};

#[derive(Debug)]
pub(crate) struct Replies {
    node: NodeNumber,
    /// The commands without a reply. Nothing follows [`Sent::Last`], and it stays.
    waiting: VecDeque<Sent>,
    /// The last two commands that were answered.
    answered: [Sent; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sent {
    Multi {
        at_us: u64,
    },
    Exec,
    OfMigration,
    Blocking(Blocking),
    Other,
    /// From here on, replies no longer match commands.
    Last,
}

/// A command that may wait for a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Blocking {
    pub(crate) command: &'static str,
    pub(crate) slot: Slot,
}

impl Blocking {
    fn of(words: &[Word]) -> Option<Self> {
        let name = String::from_utf8_lossy(words.first()?).to_ascii_uppercase();
        Some(Self {
            command: blocking(&name)?,
            slot: key_slot(keys_of_command(words)?.first()?),
        })
    }
}

impl Replies {
    pub(crate) const fn from(node: NodeNumber) -> Self {
        Self {
            node,
            waiting: VecDeque::new(),
            answered: [Sent::Other; 2],
        }
    }

    pub(crate) fn sent(&mut self, command: &[Word], at_us: u64) {
        if self.waiting.back() == Some(&Sent::Last) {
            return;
        }
        let start = command.iter().take(2).map(|it| String::from_utf8_lossy(it));
        let start = Vec::from_iter(start).join(" ").to_ascii_uppercase();
        self.waiting.push_back(match start.as_str() {
            "MULTI" => Sent::Multi { at_us },
            "EXEC" => Sent::Exec,
            start if !has_one_reply(start) => Sent::Last,
            start if is_of_migration(start) => Sent::OfMigration,
            _ => Blocking::of(command).map_or(Sent::Other, Sent::Blocking),
        });
    }

    /// The blocking command whose reply this node owes next.
    pub(crate) fn blocked_on(&self, node: NodeNumber) -> Option<Blocking> {
        let Some(Sent::Blocking(blocking)) = self.waiting.front() else {
            return None;
        };
        (self.node == node).then_some(*blocking)
    }

    pub(crate) fn received(&mut self, reply: &Reply) -> Option<Defect> {
        if matches!(reply, Reply::Push(_)) || self.waiting.front() == Some(&Sent::Last) {
            return None;
        }
        let Some(sent) = self.waiting.pop_front() else {
            self.waiting.push_back(Sent::Last);
            let words = "sends a session more replies than it has sent commands".to_owned();
            return Some(Defect::new(self.node, DefectKind::ExtraReply, words));
        };
        let before = self.answered;
        // A `MULTI` within a transaction is refused.
        let is_refused = matches!((sent, reply), (Sent::Multi { .. }, Reply::Error(_)));
        self.answered = [before[1], if is_refused { Sent::Other } else { sent }];
        let (
            [Sent::Multi { at_us }, Sent::Other | Sent::Blocking(_)],
            Sent::Exec,
            Reply::Error(error),
        ) = (before, sent, reply)
        else {
            return None;
        };
        let words = "queues the command of a transaction, but answers EXEC with MOVED".to_owned();
        error.starts_with("MOVED ").then(|| Defect {
            since_us: Some(at_us),
            ..Defect::new(self.node, DefectKind::Transaction, words)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The defects in a talk, in which `>` marks commands. Each line takes a microsecond.
    fn defects(talk: &str) -> Vec<(DefectKind, Option<u64>)> {
        let mut replies = Replies::from(0);
        let found = (0..).zip(talk.split(", ")).filter_map(|(at_us, line)| {
            let reply = match line.split_at(1) {
                (">", command) => {
                    let words = command.split(' ').map(str::as_bytes);
                    replies.sent(&Vec::from_iter(words.map(Word::copy_from_slice)), at_us);
                    return None;
                }
                ("-", error) => Reply::Error(error.to_owned().into()),
                ("!", _) => Reply::Push(Vec::new()),
                _ => Reply::Simple("OK".into()),
            };
            replies.received(&reply)
        });
        found.map(|it| (it.kind, it.since_us)).collect()
    }

    #[test]
    fn a_second_reply_is_a_defect_unless_it_is_a_push_or_the_command_has_several() {
        let extra = [(DefectKind::ExtraReply, None)];
        assert_eq!(defects(">BLPOP a 0, >PING, -MOVED 1, -MOVED 1, +"), extra);
        assert_eq!(defects(">GET a, !, +, !"), []);
        assert_eq!(defects(">subscribe a b, +, +"), []);
    }

    #[test]
    fn a_session_is_blocked_from_the_reply_before_its_blocking_command_to_the_next() {
        let mut replies = Replies::from(0);
        for line in ["GET b", "blpop b 0"] {
            let words = line.split(' ').map(str::as_bytes);
            replies.sent(&Vec::from_iter(words.map(Word::copy_from_slice)), 0);
        }
        for slot in [None, Some(3300), None] {
            assert_eq!(replies.blocked_on(0).map(|blocked| blocked.slot), slot);
            assert_eq!(replies.blocked_on(1), None);
            replies.received(&Reply::Nil);
        }
    }

    #[test]
    fn a_redirect_of_exec_counts_from_the_start_of_its_transaction() {
        let moved = [(DefectKind::Transaction, Some(1))];
        let talk = ">ECHO subscribe, >MULTI, >GET a, >EXEC, >SUBSCRIBE a, +, +, +, -MOVED 1";
        assert_eq!(defects(talk), moved);
        for legal in [
            ">MULTI, >GET a, >EXEC, +, -MOVED 1, -EXECABORT",
            ">MULTI, >GET a, >MULTI, >GET a, >EXEC, +, +, -ERR nested, +, -MOVED 1",
            ">MULTI, >GET a, >FUNCTION FLUSH, >EXEC, +, +, +, -MOVED 1",
            ">MULTI, >restore-asking a 0 x, >EXEC, +, +, -MOVED 1",
            ">CLIENT REPLY SKIP, >MULTI, >GET a, >EXEC, >GET a, +, +, -MOVED 1",
        ] {
            assert_eq!(defects(legal), [], "{legal}");
        }
    }
}
