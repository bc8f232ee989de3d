//! Chooses the thread that runs, and handles its stops.
//!
//! Threads take turns in the order of their ids. A thread that waits stays stopped, and we try its call again when something
//! has changed. So the order depends only on the simulation.

use std::collections::VecDeque;
use std::ops::Bound::{Excluded, Unbounded};

use super::call::{Call, Event, Outcome, Wait};
use super::calls::memory;
use super::sys::{Stop, Thread};
use super::{NEVER, Pid, Task, Tracer};
use crate::{Network, Stuck};

/// The time that a system call takes, with what the program has computed before it.
const CALL_NS: i64 = 4_000;

/// After this time, a thread that has not waited loses its turn.
const TURN_NS: i64 = 1_000_000;

/// The clock of the host may be this far ahead of the network.
const AHEAD_NS: i64 = 50_000;

#[derive(Default)]
pub(super) struct Schedule {
    /// The task that has the turn, or had it last.
    current: Pid,
    turn_ends_ns: i64,
    /// The tasks that should take a signal. Linux gives it to the first one of its process that runs.
    pub(super) urgent: VecDeque<Pid>,
    /// When the network has to catch up.
    limit_ns: i64,
    pub(super) next_ns: i64,
    /// Counts the calls after which a pipe, a Unix socket or a child may have changed.
    pub(super) local_changes: u64,
}

impl Tracer {
    /// Runs threads until all of them wait, or until the network has to catch up.
    ///
    /// # Errors
    /// If a thread spins or hangs.
    pub fn run(&mut self, now_us: u64, network: &mut dyn Network) -> Result<(), Stuck> {
        let now_ns = now_us as i64 * 1_000;
        self.clock.catch_up(now_ns);
        self.schedule.limit_ns = now_ns + AHEAD_NS;
        while self.clock.now_ns() < self.schedule.limit_ns {
            self.fire_timers();
            self.close_unused(network);
            let Some(tid) = self.next_task() else {
                break;
            };
            self.take_turn(tid, network)?;
        }
        let of_tasks = self.tasks.values().map(|it| self.due_ns(it));
        let closing_ns = if self.objects.may_be_unused { 0 } else { NEVER };
        let next_ns = of_tasks.fold(self.timers.next_ns().min(closing_ns), i64::min);
        self.schedule.next_ns = next_ns.max(self.clock.now_ns());
        Ok(())
    }

    /// When the task can run, if nothing else happens.
    fn due_ns(&self, task: &Task) -> i64 {
        let due_ns = task.wait.as_ref().map_or(0, |wait| {
            let has_changed = match wait.event {
                Event::Own => wait.seen.0 != self.changes().0,
                Event::Local => wait.seen != self.changes(),
                Event::Time | Event::Futex(_) => false,
            };
            if has_changed || task.is_woken {
                0
            } else {
                wait.until_ns
            }
        });
        let runs = || {
            let process = self.processes.get(&task.pid)?;
            Some(!process.is_stopped && !self.programs.get(&process.program)?.is_paused)
        };
        if due_ns != NEVER && runs() == Some(true) {
            due_ns
        } else {
            NEVER
        }
    }

    const fn changes(&self) -> (u64, u64) {
        (self.objects.changes, self.schedule.local_changes)
    }

    fn next_task(&mut self) -> Option<Pid> {
        let (now_ns, current) = (self.clock.now_ns(), self.schedule.current);
        let urgent = self.next_urgent(now_ns);
        let continues = (now_ns < self.schedule.turn_ends_ns).then_some(current);
        let first = urgent.into_iter().chain(continues);
        let (tid, _) = (first.filter_map(|it| self.tasks.get_key_value(&it)))
            .chain(self.tasks.range((Excluded(current), Unbounded)))
            .chain(self.tasks.range(..=current))
            .find(|it| self.due_ns(it.1) <= now_ns)?;
        if Some(*tid) != continues {
            (self.schedule.current, self.schedule.turn_ends_ns) = (*tid, now_ns + TURN_NS);
            self.clock.end_turn_at(now_ns + TURN_NS);
        }
        Some(*tid)
    }

    fn next_urgent(&mut self, now_ns: i64) -> Option<Pid> {
        loop {
            let tid = self.schedule.urgent.pop_front()?;
            let task = self.tasks.get(&tid);
            if task.is_some_and(|task| self.due_ns(task) <= now_ns) {
                return Some(tid);
            }
        }
    }

