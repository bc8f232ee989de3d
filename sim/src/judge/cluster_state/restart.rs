//! What does a restart keep?
//!
//! The answer is for a node that ends without time to save. If it is a master and returns before a failover, its
//! replicas copy what it has kept.

use super::known::first_reason;
use super::settings::is_yes;
use super::{Known, Missing, State};
use crate::scenario::deployment::{Deployment, Template, Volume};

/// With `appendfsync no`, Linux writes a file to the disk within this time.
const WRITEBACK_S: u64 = 30;

/// What ends. Each includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Ending {
    Process,
    Pod,
    /// It loses power.
    Host,
}

/// How long the data files and `nodes.conf` last, the shortest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Files {
    EndWith(Ending),
    Last,
}

#[derive(Clone, Copy, Debug)]
pub struct Storage {
    pub files: Known<Files>,
    appendonly: Known<bool>,
    next_appendonly: Known<bool>,
    syncs: Known<bool>,
    /// The longest time of its save points; `None` without any.
    pub snapshot_age_s: Known<Option<u64>>,
}

/// What a node lacks after a restart, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Loss {
    /// Its keys and its id.
    Files,
    /// It starts with another `appendonly`, and so does not read the file that it writes now.
    OtherFile,
    /// The writes since its last snapshot, or all keys without one.
    SinceSnapshot,
    /// The writes that Linux had not written to the disk.
    Unsynced,
}

impl Files {
    #[must_use]
    pub const fn on(volume: Volume) -> Self {
        match volume {
            Volume::None => Self::EndWith(Ending::Process),
            Volume::Pod => Self::EndWith(Ending::Pod),
            Volume::Local | Volume::Zonal | Volume::Network => Self::Last,
        }
    }

    /// By the supervisor of a node, and by `[next-start]`.
    #[must_use]
    pub const fn of(deployment: &Deployment, template: Option<&Template>) -> Self {
        match template {
            _ if deployment.next_start.empty_disk => Self::EndWith(Ending::Process),
            Some(template) => Self::on(template.volume),
            None => Self::Last,
        }
    }

    #[must_use]
    pub fn survive(self, ending: Ending) -> bool {
        match self {
            Self::Last => true,
            Self::EndWith(end) => ending < end,
        }
    }
}

impl Template {
    /// Whether the next pod has the files of the last one.
    pub const fn keeps_files(&self) -> bool {
        matches!(Files::on(self.volume), Files::Last)
    }
}

impl Storage {
    /// `running` gives the text of a directive, if it is known.
    pub fn read(
        files: Known<Files>,
        running: impl Fn(&'static str) -> Option<String>,
        next_appendonly: Option<String>,
    ) -> Self {
        let value = |name| running(name).ok_or(Missing::Setting(name));
        let longest = |points: String| {
            let seconds = points.split_whitespace().step_by(2);
            seconds.filter_map(|word| word.parse().ok()).max()
        };
        Self {
            files,
            appendonly: value("appendonly").map(is_yes),
            next_appendonly: next_appendonly.map(is_yes).ok_or(Missing::NextStart),
            syncs: value("appendfsync").map(|policy| !policy.eq_ignore_ascii_case("no")),
            snapshot_age_s: value("save").map(longest),
        }
    }

    /// The worst loss that is certain; `None` if it keeps all but its last second.
    pub fn after(&self, ending: Ending) -> Known<Option<Loss>> {
        let files = self.files.map(|files| files.survive(ending));
        let changes = || Ok(self.appendonly? != self.next_appendonly?);
        first_reason([
            files.map(|survive| (!survive).then_some(Loss::Files)),
            changes().map(|changes| changes.then_some(Loss::OtherFile)),
            self.unsaved(ending),
        ])
    }

    /// How old the files can be after a power loss. `None` if they lack only the last second, or are never written.
    pub fn unsaved_s(&self) -> Known<Option<u64>> {
        match self.unsaved(Ending::Host)? {
            Some(Loss::SinceSnapshot) => self.snapshot_age_s,
            other => Ok(other.map(|_| WRITEBACK_S)),
        }
    }

    fn unsaved(&self, ending: Ending) -> Known<Option<Loss>> {
        if !self.appendonly? {
            return Ok(Some(Loss::SinceSnapshot));
        }
        Ok((ending == Ending::Host && !self.syncs?).then_some(Loss::Unsynced))
    }
}

impl State {
    /// See [`Storage::after`].
    pub fn after_restart(&self, node: usize, ending: Ending) -> Known<Option<Loss>> {
        self.members[node].storage.after(ending)
    }
}
