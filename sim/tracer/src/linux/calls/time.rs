//! Clocks and sleeps.

use crate::linux::call::{Answer, Call, Event, OnSignal, returns, waits};
use crate::linux::sys::Thread;
use crate::linux::{Errno, NEVER, Tracer};

/// Linux lets a sleep end this much later.
const TIMER_SLACK_NS: i64 = 50_000;

/// A thread that has looked for work this often without finding any begins to pause between its looks.
const PAUSES_AFTER_POLLS: u32 = 16;
const LONGEST_PAUSE_NS: i64 = 1_000_000;

const NS_PER_TICK: i64 = 10_000_000;

impl Tracer {
    /// What a clock shows at time 0. `None` for those that count the time of the processor.
    pub(super) const fn clock_offset_ns(&self, clock: i32) -> Result<Option<i64>, Errno> {
        match clock {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_REALTIME_ALARM
            | libc::CLOCK_TAI => Ok(Some(self.clock.offset_ns(true))),
            ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => Ok(None),
            12.. => Err(libc::EINVAL),
            _ => Ok(Some(self.clock.offset_ns(false))),
        }
    }

    pub(super) fn read_clock(&mut self, call: &Call) -> Answer {
        let (now_ns, [first, second, ..]) = (self.clock.now_ns(), call.arguments);
        let busy_ns = self.processes.get(&call.pid).map_or(0, |it| it.busy_ns);
        let date_ns = now_ns + self.clock.offset_ns(true);
        match call.number {
            libc::SYS_clock_gettime => {
                let offset_ns = self.clock_offset_ns(call.int(0))?;
                call.put_time(second, offset_ns.map_or(busy_ns, |it| it + now_ns), 1)?;
            }
            libc::SYS_clock_getres => call.put_time(second, 1, 1)?,
            libc::SYS_gettimeofday => call
                .put_time(first, date_ns, 1_000)
                .and(call.put_words(second, &[0]))?,
            libc::SYS_time => {
                let seconds = date_ns / 1_000_000_000;
                return call.put_words(first, &[seconds]).and(returns(seconds));
            }
            libc::SYS_times => {
                call.put_words(first, &[busy_ns / NS_PER_TICK, 0, 0, 0])?;
                return returns((now_ns + self.clock.offset_ns(false)) / NS_PER_TICK);
            }
            _ => call
                .put_words(second, &[0; 18])
                .and(call.put_time(second, busy_ns, 1_000))?,
        }
        returns(0)
    }

    /// Executes `rdtsc` or `rdtscp`, if that is why a thread has got `SIGSEGV`.
    pub(in crate::linux) fn read_time_stamp_counter(&self, thread: Thread) -> bool {
        let (mut registers, mut code) = (thread.registers(), [0; 3]);
        match thread.read(registers.rip, &mut code).map(|()| code) {
            Ok([0x0f, 0x31, _]) => registers.rip += 2,
            Ok([0x0f, 0x01, 0xf9]) => (registers.rip, registers.rcx) = (registers.rip + 3, 0),
            _ => return false,
        }
        self.clock.advance(1_000);
        let count = (self.clock.now_ns() + self.clock.offset_ns(false)) as u64;
        (registers.rax, registers.rdx) = (count & 0xffff_ffff, count >> 32);
        thread.set_registers(registers);
        true
    }

    pub(super) fn sleep(&mut self, call: &mut Call) -> Answer {
        let index = if call.number == libc::SYS_nanosleep {
            0
        } else {
            2
        };
        let mut time_ns = call
            .time_ns(call.arguments[index], 1)?
            .ok_or(libc::EFAULT)?;
        if is_absolute_sleep(call) {
            time_ns -= call.began_ns + self.clock_offset_ns(call.int(0))?.ok_or(libc::EINVAL)?;
        }
        match call.deadline_after(Some(time_ns.saturating_add(TIMER_SLACK_NS))) {
            until_ns if until_ns > self.clock.now_ns() => {
                waits(Event::Time, until_ns, OnSignal::Fails)
            }
            _ => returns(0),
        }
    }

    /// Some calls tell how much of their time is left.
    pub(in crate::linux) fn note_time_left(&self, call: &Call, until_ns: i64) {
        let (address, unit_ns) = match call.number {
            libc::SYS_nanosleep => (call.arguments[1], 1),
            libc::SYS_clock_nanosleep if !is_absolute_sleep(call) => (call.arguments[3], 1),
            libc::SYS_ppoll => (call.arguments[2], 1),
            libc::SYS_pselect6 => (call.arguments[4], 1),
            libc::SYS_select => (call.arguments[4], 1_000),
            _ => return,
        };
        if until_ns != NEVER {
            let _ = call.put_time(address, (until_ns - self.clock.now_ns()).max(0), unit_ns);
        }
    }

    pub(super) fn yield_turn(&mut self, call: &mut Call) -> Answer {
        match call.has_waited {
            true => returns(0),
            false => waits(
                Event::Time,
                self.clock.now_ns() + self.idle_pause_ns(call),
                OnSignal::Continues,
            ),
        }
    }

    /// A thread has looked for work, has found none, and does not want to wait. A second of that would cost us a quarter of a
    /// million stops, so it gets growing pauses.
    pub(super) fn idle_pause_ns(&mut self, call: &Call) -> i64 {
        let Some(task) = self.tasks.get_mut(&call.tid) else {
            return 0;
        };
        task.idle_polls = task.idle_polls.saturating_add(1);
        let beyond = i64::from(task.idle_polls.saturating_sub(PAUSES_AFTER_POLLS));
        (beyond * 10_000).min(LONGEST_PAUSE_NS)
    }

    pub(in crate::linux) fn note_work(&mut self, call: &Call) {
        if let Some(task) = self.tasks.get_mut(&call.tid) {
            task.idle_polls = 0;
        }
    }
}

const fn is_absolute_sleep(call: &Call) -> bool {
    call.number == libc::SYS_clock_nanosleep && call.int(1) & libc::TIMER_ABSTIME != 0
}
