//! The forks and slow commands that have blocked a node for so long that it was missed.

use std::net::SocketAddr;

use redrill_sim::server_lines::words::Said;

use super::analysis::Analysis;
use super::clock_offsets::MESSAGE_MS;
use super::nodes::{Sign, Who};
use crate::incident::read::slowlog::SlowCommand;
use crate::incident::read::{ForkFor, Hint, Line, Role};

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
    Command(&'a SlowCommand),
}

/// Without a node-timeout, a shorter stall explains nothing.
const LEAST_MS: i64 = 1000;

/// A master waits for further replicas before it forks, by default for 5 s.
const LONGEST_SYNC_DELAY_MS: i64 = 10_000;

/// `SLOWLOG` has whole seconds.
const SECOND_MS: i64 = 1000;

/// A log has the local time, and `SLOWLOG` has UTC. Time zones differ by a multiple of the first, and by at most the second.
const ZONE_STEP_MS: i64 = 15 * 60_000;
const FARTHEST_ZONE_MS: i64 = 14 * 3_600_000;

impl Analysis {
    /// The longest one because of which a node can have been marked FAIL, or have learned of its successor, at this time.
    pub(crate) fn stall_at(&self, who: Who, missed_ms: i64) -> Option<Stall<'_>> {
        let timeout_ms = self.timeout.ms().unwrap_or(LEAST_MS);
        // The others need the timeout to suspect it, and less than another one to agree.
        let explains = |to_ms: i64, took_ms: i64, slack_ms: i64| {
            let (earliest_ms, latest_ms) = (to_ms - took_ms + timeout_ms, to_ms + timeout_ms);
            took_ms >= timeout_ms
                && (earliest_ms - slack_ms..=latest_ms + slack_ms).contains(&missed_ms)
        };
        let forks = self.forks(who).into_iter();
        let forks = forks.filter(|(to_ms, fork)| explains(*to_ms, fork.took_ms, MESSAGE_MS));
        let commands = self.slow_commands(who).filter(|command| {
            let to_ms = self.in_log_time(who, command, missed_ms);
            to_ms.is_some_and(|to_ms| explains(to_ms, command.took_ms, SECOND_MS))
        });
        let commands = commands.map(|command| Stall {
            took_ms: command.took_ms,
            cause: StallCause::Command(command),
        });
        // SLOWLOG has a fork too, as the command that began it.
        let longest_fork = forks.map(|(_, fork)| fork).max_by_key(|fork| fork.took_ms);
        longest_fork.or_else(|| commands.max_by_key(|command| command.took_ms))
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
            // People ask a node on its own host.
            let is_other = |(asked, own): (SocketAddr, SocketAddr)| {
                asked.port() != own.port() || asked.ip() != own.ip() && !asked.ip().is_loopback()
            };
            !command.server.zip(own).is_some_and(is_other)
        })
    }

    /// Its end, in the time zone that puts its middle nearest to `near_ms`.
    fn in_log_time(&self, who: Who, command: &SlowCommand, near_ms: i64) -> Option<i64> {
        let ended_ms = command.ended_s * 1000 + SECOND_MS / 2 - self.nodes[who].ahead_ms;
        let apart_ms = near_ms - (ended_ms - command.took_ms / 2);
        let zone_ms = (apart_ms + ZONE_STEP_MS / 2).div_euclid(ZONE_STEP_MS) * ZONE_STEP_MS;
        (zone_ms.abs() <= FARTHEST_ZONE_MS).then_some(ended_ms + zone_ms)
    }
}
