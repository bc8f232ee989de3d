//! Calls on pipes and Unix sockets. Linux makes them, but must never wait: nothing else could run meanwhile.
//!
//! So a descriptor that blocks is non-blocking for the moment of each attempt.

use super::poll::is_ready;
use super::transfer::Transfer;
use crate::linux::call::{Answer, Call, Event, OnSignal, returns, waits};
use crate::linux::loader::SCRATCH;
use crate::linux::{Errno, NEVER, Tracer};

/// The flags of the descriptor.
fn flags_of(call: &Call) -> i32 {
    let info = std::fs::read_to_string(format!("/proc/{}/fdinfo/{}", call.thread.0, call.int(0)));
    let flags =
        |text: &str| i32::from_str_radix(text.split_once("flags:\t")?.1.lines().next()?, 8).ok();
    info.ok().and_then(|it| flags(&it)).unwrap_or(0)
}

/// Returns the result of `work`, and whether the descriptor of the call blocks.
pub(in crate::linux) fn without_blocking(
    call: &mut Call,
    work: impl FnOnce(&mut Call) -> Result<u64, Errno>,
) -> (Result<u64, Errno>, bool) {
    let (flags, fd) = (flags_of(call), call.arguments[0]);
    if flags & libc::O_NONBLOCK != 0 {
        return (work(call), false);
    }
    let set = |call: &mut Call, flags: i32| {
        call.make(libc::SYS_fcntl, &[fd, libc::F_SETFL as u64, flags as u64])
    };
    let result = set(call, flags | libc::O_NONBLOCK).and_then(|_| work(call));
    let _ = set(call, flags);
    (result, true)
}

/// What a signal does to a call that waits for a descriptor.
pub(in crate::linux) const fn on_signal(call: &Call, until_ns: i64) -> OnSignal {
    match (call.done, until_ns) {
        (1.., _) => OnSignal::ReturnsDone,
        (0, NEVER) => OnSignal::Restarts,
        (0, _) => OnSignal::Fails,
    }
}

/// The end of a transfer that cannot continue.
pub(in crate::linux) fn done_or(call: &Call, error: Errno) -> Answer {
    if call.done > 0 {
        returns(call.done)
    } else {
        Err(error)
    }
}

impl Tracer {
    pub(super) fn transfer_locally(
        &mut self,
        call: &mut Call,
        transfer: &Transfer,
        is_socket: bool,
    ) -> Answer {
        let wanted = if transfer.writes {
            libc::POLLOUT
        } else {
            libc::POLLIN
        };
        if call.has_waited && !self.is_ready_now(call, wanted)? {
            return self.wait_locally(call, transfer.writes, is_socket);
        }
        if transfer.writes && transfer.peer.0 != 0 {
            self.check_unix_peer(call, transfer.peer)?;
        }
        let wants_all = transfer.writes || transfer.flags & libc::MSG_WAITALL != 0;
        loop {
            let (result, blocks) = without_blocking(call, |call| continue_transfer(call, transfer));
            let blocks = blocks && transfer.flags & libc::MSG_DONTWAIT == 0;
            match result {
                Err(libc::EAGAIN) if blocks => {
                    call.quiet_at = Some(self.schedule.local_changes);
                    return self.wait_locally(call, transfer.writes, is_socket);
                }
                // No writer has opened this named pipe yet.
                Ok(0)
                    if blocks
                        && !is_socket
                        && transfer.length() > 0
                        && !is_ready(call, call.int(0), wanted)? =>
                {
                    return self.wait_locally(call, false, false);
                }
                Err(error) => return done_or(call, error),
                Ok(count) => call.done += count as usize,
            }
            // A read makes room for a writer.
            self.schedule.local_changes += 1;
            if !blocks || !wants_all || result == Ok(0) || call.done >= transfer.length() {
                return returns(call.done);
            }
        }
    }

    /// For a call that has waited.
    pub(in crate::linux) fn is_ready_now(
        &self,
        call: &mut Call,
        wanted: i16,
    ) -> Result<bool, Errno> {
        let changes = Some(self.schedule.local_changes);
        Ok(std::mem::replace(&mut call.quiet_at, changes) != changes
            && is_ready(call, call.int(0), wanted)?)
    }

    pub(in crate::linux) fn wait_locally(
        &self,
        call: &mut Call,
        writes: bool,
        is_socket: bool,
    ) -> Answer {
        let mut timeout_ns = None;
        if is_socket && call.deadline_ns.is_none() {
            let option = if writes {
                libc::SO_SNDTIMEO
            } else {
                libc::SO_RCVTIMEO
            };
            call.put_int(SCRATCH + 16, 16)?;
            let arguments = [
                call.arguments[0],
                libc::SOL_SOCKET as u64,
                option as u64,
                SCRATCH,
                SCRATCH + 16,
            ];
            call.make(libc::SYS_getsockopt, &arguments)?;
            timeout_ns = call.time_ns(SCRATCH, 1_000)?.filter(|it| *it > 0);
        }
        match call.deadline_after(timeout_ns) {
            until_ns if until_ns <= self.clock.now_ns() => done_or(call, libc::EAGAIN),
            until_ns => waits(Event::Local, until_ns, on_signal(call, until_ns)),
        }
    }
}

fn continue_transfer(call: &mut Call, transfer: &Transfer) -> Result<u64, Errno> {
    let Some((address, length)) = transfer.after(call.done).next().filter(|_| call.done > 0) else {
        return transfer.make(call);
    };
    let number = match (transfer.writes, transfer.flags & libc::MSG_NOSIGNAL) {
        (true, 0) => libc::SYS_write,
        (true, _) => libc::SYS_sendto,
        (false, _) => libc::SYS_read,
    };
    call.make(
        number,
        &[
            call.arguments[0],
            address,
            length as u64,
            libc::MSG_NOSIGNAL as u64,
            0,
            0,
        ],
    )
}
