//! All unsafe code of the crate: thin wrappers of the system calls that the tracer itself makes.

#![allow(unsafe_code)]

mod clock;
mod hangups;
mod spawn;
mod thread;
pub(super) mod vdso;

pub(super) use clock::Clock;
pub(super) use hangups::{Hangups, peer_of};
pub(super) use spawn::{raise_limit_of_files, spawn};
pub(super) use thread::{Registers, SignalInfo, Stop, Thread};
