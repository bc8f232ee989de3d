//! Tests commands on a node without peers, from the point of view of a client.

#![allow(
    clippy::wildcard_enum_match_arm,
    reason = "a test looks for one kind of action among all"
)]

mod channels;
mod clients;
mod cluster;
mod debug;
mod errors;
mod hashes;
mod keyspace;
mod lists;
mod notifications;
mod read_back;
mod redirect;
mod replication;
mod saving;
mod scripts;
mod sequences;
mod server;
mod sets;
mod sorted_sets;
mod streams;
mod transactions;
mod transfer;
mod users;
mod values;

use redrill_cluster::{
    Address, ClientId, Fact, MYSELF, Mono, NodeFlags, NodeId, Now, PeerIndex, SLOT_COUNT, Seed,
    Slot, WallMillis,
};

use crate::word::Word;

use crate::config::Config;
use crate::contract::action::{Action, ToReplica};
use crate::contract::input::{CommandLine, Input};
use crate::contract::reply::Reply;
use crate::formats::resp::{command_len, split_args};
use crate::node::Node;

/// Wall clock at the start of a test, Unix ms.
const START_MS: i64 = 1_700_000_000_000;

/// The client that sends the commands, unless a test names another one.
const ALICE: ClientId = ClientId(1);
const BOB: ClientId = ClientId(2);
/// The connection that becomes a replica.
const REPLICA: ClientId = ClientId(9);

/// A node without peers, and its clients.
struct Lone {
    node: Node,
    now: Now,
    /// The actions of the current event loop turn.
    actions: Vec<Action>,
}

/// A node that owns every slot, in a cluster that is up.
fn serving() -> Lone {
    serving_with(Config::default())
}

fn serving_with(config: Config) -> Lone {
    let mut lone = fresh(config);
    let all: Vec<Slot> = (0..SLOT_COUNT as Slot).collect();
    lone.node.cluster.add_slots(&mut lone.node.data, &all);
    lone.node.cluster.arrange().set_ok(true);
    lone
}

/// A node that knows no owner of any slot.
fn fresh(config: Config) -> Lone {
    let now = Now {
        mono: Mono(0),
        wall: WallMillis(START_MS),
    };
    let config = Config {
        announce_ip: Some([10, 0, 0, 1].into()),
        port: 7000,
        bus_port: 17000,
        repl_diskless_sync_delay_s: 0,
        protected_mode: false,
        ..config
    };
    let node = Node::new(config, Seed([7; 32]), None, now).unwrap();
    let mut lone = Lone {
        node,
        now,
        actions: Vec::new(),
    };
    for client in [ALICE, BOB, REPLICA] {
        lone.connect(client);
    }
    lone
}

impl Lone {
    fn connect(&mut self, client: ClientId) {
        let peer = format!("10.9.9.{}:5000", client.0).parse().unwrap();
        let local = [10, 0, 0, 1].into();
        self.give(Input::ClientAccepted {
            client,
            peer,
            local,
        });
    }

    fn give(&mut self, input: Input) {
        self.node.handle(self.now, input, &mut self.actions);
    }

    /// Advances the clocks, without running the node.
    fn pass_ms(&mut self, millis: i64) {
        self.now.wall = self.now.wall.plus_ms(millis);
        self.now.mono = self.now.mono.plus_us(millis as u64 * 1000);
    }

    /// Runs the timer of the event loop.
    fn cron(&mut self) {
        self.actions.clear();
        self.give(Input::Wake);
        self.give(Input::TurnEnd);
    }

    /// Sends a command without ending the turn.
    fn send(&mut self, client: ClientId, line: &str) {
        let command: CommandLine = split_args(line.as_bytes())
            .unwrap()
            .into_iter()
            .map(Word::from)
            .collect();
        let wire_len = command_len(&command);
        self.give(Input::Command {
            client,
            command,
            wire_len,
        });
    }

    fn end_turn(&mut self) {
        self.give(Input::TurnEnd);
    }

    /// Runs one turn with one command. Returns the replies as readable text.
    fn ask_as(&mut self, client: ClientId, line: &str) -> String {
        self.actions.clear();
        self.send(client, line);
        self.end_turn();
        self.said_to(client).join(" | ")
    }

    fn ask(&mut self, line: &str) -> String {
        self.ask_as(ALICE, line)
    }

    /// Runs commands, and compares the replies with the expected ones.
    fn check(&mut self, cases: &[(&str, &str)]) {
        for (line, expected) in cases {
            assert_eq!(self.ask(line), *expected, "answer to {line:?}");
        }
    }

