//! The clock of the host, in a page that all its processes share. They read and advance it in our [`super::vdso`].

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::path::Path;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

const PAGE: usize = 4096;

/// The monotonic clock at time 0.
const UPTIME_NS: i64 = 1_000_000_000_000;

/// The vDSO knows this layout.
#[repr(C)]
struct Page {
    now_ns: AtomicI64,
    /// From this time on, the vDSO makes the system call, so that another thread can get the turn.
    turn_ends_ns: AtomicI64,
    uptime_ns: AtomicI64,
    epoch_ns: AtomicI64,
}

pub(crate) struct Clock {
    page: NonNull<Page>,
    epoch_ns: i64,
}

impl Clock {
    pub(crate) fn new(path: &Path, epoch_ms: i64) -> io::Result<Self> {
        let mut file = File::create_new(path)?;
        file.write_all(&[0; PAGE])?;
        let (access, fd) = (libc::PROT_READ | libc::PROT_WRITE, file.as_raw_fd());
        // SAFETY: it is a new mapping of a file with this size.
        let at = unsafe { libc::mmap(std::ptr::null_mut(), PAGE, access, libc::MAP_SHARED, fd, 0) };
        let page = NonNull::new(at.cast()).filter(|_| at != libc::MAP_FAILED);
        let clock = Self {
            page: page.ok_or_else(io::Error::last_os_error)?,
            epoch_ns: epoch_ms.saturating_mul(1_000_000),
        };
        clock.page().uptime_ns.store(UPTIME_NS, Relaxed);
        clock.page().epoch_ns.store(clock.epoch_ns, Relaxed);
        Ok(clock)
    }

    fn page(&self) -> &Page {
        // SAFETY: it is mapped as long as we live, and has only atomics.
        unsafe { self.page.as_ref() }
    }

    /// The time of the simulation.
    pub(crate) fn now_ns(&self) -> i64 {
        self.page().now_ns.load(Relaxed)
    }

    /// What the clock of the date, or the monotonic one, shows at time 0.
    pub(crate) const fn offset_ns(&self, is_date: bool) -> i64 {
        if is_date { self.epoch_ns } else { UPTIME_NS }
    }

    pub(crate) fn advance(&self, by_ns: i64) {
        self.page().now_ns.fetch_add(by_ns, Relaxed);
    }

    pub(crate) fn catch_up(&self, to_ns: i64) {
        self.page().now_ns.fetch_max(to_ns, Relaxed);
    }

    pub(crate) fn end_turn_at(&self, at_ns: i64) {
        self.page().turn_ends_ns.store(at_ns, Relaxed);
    }
}

impl Drop for Clock {
    fn drop(&mut self) {
        // SAFETY: no reference into the page outlives us.
        unsafe { libc::munmap(self.page.as_ptr().cast(), PAGE) };
    }
}
