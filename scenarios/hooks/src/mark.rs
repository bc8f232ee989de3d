//! A number that a thread passes on to the threads that it starts.
//!
//! A thread-local variable is not inherited, and replacing `pthread_create` would break sanitizers. But POSIX lets a thread
//! inherit its mask of signals. So each bit of the number blocks a signal that tests do not use.

use std::ptr::{null, null_mut};

use libc::c_int;

/// C libraries and runtimes take their real-time signals from the two ends of that range.
#[cfg(target_os = "linux")]
const BITS: &[c_int] = &[44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55];

#[cfg(not(target_os = "linux"))]
const BITS: &[c_int] = &[
    libc::SIGURG,
    libc::SIGWINCH,
    libc::SIGVTALRM,
    libc::SIGXCPU,
    libc::SIGXFSZ,
    libc::SIGIO,
    libc::SIGTTIN,
];

/// Marks begin at 1. Other threads block none of these signals, or all.
pub(crate) const HIGHEST: usize = (1 << BITS.len()) - 2;

fn mask() -> libc::sigset_t {
    // SAFETY: a set of zeros is valid, and the call only fills it.
    unsafe {
        let mut mask = std::mem::zeroed();
        libc::pthread_sigmask(libc::SIG_BLOCK, null(), &mut mask);
        mask
    }
}

pub(crate) fn get() -> usize {
    let mask = mask();
    // SAFETY: the set is valid.
    let is_set = |bit: &usize| unsafe { libc::sigismember(&mask, BITS[*bit]) } == 1;
    (0..BITS.len()).filter(is_set).map(|bit| 1 << bit).sum()
}

pub(crate) fn set(mark: usize) {
    let mut mask = mask();
    // SAFETY: the set is valid, and only this thread changes.
    unsafe {
        for (bit, signal) in BITS.iter().enumerate() {
            if mark >> bit & 1 == 1 {
                libc::sigaddset(&mut mask, *signal);
            } else {
                libc::sigdelset(&mut mask, *signal);
            }
        }
        libc::pthread_sigmask(libc::SIG_SETMASK, &mask, null_mut());
    }
}
