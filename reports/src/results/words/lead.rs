//! What an outage meant for clients: the first sentences of a result.

use super::names::Who;
use super::{Names, Said, time, times};
use crate::history::Cause;
use crate::results::facts::{
    Access, Down, End, Failing, Felt, Impact, Injected, Origin, Reads, Resolution, Scope,
};
use crate::text::{counted, grouped, some_of};

impl Access {
    /// For the beginning of a sentence, and for its middle.
    pub(super) const fn words(self) -> [&'static str; 2] {
        match self {
            Self::All => ["Commands for", "commands for"],
            Self::Writes => ["Writes to", "writes to"],
            Self::Reads => ["Reads from", "reads from"],
        }
    }
}

impl Down {
    /// It ends a sentence.
    fn how_long(&self) -> String {
        let time = times(self.shortest_us, self.longest_us);
        match self.end {
            End::Recovered => format!("for {time}"),
            End::WithLogs => format!("for {time}, and that is not over when the logs end"),
            End::WithDrill => format!("for {time}, and that was not over when the drill ended"),
            End::Never => {
                format!("for {time}, and that did not end by itself")
            }
        }
    }
}

impl Impact {
    pub(crate) fn headline(&self, names: &Names) -> Said {
        let (shards, how_long) = (names.scope(&self.down.scope), self.down.how_long());
        if let Some(gap) = self.longer_gap {
            let least = if gap.length.is_lower_bound {
                "at least "
            } else {
                ""
            };
            let (commands, whole) = (gap.access.words()[0], time(gap.length.us));
            let own = times(self.down.shortest_us, self.down.longest_us);
            return match gap.outages {
                ..2 => say!(
                    "{commands} {shards} failed for {least}{whole}, although the outage itself lasted only {own}."
                ),
                count => say!(
                    "{commands} {shards} failed for {least}{whole}, in {count} outages in a row, of which the first lasted {own}."
                ),
            };
        }
        match self.felt {
            Felt::Failed(access) => say!("{} {shards} failed {how_long}.", access.words()[0]),
            Felt::FailedForSome => say!("Some clients could not use {shards} {how_long}."),
            Felt::FailedOutsidePartition => {
                say!("Clients outside the partition could not use {shards} {how_long}.")
            }
            Felt::FailedOnAndOff => say!("Writes to {shards} failed on and off {how_long}."),
            Felt::Waited => say!("Commands for {shards} were held up {how_long}."),
            Felt::NotTried => say!("No master took writes for {shards} {how_long}."),
            Felt::Unnoticed => say!(
                "The old master of {shards} kept accepting writes that did not reach its successor, {how_long}."
            ),
        }
    }

    /// The headline, and all that the reader needs to know about this outage besides its events.
    pub(crate) fn said(&self, names: &Names) -> Vec<Said> {
        let mut all = vec![self.headline(names)];
        all.extend(self.reads.map(|reads| match reads {
            Reads::Worked => say!("Reads still worked."),
            Reads::SomeFailed => say!("Some reads failed too."),
            Reads::FailedFor(us) => say!("Reads failed only for {}.", time(us)),
        }));
        all.extend(self.others.as_ref().map(|others| {
            let (shards, how_long) = (names.scope(&others.scope), others.how_long());
            if self.others_serve_reads {
                say!("The outage spread to the writes of {shards} {how_long}.")
            } else {
                say!("The outage spread to {shards} {how_long}.")
            }
        }));
        all.extend(self.resolution(names));
        all.extend(self.reasons(names));
        all
    }

    /// Why it took so long.
    pub(crate) fn reasons(&self, names: &Names) -> Vec<Said> {
        let delay = self.delay.iter().flat_map(|delay| delay.said(names));
        delay.chain(self.refusal(names)).collect()
    }

    /// For a paragraph that has no events beside it.
    pub(crate) fn said_with_cause(&self, names: &Names) -> Vec<Said> {
        let mut all = self.said(names);
        all.splice(1..1, self.cause.iter().flat_map(|cause| cause.said(names)));
        all
    }

    fn resolution(&self, names: &Names) -> Option<Said> {
        Some(match self.resolution.as_ref()? {
            Resolution::Elected(winners) => say!("{} took over.", names.nodes(winners)),
            Resolution::ElectedLate(winners) => {
                say!("{} took over, but late.", names.nodes(winners))
            }
            Resolution::ElectedAfterReturn { masters, winners } => say!(
                "{} came back, but {} took over anyway.",
                names.nodes(masters),
                names.nodes(winners)
            ),
            Resolution::ElectedInVain(winners) => say!(
                "{} took over, but that did not end the outage.",
                names.nodes(winners)
            ),
            Resolution::ByCommand(winners) => say!(
                "{} took over because of CLUSTER FAILOVER.",
                names.nodes(winners)
            ),
            Resolution::BackSoon(masters) => {
                let who = names.nodes(masters);
                say!(
                    "{who} {} back within cluster-node-timeout, so no replica took over.",
                    who.was
                )
            }
            Resolution::Moved(owners) => say!("The slots went to {}.", names.nodes(owners)),
            Resolution::NoFailover => say!("No replica took over."),
        })
    }

