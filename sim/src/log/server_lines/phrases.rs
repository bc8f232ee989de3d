//! What servers say in their logs: Redis 3.0 to 8.8 and Valkey 7.2 to 9.1, at the default log level.

use std::collections::BTreeMap;

use indexmap::IndexSet;
use memchr::memmem::find;
use redrill_node::{FailCleared, FailoverKind, FailoverObstacle, NodeId, VoteRefusal};
use rustc_hash::FxBuildHasher;

use super::remarks::Remark;
use super::words::{Id, Refusal, Said, Text};

/// Names that occur in many lines.
#[derive(Debug, Default)]
pub struct Known {
    pub ids: IndexSet<NodeId, FxBuildHasher>,
    pub texts: IndexSet<Box<str>, FxBuildHasher>,
    /// The names that nodes have given themselves (`cluster-announce-human-nodename`).
    pub names: BTreeMap<Id, Box<str>>,
}

impl Known {
    /// The node id at the start of a text, and what follows it: a space and the node's own name in parentheses.
    pub fn id<'a>(&mut self, text: &'a [u8]) -> Option<(Id, &'a [u8])> {
        let id = NodeId::from_hex(text.get(..40)?).ok()?;
        let index = match self.ids.get_index_of(&id) {
            Some(index) => index,
            None => self.ids.insert_full(id).0,
        };
        let (index, rest) = (Id::try_from(index).ok()?, &text[40..]);
        if let [b' ', b'(', name @ ..] = rest
            && let Some(end @ 1..) = name.iter().position(|byte| *byte == b')')
            && !self.names.contains_key(&index)
        {
            let name = String::from_utf8_lossy(&name[..end]);
            self.names.insert(index, name.into());
        }
        Some((index, rest))
    }

    pub fn text(&mut self, text: &[u8]) -> Option<Text> {
        let text = std::str::from_utf8(text).ok()?;
        let index = match self.texts.get_index_of(text) {
            Some(index) => index,
            None => self.texts.insert_full(text.into()).0,
        };
        Text::try_from(index).ok()
    }

    /// What a line means; `None` if it says nothing about failures.
    pub fn read(&mut self, line: &[u8]) -> Option<Said> {
        let line = without_channel(line);
        self.life(line)
            .or_else(|| self.replication(line))
            .or_else(|| self.failure(line))
            .or_else(|| self.election(line))
            .or_else(|| self.slots(line))
            .or_else(|| self.addresses(line))
            .or_else(|| Remark::of(line).map(Said::Remark))
    }

    fn addresses(&mut self, line: &[u8]) -> Option<Said> {
        if let Some(id) = after(line, &["Address updated for node "]) {
            let (id, rest) = self.id(id)?;
            let address = self.text(between(rest, b", now ")?)?;
            return Some(Said::Moved { id, address });
        }
        let id = after(line, &["PONG contains mismatching sender ID. About node "])?;
        Some(Said::Displaced(self.id(id)?.0))
    }

    fn slots(&mut self, line: &[u8]) -> Option<Said> {
        let slot = |text| u16::try_from(number(text)?).ok();
        if let Some(rest) = after(line, &["Migrating slot ", "Importing slot "]) {
            return Some(Said::OpensSlot {
                slot: slot(rest)?,
                peer: self.id(between(rest, b" node ")?)?.0,
                imports: line.starts_with(b"I"),
            });
        }
        let closes = [
            "Assigning slot ",
            "Marking slot ",
            "configEpoch updated after importing slot ",
            "ConfigEpoch updated after importing slot ",
        ];
        Some(Said::ClosesSlot(slot(after(line, &closes)?)?))
    }

    fn failure(&mut self, line: &[u8]) -> Option<Said> {
        if let Some(state) = after(line, &["Cluster state changed: "]) {
            return Some(Said::State {
                ok: state.starts_with(b"ok"),
            });
        }
        if let Some(id) = after(line, &["Marking node "]) {
            return Some(Said::MarksFailed(self.id(id)?.0));
        }
        if let Some(from) = after(line, &["FAIL message received from "]) {
            let (from, rest) = self.id(from)?;
            let (id, _) = self.id(between(rest, b" about ")?)?;
            return Some(Said::HearsFailed { id, from });
        }
        if let Some(id) = after(line, &["Clear FAIL state for node "]) {
            let (id, rest) = self.id(id)?;
            let why = if find(rest, b"nobody is serving its slots").is_some() {
                FailCleared::NobodyServesItsSlots
            } else if find(rest, b"without slots").is_some() {
                FailCleared::MasterWithoutSlots
            } else {
                FailCleared::ReplicaReachable
            };
            return Some(Said::Clears { id, why });
        }
        if let Some(id) = after(line, &["NODE ", "*** NODE "]) {
            let (id, rest) = self.id(id)?;
            return find(rest, b"possibly failing").map(|_| Said::Suspects(id));
        }
        if let Some(by) = after(line, &["Node "])
            && let Some((by, rest)) = self.id_if(by, b" reported node ")
        {
            let (id, rest) = self.id(rest)?;
            return Some(match find(rest, b"back online") {
                Some(_) => Said::Withdraws { id, by },
                None => Said::Reports { id, by },
            });
        }
        said(
            line,
            &[(
                &["Cluster is currently down: I am part of a minority"],
                Said::Minority,
            )],
        )
    }

    fn election(&mut self, line: &[u8]) -> Option<Said> {
        if let Some(delay) = after(line, &["Start of election delayed for "]) {
            let rank = between(delay, b"(rank #").and_then(number).unwrap_or(0);
            let offset = between(delay, b"offset ").and_then(number).unwrap_or(0);
            return Some(Said::WillAsk {
                delay_ms: u32::try_from(number(delay)?).ok()?,
                rank: u16::try_from(rank).ok()?,
                offset,
            });
        }
        if let Some(epoch) = after(line, &["Starting a failover election for epoch "]) {
            return Some(Said::AsksForVotes {
                epoch: epoch_of(epoch)?,
            });
        }
        if let Some(to) = after(line, &["Failover auth granted to "]) {
            let (to, rest) = self.id(to)?;
            return Some(Said::Grants {
                to,
                epoch: epoch_of(between(rest, b"for epoch ")?)?,
            });
        }
        if let Some(to) = after(line, &["Failover auth denied to "]) {
            let (to, rest) = self.id(to)?;
            let epoch = between(rest, b"for epoch ").and_then(epoch_of).unwrap_or(0);
            return Some(Said::Refuses {
                to,
                epoch,
                why: refusal(rest)?,
            });
        }
        if let Some(rest) = after(line, &["Setting myself to primary in shard "]) {
            return Some(Said::Replaces(
                self.id(between(rest, b"my old primary is ")?)?.0,
            ));
        }
        if let Some(needed) = after(line, &["Needed quorum: "]) {
            return Some(Said::Counts {
                votes: u16::try_from(number(between(needed, b"so far: ")?)?).ok()?,
                needed: u16::try_from(number(needed)?).ok()?,
            });
        }
        if let Some(by) = after(line, &["Manual failover requested by "]) {
            let by = after(by, &["replica ", "slave "])?;
            return Some(Said::ManualAskedBy(self.id(by)?.0));
        }
        if let Some(why) = after(line, &["Currently unable to failover: "]) {
            return said(
                why,
                &[
                    (
                        &["Disconnected from"],
                        Said::Cannot(FailoverObstacle::DataAge),
                    ),
                    (
                        &["Waiting the delay"],
                        Said::Cannot(FailoverObstacle::WaitingDelay),
                    ),
                    (
                        &["Failover attempt expired"],
                        Said::Cannot(FailoverObstacle::Expired),
                    ),
                    (
                        &["Waiting for votes"],
                        Said::Cannot(FailoverObstacle::WaitingVotes),
                    ),
                ],
            );
        }
        said(
            line,
            &[
                (&["Failover election won"], Said::Wins),
                (
                    &["Taking over the master", "Taking over the primary"],
                    Said::TakesOver,
                ),
                (
                    &["Manual failover user request accepted"],
                    Said::Manual(FailoverKind::Manual),
                ),
                (
                    &[
                        "Forced failover user request accepted",
                        "Forced failover primary request accepted",
                    ],
                    Said::Manual(FailoverKind::Force),
                ),
                (&["Manual failover timed out"], Said::ManualTimedOut),
            ],
        )
    }

    /// The node id at the start of a text, if `mark` follows soon, and the text after `mark`.
    pub fn id_if<'a>(&mut self, text: &'a [u8], mark: &[u8]) -> Option<(Id, &'a [u8])> {
        let rest = between(text.get(40..)?, mark)?;
        Some((self.id(text)?.0, rest))
    }
}

