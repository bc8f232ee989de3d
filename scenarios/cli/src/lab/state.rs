//! All that the lab knows. The page keeps only its time and its selection, so a reload loses nothing.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use redrill::Drill;
use redrill::reports::summary::RunSummary;
use tokio::sync::watch;

use super::console::Exchange;
use super::document::{Document, Rejection};
use super::edit::{self, Handles};
use super::history::History;

pub(super) struct Lab {
    state: Mutex<State>,
    /// Wakes the thread of the runs.
    changed: Condvar,
    /// Counts the changes, for pages that wait for the next one.
    pub(super) version: watch::Sender<u64>,
}

pub(super) struct State {
    pub(super) document: Document,
    pub(super) history: History,
    /// Why the present text does not run.
    pub(super) rejection: Option<Rejection>,
    /// The last text that was valid.
    pub(super) current: Variant,
    pub(super) pinned: Option<Variant>,
    pub(super) seed: u64,
    /// The last variant for which the user has asked for a repair.
    pub(super) repaired: Option<u64>,
    pub(super) shown: Option<Shown>,
    /// The share of the run for the picture that is done.
    pub(super) progress: f64,
    pub(super) console: VecDeque<Exchange>,
}

/// One text of the drill, and its runs so far.
#[derive(Clone)]
pub(super) struct Variant {
    /// Each valid edit gets the next number.
    pub(super) id: u64,
    pub(super) drill: Arc<Drill>,
    pub(super) handles: Vec<Handles>,
    /// By seed.
    pub(super) runs: BTreeMap<u64, RunSummary>,
    /// Why it cannot run.
    pub(super) failure: Option<String>,
}

/// One run of one variant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct RunId {
    pub(super) variant: u64,
    pub(super) seed: u64,
    pub(super) with_repair: bool,
}

/// The last run that has a picture.
pub(super) struct Shown {
    pub(super) run: RunId,
    pub(super) json: Bytes,
}

impl Variant {
    fn new(id: u64, drill: Drill) -> Self {
        Self {
            id,
            handles: edit::handles(drill.text()),
            drill: Arc::new(drill),
            runs: BTreeMap::new(),
            failure: None,
        }
    }
}

impl State {
    /// The run that the picture should show.
    pub(super) fn wanted(&self) -> RunId {
        RunId {
            variant: self.current.id,
            seed: self.seed,
            with_repair: self.repaired == Some(self.current.id),
        }
    }

    pub(super) fn is_shown(&self) -> bool {
        self.shown
            .as_ref()
            .is_some_and(|shown| shown.run == self.wanted())
    }

    /// Reads the present text. If it is not valid, the last valid one goes on running.
    pub(super) fn read_text(&mut self) {
        match self.document.parse(self.history.text()) {
            Ok(drill) => self.take(drill),
            Err(rejection) => self.rejection = Some(rejection),
        }
    }

    pub(super) fn take(&mut self, drill: Drill) {
        self.rejection = None;
        if drill.text() != self.current.drill.text() {
            self.current = Variant::new(self.current.id + 1, drill);
            self.progress = 0.0;
        }
    }
}

impl Lab {
    pub(super) fn new(document: Document, drill: Drill) -> Self {
        let state = State {
            document,
            history: History::new(drill.text().to_owned()),
            rejection: None,
            current: Variant::new(0, drill),
            pinned: None,
            seed: 0,
            repaired: None,
            shown: None,
            progress: 0.0,
            console: VecDeque::new(),
        };
        Self {
            state: Mutex::new(state),
            changed: Condvar::new(),
            version: watch::Sender::new(1),
        }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state();
        let result = change(&mut state);
        self.version.send_modify(|version| *version += 1);
        self.changed.notify_one();
        result
    }

    /// Blocks until `find` has a result.
    pub(super) fn wait_for<T>(&self, find: impl Fn(&State) -> Option<T>) -> T {
        let mut state = self.state();
        loop {
            if let Some(found) = find(&state) {
                return found;
            }
            state = self
                .changed
                .wait(state)
                .unwrap_or_else(PoisonError::into_inner);
        }
    }
}
