//! `fcntl`, `ioctl` and locks of files. Some of their commands wait, send signals or reach the real network.

use crate::Network;
use crate::linux::Tracer;
use crate::linux::call::{Answer, Call, Event, OnSignal, Outcome, returns, waits};

/// Any process can hold the lock of a file, so we cannot see when it becomes free.
const TRY_LOCK_EVERY_NS: i64 = 5_000_000;

const F_SETOWN_EX: i32 = 15;

#[cfg(target_env = "musl")]
type Ioctl = libc::c_int;
#[cfg(not(target_env = "musl"))]
type Ioctl = libc::c_ulong;

/// These only ask for the interfaces of the host. Java needs the answers. With musl, their type is not `Ioctl`.
const INTERFACE_QUERIES: [u64; 9] = [
    libc::SIOCGIFNAME,
    libc::SIOCGIFCONF,
    libc::SIOCGIFFLAGS,
    libc::SIOCGIFADDR,
    libc::SIOCGIFBRDADDR,
    libc::SIOCGIFNETMASK,
    libc::SIOCGIFMTU,
    libc::SIOCGIFHWADDR,
    libc::SIOCGIFINDEX,
];

impl Tracer {
    pub(super) fn fcntl(&mut self, call: &mut Call) -> Answer {
        match call.int(1) {
            libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => self.duplicate(call, None),
            libc::F_SETFL => self.set_nonblocking(call, call.int(2) & libc::O_NONBLOCK != 0),
            libc::F_SETLKW => self.lock(call, libc::F_SETLK),
            libc::F_OFD_SETLKW => self.lock(call, libc::F_OFD_SETLK),
            // nginx ends if this fails, and works without the signal.
            libc::F_SETOWN | F_SETOWN_EX => {
                self.refuse(call.program, "get `SIGIO` for a descriptor".to_owned());
                returns(0)
            }
            libc::F_SETLEASE | libc::F_NOTIFY => {
                self.refuse_call(call, "get signals about a file".to_owned(), libc::EINVAL)
            }
            _ => Ok(Outcome::Passes),
        }
    }

    pub(super) fn flock(&mut self, call: &mut Call) -> Answer {
        match call.int(1) & libc::LOCK_NB {
            0 => self.lock(call, call.int(1) | libc::LOCK_NB),
            _ => Ok(Outcome::Passes),
        }
    }

    /// `command` is the one that does not wait.
    fn lock(&mut self, call: &mut Call, command: i32) -> Answer {
        match call.make_with(1, command as u64) {
            Err(libc::EAGAIN | libc::EACCES) => waits(
                Event::Time,
                self.clock.now_ns() + TRY_LOCK_EVERY_NS,
                OnSignal::Restarts,
            ),
            result => returns(result?),
        }
    }

    pub(super) fn close_range(&mut self, call: &Call) -> Answer {
        let last = (call.arguments[1] as u32).min(i32::MAX as u32) as i32;
        match call.arguments[2] as u32 & libc::CLOSE_RANGE_CLOEXEC {
            0 => self.forget_descriptors(call, call.int(0), last),
            _ => Ok(Outcome::Passes),
        }
    }

    pub(super) fn ioctl(&mut self, call: &mut Call, network: &dyn Network) -> Answer {
        let (request, address) = (u64::from(call.arguments[1] as u32), call.arguments[2]);
        let own = self.descriptor(call, call.int(0))?.own();
        match request as Ioctl {
            libc::FIONBIO => self.set_nonblocking(call, call.int_at(address)? != 0),
            libc::FIONREAD if own.is_some() => {
                let count = own.map_or(0, |it| self.readable_bytes(it, network));
                call.put_int(address, count as i32)?;
                returns(0)
            }
            libc::FIOCLEX | libc::FIONCLEX | libc::FIOASYNC | libc::FIONREAD => Ok(Outcome::Passes),
            _ if INTERFACE_QUERIES.contains(&request) => Ok(Outcome::Passes),
            libc::TIOCOUTQ if own.is_some() => {
                self.refuse_call(call, "use `SIOCOUTQ`".to_owned(), libc::ENOTTY)
            }
            libc::TIOCSTI | libc::TIOCSIG | libc::TIOCSPGRP | 0x8900..=0x89ff => {
                self.refuse_call(call, format!("use the `ioctl` {request:#x}"), libc::ENOTTY)
            }
            _ => Ok(Outcome::Passes),
        }
    }
}
