//! The tokio runtime of an async program. Its clock moves by one tick at a time.
//!
//! Each program has its own, so that a step can pause or kill it with all the tasks that it has spawned.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;

use super::host::{ProgramHost, ProgramNetwork};
use crate::log::recorder::Recorder;
use crate::log::trace::ProcessChange;
use crate::scenario::CrashKind;

pub(crate) struct ProgramRuntime {
    pub(crate) host: Rc<ProgramHost>,
    /// `None` while the program is down.
    tasks: Option<(LocalSet, Runtime)>,
    is_paused: bool,
    /// The time that has passed during a pause.
    missed: Duration,
}

impl ProgramRuntime {
    /// The program does not run yet.
    pub(crate) fn new(
        host: Rc<ProgramHost>,
        network: Box<dyn ProgramNetwork>,
        recorder: Rc<RefCell<Recorder>>,
    ) -> Self {
        host.attach(network, recorder);
        Self {
            host,
            tasks: None,
            is_paused: false,
            missed: Duration::ZERO,
        }
    }

    /// # Errors
    /// If the system refuses a runtime.
    pub(crate) fn change(&mut self, change: ProcessChange) -> io::Result<()> {
        match change {
            ProcessChange::Started => {
                self.kill();
                let mut builder = Builder::new_current_thread();
                let runtime = builder.enable_time().start_paused(true).build()?;
                let local = LocalSet::new();
                local.spawn_local(Rc::clone(&self.host).start());
                self.tasks = Some((local, runtime));
            }
            ProcessChange::Crashed(CrashKind::Shutdown) => self.host.end(),
            ProcessChange::Crashed(CrashKind::Kill | CrashKind::PowerOff) => self.kill(),
            ProcessChange::Stalled(_) => self.is_paused = true,
            ProcessChange::Resumed => self.is_paused = false,
        }
        Ok(())
    }

    pub(crate) fn tick(&mut self, tick_us: u64) {
        let tick = Duration::from_micros(tick_us);
        if self.is_paused {
            self.missed += tick;
        } else if let Some((local, runtime)) = &self.tasks {
            let missed = std::mem::take(&mut self.missed);
            self.host.watching_panics(|| {
                if !missed.is_zero() {
                    runtime.block_on(tokio::time::advance(missed));
                }
                local.block_on(runtime, async { tokio::time::sleep(tick).await });
            });
        }
    }

    fn kill(&mut self) {
        self.host.killed();
        if let Some((local, runtime)) = self.tasks.take() {
            // What the program drops may spawn a task.
            let _context = runtime.enter();
            self.host.watching_panics(|| drop(local));
        }
        (self.is_paused, self.missed) = (false, Duration::ZERO);
    }
}
