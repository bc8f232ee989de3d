//! Threads are real, but each one runs only while it has the turn. So none may block in the real kernel.
//!
//! A thread ends as on Linux, through the C library, with its cleanup handlers and destructors. It only tells the simulator
//! to watch for that.

use core::ptr::null_mut;
use core::sync::atomic::AtomicUsize;
use core::sync::atomic::Ordering::Relaxed;

use super::clock::deadline_at;
use super::system::{self, EBUSY, EDEADLK, ETIMEDOUT, Timespec, kernel};
use super::turn::{call, exits_with, post, running, wait_for_first_turn};
use super::unsupported::refuse;
use crate::{Call, NO_DEADLINE, SIGCANCEL, TASKS, THREAD_ENDS};

type Start = unsafe extern "C" fn(usize) -> usize;

const CANCELED: usize = usize::MAX;

struct Thread {
    /// Its `pthread_t`.
    id: AtomicUsize,
    start: AtomicUsize,
    argument: AtomicUsize,
}

/// By task.
static THREADS: [Thread; TASKS] = [const {
    Thread {
        id: AtomicUsize::new(0),
        start: AtomicUsize::new(0),
        argument: AtomicUsize::new(0),
    }
}; TASKS];

/// The `pthread_t` of the main thread of this process; the same once it has ended, and its result then.
static MAIN: AtomicUsize = AtomicUsize::new(0);
static ENDED_MAIN: AtomicUsize = AtomicUsize::new(0);
static RESULT_OF_MAIN: AtomicUsize = AtomicUsize::new(0);

fn task_of(id: usize) -> Option<usize> {
    THREADS.iter().position(|it| it.id.load(Relaxed) == id)
}

fn begin_to_exit() {
    // SAFETY: it has no arguments.
    exits_with(unsafe { kernel(system::GETTID, []) });
}

unsafe extern "C" fn run(task: usize) -> usize {
    wait_for_first_turn(task);
    let thread = &THREADS[task % TASKS];
    // SAFETY: `pthread_create` has stored a `Start` and its argument.
    let result = unsafe {
        let start = core::mem::transmute::<usize, Start>(thread.start.load(Relaxed));
        start(thread.argument.load(Relaxed))
    };
    begin_to_exit();
    result
}

/// The running thread is the only one of a new process.
pub(super) fn adopt_main(task: usize) {
    THREADS.iter().for_each(|it| it.id.store(0, Relaxed));
    THREADS[task % TASKS]
        .id
        .store(system::pthread_self(), Relaxed);
    MAIN.store(system::pthread_self(), Relaxed);
}

/// The main thread really stays, without a turn, because the simulator takes its end for that of the process.
fn end_main(task: usize, result: usize) {
    ENDED_MAIN.store(MAIN.load(Relaxed), Relaxed);
    RESULT_OF_MAIN.store(result, Relaxed);
    post(Call::Remove, [task as i64, 1], &[]);
    post(Call::Wake, [THREAD_ENDS], &[]);
}

/// Another thread has cancelled this one. The C library knows whether it ends now, at a cancellation point, or never.
pub(super) fn cancel_self() {
    begin_to_exit();
    // SAFETY: the signature of glibc. Our frames have nothing to drop.
    unsafe { hidden!(c"pthread_cancel" as fn(usize) -> i32)(system::pthread_self()) };
}

/// # Safety
/// The contract of `pthread_join`.
unsafe fn join(id: usize, mut result: Option<&mut usize>, deadline: i64) -> i32 {
    if id == system::pthread_self() {
        return EDEADLK;
    }
    while id != ENDED_MAIN.load(Relaxed) {
        let to = result
            .as_deref_mut()
            .map_or(null_mut(), core::ptr::from_mut);
        // SAFETY: as required above.
        match unsafe { system::pthread_tryjoin_np(id, to) } {
            EBUSY => system::pthread_testcancel(),
            error => return error,
        }
        if call(Call::Wait, [THREAD_ENDS, deadline], &[]) == -i64::from(ETIMEDOUT) {
            return ETIMEDOUT;
        }
    }
    if let Some(result) = result {
        *result = RESULT_OF_MAIN.load(Relaxed);
    }
    0
}

replace! {
    fn pthread_create(id: &mut usize, attributes: usize, start: usize, argument: usize) -> i32 {
        let task = call(Call::Thread, [], &[]);
        let Some(thread) = THREADS.get(task as usize) else {
            return -task as i32;
        };
        thread.start.store(start, Relaxed);
        thread.argument.store(argument, Relaxed);
        // SAFETY: the caller's contract, and the signature of glibc.
        let error = unsafe {
            hidden!(c"pthread_create" as fn(*mut usize, usize, Start, usize) -> i32)(id, attributes, run, task as usize)
        };
        if error != 0 {
            post(Call::Remove, [task, 0], &[]);
            return error;
        }
        // The C library reuses the ids of threads that have ended.
        if let Some(ended) = task_of(*id) {
            THREADS[ended].id.store(0, Relaxed);
        }
        thread.id.store(*id, Relaxed);
        0
    }

    /// A server cancels its main thread only for a crash report, so its cleanup handlers are not missed.
    fn pthread_cancel(id: usize) -> i32 {
        match task_of(id) {
            Some(task) if id == MAIN.load(Relaxed) => end_main(task, CANCELED),
            Some(_) if id == system::pthread_self() => cancel_self(),
            Some(task) => post(Call::Signal, [task as i64, SIGCANCEL.into()], &[]),
            None => {}
        }
        0
    }

    fn pthread_exit(result: usize) -> ! {
        if system::pthread_self() == MAIN.load(Relaxed) {
            refuse("pthread_exit in the main thread");
            end_main(running(), result);
            call(Call::Compute, [], &[]);
        }
        begin_to_exit();
        // SAFETY: the caller's contract, and the signature of glibc. Our frames have nothing to drop.
        unsafe { hidden!(c"pthread_exit" as fn(usize) -> !)(result) }
    }

    fn pthread_join(id: usize, result: Option<&mut usize>) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { join(id, result, NO_DEADLINE) }
    }

    fn pthread_timedjoin_np(id: usize, result: Option<&mut usize>, until: Option<&Timespec>) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { join(id, result, until.map_or(NO_DEADLINE, deadline_at)) }
    }

    fn pthread_clockjoin_np(id: usize, result: Option<&mut usize>, _clock: i32, until: Option<&Timespec>) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { pthread_timedjoin_np(id, result, until) }
    }

    /// A real signal would run its handler in a thread that does not have the turn.
    fn pthread_kill(id: usize, signal: i32) -> i32 {
        match task_of(id) {
            _ if signal == 0 => {}
            _ if id == system::pthread_self() => _ = system::raise(signal),
            Some(task) => post(Call::Signal, [task as i64, signal.into()], &[]),
            None => {}
        }
        0
    }
}
