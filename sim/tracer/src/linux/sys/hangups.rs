//! Tells which of many Unix sockets have lost their peer.

use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::net::UnixStream;

pub(crate) struct Hangups(OwnedFd);

impl Hangups {
    pub(crate) fn new() -> io::Result<Self> {
        // SAFETY: nothing else owns the new descriptor.
        unsafe {
            match libc::epoll_create1(libc::EPOLL_CLOEXEC) {
                ..0 => Err(io::Error::last_os_error()),
                fd => Ok(Self(OwnedFd::from_raw_fd(fd))),
            }
        }
    }

    /// Each hangup is reported once.
    pub(crate) fn watch(&self, socket: &UnixStream, key: u64) {
        let events = libc::EPOLLONESHOT as u32;
        let (mut event, fd) = (libc::epoll_event { events, u64: key }, socket.as_raw_fd());
        // SAFETY: the event is valid.
        unsafe { libc::epoll_ctl(self.0.as_raw_fd(), libc::EPOLL_CTL_ADD, fd, &mut event) };
    }

    /// In ascending order.
    pub(crate) fn take(&self) -> Vec<u64> {
        const MOST: usize = 64;
        let mut events = [libc::epoll_event { events: 0, u64: 0 }; MOST];
        let mut keys = Vec::new();
        loop {
            // SAFETY: the array has room for this many.
            let count =
                unsafe { libc::epoll_wait(self.0.as_raw_fd(), events.as_mut_ptr(), MOST as _, 0) };
            let count = count.max(0) as usize;
            keys.extend(events[..count].iter().map(|it| it.u64));
            if count < MOST {
                keys.sort_unstable();
                return keys;
            }
        }
    }
}

/// The real id of the process that has connected.
pub(crate) fn peer_of(socket: &UnixStream) -> i32 {
    let (pid, uid, gid) = (0, 0, 0);
    let (mut peer, fd) = (libc::ucred { pid, uid, gid }, socket.as_raw_fd());
    let (at, mut size) = ((&raw mut peer).cast(), size_of::<libc::ucred>() as u32);
    // SAFETY: the call gets the size of the struct.
    unsafe { libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_PEERCRED, at, &mut size) };
    peer.pid
}
