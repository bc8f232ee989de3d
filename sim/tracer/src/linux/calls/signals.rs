//! Signals. We send them in the name of a program, only to processes of the run, and Linux delivers them.

use std::fs;

use crate::linux::call::{Answer, Call, Event, OnSignal, returns, waits};
use crate::linux::loader::SCRATCH;
use crate::linux::sys::{SignalInfo, Thread};
use crate::linux::{Errno, NEVER, Pid, Tracer};

const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// Without a handler, these do nothing. The last three would stop a process only if it had a terminal.
const HARMLESS: u64 = bit(libc::SIGCHLD)
    | bit(libc::SIGURG)
    | bit(libc::SIGWINCH)
    | bit(libc::SIGCONT)
    | bit(libc::SIGTSTP)
    | bit(libc::SIGTTIN)
    | bit(libc::SIGTTOU);

/// The sets of signals of a thread.
#[derive(Default)]
struct Sets {
    pending: u64,
    blocked: u64,
    ignored: u64,
    caught: u64,
}

impl Sets {
    fn of(thread: Thread) -> Self {
        let status = fs::read(format!("/proc/{}/status", thread.0)).unwrap_or_default();
        let mut sets = Self::default();
        for (name, value) in String::from_utf8_lossy(&status)
            .lines()
            .filter_map(|it| it.split_once(":\t"))
        {
            let set = match name {
                "SigPnd" | "ShdPnd" => &mut sets.pending,
                "SigBlk" => &mut sets.blocked,
                "SigIgn" => &mut sets.ignored,
                "SigCgt" => &mut sets.caught,
                _ => continue,
            };
            *set |= u64::from_str_radix(value, 16).unwrap_or(0);
        }
        sets
    }
}

/// Whether a signal ends the process of a thread.
pub(in crate::linux) fn kills(thread: Thread, signal: i32) -> bool {
    let spared = |sets: Sets| sets.caught | sets.ignored | sets.blocked;
    bit(signal) & (HARMLESS | bit(libc::SIGSTOP)) == 0
        && bit(signal) & spared(Sets::of(thread)) == 0
}

impl Tracer {
    pub(super) fn signal(&mut self, call: &mut Call) -> Answer {
        let [first, second, third] = [0, 1, 2].map(|it| call.int(it));
        let (targets, signal, info_at) = match call.number {
            libc::SYS_kill => (self.targets_of_kill(call, first)?, second, 0),
            libc::SYS_rt_sigqueueinfo => (
                vec![(self.ids.find(first)?.0, None)],
                second,
                call.arguments[2],
            ),
            libc::SYS_tkill => (vec![self.thread_as_target(first)?], second, 0),
            libc::SYS_tgkill => (vec![self.thread_as_target(second)?], third, 0),
            _ => (
                vec![self.thread_as_target(second)?],
                third,
                call.arguments[3],
            ),
        };
        if !(0..=64).contains(&signal) {
            return Err(libc::EINVAL);
        }
        if !targets.iter().any(|it| self.processes.contains_key(&it.0)) {
            return Err(libc::ESRCH);
        }
        let info = (info_at != 0)
            .then(|| info_at_address(call, info_at))
            .transpose()?;
        for target in targets.into_iter().filter(|_| signal != 0) {
            self.send_signal(call.pid, target, signal, info.as_ref());
        }
        returns(0)
    }

    fn thread_as_target(&self, id: i32) -> Result<(Pid, Option<Pid>), Errno> {
        let (tid, _) = self.ids.find(id)?;
        Ok((self.tasks.get(&tid).ok_or(libc::ESRCH)?.pid, Some(tid)))
    }

    fn targets_of_kill(&self, call: &Call, id: i32) -> Result<Vec<(Pid, Option<Pid>)>, Errno> {
        let group = match id {
            1.. => return Ok(vec![(self.ids.find(id)?.0, None)]),
            0 => Some(call.thread.group()),
            -1 => None,
            _ => Some(self.ids.find(id.saturating_neg())?.1),
        };
        let targets = self.processes.iter().filter(|(pid, process)| match group {
            Some(group) => process.real.group() == group,
            None => process.program == call.program && **pid != call.pid,
        });
        Ok(targets.map(|it| (*it.0, None)).collect())
    }

