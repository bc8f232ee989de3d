//! The time in which a node loads its keyspace, at start or after a full resync.
//!
//! The event loop of a loading Redis runs only now and then, without `serverCron`. Clients get
//! `-LOADING`. A node that loads its own files accepts no bus connections (`clusterAcceptHandler`), so its
//! peers mark it as failing if that takes longer than `cluster-node-timeout`. A replica that loads the
//! snapshot of its master still answers pings, but it reads nothing from the master and starts no election.
//! Before that, it deletes its old data. With most engines, it answers neither clients nor peers until that is done.

use redrill_cluster::{Fact, LogLevel, Mono, Quirk};

use crate::contract::action::{Action, ToMaster};
use crate::contract::input::{FromMaster, Input, Snapshot};
use crate::data::Data;
use crate::data::cold;
use crate::data::replication;
use crate::node::Node;

/// A load that has not ended.
#[derive(Debug)]
pub(crate) struct Loading {
    pub(crate) source: Source,
    /// Unix s
    pub(crate) since_s: i64,
    /// When it ends.
    until: Mono,
    /// Until when the event loop only deletes the old data (`emptyData`).
    deletes_until: Option<Mono>,
    /// When the replica next tells its master that it is alive.
    next_sign_of_life: Mono,
    /// What the node reads only afterwards.
    postponed: Vec<Input>,
}

/// What is loaded.
#[derive(Debug)]
pub(crate) enum Source {
    /// The node's own files, at start.
    Disk,
    Master(Box<Snapshot>),
}

/// Whether clients notice a load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Visibility {
    /// Only commands with the flag `loading` run.
    Blocks,
    /// The replica answers from its old keyspace until the new one is complete (`async_loading`).
    Beside,
}

/// A loading replica sends this often an empty line to its master, µs. The master disconnects replicas that
/// send nothing for `repl-timeout`.
const SIGN_OF_LIFE_US: u64 = 1_000_000;

/// Begins a load that takes this long, µs.
pub(crate) fn begin(data: &mut Data, source: Source, takes_us: u64) {
    begin_after(data, 0, source, takes_us);
}

/// Begins a load after the old data are deleted, which blocks the event loop for this time, µs.
fn begin_after(data: &mut Data, deletes_us: u64, source: Source, takes_us: u64) {
    let from_master = matches!(source, Source::Master(_));
    let is_blocked = deletes_us > 0;
    data.note(match is_blocked {
        true => Fact::DeletingOldData {
            takes_us: deletes_us,
        },
        false => Fact::LoadingStarted {
            from_master,
            takes_us,
        },
    });
    let begins = data.now.mono.plus_us(deletes_us);
    data.loading = Some(Box::new(Loading {
        source,
        since_s: data.unix_s(),
        until: begins.plus_us(takes_us),
        deletes_until: is_blocked.then_some(begins),
        next_sign_of_life: data.now.mono.plus_us(SIGN_OF_LIFE_US),
        postponed: Vec::new(),
    }));
}

/// Whether and how clients notice that the node loads a keyspace.
pub(crate) fn visibility(data: &Data) -> Option<Visibility> {
    match &data.loading {
        Some(loading) if matches!(loading.source, Source::Disk) => Some(Visibility::Blocks),
        Some(_) => Some(match replication::keeps_old_keyspace(data) {
            true => Visibility::Beside,
            false => Visibility::Blocks,
        }),
        None if !replication::loads_while_receiving(data) => None,
        None => Some(match replication::keeps_old_keyspace(data) {
            true => Visibility::Beside,
            false => Visibility::Blocks,
        }),
    }
}

impl Loading {
    /// When the node needs to wake up.
    pub(crate) fn next_wake(&self) -> Mono {
        match self.source {
            Source::Disk => self.until,
            Source::Master(_) => {
                let next = self.deletes_until.unwrap_or(self.until);
                next.min(self.next_sign_of_life)
            }
        }
    }

