//! Processes: their start and end, forks and signals. A server sees only simulated process ids, so it cannot send a signal
//! to another program.

use core::sync::atomic::Ordering::Relaxed;

use super::clock;
use super::system::{self, kernel, with_errno};
use super::turn::{call, call_into, give_up_turn, post, shared, wait_for_turn};
use crate::Call;

#[cfg_attr(preloaded, used, unsafe(link_section = ".init_array"))]
static AT_START: extern "C" fn() = start;

extern "C" fn start() {
    // This is the first exit handler, so it runs last.
    system::__cxa_atexit(end, 0, 0);
    // Later, an allocator may read the clock while it holds its lock.
    clock::callers();
    // The simulator learns that the shim was loaded.
    call(Call::Compute, [], &[]);
}

extern "C" fn end() {
    give_up_turn(Call::Exit, [], &[]);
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
            wait_for_turn(task as usize);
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

    fn kill(pid: i32, signal: i32) -> i32 {
        match pid as u32 == shared().pid.load(Relaxed) {
            true => system::raise(signal),
            false => with_errno(call(Call::Kill, [pid.into(), signal.into()], &[])) as i32,
        }
    }

    /// A command must not start a program (`DEBUG RESTART`).
    fn execve(_path: usize, _arguments: usize, _environment: usize) -> i32 {
        with_errno(-system::EACCES) as i32
    }
}
