//! The node: [`Node::handle`] passes each input to the module that is responsible for it.

use std::collections::VecDeque;
use std::sync::Arc;

use redrill_cluster::{
    BadState, Bug, ClientId, Cluster, Directory, Fact, LinkId, LogLevel, MessageKind, Mono, Now,
    SavedState, Seed, WriteRefusals,
};

use crate::config::{ClientClass, Config};
use crate::contract::action::Action;
use crate::contract::input::{Input, LinkFailure};
use crate::data::Data;
use crate::data::clients::{self, Clients};
use crate::data::commands;
use crate::data::eviction::{self, Eviction};
use crate::data::persistence::{self, Persistence};
use crate::data::random::Randomness;
use crate::data::replication::{self, Replication};
use crate::data::scripts::Scripts;
use crate::data::slot_migration::{self, SlotMigrations};
use crate::data::store::Store;
use crate::view::NodeView;

/// A Redis Cluster node.
#[derive(Debug)]
pub struct Node {
    pub(crate) cluster: Cluster,
    pub(crate) data: Data,
    /// `cronloops`
    pub(crate) cron_loops: u64,
    next_cron: Mono,
    /// `DEBUG PAUSE-CRON`
    pub(crate) cron_is_paused: bool,
    /// Bus messages of this type are dropped when they arrive (`DEBUG DROP-CLUSTER-PACKET-FILTER`).
    pub(crate) dropped_messages: Option<MessageKind>,
    /// As recorded last.
    pub(crate) refusals: WriteRefusals,
}

/// The next timer of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Wake {
    /// When it fires, on the monotonic clock.
    pub at: Mono,
    pub why: WakeReason,
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WakeReason {
    /// `serverCron`, every `1000 / hz` ms.
    Cron,
    /// The node is loading its keyspace, and no cron runs.
    Loading,
    /// A slow script continues, and no cron runs.
    Script,
}

/// Why a node cannot start with its configuration.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ConfigError {
    /// The state file does not say which node this is.
    #[error(transparent)]
    State(#[from] BadState),
    /// `cluster-node-timeout` must be positive.
    #[error("cluster-node-timeout must be at least 1 ms, it is {0}")]
    NodeTimeout(i64),
    /// `hz` must be positive.
    #[error("hz must be from 1 to 500, it is {0}")]
    Hz(u16),
}

impl Node {
    /// Starts a node. `saved` is its state file from the last run, if there is one.
    ///
    /// # Errors
    /// [`ConfigError`] if the configuration or the saved state is unusable.
    pub fn new(
        config: Config,
        seed: Seed,
        saved: Option<SavedState>,
        now: Now,
    ) -> Result<Self, ConfigError> {
        Self::among(&Arc::default(), config, seed, saved, now)
    }

    /// Starts one of many nodes in the same process. Nodes that share a `directory` behave like any
    /// others, but need less memory and time.
    ///
    /// # Errors
    /// [`ConfigError`] if the configuration or the saved state is unusable.
    pub fn among(
        directory: &Arc<Directory>,
        config: Config,
        seed: Seed,
        saved: Option<SavedState>,
        now: Now,
    ) -> Result<Self, ConfigError> {
        if config.cluster_node_timeout_ms < 1 {
            return Err(ConfigError::NodeTimeout(config.cluster_node_timeout_ms));
        }
        if !(1..=500).contains(&config.hz) {
            return Err(ConfigError::Hz(config.hz));
        }
        let mut random = Randomness::new(seed);
        let restored = saved.is_some();
        let (protocol, names) = (config.protocol(), &mut random.names);
        let cluster = Cluster::new(protocol, seed, names, saved, directory, now.wall)?;
        let now_s = now.wall.0.div_euclid(1000);
        let mut node = Self {
            cluster,
            cron_loops: 0,
            // The first `serverCron` is due one millisecond after the start.
            next_cron: now.mono.plus_us(1000),
            cron_is_paused: false,
            dropped_messages: None,
            refusals: WriteRefusals::default(),
            data: Data {
                replication: Replication::new(random.names.replication_id(), now_s),
                persistence: Persistence::new(&config, now_s),
                config,
                now,
                random,
                store: Store::new(),
                version: 0,
                eviction: Eviction::default(),
                loading: None,
                clients: Clients::new(),
                transfers: VecDeque::new(),
                slot_migrations: SlotMigrations::default(),
                scripts: Scripts::default(),
                outbox: Vec::new(),
                immediate: Vec::new(),
                notes: Vec::new(),
            },
        };
        eviction::reconfigure(&mut node.data);
        node.cluster.record_start(&mut node.data, restored);
        Ok(node)
    }

