//! Pub/Sub: the subscriptions of clients, and the delivery of published messages (`pubsub.c`).

use bytes::Bytes;
use indexmap::{IndexMap, IndexSet};
use redrill_cluster::{ClientId, Slot, key_slot};
use rustc_hash::FxBuildHasher;

use super::session::{Names, Session};
use super::{Client, push};
use crate::contract::action::Action;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::commands::glob_matches;
use crate::node::Node;
use crate::word::Word;

type Subscribers = IndexMap<Word, IndexSet<ClientId, FxBuildHasher>, FxBuildHasher>;

/// The subscribers of each channel and pattern.
#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    channels: Subscribers,
    patterns: Subscribers,
    shard_channels: Subscribers,
}

/// The kinds of subscriptions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Topic {
    /// A channel of the whole cluster (`SUBSCRIBE`).
    Channel,
    /// All channels of the cluster whose name matches a pattern (`PSUBSCRIBE`).
    Pattern,
    /// A channel of the shard that owns its slot (`SSUBSCRIBE`).
    ShardChannel,
}

impl Topic {
    const fn subscribed(self) -> &'static str {
        match self {
            Self::Channel => "subscribe",
            Self::Pattern => "psubscribe",
            Self::ShardChannel => "ssubscribe",
        }
    }

    const fn unsubscribed(self) -> &'static str {
        match self {
            Self::Channel => "unsubscribe",
            Self::Pattern => "punsubscribe",
            Self::ShardChannel => "sunsubscribe",
        }
    }
}

impl Subscriptions {
    /// The channels or patterns of one kind, each with its number of subscribers.
    pub(crate) fn of(&self, topic: Topic) -> impl Iterator<Item = (&Word, usize)> {
        let names = self.names(topic);
        names.iter().map(|(name, clients)| (name, clients.len()))
    }

    /// Number of subscribers of a channel or pattern.
    pub(crate) fn count(&self, topic: Topic, name: &[u8]) -> usize {
        self.names(topic).get(name).map_or(0, IndexSet::len)
    }

    const fn names(&self, topic: Topic) -> &Subscribers {
        match topic {
            Topic::Channel => &self.channels,
            Topic::Pattern => &self.patterns,
            Topic::ShardChannel => &self.shard_channels,
        }
    }

    fn of_mut(&mut self, topic: Topic) -> &mut Subscribers {
        match topic {
            Topic::Channel => &mut self.channels,
            Topic::Pattern => &mut self.patterns,
            Topic::ShardChannel => &mut self.shard_channels,
        }
    }

    fn drop_client(&mut self, topic: Topic, name: &[u8], client: ClientId) {
        let names = self.of_mut(topic);
        if let Some(clients) = names.get_mut(name) {
            clients.shift_remove(&client);
            if clients.is_empty() {
                names.shift_remove(name);
            }
        }
    }
}

impl Session {
    fn names_mut(&mut self, topic: Topic) -> &mut Names {
        match topic {
            Topic::Channel => &mut self.channels,
            Topic::Pattern => &mut self.patterns,
            Topic::ShardChannel => &mut self.shard_channels,
        }
    }

    fn names(&self, topic: Topic) -> &Names {
        match topic {
            Topic::Channel => &self.channels,
            Topic::Pattern => &self.patterns,
            Topic::ShardChannel => &self.shard_channels,
        }
    }
}

impl Client {
    /// The number of subscriptions in the reply to a client. As upstream, channels and patterns are
    /// counted together.
    fn subscription_count(&self, topic: Topic) -> i64 {
        let count = self.session.as_deref().map_or(0, |session| match topic {
            Topic::Channel | Topic::Pattern => session.subscriptions(),
            Topic::ShardChannel => session.shard_channels.len(),
        });
        count as i64
    }
}

/// Subscribes a client and confirms it.
pub(crate) fn subscribe(data: &mut Data, client: ClientId, topic: Topic, name: &Word) {
    let Some(subscriber) = data.clients.get_mut(client) else {
        return;
    };
    let names = subscriber.session_mut().names_mut(topic);
    names.insert(name.clone());
    let clients = data.clients.subscriptions.of_mut(topic);
    clients.entry(name.clone()).or_default().insert(client);
    confirm(
        data,
        client,
        topic,
        topic.subscribed(),
        Reply::Bulk(name.clone()),
    );
}

/// Ends a subscription and confirms it. The client gets the confirmation even if it was not
/// subscribed.
pub(crate) fn unsubscribe(data: &mut Data, client: ClientId, topic: Topic, name: &Word) {
    forget(data, client, topic, name);
    let name = Reply::Bulk(name.clone());
    confirm(data, client, topic, topic.unsubscribed(), name);
}

