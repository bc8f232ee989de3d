//! What a world is: the interface between the director, which decides what happens in a run, and
//! the simulations that carry it out.

use std::fmt;
use std::str::FromStr;

use redrill_node::{CommandLine, Config};

use super::status::NodeStatus;
use crate::client::WrittenKey;
pub use crate::log::recorder::CommandId;
use crate::log::trace::{ClientNumber, NodeNumber, ProcessChange};
use crate::machine::disk::HostDisk;
use crate::machine::network::{FaultNumber, HostNumber, Network};
use crate::scenario::{CrashKind, NodeChange};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum WorldKind {
    /// A discrete-event simulation of the node's state machine. Fast.
    Event,
    /// The whole server on turmoil's simulated network. Slower, but it runs more of the real code.
    Turmoil,
    /// The real servers of [`crate::scenario::Scenario::servers`], as processes on the simulated network.
    Real,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum KeyRequest {
    Get,
    /// `ASKING`, and then `GET`.
    Asking,
    /// What the owner of the slot has stored, although it refuses clients. A world that cannot find out is `Silent`.
    Stored,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum KeyReply {
    /// The [`redrill_node::write_digest`] of the value; `None` if the key does not exist.
    Found(Option<u64>),
    /// With its code, such as `MOVED`.
    Error(String),
    /// The node does not answer.
    Silent,
    Pending,
}

/// What the director can do to the simulated machines. Everything happens at the present time.
///
/// A world reports what happens (facts, operations, answers) to the [`crate::recorder::Recorder`].
/// The [`crate::director::Director`] decides what to do and when.
pub trait World {
    /// Calls `look` with the status of a node, also if it is stopped or blocked. Returns false without a call if the
    /// process does not run or has not loaded its state file yet.
    fn look(&self, node: NodeNumber, look: &mut dyn FnMut(&dyn NodeStatus)) -> bool;

    /// Reads a key for the audit. A world that needs time sends the request and returns [`KeyReply::Pending`]. The
    /// director then repeats the call every 100 ms until it gets another reply, which the world must give after a
    /// timeout of its own. Many keys can be pending, but only one request for each.
    fn read(&mut self, node: NodeNumber, key: &WrittenKey, request: KeyRequest) -> KeyReply;

    /// Whether a node would handle a command now: its process runs, and is neither stopped nor
    /// blocked.
    fn answers(&self, node: NodeNumber) -> bool;

    /// Changes a node that does not run. If it has a new address, the addresses and its settings have that already.
    fn change_node(&mut self, node: NodeNumber, change: NodeChange);

    /// Changes the settings with which a node will start.
    fn edit_config(&mut self, node: NodeNumber, edit: &mut dyn FnMut(&mut Config));

    /// Starts a node's process. Restores the power of its host if necessary.
    fn start(&mut self, node: NodeNumber);

    /// Records what belongs into the log before the record that a node's process was killed.
    fn prepare_kill(&mut self, _: NodeNumber) {}

    /// Ends a node's process, even a stopped one. [`CrashKind::Shutdown`] may take a moment.
    fn crash(&mut self, node: NodeNumber, how: CrashKind);

    /// Whether a node's process was started and has not ended.
    fn runs(&self, node: NodeNumber) -> bool;

    /// Stops a node's process with `SIGSTOP`.
    fn freeze(&mut self, node: NodeNumber);

    /// Continues a node's process with `SIGCONT`.
    fn thaw(&mut self, node: NodeNumber);

    /// Lets `change` cut, degrade or heal links.
    fn change_network(&mut self, change: &mut dyn FnMut(&mut Network));

    /// Moves the wall clock of a node's host.
    fn jump_clock(&mut self, node: NodeNumber, by_ms: i64);

    /// Lets `change` make the disk of a node's host slow, full or blocked.
    fn change_disk(&mut self, node: NodeNumber, change: &dyn Fn(&mut HostDisk));

    /// Takes a share of the processor time from a node during a fault, 0 to 1. `None` ends the fault.
    fn take_processor(&mut self, node: NodeNumber, fault: FaultNumber, share: Option<f64>);

    /// Sends an operator's command to a node. The answer goes to
    /// [`crate::recorder::Recorder::answered`], an error if there is none within `timeout_us`.
    fn operate(
        &mut self,
        command_id: CommandId,
        node: NodeNumber,
        command: CommandLine,
        timeout_us: u64,
    );

    /// Sends a command on a connection of the operator that stays open, and drops the replies. The first one opens it.
    /// Returns false if it has ended.
    fn tell(&mut self, _connection: CommandId, _node: NodeNumber, _command: CommandLine) -> bool {
        false
    }

    /// Starts all clients of the workload.
    fn start_clients(&mut self);

    /// Multiplies the rates of all clients. 0 stops them.
    fn set_load(&mut self, factor: f64);

    /// Whether no client has an operation in flight.
    fn clients_are_idle(&self) -> bool;

    /// Pauses, resumes, ends or starts a program of the user, with all its threads and children. After
    /// [`CrashKind::Shutdown`], the world records when it has ended. After the other kinds, it records nothing.
    fn change_program(&mut self, _client: ClientNumber, _change: ProcessChange) {}

    /// Tells the programs of users that the drill is over.
    fn end_programs(&mut self) {}

    /// The programs of users that should have returned by now, each with a message that says so.
    fn unfinished_programs(&mut self) -> Vec<(ClientNumber, String)> {
        Vec::new()
    }

    /// The keys that the clients tried to write, client by client, each in the order of its first
    /// write.
    fn take_written(&mut self) -> Vec<WrittenKey>;
}

impl dyn World + '_ {
    /// What `read` finds in the status of a node; `None` if [`World::look`] has none.
    pub fn status<T>(
        &self,
        node: NodeNumber,
        read: impl FnOnce(&dyn NodeStatus) -> T,
    ) -> Option<T> {
        let (mut read, mut found) = (Some(read), None);
        self.look(node, &mut |status| {
            found = read.take().map(|read| read(status))
        });
        found
    }
}

/// How the hosts of a network are numbered: nodes, then clients, then the operator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Hosts {
    pub nodes: u16,
    pub clients: u16,
}

