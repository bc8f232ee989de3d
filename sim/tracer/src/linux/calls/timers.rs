//! Timers that send a signal, and those that are read from a descriptor.

use std::collections::BTreeMap;

use crate::linux::call::{Answer, Call, returns};
use crate::linux::descriptors::ObjectId;
use crate::linux::sys::SignalInfo;
use crate::linux::{Errno, NEVER, Pid, Tracer};

const SI_TIMER: i32 = -2;

#[derive(Default)]
pub(in crate::linux) struct Timers(BTreeMap<Key, Timer>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Alarm(Pid),
    Posix(Pid, i32),
    Descriptor(ObjectId),
    /// When we kill the processes that have outlived the first one of their program.
    LastChance(Pid),
}

#[derive(Clone, Copy)]
struct Timer {
    due_ns: i64,
    interval_ns: i64,
    /// See [`Tracer::clock_offset_ns`].
    offset_ns: i64,
    /// The signal, its value, and the thread that gets it.
    signal: Option<(i32, u64, Option<Pid>)>,
    unread: u64,
}

const STOPPED: Timer = Timer {
    due_ns: NEVER,
    interval_ns: 0,
    offset_ns: 0,
    signal: None,
    unread: 0,
};

impl Timers {
    pub(in crate::linux) fn next_ns(&self) -> i64 {
        self.0.values().map(|it| it.due_ns).min().unwrap_or(NEVER)
    }

    pub(in crate::linux) fn close(&mut self, object: ObjectId) {
        self.0.remove(&Key::Descriptor(object));
    }

    /// The alarm survives `exec`.
    pub(super) fn forget_those_of(&mut self, pid: Pid, has_ended: bool) {
        self.0.retain(|key, _| match *key {
            Key::Alarm(of) | Key::LastChance(of) => of != pid || !has_ended,
            Key::Posix(of, _) => of != pid,
            Key::Descriptor(_) => true,
        });
    }

    pub(super) fn kill_at(&mut self, pid: Pid, due_ns: i64) {
        self.0
            .insert(Key::LastChance(pid), Timer { due_ns, ..STOPPED });
    }

    /// How often the timer of a descriptor has expired; `None` if the object is no timer.
    pub(in crate::linux) fn unread(&mut self, object: ObjectId) -> Option<&mut u64> {
        self.0
            .get_mut(&Key::Descriptor(object))
            .map(|it| &mut it.unread)
    }
}

impl Timer {
    fn left_ns(&self, now_ns: i64) -> i64 {
        if self.due_ns == NEVER {
            0
        } else {
            (self.due_ns - now_ns).max(1_000)
        }
    }

    /// Writes an `itimerspec` or an `itimerval`.
    fn get(&self, call: &Call, address: u64, unit_ns: i64) -> Answer {
        if address != 0 {
            call.put_time(address, self.interval_ns, unit_ns)?;
            call.put_time(address + 16, self.left_ns(call.began_ns), unit_ns)?;
        }
        returns(0)
    }

    fn set(
        &mut self,
        call: &Call,
        [new, old]: [u64; 2],
        unit_ns: i64,
        is_absolute: bool,
    ) -> Answer {
        let interval_ns = call.time_ns(new, unit_ns)?.ok_or(libc::EFAULT)?;
        let due_ns = match call.time_ns(new + 16, unit_ns)? {
            None | Some(0) => NEVER,
            Some(time_ns) if is_absolute => time_ns - self.offset_ns,
            Some(time_ns) => call.began_ns.saturating_add(time_ns),
        };
        self.get(call, old, unit_ns)?;
        (self.due_ns, self.interval_ns, self.unread) = (due_ns, interval_ns, 0);
        returns(0)
    }
}