/// Ends all subscriptions of one kind. The client gets a confirmation for each, or a single one if
/// there were none.
pub(crate) fn unsubscribe_all(data: &mut Data, client: ClientId, topic: Topic) {
    let names = names_of(data, client, topic);
    if names.is_empty() {
        confirm(data, client, topic, topic.unsubscribed(), Reply::Nil);
    }
    for name in names {
        unsubscribe(data, client, topic, &name);
    }
}

/// Ends all subscriptions of a client without confirmations.
pub(crate) fn forget_all(data: &mut Data, client: ClientId) {
    for topic in [Topic::Channel, Topic::Pattern, Topic::ShardChannel] {
        for name in names_of(data, client, topic) {
            forget(data, client, topic, &name);
        }
    }
}

fn names_of(data: &Data, client: ClientId, topic: Topic) -> Vec<Word> {
    let session = data.clients.get(client);
    let session = session.and_then(|client| client.session.as_deref());
    session.map_or_else(Vec::new, |session| {
        session.names(topic).iter().cloned().collect()
    })
}

fn forget(data: &mut Data, client: ClientId, topic: Topic, name: &Word) {
    let subscriber = data.clients.get_mut(client);
    if let Some(session) = subscriber.and_then(|client| client.session.as_deref_mut()) {
        session.names_mut(topic).shift_remove(name);
    }
    let subscriptions = &mut data.clients.subscriptions;
    subscriptions.drop_client(topic, name, client);
}

fn confirm(data: &mut Data, client: ClientId, topic: Topic, what: &'static str, name: Reply) {
    let count = data.clients.get(client);
    let count = count.map_or(0, |client| client.subscription_count(topic));
    let message = vec![Reply::bulk(what), name, Reply::Integer(count)];
    push(data, client, Reply::Push(message));
}

/// Sends a message to the subscribers that are connected to this node. Returns the number of
/// messages sent: a client with several matching subscriptions gets several.
pub(crate) fn deliver(data: &mut Data, channel: &Word, message: &Word, sharded: bool) -> i64 {
    let topic = if sharded {
        Topic::ShardChannel
    } else {
        Topic::Channel
    };
    let mut receivers: Vec<(ClientId, Option<Word>)> = Vec::new();
    let subscriptions = &data.clients.subscriptions;
    let direct = match topic {
        Topic::ShardChannel => subscriptions.shard_channels.get(channel),
        Topic::Channel | Topic::Pattern => subscriptions.channels.get(channel),
    };
    receivers.extend(direct.into_iter().flatten().map(|&client| (client, None)));
    if !sharded {
        for (pattern, clients) in &subscriptions.patterns {
            if glob_matches(pattern, channel) {
                let pattern = Some(pattern);
                receivers.extend(clients.iter().map(|&client| (client, pattern.cloned())));
            }
        }
    }
    let count = receivers.len() as i64;
    let bulk = |word: &Word| Reply::Bulk(word.clone());
    for (client, pattern) in receivers {
        let words = match pattern {
            Some(pattern) => vec![
                Reply::bulk("pmessage"),
                Reply::Bulk(pattern),
                bulk(channel),
                bulk(message),
            ],
            None if sharded => vec![Reply::bulk("smessage"), bulk(channel), bulk(message)],
            None => vec![Reply::bulk("message"), bulk(channel), bulk(message)],
        };
        let resp3 = data.clients.get(client).is_some_and(|client| client.resp3);
        data.outbox.push(Action::Reply {
            client,
            reply: Reply::Push(words),
            resp3,
        });
    }
    count
}

/// Publishes a message in the cluster, or in this node's shard. Returns the number of messages sent
/// to clients of this node (`pubsubPublishMessageAndPropagateToCluster`).
pub(crate) fn publish(node: &mut Node, channel: &Word, message: &Word, sharded: bool) -> i64 {
    let receivers = deliver(&mut node.data, channel, message, sharded);
    let [channel, message] = [channel, message].map(|text| Bytes::copy_from_slice(text));
    let Node { cluster, data, .. } = node;
    cluster.publish(data, channel, message, sharded);
    receivers
}

/// Unsubscribes clients from the shard channels of slots that leave this node's shard. They have to
/// subscribe again on the new owner (`removeChannelsInSlot`).
pub(crate) fn unsubscribe_shard_channels(data: &mut Data, leaves: impl Fn(Slot) -> bool) {
    if data.clients.subscriptions.shard_channels.is_empty() {
        return;
    }
    let names = &data.clients.subscriptions.shard_channels;
    let left: Vec<(Word, Vec<ClientId>)> = names
        .iter()
        .filter(|(name, _)| leaves(key_slot(name)))
        .map(|(name, clients)| (name.clone(), clients.iter().copied().collect()))
        .collect();
    for (name, clients) in left {
        for client in clients {
            unsubscribe(data, client, Topic::ShardChannel, &name);
        }
    }
}