impl Hosts {
    #[must_use]
    pub const fn client(self, client: u16) -> HostNumber {
        self.nodes + client
    }

    /// The operator's host. No fault affects it.
    #[must_use]
    pub const fn operator(self) -> HostNumber {
        self.nodes + self.clients
    }

    /// The host at all addresses that nobody has. It never answers.
    #[must_use]
    pub const fn nowhere(self) -> HostNumber {
        self.operator() + 1
    }

    /// Number of hosts, without [`Self::nowhere`].
    #[must_use]
    pub const fn count(self) -> usize {
        self.nodes as usize + self.clients as usize + 1
    }
}

impl WorldKind {
    /// The worlds of the built-in nodes, which every scenario can run in.
    pub const ALL: &'static [Self] = &[Self::Event, Self::Turmoil];

    /// The name on the command line and in event logs.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Event => "event",
            Self::Turmoil => "turmoil",
            Self::Real => "real",
        }
    }
}

impl fmt::Display for WorldKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

/// A text is not the name of a world.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("there is no world {0:?}; this build has {list}", list = names())]
pub struct UnknownWorld(pub String);

impl FromStr for WorldKind {
    type Err = UnknownWorld;

    fn from_str(text: &str) -> Result<Self, UnknownWorld> {
        let found = Self::ALL.iter().copied().find(|world| world.name() == text);
        found.ok_or_else(|| UnknownWorld(text.to_owned()))
    }
}

fn names() -> String {
    let names: Vec<&str> = WorldKind::ALL.iter().map(|world| world.name()).collect();
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worlds_are_found_by_name() {
        for world in WorldKind::ALL {
            assert_eq!(world.name().parse(), Ok(*world));
        }
        let error = "moon".parse::<WorldKind>().unwrap_err();
        assert_eq!(
            error.to_string(),
            "there is no world \"moon\"; this build has event, turmoil"
        );
    }
}
