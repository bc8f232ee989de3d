//! What would differ between two runs or two machines: random numbers, limits and the use of the processor.

use core::sync::atomic::Ordering::Relaxed;

use super::system::{self, bytes_mut, kernel, with_errno};
use super::turn::shared;
use super::{children, clock, locks};
use crate::OBJECTS;

const RLIMIT_NOFILE: i32 = 7;

/// SplitMix64. Returns the number of bytes.
pub(super) fn fill_randomly(bytes: &mut [u8]) -> i64 {
    for chunk in bytes.chunks_mut(8) {
        let mut word = shared().random.fetch_add(0x9e37_79b9_7f4a_7c15, Relaxed);
        word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        chunk.copy_from_slice(&(word ^ word >> 31).to_le_bytes()[..chunk.len()]);
    }
    bytes.len() as i64
}

replace! {
    fn getrandom(to: *mut u8, length: usize, _flags: u32) -> i64 {
        // SAFETY: the caller's contract.
        fill_randomly(unsafe { bytes_mut(to, length) })
    }

    fn getentropy(to: *mut u8, length: usize) -> i32 {
        // SAFETY: the caller's contract.
        fill_randomly(unsafe { bytes_mut(to, length) });
        0
    }

    fn arc4random() -> u32 {
        let mut bytes = [0; 4];
        fill_randomly(&mut bytes);
        u32::from_ne_bytes(bytes)
    }

    fn arc4random_uniform(bound: u32) -> u32 {
        let mut bytes = [0; 8];
        fill_randomly(&mut bytes);
        (u64::from_ne_bytes(bytes) % u64::from(bound.max(1))) as u32
    }

    fn arc4random_buf(to: *mut u8, length: usize) {
        // SAFETY: the caller's contract.
        fill_randomly(unsafe { bytes_mut(to, length) });
    }

    /// Modules in Rust and C++ wait for each other and draw random numbers with this function.
    fn syscall(number: i64, a: i64, b: i64, c: i64, d: i64, e: i64, f: i64) -> i64 {
        // SAFETY: the caller's contract. Arguments that it did not pass are not used.
        with_errno(unsafe {
            match number {
                system::CLOCK_GETTIME => clock::clock_gettime(a as i32, &mut *(b as *mut _)).into(),
                system::GETTIMEOFDAY => clock::gettimeofday((a as *mut [i64; 2]).as_mut(), None).into(),
                system::TIME => clock::time((a as *mut i64).as_mut()),
                system::EXECVE => children::refuse(a as *const _),
                system::FUTEX => locks::futex(a, b as i32, c as u32, d),
                system::GETRANDOM => fill_randomly(bytes_mut(a as *mut u8, b as usize)),
                _ => kernel(number, [a, b, c, d, e, f]),
            }
        })
    }

    fn getrusage(_who: i32, usage: &mut [i64; 18]) -> i32 {
        *usage = [0; 18];
        0
    }

    /// A server lowers `maxclients` if it may open few files.
    fn getrlimit64(resource: i32, limit: &mut [u64; 2]) -> i32 {
        if resource == RLIMIT_NOFILE {
            *limit = [OBJECTS as u64; 2];
            return 0;
        }
        // SAFETY: the signature of glibc.
        unsafe { hidden!(c"getrlimit64" as fn(i32, *mut [u64; 2]) -> i32)(resource, limit) }
    }

    fn getrlimit(resource: i32, limit: &mut [u64; 2]) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { getrlimit64(resource, limit) }
    }

    fn setrlimit64(_resource: i32, _limit: usize) -> i32 {
        0
    }
}
