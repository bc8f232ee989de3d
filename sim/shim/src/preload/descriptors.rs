//! Descriptors of simulated objects: their table, their flags, and how they are opened, copied and closed.
//!
//! Each one is also a real descriptor of `/dev/null`, so that the kernel does not give its number to a file.

use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicI32, AtomicU32};

use super::clock::now_ns;
use super::files;
use super::sockets::STREAM;
use super::system::{self, O_NONBLOCK, kernel, with_errno};
use super::turn::{call, call_into, post};
use super::unsupported::refuse;
use crate::{Call, NO_DEADLINE, OBJECTS};

const IS_OBJECT: u32 = 1 << 31;
const NONBLOCKING: u32 = 1 << 30;
/// Another descriptor may have the same object.
const COPIED: u32 = 1 << 29;

/// For each descriptor: the number of its object, and the flags above. A forked child gets a copy.
static TABLE: [AtomicU32; OBJECTS] = [const { AtomicU32::new(0) }; OBJECTS];

/// For each object and [`Direction`]: how long a call may block, ms. 0: without a limit.
static TIMEOUTS: [[AtomicU32; 2]; OBJECTS] = [const { [const { AtomicU32::new(0) }; 2] }; OBJECTS];

/// A descriptor of `/dev/null`.
static NULL: AtomicI32 = AtomicI32::new(0);

#[derive(Clone, Copy)]
pub(super) struct Object {
    pub(super) number: i64,
    /// 1 if calls block.
    pub(super) blocks: i64,
}

#[derive(Clone, Copy)]
pub(super) enum Direction {
    In,
    Out,
}

impl Object {
    pub(super) fn of(fd: i32) -> Option<Self> {
        let entry = TABLE.get(fd as usize)?.load(Relaxed);
        (entry & IS_OBJECT != 0).then_some(Self {
            number: i64::from(entry) % OBJECTS as i64,
            blocks: i64::from(entry & NONBLOCKING == 0),
        })
    }

    pub(super) fn timeout_ms(self, direction: Direction) -> &'static AtomicU32 {
        &TIMEOUTS[self.number as usize % OBJECTS][direction as usize]
    }

    /// For a call that begins now.
    pub(super) fn deadline(self, direction: Direction) -> i64 {
        match self.timeout_ms(direction).load(Relaxed) {
            0 => NO_DEADLINE,
            ms => now_ns() + i64::from(ms) * 1_000_000,
        }
    }
}

/// Opens a descriptor for the object that a call has returned.
pub(super) fn adopt(object: i64, flags: i32) -> i32 {
    if object < 0 {
        return with_errno(object) as i32;
    }
    // SAFETY: the path ends with a zero, and the new descriptors belong to us.
    let fd = unsafe {
        if NULL.load(Relaxed) == 0 {
            NULL.store(
                kernel(system::OPEN, [c"/dev/null".as_ptr() as i64]) as i32,
                Relaxed,
            );
        }
        kernel(system::DUP, [NULL.load(Relaxed).into()])
    };
    let Some(entry) = TABLE.get(fd as usize) else {
        post(Call::Close, [object], &[]);
        return with_errno(-system::EMFILE) as i32;
    };
    entry.store(IS_OBJECT | object as u32, Relaxed);
    for timeout in &TIMEOUTS[object as usize % OBJECTS] {
        timeout.store(0, Relaxed);
    }
    set_nonblocking(fd as i32, i64::from(flags) & O_NONBLOCK != 0);
    fd as i32
}

fn set_nonblocking(fd: i32, is_on: bool) {
    if let Some(entry) = TABLE.get(fd as usize) {
        let others = entry.load(Relaxed) & !NONBLOCKING;
        entry.store(others | if is_on { NONBLOCKING } else { 0 }, Relaxed);
    }
}

/// A descriptor no longer refers to what it did.
fn forget(fd: i32) {
    let Some(object) = Object::of(fd) else {
        return files::closes(fd);
    };
    let is_same = |other| Object::of(other).is_some_and(|it| it.number == object.number);
    if TABLE[fd as usize].swap(0, Relaxed) & COPIED == 0 || !(0..OBJECTS as i32).any(is_same) {
        post(Call::Close, [object.number], &[]);
    }
}

