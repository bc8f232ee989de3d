//! Threads, children and signals.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;

use redrill_process::shim::{Call, NO_DEADLINE, Request, TASKS, THREAD_ENDS};

use super::errno::{EAGAIN, ECHILD, ESRCH};
use super::{Kernel, ObjectId, Outside};

/// The task of the server's main thread.
pub(super) const MAIN: usize = 0;

const SIGKILL: u32 = 9;
const SIGTERM: u32 = 15;

pub(super) struct Task {
    /// The simulated id of its process.
    pub(super) pid: u32,
    /// Whether it has the turn already. That is so only for a new process.
    pub(super) is_running: bool,
    /// The call that it waits for; `None` if it only waits for its turn.
    pub(super) call: Option<Call>,
    pub(super) numbers: [i64; 4],
    pub(super) bytes: Vec<u8>,
    pub(super) deadline_ns: i64,
    /// [`Kernel::progress`] when it began to wait.
    pub(super) progress: u64,
    /// The signals that it has not got yet. Bit 0 is signal 1.
    pub(super) signals: u64,
}

/// A process of the host.
pub(super) struct Member {
    pub(super) pid: u32,
    real_pid: u32,
    pub(super) holds: BTreeSet<ObjectId>,
    has_ended: bool,
}

impl Task {
    const fn new(pid: u32) -> Self {
        Self {
            pid,
            is_running: false,
            call: None,
            numbers: [0; 4],
            bytes: Vec::new(),
            deadline_ns: NO_DEADLINE,
            progress: 0,
            signals: 0,
        }
    }

    pub(super) fn running(pid: u32) -> Self {
        let is_running = true;
        Self {
            is_running,
            ..Self::new(pid)
        }
    }

    fn add_signal(&mut self, signal: u32) {
        self.signals |= 1_u64.checked_shl(signal.wrapping_sub(1)).unwrap_or(0);
    }

    /// It waits without an address, so neither a signal nor another task wakes it.
    fn park(&mut self) {
        (self.call, self.numbers, self.deadline_ns) = (Some(Call::Wait), [0; 4], NO_DEADLINE);
    }

    pub(super) fn is_parked(&self) -> bool {
        self.call == Some(Call::Wait) && self.numbers[0] == 0
    }

    pub(super) fn wait_for(&mut self, request: Request<'_>, deadline_ns: i64, progress: u64) {
        (self.call, self.numbers) = (Some(request.call), request.numbers);
        (self.deadline_ns, self.progress) = (deadline_ns, progress);
        request.bytes.clone_into(&mut self.bytes);
    }
}

impl Member {
    pub(super) const fn new(pid: u32, real_pid: u32) -> Self {
        Self {
            pid,
            real_pid,
            holds: BTreeSet::new(),
            has_ended: false,
        }
    }
}

impl Kernel {
    pub(in crate::worlds::real) fn terminate(&mut self) {
        if let Some(main) = self.tasks.get_mut(MAIN) {
            main.add_signal(SIGTERM);
            self.waits.may_continue = true;
        }
    }

    /// Kills all processes of the host, and closes their sockets.
    pub(in crate::worlds::real) fn kill(&mut self, outside: &mut Outside<'_>) {
        self.ended = Some(self.process.end());
        self.tasks.clear();
        for object in self.objects.ids() {
            self.destroy(object, outside);
        }
        self.outbox.release(NO_DEADLINE, outside);
    }

    pub(super) fn member(&mut self, pid: u32) -> Option<&mut Member> {
        self.members.iter_mut().find(|it| it.pid == pid)
    }

    pub(super) fn real_pid(&self, pid: u32) -> u32 {
        let member = self.members.iter().find(|it| it.pid == pid);
        member.map_or(0, |it| it.real_pid)
    }

    pub(super) fn add_thread(&mut self, pid: u32) -> i64 {
        if self.tasks.len() >= TASKS {
            return EAGAIN;
        }
        let task = self.tasks.insert(Task::new(pid));
        self.process.shared().exiting[task].store(0, Relaxed);
        task as i64
    }

