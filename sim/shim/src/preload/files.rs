//! Files are real files in the node's folder. The simulator decides how long a sync takes and whether the disk is full.

use core::ffi::{CStr, c_char};
use core::ptr::null_mut;
use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicBool, AtomicI32};

use super::machine::fill_randomly;
use super::system::{self, Cookie, bytes_mut, kernel, with_errno};
use super::turn::{call, post, shared};
use crate::{Call, OBJECTS};

/// Descriptors up to this one are the configuration and the log, which are not on the simulated disk.
const STDERR: i32 = 2;

/// The open descriptor of `nodes.conf`, or -1.
static STATE_FILE: AtomicI32 = AtomicI32::new(-1);

/// For each descriptor: whether it is `/dev/urandom`.
static IS_RANDOM: [AtomicBool; OBJECTS] = [const { AtomicBool::new(false) }; OBJECTS];

/// These describe the real machine. Without `/proc/cpuinfo`, servers do not read the processor's counter. A sanitizer
/// reads the program itself, for the names of functions.
fn is_hidden(path: &[u8]) -> bool {
    path.starts_with(b"/proc/") && path != b"/proc/self/exe" || path.starts_with(b"/sys/")
}

/// For a crash report, newer servers list their threads and ask each for its stack. They cannot do that here, so we print
/// the stack of the thread that asks.
fn print_stack() {
    let mut frames = [0; 64];
    // SAFETY: the array has room for this many frames, and `backtrace` returns how many it has filled.
    unsafe {
        let count = system::backtrace(frames.as_mut_ptr(), frames.len() as i32);
        system::backtrace_symbols_fd(frames.as_ptr(), count, STDERR);
    }
}

fn is_random(path: &[u8]) -> bool {
    path == b"/dev/urandom" || path == b"/dev/random"
}

fn set_random(fd: i32, is_random: bool) {
    if let Some(entry) = IS_RANDOM.get(fd as usize) {
        entry.store(is_random, Relaxed);
    }
}

pub(super) fn is_open(fd: i32) -> bool {
    let get_flags = 1;
    // SAFETY: it uses no memory.
    unsafe { kernel(system::FCNTL, [fd.into(), get_flags]) >= 0 }
}

fn is_full() -> bool {
    shared().disk_is_full.load(Relaxed) != 0
}

pub(super) fn read(fd: i32, to: &mut [u8]) -> i64 {
    if IS_RANDOM
        .get(fd as usize)
        .is_some_and(|it| it.load(Relaxed))
    {
        return fill_randomly(to);
    }
    // SAFETY: the kernel writes at most the length of the slice.
    unsafe {
        kernel(
            system::READ,
            [fd.into(), to.as_mut_ptr() as i64, to.len() as i64],
        )
    }
}

pub(super) fn write(fd: i32, bytes: &[u8]) -> i64 {
    if fd <= STDERR {
        post(Call::Logged, [], &[]);
    } else if is_full() {
        return -system::ENOSPC;
    } else if shared().syncs.load(Relaxed) != 0 {
        call(Call::AwaitSync, [fd.into()], &[]);
    }
    // SAFETY: the kernel reads at most the length of the slice.
    unsafe {
        kernel(
            system::WRITE,
            [fd.into(), bytes.as_ptr() as i64, bytes.len() as i64],
        )
    }
}

pub(super) fn closes(fd: i32) {
    set_random(fd, false);
    if (STATE_FILE.compare_exchange(fd, -1, Relaxed, Relaxed)).is_ok() {
        post(Call::StateClosed, [], &[]);
    }
}

unsafe extern "C" fn read_randomly(_cookie: usize, to: *mut u8, length: usize) -> isize {
    // SAFETY: the C library passes the buffer of its stream.
    fill_randomly(unsafe { bytes_mut(to, length) }) as isize
}

