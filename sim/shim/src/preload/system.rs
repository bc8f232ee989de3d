//! The real kernel and C library, on x86-64 Linux.

use core::ffi::c_char;

use super::signals::Action;

pub(super) const READ: i64 = 0;
pub(super) const WRITE: i64 = 1;
pub(super) const OPEN: i64 = 2;
pub(super) const CLOSE: i64 = 3;
pub(super) const MMAP: i64 = 9;
pub(super) const SIGPROCMASK: i64 = 14;
pub(super) const IOCTL: i64 = 16;
pub(super) const DUP: i64 = 32;
pub(super) const DUP2: i64 = 33;
pub(super) const GETPID: i64 = 39;
pub(super) const SOCKET: i64 = 41;
pub(super) const EXECVE: i64 = 59;
pub(super) const WAIT4: i64 = 61;
pub(super) const FCNTL: i64 = 72;
pub(super) const GETTIMEOFDAY: i64 = 96;
pub(super) const GETPPID: i64 = 110;
pub(super) const PRCTL: i64 = 157;
pub(super) const GETTID: i64 = 186;
pub(super) const TIME: i64 = 201;
pub(super) const FUTEX: i64 = 202;
pub(super) const CLOCK_GETTIME: i64 = 228;
pub(super) const EXIT_GROUP: i64 = 231;
pub(super) const TGKILL: i64 = 234;
pub(super) const OPENAT: i64 = 257;
pub(super) const DUP3: i64 = 292;
pub(super) const GETRANDOM: i64 = 318;

pub(super) const EPERM: i64 = 1;
pub(super) const ENOENT: i64 = 2;
pub(super) const EINTR: i64 = 4;
pub(super) const EBADF: i64 = 9;
pub(super) const EAGAIN: i64 = 11;
pub(super) const EACCES: i64 = 13;
pub(super) const EBUSY: i32 = 16;
pub(super) const EPIPE: i64 = 32;
pub(super) const EDEADLK: i32 = 35;
pub(super) const ETIMEDOUT: i32 = 110;
pub(super) const EINVAL: i64 = 22;
pub(super) const EMFILE: i64 = 24;
pub(super) const ENOSPC: i64 = 28;
pub(super) const ENOTSOCK: i64 = 88;

pub(super) const O_NONBLOCK: i64 = 0o4000;
pub(super) const RTLD_NEXT: isize = -1;

#[repr(C)]
pub(super) struct Timespec {
    pub(super) seconds: i64,
    pub(super) ns: i64,
}

impl Timespec {
    pub(super) const fn total_ns(&self) -> i64 {
        (self.seconds.saturating_mul(1_000_000_000)).saturating_add(self.ns)
    }
}

// SAFETY: these are the signatures of glibc, and the functions marked as safe have no preconditions.
unsafe extern "C" {
    pub(super) safe fn abort() -> !;
    pub(super) safe fn raise(signal: i32) -> i32;
    pub(super) safe fn __cxa_atexit(
        function: extern "C" fn(),
        argument: usize,
        library: usize,
    ) -> i32;
    pub(super) safe fn pthread_self() -> usize;
    pub(super) safe fn pthread_testcancel();
    pub(super) fn pthread_tryjoin_np(id: usize, result: *mut usize) -> i32;
    pub(super) fn __sigaction(signal: i32, new: *const Action, old: *mut Action) -> i32;
    safe fn __errno_location() -> *mut i32;
    pub(super) fn dlsym(handle: isize, name: *const c_char) -> *mut u8;
    pub(super) fn backtrace(frames: *mut usize, most: i32) -> i32;
    pub(super) fn backtrace_symbols_fd(frames: *const usize, count: i32, fd: i32);
    pub(super) fn sem_trywait(semaphore: i64) -> i32;
    pub(super) fn fileno(file: *mut u8) -> i32;
    pub(super) fn fopencookie(cookie: usize, mode: *const c_char, functions: Cookie) -> *mut u8;
    pub(super) fn pthread_mutex_trylock(mutex: *mut u8) -> i32;
    pub(super) fn pthread_spin_trylock(lock: *mut u8) -> i32;
    pub(super) fn pthread_mutex_unlock(mutex: *mut u8) -> i32;
    pub(super) fn pthread_rwlock_tryrdlock(lock: *mut u8) -> i32;
    pub(super) fn pthread_rwlock_trywrlock(lock: *mut u8) -> i32;
}

/// `cookie_io_functions_t` of a stream that can only be read.
#[repr(C)]
pub(super) struct Cookie(
    pub(super) unsafe extern "C" fn(usize, *mut u8, usize) -> isize,
    pub(super) [usize; 3],
);

/// A system call. It returns a negative `errno` if it fails.
///
/// # Safety
/// The arguments must be valid for this system call.
pub(super) unsafe fn kernel<const N: usize>(number: i64, given: [i64; N]) -> i64 {
    let argument = |index: usize| given.get(index).copied().unwrap_or(0);
    let result;
    // SAFETY: this is the calling convention of the kernel, which changes only these registers.
    unsafe {
        core::arch::asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") argument(0), in("rsi") argument(1), in("rdx") argument(2),
            in("r10") argument(3), in("r8") argument(4), in("r9") argument(5),
            lateout("rcx") _, lateout("r11") _,
            options(nostack),
        );
    }
    result
}

/// Converts a negative `errno` to the convention of the C library.
pub(super) fn with_errno(result: i64) -> i64 {
    if !(-4095..0).contains(&result) {
        return result;
    }
    // SAFETY: the C library returns the address of this thread's `errno`.
    unsafe { *__errno_location() = -result as i32 };
    -1
}

/// # Safety
/// Unless `length` is 0, `start` must point to as many bytes.
pub(super) unsafe fn bytes<'a>(start: *const u8, length: usize) -> &'a [u8] {
    match length {
        0 => &[],
        // SAFETY: as required above.
        _ => unsafe { core::slice::from_raw_parts(start, length) },
    }
}

/// # Safety
/// Unless `length` is 0, `start` must point to as many bytes, which nothing else uses.
pub(super) unsafe fn bytes_mut<'a>(start: *mut u8, length: usize) -> &'a mut [u8] {
    match length {
        0 => &mut [],
        // SAFETY: as required above.
        _ => unsafe { core::slice::from_raw_parts_mut(start, length) },
    }
}
