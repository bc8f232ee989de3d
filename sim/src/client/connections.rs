//! The connections of a client: at most one per node.

use redrill_node::CommandLine;

use super::{ClientAction, ConnectionId};
use crate::log::trace::NodeNumber;

/// The longest round trip with which a client works: `CLUSTER SLOTS` on a new connection takes two, and has 500 ms.
const LONGEST_ROUND_TRIP_US: u64 = 250_000;

/// Connections by node. Commands wait here until their connection is established.
#[derive(Debug, Default)]
pub(super) struct Connections {
    by_node: Vec<Option<Connection>>,
    /// The node of each connection, by its id. Includes closed connections.
    nodes: Vec<NodeNumber>,
}

#[derive(Debug)]
struct Connection {
    id: ConnectionId,
    up: bool,
    readonly: bool,
    opened_us: u64,
    /// Until then, even a healthy node may not have answered.
    new_until_us: u64,
    waiting: Vec<CommandLine>,
}

impl Connections {
    /// Sends a command to a node. Opens a connection first if there is none.
    pub(super) fn send(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        command: CommandLine,
        actions: &mut Vec<ClientAction>,
    ) {
        if self.by_node.len() <= usize::from(node) {
            self.by_node.resize_with(usize::from(node) + 1, || None);
        }
        // Nothing has waited for this attempt, so TCP may have backed off for long.
        let is_stale = |it: &Connection| !it.up && it.waiting.is_empty();
        if self.to_node(node).is_some_and(is_stale) && !self.is_new(now_us, node) {
            self.close(node, actions);
        }
        match &mut self.by_node[usize::from(node)] {
            Some(Connection { id, up: true, .. }) => {
                actions.push(ClientAction::Send {
                    connection: *id,
                    command,
                });
            }
            Some(entry) => {
                entry.waiting.push(command);
            }
            none @ None => {
                let connection = ConnectionId(self.nodes.len() as u32);
                self.nodes.push(node);
                *none = Some(Connection {
                    id: connection,
                    up: false,
                    readonly: false,
                    opened_us: now_us,
                    new_until_us: now_us + LONGEST_ROUND_TRIP_US,
                    waiting: vec![command],
                });
                actions.push(ClientAction::Connect {
                    connection,
                    address: node,
                });
            }
        }
    }

    /// Closes the connection to a node, if there is one.
    pub(super) fn close(&mut self, node: NodeNumber, actions: &mut Vec<ClientAction>) {
        if let Some(entry) = self
            .by_node
            .get_mut(usize::from(node))
            .and_then(Option::take)
        {
            actions.push(ClientAction::Close {
                connection: entry.id,
            });
        }
    }

    /// Sends the waiting commands of a new connection. Returns its node; `None` if the client has
    /// closed the connection meanwhile.
    pub(super) fn connected(
        &mut self,
        now_us: u64,
        connection: ConnectionId,
        actions: &mut Vec<ClientAction>,
    ) -> Option<NodeNumber> {
        let node = self.node_of(connection)?;
        let entry = self.by_node[usize::from(node)].as_mut()?;
        entry.up = true;
        entry.new_until_us = now_us + 2 * (now_us - entry.opened_us).min(LONGEST_ROUND_TRIP_US);
        let waiting = entry.waiting.drain(..);
        actions.extend(waiting.map(|command| ClientAction::Send {
            connection,
            command,
        }));
        Some(node)
    }

    /// Removes a broken connection. Returns its node and whether it was established; `None` if the
    /// client had closed it.
    pub(super) fn broken(&mut self, connection: ConnectionId) -> Option<(NodeNumber, bool)> {
        let node = self.node_of(connection)?;
        let entry = self.by_node[usize::from(node)].take()?;
        Some((node, entry.up))
    }

    /// The node of a connection; `None` if the connection was closed.
    pub(super) fn node_of(&self, connection: ConnectionId) -> Option<NodeNumber> {
        let node = *self.nodes.get(connection.0 as usize)?;
        let entry = self.to_node(node)?;
        (entry.id == connection).then_some(node)
    }

    /// Whether the client has sent `READONLY` on the connection to a node.
    pub(super) fn is_readonly(&self, node: NodeNumber) -> bool {
        self.to_node(node).is_some_and(|entry| entry.readonly)
    }

    /// Remembers that `READONLY` was sent.
    pub(super) fn set_readonly(&mut self, node: NodeNumber) {
        if let Some(Some(entry)) = self.by_node.get_mut(usize::from(node)) {
            entry.readonly = true;
        }
    }

    /// Whether the connection to a node is so new that its silence says nothing about the node.
    pub(super) fn is_new(&self, now_us: u64, node: NodeNumber) -> bool {
        self.to_node(node)
            .is_some_and(|it| now_us < it.new_until_us)
    }

    /// Drops the commands that wait for a connection, which is still being opened.
    pub(super) fn take_back(&mut self, node: NodeNumber) {
        if let Some(Some(entry)) = self.by_node.get_mut(usize::from(node)) {
            entry.waiting.clear();
            entry.readonly = false;
        }
    }

    /// Whether the connection to a node is established.
    pub(super) fn is_up(&self, node: NodeNumber) -> bool {
        self.to_node(node).is_some_and(|entry| entry.up)
    }

    fn to_node(&self, node: NodeNumber) -> Option<&Connection> {
        self.by_node.get(usize::from(node))?.as_ref()
    }
}