    /// Runs commands. Returns them and their replies, as in a terminal.
    fn session(&mut self, lines: &[&str]) -> String {
        let mut text = String::new();
        for line in lines {
            let answer = self.ask(line);
            text.push_str(&format!("> {line}\n{}\n", answer.trim_end()));
        }
        text
    }

    /// The replies to a client in this turn.
    fn said_to(&self, client: ClientId) -> Vec<String> {
        let said = |action: &Action| match action {
            Action::Reply {
                client: to, reply, ..
            } if *to == client => Some(shown(reply)),
            _ => None,
        };
        self.actions.iter().filter_map(said).collect()
    }

    fn closed(&self, client: ClientId) -> bool {
        self.actions.contains(&Action::CloseClient { client })
    }

    fn facts(&self) -> Vec<&Fact> {
        let fact = self.actions.iter().filter_map(|action| match action {
            Action::Note(fact) => Some(fact),
            _ => None,
        });
        fact.collect()
    }

    /// Attaches a replica. From then on, [`Lone::stream`] returns what it receives.
    fn attach_replica(&mut self) {
        self.ask_as(REPLICA, "REPLCONF listening-port 7009");
        self.ask_as(REPLICA, "PSYNC ? -1");
    }

    /// The commands that were sent to replicas in this turn.
    fn stream(&self) -> Vec<String> {
        let fed = |action: &Action| match action {
            Action::ToReplica {
                what: ToReplica::Stream(command),
                ..
            } => Some(line_of(command)),
            _ => None,
        };
        self.actions.iter().filter_map(fed).collect()
    }

    /// The replication offset that this node announces.
    fn offset(&self) -> u64 {
        self.node.cluster.replication_offset(&self.node.data)
    }

    /// Runs a command, and returns what was sent to replicas.
    fn feeds(&mut self, line: &str) -> Vec<String> {
        self.ask(line);
        self.stream()
    }

    /// Adds another node to the cluster.
    fn know(&mut self, number: u8, flags: NodeFlags) -> PeerIndex {
        let address = Address {
            ip: Some([10, 0, 0, number].into()),
            port: 7000 + u16::from(number),
            bus_port: 17000 + u16::from(number),
        };
        let id = NodeId([number; 20]);
        self.node.cluster.arrange().add(id, flags, address)
    }

    /// Makes this node the replica of a new node, which owns every slot.
    fn become_replica(&mut self) -> PeerIndex {
        let master = self.know(2, NodeFlags::MASTER);
        self.become_replica_of(master);
        master
    }

    fn become_replica_of(&mut self, master: PeerIndex) {
        for slot in 0..SLOT_COUNT as Slot {
            self.node.cluster.arrange().set_owner(slot, Some(master));
        }
        self.node.data.store.clear();
        (self.node.cluster).replicate(&mut self.node.data, master);
    }
}

fn line_of(command: &CommandLine) -> String {
    let words: Vec<_> = command.iter().map(text).collect();
    words.join(" ")
}

fn text(bytes: &Word) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// A reply as readable text.
fn shown(reply: &Reply) -> String {
    let all = |items: &[Reply]| items.iter().map(shown).collect::<Vec<_>>().join(", ");
    match reply {
        Reply::Simple(text) => text.to_string(),
        Reply::Error(text) => format!("-{text}"),
        Reply::Integer(value) => value.to_string(),
        Reply::Bulk(bytes) => format!("{:?}", text(bytes)),
        Reply::Verbatim(text) | Reply::BigNumber(text) => text.clone(),
        Reply::Formatted(_, text) => String::from_utf8_lossy(text).into_owned(),
        Reply::Nil => "(nil)".to_owned(),
        Reply::NilArray => "(nil array)".to_owned(),
        Reply::Array(items) => format!("[{}]", all(items)),
        Reply::Set(items) => format!("~[{}]", all(items)),
        Reply::Push(items) => format!(">[{}]", all(items)),
        Reply::Map(pairs) => {
            let pair = |(key, value): &(Reply, Reply)| format!("{}: {}", shown(key), shown(value));
            format!(
                "{{{}}}",
                pairs.iter().map(pair).collect::<Vec<_>>().join(", ")
            )
        }
        Reply::Double(value) | Reply::ShortDouble(value) => value.to_string(),
        Reply::Boolean(value) => value.to_string(),
    }
}
