//! A simulated client that starts a function outside of the simulation, proxies its connections, and returns its result.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use redrill_hooks::signals::{SIGCONT, SIGSTOP};
use redrill_sim::program::{ClusterAccess, Program};
use redrill_sim::run::ENDLESS;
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
    is_endless: bool,
    /// What it has handed over.
    value: Mutex<Option<String>>,
    company: Arc<Company>,
}

/// What the functions of one seed share.
#[derive(Default)]
pub(super) struct Company {
    /// The running functions that are not endless. They may check their data through the others, so these go on until then.
    finite: AtomicUsize,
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
        if value.is_some() {
            *locked(&stand_in.value) = value;
        }
        if !stand_in.is_endless {
            stand_in.company.finite.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

impl StandIn {
    pub(super) const fn new(
        function: Function,
        reason: Reason,
        variables: Variables,
        gateway: Gateway,
        is_endless: bool,
        company: Arc<Company>,
    ) -> Self {
        Self {
            function,
            reason,
            variables,
            gateway,
            started: Mutex::new(None),
            is_endless,
            value: Mutex::new(None),
            company,
        }
    }

    pub(super) fn program(self: Arc<Self>) -> Program {
        Program::new(move |cluster| Box::pin(Arc::clone(&self).run(cluster)))
    }

    pub(super) fn runs(&self) -> bool {
        self.started().is_some()
    }

    pub(super) fn value(&self) -> Option<String> {
        locked(&self.value).clone()
    }

    /// Whether it is its turn when the drill is over.
    fn may_end(&self) -> bool {
        !self.is_endless || self.company.finite.load(Ordering::Relaxed) == 0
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
        variables.extend(self.is_endless.then(|| (ENDLESS, "1".into())));
        let started = start(&self.function, &variables)
            .map_err(|error| format!("it cannot be started: {error}"))?;
        *self.started() = Some(started);
        self.company
            .finite
            .fetch_add(usize::from(!self.is_endless), Ordering::Relaxed);
        let _kill = KillOnDrop(&self);
        let mut end = None;
        let has_ended = || {
            end = self.started().as_mut().and_then(|started| {
                started.poll(self.may_end() && cluster.is_over(), self.is_endless)
            });
            end.is_some()
        };
        self.gateway.carry_until(has_ended).await;
        match end {
            Some(End(error)) => error.map_or(Ok(()), Err),
            None => Err("the real ports of the nodes were closed".to_owned()),
        }
    }
}
