//! Decides whether this node serves a command, and where it redirects the client if not
//! (`getNodeByQuery`, `clusterRedirectClient`).

use std::fmt;

use crate::word::Word;

use super::error::CommandError;
use super::scripts;
use super::spec::{Flags, Spec};
use crate::config::EndpointType;
use crate::data::Data;
use crate::data::clients::{ClientFlags, Transaction};
use crate::node::Node;
use redrill_cluster::wire::nodes_conf::ip_text;
use redrill_cluster::{Bug, MYSELF, Peer, PeerIndex, Quirk, Slot, key_slot};

/// Whether this node serves a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Route {
    Here,
    Away(Redirection),
}

/// Why this node does not serve a command, and which node may.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Redirection {
    /// The keys belong to several slots.
    CrossSlot,
    /// The slot is moving, and only some of the keys are on this node.
    Unstable,
    /// The cluster is down.
    Down,
    /// The cluster is down and only serves reads.
    DownForWrites,
    /// No node owns the slot.
    Unserved,
    /// Another node owns the slot.
    Moved(Slot, String),
    /// The slot is moving to another node, and the key is not on this one: it has moved already, or
    /// it never existed.
    Ask(Slot, String),
}

impl fmt::Display for Redirection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CrossSlot => {
                formatter.write_str("CROSSSLOT Keys in request don't hash to the same slot")
            }
            Self::Unstable => {
                formatter.write_str("TRYAGAIN Multiple keys request during rehashing of slot")
            }
            Self::Down => formatter.write_str("CLUSTERDOWN The cluster is down"),
            Self::DownForWrites => formatter
                .write_str("CLUSTERDOWN The cluster is down and only accepts read commands"),
            Self::Unserved => formatter.write_str("CLUSTERDOWN Hash slot not served"),
            Self::Moved(slot, to) => write!(formatter, "MOVED {slot} {to}"),
            Self::Ask(slot, to) => write!(formatter, "ASK {slot} {to}"),
        }
    }
}

impl From<Redirection> for CommandError {
    fn from(redirection: Redirection) -> Self {
        Self::coded(redirection)
    }
}

/// The keys of a command, and the state of their slot.
struct Keys<'a> {
    first: &'a Word,
    slot: Slot,
    owner: PeerIndex,
    /// Whether at least two of them differ.
    several: bool,
    /// The node that the slot is moving to, if it is moving away from here.
    migrating: Option<PeerIndex>,
    /// Whether the slot is moving to this node.
    importing: bool,
    present: usize,
    missing: usize,
}

/// Collects the keys of a command, and checks that they belong to the same slot.
struct Search<'a> {
    node: &'a Node,
    are_channels: bool,
    /// Whether this node considers that slots may be moving. A replica only does so for `READONLY`
    /// clients.
    looks: bool,
    /// The master whose moving slots this node knows.
    my_shard: PeerIndex,
    located: Option<Keys<'a>>,
}

/// Decides whether this node serves a command.
pub(super) fn route(node: &Node, client: ClientFlags, spec: &Spec, words: &[Word]) -> Route {
    let own = scripts::flags_of(&node.data, spec, words);
    let subject = Subject {
        own,
        writes: own.contains(Flags::WRITE),
        is_migrate: spec.name == "migrate",
    };
    match served_here(node, client, subject, std::iter::once((spec, words))) {
        Ok(()) => Route::Here,
        Err(redirection) => Route::Away(redirection),
    }
}

/// Decides whether this node serves a transaction. All of its keys have to belong to one slot.
pub(super) fn route_all(node: &Node, client: ClientFlags, transaction: &Transaction) -> Route {
    let any = transaction.any.unwrap_or(Flags::empty());
    let subject = Subject {
        own: match node.data.config.engine.has(Quirk::QueuesShardChannels) {
            true => any & Flags::PUBSUB,
            false => Flags::empty(),
        },
        is_migrate: false,
        writes: any.contains(Flags::WRITE),
    };
    let commands = transaction.commands.iter();
    let commands = commands.map(|queued| (queued.spec, &*queued.words));
    match served_here(node, client, subject, commands) {
        Ok(()) => Route::Here,
        Err(redirection) => Route::Away(redirection),
    }
}

/// The command or transaction to route.
#[derive(Clone, Copy)]
struct Subject {
    /// The flags of the command. A transaction has at most `PUBSUB`.
    own: Flags,
    /// Whether the command, or any command of the transaction, writes.
    writes: bool,
    /// Whether it is `MIGRATE`.
    is_migrate: bool,
}

