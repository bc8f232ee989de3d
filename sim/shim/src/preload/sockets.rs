//! TCP sockets and host names. None of these functions uses a real socket or a resolver.

use core::ffi::{CStr, c_char};
use core::sync::atomic::AtomicBool;
use core::sync::atomic::Ordering::Relaxed;

use super::descriptors::{Direction, Object, adopt};
use super::system::{self, bytes, bytes_mut, with_errno};
use super::turn::{call, call_into, post};
use crate::{Call, Refusal};

const AF_UNIX: i32 = 1;
const AF_INET: i32 = 2;
const AF_INET6: i32 = 10;
pub(super) const STREAM: i32 = 1;

/// Room for a `sockaddr_in6`.
type Address = [u8; 28];

/// `struct addrinfo`. We only change its flags.
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub(super) struct Hints(i32, [i32; 3], [usize; 4]);

/// Whether the C library parses an address for us. To sort its results it tries to open sockets, and copes without them.
static IS_PARSING: AtomicBool = AtomicBool::new(false);

pub(super) fn is_parsing() -> bool {
    IS_PARSING.load(Relaxed)
}

fn on_socket(fd: i32, work: impl FnOnce(Object) -> i64) -> i32 {
    with_errno(Object::of(fd).map_or(-system::ENOTSOCK, work)) as i32
}

/// Reads a `struct timeval`, and rounds up.
fn ms_in(timeval: &[u8]) -> u32 {
    let &[seconds, us] = timeval.as_chunks().0 else {
        return 0;
    };
    let ms = u64::from_ne_bytes(seconds).saturating_mul(1_000);
    let ms = ms.saturating_add(u64::from_ne_bytes(us).div_ceil(1_000));
    ms.try_into().unwrap_or(u32::MAX)
}

/// Makes a call that returns an address.
///
/// # Safety
/// If there is a `room`, `to` must point to as many bytes.
unsafe fn with_address(call: Call, numbers: [i64; 2], to: *mut u8, room: Option<&mut u32>) -> i64 {
    let mut address = Address::default();
    let result = call_into(call, numbers, &[], &mut address);
    if let Some(room) = room.filter(|_| result >= 0 && !to.is_null()) {
        let length = if i32::from(address[0]) == AF_INET {
            16
        } else {
            28
        };
        let count = length.min(*room as usize);
        // SAFETY: as required above.
        unsafe { bytes_mut(to, count) }.copy_from_slice(&address[..count]);
        *room = length as u32;
    }
    result
}