    /// Processes one input and appends the actions that follow from it.
    pub fn handle(&mut self, now: Now, input: Input, actions: &mut Vec<Action>) {
        let runs_script = self.data.scripts.slow.is_some();
        if !runs_script {
            clients::measure(&mut self.data, now.mono);
        }
        self.data.now = now;
        self.cluster.set_time(now.wall);
        if matches!(input, Input::TurnEnd) {
            self.before_sleep(actions);
        } else if runs_script || !self.data.scripts.held.is_empty() {
            self.take_beside_script(input);
        } else {
            self.take_unless_loading(input);
        }
        slot_migration::compare_owners(self);
        self.cluster.record_epoch_change(&mut self.data);
        hand_over(&mut self.data.notes, actions);
        hand_over(&mut self.data.immediate, actions);
    }

    #[inline]
    pub(crate) fn take_unless_loading(&mut self, input: Input) {
        if self.data.loading.is_none() {
            self.take(input);
        } else if let Some(input) = self.admit(input) {
            self.take(input);
        }
    }

    pub(crate) fn take(&mut self, input: Input) {
        let Self { cluster, data, .. } = self;
        match input {
            Input::Wake => self.cron(),
            // This needs the actions, see [`Self::handle`].
            Input::TurnEnd => {}
            Input::LinkAccepted { link, peer, local } => {
                cluster.on_link_accepted(link, peer, local)
            }
            Input::LinkUp { link } => cluster.on_link_up(data, link),
            Input::LinkDown { link, why } => {
                if why == LinkFailure::SendBufferLimit {
                    clients::link_exceeded_limit(data);
                }
                cluster.on_link_down(link);
            }
            Input::Bus { link: _, message } if self.dropped_messages == Some(message.kind()) => {
                let line = "Dropping packet that matches debug drop filter";
                data.log(LogLevel::Warning, line);
            }
            Input::Bus { link, message } => cluster.on_message(data, link, &message),
            Input::BadPacket { link: _, error } => self.data.note(Fact::BadPacket {
                error: error.to_string().into(),
            }),
            Input::ClientAccepted {
                client,
                peer,
                local,
            } => clients::accepted(self, client, peer, local),
            Input::ClientCut { client, why } => clients::cut(self, client, why),
            Input::ConfigRewritten { client, result } => {
                commands::config_rewritten(&mut self.data, client, result);
            }
            Input::Command {
                client,
                command,
                wire_len,
            } => commands::execute(self, client, command, wire_len),
            Input::BadCommand { client, error } => {
                clients::bad_command(&mut self.data, client, error)
            }
            Input::ClientClosed { client } => {
                replication::replica_closed(&mut self.data, client);
                persistence::client_gone(&mut self.data, client);
                clients::closed(&mut self.data, client);
            }
            Input::Exchanged(outcome) => commands::exchanged(self, &outcome),
            Input::Master(event) => replication::from_master(self, event),
            Input::Target { target, event } => slot_migration::from_target(self, target, event),
            Input::Disk(event) => persistence::answered(&mut self.data, event),
            Input::Terminate => commands::terminate(&mut self.data),
        }
    }

    /// When the node needs the next [`Input::Wake`].
    #[must_use]
    #[inline]
    pub fn next_wake(&self) -> Wake {
        if let Some(slow) = &self.data.scripts.slow {
            return Wake {
                at: slow.next_slice,
                why: WakeReason::Script,
            };
        }
        match &self.data.loading {
            Some(loading) => Wake {
                // The node first hands over what it recorded before it began to load.
                at: match self.data.notes.is_empty() {
                    true => loading.next_wake(),
                    false => self.data.now.mono,
                },
                why: WakeReason::Loading,
            },
            None => Wake {
                at: self.next_cron,
                why: WakeReason::Cron,
            },
        }
    }

