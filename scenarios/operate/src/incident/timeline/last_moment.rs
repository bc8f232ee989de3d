//! What is still true of each node at the end of its log, as facts for the state of a cluster.
//!
//! A fact begins with a line, and lasts until a line that ends it or may end it. Each is about the last process of its
//! node, because a new one can have other settings. A log with only warnings gives no fact: the lines that would end one
//! are notices.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use redrill_node::{FailoverObstacle, NodeId};
use redrill_sim::server_lines::words::{Ending, Said};

use super::analysis::Analysis;
use super::lines_about_nodes::{AT_ONCE_MS, WRITABLE_DELAY_MS};
use super::nodes::{Node, Who};
use super::saves_and_syncs::{Notable, REPEATED_MS, What};
use crate::incident::read::processes::{is_of_server, is_of_start};
use crate::incident::read::{Line, Role, Topic};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct NodeFact {
    pub id: NodeId,
    pub fact: LastFact,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LastFact {
    /// As a replica, it does not stand for election because of the age of its data.
    DataTooOld,
    /// Its master refuses its password, or asks for one that it lacks.
    PasswordRefused,
    /// It is a master that started without keys, although its shard had had data.
    StartedEmpty,
    /// Its last snapshot, or its last write to the append-only file, has failed.
    SaveFails,
    Ended(Ending),
    /// It has written a snapshot during its shutdown.
    SavedAtEnd,
    /// In its last outage, this node took over.
    ReplacedBy(NodeId),
    /// Shortly before the end of its log, it has dropped replicas several times at the limit of their output buffer.
    DropsReplicas,
}

/// A crash report, with its memory test, is usually complete after this time, ms.
const REPORT_MS: i64 = 60_000;

/// The log of a node, cut after the last line of its last start.
struct Log<'a> {
    earlier: &'a [Line],
    /// All lines, if the log shows no start.
    running: &'a [Line],
    pid: Option<u32>,
}

impl Analysis {
    pub(crate) fn last_moment(&self) -> Vec<NodeFact> {
        let mut all = Vec::new();
        for (who, node) in self.nodes.logged() {
            let Some(&id) = node
                .id
                .and_then(|id| self.input.known.ids.get_index(id.into()))
            else {
                continue;
            };
            if node.has_only_warnings || self.may_continue_without_id(node) {
                continue;
            }
            let log = Log::of(node);
            let ending = log.ending().filter(|_| !self.is_reached_later(node));
            let facts = [
                log.has_old_data().then_some(LastFact::DataTooOld),
                self.cannot_save(who, &log).then_some(LastFact::SaveFails),
                log.is_refused().then_some(LastFact::PasswordRefused),
                self.started_empty(who, &log)
                    .then_some(LastFact::StartedEmpty),
                log.drops_replicas().then_some(LastFact::DropsReplicas),
                ending.map(LastFact::Ended),
                (ending == Some(Ending::InOrder) && log.has_final_save())
                    .then_some(LastFact::SavedAtEnd),
            ];
            all.extend(
                facts
                    .into_iter()
                    .flatten()
                    .map(|fact| NodeFact { id, fact }),
            );
        }
        all.extend(self.replacements());
        all
    }

    fn replacements(&self) -> impl Iterator<Item = NodeFact> {
        let downs = self.episodes.iter().flat_map(|episode| &episode.downs);
        let last: BTreeMap<_, _> = downs
            .map(|down| (down.absence.who, down.absence.end))
            .collect();
        last.into_iter().filter_map(|(who, end)| {
            Some(NodeFact {
                id: self.whole_id(who)?,
                fact: LastFact::ReplacedBy(self.whole_id(end?.successor()?)?),
            })
        })
    }

    fn cannot_save(&self, who: Who, log: &Log<'_>) -> bool {
        self.notables.iter().any(|Notable { sign, other, what }| {
            matches!(what, What::SaveFails | What::AofFails)
                && sign.who == who
                && other.is_none()
                && log
                    .earlier
                    .last()
                    .is_none_or(|start| start.at_ms <= sign.at_ms())
        })
    }

