//! Threads are real, but each one runs only while it has the turn. So none may block in the real kernel.

use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize};

use super::clock::{deadline_at, now_ns};
use super::system::{self, EBUSY, Timespec, kernel};
use super::turn::{call, give_up_turn, post, running, wait_for_turn};
use crate::{Call, NO_DEADLINE, TASKS};

type Start = unsafe extern "C" fn(usize) -> usize;

struct Thread {
    /// Its `pthread_t`.
    id: AtomicUsize,
    start: AtomicUsize,
    /// The argument of `start`, and then its result.
    value: AtomicUsize,
    is_running: AtomicBool,
}

/// By task.
static THREADS: [Thread; TASKS] = [const {
    Thread {
        id: AtomicUsize::new(0),
        start: AtomicUsize::new(0),
        value: AtomicUsize::new(0),
        is_running: AtomicBool::new(false),
    }
}; TASKS];

impl Thread {
    fn find(id: usize) -> Option<(usize, &'static Self)> {
        let mut threads = THREADS.iter().enumerate();
        threads.find(|(_, it)| it.id.load(Relaxed) == id)
    }

    fn address(&self) -> i64 {
        core::ptr::from_ref(self) as i64
    }

    fn end(&self, result: usize) {
        self.value.store(result, Relaxed);
        self.is_running.store(false, Relaxed);
        post(Call::Wake, [self.address()], &[]);
    }
}

unsafe extern "C" fn run(task: usize) -> usize {
    wait_for_turn(task);
    let thread = &THREADS[task % TASKS];
    // SAFETY: `pthread_create` has stored a `Start` and its argument. `gettid` has no arguments.
    unsafe {
        let start = core::mem::transmute::<usize, Start>(thread.start.load(Relaxed));
        thread.end(start(thread.value.load(Relaxed)));
        give_up_turn(Call::EndThread, [kernel(system::GETTID, [])], &[]);
    }
    0
}

/// Tries to take a lock until no other thread holds it.
fn lock(mut attempt: impl FnMut() -> i32) -> i32 {
    loop {
        match attempt() {
            EBUSY => call(Call::Contend, [], &[]),
            result => return result,
        };
    }
}

/// # Safety
/// The contract of `pthread_cond_wait`.
unsafe fn wait(condition: i64, mutex: *mut u8, deadline: i64) -> i32 {
    // SAFETY: as required above.
    unsafe {
        system::pthread_mutex_unlock(mutex);
        let result = call(Call::Wait, [condition, deadline], &[]);
        pthread_mutex_lock(mutex);
        -result as i32
    }
}

/// # Safety
/// The contract of the system call `futex`.
pub(super) unsafe fn futex(address: i64, operation: i32, value: u32, timeout: i64) -> i64 {
    const WAIT: i32 = 0;
    const WAIT_BITSET: i32 = 9;
    let operation = operation & 0x7f;
    if operation != WAIT && operation != WAIT_BITSET {
        post(Call::Wake, [address], &[]);
        return 0;
    }
    // SAFETY: as required above.
    let (word, timeout) = unsafe {
        (
            &*(address as *const AtomicU32),
            (timeout as *const Timespec).as_ref(),
        )
    };
    let deadline = timeout.map_or(NO_DEADLINE, |time| match operation {
        WAIT => now_ns().saturating_add(time.total_ns()),
        _ => deadline_at(time),
    });
    match word.load(Relaxed) == value {
        true => call(Call::Wait, [address, deadline], &[]),
        false => -system::EAGAIN,
    }
}

replace! {
    fn pthread_create(id: &mut usize, attributes: usize, start: usize, argument: usize) -> i32 {
        let task = call(Call::Thread, [], &[]);
        let Some(thread) = THREADS.get(task as usize) else {
            return -task as i32;
        };
        thread.start.store(start, Relaxed);
        thread.value.store(argument, Relaxed);
        // SAFETY: the caller's contract, and the signature of glibc.
        let error = unsafe {
            hidden!(c"pthread_create" as fn(*mut usize, usize, Start, usize) -> i32)(id, attributes, run, task as usize)
        };
        if error != 0 {
            post(Call::Cancel, [task], &[]);
            return error;
        }
        // The C library reuses the ids of threads that have ended.
        if let Some((_, ended)) = Thread::find(*id) {
            ended.id.store(0, Relaxed);
        }
        thread.id.store(*id, Relaxed);
        thread.is_running.store(true, Relaxed);
        0
    }

    /// The real thread stays, without a turn. It may be about to crash, or hold a lock of the C library.
    fn pthread_cancel(id: usize) -> i32 {
        if let Some((task, thread)) = Thread::find(id).filter(|(_, it)| it.is_running.load(Relaxed)) {
            thread.end(usize::MAX);
            post(Call::Cancel, [task as i64], &[]);
        }
        0
    }

    fn pthread_exit(result: usize) -> ! {
        THREADS[running()].end(result);
        give_up_turn(Call::Cancel, [running() as i64], &[]);
        loop {
            // SAFETY: it has no arguments.
            unsafe { kernel(system::PAUSE, []) };
        }
    }

    fn pthread_join(id: usize, result: Option<&mut usize>) -> i32 {
        if let Some((_, thread)) = Thread::find(id) {
            while thread.id.load(Relaxed) == id && thread.is_running.load(Relaxed) {
                call(Call::Wait, [thread.address(), NO_DEADLINE], &[]);
            }
            if let Some(result) = result {
                *result = thread.value.load(Relaxed);
            }
        }
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe { hidden!(c"pthread_detach" as fn(usize) -> i32)(id) }
    }

    /// A server that crashes within its crash report relies on `EDEADLK`. Only a lock that may wait reports that, so we try
    /// one whose time is over.
    fn pthread_mutex_lock(mutex: *mut u8) -> i32 {
        const ETIMEDOUT: i32 = 110;
        // SAFETY: the caller's contract.
        lock(|| match unsafe { system::pthread_mutex_timedlock(mutex, &[0, 0]) } {
            ETIMEDOUT => EBUSY,
            result => result,
        })
    }

    fn pthread_rwlock_rdlock(rwlock: *mut u8) -> i32 {
        // SAFETY: the caller's contract.
        lock(|| unsafe { system::pthread_rwlock_tryrdlock(rwlock) })
    }

    fn pthread_rwlock_wrlock(rwlock: *mut u8) -> i32 {
        // SAFETY: the caller's contract.
        lock(|| unsafe { system::pthread_rwlock_trywrlock(rwlock) })
    }

    fn pthread_cond_wait(condition: i64, mutex: *mut u8) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { wait(condition, mutex, NO_DEADLINE) }
    }

    fn pthread_cond_timedwait(condition: i64, mutex: *mut u8, until: &Timespec) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { wait(condition, mutex, deadline_at(until)) }
    }

    fn pthread_cond_clockwait(condition: i64, mutex: *mut u8, _clock: i32, until: &Timespec) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { wait(condition, mutex, deadline_at(until)) }
    }

    fn pthread_cond_broadcast(condition: i64) -> i32 {
        post(Call::Wake, [condition], &[]);
        0
    }

    /// It wakes all threads, which POSIX allows.
    fn pthread_cond_signal(condition: i64) -> i32 {
        post(Call::Wake, [condition], &[]);
        0
    }
}