    fn take_turn(&mut self, tid: Pid, network: &mut dyn Network) -> Result<(), Stuck> {
        let Some((pid, real)) = self.tasks.get(&tid).map(|it| (it.pid, it.real)) else {
            return Ok(());
        };
        let Some((leader, program)) = self.processes.get(&pid).map(|it| (it.real, it.program))
        else {
            return Ok(());
        };
        let began_ns = self.clock.now_ns();
        self.watchdog.watch(Some((leader, real)));
        // Only a signal that is sent during this turn ends it.
        let earlier = self.schedule.urgent.len();
        let is_interrupted =
            |urgent: &VecDeque<Pid>| urgent.range(earlier..).any(|other| *other != tid);
        while self.continue_call(tid, network) && !is_interrupted(&self.schedule.urgent) {
            self.watchdog.note_progress();
            if !self.run_to_call((tid, pid), real) {
                break;
            }
            let mut call = Call::new(real, (tid, pid), program, self.clock.now_ns());
            // Only in a container do these calls stop a thread. A seed must be the same run there.
            let takes_time = !memory::is_placed(&call);
            if takes_time {
                self.clock.advance(CALL_NS);
            }
            let now_ns = self.clock.now_ns();
            call.began_ns = now_ns;
            if let Some(task) = self.tasks.get_mut(&tid) {
                task.call = Some(call);
            }
            if !takes_time {
                continue;
            }
            self.close_unused(network);
            if now_ns >= self.schedule.limit_ns.min(self.schedule.turn_ends_ns) {
                break;
            }
        }
        self.watchdog.watch(None);
        if let Some(process) = self.processes.get_mut(&pid) {
            process.busy_ns += self.clock.now_ns() - began_ns;
        }
        self.watchdog.verdict(program)
    }

    /// Tries the call that a task is in. Returns whether the task can run on.
    fn continue_call(&mut self, tid: Pid, network: &mut dyn Network) -> bool {
        let Some(task) = self.tasks.get_mut(&tid) else {
            return false;
        };
        (task.wait, task.is_woken) = (None, false);
        let Some(mut call) = task.call.take() else {
            return true;
        };
        match self.attempt(&mut call, network) {
            Ok(Outcome::Returns(result)) => call.answer(result),
            Err(error) => call.answer((-error).into()),
            Ok(Outcome::Passes) => call.enter_again(),
            Ok(Outcome::Done) => {}
            Ok(Outcome::Waits(_)) if call.is_lost => {}
            Ok(Outcome::Waits(wait)) if self.has_signal(&call, wait.on_signal) => {
                self.note_time_left(&call, wait.until_ns);
                call.interrupt(wait.on_signal);
            }
            Ok(Outcome::Waits(wait)) => {
                let seen = self.changes();
                call.has_waited = true;
                if let Some(task) = self.tasks.get_mut(&tid) {
                    (task.call, task.wait) = (Some(call), Some(Wait { seen, ..wait }));
                }
                self.schedule.turn_ends_ns = 0;
                return false;
            }
        }
        if call.is_lost {
            self.kill_process(call.pid);
        }
        let is_same = |it: &Task| it.real == call.thread && self.due_ns(it) == 0;
        self.tasks.get(&tid).is_some_and(is_same)
    }

    /// Returns false if the process has ended instead.
    fn run_to_call(&mut self, (tid, pid): (Pid, Pid), real: Thread) -> bool {
        let mut signal = 0;
        loop {
            let is_fatal = signal != 0 && tid == pid && super::calls::signals::kills(real, signal);
            real.resume(signal);
            // Linux reports the end of a first thread only after we have seen that of the others.
            let stop = (!is_fatal).then(|| real.wait());
            match stop {
                Some(Stop::Call) => return true,
                Some(Stop::Signal(libc::SIGSEGV)) if self.read_time_stamp_counter(real) => {
                    signal = 0
                }
                Some(Stop::Signal(number)) => {
                    real.edit_signal(|info| self.name_sender(pid, info));
                    signal = number;
                }
                Some(Stop::Ended(ended)) if tid == pid => {
                    self.bury(pid, Some(ended));
                    return false;
                }
                Some(Stop::Ended(_)) | None => {
                    self.bury(pid, None);
                    return false;
                }
                Some(Stop::Boundary | Stop::Created(_) | Stop::Executed) => signal = 0,
            }
        }
    }
}
