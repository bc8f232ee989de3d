//! What goes into the event log about a server: its facts, its log, its pauses and its end.

use std::io;

use redrill_node::Fact;
use redrill_process::{Ended, Turn};

use super::Host;
use crate::log::recorder::MIN_PAUSE_US;
use crate::log::server_lines::message;
use crate::log::trace::{Event, PauseKind, ProcessChange};
use crate::scenario::CrashKind;
use crate::worlds::failure::EndlessLoop;
use crate::worlds::real::kernel::Activity;
use crate::worlds::real::questions::NoStatus;
use crate::worlds::real::{Shared, folder_error, views};

const SIGSYS: i32 = 31;

const TRY_UNCHANGED: &str = "Try it without modules, or with an unchanged server.";

impl Host {
    pub(super) fn record(&mut self, run: &Shared<'_>) {
        self.record_log(run);
        let (mut recorder, node) = (run.recorder.borrow_mut(), self.node);
        for fact in self
            .server
            .iter_mut()
            .flat_map(|it| it.observer.facts.drain(..))
        {
            recorder.fact(run.now_us, node, fact);
        }
        for (state, is_synced) in self.folder.saves.drain(..) {
            recorder.state_saving(node, state.current_epoch, state.last_vote_epoch);
            recorder.state_saved(run.now_us, node, is_synced);
        }
    }

    /// Must come right before the record of its end, which releases it from reacting to them.
    pub(in crate::worlds::real) fn record_last_packets(&mut self, run: &Shared<'_>) {
        if let Some(server) = &mut self.server {
            server.observer.record_last_packets();
        }
        self.record(run);
    }

    pub(super) fn record_log(&mut self, run: &Shared<'_>) {
        let Some(server) = self.server.as_mut().filter(|it| it.kernel.has_logged) else {
            return;
        };
        server.kernel.read_output(&mut server.log.unread);
        for line in server.log.take_lines(run.passwords) {
            server.observer.explain(message(&line));
            let (node, line) = (self.node, line.into());
            run.recorder
                .borrow_mut()
                .record(run.now_us, Event::Logged { node, line });
        }
    }

    /// Names what the kernel has refused or ignored.
    pub(super) fn record_limits(&mut self, run: &mut Shared<'_>) {
        let Some(limits) = self.server.as_mut().map(|it| &mut it.kernel.limits) else {
            return;
        };
        let refused = std::mem::take(&mut limits.refused).into_iter();
        let ignored = std::mem::take(&mut limits.ignored).into_iter();
        let refused =
            refused.map(|it| format!("it tried to {it}, but the simulation has only the cluster"));
        for text in refused.chain(ignored.map(|it| format!("the simulation ignores {it}"))) {
            let name = &run.scenario.cluster.nodes[usize::from(self.node)].name;
            let remark = format!("the server of {name}: {text}");
            if run.not_simulated.iter().all(|it| it.1 != text) {
                run.not_simulated.push((name.clone(), text));
                run.recorder.borrow_mut().remark(run.now_us, remark);
            }
        }
    }

    /// A pause is a time in which the event loop does not wait for events.
    pub(super) fn record_pause(&mut self, no_status: Option<NoStatus>, run: &Shared<'_>) {
        let Some(server) = self.server.as_mut().filter(|it| it.kernel.ended.is_none()) else {
            return;
        };
        let (mut recorder, now_us, node) = (run.recorder.borrow_mut(), run.now_us, self.node);
        let is_refusing = matches!(no_status, Some(NoStatus::Busy | NoStatus::Loading));
        let (kind, will_take_us) = match server.kernel.activity() {
            Activity::Waits | Activity::Polls if !is_refusing => {
                match server.pause.take() {
                    Some(PauseKind::Script) => recorder.fact(now_us, node, Fact::ScriptEnded),
                    Some(_) => recorder.continues(now_us, node),
                    None => {}
                }
                return server.busy_since_us = None;
            }
            Activity::Sleeps(us) if server.status.is_some() => (PauseKind::DebugSleep, us),
            Activity::Syncs(us) => (PauseKind::Disk, us),
            Activity::Exchanges => (PauseKind::Migrate, 0),
            _ if matches!(no_status, Some(NoStatus::Loading)) || server.status.is_none() => {
                (PauseKind::Loading, 0)
            }
            Activity::Waits | Activity::Polls | Activity::Computes | Activity::Sleeps(_) => {
                (PauseKind::Script, 0)
            }
        };
        let since_us = *server.busy_since_us.get_or_insert(now_us);
        if server.pause.is_none() && now_us - since_us + will_take_us >= MIN_PAUSE_US {
            server.pause = Some(kind);
            match kind {
                PauseKind::Script => recorder.fact(now_us, node, Fact::ScriptBlocks),
                _ => recorder.process(now_us, node, ProcessChange::Stalled(kind)),
            }
        }
    }

