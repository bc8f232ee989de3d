//! Descriptors of simulated objects: reading, writing, closing and waiting for them.
//!
//! Each one is also a real descriptor of `/dev/null`, so that the kernel does not give its number to a file.

use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicI32, AtomicU32};

use super::clock::deadline_after_ms;
use super::files;
use super::system::{self, O_NONBLOCK, bytes, bytes_mut, kernel, with_errno};
use super::turn::{call, call_into, post, shared};
use crate::{Call, OBJECTS, Shortcut};

/// Writes use the shortcut until a turn has queued this much.
const SHORTCUT_BYTES: usize = 16 << 10;

const IS_OBJECT: u32 = 1 << 31;
const NONBLOCKING: u32 = 1 << 30;

/// For each descriptor: the number of its object, and the two flags above. A forked child gets a copy.
static TABLE: [AtomicU32; OBJECTS] = [const { AtomicU32::new(0) }; OBJECTS];

/// A descriptor of `/dev/null`.
static NULL: AtomicI32 = AtomicI32::new(0);

#[derive(Clone, Copy)]
pub(super) struct Object {
    pub(super) number: i64,
    /// 1 if calls block.
    pub(super) blocks: i64,
}

impl Object {
    pub(super) fn of(fd: i32) -> Option<Self> {
        let entry = TABLE.get(fd as usize)?.load(Relaxed);
        (entry & IS_OBJECT != 0).then_some(Self {
            number: i64::from(entry) % OBJECTS as i64,
            blocks: i64::from(entry & NONBLOCKING == 0),
        })
    }