/// `result` is that of a real call that copies the descriptor `from`.
fn copied(from: i32, result: i64) -> i32 {
    if let Some(to) = TABLE.get(result as usize).filter(|_| result != from.into()) {
        forget(result as i32);
        if Object::of(from).is_some() {
            to.store(
                TABLE[from as usize].fetch_or(COPIED, Relaxed) | COPIED,
                Relaxed,
            );
        }
    }
    with_errno(result) as i32
}

replace! {
    fn close(fd: i32) -> i32 {
        forget(fd);
        // SAFETY: the caller owns the descriptor.
        with_errno(unsafe { kernel(system::CLOSE, [fd.into()]) }) as i32
    }

    fn dup(fd: i32) -> i32 {
        // SAFETY: it uses no memory.
        copied(fd, unsafe { kernel(system::DUP, [fd.into()]) })
    }

    fn dup2(from: i32, to: i32) -> i32 {
        // SAFETY: the caller owns the descriptor `to`.
        copied(from, unsafe { kernel(system::DUP2, [from.into(), to.into()]) })
    }

    fn dup3(from: i32, to: i32, flags: i32) -> i32 {
        // SAFETY: the caller owns the descriptor `to`.
        copied(from, unsafe { kernel(system::DUP3, [from.into(), to.into(), flags.into()]) })
    }

    /// In C this function is variadic. On x86-64, a fixed third argument is passed in the same register.
    fn fcntl(fd: i32, command: i32, argument: i64) -> i32 {
        let (copies, get_flags, set_flags, read_and_write) = ([0, 1030], 3, 4, 2);
        // SAFETY: the caller's contract.
        let real = || unsafe { kernel(system::FCNTL, [fd.into(), command.into(), argument]) };
        match Object::of(fd) {
            Some(object) if command == get_flags => read_and_write | ((1 - object.blocks) * O_NONBLOCK) as i32,
            Some(_) if command == set_flags => {
                set_nonblocking(fd, argument & O_NONBLOCK != 0);
                0
            }
            _ if copies.contains(&command) => copied(fd, real()),
            _ => with_errno(real()) as i32,
        }
    }

    fn fcntl64(fd: i32, command: i32, argument: i64) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { fcntl(fd, command, argument) }
    }

    fn ioctl(fd: i32, request: i64, argument: *mut i32) -> i32 {
        const FIONBIO: i32 = 0x5421;
        const FIONREAD: i32 = 0x541b;
        // SAFETY: the caller's contract. The argument of both requests is an `int`.
        unsafe {
            match (request as i32, Object::of(fd)) {
                (FIONBIO, Some(_)) => set_nonblocking(fd, *argument != 0),
                (FIONREAD, Some(it)) => *argument = call(Call::Peek, [it.number, 0, i32::MAX.into()], &[]).max(0) as i32,
                _ => return with_errno(kernel(system::IOCTL, [fd.into(), request, argument as i64])) as i32,
            }
        }
        0
    }

    fn pipe2(fds: &mut [i32; 2], flags: i32) -> i32 {
        let mut writer = [0; 8];
        let reader = call_into(Call::Pipe, [], &[], &mut writer);
        if reader < 0 {
            return with_errno(reader) as i32;
        }
        *fds = [reader, i64::from_ne_bytes(writer)].map(|object| adopt(object, flags));
        fds[0].min(fds[1]).min(0)
    }

    fn pipe(fds: &mut [i32; 2]) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { pipe2(fds, 0) }
    }

    /// Our pipes work in both directions.
    fn socketpair(_family: i32, kind: i32, _protocol: i32, fds: &mut [i32; 2]) -> i32 {
        if kind & 0xf != STREAM {
            refuse("socketpair for datagrams");
        }
        // SAFETY: the caller's contract.
        unsafe { pipe2(fds, kind) }
    }

    fn eventfd(value: u32, flags: i32) -> i32 {
        const EFD_SEMAPHORE: i32 = 1;
        if flags & EFD_SEMAPHORE != 0 {
            refuse("eventfd with EFD_SEMAPHORE");
        }
        adopt(call(Call::Counter, [value.into()], &[]), flags)
    }
}