    /// The real thread is gone, so the next task finds the same heap in every run.
    pub(super) fn end_thread(&mut self, task: usize, pid: u32) {
        self.tasks.try_remove(task);
        self.wake(Some(pid), THREAD_ENDS);
        self.progress += 1;
    }

    /// A thread that exists keeps its number, because it would take the turns of the next one with that number.
    pub(super) fn remove(&mut self, pid: u32, task: usize, exists: bool) {
        match self.tasks.get_mut(task).filter(|it| it.pid == pid) {
            Some(thread) if exists => thread.park(),
            Some(_) => _ = self.tasks.remove(task),
            None => {}
        }
    }

    pub(super) fn signal(&mut self, pid: u32, task: usize, signal: u32) {
        if let Some(task) = self.tasks.get_mut(task).filter(|it| it.pid == pid) {
            task.add_signal(signal);
            self.waits.may_continue = true;
        }
    }

    /// `pid`: only the tasks of this process.
    pub(super) fn wake(&mut self, pid: Option<u32>, address: i64) {
        for (_, task) in &mut self.tasks {
            let is_meant = pid.is_none_or(|it| it == task.pid) && !task.is_parked();
            if is_meant && task.call == Some(Call::Wait) && task.numbers[0] == address {
                task.call = None;
                self.waits.may_continue = true;
            }
        }
    }

    /// The child holds all objects of its parent. It cannot run before we know its real id.
    pub(super) fn fork(&mut self, parent: u32) -> i64 {
        let pid = self.next_pid;
        let task = self.add_thread(pid);
        if let Some(child) = self.tasks.get_mut(task as usize) {
            child.park();
            let holds = self.member(parent).map(|it| it.holds.clone());
            let holds = holds.unwrap_or_default();
            self.members.push(Member {
                holds,
                ..Member::new(pid, 0)
            });
            self.next_pid += 1;
            self.reply.extend(pid.to_ne_bytes());
        }
        task
    }

    pub(super) fn forked(&mut self, task: usize, real_pid: i64, outside: &mut Outside<'_>) {
        let Some(child) = self.tasks.get_mut(task) else {
            return;
        };
        child.call = None;
        let pid = child.pid;
        if let (Some(member), Ok(real_pid)) = (self.member(pid), real_pid.try_into()) {
            member.real_pid = real_pid;
        } else {
            self.end_member(pid, outside);
            self.members.retain(|it| it.pid != pid);
        }
    }

    /// A process has ended.
    pub(super) fn end_member(&mut self, pid: u32, outside: &mut Outside<'_>) {
        self.has_logged = true;
        if self.real_pid(pid) == self.process.id() {
            return self.kill(outside);
        }
        self.tasks.retain(|_, task| task.pid != pid);
        self.progress += 1;
        let Some(member) = self.member(pid) else {
            return;
        };
        member.has_ended = true;
        for object in member.holds.clone() {
            self.close(pid, object, outside);
        }
    }

    pub(super) fn wait_for_child(&mut self, which: i64, blocks: bool) -> i64 {
        let is_meant = |it: &Member| which < 0 || i64::from(it.pid) == which;
        let children = &self.members[1..];
        match children.iter().position(|it| is_meant(it) && it.has_ended) {
            Some(index) => {
                let child = self.members.remove(index + 1);
                self.reply.extend(child.real_pid.to_ne_bytes());
                child.pid.into()
            }
            None if !children.iter().any(is_meant) => ECHILD,
            None if blocks => EAGAIN,
            None => 0,
        }
    }

    pub(super) fn kill_child(&mut self, pid: u32, signal: u32, outside: &mut Outside<'_>) -> i64 {
        let Some(child) = self.members[1..].iter().find(|it| it.pid == pid) else {
            return ESRCH;
        };
        if signal == SIGKILL && !child.has_ended {
            self.process.kill_child(child.real_pid);
            self.end_member(pid, outside);
        } else if let Some((_, task)) = self.tasks.iter_mut().find(|(_, it)| it.pid == pid) {
            task.add_signal(signal);
        }
        0
    }
}