    /// A full disk of our own machine is an error, and no fault of the drill. If the drill has filled a disk too, the log
    /// cannot tell them apart, so we try ours.
    pub(super) fn check_space(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        run.had_full_disk |= self.folder.disk.is_full();
        let lacks_space =
            (self.server.as_mut()).is_some_and(|it| std::mem::take(&mut it.log.lacks_space));
        match (lacks_space, run.had_full_disk) {
            (false, _) => Ok(()),
            (true, false) => Err(folder_error(io::ErrorKind::StorageFull.into())),
            (true, true) => self.folder.try_space().map_err(folder_error),
        }
    }

    /// Records the end of a process that has ended itself. If it never answered in its first life, the run cannot begin.
    pub(super) fn check_life(&mut self, run: &Shared<'_>) -> Result<(), String> {
        let running = self.server.as_mut().filter(|it| it.kernel.ended.is_none());
        if let Some(crash) = running.and_then(|it| it.log.take_crash_of_child()) {
            run.recorder.borrow_mut().fact(run.now_us, self.node, crash);
        }
        let Some(server) = &self.server else {
            return Ok(());
        };
        if server.log.reads_processor_counter {
            return Err(self.problem(
                "reads the counter of the processor, which cannot be simulated",
                "Build it without USE_PROCESSOR_CLOCK.",
                run,
            ));
        }
        if server.traffic.is_unreadable() {
            return Err(self.problem(
                "has its own copy of OpenSSL, so redrill cannot read its packets",
                "Link OpenSSL dynamically, or remove the `tls-` directives.",
                run,
            ));
        }
        let Some(ended) = server.kernel.ended else {
            return Ok(());
        };
        // The shim names the call, unless a library makes it before the shim has started, or with all signals blocked.
        if ended == Ended::Signal(SIGSYS) {
            return Err(self.problem(
                "makes a system call that redrill does not simulate",
                TRY_UNCHANGED,
                run,
            ));
        }
        if self.starts == 1 && !server.observer.has_answered() {
            return Err(self.problem(
                "ended at its start",
                "Check [config] of the drill and the modules.",
                run,
            ));
        }
        let fatal = server.log.fatal(ended);
        self.record_last_packets(run);
        let mut recorder = run.recorder.borrow_mut();
        if let Some(fatal) = fatal {
            recorder.fact(run.now_us, self.node, fatal);
        }
        recorder.process(
            run.now_us,
            self.node,
            ProcessChange::Crashed(CrashKind::Shutdown),
        );
        self.server = None;
        Ok(())
    }

    /// The crash of a server with which the run cannot continue, so that the event log does not have it.
    pub(in crate::worlds::real) fn unrecorded_crash(&self) -> Option<String> {
        let server = self.server.as_ref()?;
        match server
            .kernel
            .ended
            .filter(|it| *it != Ended::Signal(SIGSYS))
        {
            Some(ended) => server.log.fatal(ended)?.crash(),
            None => server.log.crash()?.crash(),
        }
    }

    pub(super) fn stuck(&mut self, turn: Turn, run: &Shared<'_>) -> String {
        if let Some(server) = &mut self.server {
            server.kernel.has_logged = true;
        }
        self.record_log(run);
        if let Some(call) = self
            .server
            .as_ref()
            .and_then(|it| it.kernel.limits.unsupported.as_ref())
        {
            return self.problem(
                &format!("uses {call}, which redrill does not simulate"),
                TRY_UNCHANGED,
                run,
            );
        }
        let (Turn::Spins, Some(server)) = (turn, &self.server) else {
            let what = "waits for something that redrill does not simulate";
            return self.problem(what, TRY_UNCHANGED, run);
        };
        let status = server.status.as_ref();
        let endless_loop = EndlessLoop {
            node: self.node,
            has_circle: status.is_some_and(|status| views::has_circle(status.nodes())),
            last_line: server.log.last_line().to_owned(),
        };
        let way_out = if !endless_loop.has_circle {
            "Computing takes no simulated time, so the run cannot continue. Remove the command or the module that does this."
        } else if self.config.engine.is_valkey() {
            "See docs/findings/endless-sub-replica.md."
        } else {
            "See docs/findings/endless-shards.md."
        };
        let message = self.problem(&endless_loop.words(), way_out, run);
        self.endless_loop = Some(endless_loop);
        message
    }

    pub(super) fn problem(&self, what: &str, way_out: &str, run: &Shared<'_>) -> String {
        let name = &run.scenario.cluster.nodes[usize::from(self.node)].name;
        let lines = self
            .server
            .as_ref()
            .map(|it| it.log.last_lines())
            .unwrap_or_default();
        let seconds = run.now_us as f64 / 1e6;
        format!("the server of {name} {what} (at {seconds:.3} s). {lines}\n{way_out}")
            .trim_end()
            .to_owned()
    }
}
