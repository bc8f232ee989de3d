//! Signals between a test and its child.

use std::io;
use std::process::Child;
use std::sync::atomic::{AtomicBool, Ordering};

pub use libc::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM};

/// Sends a signal to a child that leads a process group, and to the processes that it has started.
pub fn send(child: &Child, signal: i32) {
    // SAFETY: it uses no memory.
    unsafe { libc::killpg(child.id() as libc::pid_t, signal) };
}

/// From now on, `SIGTERM` sets the flag instead of ending the process. The handlers of tokio keep working.
pub fn note_termination(flag: &'static AtomicBool) -> io::Result<()> {
    // SAFETY: a handler may store into an atomic.
    unsafe { signal_hook_registry::register(SIGTERM, || flag.store(true, Ordering::Relaxed)) }
        .map(drop)
}
