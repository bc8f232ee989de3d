//! Runs the network between two ticks, and wakes the tasks whose sockets have changed.
//!
//! We do not use the network of turmoil. It has no send buffers, delayed acknowledgements or retransmission timeouts,
//! which decide how a cluster fails. Segments, our clients and traced programs keep their exact times, and a task sees what has arrived in
//! the next tick.

use std::collections::VecDeque;
use std::task::Waker;

use litemap::LiteMap;

use crate::machine::sockets::{News, SocketId};
use crate::worlds::clients::{Caller, Clients};
use crate::worlds::net::Net;
use crate::worlds::program::processes::{Processes, Traced};

/// Who has a socket.
#[derive(Clone, Copy, Debug)]
pub(super) enum Owner {
    Task(Descriptor),
    Traced(Traced),
    Caller(Caller),
}

/// Identifies a socket or a listener of a task. It is not used again, because news can outlive their socket.
pub(super) type Descriptor = u64;

pub(super) struct Kernel {
    pub(super) net: Net<Owner>,
    waiting: LiteMap<Descriptor, Waiting>,
    last_descriptor: Descriptor,
}

/// What waits at a descriptor.
#[derive(Default)]
pub(super) struct Waiting {
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
    /// The connections that a listener has not accepted yet.
    pub(super) backlog: VecDeque<SocketId>,
}

impl From<Caller> for Owner {
    fn from(caller: Caller) -> Self {
        Self::Caller(caller)
    }
}

impl From<Traced> for Owner {
    fn from(socket: Traced) -> Self {
        Self::Traced(socket)
    }
}

impl Kernel {
    pub(super) const fn new(net: Net<Owner>) -> Self {
        Self {
            net,
            waiting: LiteMap::new(),
            last_descriptor: 0,
        }
    }

    pub(super) fn new_descriptor(&mut self) -> Descriptor {
        self.last_descriptor += 1;
        self.waiting
            .insert(self.last_descriptor, Waiting::default());
        self.last_descriptor
    }

    pub(super) fn waiting(&mut self, descriptor: Descriptor) -> &mut Waiting {
        self.waiting.entry(descriptor).or_default()
    }

    /// Forgets a descriptor, and closes the connections in its backlog.
    pub(super) fn release(&mut self, descriptor: Descriptor) {
        for socket in self.waiting.remove(&descriptor).unwrap_or_default().backlog {
            self.net.sockets.close(socket, self.net.now_us);
        }
    }

    /// # Errors
    /// If a program spins or hangs.
    pub(super) fn run_until(
        &mut self,
        limit_us: u64,
        clients: &mut Clients<Caller>,
        processes: &mut Processes<'_>,
    ) -> Result<(), String> {
        while let next_us = (self.net.next_us().min(processes.next_us())).max(self.net.now_us)
            && next_us <= limit_us
        {
            self.net.advance_to(next_us);
            while let Some(news) = self.net.sockets.take_news() {
                self.pass(news, clients, processes);
            }
            self.net.run_timers(clients);
            processes.run_due(&mut self.net)?;
        }
        self.net.advance_to(limit_us);
        Ok(())
    }

    fn pass(
        &mut self,
        news: News<Owner>,
        clients: &mut Clients<Caller>,
        processes: &mut Processes<'_>,
    ) {
        let (News::Changed(owner) | News::Accepted(owner, _)) = news;
        let waiting = match owner {
            Owner::Caller(caller) => return self.net.notice(caller, clients),
            Owner::Traced(socket) => return processes.notice(socket, &self.net),
            Owner::Task(descriptor) => self.waiting.get_mut(&descriptor),
        };
        match (waiting, news) {
            (Some(waiting), _) => {
                if let News::Accepted(_, socket) = news {
                    waiting.backlog.push_back(socket);
                }
                let wakers = [waiting.reader.take(), waiting.writer.take()];
                wakers.into_iter().flatten().for_each(Waker::wake);
            }
            (None, News::Accepted(_, socket)) => self.net.sockets.close(socket, self.net.now_us),
            (None, News::Changed(_)) => {}
        }
    }
}
