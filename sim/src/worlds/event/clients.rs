//! How the clients of the workload and the operator reach the nodes.

use std::rc::Rc;
use std::task::Poll;

use redrill_node::{CommandLine, Reply};

use super::connection_table::{ConnectionHandle, Owner};
use super::message::Message;
use super::message_connection::ReadResult;
use super::simulation::{ScheduledEvent, Simulation};
use crate::machine::network::{HostNumber, Port};
use crate::machine::tcp::Side;
use crate::worlds::clients::{Caller, Clients, Timer, Transport};

impl Simulation {
    pub(super) fn with_clients<T>(
        &mut self,
        work: impl FnOnce(&mut Clients<ConnectionHandle>, &mut Self) -> T,
    ) -> T {
        let clients = Rc::clone(&self.clients);
        work(&mut clients.borrow_mut(), self)
    }
}

impl Transport for Simulation {
    type Connection = ConnectionHandle;

    const RUNS_PROGRAMS: bool = false;

    fn now_us(&self) -> u64 {
        self.now_us
    }

    fn open(&mut self, caller: Caller, from: HostNumber, to: HostNumber) -> ConnectionHandle {
        self.connect(from, to, Port::Client, Owner::Caller(caller), true)
    }

    fn send(&mut self, handle: ConnectionHandle, command: CommandLine) {
        self.write(handle, Side::Opener, Message::Command(command));
    }

    fn finish_sending(&mut self, handle: ConnectionHandle) {
        self.flush(handle, Side::Opener);
    }

    fn receive(&mut self, handle: ConnectionHandle) {
        self.read_socket(handle, Side::Opener, u64::MAX);
    }

    fn next_reply(&mut self, handle: ConnectionHandle) -> Poll<Option<Reply>> {
        loop {
            match self.next_message(handle, Side::Opener) {
                ReadResult::Message {
                    message: Message::Reply(reply),
                    ..
                } => return Poll::Ready(Some(reply)),
                // Only replicas and peers get other messages.
                ReadResult::Message { .. } => {}
                ReadResult::Empty | ReadResult::MoreToRead => return Poll::Pending,
                ReadResult::Closed | ReadResult::Broken(_) => return Poll::Ready(None),
            }
        }
    }

    fn disconnect(&mut self, handle: ConnectionHandle) {
        self.close(handle, Side::Opener);
    }

    fn set_timer(&mut self, timer: Timer, at_us: u64) {
        match timer {
            // The timers of clients are numbered after those of nodes.
            Timer::Client(index) => self.queue.set_timer(self.hosts.len() as u16 + index, at_us),
            Timer::Operator(id) => self.queue.push(at_us, ScheduledEvent::OperatorTimeout(id)),
        }
    }
}
