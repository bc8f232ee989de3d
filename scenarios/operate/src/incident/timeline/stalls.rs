//! The forks and slow commands that have blocked a node for so long that it was missed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use redrill_sim::server_lines::words::Said;

use super::analysis::Analysis;
use super::clock_offsets::MESSAGE_MS;
use super::nodes::{Sign, Who};
use crate::incident::read::slowlog::{Server, SlowCommand};
use crate::incident::read::{ForkFor, Hint, Line, Role, dates};

/// A time in which a process did only one thing.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stall<'a> {
    pub(crate) took_ms: i64,
    pub(crate) cause: StallCause<'a>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum StallCause<'a> {
    Fork {
        purpose: ForkFor,
        /// The lines before and after it.
        lines: [Sign; 2],
        /// Whether a replica had just asked for more than the backlog had.
        lacks_backlog: bool,
    },
    Command {
        command: &'a SlowCommand,
        /// `SLOWLOG` has UTC. The log must be so far ahead of it, or the command ran at another time.
        zone_ms: i64,
    },
}

/// Without a node-timeout, a shorter stall explains nothing.
pub(crate) const LEAST_MS: i64 = 1000;

/// A master waits for further replicas before it forks, by default for 5 s.
const LONGEST_SYNC_DELAY_MS: i64 = 10_000;

/// `SLOWLOG` has whole seconds.
pub(crate) const SECOND_MS: i64 = 1000;
const ROUNDING_MS: i64 = SECOND_MS * 6 / 10;

/// No time zone is further from UTC.
const FARTHEST_ZONE_MS: i64 = 14 * 3_600_000;

impl Analysis {
    /// The longest one because of which a node can have been marked FAIL, or have learned of its successor, at this time.
    pub(crate) fn stall_at(&self, who: Who, missed_ms: i64) -> Option<Stall<'_>> {
        let forks = self.forks(who).into_iter().filter(|(to_ms, fork)| {
            self.explains(to_ms - fork.took_ms..*to_ms, MESSAGE_MS, missed_ms)
        });
        // SLOWLOG has a fork too, as the command that began it.
        let longest_fork = forks.map(|(_, fork)| fork).max_by_key(|fork| fork.took_ms);
        longest_fork.or_else(|| self.command_at(who, missed_ms))
    }

    /// The others need the timeout to suspect a node, and less than another one to agree.
    fn explains(&self, stall_ms: Range<i64>, slack_ms: i64, missed_ms: i64) -> bool {
        let timeout_ms = self.timeout.ms().unwrap_or(LEAST_MS);
        let (earliest_ms, latest_ms) = (stall_ms.start + timeout_ms, stall_ms.end + timeout_ms);
        stall_ms.end - stall_ms.start >= timeout_ms
            && (earliest_ms - slack_ms..=latest_ms + slack_ms).contains(&missed_ms)
    }

    /// No line says which time zone a log has. We take the one in which commands explain most marks of this node.
    fn command_at(&self, who: Who, missed_ms: i64) -> Option<Stall<'_>> {
        let downs = self.episodes.iter().flat_map(|episode| &episode.downs);
        let own = downs.filter(|down| down.absence.who == who);
        let marks_ms = own.filter_map(|down| Some(down.absence.mark()?.at_ms()));
        let mut explained: BTreeMap<i64, BTreeSet<i64>> = BTreeMap::new();
        for mark_ms in marks_ms.chain([missed_ms]) {
            for (_, zone_ms) in self.commands_in_any_zone(who, mark_ms) {
                explained.entry(zone_ms).or_default().insert(mark_ms);
            }
        }
        let (zone_ms, _) = explained
            .into_iter()
            .max_by_key(|(zone_ms, marks)| (marks.len(), Reverse(zone_ms.abs())))?;
        let (command, _) = self
            .commands_in_any_zone(who, missed_ms)
            .filter(|(_, own_ms)| *own_ms == zone_ms)
            .max_by_key(|(command, _)| command.took_ms)?;
        let zone_ms = zone_ms + self.input.clock_changes.local_ms(missed_ms) - missed_ms;
        Some(Stall {
            took_ms: command.took_ms,
            cause: StallCause::Command { command, zone_ms },
        })
    }

    /// Those that can be the reason why a node was missed, each with the zone that its log must have for that.
    fn commands_in_any_zone(
        &self,
        who: Who,
        missed_ms: i64,
    ) -> impl Iterator<Item = (&SlowCommand, i64)> {
        let node = &self.nodes[who];
        self.slow_commands(who).filter_map(move |command| {
            let ended_ms = command.ended_s * 1000 + SECOND_MS / 2 - node.ahead_ms;
            let zone_ms = dates::nearest_zones_ms(missed_ms - (ended_ms - command.took_ms / 2));
            let ran_ms = ended_ms + zone_ms - command.took_ms..ended_ms + zone_ms;
            let unheard = node.within(
                ran_ms.start + ROUNDING_MS,
                missed_ms.min(ran_ms.end - ROUNDING_MS),
            );
            let fits = zone_ms.abs() <= FARTHEST_ZONE_MS
                && unheard.iter().all(|line| line.role == Role::Child)
                && self.explains(ran_ms, SECOND_MS, missed_ms);
            fits.then_some((command, zone_ms))
        })
    }

    /// Each with its end. Nothing but the fork lies between its announcement and the pid of its child.
    fn forks(&self, who: Who) -> Vec<(i64, Stall<'_>)> {
        let mut all = Vec::new();
        let (mut begun, mut backlog_ms) = (None::<(&Line, ForkFor)>, None);
        let lines = self.nodes[who].lines.iter();
        for line in lines.filter(|line| line.role != Role::Child) {
            match (line.hint, begun) {
                (Some(Hint::WillFork(purpose)), _) => begun = Some((line, purpose)),
                (Some(Hint::Forks), Some((first, purpose))) if first.pid == line.pid => {
                    let is_recent = |at_ms| first.at_ms - at_ms <= LONGEST_SYNC_DELAY_MS;
                    let cause = StallCause::Fork {
                        purpose,
                        lines: [*first, *line].map(|line| Sign { who, line }),
                        lacks_backlog: purpose == ForkFor::Sync
                            && backlog_ms.take().is_some_and(is_recent),
                    };
                    let took_ms = line.at_ms - first.at_ms;
                    all.push((line.at_ms, Stall { took_ms, cause }));
                    begun = None;
                }
                // A rewrite logs its new file first.
                (_, Some((first, _))) if line.at_ms - first.at_ms > MESSAGE_MS => begun = None,
                _ if line.said == Said::BacklogTooSmall => backlog_ms = Some(line.at_ms),
                _ => {}
            }
        }
        all
    }

    /// Also those of an unknown server.
    fn slow_commands(&self, who: Who) -> impl Iterator<Item = &SlowCommand> {
        let own = self.last_address(who);
        self.input.slow_commands.iter().filter(move |command| {
            let Server { ip, port } = command.server;
            own.is_none_or(|own| {
                // People ask a node on its own host.
                ip.is_none_or(|ip| ip == own.ip() || ip.is_loopback())
                    && port.is_none_or(|port| port == own.port())
            })
        })
    }
}
