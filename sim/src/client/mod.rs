//! The clients that send requests to the cluster.
//!
//! A client is a state machine without I/O, so it behaves the same in every world. There are two
//! kinds:
//! - A **pipelined** client sends each operation when it is due, whether earlier ones have finished
//!   or not. So the number of operations in flight is limited only by rate x timeout. It has one
//!   connection per node, learns the slots from `CLUSTER SLOTS`, follows `MOVED` and `ASK`, and
//!   retries after `TRYAGAIN`, `CLUSTERDOWN` and similar errors. It never repeats a write that may
//!   have been executed.
//! - A **writer** (a client with `hedge` or `sticky`) has one operation in flight, like the clients
//!   with which we measured real clusters. While it waits, it asks another node after each `hedge`,
//!   and takes the first acknowledgement. After an outage it does not send the missed operations in
//!   a burst. A sticky writer without `hedge` just waits, and leaves its node only for `MOVED`.
//!
//! If the drill has a Service, both kinds look its name up again when an address fails.

mod connections;
mod in_flight;
mod logins;
pub(crate) mod observed;
mod operations;
pub mod operator;
mod pipeline;
pub(crate) mod session;
pub(crate) mod slots;
mod sources;
#[cfg(test)]
mod tests;
mod writer;

use litemap::LiteMap;
use redrill_node::Word;
use redrill_node::{CommandLine, Reply, Slot};

pub use logins::Logins;
use operations::OperationGenerator;
use pipeline::Pipeline;
pub use redrill_node::key_digest;
use writer::Writer;

use crate::log::trace::{ClientNumber, NodeNumber, Operation};
use crate::machine::addresses::Addresses;
use crate::machine::rng::{Purpose, Streams};
use crate::scenario::{ClientSpec, NodeSpec, Workload};

#[derive(Debug)]
pub struct Client {
    kind: Kind,
    logins: Logins,
    /// How many replies to `AUTH` are still to come on new connections.
    logging_in: LiteMap<ConnectionId, usize>,
}

#[derive(Debug)]
enum Kind {
    Writer(Box<Writer>),
    Pipeline(Box<Pipeline>),
}

/// What a client needs to start.
#[derive(Clone, Copy, Debug)]
pub struct Setup<'a> {
    pub number: ClientNumber,
    pub spec: &'a ClientSpec,
    pub workload: &'a Workload,
    pub nodes: &'a [NodeSpec],
    /// A client does not know nodes but addresses: where it has a [`NodeNumber`], that is the number of an address.
    pub addresses: &'a Addresses,
    pub streams: &'a Streams,
    /// When it starts, in microseconds since the run began.
    pub start_us: u64,
}

/// A connection of a client. A client never uses an id twice.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnectionId(pub u32);

#[derive(Clone, PartialEq, Debug)]
pub enum ClientInput {
    /// The time that [`Client::next_wake_us`] returned has come.
    Wake,
    Connected(ConnectionId),
    /// A connection could not be established, or it broke.
    Broken(ConnectionId),
    Reply(ConnectionId, Reply),
}

/// What a client wants its world to do. Actions must be carried out in order.
#[derive(Clone, PartialEq, Debug)]
pub enum ClientAction {
    /// Open a connection with `TCP_NODELAY`. The answer is `Connected` or `Broken`.
    Connect {
        connection: ConnectionId,
        /// See [`Setup::addresses`].
        address: NodeNumber,
    },
    /// Send a command on an established connection.
    Send {
        connection: ConnectionId,
        command: CommandLine,
    },
    /// Close a connection, whether it is established or not. There is no answer.
    Close { connection: ConnectionId },
    /// An operation has ended. Its `node` is still the number of an address.
    Done(Operation),
}

/// A key that a client wrote or tried to write.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct WrittenKey {
    pub digest: u64,
    pub slot: Slot,
    pub key: Word,
}

impl Client {
    #[must_use]
    pub fn new(setup: Setup<'_>) -> Self {
        let operations = OperationGenerator::new(&setup);
        let one_at_a_time = setup.spec.hedge_us.is_some() || setup.spec.sticky;
        let kind = if one_at_a_time {
            Kind::Writer(Box::new(Writer::new(&setup, operations)))
        } else {
            Kind::Pipeline(Box::new(Pipeline::new(&setup, operations)))
        };
        Self {
            kind,
            logins: Logins::default(),
            logging_in: LiteMap::new(),
        }
    }

    /// Makes the client authenticate on each connection that it opens from now on.
    pub fn log_in_with(&mut self, logins: Logins) {
        self.logins = logins;
    }

