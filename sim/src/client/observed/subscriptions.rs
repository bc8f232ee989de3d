//! Tells the frames of Pub/Sub from replies, so that we can go on reading a connection that has subscribed.
//!
//! A subscription is an attempt that stays open for as long as it has a channel. Each message is an attempt too.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use redrill_node::{Reply, key_slot};

use super::Log;
use super::request::{Request, RequestKind, shown};
use crate::log::attempt::{Attempt, End, MESSAGE, Purpose, constant_part};
use crate::log::trace::NodeNumber;

/// Channels, patterns and the channels of shards are subscribed separately.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Scope {
    Channel,
    Pattern,
    Shard,
}

/// A command of Pub/Sub, or the frame that confirms one of its channels.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Change {
    scope: Scope,
    pub(super) subscribes: bool,
}

#[derive(Debug, Default)]
pub(super) struct Subscriptions {
    /// Each with the index of its attempt in the event log.
    channels: BTreeMap<(Scope, Bytes), usize>,
    /// The confirmations that the oldest request has got.
    confirmed: usize,
    /// With RESP3, an array is always a reply.
    has_pushes: bool,
}

impl Change {
    pub(super) fn named(name: &[u8]) -> Option<Self> {
        let (scope, subscribes) = match &name.to_ascii_lowercase()[..] {
            b"subscribe" => (Scope::Channel, true),
            b"psubscribe" => (Scope::Pattern, true),
            b"ssubscribe" => (Scope::Shard, true),
            b"unsubscribe" => (Scope::Channel, false),
            b"punsubscribe" => (Scope::Pattern, false),
            b"sunsubscribe" => (Scope::Shard, false),
            _ => return None,
        };
        Some(Self { scope, subscribes })
    }
}

impl Subscriptions {
    /// Returns whether the frame was one of ours, and so is no reply to the oldest request.
    pub(super) fn take(
        &mut self,
        frame: &Reply,
        unanswered: &mut VecDeque<Request>,
        node: Option<NodeNumber>,
        log: &mut Log<'_>,
    ) -> bool {
        let awaits = matches!(
            unanswered.front().map(|request| request.kind),
            Some(RequestKind::Subscription { .. })
        );
        let is_push = matches!(frame, Reply::Push(_));
        self.has_pushes |= is_push;
        let is_subscribed = !self.has_pushes && (awaits || !self.channels.is_empty());
        let (Reply::Push(items) | Reply::Array(items)) = frame else {
            return false;
        };
        let [Reply::Bulk(name), channel, ..] = &items[..] else {
            return is_push;
        };
        if !is_push && !is_subscribed {
            return false;
        }
        let channel = if let Reply::Bulk(channel) = channel {
            Bytes::copy_from_slice(channel)
        } else {
            Bytes::new()
        };
        if let Some(change) = Change::named(name) {
            self.confirm(change, channel, unanswered, log);
        } else if matches!(&name[..], b"message" | b"pmessage" | b"smessage") {
            record_message(&channel, node, log);
        } else {
            return is_push;
        }
        true
    }

    /// A node also ends a subscription by itself, when it loses the slot of its channel.
    fn confirm(
        &mut self,
        change: Change,
        channel: Bytes,
        unanswered: &mut VecDeque<Request>,
        log: &mut Log<'_>,
    ) {
        let asked = unanswered.front().and_then(|request| {
            let RequestKind::Subscription {
                change: wanted,
                channels,
            } = request.kind
            else {
                return None;
            };
            (wanted == change).then_some((request.record, channels))
        });
        let key = (change.scope, channel);
        let earlier = match asked {
            Some((record, _)) if change.subscribes => self.channels.insert(key, record),
            Some(_) | None => self.channels.remove(&key),
        };
        if let Some(record) =
            earlier.filter(|record| self.channels.values().all(|other| other != record))
        {
            let end = if asked.is_some() {
                End::Succeeded
            } else {
                End::Disconnected
            };
            log.end(record, end, None);
        }
        let Some((record, channels)) = asked else {
            return;
        };
        self.confirmed += 1;
        // Without a channel, it means all of its scope.
        let has_more = self.confirmed < channels
            || channels == 0
                && self
                    .channels
                    .keys()
                    .any(|(scope, _)| *scope == change.scope);
        if !has_more {
            self.confirmed = 0;
            unanswered.pop_front();
            if !change.subscribes {
                log.end(record, End::Succeeded, None);
            }
        }
    }

    pub(super) fn end_all(&mut self, end: End, log: &mut Log<'_>) {
        for record in std::mem::take(&mut self.channels).into_values() {
            log.end(record, end, None);
        }
    }
}

/// `channel` is the pattern, if that has matched.
fn record_message(channel: &[u8], node: Option<NodeNumber>, log: &mut Log<'_>) {
    let record = log.begin(Attempt {
        qualifier: Some(shown(constant_part(&String::from_utf8_lossy(channel)))),
        slot: Some(key_slot(channel)),
        ..Attempt::new(log.client.client, node, Purpose::Message, MESSAGE)
    });
    log.end(record, End::Succeeded, None);
}
