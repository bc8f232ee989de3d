//! What the replies on the connection of a session show by themselves.
//!
//! We do not know what a command should return. But it has one reply, and a server that has accepted each command of a
//! transaction must not send the whole to another node.

use std::collections::VecDeque;

use redrill_node::{Reply, Word};

use crate::log::defect::{Defect, DefectKind};
use crate::log::trace::NodeNumber;
use crate::scenario::commands::has_one_reply;

#[derive(Debug)]
pub(crate) struct Replies {
    node: NodeNumber,
    /// The commands without a reply. `None` once replies no longer match commands.
    waiting: Option<VecDeque<Sent>>,
    /// When the `MULTI` of the open transaction was sent.
    multi_us: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
enum Sent {
    Multi { at_us: u64 },
    Exec,
    Other,
}

impl Replies {
    pub(crate) const fn from(node: NodeNumber) -> Self {
        Self {
            node,
            waiting: Some(VecDeque::new()),
            multi_us: None,
        }
    }

    pub(crate) fn sent(&mut self, command: &[Word], at_us: u64) {
        let start = command.iter().take(2).map(|it| String::from_utf8_lossy(it));
        let start = Vec::from_iter(start).join(" ").to_ascii_uppercase();
        self.waiting = self.waiting.take().filter(|_| has_one_reply(&start));
        if let Some(waiting) = &mut self.waiting {
            waiting.push_back(match start.as_str() {
                "MULTI" => Sent::Multi { at_us },
                "EXEC" => Sent::Exec,
                _ => Sent::Other,
            });
        }
    }

    pub(crate) fn received(&mut self, reply: &Reply) -> Option<Defect> {
        let is_push = matches!(reply, Reply::Push(_));
        let sent = self.waiting.as_mut().filter(|_| !is_push)?.pop_front();
        let (kind, words, since_us) = match (sent, reply) {
            (None, _) => {
                self.waiting = None;
                let words = "sends a session more replies than it has sent commands";
                (DefectKind::ExtraReply, words, None)
            }
            (Some(Sent::Multi { at_us }), Reply::Simple(_)) => {
                self.multi_us = Some(at_us);
                return None;
            }
            (Some(Sent::Exec), Reply::Error(error)) if error.starts_with("MOVED ") => {
                let words = "queues the commands of a transaction, but answers EXEC with MOVED";
                (DefectKind::Transaction, words, self.multi_us)
            }
            _ => return None,
        };
        Some(Defect {
            since_us,
            ..Defect::new(self.node, kind, words.to_owned())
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
    fn a_redirect_of_exec_counts_from_the_start_of_its_transaction() {
        let moved = [(DefectKind::Transaction, Some(1))];
        let talk = ">PING, >MULTI, >GET a, >MULTI, >EXEC, +, +, +, -ERR nested, -MOVED 1";
        assert_eq!(defects(talk), moved);
        assert_eq!(
            defects(">MULTI, >GET a, >EXEC, +, -MOVED 1, -EXECABORT"),
            []
        );
        assert_eq!(
            defects(">CLIENT REPLY SKIP, >EXEC, >GET a, +, -MOVED 1"),
            []
        );
    }
}
