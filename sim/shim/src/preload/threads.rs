//! Threads are real, but each one runs only while it has the turn. So none may block in the real kernel.

use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicBool, AtomicUsize};

use super::system::{self, kernel};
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

/// So that other threads can send signals to the main one.
pub(super) fn adopt_main() {
    THREADS[0].id.store(system::pthread_self(), Relaxed);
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

    /// A real signal would run its handler in a thread that does not have the turn.
    fn pthread_kill(id: usize, signal: i32) -> i32 {
        match Thread::find(id) {
            _ if signal == 0 => {}
            _ if id == system::pthread_self() => _ = system::raise(signal),
            Some((task, _)) => post(Call::Signal, [task as i64, signal.into()], &[]),
            None => {}
        }
        0
    }
}