    /// Whether the node reads this only after the load.
    fn postpones(&self, input: &Input) -> bool {
        match self.source {
            _ if self.deletes_until.is_some() => *input != Input::Wake,
            Source::Disk => matches!(
                input,
                Input::LinkAccepted { .. }
                    | Input::LinkDown { .. }
                    | Input::Bus { .. }
                    | Input::BadPacket { .. }
            ),
            Source::Master(_) => matches!(input, Input::Master(_)),
        }
    }

    /// Changes the remaining time after `key-load-delay` was changed.
    pub(crate) fn reschedule(&mut self, now: Mono, before_us: u64, after_us: u64) {
        let left_us = self.until.0.saturating_sub(now.0);
        let left_us = u128::from(left_us) * u128::from(after_us) / u128::from(before_us.max(1));
        self.until = now.plus_us(left_us as u64);
    }
}

impl Node {
    /// Returns the input if the node handles it now. While the node loads, most inputs have to wait.
    pub(crate) fn admit(&mut self, input: Input) -> Option<Input> {
        if matches!(input, Input::Master(FromMaster::Down(_)))
            && replication::exits_without_master(&self.data)
        {
            self.data.note(Fact::exited_in("rdbLoadRio"));
            self.data.outbox.push(Action::Exit);
            return None;
        }
        let Some(loading) = &mut self.data.loading else {
            return Some(input);
        };
        if loading.postpones(&input) {
            loading.postponed.push(input);
            return None;
        }
        if input != Input::Wake {
            return Some(input);
        }
        let now = self.data.now.mono;
        if loading.deletes_until.is_some_and(|until| until <= now) {
            self.old_data_deleted();
            return None;
        }
        if loading.until <= now {
            self.finish_loading();
            return Some(input);
        }
        if loading.next_sign_of_life <= now {
            loading.next_sign_of_life = now.plus_us(SIGN_OF_LIFE_US);
            let newline = Action::ToMaster(ToMaster::Newline);
            self.data.outbox.push(newline);
        }
        None
    }

    /// The event loop continues, and the load begins.
    fn old_data_deleted(&mut self) {
        let now = self.data.now.mono;
        let Some(loading) = &mut self.data.loading else {
            return;
        };
        loading.deletes_until = None;
        let postponed = std::mem::take(&mut loading.postponed);
        let takes_us = loading.until.0.saturating_sub(now.0);
        self.data.note(Fact::LoadingStarted {
            from_master: true,
            takes_us,
        });
        for input in postponed {
            if let Some(input) = self.admit(input) {
                self.take(input);
            }
        }
    }

    fn finish_loading(&mut self) {
        let Some(loading) = self.data.loading.take() else {
            return;
        };
        let seconds = self.data.unix_s() - loading.since_s;
        self.data.note(Fact::LoadingDone {
            keys: self.data.store.len() as u64,
        });
        match loading.source {
            Source::Disk => {
                let line = format!("DB loaded from disk: {seconds}.000 seconds");
                self.data.log(LogLevel::Notice, line);
            }
            Source::Master(snapshot) => replication::load(self, &snapshot),
        }
        for input in loading.postponed {
            self.take(input);
        }
    }
}

/// Loads the snapshot of the master, at once or in the time that it takes.
pub(crate) fn load_from_master(node: &mut Node, snapshot: Box<Snapshot>) {
    replication::begin_loading(&mut node.data);
    if let Some(fault) = snapshot.version.refusal(node.data.config.engine) {
        replication::refuse_snapshot(&mut node.data, &fault);
        return;
    }
    let data = &mut node.data;
    let load_us = cold::load_time_us(data, snapshot.entries.len(), snapshot.cold_bytes);
    let keeps = replication::keeps_old_keyspace(data);
    let delete_us = if keeps { 0 } else { cold::delete_time_us(data) };
    if load_us + delete_us == 0 {
        replication::load(node, &snapshot);
        return;
    }
    if !keeps {
        data.store.clear();
        data.forget_version();
    }
    let (blocked_us, load_us) = match data.has_quirk(Quirk::AnswersWhileDeleting) {
        true => (0, delete_us + load_us),
        false => (delete_us, load_us),
    };
    begin_after(data, blocked_us, Source::Master(snapshot), load_us);
}
