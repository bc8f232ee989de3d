//! Starts a server as a confined process with the shim, and takes turns with it.
//!
//! This crate has the unsafe code of the simulator's side, and knows nothing of Redis or of simulated time. On platforms
//! that the shim does not support, it has the same functions, and none of them starts a process.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod unsupported;

use std::path::Path;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::{OneCore, Process, output_of};
pub use redrill_shim as shim;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use unsupported::{OneCore, Process, output_of};

/// Whether this build can start processes.
#[must_use]
pub fn is_supported() -> bool {
    !shim::LIBRARY.is_empty()
}

/// What to start.
#[derive(Clone, Copy, Debug)]
pub struct Start<'a> {
    pub program: &'a Path,
    pub arguments: &'a [&'a str],
    /// Its standard input.
    pub input: &'a [u8],
    /// Its working directory, and the only place where it may write.
    pub folder: &'a Path,
}

/// How a turn ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Turn {
    /// The task made a call.
    Called,
    /// Its process ended without a call, for example because of a signal.
    Died,
    /// It used the processor for seconds without a call.
    Spins,
    /// It waited for seconds in the real kernel.
    Hangs,
}

/// How a process ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ended {
    Exit(i32),
    Signal(i32),
}