    fn shortcut(self) -> &'static Shortcut {
        &shared().shortcuts[self.number as usize % OBJECTS]
    }

    fn read(self, to: &mut [u8]) -> i64 {
        let shortcut = self.shortcut();
        let start = shortcut.start.load(Relaxed);
        let count = (shortcut.end.load(Relaxed).saturating_sub(start) as usize).min(to.len());
        if count > 0 {
            shared().readable.copy_to(start as usize, &mut to[..count]);
            shortcut.start.store(start + count as u32, Relaxed);
            post(Call::DidRead, [self.number, count as i64], &[]);
            count as i64
        } else if shortcut.is_all.load(Relaxed) != 0 && self.blocks == 0 {
            -system::EAGAIN
        } else {
            call_into(
                Call::Read,
                [self.number, self.blocks, to.len() as i64],
                &[],
                to,
            )
        }
    }

    fn write(self, bytes: &[u8]) -> i64 {
        let is_small = shared().requests.length() + bytes.len() <= SHORTCUT_BYTES;
        if is_small && self.shortcut().is_writable.load(Relaxed) != 0 {
            post(Call::DidWrite, [self.number], bytes);
            return bytes.len() as i64;
        }
        let mut done = 0;
        loop {
            match call(Call::Write, [self.number, self.blocks], &bytes[done..]) {
                error @ ..0 if done == 0 => return error,
                ..=0 => return done as i64,
                count => done += count as usize,
            }
            if self.blocks == 0 || done >= bytes.len() {
                return done as i64;
            }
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
    set_nonblocking(fd as i32, i64::from(flags) & O_NONBLOCK != 0);
    fd as i32
}

fn set_nonblocking(fd: i32, is_on: bool) {
    if let Some(entry) = TABLE.get(fd as usize) {
        let others = entry.load(Relaxed) & !NONBLOCKING;
        entry.store(others | if is_on { NONBLOCKING } else { 0 }, Relaxed);
    }
}

fn write_to(fd: i32, bytes: &[u8]) -> i64 {
    Object::of(fd).map_or_else(|| files::write(fd, bytes), |object| object.write(bytes))
}

#[repr(C)]
pub(super) struct Iovec(*const u8, usize);

#[repr(C, packed)]
pub(super) struct EpollEvent(u32, i64);

#[repr(C)]
#[derive(Clone, Copy, Default)]
pub(super) struct Pollfd(i32, i16, i16);

replace! {
    fn read(fd: i32, to: *mut u8, length: usize) -> i64 {
        // SAFETY: the caller's contract.
        with_errno(unsafe {
            match Object::of(fd) {
                Some(object) => object.read(bytes_mut(to, length)),
                None => files::read(fd, bytes_mut(to, length)),
            }
        })
    }

    /// `read` in a build with `_FORTIFY_SOURCE`.
    fn __read_chk(fd: i32, to: *mut u8, length: usize, _room: usize) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { read(fd, to, length) }
    }

    fn recv(fd: i32, to: *mut u8, length: usize, _flags: i32) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { read(fd, to, length) }
    }

    fn write(fd: i32, from: *const u8, length: usize) -> i64 {
        // SAFETY: the caller's contract.
        with_errno(write_to(fd, unsafe { bytes(from, length) }))
    }

    fn send(fd: i32, from: *const u8, length: usize, _flags: i32) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { write(fd, from, length) }
    }

    fn writev(fd: i32, parts: *const Iovec, count: i32) -> i64 {
        let mut done = 0;
        for index in 0..count as usize {
            // SAFETY: the caller's contract.
            let part = unsafe { bytes((*parts.add(index)).0, (*parts.add(index)).1) };
            match write_to(fd, part) {
                error @ ..0 if done == 0 => return with_errno(error),
                count if count < part.len() as i64 => return done + count.max(0),
                count => done += count,
            }
        }
        done
    }

    fn close(fd: i32) -> i32 {
        match Object::of(fd) {
            Some(object) => {
                TABLE[fd as usize].store(0, Relaxed);
                post(Call::Close, [object.number], &[]);
            }
            None => files::closes(fd),
        }
        // SAFETY: the caller owns the descriptor.
        with_errno(unsafe { kernel(system::CLOSE, [fd.into()]) }) as i32
    }

    /// In C this function is variadic. On x86-64, a fixed third argument is passed in the same register.
    fn fcntl(fd: i32, command: i32, argument: i64) -> i32 {
        let (get_flags, set_flags, read_and_write) = (3, 4, 2);
        match Object::of(fd) {
            Some(object) if command == get_flags => read_and_write | ((1 - object.blocks) * O_NONBLOCK) as i32,
            Some(_) if command == set_flags => {
                set_nonblocking(fd, argument & O_NONBLOCK != 0);
                0
            }
            // SAFETY: the caller's contract.
            _ => with_errno(unsafe { kernel(system::FCNTL, [fd.into(), command.into(), argument]) }) as i32,
        }
    }

    fn fcntl64(fd: i32, command: i32, argument: i64) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { fcntl(fd, command, argument) }
    }

    fn ioctl(fd: i32, request: i64, argument: *mut i32) -> i32 {
        const FIONBIO: i64 = 0x5421;
        // SAFETY: the caller's contract. The argument of FIONBIO is an `int`.
        unsafe {
            if request == FIONBIO && Object::of(fd).is_some() {
                set_nonblocking(fd, *argument != 0);
                return 0;
            }
            with_errno(kernel(system::IOCTL, [fd.into(), request, argument as i64])) as i32
        }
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

    fn eventfd(value: u32, flags: i32) -> i32 {
        adopt(call(Call::Counter, [value.into()], &[]), flags)
    }

    fn epoll_create(_size: i32) -> i32 {
        adopt(call(Call::Epoll, [], &[]), 0)
    }

    fn epoll_create1(_flags: i32) -> i32 {
        adopt(call(Call::Epoll, [], &[]), 0)
    }

    fn epoll_ctl(epoll: i32, operation: i32, fd: i32, event: Option<&EpollEvent>) -> i32 {
        const DELETE: i32 = 2;
        let (Some(epoll), Some(object)) = (Object::of(epoll), Object::of(fd)) else {
            return with_errno(-system::EACCES) as i32;
        };
        let event = event.filter(|_| operation != DELETE);
        let (events, data) = event.map_or((-1, 0), |event| (i64::from(event.0), event.1));
        post(Call::Watch, [epoll.number, object.number, events, data], &[]);
        0
    }

    fn epoll_wait(epoll: i32, events: *mut EpollEvent, most: i32, timeout_ms: i32) -> i32 {
        let Some(epoll) = Object::of(epoll) else {
            return with_errno(-system::EACCES) as i32;
        };
        // SAFETY: the caller's contract.
        let events = unsafe { bytes_mut(events.cast(), most as usize * size_of::<EpollEvent>()) };
        let numbers = [epoll.number, deadline_after_ms(timeout_ms), most.into(), (timeout_ms == 0).into()];
        with_errno(call_into(Call::EpollWait, numbers, &[], events)) as i32
    }

    fn poll(fds: *mut Pollfd, count: usize, timeout_ms: i32) -> i32 {
        let mut asked = [Pollfd::default(); 64];
        let count = count.min(asked.len());
        let length = count * size_of::<Pollfd>();
        // SAFETY: `fds` by the caller's contract. `asked` has `count` entries, which are valid with any bits.
        unsafe {
            for (index, to) in asked.iter_mut().enumerate().take(count) {
                let Pollfd(fd, events, _) = *fds.add(index);
                *to = Pollfd(Object::of(fd).map_or(-1, |it| it.number as i32), events, 0);
            }
            let mut answered = asked;
            let (from, to) = (bytes(asked.as_ptr().cast(), length), bytes_mut(answered.as_mut_ptr().cast(), length));
            let result = call_into(Call::Poll, [deadline_after_ms(timeout_ms)], from, to);
            for (index, answer) in answered.iter().enumerate().take(count) {
                (*fds.add(index)).2 = answer.2;
            }
            with_errno(result) as i32
        }
    }

    /// `poll` in a build with `_FORTIFY_SOURCE`.
    fn __poll_chk(fds: *mut Pollfd, count: usize, timeout_ms: i32, _room: usize) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { poll(fds, count, timeout_ms) }
    }
}