replace! {
    /// In C this function is variadic. On x86-64, a fixed last argument is passed in the same register.
    fn openat(folder: i32, path: *const c_char, flags: i32, mode: u32) -> i32 {
        // SAFETY: the caller's contract.
        let name = unsafe { CStr::from_ptr(path) }.to_bytes();
        if is_hidden(name) {
            if name.ends_with(b"/task") {
                print_stack();
            }
            return with_errno(-system::ENOENT) as i32;
        }
        // SAFETY: the caller's contract.
        let fd = with_errno(unsafe { kernel(system::OPENAT, [folder.into(), path as i64, flags.into(), mode.into()]) }) as i32;
        if name.starts_with(b"nodes.conf") {
            STATE_FILE.store(fd, Relaxed);
        }
        set_random(fd, is_random(name));
        fd
    }

    fn openat64(folder: i32, path: *const c_char, flags: i32, mode: u32) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { openat(folder, path, flags, mode) }
    }

    fn open(path: *const c_char, flags: i32, mode: u32) -> i32 {
        const WORKING_DIRECTORY: i32 = -100;
        // SAFETY: the caller's contract.
        unsafe { openat(WORKING_DIRECTORY, path, flags, mode) }
    }

    fn open64(path: *const c_char, flags: i32, mode: u32) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { open(path, flags, mode) }
    }

    fn fopen(path: *const c_char, mode: *const c_char) -> *mut u8 {
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe {
            let name = CStr::from_ptr(path).to_bytes();
            if is_hidden(name) {
                with_errno(-system::ENOENT);
                null_mut()
            } else if is_random(name) {
                system::fopencookie(0, mode, Cookie(read_randomly, [0; 3]))
            } else {
                hidden!(c"fopen64" as fn(*const c_char, *const c_char) -> *mut u8)(path, mode)
            }
        }
    }

    fn fopen64(path: *const c_char, mode: *const c_char) -> *mut u8 {
        // SAFETY: the caller's contract.
        unsafe { fopen(path, mode) }
    }

    /// It reaches the kernel inside the C library, without our `write`.
    fn fwrite(from: usize, size: usize, count: usize, file: *mut u8) -> usize {
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe {
            if is_full() && system::fileno(file) > STDERR {
                with_errno(-system::ENOSPC);
                return 0;
            }
            hidden!(c"fwrite" as fn(usize, usize, usize, *mut u8) -> usize)(from, size, count, file)
        }
    }

    /// Servers call it after each line of their log.
    fn fflush(file: *mut u8) -> i32 {
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe {
            if !file.is_null() && system::fileno(file) <= STDERR {
                post(Call::Logged, [], &[]);
            }
            hidden!(c"fflush" as fn(*mut u8) -> i32)(file)
        }
    }

    fn fsync(fd: i32) -> i32 {
        with_errno(if is_open(fd) { call(Call::Sync, [fd.into()], &[]) } else { -system::EBADF }) as i32
    }

    fn fdatasync(fd: i32) -> i32 {
        // SAFETY: it uses no memory.
        unsafe { fsync(fd) }
    }

    /// It makes nothing durable, and would only wait for the real disk.
    fn sync_file_range(_fd: i32, _offset: i64, _length: i64, _flags: u32) -> i32 {
        0
    }

    /// All files that a server writes are in its working directory, so it must not leave it (`CONFIG SET dir`).
    fn chdir(_path: i64) -> i32 {
        with_errno(-system::EACCES) as i32
    }

    /// The real path differs between runs.
    fn getcwd(to: *mut u8, room: usize) -> *mut u8 {
        const SHOWN: &[u8] = b"/proc/self/cwd\0";
        // SAFETY: the caller's contract, and the signature of glibc.
        unsafe {
            if to.is_null() || room < SHOWN.len() {
                return hidden!(c"getcwd" as fn(*mut u8, usize) -> *mut u8)(to, room);
            }
            bytes_mut(to, SHOWN.len()).copy_from_slice(SHOWN);
        }
        to
    }
}
