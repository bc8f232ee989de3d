//! Prefetches what the next events will read.
//!
//! A simulated cluster of 1000 nodes is much larger than the processor's cache, so nearly every
//! event would wait for memory several times. The event queue knows the next events. We load what
//! they need while the present one runs. This changes only the speed of a run, never its result.

use redrill_node::{Action, LinkId};

use super::connection_table::{ConnectionHandle, Owner};
use super::connections::ConnectionEvent;
use super::simulation::{ScheduledEvent, Simulation};
use crate::log::trace::NodeNumber;
use crate::machine::network::HostNumber;

/// With fewer connections everything stays in the cache, and prefetching only costs time.
const MIN_CONNECTIONS: u32 = 6000;

impl Simulation {
    /// Prefetches for the next events in the queue.
    pub(super) fn prefetch_next_events(&self) {
        if self.connections.peak_len() < MIN_CONNECTIONS {
            return;
        }
        if let Some(host) = self.queue.next_timer() {
            self.prefetch_timer(host);
        }
        let mut events = self.queue.peek_heap();
        if let Some(&ScheduledEvent::Connection(handle, ConnectionEvent::Advance)) = events.next() {
            self.prefetch_arrival(handle);
        }
        for event in events {
            if let ScheduledEvent::Connection(handle, ConnectionEvent::Advance) = *event {
                self.connections.prefetch(handle);
            }
        }
    }

    /// For a poll that times out: the node then usually sends pings.
    fn prefetch_timer(&self, host: HostNumber) {
        let host = self.hosts.get(usize::from(host));
        if let Some(process) = host.and_then(|host| host.node.as_ref()) {
            process.expect_wake();
        }
    }

    /// For a segment that arrives: the receiver then usually reads a message and answers it.
    fn prefetch_arrival(&self, handle: ConnectionHandle) {
        self.connections.prefetch_tcp(handle);
        if let Some((node, link)) = self.next_receiving_link(handle) {
            self.prefetch_link(node, link);
        }
    }

    fn prefetch_link(&self, node: NodeNumber, link: LinkId) {
        let host = &self.hosts[usize::from(node)];
        host.links.prefetch(link.0);
        if let Some(process) = &host.node {
            process.expect_message(link);
        }
    }

    /// Prefetches the peer that the next bus message comes from. To find it we read what
    /// [`Self::prefetch_next_events`] prefetched, so this runs later.
    pub(super) fn prefetch_next_peer(&self) {
        if self.connections.peak_len() < MIN_CONNECTIONS {
            return;
        }
        if let Some(&ScheduledEvent::Connection(handle, ConnectionEvent::Advance)) =
            self.queue.peek_heap().next()
            && let Some((node, link)) = self.next_receiving_link(handle)
            && let Some(process) = &self.hosts[usize::from(node)].node
        {
            process.expect_message_next(link);
        }
    }

    /// The bus link at which the next segment of a connection arrives, with its node.
    fn next_receiving_link(&self, handle: ConnectionHandle) -> Option<(NodeNumber, LinkId)> {
        let entry = self.connections.get(handle)?;
        match entry.owners[entry.next_receiver()? as usize] {
            Owner::BusLink(node, link) => Some((node, link)),
            Owner::None
            | Owner::AcceptedClient(..)
            | Owner::MasterLink(_)
            | Owner::TargetLink(..)
            | Owner::Exchange(_)
            | Owner::Caller(_) => None,
        }
    }

    /// Prefetches the connections on which a node is about to send bus messages.
    pub(super) fn prefetch_writes(&self, node: NodeNumber, actions: &[Action]) {
        if actions.len() < 2 || self.connections.peak_len() < MIN_CONNECTIONS {
            return;
        }
        let host = &self.hosts[usize::from(node)];
        let links = || actions.iter().filter_map(written_link);
        for link in links() {
            host.links.prefetch(link.0);
        }
        let handles = || links().filter_map(|link| host.links.get(link.0));
        for &(handle, _) in handles() {
            self.connections.prefetch(handle);
        }
        for &(handle, _) in handles() {
            self.connections.prefetch_tcp(handle);
        }
    }
}

const fn written_link(action: &Action) -> Option<LinkId> {
    if let Action::SendBus { link, .. } = action {
        Some(*link)
    } else {
        None
    }
}