replace! {
    fn socket(family: i32, kind: i32, _protocol: i32) -> i32 {
        match (family, kind & 0xf) {
            (AF_INET | AF_INET6, STREAM) => adopt(call(Call::Socket, [], &[]), kind),
            _ => {
                let refusal = if family == AF_UNIX { Refusal::UnixSocket } else { Refusal::OtherSocket };
                post(Call::Refused, [refusal as i64], &[]);
                with_errno(-system::EACCES) as i32
            }
        }
    }

    fn bind(fd: i32, address: *const u8, length: u32) -> i32 {
        on_socket(fd, |socket| {
            // SAFETY: the caller's contract.
            post(Call::Bind, [socket.number], unsafe { bytes(address, length as usize) });
            0
        })
    }

    fn listen(fd: i32, backlog: i32) -> i32 {
        on_socket(fd, |socket| call(Call::Listen, [socket.number, backlog.into()], &[]))
    }

    fn accept4(fd: i32, peer: *mut u8, room: Option<&mut u32>, flags: i32) -> i32 {
        let accepted = Object::of(fd).map_or(-system::ENOTSOCK, |socket| {
            // SAFETY: the caller's contract.
            unsafe { with_address(Call::Accept, [socket.number, socket.blocks], peer, room) }
        });
        adopt(accepted, flags)
    }

    fn accept(fd: i32, peer: *mut u8, room: Option<&mut u32>) -> i32 {
        // SAFETY: the caller's contract.
        unsafe { accept4(fd, peer, room, 0) }
    }

    fn connect(fd: i32, address: *const u8, length: u32) -> i32 {
        // SAFETY: the caller's contract.
        let address = unsafe { bytes(address, length as usize) };
        on_socket(fd, |socket| call(Call::Connect, [socket.number, socket.blocks], address))
    }

    fn getsockname(fd: i32, to: *mut u8, room: Option<&mut u32>) -> i32 {
        // SAFETY: the caller's contract.
        on_socket(fd, |socket| unsafe { with_address(Call::Address, [socket.number, 0], to, room) })
    }

    fn getpeername(fd: i32, to: *mut u8, room: Option<&mut u32>) -> i32 {
        // SAFETY: the caller's contract.
        on_socket(fd, |socket| unsafe { with_address(Call::Address, [socket.number, 1], to, room) })
    }

    /// Other options have no effect in the model of TCP.
    fn setsockopt(fd: i32, level: i32, name: i32, value: *const u8, length: u32) -> i32 {
        const TCP_NODELAY: (i32, i32) = (6, 1);
        const SO_RCVTIMEO: (i32, i32) = (1, 20);
        const SO_SNDTIMEO: (i32, i32) = (1, 21);
        // SAFETY: the caller's contract.
        let value = unsafe { bytes(value, length as usize) };
        on_socket(fd, |socket| {
            match (level, name) {
                TCP_NODELAY => post(Call::NoDelay, [socket.number, value.iter().any(|byte| *byte != 0).into()], &[]),
                SO_RCVTIMEO => socket.timeout_ms(Direction::In).store(ms_in(value), Relaxed),
                SO_SNDTIMEO => socket.timeout_ms(Direction::Out).store(ms_in(value), Relaxed),
                _ => {
                    let number = value.first_chunk().map_or(0, |it| i32::from_ne_bytes(*it));
                    post(Call::IgnoredOption, [socket.number, level.into(), name.into(), number.into()], &[]);
                }
            }
            0
        })
    }

    fn getsockopt(fd: i32, level: i32, name: i32, value: *mut u8, room: &mut u32) -> i32 {
        const SO_TYPE: (i32, i32) = (1, 3);
        const SO_ERROR: (i32, i32) = (1, 4);
        on_socket(fd, |socket| {
            let number = match (level, name) {
                SO_TYPE => STREAM.into(),
                SO_ERROR => call(Call::TakeError, [socket.number], &[]),
                _ => {
                    post(Call::IgnoredOption, [-1, level.into(), name.into()], &[]);
                    0
                }
            };
            *room = (*room).min(4);
            // SAFETY: the caller's contract.
            let to = unsafe { bytes_mut(value, *room as usize) };
            to.copy_from_slice(&(number as i32).to_ne_bytes()[..*room as usize]);
            0
        })
    }

    /// Servers shut down both directions, to end a connection that a forked child also holds.
    fn shutdown(fd: i32, how: i32) -> i32 {
        const SHUT_WR: i32 = 1;
        on_socket(fd, |socket| {
            // The simulator learns of this only at the end of the turn.
            socket.shortcut().is_writable.store(0, Relaxed);
            post(Call::Shutdown, [socket.number, (how == SHUT_WR).into()], &[]);
            0
        })
    }

    /// The simulator turns a name into a numeric address, and the C library only parses that.
    fn getaddrinfo(name: *const c_char, service: *const c_char, hints: Option<&Hints>, found: usize) -> i32 {
        const NUMERIC_HOST_AND_SERVICE: i32 = 0x4 | 0x400;
        const ADDRCONFIG: i32 = 0x20;
        let mut hints = hints.copied().unwrap_or_default();
        hints.0 = hints.0 & !ADDRCONFIG | NUMERIC_HOST_AND_SERVICE;
        let mut resolved = [0_u8; 64];
        // SAFETY: the caller's contract, and the signature of glibc. The last byte of `resolved` stays zero.
        unsafe {
            let is_known = !name.is_null()
                && call_into(Call::Resolve, [], CStr::from_ptr(name).to_bytes(), &mut resolved[..63]) == 0;
            let name = if is_known { resolved.as_ptr().cast() } else { name };
            let parse = hidden!(c"getaddrinfo" as fn(*const c_char, *const c_char, *const Hints, usize) -> i32);
            IS_PARSING.store(true, Relaxed);
            let result = parse(name, service, &hints, found);
            IS_PARSING.store(false, Relaxed);
            result
        }
    }
}
