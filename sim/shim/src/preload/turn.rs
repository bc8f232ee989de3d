//! Sends calls to the simulator, and waits for the next turn.

use core::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use core::sync::atomic::{AtomicPtr, AtomicU32};

use super::system::{self, kernel};
use super::{clock, signals};
use crate::call::HEAD;
use crate::{Buffer, Call, Request, SHARED_FD, SHIM_FD, Shared, TASKS};

/// The most bytes of one call.
pub(super) const MOST_BYTES: usize = Buffer::CAPACITY / 2;

const FUTEX_WAIT: i64 = 0;
const FUTEX_WAKE: i64 = 1;

static SHARED: AtomicPtr<Shared> = AtomicPtr::new(core::ptr::null_mut());

/// Maps the shared memory at its first use, because the constructors of other libraries run before ours.
pub(super) fn shared() -> &'static Shared {
    if SHARED.load(Relaxed).is_null() {
        SHARED.store(map(), Relaxed);
    }
    // SAFETY: the mapping has the size of `Shared` and is never removed. `Shared` is valid with any bits.
    unsafe { &*SHARED.load(Relaxed) }
}

#[cold]
fn map() -> *mut Shared {
    let (length, read_and_write, map_shared) = (size_of::<Shared>() as i64, 3, 1);
    let arguments = [0, length, read_and_write, map_shared, SHARED_FD.into()];
    // SAFETY: a new mapping replaces no memory, and both descriptors were opened for the shim.
    unsafe {
        let address = kernel(system::MMAP, arguments);
        if address < 0 {
            system::abort();
        }
        kernel(system::CLOSE, [SHARED_FD.into()]);
        kernel(system::CLOSE, [SHIM_FD.into()]);
        address as *mut Shared
    }
}

pub(super) fn running() -> usize {
    shared().running.load(Relaxed) as usize % TASKS
}

/// Queues a call that has no result.
pub(super) fn post<const N: usize>(call: Call, numbers: [i64; N], bytes: &[u8]) {
    if shared().requests.room() < MOST_BYTES + 2 * HEAD + bytes.len() {
        self::call(Call::Compute, [], &[]);
    }
    push(call, numbers, bytes);
}

/// Makes a call, and returns its result when the task gets the turn again.
pub(super) fn call<const N: usize>(call: Call, numbers: [i64; N], bytes: &[u8]) -> i64 {
    call_into(call, numbers, bytes, &mut [])
}

/// As [`call`], and copies the bytes of the result to `reply`.
pub(super) fn call_into<const N: usize>(
    call: Call,
    numbers: [i64; N],
    bytes: &[u8],
    reply: &mut [u8],
) -> i64 {
    let (task, may_wait) = (running(), may_wait(call));
    if call != Call::Compute {
        clock::end_loop();
    }
    loop {
        if may_wait {
            system::pthread_testcancel();
        }
        push(call, numbers, bytes);
        shared().simulator.store(1, Release);
        futex(&shared().simulator, FUTEX_WAKE, 1);
        wait_for_turn(task);
        let result = shared().result.load(Relaxed);
        shared().reply.copy_to(0, reply);
        // A handler may make calls itself, so it runs after we have read the result.
        let restarts = signals::deliver().restarts(call, &numbers);
        if !(restarts && may_wait && result == -system::EINTR) {
            return result;
        }
    }
}

/// These are the cancellation points, and their deadlines are absolute, so we can repeat them. Those who use
/// [`Call::Wait`] must first look at their lock again.
fn may_wait(call: Call) -> bool {
    use Call::{Accept, Connect, EpollWait, Peek, Poll, Read, Sleep, WaitChild, Write};
    matches!(
        call,
        Accept | Connect | EpollWait | Peek | Poll | Read | Sleep | WaitChild | Write
    )
}

/// The running task has begun to exit. It keeps its turn, and may make calls, until the real thread or process with this id
/// has ended. No code of ours could give up the turn late enough: the C library runs destructors after all of it.
pub(super) fn exits_with(real_id: i64) {
    shared().exiting[running()].store(real_id as u32, Release);
    futex(&shared().simulator, FUTEX_WAKE, 1);
}

/// A new thread or child waits here.
pub(super) fn wait_for_first_turn(task: usize) {
    wait_for_turn(task);
    signals::deliver();
}

fn wait_for_turn(task: usize) {
    let turn = &shared().turns[task % TASKS];
    while turn.swap(0, Acquire) == 0 {
        futex(turn, FUTEX_WAIT, 0);
    }
}

fn push<const N: usize>(call: Call, given: [i64; N], bytes: &[u8]) {
    let request = Request {
        call,
        numbers: core::array::from_fn(|index| given.get(index).copied().unwrap_or(0)),
        bytes: &bytes[..bytes.len().min(MOST_BYTES)],
    };
    shared().requests.push(&request.head());
    shared().requests.push(request.bytes);
}

fn futex(word: &AtomicU32, operation: i64, value: i64) {
    // SAFETY: the word is valid, and there is no timeout.
    unsafe { kernel(system::FUTEX, [word.as_ptr() as i64, operation, value]) };
}
