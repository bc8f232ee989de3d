//! Files in memory, the mapping that a server shares with us, and the futexes in it.

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::FileExt;
use std::ptr::{NonNull, null_mut};
use std::sync::atomic::AtomicU32;
use std::time::Duration;

use redrill_shim::Shared;

/// A file without a path. We use the system call, because glibc has `memfd_create` only since 2.27.
pub(super) fn file_with(name: &CStr, content: &[u8]) -> io::Result<File> {
    // SAFETY: the name ends with a zero.
    let fd = unsafe { libc::syscall(libc::SYS_memfd_create, name.as_ptr(), libc::MFD_CLOEXEC) };
    if fd < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the descriptor is new, so nothing else owns it.
    let file = unsafe { File::from_raw_fd(fd as i32) };
    file.write_all_at(content, 0)?;
    Ok(file)
}

pub(super) struct Mapping {
    shared: NonNull<Shared>,
    file: Option<File>,
}

impl Mapping {
    pub(super) fn new() -> io::Result<Self> {
        let file = file_with(c"redrill-host", &[])?;
        file.set_len(size_of::<Shared>() as u64)?;
        let (access, fd) = (libc::PROT_READ | libc::PROT_WRITE, file.as_raw_fd());
        // SAFETY: a new mapping replaces no memory.
        let start = unsafe {
            libc::mmap(
                null_mut(),
                size_of::<Shared>(),
                access,
                libc::MAP_SHARED,
                fd,
                0,
            )
        };
        let shared = NonNull::new(start.cast()).filter(|_| start != libc::MAP_FAILED);
        Ok(Self {
            shared: shared.ok_or_else(io::Error::last_os_error)?,
            file: Some(file),
        })
    }

    /// The file behind the mapping, which only a new process needs.
    pub(super) fn take_file(&mut self) -> Option<File> {
        self.file.take()
    }

    pub(super) fn shared(&self) -> &Shared {
        // SAFETY: the mapping has the size of `Shared` and lives as long as `self`. `Shared` is valid with any bits, and
        // all its fields are atomic.
        unsafe { self.shared.as_ref() }
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: this is our mapping, and no reference to it outlives `self`.
        unsafe { libc::munmap(self.shared.as_ptr().cast(), size_of::<Shared>()) };
    }
}

pub(super) fn wake(futex: &AtomicU32) {
    // SAFETY: the word is valid.
    unsafe { libc::syscall(libc::SYS_futex, futex.as_ptr(), libc::FUTEX_WAKE, 1) };
}

/// Waits while the word is 0. Returns false after the timeout, which is below a second.
pub(super) fn wait(futex: &AtomicU32, timeout: Duration) -> bool {
    let timeout = libc::timespec {
        tv_sec: 0,
        tv_nsec: timeout.subsec_nanos().into(),
    };
    // SAFETY: the word and the timeout are valid.
    let result = unsafe {
        libc::syscall(
            libc::SYS_futex,
            futex.as_ptr(),
            libc::FUTEX_WAIT,
            0,
            &timeout,
        )
    };
    result == 0 || io::Error::last_os_error().raw_os_error() != Some(libc::ETIMEDOUT)
}
