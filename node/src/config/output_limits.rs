//! `client-output-buffer-limit`: when a client that reads too slowly is disconnected.

use redrill_cluster::Mono;

use super::Config;

/// The limits of one client's output buffer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct OutputLimit {
    /// A client whose buffer reaches this many bytes is disconnected at once; 0: never.
    pub hard_bytes: u64,
    /// A client whose buffer stays at this many bytes or more for [`Self::soft_s`] is disconnected;
    /// 0: never.
    pub soft_bytes: u64,
    /// How long the buffer may exceed the soft limit, s.
    pub soft_s: u64,
}

impl OutputLimit {
    /// Every client may have this much queued output, bytes. Redis does not count the static reply
    /// buffer of a client towards its limits (`PROTO_REPLY_CHUNK_BYTES`).
    pub const UNCOUNTED_BYTES: usize = 16 << 10;

    /// Whether a client with this much queued output has to be disconnected (`checkClientOutputBufferLimits`). Updates
    /// since when it has been over the soft limit.
    pub fn is_exceeded(
        self,
        queued_bytes: u64,
        over_soft_since: &mut Option<Mono>,
        now: Mono,
    ) -> bool {
        let is_over = |limit: u64| limit > 0 && queued_bytes >= limit;
        *over_soft_since = is_over(self.soft_bytes).then(|| over_soft_since.unwrap_or(now));
        let over_soft_us = over_soft_since.map_or(0, |since| now.0.saturating_sub(since.0));
        is_over(self.hard_bytes) || over_soft_us > self.soft_s.saturating_mul(1_000_000)
    }
}

impl Config {
    /// The limit that applies to a client. A replica may always lag by the size of the replication backlog.
    #[must_use]
    pub fn output_limit(&self, class: ClientClass) -> OutputLimit {
        let mut limit = self.client_output_buffer_limit.of(class);
        if class == ClientClass::Replica && limit.hard_bytes > 0 {
            limit.hard_bytes = limit.hard_bytes.max(self.repl_backlog_size_bytes);
        }
        limit
    }
}

/// The classes of clients with different limits (`getClientType`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientClass {
    /// Every other client.
    Normal,
    Replica,
    /// A client with subscriptions.
    PubSub,
}

/// The limits of every client class.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OutputLimits {
    normal: OutputLimit,
    replica: OutputLimit,
    pubsub: OutputLimit,
}

const NAMES: [&str; 3] = ["normal", "slave", "pubsub"];

impl Default for OutputLimits {
    fn default() -> Self {
        Self {
            normal: OutputLimit::default(),
            replica: OutputLimit {
                hard_bytes: 256 << 20,
                soft_bytes: 64 << 20,
                soft_s: 60,
            },
            pubsub: OutputLimit {
                hard_bytes: 32 << 20,
                soft_bytes: 8 << 20,
                soft_s: 60,
            },
        }
    }
}

impl OutputLimits {
    #[must_use]
    pub const fn of(&self, class: ClientClass) -> OutputLimit {
        match class {
            ClientClass::Normal => self.normal,
            ClientClass::Replica => self.replica,
            ClientClass::PubSub => self.pubsub,
        }
    }

    /// The value as `CONFIG GET` shows it: class, hard limit, soft limit and seconds of each class.
    pub(super) fn words(&self) -> Vec<Box<str>> {
        let limits = [self.normal, self.replica, self.pubsub];
        let group = |(name, limit): (&str, OutputLimit)| {
            let numbers = [limit.hard_bytes, limit.soft_bytes, limit.soft_s];
            let numbers = numbers.map(|number| Box::from(number.to_string()));
            std::iter::once(Box::from(name)).chain(numbers)
        };
        NAMES.into_iter().zip(limits).flat_map(group).collect()
    }

    /// Parses the output of [`Self::words`].
    pub(super) fn from_words(words: &[Box<str>]) -> Self {
        let number = |group: &[Box<str>], index: usize| {
            let word = group.get(index).and_then(|word| word.parse().ok());
            word.unwrap_or_default()
        };
        let limit = |index: usize| {
            let group = words.get(4 * index..).unwrap_or_default();
            OutputLimit {
                hard_bytes: number(group, 1),
                soft_bytes: number(group, 2),
                soft_s: number(group, 3),
            }
        };
        Self {
            normal: limit(0),
            replica: limit(1),
            pubsub: limit(2),
        }
    }
}