/// The port in `Running mode=cluster, port=7000.`
pub fn port(line: &[u8]) -> Option<u16> {
    u16::try_from(number(between(line, b", port=")?)?).ok()
}

fn refusal(line: &[u8]) -> Option<Refusal> {
    let reasons: [(&[u8], Refusal); 8] = [
        (b"reqEpoch", Refusal::OldEpoch),
        (b"already voted", Refusal::AlreadyVoted),
        (b"it is a ", Refusal::IsMaster),
        (b"I don't know its", Refusal::MasterUnknown),
        (b"is up", Refusal::MasterIsUp),
        (b"can't vote", Refusal::VotedForThatMaster),
        (b"not safe to vote", Refusal::JustStarted),
        (b"slot ", Refusal::StaleSlots),
    ];
    // `slot 5 epoch (3) > reqEpoch (2)` has the words of another reason.
    let mut found = reasons
        .iter()
        .filter(|(words, _)| find(line, words).is_some());
    found.next_back().map(|(_, why)| *why)
}

/// The numbers in `slot 5 epoch (3) > reqEpoch (2)`, for which [`Refusal`] has no room.
pub(crate) fn stale_slot(line: &[u8]) -> Option<VoteRefusal> {
    let slot = between(line, b": slot ")?;
    let slot_epoch = between(slot, b"epoch (")?;
    Some(VoteRefusal::StaleSlotEpoch {
        slot: u16::try_from(number(slot)?).ok()?,
        slot_epoch: number(slot_epoch)?,
        request_epoch: number(between(slot_epoch, b"Epoch (")?)?,
        explained: false,
    })
}