fn served_here<'a>(
    node: &'a Node,
    client: ClientFlags,
    subject: Subject,
    commands: impl Iterator<Item = (&'a Spec, &'a [Word])>,
) -> Result<(), Redirection> {
    let is_shard_channel = subject.own.contains(Flags::PUBSUB);
    let reads = client.contains(ClientFlags::READONLY);
    let Some(keys) = locate(node, is_shard_channel, reads, commands)? else {
        return Ok(());
    };
    let writes = subject.writes;
    if !node.cluster.is_ok() && !node.data.has_bug(Bug::ServesWhileFailed) {
        if is_shard_channel {
            if !node.data.config.cluster_allow_pubsubshard_when_down {
                return Err(Redirection::Down);
            }
        } else if !node.data.config.cluster_allow_reads_when_down {
            return Err(Redirection::Down);
        } else if subject.own.contains(Flags::WRITE) {
            return Err(Redirection::DownForWrites);
        }
    }
    // `MIGRATE` may use any key of a moving slot, on both of its nodes.
    let is_open = keys.migrating.is_some() || keys.importing;
    if is_open && subject.is_migrate && node.cluster.myself().is_master() {
        return Ok(());
    }
    if let Some(target) = keys.migrating
        && keys.missing > 0
    {
        return Err(if keys.present > 0 {
            Redirection::Unstable
        } else {
            Redirection::Ask(keys.slot, endpoint(node, target))
        });
    }
    let asks = client.contains(ClientFlags::ASKING) || subject.own.contains(Flags::ASKING);
    if keys.importing && asks {
        return if keys.several && keys.missing > 0 {
            Err(Redirection::Unstable)
        } else {
            Ok(())
        };
    }
    let myself = node.cluster.myself();
    let reads_from_replica = (client.contains(ClientFlags::READONLY) || is_shard_channel)
        && !writes
        && myself.is_replica()
        && myself.replica_of == Some(keys.owner);
    if keys.owner == MYSELF || reads_from_replica {
        return Ok(());
    }
    Err(Redirection::Moved(keys.slot, endpoint(node, keys.owner)))
}

/// Finds the slot of the keys, and whether it is moving. `None` if there are no keys.
fn locate<'a>(
    node: &'a Node,
    are_channels: bool,
    reads: bool,
    commands: impl Iterator<Item = (&'a Spec, &'a [Word])>,
) -> Result<Option<Keys<'a>>, Redirection> {
    let cluster = &node.cluster;
    let myself = cluster.myself();
    // Replicas only know which slots are moving in versions where they reply with ASK.
    let my_shard = match myself.replica_of {
        Some(master) if node.data.has_quirk(Quirk::ReplicasAsk) => master,
        Some(_) | None => MYSELF,
    };
    let mut search = Search {
        node,
        are_channels,
        looks: myself.is_master() || reads,
        my_shard,
        located: None,
    };
    for (spec, words) in commands {
        // Fast path: nearly all commands have one key, at a fixed index.
        match spec.only_key() {
            Some(index) => words.get(index).map_or(Ok(()), |key| search.take_in(key))?,
            None => spec
                .keys_of(words)
                .try_for_each(|key| search.take_in(key))?,
        }
    }
    Ok(search.located)
}

impl<'a> Search<'a> {
    fn take_in(&mut self, key: &'a Word) -> Result<(), Redirection> {
        let keys = match &mut self.located {
            Some(keys) => {
                if keys.first != key {
                    if key_slot(key) != keys.slot {
                        return Err(Redirection::CrossSlot);
                    }
                    keys.several = true;
                }
                keys
            }
            None => self.located.insert(self.begin(key)?),
        };
        if (keys.migrating.is_some() || keys.importing) && !self.are_channels {
            if self
                .node
                .data
                .store
                .get(key, self.node.data.now.wall)
                .is_some()
            {
                keys.present += 1;
            } else {
                keys.missing += 1;
            }
        }
        Ok(())
    }

    fn begin(&self, key: &'a Word) -> Result<Keys<'a>, Redirection> {
        let nodes = self.node.cluster.nodes();
        let slot = key_slot(key);
        let owner = nodes.owner(slot).ok_or(Redirection::Unserved)?;
        let migrating = (self.looks && owner == self.my_shard)
            .then(|| nodes.migrating_to(slot))
            .flatten();
        let importing = self.looks && migrating.is_none() && nodes.importing_from(slot).is_some();
        Ok(Keys {
            first: key,
            slot,
            owner,
            several: false,
            migrating,
            importing,
            present: 0,
            missing: 0,
        })
    }
}

/// The redirection for a client that is blocked on a key, if this node no longer serves the key.
pub(super) fn of_waiting(node: &Node, key: &Word) -> Option<Redirection> {
    if !node.cluster.is_ok() {
        return Some(Redirection::Down);
    }
    let slot = key_slot(key);
    let owner = node.cluster.owner(slot);
    if owner == Some(MYSELF) || node.cluster.nodes().importing_from(slot).is_some() {
        return None;
    }
    Some(match owner {
        Some(owner) => Redirection::Moved(slot, endpoint(node, owner)),
        None => Redirection::Unserved,
    })
}

/// Host and port at which clients reach a node. The host is empty if it is unknown.
fn endpoint(node: &Node, peer: PeerIndex) -> String {
    let peer = &node.cluster.nodes()[peer];
    format!(
        "{}:{}",
        preferred_endpoint(&node.data, peer),
        peer.address.port
    )
}

/// The host that clients should use (`getPreferredEndpoint`).
pub(super) fn preferred_endpoint(data: &Data, peer: &Peer) -> String {
    match data.config.cluster_preferred_endpoint_type {
        EndpointType::Ip => ip_text(peer.address.ip),
        EndpointType::Hostname => peer.hostname.as_deref().unwrap_or("?").to_owned(),
        EndpointType::UnknownEndpoint => String::new(),
    }
}
