//! The rules of the cluster protocol, tested on a single node. The tests send it the messages of
//! its peers.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::wildcard_enum_match_arm,
    unreachable_pub,
    reason = "a test names what it looks for and fails loudly"
)]

mod engines;
mod failure_detection;
mod slots_and_epochs;
mod unknown_senders;
mod votes;

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use bytes::Bytes;
use proptest::prelude::*;
use redrill_node::{
    Action, Address, Body, Bug, ClientId, CommandLine, Config, ElectionReset, Engine, Fact, Gossip,
    Header, Input, LinkFailure, LinkId, Message, MessageFlags, Mono, Node, NodeFlags, NodeId, Now,
    Ping, Quirk, Reply, SavedNode, SavedState, Seed, Slot, SlotRange, SlotSet, VoteRefusal,
    WallMillis, Word,
};

const TIMEOUT_MS: i64 = 2000;

/// A node whose peers are only simulated by messages. Nodes 0 to 2 are masters with a third of the
/// slots each, and nodes 3 to 5 are their replicas.
struct Lone {
    node: Node,
    now_ms: i64,
    actions: Vec<Action>,
}

fn id(peer: u8) -> NodeId {
    NodeId([peer + 1; 20])
}

fn ip(peer: u8) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(10, 0, 0, peer + 1))
}

fn address(peer: u8) -> Address {
    Address {
        ip: Some(ip(peer)),
        port: 6379,
        bus_port: 16379,
    }
}

fn third(master: u8) -> SlotSet {
    let bound = |index: u8| (16384 * usize::from(index) / 3) as Slot;
    SlotSet::from(SlotRange {
        first: bound(master),
        last: bound(master + 1) - 1,
    })
}

fn saved(myself: u8) -> SavedState {
    let nodes = (0..6).map(|peer| SavedNode {
        id: id(peer),
        address: address(peer),
        hostname: None,
        shard_id: None,
        flags: if peer < 3 {
            NodeFlags::MASTER
        } else {
            NodeFlags::REPLICA
        } | if peer == myself {
            NodeFlags::MYSELF
        } else {
            NodeFlags::empty()
        },
        replica_of: (peer >= 3).then(|| id(peer - 3)),
        ping_sent_ms: 0,
        pong_received_ms: 0,
        config_epoch: if peer < 3 { u64::from(peer) + 1 } else { 0 },
        link_up: false,
        slots: Arc::new(if peer < 3 {
            third(peer)
        } else {
            SlotSet::new()
        }),
        migrating: Vec::new(),
        importing: Vec::new(),
    });
    SavedState {
        nodes: nodes.collect(),
        current_epoch: 6,
        last_vote_epoch: 0,
    }
}

impl Lone {
    fn new(myself: u8) -> Self {
        Self::with(myself, |_| {})
    }

    fn with(myself: u8, config: impl FnOnce(&mut Config)) -> Self {
        let mut wanted = Config {
            announce_ip: Some(ip(myself)),
            cluster_node_timeout_ms: TIMEOUT_MS,
            protected_mode: false,
            ..Config::default()
        };
        config(&mut wanted);
        let now_ms = 1_700_000_000_000;
        let now = Now {
            mono: Mono(0),
            wall: WallMillis(now_ms),
        };
        let node = Node::new(wanted, Seed([3; 32]), Some(saved(myself)), now).expect("usable");
        let mut lone = Self {
            node,
            now_ms,
            actions: Vec::new(),
        };
        for peer in (0..6).filter(|&peer| peer != myself) {
            let local = ip(myself);
            let link = LinkId(u64::from(peer) * 2 + 1);
            lone.input(Input::LinkAccepted {
                link,
                peer: ip(peer),
                local,
            });
        }
        // The node opens its links at the first cron.
        lone.pass_ms(100);
        let opened: Vec<LinkId> = (lone.actions.iter())
            .filter_map(|action| match action {
                Action::ConnectLink { link, .. } => Some(*link),
                _ => None,
            })
            .collect();
        for link in opened {
            lone.input(Input::LinkUp { link });
        }
        lone.actions.clear();
        lone
    }

    fn input(&mut self, input: Input) {
        let mono = Mono((self.now_ms - 1_700_000_000_000).unsigned_abs() * 1000);
        let now = Now {
            mono,
            wall: WallMillis(self.now_ms),
        };
        self.node.handle(now, input, &mut self.actions);
        self.node.handle(now, Input::TurnEnd, &mut self.actions);
    }

    /// Advances the time, with a cron every 100 ms.
    fn pass_ms(&mut self, millis: i64) {
        for _ in 0..millis / 100 {
            self.now_ms += 100;
            self.input(Input::Wake);
        }
    }

    fn hear(&mut self, from: u8, change: impl FnOnce(&mut Message)) {
        let mut message = Message {
            header: Header {
                sender: id(from),
                current_epoch: 6,
                config_epoch: u64::from(from % 3) + 1,
                offset: 0,
                slots: Arc::new(third(from % 3)),
                replica_of: (from >= 3).then(|| id(from - 3)),
                ip: Some(ip(from)),
                port: 6379,
                plain_port: 0,
                bus_port: 16379,
                flags: if from < 3 {
                    NodeFlags::MASTER
                } else {
                    NodeFlags::REPLICA
                },
                state_ok: true,
                message_flags: MessageFlags::empty(),
            },
            body: Body::Ping(Ping::default()),
        };
        change(&mut message);
        self.input(Input::Bus {
            link: LinkId(u64::from(from) * 2 + 1),
            message: message.into(),
        });
    }

    fn hear_report(&mut self, from: u8, about: u8, flags: NodeFlags) {
        self.hear(from, |message| {
            message.body = Body::Ping(about_node(about, flags))
        });
    }

    fn hear_fail(&mut self, from: u8, about: u8) {
        self.hear(from, |message| message.body = Body::Fail(id(about)));
    }

    fn ask_for_vote(&mut self, from: u8, epoch: u64) {
        self.hear(from, |message| {
            message.header.current_epoch = epoch;
            message.body = Body::FailoverAuthRequest;
        });
    }

    fn facts(&self) -> Vec<&Fact> {
        let facts = self.actions.iter().filter_map(|action| match action {
            Action::Note(fact) => Some(fact),
            _ => None,
        });
        facts.collect()
    }

    fn sent(&self, wanted: impl Fn(&Body) -> bool) -> usize {
        let sent = self.actions.iter().filter(|action| match action {
            Action::SendBus { message, .. } => wanted(&message.body),
            _ => false,
        });
        sent.count()
    }

    fn last_refusal(&self) -> Option<VoteRefusal> {
        self.facts().into_iter().rev().find_map(|fact| match fact {
            Fact::VoteRefused { why, .. } => Some(**why),
            _ => None,
        })
    }

    fn granted(&self) -> usize {
        self.facts()
            .into_iter()
            .filter(|fact| matches!(fact, Fact::VoteGranted { .. }))
            .count()
    }

    fn owner(&self, slot: Slot) -> Option<NodeId> {
        self.node.view().owner(slot)
    }
}

fn about_node(about: u8, flags: NodeFlags) -> Ping {
    let role = if about < 3 {
        NodeFlags::MASTER
    } else {
        NodeFlags::REPLICA
    };
    let entry = Gossip {
        node: id(about),
        ping_sent_s: 0,
        pong_received_s: 0,
        address: address(about),
        plain_port: 0,
        flags: role | flags,
    };
    Ping {
        gossip: vec![entry].into(),
        ..Ping::default()
    }
}