    /// The target is a process, or one of its threads.
    pub(in crate::linux) fn send_signal(
        &mut self,
        sender: Pid,
        (pid, tid): (Pid, Option<Pid>),
        signal: i32,
        info: Option<&SignalInfo>,
    ) {
        let thread = tid.and_then(|it| self.tasks.get(&it)).map(|it| it.real);
        let Some(process) = self.processes.get_mut(&pid) else {
            return;
        };
        match signal {
            libc::SIGKILL => return self.kill_process(pid),
            libc::SIGSTOP => return process.is_stopped = true,
            libc::SIGCONT => process.is_stopped = false,
            _ => {}
        }
        process.senders.insert(signal, sender);
        process.real.signal(thread, signal, info);
        self.expect_signal(pid, tid);
    }

    /// Linux prefers the first thread of a process, and Python relies on that.
    pub(super) fn expect_signal(&mut self, pid: Pid, tid: Option<Pid>) {
        let may_get_it = |it: &(&Pid, &mut crate::linux::Task)| {
            it.1.pid == pid && tid.is_none_or(|tid| tid == *it.0)
        };
        for (_, task) in self.tasks.iter_mut().filter(may_get_it) {
            (task.may_have_signals, task.is_woken) = (true, true);
        }
        if tid.is_none() && !self.schedule.urgent.contains(&pid) {
            self.schedule.urgent.push_back(pid);
        }
        self.schedule.local_changes += 1;
    }

    /// Whether a signal ends a wait.
    pub(in crate::linux) fn has_signal(&mut self, call: &Call, on_signal: OnSignal) -> bool {
        let task = self.tasks.get_mut(&call.tid);
        let Some(task) = task.filter(|it| it.may_have_signals && on_signal != OnSignal::Continues)
        else {
            return false;
        };
        let sets = Sets::of(call.thread);
        task.may_have_signals = sets.pending != 0;
        let blocked = match on_signal {
            OnSignal::FailsUnless(address) => {
                call.words(address).map_or(sets.blocked, |[mask]| mask)
            }
            _ => sets.blocked,
        };
        sets.pending & !blocked & !sets.ignored & (sets.caught | !HARMLESS) != 0
    }

    /// Replaces what differs between runs in a signal that a process is about to get.
    pub(in crate::linux) fn name_sender(&self, pid: Pid, info: &mut SignalInfo) {
        let (signal, code) = (info[0], info[2]);
        if signal == libc::SIGCHLD && code > 0 {
            info[4] = self.ids.of(info[4]);
            // Its time on the processor.
            info[8..12].fill(0);
        } else if matches!(code, libc::SI_USER | libc::SI_TKILL) {
            let sender = self
                .processes
                .get(&pid)
                .and_then(|it| it.senders.get(&signal));
            info[4] = sender.copied().unwrap_or(pid);
        }
    }

    pub(super) fn wait_for_signal(&mut self, call: &mut Call) -> Answer {
        match call.number {
            libc::SYS_pause => return waits(Event::Time, NEVER, OnSignal::Fails),
            libc::SYS_rt_sigsuspend => {
                return waits(Event::Time, NEVER, OnSignal::FailsUnless(call.arguments[0]));
            }
            _ => {}
        }
        let until_ns = call.deadline_after(call.time_ns(call.arguments[2], 1)?);
        call.put_time(SCRATCH, 0, 1)?;
        match call.make_with(2, SCRATCH) {
            Err(libc::EAGAIN) if until_ns > self.clock.now_ns() => {
                waits(Event::Time, until_ns, OnSignal::Fails)
            }
            result => returns(
                result.and_then(|it| self.name_sender_at(call, call.arguments[1]).map(|()| it))?,
            ),
        }
    }

    pub(super) fn name_sender_at(&self, call: &Call, address: u64) -> Result<(), Errno> {
        if address == 0 {
            return Ok(());
        }
        let mut info = info_at_address(call, address)?;
        if info[0] != 0 {
            self.name_sender(call.pid, &mut info);
        }
        call.put(address, info.map(i32::to_ne_bytes).as_flattened())
    }
}

fn info_at_address(call: &Call, address: u64) -> Result<SignalInfo, Errno> {
    let words = call.words::<16>(address)?;
    Ok(std::array::from_fn(|it| {
        (words[it / 2] >> (it % 2 * 32)) as i32
    }))
}