    /// Handles one input, and appends what the world has to do.
    pub fn handle(&mut self, now_us: u64, input: ClientInput, actions: &mut Vec<ClientAction>) {
        if !self.logins.passwords().is_empty() && self.handle_login(&input, actions) {
            return;
        }
        match &mut self.kind {
            Kind::Writer(writer) => writer.handle(now_us, input, actions),
            Kind::Pipeline(pipeline) => pipeline.handle(now_us, input, actions),
        }
    }

    /// Sends `AUTH` before everything else on a connection. Returns whether the input is the reply to one.
    fn handle_login(&mut self, input: &ClientInput, actions: &mut Vec<ClientAction>) -> bool {
        match *input {
            ClientInput::Connected(connection) => {
                let commands = self.logins.commands();
                self.logging_in.insert(connection, commands.len());
                actions.extend(commands.map(|command| ClientAction::Send {
                    connection,
                    command,
                }));
            }
            ClientInput::Reply(connection, _) => {
                if let Some(left) = self.logging_in.remove(&connection) {
                    self.logging_in
                        .extend((left > 1).then_some((connection, left - 1)));
                    return true;
                }
            }
            ClientInput::Wake | ClientInput::Broken(_) => (),
        }
        false
    }

    /// When to send the next [`ClientInput::Wake`]; `u64::MAX`: never, unless something else
    /// happens.
    #[must_use]
    pub fn next_wake_us(&self) -> u64 {
        match &self.kind {
            Kind::Writer(writer) => writer.next_wake_us(),
            Kind::Pipeline(pipeline) => pipeline.next_wake_us(),
        }
    }

    /// Sets the request rate to `factor` times the usual one; 0 stops the client.
    pub fn set_rate_factor(&mut self, now_us: u64, factor: f64) {
        match &mut self.kind {
            Kind::Writer(writer) => writer.pace.set_factor(now_us, factor),
            Kind::Pipeline(pipeline) => pipeline.pace.set_factor(now_us, factor),
        }
    }

    /// Whether no operation is in flight.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        match &self.kind {
            Kind::Writer(writer) => writer.is_idle(),
            Kind::Pipeline(pipeline) => pipeline.is_idle(),
        }
    }

    /// Returns the keys that the client tried to write, ordered by their first write, and forgets
    /// them.
    pub fn take_written(&mut self) -> Vec<WrittenKey> {
        match &mut self.kind {
            Kind::Writer(writer) => writer.operations.take_written(),
            Kind::Pipeline(pipeline) => pipeline.operations.take_written(),
        }
    }
}

/// Decides when the next operation is due.
#[derive(Clone, Debug)]
struct Pace {
    usual_rate_per_s: f64,
    interval_us: Option<f64>,
    next_us: f64,
    /// `next_us`, rounded.
    next_whole_us: u64,
}

impl Pace {
    fn new(setup: &Setup<'_>) -> Self {
        let mut pace = Self {
            usual_rate_per_s: setup.spec.rate_per_s,
            interval_us: None,
            next_us: 0.0,
            next_whole_us: 0,
        };
        pace.set_factor(setup.start_us, 1.0);
        let mut phase = setup
            .streams
            .stream(Purpose::ClientPhase, setup.number.into());
        pace.move_to(pace.next_us + phase.unit() * pace.interval_us.unwrap_or(0.0));
        pace
    }

    fn set_factor(&mut self, now_us: u64, factor: f64) {
        let rate = self.usual_rate_per_s * factor;
        self.interval_us = (rate > 0.0).then(|| 1e6 / rate);
        self.move_to(now_us as f64);
    }

    /// When the next operation is due; `u64::MAX`: never.
    const fn next_us(&self) -> u64 {
        match self.interval_us {
            Some(_) => self.next_whole_us,
            None => u64::MAX,
        }
    }

    /// Returns when the current operation is due, and moves on to the next one.
    fn take(&mut self) -> u64 {
        let due_us = self.next_us();
        self.move_to(self.next_us + self.interval_us.unwrap_or(0.0));
        due_us
    }

    /// Skips the operations that should have been sent until now.
    fn skip_to(&mut self, now_us: u64) {
        self.move_to(now_us as f64);
    }

    fn move_to(&mut self, next_us: f64) {
        self.next_us = next_us;
        self.next_whole_us = next_us.round() as u64;
    }
}

/// The digest with which a node records that it has executed this command.
pub(crate) fn digest_of_write(command: &[redrill_node::Word]) -> u64 {
    match command {
        [name, key, value, ..] if name.eq_ignore_ascii_case(b"SET") => {
            redrill_node::write_digest(key, value)
        }
        _ => redrill_node::command_digest(command),
    }
}