    fn refusal(&self, names: &Names) -> Option<Said> {
        let (masters, cause) = self.refusal.as_ref()?;
        let who = names.nodes(masters);
        let Who { its, .. } = who;
        Some(match cause {
            Cause::OutOfMemory => {
                say!("{who} answered writes with OOM (maxmemory), which causes no failover.")
            }
            Cause::DiskFailed => say!(
                "{who} answered writes with MISCONF, because {its} disk was not writable. That causes no failover."
            ),
            Cause::TooFewReplicas => {
                say!("{who} answered writes with NOREPLICAS (min-replicas-to-write).")
            }
            Cause::NoQuorum => {
                say!("{who} ran, but answered CLUSTERDOWN without a majority of the masters.")
            }
            Cause::NoCoverage => say!(
                "{who} ran, but answered CLUSTERDOWN because of cluster-require-full-coverage."
            ),
            Cause::WritesPaused => say!("{who} had paused writes."),
            Cause::NoOwner => say!("No node owned these slots."),
            Cause::Unreachable => say!("No client could reach {who}."),
            Cause::Rejoining => say!("{who} ran, but went on answering CLUSTERDOWN."),
            Cause::Dead | Cause::Stalled(_) | Cause::CutOff => return None,
        })
    }
}

impl Origin {
    fn said(&self, names: &Names) -> Vec<Said> {
        let said = self.fault.said(names);
        let fault = match self.step {
            Some(step) if !matches!(self.fault, Injected::Step(..) | Injected::BeforeDrill(_)) => {
                say!("The fault was step {step}: {}", said.text)
            }
            Some(_) | None => said,
        };
        let earlier = self
            .late_us
            .map(|us| say!("The outage had begun {} before that.", time(us)));
        [fault].into_iter().chain(earlier).collect()
    }
}

/// `scope` has the shards of all of them.
pub(crate) fn more_outages(count: usize, scope: &Scope, longest_us: u64, names: &Names) -> Said {
    let (shards, time) = (names.scope(scope), time(longest_us));
    match count {
        1 => say!("Another outage hit {shards} for {time}."),
        _ => say!(
            "{} more outages, of up to {time} each, hit {shards}.",
            grouped(count as u64)
        ),
    }
}

pub(crate) fn failing_writes(shard: &str) -> Said {
    say!("All writes to {shard}'s shard failed, although its master was up.")
}

/// The worst outage of each of several runs.
pub(crate) struct OfRuns {
    pub(crate) runs: u64,
    pub(crate) all_runs: u64,
    /// `None` if it differs between the runs.
    pub(crate) scope: Option<Scope>,
    /// `None` if it differs between the runs.
    pub(crate) felt: Option<Felt>,
    pub(crate) shortest_us: u64,
    pub(crate) longest_us: u64,
    pub(crate) unfinished: u64,
    pub(crate) without_failover: u64,
}

impl OfRuns {
    pub(crate) fn said(&self, names: &Names) -> Vec<Said> {
        let runs = share(self.runs, self.all_runs);
        let shards = self
            .scope
            .as_ref()
            .map_or_else(|| "some shards".to_owned(), |scope| names.scope(scope));
        let time = times(self.shortest_us, self.longest_us);
        let mut all = vec![match self.felt {
            Some(Felt::Failed(access)) => say!(
                "In {runs}, {} {shards} failed for {time}.",
                access.words()[1]
            ),
            Some(Felt::FailedForSome) => {
                say!("In {runs}, some clients could not use {shards} for {time}.")
            }
            Some(Felt::FailedOutsidePartition) => {
                say!("In {runs}, clients outside the partition could not use {shards} for {time}.")
            }
            Some(_) | None => say!("In {runs}, the outage of {shards} lasted {time}."),
        }];
        all.extend((self.unfinished > 0).then(|| {
            say!(
                "In {}, that was not over when the drill ended.",
                counted(self.unfinished, "run")
            )
        }));
        all.extend((self.without_failover > 0).then(|| {
            say!(
                "In {}, no replica took over.",
                counted(self.without_failover, "run")
            )
        }));
        all
    }
}

/// `10 runs`, or `3 of 10 runs`.
pub(crate) fn share(runs: u64, all: u64) -> String {
    if runs == all && all == 2 {
        "both runs".to_owned()
    } else if runs == all {
        counted(all, "run")
    } else {
        some_of(runs, all, "run")
    }
}

impl Failing {
    pub(crate) fn said(&self, names: &Names) -> Said {
        let shards = names.scope(&Scope::Shards(self.shards.clone()));
        say!(
            "Some {} {shards} failed over a period of {}.",
            self.access.words()[1],
            time(self.span.length_us())
        )
    }
}

/// `total` is that of all runs.
pub(crate) fn no_failed_command(total: u64) -> Said {
    match total {
        0 => say!("No client sent a command for a key."),
        _ => say!("No command failed: {} succeeded.", grouped(total)),
    }
}

pub(crate) fn short_pause(us: u64) -> Said {
    say!("No shard paused for more than {}.", time(us))
}

pub(crate) fn failovers(count: u64, runs: usize) -> Said {
    match count {
        0 => say!("There was no failover."),
        _ if runs > 1 => say!("All runs together had {}.", counted(count, "failover")),
        _ => say!(
            "There {} {}.",
            super::was(count),
            counted(count, "failover")
        ),
    }
}

pub(crate) fn replaced(winner: &str, master: &str, had_failed: bool) -> Said {
    if had_failed {
        say!("{winner} replaced {master}.")
    } else {
        say!("{winner} replaced {master}, although {master} had not failed.")
    }
}

/// Why the story is that of this one of several runs.
#[derive(Clone, Copy)]
pub(crate) enum Example {
    Failed,
    LostMost,
    Slowest,
    Any,
}

impl Example {
    pub(crate) fn said(self, seed: u64) -> Said {
        match self {
            Self::Failed => say!("The worst run, seed {seed}:"),
            Self::LostMost => say!("The run that lost most, seed {seed}:"),
            Self::Slowest => say!("The slowest run, seed {seed}:"),
            Self::Any => say!("For example, seed {seed}:"),
        }
    }
}
