//! The shim: a library that is preloaded into an unmodified server, and replaces the functions of the C library for time,
//! sockets, threads, children and randomness.
//!
//! It decides as little as possible. It turns a function call into a [`Call`], and the simulator, which is safe Rust, plays
//! the kernel. The price of a call is two context switches. So calls that cannot fail are only queued, and the simulator
//! prepares the answers to `read` and `write` in [`Shared`] memory. Then one turn of a server's event loop needs one call.
//!
//! Only one thread of a simulated host runs at a time, and never at the same time as the simulator. All unsafe code here
//! relies on this.

#![no_std]

mod call;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[cfg_attr(not(preloaded), allow(dead_code, reason = "only linted"))]
mod preload;
mod shared;

pub use call::{Call, NO_DEADLINE, Refusal, Request, Requests, SIGCANCEL, THREAD_ENDS};
pub use shared::{Buffer, OBJECTS, SHARED_FD, SHIM_FD, Shared, Shortcut, TASKS};

/// The shim as a shared library. It is empty on platforms that the shim does not support.
#[cfg(not(preloaded))]
pub static LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/shim.so"));
