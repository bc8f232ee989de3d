//! Processes: their start and end, forks and signals. A server sees only simulated process ids, so it cannot send a signal
//! to another program.

use core::ffi::{CStr, c_char};
use core::sync::atomic::Ordering::Relaxed;

use super::system::{self, kernel, with_errno};
use super::turn::{call, call_into, exits_with, post, shared, wait_for_first_turn};
use super::{clock, threads, unsupported};
use crate::{Call, Refusal};

#[cfg_attr(preloaded, used, unsafe(link_section = ".init_array"))]
static AT_START: extern "C" fn() = start;

extern "C" fn start() {
    unsupported::catch_system_calls();
    system::__cxa_atexit(end, 0, 0);
    // Later, an allocator may read the clock while it holds its lock.
    clock::callers();
    threads::adopt_main(0);
    // The simulator learns that the shim was loaded.
    call(Call::Compute, [], &[]);
}

extern "C" fn end() {
    // SAFETY: it has no arguments.
    exits_with(unsafe { kernel(system::GETPID, []) });
}

/// The kernel ends a child with its parent only on request, and that request is not inherited.
fn end_with(parent: i64) {
    let (set_death_signal, sigkill) = (1, 9);
    // SAFETY: these calls use no memory.
    unsafe {
        kernel(system::PRCTL, [set_death_signal, sigkill]);
        if kernel(system::GETPPID, []) != parent {
            kernel(system::EXIT_GROUP, [1]);
        }
    }
}

replace! {
    fn _exit(code: i32) -> ! {
        end();
        // SAFETY: it uses no memory.
        unsafe { kernel(system::EXIT_GROUP, [code.into()]) };
        system::abort()
    }

    fn getpid() -> i32 {
        shared().pid.load(Relaxed) as i32
    }

    fn fork() -> i32 {
        let mut pid = [0; 4];
        let task = call_into(Call::Fork, [], &[], &mut pid);
        if task < 0 {
            return with_errno(task) as i32;
        }
        // SAFETY: `getpid` uses no memory. The caller's contract, and the signature of glibc.
        let (parent, child) = unsafe { (kernel(system::GETPID, []), hidden!(c"fork" as fn() -> i32)()) };
        if child == 0 {
            end_with(parent);
            threads::adopt_main(task as usize);
            wait_for_first_turn(task as usize);
            return 0;
        }
        post(Call::Forked, [task, child.into()], &[]);
        if child < 0 { child } else { i32::from_ne_bytes(pid) }
    }

    /// The simulator decides when a child has ended. Then the real one is about to end, and we wait for its status.
    fn waitpid(which: i32, status: *mut i32, flags: i32) -> i32 {
        const WNOHANG: i32 = 1;
        let mut real = [0; 4];
        let pid = call_into(Call::WaitChild, [which.into(), (flags & WNOHANG == 0).into()], &[], &mut real);
        if pid > 0 {
            // SAFETY: the caller's contract.
            unsafe { kernel(system::WAIT4, [i32::from_ne_bytes(real).into(), status as i64]) };
        }
        with_errno(pid) as i32
    }

    fn wait3(status: *mut i32, flags: i32, _usage: usize) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { waitpid(-1, status, flags) }
    }

    fn wait4(which: i32, status: *mut i32, flags: i32, _usage: usize) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { waitpid(which, status, flags) }
    }

    fn wait(status: *mut i32) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { waitpid(-1, status, 0) }
    }

    fn kill(pid: i32, signal: i32) -> i32 {
        match pid as u32 == shared().pid.load(Relaxed) {
            true => system::raise(signal),
            false if pid <= 0 => with_errno(unsupported::refuse("kill of a process group")) as i32,
            false => with_errno(call(Call::Kill, [pid.into(), signal.into()], &[])) as i32,
        }
    }

    fn vfork() -> i32 {
        // SAFETY: the caller's contract is stricter than that of `fork`.
        unsafe { fork() }
    }

    fn posix_spawn(_pid: usize, path: *const c_char) -> i32 {
        // SAFETY: the caller's contract.
        -unsafe { refuse(path) } as i32
    }

    fn posix_spawnp(_pid: usize, name: *const c_char) -> i32 {
        // SAFETY: the caller's contract.
        -unsafe { refuse(name) } as i32
    }

    fn popen(command: *const c_char) -> usize {
        // SAFETY: the caller's contract.
        with_errno(unsafe { refuse(command) });
        0
    }
}

/// Defines functions that fail. Their first argument names a program.
macro_rules! refuse {
    ($($name:ident)*) => {replace! {$(
        fn $name(program: *const c_char) -> i32 {
            // SAFETY: the caller's contract.
            with_errno(unsafe { refuse(program) }) as i32
        }
    )*}};
}

refuse!(execve execv execvp execvpe execl execle execlp system);

/// Another program would run outside of the simulation, and a command must not start one anyway (`DEBUG RESTART`).
///
/// # Safety
/// `program` must be null or a C string.
pub(super) unsafe fn refuse(program: *const c_char) -> i64 {
    if !program.is_null() {
        // SAFETY: as required above.
        let name = unsafe { CStr::from_ptr(program) }.to_bytes();
        post(Call::Refused, [Refusal::Program as i64], name);
    }
    -system::EACCES
}
