//! Waiting for several descriptors: `epoll`, `poll` and `select`. All real descriptors count as regular files.

use super::clock::{deadline_after_ms, now_ns};
use super::descriptors::{Object, adopt};
use super::files::is_open;
use super::system::{self, Timespec, bytes, bytes_mut, with_errno};
use super::turn::{call, call_into, post};
use crate::{Call, NO_DEADLINE};

/// The most descriptors of a `poll`. It is also the size of an `fd_set`.
const MOST: usize = 1024;

const IN: i16 = 0x1;
const OUT: i16 = 0x4;
const ERROR: i16 = 0x8;
const HANGUP: i16 = 0x10;
const INVALID: i16 = 0x20;

#[repr(C, packed)]
pub(super) struct EpollEvent(u32, i64);

#[repr(C)]
#[derive(Clone, Copy, Default)]
pub(super) struct Pollfd(i32, i16, i16);

type Set<'a> = Option<&'a mut [u64; MOST / 64]>;

fn deadline_after(ns: Option<i64>) -> i64 {
    ns.map_or(NO_DEADLINE, |ns| now_ns().saturating_add(ns))
}

fn poll_until(fds: &mut [Pollfd], deadline: i64) -> i64 {
    let mut asked = [Pollfd::default(); MOST];
    let Some(asked) = asked.get_mut(..fds.len()) else {
        return -system::EINVAL;
    };
    for (Pollfd(fd, events, ready), asked) in fds.iter_mut().zip(&mut *asked) {
        let object = Object::of(*fd).map(|it| it.number as i32);
        *asked = Pollfd(object.unwrap_or(-1), *events, 0);
        *ready = match object.is_none() && *fd >= 0 {
            true if is_open(*fd) => *events & (IN | OUT),
            true => INVALID,
            false => 0,
        };
    }
    let has_file = fds.iter().any(|it| it.2 != 0);
    let (mut answered, length) = ([Pollfd::default(); MOST], size_of_val(asked));
    // SAFETY: both arrays have `length` bytes, and their entries are valid with any bits.
    let (from, to) = unsafe {
        (
            bytes(asked.as_ptr().cast(), length),
            bytes_mut(answered.as_mut_ptr().cast(), length),
        )
    };
    if let error @ ..0 = call_into(Call::Poll, [if has_file { 0 } else { deadline }], from, to) {
        return error;
    }
    for (fd, answer) in fds.iter_mut().zip(&answered) {
        fd.2 |= answer.2;
    }
    fds.iter().filter(|it| it.2 != 0).count() as i64
}

fn select_until(count: i32, mut sets: [Set<'_>; 3], deadline: i64) -> i32 {
    const WANTED: [i16; 3] = [IN, OUT, 0];
    const READY: [i16; 3] = [IN | ERROR | HANGUP, OUT | ERROR, 0];
    let (mut fds, mut length) = ([Pollfd::default(); MOST], 0);
    for fd in 0..(count.max(0) as usize).min(MOST) {
        let has = |set: &Set<'_>| {
            set.as_ref()
                .is_some_and(|it| it[fd / 64] >> (fd % 64) & 1 != 0)
        };
        let events = (sets.iter().zip(WANTED)).filter(|it| has(it.0));
        if let Some(events) = events.map(|it| it.1).reduce(|all, one| all | one) {
            fds[length] = Pollfd(fd as i32, events, 0);
            length += 1;
        }
    }
    if let error @ ..0 = poll_until(&mut fds[..length], deadline) {
        return with_errno(error) as i32;
    }
    if fds[..length].iter().any(|it| it.2 == INVALID) {
        return with_errno(-system::EBADF) as i32;
    }
    let mut found = 0;
    for (set, ready) in
        (sets.iter_mut().zip(READY)).filter_map(|(set, it)| Some((set.as_mut()?, it)))
    {
        for &Pollfd(fd, _, events) in &fds[..length] {
            let (word, bit) = (&mut set[fd as usize / 64], 1 << (fd % 64));
            if events & ready == 0 {
                *word &= !bit;
            }
            found += i32::from(*word & bit != 0);
        }
    }
    found
}

/// # Safety
/// There must be `count` descriptors.
unsafe fn poll_all(fds: *mut Pollfd, count: usize, deadline: i64) -> i32 {
    let fds = match count {
        0 => &mut [],
        // SAFETY: as required above.
        _ => unsafe { core::slice::from_raw_parts_mut(fds, count) },
    };
    with_errno(poll_until(fds, deadline)) as i32
}

replace! {
    fn epoll_create(_size: i32) -> i32 {
        adopt(call(Call::Epoll, [], &[]), 0)
    }

    fn epoll_create1(_flags: i32) -> i32 {
        adopt(call(Call::Epoll, [], &[]), 0)
    }

    fn epoll_ctl(epoll: i32, operation: i32, fd: i32, event: Option<&EpollEvent>) -> i32 {
        const DELETE: i32 = 2;
        let (Some(epoll), Some(object)) = (Object::of(epoll), Object::of(fd)) else {
            return with_errno(-system::EPERM) as i32;
        };
        let event = event.filter(|_| operation != DELETE);
        let (events, data) = event.map_or((-1, 0), |event| (i64::from(event.0), event.1));
        post(Call::Watch, [epoll.number, object.number, events, data], &[]);
        0
    }

    fn epoll_wait(epoll: i32, events: *mut EpollEvent, most: i32, timeout_ms: i32) -> i32 {
        let Some(epoll) = Object::of(epoll) else {
            return with_errno(-system::EINVAL) as i32;
        };
        // SAFETY: the caller's contract.
        let events = unsafe { bytes_mut(events.cast(), most as usize * size_of::<EpollEvent>()) };
        let numbers = [epoll.number, deadline_after_ms(timeout_ms), most.into(), (timeout_ms == 0).into()];
        with_errno(call_into(Call::EpollWait, numbers, &[], events)) as i32
    }

    fn epoll_pwait(epoll: i32, events: *mut EpollEvent, most: i32, timeout_ms: i32) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { epoll_wait(epoll, events, most, timeout_ms) }
    }

    fn poll(fds: *mut Pollfd, count: usize, timeout_ms: i32) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { poll_all(fds, count, deadline_after_ms(timeout_ms)) }
    }

    /// `poll` in a build with `_FORTIFY_SOURCE`.
    fn __poll_chk(fds: *mut Pollfd, count: usize, timeout_ms: i32, _room: usize) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { poll(fds, count, timeout_ms) }
    }

    fn ppoll(fds: *mut Pollfd, count: usize, timeout: Option<&Timespec>) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { poll_all(fds, count, deadline_after(timeout.map(Timespec::total_ns))) }
    }

    fn __ppoll_chk(fds: *mut Pollfd, count: usize, timeout: Option<&Timespec>) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { ppoll(fds, count, timeout) }
    }

    fn select(count: i32, read: Set<'_>, write: Set<'_>, other: Set<'_>, timeout: Option<&[i64; 2]>) -> i32 {
        let timeout = timeout.map(|&[seconds, us]| Timespec { seconds, ns: us * 1_000 }.total_ns());
        select_until(count, [read, write, other], deadline_after(timeout))
    }

    fn pselect(count: i32, read: Set<'_>, write: Set<'_>, other: Set<'_>, timeout: Option<&Timespec>) -> i32 {
        select_until(count, [read, write, other], deadline_after(timeout.map(Timespec::total_ns)))
    }
}
