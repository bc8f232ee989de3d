//! A simulated client that starts a function outside of the simulation, proxies its connections, and returns its result.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use redrill_hooks::signals::{SIGCONT, SIGSTOP};
use redrill_sim::program::{ClusterAccess, Program};
use redrill_sim::run::WITHOUT_FAULTS;
use redrill_sim::trace::ProcessChange;

use super::gateway::Gateway;
use super::reason::Reason;
use super::started::{End, Started, Variables, locked};
use crate::run::program::Function;

pub(super) struct StandIn {
    function: Function,
    reason: Reason,
    variables: Variables,
    gateway: Gateway,
    started: Mutex<Option<Started>>,
    was_cut_short: AtomicBool,
    /// What it has handed over in the run with faults.
    value: Mutex<Option<String>>,
    /// Whether [`Company::asking`] counts it.
    asks_for_end: AtomicBool,
    company: Arc<Company>,
}

/// What the functions of one seed share.
#[derive(Default)]
pub(super) struct Company {
    /// The runs that have begun. All but the first are without faults.
    pub(super) runs: AtomicUsize,
    /// The running functions that ask for the end. They may check their data through the others, so these go on until then.
    asking: AtomicUsize,
}

/// A step kills a program by dropping its future.
struct KillOnDrop<'a>(&'a StandIn);

impl Drop for KillOnDrop<'_> {
    fn drop(&mut self) {
        let stand_in = self.0;
        let value = stand_in
            .started()
            .take()
            .and_then(|started| started.value());
        if value.is_some() && !stand_in.is_without_faults() {
            *locked(&stand_in.value) = value;
        }
        if stand_in.asks_for_end.swap(false, Ordering::Relaxed) {
            stand_in.company.asking.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

impl StandIn {
    pub(super) const fn new(
        function: Function,
        reason: Reason,
        variables: Variables,
        gateway: Gateway,
        company: Arc<Company>,
    ) -> Self {
        Self {
            function,
            reason,
            variables,
            gateway,
            started: Mutex::new(None),
            was_cut_short: AtomicBool::new(false),
            value: Mutex::new(None),
            asks_for_end: AtomicBool::new(false),
            company,
        }
    }

    pub(super) fn program(self: Arc<Self>) -> Program {
        Program::new(move |cluster| Box::pin(Arc::clone(&self).run(cluster)))
    }

    pub(super) fn runs(&self) -> bool {
        self.started().is_some()
    }

    pub(super) fn was_cut_short(&self) -> bool {
        self.was_cut_short.load(Ordering::Relaxed)
    }

    pub(super) fn value(&self) -> Option<String> {
        locked(&self.value).clone()
    }

    fn is_without_faults(&self) -> bool {
        self.company.runs.load(Ordering::Relaxed) > 1
    }

    /// Whether it is its turn when the drill is over.
    fn may_end(&self, started: &Started) -> bool {
        let asks = started.asks_for_end();
        if asks && !self.asks_for_end.swap(true, Ordering::Relaxed) {
            self.company.asking.fetch_add(1, Ordering::Relaxed);
        }
        asks || self.company.asking.load(Ordering::Relaxed) == 0
    }

    /// Its future does not notice a pause.
    pub(super) fn follow(&self, change: ProcessChange) {
        match (&*self.started(), change) {
            (Some(started), ProcessChange::Stalled(_)) => started.signal(SIGSTOP),
            (Some(started), ProcessChange::Resumed) => started.signal(SIGCONT),
            _ => {}
        }
    }

    fn started(&self) -> MutexGuard<'_, Option<Started>> {
        locked(&self.started)
    }

    async fn run(self: Arc<Self>, cluster: ClusterAccess) -> Result<(), String> {
        let start = if self.reason == Reason::Debugger {
            Started::thread
        } else {
            Started::process
        };
        let mut variables = self.variables.clone();
        variables.extend(
            self.is_without_faults()
                .then(|| (WITHOUT_FAULTS, "1".into())),
        );
        let started = start(&self.function, &variables)
            .map_err(|error| format!("it cannot be started: {error}"))?;
        *self.started() = Some(started);
        let _kill = KillOnDrop(&self);
        let mut end = None;
        let has_ended = || {
            end = self
                .started()
                .as_mut()
                .and_then(|started| started.poll(self.may_end(started) && cluster.is_over()));
            end.is_some()
        };
        self.gateway.carry_until(has_ended).await;
        self.was_cut_short
            .fetch_or(matches!(end, Some(End::CutShort)), Ordering::Relaxed);
        match end {
            Some(End::Returned(Some(error))) => Err(error),
            Some(End::Returned(None) | End::CutShort) => Ok(()),
            None => Err("the real ports of the nodes were closed".to_owned()),
        }
    }
}
