//! Limits on the input and output buffers of clients.

use redrill_node::{ClientCut, ClientId, Config, Input, LinkFailure, Node, OutputLimit};

use super::descriptors::Kind;
use super::{EventLoop, Exit};
use crate::clock::Clock;
use crate::control::ConnectionId;
use crate::disk::Disk;
use crate::network::Network;
use crate::observer::Observer;
use crate::ready::Token;

pub(super) const UNCOUNTED_OUTPUT_LEN: usize = OutputLimit::UNCOUNTED_BYTES;

/// The configuration directives that limit clients, copied from the node once per event loop turn.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    /// `cluster-link-sendbuf-limit`; 0: none
    link_bytes: u64,
    /// `client-query-buffer-limit`
    pub(super) query_bytes: u64,
    /// `proto-max-bulk-len`
    pub(super) bulk_bytes: usize,
    /// `tcp-keepalive`
    pub(super) keepalive_s: u32,
    pub(super) has_password: bool,
    /// How many clients are accepted in a turn.
    pub(super) accepts: usize,
    /// The most bus links that are accepted in a turn.
    pub(super) link_accepts: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self::of_config(&Config::default())
    }
}

impl Limits {
    pub(super) fn of(node: &Node) -> Self {
        Self::of_config(node.config())
    }

    fn of_config(config: &Config) -> Self {
        Self {
            link_bytes: config.cluster_link_sendbuf_limit_bytes,
            query_bytes: config.client_query_buffer_limit_bytes,
            bulk_bytes: usize::try_from(config.proto_max_bulk_len_bytes).unwrap_or(usize::MAX),
            keepalive_s: u32::try_from(config.tcp_keepalive_s).unwrap_or_default(),
            has_password: config.requirepass.is_some(),
            accepts: config.engine.max_accepts_per_turn(),
            link_accepts: config.engine.max_link_accepts_per_turn(),
        }
    }
}

impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    /// Disconnects a client whose queued output exceeds `client-output-buffer-limit`
    /// (`closeClientOnOutputBufferLimitReached`).
    pub(super) fn enforce_output_limit(&mut self, token: Token, client: ClientId) {
        let limit = |node: &Node| node.config().output_limit(node.client_class(client));
        let Some(limit) = self.control.with_node(limit) else {
            return;
        };
        let now = self.clock.now().mono;
        let Some(Kind::Client(_, connection, state)) = self.descriptors.kind_mut(token) else {
            return;
        };
        let queued = connection
            .queued()
            .saturating_sub(state.queued_snapshot_len);
        let queued = (queued + state.held_len()) as u64;
        if limit.is_exceeded(queued, &mut state.over_soft_limit_since, now) {
            self.close(token);
            let why = ClientCut::Output;
            self.pending_inputs
                .push_back(Input::ClientCut { client, why });
        }
    }

    /// Closes the bus links with more queued output than `cluster-link-sendbuf-limit` allows. The node opens
    /// them again (`freeClusterLinkOnBufferLimitReached`).
    pub(super) async fn close_slow_links(&mut self) -> Result<(), Exit> {
        let limit_bytes = self.limits.link_bytes;
        if limit_bytes == 0 {
            return Ok(());
        }
        for link in self.control.slow_links(limit_bytes) {
            let id = ConnectionId::Link(link);
            if let Some(token) = self.descriptors.token(id) {
                self.connection_closed(token, id, LinkFailure::SendBufferLimit)
                    .await?;
            }
        }
        Ok(())
    }

    /// Checks the output limits of all slow clients, because the soft limit depends on time.
    pub(super) async fn disconnect_slow_readers(&mut self) -> Result<(), Exit> {
        for client in self.control.slow_clients(UNCOUNTED_OUTPUT_LEN) {
            if let Some(token) = self.descriptors.token(ConnectionId::Client(client)) {
                self.enforce_output_limit(token, client);
            }
        }
        match self.pending_inputs.pop_front() {
            Some(input) => self.handle_input(input).await,
            None => Ok(()),
        }
    }
}
