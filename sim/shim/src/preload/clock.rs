//! Clocks and sleeps.
//!
//! Work takes no simulated time, but each reading of a clock does. Otherwise a loop that waits for the clock would never
//! end. That is not enough for a script: Lua reads the clock once in 100,000 instructions, and must become BUSY. So if the
//! same call stack reads the clock again and again, we assume that it computes in between.

use core::sync::atomic::AtomicUsize;
use core::sync::atomic::Ordering::Relaxed;

use super::system::{self, Timespec, with_errno};
use super::turn::{call, shared};
use super::unsupported::ignore;
use crate::{Call, NO_DEADLINE};

/// How long a reading takes.
const READING_NS: i64 = 100;

/// How long a loop takes from one reading to the next: about 100,000 instructions of Lua.
const LOOP_NS: i64 = 500_000;

/// We compare the call stacks, which is slow, only after this many readings at the same depth of the stack.
const REPEATS_OF_LOOP: usize = 32;

static LAST_DEPTH: AtomicUsize = AtomicUsize::new(0);
static LAST_CALLERS: AtomicUsize = AtomicUsize::new(0);
static REPEATS: AtomicUsize = AtomicUsize::new(0);

pub(super) fn now_ns() -> i64 {
    shared().now_ns.load(Relaxed)
}

/// The deadline of a timeout in ms, which is negative if there is none.
pub(super) fn deadline_after_ms(ms: i32) -> i64 {
    match ms {
        ..0 => NO_DEADLINE,
        _ => now_ns() + i64::from(ms) * 1_000_000,
    }
}

/// The deadline for a time of either clock. The monotonic one starts at 0, so the number shows which one it is.
pub(super) fn deadline_at(time: &Timespec) -> i64 {
    let wall_ns = shared().wall_ns.load(Relaxed);
    match time.total_ns() {
        ns if ns > wall_ns / 2 => ns - wall_ns,
        ns => ns,
    }
}

/// A hash of the innermost return addresses. The first call loads a library and allocates memory.
pub(super) fn callers() -> usize {
    let mut frames = [0; 6];
    // SAFETY: the array has room for this many frames.
    unsafe { system::backtrace(frames.as_mut_ptr(), frames.len() as i32) };
    (frames.iter()).fold(0, |hash: usize, frame| hash.rotate_left(11) ^ frame)
}

fn is_loop() -> bool {
    let marker = 0_u8;
    let depth = core::hint::black_box(&raw const marker) as usize;
    if LAST_DEPTH.swap(depth, Relaxed) != depth {
        REPEATS.store(0, Relaxed);
    }
    let Some(compared) = REPEATS.fetch_add(1, Relaxed).checked_sub(REPEATS_OF_LOOP) else {
        return false;
    };
    let callers = callers();
    let is_same = LAST_CALLERS.swap(callers, Relaxed) == callers;
    if compared > 0 && !is_same {
        REPEATS.store(0, Relaxed);
    }
    compared > 0 && is_same
}

fn read_ns(is_wall: bool) -> i64 {
    let shared = shared();
    if shared.clock_is_stopped.load(Relaxed) == 0 {
        let takes_ns = if is_loop() { LOOP_NS } else { READING_NS };
        if shared.now_ns.fetch_add(takes_ns, Relaxed) >= shared.turn_ends_ns.load(Relaxed) {
            call(Call::Compute, [], &[]);
        }
    }
    now_ns() + i64::from(is_wall) * shared.wall_ns.load(Relaxed)
}

fn sleep_ns(ns: i64) -> i64 {
    call(Call::Sleep, [now_ns().saturating_add(ns)], &[])
}

/// The task makes a call, so it does not only compute.
pub(super) fn end_loop() {
    REPEATS.store(0, Relaxed);
}

replace! {
    fn clock_gettime(clock: i32, time: &mut Timespec) -> i32 {
        // CLOCK_REALTIME, CLOCK_REALTIME_COARSE, CLOCK_REALTIME_ALARM and CLOCK_TAI.
        let ns = read_ns(matches!(clock, 0 | 5 | 8 | 11));
        (time.seconds, time.ns) = (ns.div_euclid(1_000_000_000), ns.rem_euclid(1_000_000_000));
        0
    }

    fn timespec_get(time: &mut Timespec, base: i32) -> i32 {
        // SAFETY: the time is valid.
        unsafe { clock_gettime(0, time) };
        base
    }

    fn gettimeofday(time: Option<&mut [i64; 2]>, zone: Option<&mut [i32; 2]>) -> i32 {
        let us = read_ns(true) / 1_000;
        if let Some(time) = time {
            *time = [us.div_euclid(1_000_000), us.rem_euclid(1_000_000)];
        }
        if let Some(zone) = zone {
            *zone = [0; 2];
        }
        0
    }

    fn time(copy: Option<&mut i64>) -> i64 {
        let seconds = read_ns(true) / 1_000_000_000;
        if let Some(copy) = copy {
            *copy = seconds;
        }
        seconds
    }

    fn clock() -> i64 {
        read_ns(false) / 1_000
    }

    fn nanosleep(time: &Timespec, left: Option<&mut Timespec>) -> i32 {
        let until_ns = now_ns().saturating_add(time.total_ns());
        let result = call(Call::Sleep, [until_ns], &[]);
        if let Some(left) = left {
            let ns = (until_ns - now_ns()).max(0);
            (left.seconds, left.ns) = (ns / 1_000_000_000, ns % 1_000_000_000);
        }
        with_errno(result) as i32
    }

    fn clock_nanosleep(_clock: i32, is_absolute: i32, time: &Timespec, _left: usize) -> i32 {
        -match is_absolute {
            0 => sleep_ns(time.total_ns()),
            _ => call(Call::Sleep, [deadline_at(time)], &[]),
        } as i32
    }

    fn usleep(us: u32) -> i32 {
        with_errno(sleep_ns(i64::from(us) * 1_000)) as i32
    }

    fn sleep(seconds: u32) -> u32 {
        let until_ns = now_ns() + i64::from(seconds) * 1_000_000_000;
        call(Call::Sleep, [until_ns], &[]);
        ((until_ns - now_ns()).max(0) / 1_000_000_000) as u32
    }

    fn sched_yield() -> i32 {
        sleep_ns(1_000);
        0
    }

    /// A real timer would interrupt the process at a random place. Servers turn off their watchdog with this call.
    fn setitimer(_which: i32, new: Option<&[[i64; 2]; 2]>, old: Option<&mut [[i64; 2]; 2]>) -> i32 {
        if new.is_some_and(|[_interval, first]| *first != [0; 2]) {
            ignore("a timer (`setitimer`)");
        }
        old.into_iter().for_each(|old| *old = [[0; 2]; 2]);
        0
    }

    fn alarm(seconds: u32) -> u32 {
        if seconds > 0 {
            ignore("a timer (`alarm`)");
        }
        0
    }
}