    /// A later process whose start is not shown counts as another node, but may be this one.
    fn may_continue_without_id(&self, node: &Node) -> bool {
        let file = node.lines.last().map(|line| line.file);
        self.nodes.logged().any(|(_, next)| {
            next.id.is_none()
                && Some(next.lines[0].file) == file
                && next.first_ms() >= node.last_ms()
        })
    }

    /// Whether another node cleared its FAIL mark after the end of its log.
    fn is_reached_later(&self, node: &Node) -> bool {
        let clears =
            |line: &Line| matches!(line.said, Said::Clears { id, .. } if Some(id) == node.id);
        !self
            .nodes
            .within(node.last_ms(), i64::MAX, clears)
            .is_empty()
    }

    fn started_empty(&self, who: Who, log: &Log<'_>) -> bool {
        let Some(start) = log.start_without_keys() else {
            return false;
        };
        let start_ms = log.earlier[start].at_ms;
        // A replica calls itself a master at first, but does not wait before its cluster state is ok.
        let serves = |line: &Line| {
            line.role == Role::Master
                && line.said == Said::State { ok: true }
                && line.at_ms - start_ms >= WRITABLE_DELAY_MS * 3 / 4
        };
        let is_master = |line: &Line| serves(line) || self.nodes[who].is_master_in(line);
        let may_follow = |line: &Line| {
            line.role == Role::Replica
                || matches!(line.said, Said::Follows(_))
                || line.may_hide(Topic::Role)
        };
        let has_emptied_replica = self.notables.iter().any(|Notable { sign, what, .. }| {
            *what == What::EmptyCopy
                && sign.at_ms() >= start_ms
                && self
                    .term(sign.who, sign.at_ms())
                    .is_some_and(|term| term.master == Some(who))
        });
        let had_keys = last_loaded_keys(&log.earlier[..start]).is_some_and(|keys| keys > 0);
        (had_keys || has_emptied_replica)
            && log.running.iter().any(is_master)
            && !log.running.iter().any(may_follow)
    }

    pub(crate) fn last_address(&self, who: Who) -> Option<SocketAddr> {
        let id = self.whole_id(who);
        if let Some(node) = self.listed.iter().find(|node| Some(node.id) == id)
            && let Some(ip) = node.address.ip
        {
            return Some(SocketAddr::new(ip, node.address.port));
        }
        let terms = self.terms.iter().filter(|term| term.master == Some(who));
        let connections = terms.filter_map(|term| {
            let first = self.nodes[term.replica].lines.get(term.lines.start)?;
            Some((first.at_ms, term.address?))
        });
        let text = match connections.max() {
            Some((_, address)) => self.input.known.texts.get_index(address.into())?,
            // Valkey writes the address behind each id.
            None => self.input.known.names.get(&self.nodes[who].id?)?,
        };
        let (ip, port) = text.rsplit_once(':')?;
        Some(SocketAddr::new(ip.parse().ok()?, port.parse().ok()?))
    }
}

impl<'a> Log<'a> {
    fn of(node: &'a Node) -> Self {
        let start = node.lines.iter().rposition(|line| is_of_start(line.said));
        let (earlier, running) = node.lines.split_at(start.map_or(0, |index| index + 1));
        // The kernel writes this line, also about a child process.
        let is_own =
            |line: &&Line| is_of_server(line) && line.said != Said::Ends(Ending::KilledForMemory);
        let pid = node.lines.iter().rfind(is_own).map(|line| line.pid);
        Self {
            earlier,
            running,
            pid: pid.filter(|pid| *pid != 0),
        }
    }

    fn lasts(&self, begins: impl Fn(Said) -> bool, ends: impl Fn(&Line) -> bool) -> bool {
        let mut lines = self.running.iter();
        let last =
            lines.rfind(|line| begins(line.said) || ends(line) || line.may_hide(Topic::Anything));
        last.is_some_and(|line| begins(line.said))
    }

