//! How threads and processes begin and end. Linux does it, and we replace the real ids.

use std::time::Duration;

use redrill_process::Ended;

use super::futex::Place;
use crate::linux::call::{Answer, Call, Event, OnSignal, Outcome, returns, waits};
use crate::linux::sys::{Stop, Thread};
use crate::linux::watchdog::state_of;
use crate::linux::{Errno, NEVER, Pid, Process, Task, Tracer, follows_sigterm};

/// The other processes of a program have this long to end after its first one.
const GRACE_NS: i64 = 10_000_000_000;

/// Namespaces, and ways around the tracer.
const REFUSED_FLAGS: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET
    | libc::CLONE_PARENT
    | libc::CLONE_PIDFD
    | libc::CLONE_UNTRACED;

/// For the rare waits that `waitpid` cannot do.
const LOOK_EVERY: Duration = Duration::from_micros(50);

impl Tracer {
    pub(super) fn create_task(&mut self, call: &mut Call) -> Answer {
        let flags = match call.number {
            libc::SYS_clone => call.int(0),
            libc::SYS_vfork => libc::CLONE_VFORK,
            _ => 0,
        };
        if flags & REFUSED_FLAGS != 0
            || (flags & libc::CLONE_FILES == 0) != (flags & libc::CLONE_THREAD == 0)
        {
            return self.refuse_call(
                call,
                format!("use `clone` with the flags {flags:#x}"),
                libc::EINVAL,
            );
        }
        if call.child.is_none() {
            call.thread.resume_for_call();
            match call.thread.wait() {
                Stop::Created(real) => call.child = Some(self.adopt(call, real, flags)),
                stop => {
                    call.is_lost = stop != Stop::Boundary;
                    return Ok(Outcome::Done);
                }
            }
        }
        if flags & libc::CLONE_VFORK != 0 && !call.is_released {
            return waits(Event::Time, NEVER, OnSignal::Continues);
        }
        call.finish_real().and(returns(call.child.unwrap_or(0)))
    }

    fn adopt(&mut self, call: &Call, real: Thread, flags: i32) -> Pid {
        real.wait();
        let (tid, [_, _, in_parent, in_child, ..]) = (self.ids.add(real), call.arguments);
        let mut task = Task::new(real, call.pid);
        task.may_have_signals = true;
        if flags & libc::CLONE_THREAD == 0 {
            let mut process = Process::new(real, call.program, call.pid);
            if let Some(parent) = self.processes.get(&call.pid) {
                (process.descriptors, process.layout) = (parent.descriptors.clone(), parent.layout);
            }
            self.processes.insert(tid, process);
            task.pid = tid;
        }
        for (flag, thread, address) in [
            (libc::CLONE_PARENT_SETTID, call.thread, in_parent),
            (libc::CLONE_CHILD_SETTID, real, in_child),
        ] {
            if flags & flag != 0 {
                let _ = thread.write(address, &tid.to_ne_bytes());
            }
        }
        if flags & libc::CLONE_CHILD_CLEARTID != 0 {
            task.exit_futex = in_child;
        }
        self.tasks.insert(tid, task);
        tid
    }

    /// A child no longer uses the memory of its parent.
    fn release_parent(&mut self, child: Pid) {
        for task in self.tasks.values_mut() {
            if let Some(call) = task.call.as_mut().filter(|it| it.child == Some(child)) {
                (call.is_released, task.is_woken) = (true, true);
            }
        }
    }

    pub(super) fn set_exit_futex(&mut self, call: &mut Call) -> Answer {
        call.make_own()?;
        self.tasks.get_mut(&call.tid).ok_or(libc::ESRCH)?.exit_futex = call.arguments[0];
        returns(call.tid)
    }

    fn threads_of(&self, pid: Pid) -> Vec<(Pid, Thread)> {
        let own = self.tasks.iter().filter(|it| it.1.pid == pid);
        own.map(|(tid, task)| (*tid, task.real)).collect()
    }

    pub(super) fn execute(&mut self, call: &mut Call) -> Answer {
        let (pid, leader) = (
            call.pid,
            self.processes.get(&call.pid).ok_or(libc::ESRCH)?.real,
        );
        let threads = self.threads_of(pid);
        call.thread.resume_for_call();
        let stop = match threads[..] {
            [(tid, _)] if tid == pid => leader.wait(),
            _ => wait_for_exec(leader, &threads),
        };
        if stop != Stop::Executed {
            call.is_lost = stop != Stop::Boundary;
            return Ok(Outcome::Done);
        }
        self.tasks.retain(|_, task| task.pid != pid);
        let task = Task {
            may_have_signals: true,
            ..Task::new(leader, pid)
        };
        self.tasks.insert(pid, task);
        self.processes.get_mut(&pid).ok_or(libc::ESRCH)?.layout = Default::default();
        call.thread = leader;
        call.is_lost = call
            .finish_real()
            .and_then(|_| self.load(leader, call.program, false))
            .is_err();
        self.forget_closed_descriptors(call);
        self.timers.forget_those_of(pid, false);
        self.release_parent(pid);
        Ok(Outcome::Done)
    }