impl Tracer {
    pub(in crate::linux) fn fire_timers(&mut self) {
        let now_ns = self.clock.now_ns();
        while let Some((&key, timer)) = self.timers.0.iter_mut().find(|it| it.1.due_ns <= now_ns) {
            let missed = (now_ns - timer.due_ns).checked_div(timer.interval_ns);
            let later_ns = missed.map_or(NEVER, |it| (it + 1).saturating_mul(timer.interval_ns));
            timer.due_ns = timer.due_ns.max(0).saturating_add(later_ns);
            timer.unread += 1 + missed.unwrap_or(0) as u64;
            match (key, timer.signal) {
                (Key::Descriptor(object), _) => self.objects.touch(object),
                (Key::LastChance(pid), _) => self.kill_process(pid),
                (Key::Alarm(pid), _) => self.send_signal(0, (pid, None), libc::SIGALRM, None),
                (Key::Posix(pid, id), Some((signal, value, tid))) => {
                    let mut info: SignalInfo = [0; 32];
                    let value = [value as i32, (value >> 32) as i32];
                    info[..8].copy_from_slice(&[signal, 0, SI_TIMER, 0, id, 0, value[0], value[1]]);
                    self.send_signal(0, (pid, tid), signal, Some(&info));
                }
                (Key::Posix(..), None) => {}
            }
        }
    }

    pub(super) fn interval_timer(&mut self, call: &Call) -> Answer {
        if call.number != libc::SYS_alarm && call.int(0) != libc::ITIMER_REAL {
            return self.refuse_processor_timer(call);
        }
        let timer = self.timers.0.entry(Key::Alarm(call.pid)).or_insert(STOPPED);
        match call.number {
            libc::SYS_getitimer => timer.get(call, call.arguments[1], 1_000),
            libc::SYS_setitimer => {
                timer.set(call, [call.arguments[1], call.arguments[2]], 1_000, false)
            }
            _ => {
                let left_ns = std::mem::replace(timer, STOPPED).left_ns(call.began_ns);
                if let seconds @ 1.. = i64::from(call.arguments[0] as u32) {
                    timer.due_ns = call.began_ns + seconds * 1_000_000_000;
                }
                returns((left_ns as u64).div_ceil(1_000_000_000))
            }
        }
    }

    fn refuse_processor_timer(&mut self, call: &Call) -> Answer {
        self.refuse_call(
            call,
            "use a timer of processor time".to_owned(),
            libc::EINVAL,
        )
    }

    pub(super) fn create_timer(&mut self, call: &mut Call) -> Answer {
        let Some(offset_ns) = self.clock_offset_ns(call.int(0))? else {
            return self.refuse_processor_timer(call);
        };
        let (object, timer) = (
            self.objects.new_id(),
            Timer {
                offset_ns,
                ..STOPPED
            },
        );
        if call.number == libc::SYS_timerfd_create {
            let fd = self.give(call, object, call.int(1))?;
            self.timers.0.insert(Key::Descriptor(object), timer);
            return returns(fd);
        }
        let signal = signal_of(call, object)?;
        call.put_int(call.arguments[2], object as i32)?;
        (self.timers.0).insert(
            Key::Posix(call.pid, object as i32),
            Timer { signal, ..timer },
        );
        returns(0)
    }

    pub(super) fn on_timer(&mut self, call: &Call) -> Answer {
        let key = match call.number {
            libc::SYS_timerfd_settime | libc::SYS_timerfd_gettime => Key::Descriptor(
                self.descriptor(call, call.int(0))?
                    .own()
                    .ok_or(libc::EINVAL)?,
            ),
            _ => Key::Posix(call.pid, call.int(0)),
        };
        let (timer, [_, second, new, old, ..]) = (
            self.timers.0.get_mut(&key).ok_or(libc::EINVAL)?,
            call.arguments,
        );
        match call.number {
            libc::SYS_timer_settime | libc::SYS_timerfd_settime => {
                timer.set(call, [new, old], 1, second & 1 != 0)
            }
            libc::SYS_timer_gettime | libc::SYS_timerfd_gettime => timer.get(call, second, 1),
            libc::SYS_timer_delete => self
                .timers
                .0
                .remove(&key)
                .map_or(Err(libc::EINVAL), |_| returns(0)),
            _ => returns(0),
        }
    }
}

/// Reads the `sigevent` of `timer_create`.
fn signal_of(call: &Call, id: u64) -> Result<Option<(i32, u64, Option<Pid>)>, Errno> {
    if call.arguments[1] == 0 {
        return Ok(Some((libc::SIGALRM, id, None)));
    }
    let [value, signal_and_kind, tid] = call.words(call.arguments[1])?;
    let kind = (signal_and_kind >> 32) as i32;
    let tid = (kind == libc::SIGEV_THREAD_ID).then_some(tid as i32);
    Ok((kind != libc::SIGEV_NONE).then_some((signal_and_kind as i32, value, tid)))
}
