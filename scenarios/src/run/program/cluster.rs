//! What the function of a program gets.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use redrill_hooks::signals::note_termination;
use redrill_sim::log::messages;
use redrill_sim::run::WITHOUT_FAULTS;
use serde::Serialize;

use super::child::print;

/// The cluster of a run, as the code of [`Drill::program`](crate::Drill::program) sees it. Any thread or task can have a copy.
#[derive(Clone, Copy)]
pub struct ProgramCluster(&'static Shared);

struct Shared {
    url: String,
    addresses: String,
    seed: u64,
    /// Otherwise it is a thread of the test, which gets no signal.
    is_process: bool,
    is_over: AtomicBool,
    is_without_faults: bool,
    /// Only of a thread. A process holds the lock while it prints its value.
    value: Mutex<Option<String>>,
}

/// Without the password in the URL.
impl fmt::Debug for ProgramCluster {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("ProgramCluster")
            .field("addresses", &self.addresses())
            .finish_non_exhaustive()
    }
}

impl ProgramCluster {
    /// The URL of one node, such as `redis://127.0.0.1:7005`, with the password of the drill.
    #[must_use]
    pub fn url(&self) -> &'static str {
        &self.0.url
    }

    /// The URLs of all nodes, or that of the drill's Service.
    #[must_use]
    pub fn urls(&self) -> Vec<String> {
        let login = self
            .url()
            .trim_end_matches(|letter| letter != '@' && letter != '/');
        self.addresses()
            .iter()
            .map(|address| format!("{login}{address}"))
            .collect()
    }

    /// The same as `host:port`.
    #[must_use]
    pub fn addresses(&self) -> Vec<&'static str> {
        self.0.addresses.split(',').collect()
    }

    /// Whether the drill is over. Code that is not [endless](crate::Drill::endless) must then return within 30 s, and can check
    /// its data first.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.0.is_over.load(Ordering::Relaxed)
    }

    /// Passes a value to the test, which reads the last one of each run with [`Outcome::values`](crate::Outcome::values).
    ///
    /// ```no_run
    /// # let drill = redrill::Drill::parse("duration = '1s'")?;
    /// let outcome = drill.program("shop", |cluster| cluster.hand_over(&[7, 8])).run()?;
    /// assert_eq!(outcome.values::<Vec<u32>>("shop")?[&0], [7, 8]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the value cannot be written as JSON.
    #[track_caller]
    #[allow(clippy::panic, reason = "as an assertion, in a test")]
    pub fn hand_over(&self, value: &impl Serialize) {
        let json = match serde_json::to_string(value) {
            Ok(json) => json,
            Err(error) => panic!("the value cannot be written as JSON: {error}"),
        };
        let mut last = self.0.value.lock().unwrap_or_else(PoisonError::into_inner);
        if self.0.is_process {
            messages::handing_over(&json)
                .iter()
                .for_each(|line| print(line));
        } else {
            *last = Some(json);
        }
    }

    /// Whether this run is the baseline, which has no faults and comes before all seeds.
    #[must_use]
    pub const fn is_without_faults(&self) -> bool {
        self.0.is_without_faults
    }

    /// The seed of the run.
    #[must_use]
    pub const fn seed(&self) -> u64 {
        self.0.seed
    }

    pub(super) fn of_process(variable: &dyn Fn(&str) -> String) -> Self {
        Self::new(variable, true)
    }

    pub(crate) fn of_thread(variable: &dyn Fn(&str) -> String) -> Self {
        Self::new(variable, false)
    }

    fn new(variable: &dyn Fn(&str) -> String, is_process: bool) -> Self {
        Self(Box::leak(Box::new(Shared {
            url: variable("REDRILL_URL"),
            addresses: variable("REDRILL_NODES"),
            seed: variable("REDRILL_SEED").parse().unwrap_or_default(),
            is_process,
            is_over: AtomicBool::new(false),
            is_without_faults: !variable(WITHOUT_FAULTS).is_empty(),
            value: Mutex::default(),
        })))
    }

    /// What a thread has handed over.
    pub(crate) fn value(&self) -> Option<String> {
        self.0
            .value
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Tells a thread that the drill is over.
    pub(crate) fn end(&self) {
        self.0.is_over.store(true, Ordering::Relaxed);
    }

    /// From now on, `SIGTERM` tells a process that the drill is over.
    pub(super) fn end_by_signal(self) -> std::io::Result<()> {
        note_termination(&self.0.is_over)
    }
}
