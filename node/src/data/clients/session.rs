//! State that only some clients have: a transaction, watched keys, subscriptions.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use super::Client;
use crate::contract::input::CommandLine;
use crate::data::commands::{CommandNumber, Flags, Spec};
use crate::word::Word;

/// Channels or patterns, in the order in which the client subscribed to them.
pub(crate) type Names = IndexSet<Word, FxBuildHasher>;

/// The optional state of a client.
#[derive(Debug, Default)]
pub(crate) struct Session {
    /// The transaction between `MULTI` and `EXEC`.
    pub(crate) transaction: Option<Transaction>,
    /// The keys that it watches.
    pub(crate) watched: Vec<Watched>,
    /// Whether a watched key has changed, so that `EXEC` must fail (`CLIENT_DIRTY_CAS`).
    pub(crate) is_stale: bool,
    pub(crate) channels: Names,
    pub(crate) patterns: Names,
    pub(crate) shard_channels: Names,
    /// A command that runs after the replicas have acknowledged it (`CLIENT_PENDING_COMMAND`).
    pub(crate) awaits_replicas: Option<CommandLine>,
}

/// The commands queued since `MULTI`.
#[derive(Debug, Default)]
pub(crate) struct Transaction {
    pub(crate) commands: Vec<QueuedCommand>,
    /// The flags that at least one of the commands has.
    pub(crate) any: Option<Flags>,
    /// The flags that all commands have; `None` while there are no commands.
    pub(crate) all: Option<Flags>,
    /// Whether a command was refused, so that `EXEC` must fail (`CLIENT_DIRTY_EXEC`).
    pub(crate) is_aborted: bool,
}

#[derive(Debug)]
pub(crate) struct QueuedCommand {
    pub(crate) number: CommandNumber,
    pub(crate) spec: &'static Spec,
    pub(crate) words: CommandLine,
}

/// A watched key.
#[derive(Clone, Debug)]
pub(crate) struct Watched {
    pub(crate) key: Word,
    /// Whether it had already expired, but not been deleted yet, when the client began to watch it.
    pub(crate) was_expired: bool,
}

impl Transaction {
    /// Adds a command (`queueMultiCommand`).
    pub(crate) fn push(&mut self, queued: QueuedCommand, flags: Flags) {
        self.any = Some(self.any.map_or(flags, |any| any | flags));
        self.all = Some(self.all.map_or(flags, |all| all & flags));
        self.commands.push(queued);
    }
}

impl Session {
    /// Number of channels and patterns, without shard channels.
    pub(crate) fn subscriptions(&self) -> usize {
        self.channels.len() + self.patterns.len()
    }
}

impl Client {
    /// The optional state, created on first use.
    pub(crate) fn session_mut(&mut self) -> &mut Session {
        self.session.get_or_insert_default()
    }

    /// The transaction after `MULTI`, if there is one.
    pub(crate) fn transaction(&self) -> Option<&Transaction> {
        self.session.as_ref()?.transaction.as_ref()
    }

    /// Whether it subscribed to anything (`CLIENT_PUBSUB`).
    pub(crate) fn is_subscribed(&self) -> bool {
        let session = self.session.as_deref();
        session.is_some_and(|session| {
            session.subscriptions() > 0 || !session.shard_channels.is_empty()
        })
    }
}
