//! What cannot be simulated gets to the simulator by name.
//!
//! The seccomp filter answers a system call that may not pass with `SIGSYS`. If that signal were blocked, or had another
//! handler, the name would be lost. So the process cannot change either.

use core::ffi::c_char;
use core::ptr::{from_ref, null, null_mut};

use super::descriptors::Object;
use super::signals::{Action, Set, bit};
use super::sockets;
use super::system::{self, kernel, with_errno};
use super::turn::{call, post};
use crate::Call;

const SIGCHLD: i32 = 17;
const SIGSYS: i32 = 31;

/// The start of a `siginfo_t` of `SIGSYS`.
#[repr(C)]
struct Cause {
    unused: [u64; 3],
    number: u32,
    architecture: u32,
}

/// The start of a `ucontext_t`.
#[repr(C)]
struct Registers {
    unused: [i64; 13],
    first: i64,
    second: i64,
    preserved: [i64; 2],
    third: i64,
    result: i64,
}

/// Ends the run.
pub(super) fn refuse(function: &str) -> i64 {
    call(Call::Unsupported, [-1], function.as_bytes())
}

pub(super) fn ignore(what: &str) {
    post(Call::Ignored, [], what.as_bytes());
}

pub(super) fn catch_system_calls() {
    let (with_cause, not_deferred, unblock) = (0x4, 0x4000_0000, 1);
    let action = Action {
        handler: caught as *const () as usize,
        mask: without_sigsys(&[u64::MAX; 16]),
        flags: with_cause | not_deferred,
        restorer: 0,
    };
    // SAFETY: the handler has the signature for these flags, and the kernel's set has 8 bytes.
    unsafe {
        system::__sigaction(SIGSYS, &raw const action, null_mut());
        kernel(
            system::SIGPROCMASK,
            [unblock, from_ref(&bit(SIGSYS)) as i64, 0, 8],
        );
    }
}

/// All other signals are blocked here, so one that the thread sends to itself arrives afterwards, when it has the turn.
extern "C" fn caught(_signal: i32, cause: &Cause, registers: &mut Registers) {
    const X86_64: u32 = 0xc000_003e;
    // SAFETY: they have no arguments.
    let own = unsafe { [kernel(system::GETPID, []), kernel(system::GETTID, [])] };
    let is_to_itself = [registers.first, registers.second].map(|it| i64::from(it as i32)) == own;
    registers.result = match i64::from(cause.number) {
        _ if cause.architecture != X86_64 => refuse("int 0x80"),
        system::TGKILL if is_to_itself => call(Call::Raise, [own[1], registers.third], &[]),
        system::SOCKET if sockets::is_parsing() => -system::EACCES,
        number => call(Call::Unsupported, [number], &[]),
    };
}

fn without_sigsys(set: &Set) -> Set {
    let mut set = *set;
    set[0] &= !bit(SIGSYS);
    set
}

/// Whether a process may set this handler.
fn accepts(signal: i32, handler: usize) -> bool {
    match (signal, handler) {
        (SIGCHLD, 2..) => ignore("a handler of SIGCHLD"),
        (SIGSYS, 2..) => ignore("a handler of SIGSYS"),
        _ => {}
    }
    signal != SIGSYS
}

replace! {
    fn sigaction(signal: i32, new: Option<&Action>, old: *mut Action) -> i32 {
        let new = new.filter(|it| accepts(signal, it.handler));
        let new = new.map(|it| Action { mask: without_sigsys(&it.mask), ..*it });
        // SAFETY: the caller's contract.
        unsafe { system::__sigaction(signal, new.as_ref().map_or(null(), from_ref), old) }
    }

    fn signal(signal: i32, handler: usize) -> usize {
        match accepts(signal, handler) {
            // SAFETY: the caller's contract, and the signature of glibc.
            true => unsafe { hidden!(c"signal" as fn(i32, usize) -> usize)(signal, handler) },
            false => 0,
        }
    }

    fn pthread_sigmask(how: i32, new: Option<&Set>, old: *mut Set) -> i32 {
        let new = new.map(without_sigsys);
        let new = new.as_ref().map_or(null(), from_ref);
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe { hidden!(c"pthread_sigmask" as fn(i32, *const Set, *mut Set) -> i32)(how, new, old) }
    }

    fn sigprocmask(how: i32, new: Option<&Set>, old: *mut Set) -> i32 {
        // SAFETY: the caller's contract.
        with_errno(-i64::from(unsafe { pthread_sigmask(how, new, old) })) as i32
    }

    /// Before 2.34, glibc blocks all signals during this call, and then a child would die of `SIGSYS`.
    fn raise(signal: i32) -> i32 {
        // SAFETY: these calls use no memory.
        with_errno(unsafe {
            kernel(system::TGKILL, [kernel(system::GETPID, []), kernel(system::GETTID, []), signal.into()])
        }) as i32
    }

    /// The filter refuses the next two as well, but under the name of their system call.
    fn killpg(_group: i32, _signal: i32) -> i32 {
        with_errno(refuse("killpg")) as i32
    }

    fn sigqueue(_pid: i32, _signal: i32, _value: usize) -> i32 {
        with_errno(refuse("sigqueue")) as i32
    }

    /// Its thread would run without a turn.
    fn thrd_create(_id: usize, _start: usize, _argument: usize) -> i32 {
        refuse("thrd_create") as i32
    }

    /// A stream reads and writes inside the C library, where a simulated descriptor is only `/dev/null`.
    fn fdopen(fd: i32, mode: *const c_char) -> usize {
        if Object::of(fd).is_some() {
            refuse("fdopen of a socket or a pipe");
        }
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe { hidden!(c"fdopen" as fn(i32, *const c_char) -> usize)(fd, mode) }
    }
}