    pub(super) fn exit(&mut self, call: &Call) -> Answer {
        call.thread.resume(0);
        if call.number == libc::SYS_exit_group || self.threads_of(call.pid).len() == 1 {
            self.bury(call.pid, None);
            return Ok(Outcome::Done);
        }
        if call.tid == call.pid {
            while state_of(call.thread).is_some_and(|it| it.0 != 'Z') {
                std::thread::sleep(LOOK_EVERY);
            }
        } else {
            call.thread.wait();
            self.ids.real.remove(&call.tid);
            self.ids.seen.remove(&call.thread);
        }
        let exit_futex = self.tasks.remove(&call.tid).map_or(0, |it| it.exit_futex);
        self.wake(Place::Private(call.pid, exit_futex), u32::MAX, 1);
        Ok(Outcome::Done)
    }

    pub(in crate::linux) fn kill_process(&mut self, pid: Pid) {
        if let Some(process) = self.processes.get(&pid) {
            process.real.signal(None, libc::SIGKILL, None);
            self.bury(pid, None);
        }
    }

    /// Waits for the end of a process that is dying, unless we know it already.
    pub(in crate::linux) fn bury(&mut self, pid: Pid, ended: Option<Ended>) {
        let Some(process) = self.processes.remove(&pid) else {
            return;
        };
        for (tid, thread) in self.threads_of(pid) {
            self.tasks.remove(&tid);
            if tid != pid {
                wait_for_end(thread);
            }
        }
        let ended = ended.unwrap_or_else(|| wait_for_end(process.real));
        self.objects.may_be_unused = true;
        self.timers.forget_those_of(pid, true);
        self.release_parent(pid);
        self.expect_signal(process.parent, None);
        self.note_end(pid, &process, ended);
    }

    fn note_end(&mut self, pid: Pid, process: &Process, ended: Ended) {
        let is_orphan = !self.processes.contains_key(&process.parent);
        let Some(program) = self.programs.get_mut(&process.program) else {
            return;
        };
        if program.first != pid {
            let counts = program.is_terminated && is_orphan && !follows_sigterm(ended);
            program.failed_orphan = program.failed_orphan.or(counts.then_some(ended));
            return;
        }
        program.ended = Some(ended);
        // Who has asked for the end also decides how long it may take.
        let has_grace = !program.is_terminated;
        for other in self.processes_of(process.program) {
            self.send_signal(1, (other, None), libc::SIGTERM, None);
            if has_grace {
                self.timers.kill_at(other, self.clock.now_ns() + GRACE_NS);
            }
        }
    }

    pub(super) fn wait_for_child(&mut self, call: &mut Call) -> Answer {
        let (is_wait4, mut arguments) = (call.number == libc::SYS_wait4, call.arguments);
        let (id, options, usage) = if is_wait4 { (0, 2, 3) } else { (1, 3, 4) };
        if is_wait4 || call.arguments[0] != libc::P_ALL.into() {
            arguments[id] = self.real_id(call.int(id)).map_err(|_| libc::ECHILD)?;
        }
        arguments[options] |= libc::WNOHANG as u64;
        let result = call.make(call.number, &arguments)?;
        let info = if is_wait4 { 0 } else { call.arguments[2] };
        let has_found = if info == 0 {
            result != 0
        } else {
            call.int_at(info)? != 0
        };
        if !has_found {
            return match call.int(options) & libc::WNOHANG {
                // The end of a child is a signal, which wakes all threads of its parent.
                0 => waits(Event::Time, NEVER, OnSignal::Restarts),
                _ => returns(0),
            };
        }
        call.put_words(call.arguments[usage], &[0; 18])?;
        self.name_sender_at(call, info)?;
        returns(if is_wait4 {
            self.ids.of(result as i32)
        } else {
            0
        })
    }

    /// A negative id means a process group; 0 and -1 mean no certain process.
    fn real_id(&self, id: i32) -> Result<u64, Errno> {
        Ok(match id {
            -1 | 0 => id,
            _ => self.ids.find(id.saturating_abs())?.1.0 * id.signum(),
        } as u64)
    }

    /// For calls whose arguments with these indexes are ids, and maybe their result.
    pub(super) fn with_real_ids(
        &mut self,
        call: &mut Call,
        indexes: &[usize],
        returns_id: bool,
    ) -> Answer {
        let mut arguments = call.arguments;
        for &index in indexes {
            arguments[index] = self.real_id(call.int(index))?;
        }
        if arguments == call.arguments && !returns_id {
            return Ok(Outcome::Passes);
        }
        let result = call.make(call.number, &arguments)? as i32;
        returns(if returns_id {
            self.ids.of(result)
        } else {
            result
        })
    }
}

fn wait_for_end(thread: Thread) -> Ended {
    loop {
        match thread.wait() {
            Stop::Ended(ended) => return ended,
            _ => thread.resume(0),
        }
    }
}

/// `exec` ends the other threads, and continues only after we have seen that. Its thread then has the id of the first one.
fn wait_for_exec(leader: Thread, threads: &[(Pid, Thread)]) -> Stop {
    loop {
        for thread in threads.iter().map(|it| it.1).chain([leader]) {
            match thread.try_wait() {
                Some(Stop::Ended(_)) if thread != leader => {}
                Some(stop) => return stop,
                None => {}
            }
        }
        std::thread::sleep(LOOK_EVERY);
    }
}
