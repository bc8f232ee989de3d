//! Commands that `MIGRATE` sends to another server. The whole process waits for the replies.

use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;

/// Commands for another server. The shell sends all of them and reads one reply to each, before it
/// does anything else. It keeps the connection open for [`KEPT_FOR_S`], for the next exchange with
/// the same address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Exchange {
    /// The other server: an address or a host name.
    pub host: Box<str>,
    /// Its client port; 0 if it has none that can be reached.
    pub port: u16,
    /// Timeout of each step, ms: to connect, to write, and to read each reply.
    pub timeout_ms: u64,
    /// The `AUTH` command, which is sent first.
    pub authenticate: Option<CommandLine>,
    /// The database to use there. `SELECT` is sent on a new connection, and on one where the
    /// previous exchange got an error.
    pub database: i64,
    pub commands: Vec<CommandLine>,
}

/// The result of an [`Exchange`]. Only the first line of each reply matters.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Exchanged {
    /// The error reply to `AUTH` or `SELECT`. If both failed, the one to `AUTH`.
    pub refused: Option<Box<str>>,
    /// The replies to the commands that were read.
    pub replies: Vec<Reply>,
    /// Why replies are missing, if some are.
    pub failure: Option<ExchangeFailure>,
}

/// The step in which an [`Exchange`] failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExchangeFailure {
    /// The connection failed or timed out.
    Connecting,
    /// The connection broke or timed out before all commands were written.
    Writing,
    /// The connection broke or timed out before all replies were read.
    Reading,
}

/// How long an unused connection stays open, s (`MIGRATE_SOCKET_CACHE_TTL`).
pub const KEPT_FOR_S: u64 = 10;

/// Maximum number of open connections (`MIGRATE_SOCKET_CACHE_ITEMS`).
pub const MAX_KEPT: usize = 64;

impl Exchange {
    /// The `SELECT` command for the database.
    #[must_use]
    pub fn select(&self) -> CommandLine {
        [
            crate::Word::from_static(b"SELECT"),
            crate::Word::from(self.database.to_string()),
        ]
        .into()
    }

    /// All commands to send on a connection, in order. `selected` is the database that is already
    /// selected on it.
    pub fn lines(&self, selected: Option<i64>) -> impl Iterator<Item = CommandLine> + '_ {
        let select = (selected != Some(self.database)).then(|| self.select());
        let authenticate = self.authenticate.clone();
        authenticate
            .into_iter()
            .chain(select)
            .chain(self.commands.iter().cloned())
    }

    /// Number of [`Exchange::lines`] before the first of the [`Exchange::commands`].
    #[must_use]
    pub fn preface_len(&self, selected: Option<i64>) -> usize {
        usize::from(self.authenticate.is_some()) + usize::from(selected != Some(self.database))
    }
}

impl Exchanged {
    /// An exchange that failed before the first reply.
    #[must_use]
    pub fn failed(why: ExchangeFailure) -> Self {
        Self {
            failure: Some(why),
            ..Self::default()
        }
    }

    /// Builds the result from all replies. The first `preface_len` of them belong to `AUTH` and
    /// `SELECT`.
    #[must_use]
    pub fn new(
        mut replies: Vec<Reply>,
        preface_len: usize,
        failure: Option<ExchangeFailure>,
    ) -> Self {
        let own = replies.split_off(preface_len.min(replies.len()));
        let refused = replies.into_iter().find_map(|reply| {
            let Reply::Error(text) = reply else {
                return None;
            };
            Some(Box::from(&*text))
        });
        Self {
            refused,
            replies: own,
            failure,
        }
    }

    /// Whether any reply is an error.
    #[must_use]
    pub fn has_errors(&self) -> bool {
        let errors = |reply: &Reply| matches!(reply, Reply::Error(_));
        self.refused.is_some() || self.replies.iter().any(errors)
    }
}
