//! What a node did, in our words.
//!
//! A text from a log gets into a result only through [`Analysis::quote`] and [`Analysis::master_in_words`]. That is why
//! `--hide-addresses` cannot leak what we do not know of.

use redrill_node::{FailCleared, FailoverKind, FailoverObstacle};
use redrill_sim::server_lines::words::{Ending, Id, Said};

use super::quoted_lines;
use crate::incident::read::Role;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::AT_ONCE_MS;
use crate::incident::timeline::nodes::Sign;

/// A sentence without its subject.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Deed {
    pub(crate) words: String,
    /// The same for a title: without a quote, and without what follows from it.
    pub(crate) gist: String,
    pub(crate) weight: Weight,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Weight {
    /// It matters only in the course of an outage.
    Plain,
    Remarkable,
    /// It may explain an outage that follows.
    Leading,
    /// It belongs into the first sentences.
    Grave,
    /// A crash, or lost data.
    Dire,
}

use Weight::{Dire, Grave, Leading, Plain, Remarkable};

/// Of a longer text, a quote has only the start.
const LONGEST_QUOTE: usize = 160;

impl Analysis {
    /// `: "text"`, or nothing if texts are hidden.
    pub(crate) fn quote(&self, sign: Sign) -> String {
        let text = self.input.text(&sign.line);
        match text.char_indices().nth(LONGEST_QUOTE) {
            _ if self.hides => String::new(),
            Some((end, _)) => format!(": \"{} ...\"", &text[..end]),
            None => format!(": \"{text}\""),
        }
    }

    pub(super) fn master_in_words(&self, sign: Sign) -> String {
        let term = self.term(sign.who, sign.at_ms());
        let address = term.and_then(|it| self.input.known.texts.get_index(it.address?.into()));
        let master = term
            .and_then(|it| it.master)
            .filter(|who| self.nodes[*who].master_in.is_none());
        let master = master.map(|who| self.name(who));
        // The address can be the cause, but only of a connection that fails.
        let matters =
            master.is_none() || sign.line.said == Said::CannotConnect { is_refused: false };
        let address = address.filter(|it| matters && !self.hides && master != Some(it));
        let name = master.map_or_else(String::new, |name| format!(" {name}"));
        let address = address.map_or_else(String::new, |it| format!(" at {}", it.escape_debug()));
        format!("its master{name}{address}")
    }

    fn peer(&self, id: Id) -> &str {
        self.nodes
            .with_id(id)
            .map_or("another node", |who| self.name(who))
    }

    /// `None` if the line is not worth a sentence.
    pub(crate) fn deed(&self, sign: Sign) -> Option<Deed> {
        let (weight, gist) = (self.of_life(sign))
            .or_else(|| self.of_failure(sign))
            .or_else(|| self.of_election(sign))
            .or_else(|| self.of_replication(sign))?;
        let more = match sign.line.said {
            Said::Signalled { .. }
            | Said::Ends(_)
            | Said::Remark(_)
            | Said::CannotSave
            | Said::CannotSaveState
            | Said::Moved { .. }
            | Said::CannotConnect { .. }
            | Said::CopyFailed => self.quote(sign),
            Said::Displaced(_) => ", and dropped that address (noaddr). If that node runs at a \
                                   new address, CLUSTER MEET with it connects them again"
                .to_owned(),
            _ => String::new(),
        };
        Some(Deed {
            words: format!("{gist}{more}"),
            gist,
            weight,
        })
    }

    fn of_life(&self, sign: Sign) -> Option<(Weight, String)> {
        let is_first = sign.at_ms() - self.nodes[sign.who].first_ms() < 1000;
        Some(match sign.line.said {
            Said::Starts => (if is_first { Plain } else { Leading }, "started".into()),
            Said::Is { is_new: true, .. } => {
                let is_restart = self
                    .nodes
                    .new_ids
                    .iter()
                    .any(|restart| restart.sign == sign);
                (
                    if is_restart { Dire } else { Plain },
                    "had no nodes.conf, and got a new node id".into(),
                )
            }
            Said::Loaded { from_aof: true } => (Plain, "loaded its append-only file".into()),
            Said::Loaded { from_aof: false } => (Plain, "loaded its last snapshot".into()),
            Said::Signalled { is_term: true } => (Grave, "got SIGTERM".into()),
            Said::Signalled { is_term: false } => (Grave, "got SIGINT".into()),
            Said::ShutsDown => (Leading, "began to shut down".into()),
            Said::Ends(ending) if sign.line.role == Role::Child => (
                Grave,
                format!("had a child process that {}", ending_in_words(ending)),
            ),
            Said::Ends(Ending::InOrder) => (Grave, ending_in_words(Ending::InOrder)),
            Said::Ends(ending) => (Dire, ending_in_words(ending)),
            Said::Remark(remark) => {
                let (weight, words) = quoted_lines::words(remark)?;
                (weight, words.into())
            }
            Said::CannotSave => (Grave, "could not write a snapshot".into()),
            Said::CannotSaveState => (Grave, "could not write nodes.conf".into()),
            Said::DiskIsSlow => (
                Leading,
                "waited for the fsync of its append-only file".into(),
            ),
            _ => return None,
        })
    }