    /// A read-only view of the node.
    #[must_use]
    #[inline]
    pub fn view(&self) -> NodeView<'_> {
        NodeView {
            cluster: &self.cluster,
            replication_id: self.data.replication.id(),
            replication_offset: self.cluster.replication_offset(&self.data),
            master_link_up: self.data.replication.link_up(),
            node: self,
        }
    }

    /// A hint that the timer of [`Node::next_wake`] fires soon. Hints only prefetch memory: in a
    /// large cluster they make the next call faster, but they never change its result.
    pub fn expect_wake(&self) {
        self.cluster.expect_cron();
    }

    /// A hint that a message will arrive on a bus link soon.
    pub fn expect_message(&self, link: LinkId) {
        self.cluster.expect_message(link);
    }

    /// A hint that the message of [`Node::expect_message`] is the next input.
    pub fn expect_message_next(&self, link: LinkId) {
        self.cluster.expect_message_next(link);
    }

    /// The current configuration.
    #[must_use]
    pub const fn config(&self) -> &Config {
        &self.data.config
    }

    /// The class that decides which `client-output-buffer-limit` applies to the client.
    #[must_use]
    pub fn client_class(&self, client: ClientId) -> ClientClass {
        if self.data.replication.is_replica(client) {
            ClientClass::Replica
        } else if (self.data.clients.get(client)).is_some_and(clients::Client::is_subscribed) {
            ClientClass::PubSub
        } else {
            ClientClass::Normal
        }
    }

    /// Whether the client has authenticated, or does not need a password.
    #[must_use]
    pub fn is_authenticated(&self, client: ClientId) -> bool {
        let client = self.data.clients.get(client);
        client.is_some_and(|client| !clients::needs_password(&self.data, client))
    }

    /// The configuration, for changes by `CONFIG SET`.
    pub(crate) const fn config_mut(&mut self) -> &mut Config {
        &mut self.data.config
    }

    /// `serverCron`.
    fn cron(&mut self) {
        if !self.cron_is_paused {
            self.periodic_work();
        }
        let period_us = 1_000_000 / u64::from(self.data.config.hz);
        let took_us = self.data.random.cron_us(self.data.config.cron_takes_us);
        self.next_cron = self.data.now.mono.plus_us(took_us + period_us);
    }

    fn periodic_work(&mut self) {
        commands::cron(self);
        persistence::cron(&mut self.data);
        replication::transfer_cron(self);
        if self
            .cron_loops
            .is_multiple_of(u64::from(self.data.config.hz))
        {
            replication::cron(self);
        }
        // `run_with_period(100)`.
        let period = u64::from((self.data.config.hz / 10).max(1));
        if self.cron_loops.is_multiple_of(period) {
            self.cluster.on_cron(&mut self.data);
            slot_migration::cron(self);
        }
        self.cron_loops += 1;
    }

    /// `beforeSleep`.
    fn before_sleep(&mut self, actions: &mut Vec<Action>) {
        if self.data.loading.is_some() {
            // `ProcessingEventsWhileBlocked`: only output is sent.
            hand_over(&mut self.data.outbox, actions);
            return;
        }
        if self.data.scripts.slow.is_none() {
            slot_migration::turn_end(self);
            self.cluster.before_sleep(&mut self.data);
            clients::turn_end(self);
            replication::turn_end(&mut self.data);
        }
        // A client that was unblocked just now may have started one.
        match &self.data.scripts.slow {
            Some(slow) if slow.is_busy => commands::end_process(self),
            Some(_) => return,
            None => {}
        }
        self.record_service();
        let to_save = self.cluster.take_state_to_save();
        if self.data.has_bug(Bug::VotesBeforeSync) {
            hand_over(&mut self.data.outbox, actions);
        }
        if let Some((state, sync)) = to_save {
            let state = Box::new(state);
            actions.push(Action::Persist { state, sync });
        }
        persistence::turn_end(&mut self.data, actions);
        hand_over(&mut self.data.outbox, actions);
    }
}

/// Moves the queued actions to the end of `actions`. Usually one of the two lists is empty, so that
/// swapping them is enough.
fn hand_over(queued: &mut Vec<Action>, actions: &mut Vec<Action>) {
    if actions.is_empty() {
        std::mem::swap(queued, actions);
    } else if !queued.is_empty() {
        actions.append(queued);
    }
}
