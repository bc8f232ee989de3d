//! Connections on which the simulator asks a server questions.
//!
//! A question must not change what the server does. So it takes no time, the server sees nothing else meanwhile, and
//! afterwards it continues the wait that the question interrupted. Its clock shows the time of its last events, so that no
//! timer is due. We can even ask a process that is stopped.

use std::sync::atomic::Ordering::Relaxed;

use bytes::BytesMut;
use redrill_process::Turn;

use super::objects::Object;
use super::tasks::MAIN;
use super::{Kernel, ObjectId, Outside};

/// Our end of the connection.
#[derive(Clone, Copy, Debug)]
pub(in crate::worlds::real) struct PrivateConnection(ObjectId);

impl Kernel {
    /// `None` if the server does not listen on this port.
    pub(in crate::worlds::real) fn connect_privately(
        &mut self,
        to: u16,
    ) -> Option<PrivateConnection> {
        let listener = self.objects.listener_at(to)?;
        let [ours, theirs] = self.objects.insert_pipe(true)?;
        if let Some(Object::Listener { waiting, .. }) = self.objects.get_mut(listener) {
            waiting.push_back(theirs);
        }
        self.set_writable(theirs, true);
        self.touch(listener);
        Some(PrivateConnection(ours))
    }

    /// Returns false if the server has closed the connection, which is no longer valid then.
    pub(in crate::worlds::real) fn keep_private(
        &mut self,
        connection: PrivateConnection,
        outside: &mut Outside<'_>,
    ) -> bool {
        let is_open = self
            .objects
            .pipe_end(connection.0)
            .is_some_and(|it| it.other.is_some());
        if !is_open {
            self.destroy(connection.0, outside);
        }
        is_open
    }

    pub(in crate::worlds::real) fn send_privately(
        &mut self,
        connection: PrivateConnection,
        bytes: &[u8],
    ) {
        if let Some(theirs) = self.objects.pipe_end(connection.0).and_then(|it| it.other) {
            self.fill_pipe(theirs, bytes);
        }
    }

    pub(in crate::worlds::real) fn received_privately(
        &mut self,
        connection: PrivateConnection,
    ) -> Option<&mut BytesMut> {
        Some(&mut self.objects.pipe_end(connection.0)?.received)
    }

    /// Lets the server answer what was sent privately.
    pub(in crate::worlds::real) fn ask(&mut self, outside: &mut Outside<'_>) -> Result<(), Turn> {
        let interrupted = (self.tasks.get(MAIN)).map(|main| (main.numbers, main.deadline_ns));
        let shared = self.process.shared();
        let now_ns = match self.waits.last_events_ns {
            0 => self.now_ns(),
            last_ns => shared.now_ns.swap(last_ns, Relaxed),
        };
        shared.clock_is_stopped.store(1, Relaxed);
        self.is_asking = true;
        let result = self.run(outside);
        self.is_asking = false;
        let shared = self.process.shared();
        shared.clock_is_stopped.store(0, Relaxed);
        shared.now_ns.store(now_ns, Relaxed);
        match interrupted.filter(|_| self.can_be_asked()) {
            Some(wait) => (self.tasks[MAIN].numbers, self.tasks[MAIN].deadline_ns) = wait,
            None => self.waits.may_continue = true,
        }
        result
    }

    /// Whether the server may learn of an object now.
    pub(super) fn is_visible(&self, object: ObjectId) -> bool {
        !self.is_asking || self.is_private(object)
    }

    pub(super) fn is_private(&self, object: ObjectId) -> bool {
        match self.objects.get(object) {
            Some(Object::Pipe(end)) => end.is_private,
            Some(Object::Listener { waiting, .. }) => {
                self.is_asking && waiting.iter().any(|it| self.is_private(*it))
            }
            _ => false,
        }
    }
}