    fn of_failure(&self, sign: Sign) -> Option<(Weight, String)> {
        Some(match sign.line.said {
            Said::Suspects(id) => (Plain, format!("suspected {} (PFAIL)", self.peer(id))),
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } => {
                (Remarkable, format!("marked {} FAIL", self.peer(id)))
            }
            Said::Clears { id, why } => {
                let role = match why {
                    FailCleared::ReplicaReachable => "a replica",
                    FailCleared::MasterWithoutSlots => "a master without slots",
                    FailCleared::NobodyServesItsSlots => "a master that nobody had replaced",
                };
                (
                    Remarkable,
                    format!("reached {} again, as {role}", self.peer(id)),
                )
            }
            Said::State { ok: false } => (Remarkable, "changed to cluster state fail".into()),
            Said::State { ok: true } => (Plain, "changed to cluster state ok".into()),
            Said::Minority => (Plain, "saw no majority of the masters".into()),
            Said::Moved { id, .. } => (
                Leading,
                format!("learned a new address of {}", self.peer(id)),
            ),
            Said::Displaced(id) => (
                Grave,
                format!("found another node at the address of {}", self.peer(id)),
            ),
            Said::OpensSlot {
                slot,
                peer,
                imports,
            } => {
                let (moves, way) = if imports {
                    ("import", "from")
                } else {
                    ("migrate", "to")
                };
                (
                    Leading,
                    format!("began to {moves} slot {slot} {way} {}", self.peer(peer)),
                )
            }
            Said::ClosesSlot(slot) => (Leading, format!("finished the move of slot {slot}")),
            _ => return None,
        })
    }

    fn of_election(&self, sign: Sign) -> Option<(Weight, String)> {
        Some(match sign.line.said {
            Said::AsksForVotes { .. } => (Remarkable, "asked for votes".into()),
            Said::Grants { to, .. } => (Remarkable, format!("voted for {}", self.peer(to))),
            Said::Refuses { to, why, .. } => (Remarkable, format!("refused to vote for {}: {}", self.peer(to), why.words())),
            Said::Wins => (Leading, "won the election and became master".into()),
            Said::TakesOver => (Leading, "became master without votes (CLUSTER FAILOVER TAKEOVER)".into()),
            Said::Manual(FailoverKind::Force) => (Leading, "began a forced manual failover".into()),
            Said::Manual(_) => (Leading, "began a manual failover".into()),
            Said::ManualAskedBy(by) => (Leading, format!("paused its clients for a manual failover to {}", self.peer(by))),
            Said::ManualTimedOut => (Grave, "gave up a manual failover, which had timed out".into()),
            Said::Cannot(FailoverObstacle::DataAge) => (
                Grave,
                "could not take over, because it had been without its master for too long (cluster-replica-validity-factor)".into(),
            ),
            Said::Cannot(FailoverObstacle::Expired) => (Grave, "did not get enough votes in time".into()),
            Said::Follows(id) if self.nodes[sign.who].is_master_in(&sign.line) => {
                (Leading, format!("found that it was replaced, and became a replica of {}", self.peer(id)))
            }
            Said::Follows(id) => (Remarkable, format!("became a replica of {}", self.peer(id))),
            Said::Migrates(id) => (Leading, format!("left its master for {}, for which it saw no working replica", self.peer(id))),
            _ => return None,
        })
    }

    fn has_new_master(&self, sign: Sign) -> bool {
        let just_now = self.nodes[sign.who].within(sign.at_ms() - AT_ONCE_MS, sign.at_ms());
        just_now
            .iter()
            .any(|line| matches!(line.said, Said::Follows(_) | Said::Migrates(_)))
    }

    fn of_replication(&self, sign: Sign) -> Option<(Weight, String)> {
        let master = || self.master_in_words(sign);
        Some(match sign.line.said {
            // A replica that is promoted, or gets another master, closes the connection itself.
            Said::LinkLost if sign.line.role != Role::Master && !self.has_new_master(sign) => {
                (Remarkable, format!("lost the connection to {}", master()))
            }
            Said::CannotConnect { .. } => {
                (Remarkable, format!("could not connect to {}", master()))
            }
            Said::CannotAuthenticate => (
                Grave,
                format!("could not authenticate to {} (masterauth)", master()),
            ),
            Said::ReplicaLost(_) => (Plain, "lost the connection to a replica".into()),
            Said::InSync { full: true } => (Plain, format!("had copied all data of {}", master())),
            Said::InSync { full: false } => {
                (Plain, "continued to replicate, without a full copy".into())
            }
            Said::BacklogTooSmall => (
                Leading,
                "had too small a backlog for a replica (repl-backlog-size)".into(),
            ),
            Said::ReplicaTooFarBehind => (
                Leading,
                "dropped a replica that was too far behind (client-output-buffer-limit)".into(),
            ),
            Said::CopyFailed => (Leading, format!("could not copy the data of {}", master())),
            _ => return None,
        })
    }
}

pub(crate) fn ending_in_words(ending: Ending) -> String {
    match ending {
        Ending::Signal(signal) => return format!("crashed by signal {signal}"),
        Ending::InOrder => "shut down",
        Ending::Assertion => "crashed on a failed assertion",
        Ending::Panic => "crashed on an internal error",
        Ending::OutOfMemory => "crashed because it was out of memory",
        Ending::KilledForMemory => "lost a process to the kernel's out-of-memory killer",
        Ending::CannotReadStateFile => "ended because it could not use its nodes.conf",
        Ending::CannotWriteStateFile => "ended because it could not write its nodes.conf",
        Ending::CannotWriteAof => "ended because it could not write its append-only file",
        Ending::CannotLoadData => "ended because it could not load its data",
        Ending::CannotListen => "ended because it could not open its port",
    }
    .to_owned()
}
