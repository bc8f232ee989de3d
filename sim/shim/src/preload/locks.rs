//! How threads wait for each other. They wait for the simulator, because one that blocked in the real kernel would keep the
//! turn.

use core::sync::atomic::AtomicU32;
use core::sync::atomic::Ordering::Relaxed;

use super::clock::{deadline_at, now_ns};
use super::system::{self, EBUSY, ETIMEDOUT, Timespec, with_errno};
use super::turn::{call, post};
use crate::{Call, NO_DEADLINE};

/// What we keep in a `pthread_barrier_t`.
#[repr(C)]
pub(super) struct Barrier {
    threads: AtomicU32,
    arrivals: AtomicU32,
}

/// Tries to take a lock until no other thread holds it.
fn lock(deadline: i64, mut attempt: impl FnMut() -> i32) -> i32 {
    loop {
        match attempt() {
            EBUSY if now_ns() >= deadline => return ETIMEDOUT,
            EBUSY => call(Call::Contend, [deadline], &[]),
            result => return result,
        };
    }
}

/// A server that crashes within its crash report relies on `EDEADLK`. Only a lock that may wait reports that, so we also try
/// one whose time is over. That cannot come first: finding it allocates memory, for which an allocator takes a mutex.
///
/// # Safety
/// The contract of `pthread_mutex_lock`.
unsafe fn lock_mutex(mutex: *mut u8, deadline: i64) -> i32 {
    // SAFETY: as required above, and the signature of glibc.
    lock(deadline, || unsafe {
        match system::pthread_mutex_trylock(mutex) {
            EBUSY => match hidden!(
                c"pthread_mutex_timedlock" as fn(*mut u8, *const [i64; 2]) -> i32
            )(mutex, &[0, 0])
            {
                ETIMEDOUT => EBUSY,
                result => result,
            },
            result => result,
        }
    })
}

/// # Safety
/// The contract of `pthread_cond_wait`.
unsafe fn wait(condition: i64, mutex: *mut u8, deadline: i64) -> i32 {
    // SAFETY: as required above.
    unsafe {
        system::pthread_testcancel();
        system::pthread_mutex_unlock(mutex);
        let result = call(Call::Wait, [condition, deadline], &[]);
        pthread_mutex_lock(mutex);
        system::pthread_testcancel();
        // A signal is no error here, and callers expect to wake without a reason.
        if result == -system::EINTR {
            0
        } else {
            -result as i32
        }
    }
}

/// # Safety
/// The contract of the system call `futex`.
pub(super) unsafe fn futex(address: i64, operation: i32, value: u32, timeout: i64) -> i64 {
    const WAIT: i32 = 0;
    const WAIT_BITSET: i32 = 9;
    const PRIVATE: i32 = 0x80;
    let (is_shared, operation) = (operation & PRIVATE == 0, operation & 0x7f);
    if operation != WAIT && operation != WAIT_BITSET {
        post(Call::Wake, [address, is_shared.into()], &[]);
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

/// # Safety
/// The contract of `sem_wait`.
unsafe fn take(semaphore: i64, deadline: i64) -> i32 {
    // SAFETY: as required above.
    while unsafe { system::sem_trywait(semaphore) } != 0 {
        system::pthread_testcancel();
        let result = call(Call::Wait, [semaphore, deadline], &[]);
        system::pthread_testcancel();
        if result < 0 {
            return with_errno(result) as i32;
        }
    }
    0
}

replace! {
    fn pthread_mutex_lock(mutex: *mut u8) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { lock_mutex(mutex, NO_DEADLINE) }
    }

    fn pthread_mutex_timedlock(mutex: *mut u8, until: &Timespec) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { lock_mutex(mutex, deadline_at(until)) }
    }

    fn pthread_mutex_clocklock(mutex: *mut u8, _clock: i32, until: &Timespec) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { lock_mutex(mutex, deadline_at(until)) }
    }

    fn pthread_spin_lock(spin: *mut u8) -> i32 {
        // SAFETY: the caller's contract.
        lock(NO_DEADLINE, || unsafe { system::pthread_spin_trylock(spin) })
    }

    /// The C library would wait in the real kernel for a thread that is running the function.
    fn pthread_once(state: &AtomicU32, function: usize) -> i32 {
        const IN_PROGRESS: u32 = 1;
        lock(NO_DEADLINE, || if state.load(Relaxed) & IN_PROGRESS == 0 { 0 } else { EBUSY });
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe { hidden!(c"pthread_once" as fn(*const AtomicU32, usize) -> i32)(state, function) }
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

    fn sem_wait(semaphore: i64) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { take(semaphore, NO_DEADLINE) }
    }

    fn sem_timedwait(semaphore: i64, until: &Timespec) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { take(semaphore, deadline_at(until)) }
    }

    fn sem_clockwait(semaphore: i64, _clock: i32, until: &Timespec) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { take(semaphore, deadline_at(until)) }
    }

    fn sem_post(semaphore: i64) -> i32 {
        post(Call::Wake, [semaphore, 1], &[]);
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe { hidden!(c"sem_post" as fn(i64) -> i32)(semaphore) }
    }

    fn pthread_barrier_init(barrier: &Barrier, _attributes: usize, threads: u32) -> i32 {
        barrier.threads.store(threads, Relaxed);
        barrier.arrivals.store(0, Relaxed);
        0
    }

    /// The last thread may free the barrier at once, so the others do not look at it again.
    fn pthread_barrier_wait(barrier: &Barrier) -> i32 {
        const LAST_THREAD: i32 = -1;
        let address = core::ptr::from_ref(barrier) as i64;
        if barrier.arrivals.fetch_add(1, Relaxed) + 1 < barrier.threads.load(Relaxed) {
            while call(Call::Wait, [address, NO_DEADLINE], &[]) != 0 {}
            return 0;
        }
        barrier.arrivals.store(0, Relaxed);
        post(Call::Wake, [address], &[]);
        LAST_THREAD
    }

    fn pthread_barrier_destroy(_barrier: usize) -> i32 {
        0
    }
}

/// Defines the three ways to take one side of a `pthread_rwlock_t`.
macro_rules! rwlock {
    ($attempt:ident: $plain:ident $timed:ident $with_clock:ident) => {
        replace! {
            fn $plain(rwlock: *mut u8) -> i32 {
                // SAFETY: the caller's contract.
                lock(NO_DEADLINE, || unsafe { system::$attempt(rwlock) })
            }

            fn $timed(rwlock: *mut u8, until: &Timespec) -> i32 {
                // SAFETY: the caller's contract.
                lock(deadline_at(until), || unsafe { system::$attempt(rwlock) })
            }

            fn $with_clock(rwlock: *mut u8, _clock: i32, until: &Timespec) -> i32 {
                // SAFETY: the caller's contract.
                unsafe { $timed(rwlock, until) }
            }
        }
    };
}

rwlock!(pthread_rwlock_tryrdlock: pthread_rwlock_rdlock pthread_rwlock_timedrdlock pthread_rwlock_clockrdlock);
rwlock!(pthread_rwlock_trywrlock: pthread_rwlock_wrlock pthread_rwlock_timedwrlock pthread_rwlock_clockwrlock);