pub(super) fn epoch_of(text: &[u8]) -> Option<u32> {
    u32::try_from(number(text)?).ok()
}

/// The meaning of the first list with a pattern that `fits`.
pub fn said(line: &[u8], meanings: &[(&[&str], Said)]) -> Option<Said> {
    let mut meanings = meanings.iter();
    meanings.find_map(|(starts, said)| fits(line, starts).then_some(*said))
}

/// Whether a line begins with one of the patterns. A `*` in them matches any text.
pub(super) fn fits(line: &[u8], patterns: &[&str]) -> bool {
    let is_whole = |pattern: &&str| {
        let mut parts = pattern.split('*').map(str::as_bytes);
        let rest = parts.next().and_then(|start| line.strip_prefix(start));
        rest.and_then(|rest| parts.try_fold(rest, between))
            .is_some()
    };
    // Most lines of a long log fit no pattern, and most patterns differ from them in the first two letters.
    let mut patterns = patterns.iter();
    patterns.any(|it| it.as_bytes().get(..2) == line.get(..2) && is_whole(it))
}

/// Valkey writes the usual lines about a copy after the name of the channel or thread that makes it.
pub(super) fn without_channel(line: &[u8]) -> &[u8] {
    after(
        line,
        &["Dual channel replication: ", "Replica bio thread: "],
    )
    .unwrap_or(line)
}

pub fn after<'a>(line: &'a [u8], starts: &[&str]) -> Option<&'a [u8]> {
    starts
        .iter()
        .find_map(|start| line.strip_prefix(start.as_bytes()))
}

pub fn between<'a>(line: &'a [u8], mark: &[u8]) -> Option<&'a [u8]> {
    Some(&line[find(line, mark)? + mark.len()..])
}

pub fn number(text: &[u8]) -> Option<u64> {
    let length = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    std::str::from_utf8(&text[..length]).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_because_of_a_slot_keeps_its_numbers_in_both_wordings() {
        let wanted = VoteRefusal::StaleSlotEpoch {
            slot: 5461,
            slot_epoch: 13,
            request_epoch: 12,
            explained: false,
        };
        for name in ["reqEpoch", "reqConfigEpoch"] {
            let line =
                format!("Failover auth denied to a (b:1): slot 5461 epoch (13) > {name} (12)");
            assert_eq!(stale_slot(line.as_bytes()).as_ref(), Some(&wanted));
        }
    }
}