    fn has_old_data(&self) -> bool {
        // For example after an operator has changed the validity factor.
        let stands = |said| matches!(said, Said::WillAsk { .. } | Said::AsksForVotes { .. });
        self.lasts(
            |said| said == Said::Cannot(FailoverObstacle::DataAge),
            |line| may_be_synced_or_promoted(line) || stands(line.said),
        )
    }

    fn is_refused(&self) -> bool {
        let may_be_accepted = |said| {
            matches!(
                said,
                Said::Copies { .. } | Said::Follows(_) | Said::Migrates(_)
            )
        };
        self.lasts(
            |said| said == Said::CannotAuthenticate,
            |line| may_be_synced_or_promoted(line) || may_be_accepted(line.said),
        )
    }

    /// A sync that has succeeded does not end this: the buffer can also overflow while the replica loads its copy.
    fn drops_replicas(&self) -> bool {
        let lines = self.running.iter().rev();
        let as_master = lines.take_while(|line| line.role != Role::Replica);
        let mut drops = as_master.filter(|line| line.said == Said::ReplicaTooFarBehind);
        let last = self.running.last().zip(drops.nth(1));
        last.is_some_and(|(end, second_last)| end.at_ms - second_last.at_ms <= 2 * REPEATED_MS)
    }

    /// A child process that was still saving has an older state.
    fn has_final_save(&self) -> bool {
        let lines = self.running.iter().rev();
        let mut shutdown = lines.take_while(|line| line.said != Said::ShutsDown);
        let has_begun = self.running.iter().any(|line| line.said == Said::ShutsDown);
        has_begun && shutdown.any(|line| line.said == Said::Saved && is_of_server(line))
    }

    fn ending(&self) -> Option<Ending> {
        let mut own = self
            .running
            .iter()
            .filter(|line| is_of_server(line) && self.pid.is_none_or(|pid| pid == line.pid));
        let last_ms = own.clone().next_back()?.at_ms;
        let last_words = own.rfind(|line| !line.said.is_aside())?;
        match last_words.said {
            // A second process ends like this if the first one still runs.
            Said::Ends(Ending::CannotListen | Ending::CannotReadStateFile) => None,
            Said::Ends(ending) if last_ms - last_words.at_ms <= REPORT_MS => Some(ending),
            _ => None,
        }
    }

    /// The index at which its last start begins, if the log has all of that start, and it loaded no key.
    fn start_without_keys(&self) -> Option<usize> {
        let (last, before) = self.earlier.split_last()?;
        // A server says that it is ready once for each kind of socket.
        let ran_before =
            |line: &Line| line.said == Said::Ready && last.at_ms - line.at_ms > AT_ONCE_MS;
        let first = before
            .iter()
            .rposition(|line| line.said == Said::Starts || ran_before(line))?;
        let start = &before[first..];
        let is_whole = start[0].said == Said::Starts
            && last.said == Said::Ready
            && start.iter().any(Line::is_routine)
            && !start.iter().any(Line::is_cut);
        let loaded = |from_aof| {
            start
                .iter()
                .any(|line| line.said == Said::Loaded { from_aof })
        };
        // Of an append-only file, a server counts only the keys in its base.
        let is_empty =
            !loaded(true) && last_loaded_keys(start).map_or(!loaded(false), |keys| keys == 0);
        (is_whole && is_empty).then_some(first)
    }
}

/// A replica can lose its link only after a sync.
fn may_be_synced_or_promoted(line: &Line) -> bool {
    matches!(
        line.said,
        Said::InSync { .. } | Said::LinkLost | Said::Wins | Said::TakesOver
    ) || line.role == Role::Master
        || line.may_hide(Topic::Role)
}

fn last_loaded_keys(lines: &[Line]) -> Option<u64> {
    lines.iter().rev().find_map(|line| match line.said {
        Said::LoadedKeys(keys) => Some(keys),
        _ => None,
    })
}
