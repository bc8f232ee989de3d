//! The counters of clients and commands for `INFO`.

use std::collections::BTreeMap;

use redrill_cluster::WallMillis;

use crate::data::commands::CommandNumber;

/// Number of samples in the average rate of commands (`STATS_METRIC_SAMPLES`).
const RATE_SAMPLES: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Stats {
    /// Accepted client connections.
    pub(crate) connections: u64,
    pub(crate) rejected_connections: u64,
    pub(crate) output_limit_disconnections: u64,
    /// Bus links that were closed because of `cluster-link-sendbuf-limit`.
    pub(crate) links_over_limit: u64,
    pub(crate) commands: u64,
    pub(crate) input_bytes: u64,
    pub(crate) keyspace_hits: u64,
    pub(crate) keyspace_misses: u64,
    pub(crate) expired_keys: u64,
    pub(crate) evicted_keys: u64,
    pub(crate) errors: u64,
    /// Errors of commands that came from the master.
    pub(crate) unexpected_errors: u64,
    /// Payloads of `RESTORE` that `sanitize-dump-payload` asked to check. We check all others too.
    pub(crate) sanitized_payloads: u64,
    /// The highest memory usage seen by a cron so far, bytes.
    pub(crate) peak_bytes: usize,
    /// Number of error replies by code.
    pub(crate) errors_by_code: BTreeMap<Box<str>, u64>,
    /// Indexed by the command's number.
    by_command: Vec<CommandStats>,
    rate: Rate,
}

/// The counters of one command, for `INFO commandstats`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CommandStats {
    pub(crate) calls: u64,
    /// Total run time, microseconds.
    pub(crate) took_us: u64,
    /// Number of calls that were refused before they ran.
    pub(crate) rejected: u64,
    /// Number of runs that ended in an error.
    pub(crate) failed: u64,
}

/// Commands per second (`instantaneous_ops_per_sec`).
#[derive(Debug, Default)]
struct Rate {
    samples: [i64; RATE_SAMPLES],
    next: usize,
    last: Option<(WallMillis, u64)>,
}

impl Stats {
    pub(crate) fn of(&mut self, command: CommandNumber) -> &mut CommandStats {
        if self.by_command.len() <= command {
            self.by_command.resize(command + 1, CommandStats::default());
        }
        &mut self.by_command[command]
    }

    /// The counters of all commands that were called or refused at least once.
    pub(crate) fn commands(&self) -> impl Iterator<Item = (CommandNumber, CommandStats)> {
        let counted = |stats: &CommandStats| stats.calls + stats.rejected + stats.failed > 0;
        self.by_command
            .iter()
            .copied()
            .enumerate()
            .filter(move |(_, stats)| counted(stats))
    }

    /// Counts an error reply by its code, which is its first word.
    pub(crate) fn count_error(&mut self, text: &str) {
        self.errors += 1;
        let code = text.split(' ').next().unwrap_or_default();
        match self.errors_by_code.get_mut(code) {
            Some(count) => *count += 1,
            None => {
                self.errors_by_code.insert(code.into(), 1);
            }
        }
    }

    /// Adds a sample to the rate of commands (`trackInstantaneousMetric`).
    pub(crate) fn sample(&mut self, now: WallMillis) {
        let commands = self.commands;
        if let Some((at, before)) = self.rate.last.replace((now, commands)) {
            let elapsed_ms = now.since_ms(at);
            let rate = if elapsed_ms > 0 {
                (commands - before) as i64 * 1000 / elapsed_ms
            } else {
                0
            };
            self.rate.samples[self.rate.next] = rate;
            self.rate.next = (self.rate.next + 1) % RATE_SAMPLES;
        }
    }

    /// The average of the last samples, commands per second.
    pub(crate) fn commands_per_s(&self) -> i64 {
        self.rate.samples.iter().sum::<i64>() / RATE_SAMPLES as i64
    }

    /// `CONFIG RESETSTAT`
    pub(crate) fn reset(&mut self) {
        *self = Self::default();
    }
}
