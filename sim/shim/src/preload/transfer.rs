//! Reading and writing, in all the forms that the C library has.

use core::sync::atomic::Ordering::Relaxed;

use super::descriptors::{Direction, Object};
use super::files;
use super::system::{self, bytes, bytes_mut, with_errno};
use super::turn::{call, call_into, post, shared};
use crate::{Call, OBJECTS, Shortcut};

/// Writes use the shortcut until a turn has queued this much.
const SHORTCUT_BYTES: usize = 16 << 10;

const MSG_PEEK: i32 = 0x2;
const MSG_DONTWAIT: i32 = 0x40;
const MSG_WAITALL: i32 = 0x100;
const MSG_NOSIGNAL: i32 = 0x4000;

const SIGPIPE: i32 = 13;

#[repr(C)]
pub(super) struct Iovec(*mut u8, usize);

/// `struct msghdr`.
#[repr(C)]
pub(super) struct Message {
    name: usize,
    name_length: u32,
    parts: *const Iovec,
    count: usize,
    control: usize,
    control_length: usize,
    flags: i32,
}

impl Object {
    pub(super) fn shortcut(self) -> &'static Shortcut {
        &shared().shortcuts[self.number as usize % OBJECTS]
    }

    fn with(self, flags: i32) -> Self {
        let blocks = self.blocks * i64::from(flags & MSG_DONTWAIT == 0);
        Self { blocks, ..self }
    }

    fn read(self, to: &mut [u8], flags: i32) -> i64 {
        let (shortcut, only_looks) = (self.shortcut(), flags & MSG_PEEK != 0);
        let start = shortcut.start.load(Relaxed);
        let count = (shortcut.end.load(Relaxed).saturating_sub(start) as usize).min(to.len());
        if count > 0 && !only_looks {
            shared().readable.copy_to(start as usize, &mut to[..count]);
            shortcut.start.store(start + count as u32, Relaxed);
            post(Call::DidRead, [self.number, count as i64], &[]);
            count as i64
        } else if count == 0 && shortcut.is_all.load(Relaxed) != 0 && self.blocks == 0 {
            -system::EAGAIN
        } else {
            let call = if only_looks { Call::Peek } else { Call::Read };
            let deadline = self.deadline(Direction::In);
            let numbers = [self.number, self.blocks, to.len() as i64, deadline];
            call_into(call, numbers, &[], to)
        }
    }

    fn read_all(self, to: &mut [u8], flags: i32) -> i64 {
        let mut done = 0;
        while done < to.len() {
            match self.read(&mut to[done..], flags) {
                error @ ..0 if done == 0 => return error,
                ..=0 => break,
                count => done += count as usize,
            }
        }
        done as i64
    }

    fn write(self, bytes: &[u8]) -> i64 {
        let is_small = shared().requests.length() + bytes.len() <= SHORTCUT_BYTES;
        if is_small && self.shortcut().is_writable.load(Relaxed) != 0 {
            post(Call::DidWrite, [self.number], bytes);
            return bytes.len() as i64;
        }
        let numbers = [self.number, self.blocks, 0, self.deadline(Direction::Out)];
        let mut done = 0;
        loop {
            match call(Call::Write, numbers, &bytes[done..]) {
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

fn read_from(fd: i32, to: &mut [u8], flags: i32) -> i64 {
    match Object::of(fd) {
        Some(_) if to.is_empty() => 0,
        Some(object) if flags & (MSG_WAITALL | MSG_PEEK) == MSG_WAITALL => {
            object.with(flags).read_all(to, flags)
        }
        Some(object) => object.with(flags).read(to, flags),
        None => files::read(fd, to),
    }
}

fn write_to(fd: i32, bytes: &[u8], flags: i32) -> i64 {
    let Some(object) = Object::of(fd) else {
        return files::write(fd, bytes);
    };
    let result = object.with(flags).write(bytes);
    if result == -system::EPIPE && flags & MSG_NOSIGNAL == 0 {
        system::raise(SIGPIPE);
    }
    result
}

/// Transfers one part after the other, until one is incomplete. `transfer` also gets how much was transferred before.
///
/// # Safety
/// There must be `count` parts.
unsafe fn in_parts(
    parts: *const Iovec,
    count: usize,
    transfer: impl Fn(&Iovec, i64) -> i64,
) -> i64 {
    let mut done = 0;
    for index in 0..count {
        // SAFETY: as required above.
        let part = unsafe { &*parts.add(index) };
        match transfer(part, done) {
            error @ ..0 if done == 0 => return with_errno(error),
            count if count < part.1 as i64 => return done + count.max(0),
            count => done += count,
        }
    }
    done
}

/// # Safety
/// The contract of `readv`.
unsafe fn read_parts(fd: i32, parts: *const Iovec, count: usize, flags: i32) -> i64 {
    // SAFETY: as required above.
    unsafe {
        in_parts(parts, count, |part, done| {
            let flags = flags | if done > 0 { MSG_DONTWAIT } else { 0 };
            read_from(fd, bytes_mut(part.0, part.1), flags)
        })
    }
}

/// # Safety
/// The contract of `writev`.
unsafe fn write_parts(fd: i32, parts: *const Iovec, count: usize, flags: i32) -> i64 {
    // SAFETY: as required above.
    unsafe {
        in_parts(parts, count, |part, _| {
            write_to(fd, bytes(part.0, part.1), flags)
        })
    }
}

replace! {
    fn recv(fd: i32, to: *mut u8, length: usize, flags: i32) -> i64 {
        // SAFETY: the caller's contract.
        with_errno(read_from(fd, unsafe { bytes_mut(to, length) }, flags))
    }

    fn read(fd: i32, to: *mut u8, length: usize) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { recv(fd, to, length, 0) }
    }

    /// `read` in a build with `_FORTIFY_SOURCE`.
    fn __read_chk(fd: i32, to: *mut u8, length: usize, _room: usize) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { recv(fd, to, length, 0) }
    }

    fn __recv_chk(fd: i32, to: *mut u8, length: usize, _room: usize, flags: i32) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { recv(fd, to, length, flags) }
    }

    /// A stream does not say who has sent its bytes.
    fn recvfrom(fd: i32, to: *mut u8, length: usize, flags: i32, _sender: usize, room: Option<&mut u32>) -> i64 {
        room.into_iter().for_each(|room| *room = 0);
        // SAFETY: the caller's contract.
        unsafe { recv(fd, to, length, flags) }
    }

    fn readv(fd: i32, parts: *const Iovec, count: i32) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { read_parts(fd, parts, count as usize, 0) }
    }

    fn recvmsg(fd: i32, message: &mut Message, flags: i32) -> i64 {
        (message.name_length, message.control_length, message.flags) = (0, 0, 0);
        // SAFETY: the caller's contract.
        unsafe { read_parts(fd, message.parts, message.count, flags) }
    }

    fn eventfd_read(fd: i32, value: &mut [u8; 8]) -> i32 {
        with_errno(read_from(fd, value, 0)).min(0) as i32
    }

    fn send(fd: i32, from: *const u8, length: usize, flags: i32) -> i64 {
        // SAFETY: the caller's contract.
        with_errno(write_to(fd, unsafe { bytes(from, length) }, flags))
    }

    fn write(fd: i32, from: *const u8, length: usize) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { send(fd, from, length, 0) }
    }

    fn sendto(fd: i32, from: *const u8, length: usize, flags: i32) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { send(fd, from, length, flags) }
    }

    fn writev(fd: i32, parts: *const Iovec, count: i32) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { write_parts(fd, parts, count as usize, 0) }
    }

    fn sendmsg(fd: i32, message: &Message, flags: i32) -> i64 {
        // SAFETY: the caller's contract.
        unsafe { write_parts(fd, message.parts, message.count, flags) }
    }

    fn eventfd_write(fd: i32, value: u64) -> i32 {
        with_errno(write_to(fd, &value.to_ne_bytes(), 0)).min(0) as i32
    }
}
