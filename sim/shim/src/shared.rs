//! The memory that the processes of one host share with the simulator.
//!
//! Every field is atomic and valid with any bits, so a crashing server that writes into it cannot make the simulator
//! unsound. The turn orders all accesses, so the other fields need no ordering of their own.

use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicI64, AtomicU8, AtomicU32, AtomicU64};

/// The most threads and children of a host at one time.
pub const TASKS: usize = 256;

/// The most sockets and pipes of a host at one time.
pub const OBJECTS: usize = 16_384;

/// The descriptor of the shared memory in a new process.
pub const SHARED_FD: i32 = 1000;

/// The descriptor from which a new process loads the shim.
pub const SHIM_FD: i32 = 1001;

/// All zeros at the start, which gives task 0 the turn.
#[repr(C)]
pub struct Shared {
    /// A futex that is 1 when the simulator has the turn.
    pub simulator: AtomicU32,
    /// The task that has the turn.
    pub running: AtomicU32,
    /// The simulated id of its process.
    pub pid: AtomicU32,
    /// The signals that the task raises before its call returns. Bit 0 is signal 1.
    pub signals: AtomicU64,
    /// The result of its call.
    pub result: AtomicI64,
    /// The monotonic clock, ns. It advances with each reading.
    pub now_ns: AtomicI64,
    /// The wall clock minus the monotonic one, ns.
    pub wall_ns: AtomicI64,
    /// When the clock reaches this time, the other hosts must catch up first.
    pub turn_ends_ns: AtomicI64,
    /// The state of the host's random numbers.
    pub random: AtomicU64,
    /// Not 0 while the simulator asks the server a question, which must take no time.
    pub clock_is_stopped: AtomicU32,
    /// Not 0 while writes to files fail.
    pub disk_is_full: AtomicU32,
    /// Number of syncs in progress.
    pub syncs: AtomicU32,
    /// A futex for each task that is 1 when it has the turn.
    pub turns: [AtomicU32; TASKS],
    /// For each task that has begun to exit: the real id of the thread or process whose end is the end of its last turn.
    /// Otherwise 0.
    pub exiting: [AtomicU32; TASKS],
    pub shortcuts: [Shortcut; OBJECTS],
    /// What the running task has requested in this turn. It waits for the result of the last one.
    pub requests: Buffer,
    /// The bytes of the result.
    pub reply: Buffer,
    /// The bytes of the shortcuts.
    pub readable: Buffer,
}

/// What a task may do with an object without a call.
#[repr(C)]
pub struct Shortcut {
    /// It may read this range of [`Shared::readable`].
    pub start: AtomicU32,
    pub end: AtomicU32,
    /// Not 0 if a read after those would block.
    pub is_all: AtomicU32,
    /// Not 0 if a small write succeeds.
    pub is_writable: AtomicU32,
}

#[repr(C)]
pub struct Buffer {
    length: AtomicU32,
    bytes: [AtomicU8; Self::CAPACITY],
}

impl Buffer {
    pub const CAPACITY: usize = 512 << 10;

    pub fn length(&self) -> usize {
        (self.length.load(Relaxed) as usize).min(Self::CAPACITY)
    }

    pub fn room(&self) -> usize {
        Self::CAPACITY - self.length()
    }

    pub fn clear(&self) {
        self.length.store(0, Relaxed);
    }

    /// Appends as many bytes as fit.
    pub fn push(&self, bytes: &[u8]) {
        let (at, count) = (self.length(), bytes.len().min(self.room()));
        let to = self.bytes[at..].as_ptr().cast_mut().cast();
        // SAFETY: `count` bytes fit after `at`. Atomics may be written through a shared reference, and only the side with
        // the turn uses the buffer.
        unsafe { core::ptr::copy_nonoverlapping(bytes.as_ptr(), to, count) };
        self.length.store((at + count) as u32, Relaxed);
    }

    /// Copies as many bytes from `start` on as there are and as fit, and returns their number.
    pub fn copy_to(&self, start: usize, to: &mut [u8]) -> usize {
        let from = self.bytes.get(start..self.length()).unwrap_or_default();
        let count = from.len().min(to.len());
        // SAFETY: both slices have `count` bytes, and only the side with the turn uses the buffer.
        unsafe { core::ptr::copy_nonoverlapping(from.as_ptr().cast(), to.as_mut_ptr(), count) };
        count
    }
}
