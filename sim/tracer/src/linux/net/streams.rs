//! Reads, writes, readiness and errors of a TCP connection, as in Linux's `tcp.c`.

use super::State;
use crate::linux::call::{Answer, Call, Event, returns, waits};
use crate::linux::calls::local::{done_or, on_signal};
use crate::linux::calls::transfer::Transfer;
use crate::linux::{Errno, Tracer};
use crate::{Broken, Network, SocketId};

/// We copy a large write out of the program in pieces of this size.
const PIECE_BYTES: usize = 256 << 10;

const READABLE: i16 = libc::POLLIN | libc::POLLRDNORM;
const WRITABLE: i16 = libc::POLLOUT | libc::POLLWRNORM;

impl Tracer {
    pub(in crate::linux) fn events_of_socket(&self, id: SocketId, network: &dyn Network) -> i16 {
        let when = |is_true: bool, events: i16| if is_true { events } else { 0 };
        let Some(socket) = self.sockets.all.get(&id) else {
            return 0;
        };
        let status = match (&socket.state, self.sockets.status(id, network)) {
            (_, Some(status)) => status,
            (State::Listening(waiting), _) => return when(!waiting.is_empty(), READABLE),
            (State::Datagrams(arrived, error), _) => {
                return WRITABLE
                    | when(!arrived.is_empty(), READABLE)
                    | when(error.is_some(), libc::POLLERR);
            }
            _ => return WRITABLE | libc::POLLHUP,
        };
        let is_broken = status.error.is_some();
        let reads_no_more = is_broken || status.is_at_end || socket.reads_no_more;
        let writes_no_more = is_broken || socket.writes_no_more;
        when(reads_no_more, READABLE | libc::POLLRDHUP)
            | when(!status.received.is_empty(), READABLE)
            | when(
                writes_no_more || status.is_connected && !status.is_full,
                WRITABLE,
            )
            | when(reads_no_more && writes_no_more, libc::POLLHUP)
            | when(is_broken && !socket.knows_error, libc::POLLERR)
    }

    pub(in crate::linux) fn readable_bytes(&self, id: SocketId, network: &dyn Network) -> usize {
        self.sockets
            .status(id, network)
            .map_or(0, |it| it.received.len())
    }

    /// The error of a connection, if the program has not got it yet.
    pub(super) fn take_error(&mut self, id: SocketId, network: &dyn Network) -> Option<Errno> {
        if let State::Datagrams(_, error) = &mut self.sockets.get(id).ok()?.state {
            return error.take();
        }
        let status = self.sockets.status(id, network)?;
        let error = match status.error? {
            Broken::Refused => libc::ECONNREFUSED,
            Broken::Reset if status.is_at_end => libc::EPIPE,
            Broken::Reset => libc::ECONNRESET,
            Broken::TimedOut => libc::ETIMEDOUT,
        };
        (!std::mem::replace(&mut self.sockets.get(id).ok()?.knows_error, true)).then_some(error)
    }

    /// The call cannot continue now. It gets `error` if it must not wait, or has waited for its timeout.
    pub(super) fn wait_for_socket(
        &mut self,
        id: SocketId,
        call: &mut Call,
        (writes, flags): (bool, i32),
        error: Errno,
    ) -> Answer {
        let until_ns = call.deadline_after(self.sockets.get(id)?.options.timeout_ns(writes));
        match self.objects.is_nonblocking(id)
            || flags & libc::MSG_DONTWAIT != 0
            || until_ns <= self.clock.now_ns()
        {
            true => done_or(call, error),
            false => waits(Event::Own, until_ns, on_signal(call, until_ns)),
        }
    }

    pub(super) fn receive(
        &mut self,
        id: SocketId,
        call: &mut Call,
        transfer: &Transfer,
        network: &mut dyn Network,
    ) -> Answer {
        let status = self.sockets.status(id, network).ok_or(libc::ENOTCONN)?;
        let (is_at_end, is_broken) = (status.is_at_end, status.error.is_some());
        let count = transfer.scatter(call, status.received)?;
        transfer.finish_read(call, &[])?;
        if count > 0 && transfer.flags & libc::MSG_PEEK != 0 {
            return returns(count);
        }
        if count > 0 {
            self.on_connection(id, network, |it| it.consume(id, count));
            self.note_work(call);
            call.done += count;
        }
        let has_ended = is_at_end || is_broken || self.sockets.get(id)?.reads_no_more;
        let wants_more = call.done == 0 || transfer.flags & libc::MSG_WAITALL != 0;
        if call.done < transfer.length() && wants_more && !has_ended {
            return self.wait_for_socket(id, call, (false, transfer.flags), libc::EAGAIN);
        }
        let error = (call.done == 0 && !is_at_end).then(|| self.take_error(id, network));
        error.flatten().map_or(returns(call.done), Err)
    }

    pub(super) fn send(
        &mut self,
        id: SocketId,
        call: &mut Call,
        transfer: &Transfer,
        network: &mut dyn Network,
    ) -> Answer {
        loop {
            let status = self.sockets.status(id, network);
            let is_open = status.is_some_and(|it| it.error.is_none());
            let has_room = status.is_some_and(|it| it.is_connected && !it.is_full);
            if self.sockets.get(id)?.writes_no_more {
                return self.fail_write(id, call, transfer, network);
            }
            if is_open && !has_room {
                return self.wait_for_socket(id, call, (true, transfer.flags), libc::EAGAIN);
            }
            let bytes = transfer.gather(call, PIECE_BYTES)?;
            let taken = (!bytes.is_empty())
                .then(|| self.on_connection(id, network, |it| it.send(id, &bytes)));
            if !is_open {
                return self.fail_write(id, call, transfer, network);
            }
            call.done += taken.flatten().unwrap_or(0);
            self.note_work(call);
            if call.done == transfer.length() {
                return returns(call.done);
            }
            if taken.flatten() != Some(bytes.len()) {
                return self.wait_for_socket(id, call, (true, transfer.flags), libc::EAGAIN);
            }
        }
    }

    fn fail_write(
        &mut self,
        id: SocketId,
        call: &Call,
        transfer: &Transfer,
        network: &dyn Network,
    ) -> Answer {
        if call.done > 0 {
            return returns(call.done);
        }
        let error = self.take_error(id, network).unwrap_or(libc::EPIPE);
        if error == libc::EPIPE && transfer.flags & libc::MSG_NOSIGNAL == 0 {
            self.send_signal(call.pid, (call.pid, Some(call.tid)), libc::SIGPIPE, None);
        }
        Err(error)
    }

    pub(super) fn shut_down(
        &mut self,
        id: SocketId,
        how: i32,
        network: &mut dyn Network,
    ) -> Answer {
        self.objects.touch(id);
        if let State::Listening(waiting) = self.sockets.get(id)?.state.clone() {
            self.sockets.get(id)?.state = State::Fresh;
            waiting
                .into_iter()
                .for_each(|it| self.close_socket(it, network));
            return returns(0);
        }
        if self
            .sockets
            .status(id, network)
            .is_none_or(|it| it.error.is_some())
        {
            return Err(libc::ENOTCONN);
        }
        let socket = self.sockets.get(id)?;
        socket.reads_no_more |= how != libc::SHUT_WR;
        if how != libc::SHUT_RD && !std::mem::replace(&mut socket.writes_no_more, true) {
            self.on_connection(id, network, |it| it.shut_down(id));
        }
        returns(0)
    }
}
