//! What one command of a consumer changes in its group, and the commands that repeat this on a replica.

use redrill_cluster::Engine;

use super::{FoundGroup, notify};
use crate::contract::input::CommandLine;
use crate::data::commands::call::{Call, decimal, fixed};
use crate::data::commands::shapes::SINCE_7_2;
use crate::data::store::stream::{Delivery, Group, Log, StreamId};
use crate::word::Word;

/// A consumer that reads or claims entries.
pub(super) struct Consuming<'a> {
    pub(super) engine: Engine,
    pub(super) now_ms: i64,
    pub(super) log: &'a Log,
    pub(super) group: &'a mut Group,
    pub(super) name: &'a Word,
    /// Whether this command has created the consumer.
    pub(super) is_new: bool,
    found: FoundGroup<'a>,
    replicated: Vec<CommandLine>,
}

/// Acts as the consumer `name`, and replicates the changes.
pub(super) fn act<R>(
    call: &mut Call<'_>,
    found: FoundGroup<'_>,
    name: &Word,
    action: impl FnOnce(&mut Consuming<'_>) -> R,
) -> R {
    let (engine, now_ms) = (call.node.data.config.engine, call.node.data.wall().0);
    let (result, is_new, replicated) = found.change(call, |log, group| {
        let mut consumer = Consuming {
            engine,
            now_ms,
            log,
            group,
            name,
            is_new: false,
            found,
            replicated: Vec::new(),
        };
        // Earlier versions only notice consumers that get something.
        if engine.has_reached(SINCE_7_2) {
            consumer.mark_seen();
        }
        (action(&mut consumer), consumer.is_new, consumer.replicated)
    });
    if is_new {
        notify(call, found.key, "xgroup-createconsumer");
    }
    for command in replicated {
        call.also_replicate(command);
    }
    result
}

impl Consuming<'_> {
    /// Creates the consumer if it does not exist.
    pub(super) fn mark_seen(&mut self) {
        self.is_new |= !self.group.consumers().contains_key(self.name);
        self.group.consumer_mut(self.name).seen_ms = self.now_ms;
    }

    /// Makes an entry pending for this consumer.
    pub(super) fn take(&mut self, id: StreamId, at_ms: i64, count: i64) {
        self.mark_seen();
        self.group.consumer_mut(self.name).active_ms = Some(self.now_ms);
        let delivery = Delivery {
            consumer: self.name.clone(),
            at_ms,
            count,
        };
        self.replicate_claim(id, &delivery);
        self.group.deliver(id, delivery);
    }

    /// An entry that was deleted from the stream stops being pending. A replica does the same when it claims it.
    pub(super) fn drop_deleted(&mut self, id: StreamId) {
        if let Some(delivery) = self.group.acknowledge(id) {
            self.replicate_claim(id, &delivery);
        }
    }

    pub(super) const fn has_replicated(&self) -> bool {
        !self.replicated.is_empty()
    }

    /// `streamPropagateGroupID`
    pub(super) fn replicate_position(&mut self) {
        let read = decimal(self.group.entries_read.unwrap_or(-1));
        self.replicate(
            &["XGROUP", "SETID"],
            [self.group.last_id.into(), fixed("ENTRIESREAD"), read],
        );
    }

    pub(super) fn replicate_creation(&mut self) {
        self.replicate(&["XGROUP", "CREATECONSUMER"], [self.name.clone()]);
    }

    /// `streamPropagateXCLAIM`
    fn replicate_claim(&mut self, id: StreamId, delivery: &Delivery) {
        let arguments = [
            delivery.consumer.clone(),
            fixed("0"),
            id.into(),
            fixed("TIME"),
            decimal(delivery.at_ms),
            fixed("RETRYCOUNT"),
            decimal(delivery.count),
            fixed("FORCE"),
            fixed("JUSTID"),
            fixed("LASTID"),
            self.group.last_id.into(),
        ];
        self.replicate(&["XCLAIM"], arguments);
    }

    fn replicate(&mut self, command: &[&'static str], arguments: impl IntoIterator<Item = Word>) {
        let group = [self.found.key.clone(), self.found.name.clone()];
        let words = command.iter().copied().map(fixed).chain(group);
        self.replicated.push(words.chain(arguments).collect());
    }
}
