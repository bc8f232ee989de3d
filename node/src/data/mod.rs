//! The data half of a node: keys, clients, replication and persistence.
//!
//! The other half is the cluster protocol. Functions that need only this half take `&mut Data`;
//! those that also look at the cluster, such as the ones that redirect a client, take the whole
//! [`Node`](crate::Node).

pub(crate) mod clients;
pub(crate) mod cold;
pub(crate) mod commands;
pub(crate) mod eviction;
pub(crate) mod loading;
pub(crate) mod persistence;
pub(crate) mod random;
pub(crate) mod replication;
pub(crate) mod scripts;
pub(crate) mod slot_migration;
pub mod store;
mod version;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use redrill_cluster::{
    Bug, DataPlane, Fact, KeyspaceChange, LinkId, LogLevel, Message, NodeId, Now, Quirk, Slot,
    SlotSet, WallMillis,
};

use crate::config::Config;
use crate::contract::action::Action;
use crate::data::clients::Clients;
use crate::data::eviction::Eviction;
use crate::data::loading::Loading;
use crate::data::persistence::Persistence;
use crate::data::random::Randomness;
use crate::data::replication::Replication;
use crate::data::scripts::{Libraries, Scripts};
use crate::data::slot_migration::SlotMigrations;
use crate::data::store::Store;
use crate::word::Word;

/// Everything of a node that is not the cluster protocol.
#[derive(Debug)]
pub(crate) struct Data {
    pub(crate) config: Config,
    pub(crate) now: Now,
    pub(crate) random: Randomness,
    pub(crate) replication: Replication,
    pub(crate) persistence: Persistence,
    pub(crate) store: Store,
    /// See [`version`].
    pub(crate) version: u64,
    pub(crate) eviction: Eviction,
    /// The load that has not ended. Boxed, because it is large and rare.
    pub(crate) loading: Option<Box<Loading>>,
    pub(crate) clients: Clients,
    /// Keys that `MIGRATE` sent to another server, which has not answered yet.
    pub(crate) transfers: VecDeque<commands::Transfer>,
    pub(crate) slot_migrations: SlotMigrations,
    pub(crate) scripts: Scripts,
    /// Actions that wait for the end of the turn.
    pub(crate) outbox: Vec<Action>,
    /// Actions that leave with the current input.
    pub(crate) immediate: Vec<Action>,
    /// Facts recorded during the current input.
    pub(crate) notes: Vec<Action>,
}

impl Data {
    /// `mstime()`.
    pub(crate) const fn wall(&self) -> WallMillis {
        self.now.wall
    }

    /// `server.unixtime`, s.
    pub(crate) const fn unix_s(&self) -> i64 {
        self.now.wall.0.div_euclid(1000)
    }

    /// Records a fact in the event log.
    pub(crate) fn note(&mut self, fact: Fact) {
        self.notes.push(Action::Note(fact));
    }

    /// Queues an action that must be carried out before the next input.
    pub(crate) fn immediate(&mut self, action: Action) {
        self.immediate.push(action);
    }

    /// Takes the actions that must be carried out before the next input.
    pub(crate) fn take_immediate(&mut self) -> Vec<Action> {
        std::mem::take(&mut self.immediate)
    }

    /// The process ends when the actions of this turn are carried out.
    pub(crate) fn exit(&mut self) {
        self.set_version(self.version, KeyspaceChange::Ended);
        self.outbox.push(Action::Exit);
    }

    /// Writes a line to the server's log.
    pub(crate) fn log(&mut self, level: LogLevel, line: impl Into<Box<str>>) {
        let line = line.into();
        self.immediate(Action::Log { level, line });
    }

    /// Deletes the keys of these slots, here and on the replicas. Returns their number.
    pub(crate) fn delete_and_replicate(&mut self, slots: &SlotSet) -> u64 {
        let mut count = 0;
        for slot in slots.iter() {
            for key in self.store.keys_in_slot(slot, usize::MAX) {
                self.store.remove(&key);
                replication::propagate(self, [Word::from_static(b"DEL"), key], None);
                count += 1;
            }
        }
        count
    }

    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        self.config.has_bug(bug)
    }

    pub(crate) fn has_quirk(&self, quirk: Quirk) -> bool {
        self.config.has_quirk(quirk)
    }
}

impl DataPlane for Data {
    fn note(&mut self, fact: Fact) {
        self.note(fact);
    }

    fn send(&mut self, link: LinkId, message: Arc<Message>) {
        self.outbox.push(Action::SendBus { link, message });
    }

    fn connect_link(&mut self, link: LinkId, to: SocketAddr) {
        self.outbox.push(Action::ConnectLink { link, to });
    }

    fn close_link(&mut self, link: LinkId) {
        self.outbox.push(Action::CloseLink { link });
    }

    fn assertion_failed(&mut self, condition: &str) {
        self.note(Fact::assertion_failed(condition));
        self.exit();
    }

    fn produced_offset(&self) -> u64 {
        self.replication.own_offset()
    }

    fn applied_offset(&self) -> u64 {
        self.replication.applied_offset()
    }

    fn data_age_s(&self) -> i64 {
        replication::data_age_s(self)
    }

    fn is_replicating(&self) -> bool {
        self.replication.link_state().is_some()
    }

    fn is_in_sync(&self) -> bool {
        self.replication.master_link().is_some()
    }

    fn keys_in_slot(&self, slot: Slot) -> usize {
        self.store.count_in_slot(slot)
    }

    fn new_node_id(&mut self) -> NodeId {
        self.random.names.node_id()
    }

    fn replicate_from(&mut self, master: SocketAddr) {
        replication::set_master(self, master);
    }

    fn forget_offset(&mut self) {
        replication::forget_offset(self);
    }

    fn stop_replicating(&mut self) {
        replication::unset_master(self);
    }

    fn forget_history(&mut self) {
        self.replication.forget_previous_id();
    }

    fn delete_all_keys(&mut self) -> u64 {
        self.forget_version();
        self.scripts.libraries = Libraries::default();
        self.store.clear()
    }

    fn delete_keys_in(&mut self, slots: &SlotSet) -> u64 {
        let keys = match self.has_quirk(Quirk::ReplicatesLostSlots) {
            true => self.delete_and_replicate(slots),
            false => slots.iter().map(|slot| self.store.delete_slot(slot)).sum(),
        };
        clients::touch_all(self);
        keys
    }

    fn unsubscribe_shard_channels(&mut self, leaves: impl Fn(Slot) -> bool) {
        clients::unsubscribe_shard_channels(self, leaves);
    }

    fn disconnect_blocked_clients(&mut self) {
        clients::redirect_blocked(self);
    }

    fn pause_writes(&mut self, until: WallMillis) {
        clients::pause_writes(self, until);
    }

    fn resume_writes(&mut self) {
        clients::resume_writes(self);
    }

    fn publish(&mut self, channel: &Bytes, message: &Bytes, is_sharded: bool) {
        let [channel, message] = [channel, message].map(|text| Word::from(text.clone()));
        clients::deliver(self, &channel, &message, is_sharded);
    }
}
