//! Makes code reproducible that takes random numbers from the operating system.
//!
//! The order of a `HashMap` and `rand::rng()` differ in every run, because both are seeded by `getrandom(2)`. On
//! Linux, this crate defines the function `getrandom` itself, and the linker prefers it to the one of the C library.
//! After [`seed_thread`], a thread gets numbers that only depend on the seed. All other threads get those of the
//! kernel.
//!
//! Both sources are seeded once per thread, at their first use. So call [`seed_thread`] at the start of a new thread.
//! On other systems it has no effect.

use std::cell::Cell;

thread_local! {
    /// The state of the generator; `None`: the thread gets real random numbers.
    static STATE: Cell<Option<u64>> = const { Cell::new(None) };
}

/// From now on, this thread gets the same random numbers from the operating system for the same seed.
pub fn seed_thread(seed: u64) {
    STATE.set(Some(seed));
}

/// The next number of SplitMix64. The numbers are as good as a test needs, and not secret.
#[cfg(target_os = "linux")]
fn next(state: u64) -> (u64, u64) {
    let state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (state, mixed ^ (mixed >> 31))
}

/// Fills `bytes`, if the thread was seeded.
#[cfg(target_os = "linux")]
fn fill(bytes: &mut [u8]) -> bool {
    // At the end of a thread the state may be gone.
    let Ok(Some(mut state)) = STATE.try_with(Cell::get) else {
        return false;
    };
    for chunk in bytes.chunks_mut(8) {
        let word;
        (state, word) = next(state);
        chunk.copy_from_slice(&word.to_le_bytes()[..chunk.len()]);
    }
    STATE.set(Some(state));
    true
}

/// `getrandom(2)`.
///
/// # Safety
/// `buffer` must point to `length` writable bytes, as for the function of the C library.
#[cfg(target_os = "linux")]
#[unsafe(no_mangle)]
pub unsafe extern "C" fn getrandom(
    buffer: *mut libc::c_void,
    length: libc::size_t,
    flags: libc::c_uint,
) -> libc::ssize_t {
    if length > 0 && !buffer.is_null() {
        // SAFETY: the caller owns these bytes. We clear them first, because a slice must be initialized.
        let bytes = unsafe {
            buffer.cast::<u8>().write_bytes(0, length);
            std::slice::from_raw_parts_mut(buffer.cast::<u8>(), length)
        };
        if fill(bytes) {
            return length as libc::ssize_t;
        }
    }
    // SAFETY: the same arguments as ours.
    unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as libc::ssize_t }
}

#[cfg(all(test, target_os = "linux"))]
#[allow(
    clippy::disallowed_types,
    reason = "its order is what these tests are about"
)]
mod tests {
    use std::collections::HashSet;
    use std::thread;

    use super::*;

    /// What a new thread with a seed sees: the order of a hash set, and a random number.
    fn seen(seed: Option<u64>) -> (Vec<u32>, u64) {
        let thread = thread::spawn(move || {
            if let Some(seed) = seed {
                seed_thread(seed);
            }
            let order = HashSet::<u32>::from_iter(0..50).into_iter().collect();
            (order, rand::random())
        });
        thread.join().unwrap_or_default()
    }

    #[test]
    fn a_seed_always_gives_the_same_random_numbers() {
        assert_eq!(seen(Some(7)), seen(Some(7)));
        assert_ne!(seen(Some(7)).0, seen(Some(8)).0);
        assert_ne!(seen(Some(7)).1, seen(Some(8)).1);
    }

    #[test]
    fn other_threads_get_those_of_the_kernel() {
        assert_ne!(seen(None).1, seen(None).1);
    }
}
