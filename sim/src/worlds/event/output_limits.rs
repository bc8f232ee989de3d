//! Disconnects clients, replicas and peers that read too slowly, as `redrill_server` does.

use redrill_node::{ClientId, LinkFailure, Mono, OutputLimit};

use super::connection_table::{ConnectionHandle, Owner};
use super::host::FileEvent;
use super::simulation::Simulation;
use crate::log::trace::NodeNumber;
use crate::machine::tcp::Side;

impl Simulation {
    /// Applies `client-output-buffer-limit` after a message was added to the output buffer of a node.
    pub(super) fn on_output_queued(
        &mut self,
        handle: ConnectionHandle,
        side: Side,
        queued_bytes: u64,
    ) {
        if queued_bytes >= OutputLimit::UNCOUNTED_BYTES as u64
            && let Owner::AcceptedClient(node, client) = self.connections.owner(handle, side)
        {
            self.enforce_output_limit(node, client);
        }
    }

    /// Applies the limits that the cron checks: the soft one of clients, and `cluster-link-sendbuf-limit`.
    pub(super) fn disconnect_slow_readers(&mut self, node: NodeNumber) {
        let host = &self.hosts[usize::from(node)];
        let limit_bytes =
            (host.node.as_ref()).map_or(0, |it| it.config().cluster_link_sendbuf_limit_bytes);
        let mut slow_links = Vec::new();
        if limit_bytes > 0 {
            let is_slow =
                |&(handle, side): &_| self.connections.queued_bytes(handle, side) > limit_bytes;
            slow_links.extend(host.links.values().copied().filter(is_slow));
        }
        let slow_clients: Vec<ClientId> = host.over_soft_limit.keys().copied().collect();
        for client in slow_clients {
            self.enforce_output_limit(node, client);
        }
        for (handle, side) in slow_links {
            self.on_disconnected(node, handle, side, LinkFailure::SendBufferLimit);
        }
    }

    /// The output of a client that exceeds its limit is lost. The node hears of it in its next turn.
    fn enforce_output_limit(&mut self, node: NodeNumber, client: ClientId) {
        let host = &mut self.hosts[usize::from(node)];
        let mut since = host.over_soft_limit.remove(&client);
        let (Some(process), Some(&(handle, side))) = (&host.node, host.clients.get(client.0))
        else {
            return;
        };
        let limit = process.config().output_limit(process.client_class(client));
        let queued_bytes = self.connections.queued_bytes(handle, side);
        if limit.is_exceeded(queued_bytes, &mut since, Mono(self.now_us)) {
            host.clients.remove(client.0);
            self.close(handle, side);
            self.add_file_event(node, FileEvent::OutputLimit(client));
        } else if let Some(since) = since {
            host.over_soft_limit.insert(client, since);
        }
    }
}
