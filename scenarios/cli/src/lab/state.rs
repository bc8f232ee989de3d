//! All that the lab knows. The page keeps only its time and its selection, so a reload loses nothing.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use redrill::Drill;
use redrill_reports::html::Observed;
use redrill_reports::remedies::Remedies;
use redrill_reports::summary::RunSummary;
use tokio::sync::watch;

use super::backup::Backup;
use super::console::Exchange;
use super::document::{Document, Rejection};
use super::edit::{self, Handles};
use super::game::Game;
use super::history::History;
use super::runs::SEEDS;

pub(super) struct Lab {
    state: Mutex<State>,
    /// Wakes the threads of the runs and the remedies.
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
    /// That of the command line. Each drill opens with it.
    pub(super) first_seed: u64,
    /// The last variant for which the user has asked for a repair.
    pub(super) repaired: Option<u64>,
    pub(super) shown: Option<Shown>,
    /// The share of the run for the picture that is done.
    pub(super) progress: f64,
    pub(super) console: VecDeque<Exchange>,
    pub(super) backup: Backup,
    /// The text and the runs are then those of the game.
    pub(super) game: Option<Game>,
}

/// One text of the drill, and its runs so far.
#[derive(Clone)]
pub(super) struct Variant {
    /// Each valid edit gets the next number.
    pub(super) id: u64,
    pub(super) drill: Arc<Drill>,
    pub(super) keys: toml::Table,
    pub(super) handles: Vec<Handles>,
    /// By seed.
    pub(super) runs: BTreeMap<u64, RunSummary>,
    /// Why it cannot run.
    pub(super) failure: Option<String>,
    pub(super) remedies: Option<Result<Remedies, String>>,
    /// What the search for them does.
    pub(super) search_stage: Option<String>,
    /// Stops that search.
    pub(super) is_replaced: Arc<AtomicBool>,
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
    /// Only in a game.
    pub(super) observed: Option<Observed>,
}

impl Variant {
    fn new(id: u64, drill: Drill) -> Self {
        Self {
            id,
            keys: drill.keys(),
            handles: edit::handles(drill.text()),
            drill: Arc::new(drill),
            runs: BTreeMap::new(),
            failure: None,
            remedies: None,
            search_stage: None,
            is_replaced: Arc::default(),
        }
    }

    pub(super) fn missing_seed(&self) -> Option<u64> {
        (0..SEEDS).find(|seed| !self.runs.contains_key(seed))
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

    /// The game whose failure the page must not learn yet.
    pub(super) fn secret_game(&self) -> Option<&Game> {
        self.game.as_ref().filter(|game| game.debrief.is_none())
    }

    pub(super) fn back_up(&mut self) {
        let text = self.history.text();
        match &mut self.game {
            Some(game) => game
                .backup
                .keep(Some(text).filter(|text| *text != game.text())),
            None => self
                .backup
                .keep(Some(text).filter(|text| !self.document.is_saved(text))),
        }
    }

    pub(super) fn backup_words(&self) -> Option<String> {
        self.game
            .as_ref()
            .and_then(|game| game.backup.words())
            .or_else(|| self.backup.words())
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
            self.current.is_replaced.store(true, Ordering::Relaxed);
            self.current = Variant::new(self.current.id + 1, drill);
            self.progress = 0.0;
        }
    }
}

impl Lab {
    pub(super) fn new(
        document: Document,
        drill: Drill,
        overrides: Vec<String>,
        seed: u64,
        backup: Backup,
    ) -> Self {
        let state = State {
            document,
            history: History::new(drill.text().to_owned(), overrides),
            rejection: None,
            current: Variant::new(0, drill),
            pinned: None,
            seed,
            first_seed: seed,
            backup,
            game: None,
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
        self.changed.notify_all();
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
