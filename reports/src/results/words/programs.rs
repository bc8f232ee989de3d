//! What a program of the user has felt, in its own figures.

use redrill_sim::trace::ClientNumber;

use super::lead::share;
use super::{Names, Said, plural, time};
use crate::results::facts::{Late, Meanwhile, Standstill};
use crate::results::measures::programs::ProgramResult;
use crate::text::grouped;

impl Standstill {
    /// `is_worst`: it is the longest of several runs.
    pub(crate) fn said(&self, is_worst: bool, names: &Names) -> Said {
        let name = names.client(self.client);
        let bound = match (self.length.is_lower_bound, is_worst) {
            (true, _) => "at least ",
            (false, true) => "up to ",
            (false, false) => "",
        };
        let lasted = time(self.length.us);
        match (self.is_write, self.is_partial) {
            (true, false) => say!("{name} could not write for {bound}{lasted}."),
            (true, true) => say!("{name} could not write some keys for {bound}{lasted}."),
            (false, false) => say!("{name} could not read for {bound}{lasted}."),
            (false, true) => say!("{name} could not read some keys for {bound}{lasted}."),
        }
    }

    pub(crate) fn said_of_kind(&self, kind: &str, names: &Names) -> Said {
        let bound = if self.length.is_lower_bound {
            "at least "
        } else {
            ""
        };
        say!(
            "{kind} of {} had no success for {bound}{}, while its other commands worked.",
            names.client(self.client),
            time(self.length.us)
        )
    }
}

impl Late {
    pub(crate) fn said(&self, names: &Names) -> Said {
        let (name, shard) = (names.client(self.standstill.client), names.node(self.shard));
        let outage = time(self.outage_us);
        match self.meanwhile {
            Meanwhile::IsCutOff => {
                say!(
                    "{shard}'s shard was back after {outage}, but {name} was cut off from its new master."
                )
            }
            Meanwhile::ConnectsToDead(node) => say!(
                "{shard}'s shard was back after {outage}, but {name} kept connecting to the dead {}.",
                names.node(node)
            ),
            Meanwhile::Retries(node) => say!(
                "{shard}'s shard was back after {outage}, but {name} kept trying {} in vain.",
                names.node(node)
            ),
            Meanwhile::Waits(node) => say!(
                "{shard}'s shard was back after {outage}, but {name} still waited for {}.",
                names.node(node)
            ),
            Meanwhile::Pauses(us) => say!(
                "{shard}'s shard was back after {outage}, but {name} then did not try it for {}.",
                time(us)
            ),
        }
    }
}

pub(crate) fn lost(client: ClientNumber, writes: u64, names: &Names) -> Said {
    let (name, s) = (names.client(client), plural(writes));
    say!("{name} lost {} acknowledged write{s}.", grouped(writes))
}

/// `losses` has a count for each run in which it lost any.
pub(crate) fn lost_in_runs(client: ClientNumber, losses: &[u64], all: u64, names: &Names) -> Said {
    say!(
        "In {}, {} lost acknowledged writes, up to {} in one run.",
        share(losses.len() as u64, all),
        names.client(client),
        grouped(losses.iter().copied().fold(0, u64::max))
    )
}

pub(crate) fn lost_late(client: ClientNumber, most: u64, runs: usize, names: &Names) -> Said {
    let bound = if runs > 1 { "up to " } else { "" };
    say!(
        "The reply to {bound}{} of them came late: if {} has a timeout, it saw an error instead.",
        grouped(most),
        names.client(client)
    )
}

pub(crate) fn lost_by_others(most: u64, runs: usize) -> Said {
    let bound = if runs > 1 { "up to " } else { "" };
    let (most, s) = (grouped(most), plural(most));
    say!("The drill's own clients lost {bound}{most} acknowledged write{s}.")
}

pub(crate) fn counts(program: &ProgramResult) -> Said {
    say!(
        "Of the attempts of {}, {} succeeded and {} failed.",
        program.name,
        grouped(program.succeeded),
        grouped(program.failed)
    )
}

pub(crate) fn spared(name: &str, key: &str) -> Said {
    say!("No fault hit a shard that {name} uses. Aim one at master-of:key:{key} to test it.")
}

pub(crate) fn ended_early(name: &str) -> Said {
    say!("The faults did not test {name}. Let it work until the drill is over.")
}

pub(crate) fn may_be_untested() -> Said {
    say!("If that is intended, add optional = true to the steps, or to its [[program]].")
}
