//! Which questions we ask a server after a turn.
//!
//! `CLUSTER NODES` walks through all slots several times. On Valkey 9.1 it costs far more than all other
//! questions together. So we read the table only after a sign that it may have changed. The signs overlap
//! on purpose, because a server with a bug may omit one: most changes follow a packet, are logged, are saved in the state
//! file, and show in `CLUSTER INFO`. We see a change without any sign within [`SEEN_WITHIN_US`].

use redrill_node::{CommandLine, Config, NodeId, SavedNode};

use super::failures::mark_of;
use super::table::Table;
use super::traffic::is;
use super::{Observer, Traffic};

/// We read the table at least this often.
pub(super) const SEEN_WITHIN_US: u64 = 5_000_000;

/// What we must ask for. Each includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(in crate::worlds::real) enum Need {
    #[default]
    Nothing,
    /// `CLUSTER INFO`, `INFO`, and whether it takes writes.
    Info,
    /// Also the unanswered pings, which only the table shows.
    Pings,
    /// `CLUSTER NODES`.
    Table,
}

#[derive(Default)]
pub(super) struct Signs {
    /// Because of what has happened since the last answer.
    pending: Need,
    /// Whether it may not log what it does, or not handle what it reads.
    is_secretive: bool,
    /// Whether it has `min-replicas-to-write`, or had it.
    needs_replicas: bool,
    /// When it last showed its table.
    table_us: Option<u64>,
    /// Whether its clock has jumped, so that we cannot tell the age of a ping.
    has_jumped: bool,
    /// Whether it has `maxmemory`, or had it.
    pub(super) may_evict: bool,
}

impl Signs {
    pub(super) fn of(config: &Config) -> Self {
        Self {
            needs_replicas: config.min_replicas_to_write > 0,
            may_evict: config.maxmemory_bytes > 0,
            ..Self::default()
        }
    }

    pub(super) fn add(&mut self, need: Need) {
        self.pending = self.pending.max(need);
    }

    /// The server has read a command that is not one of an ordinary client.
    pub(super) fn command(&mut self, command: &CommandLine) {
        self.add(Need::Table);
        let sets = |start: &str| {
            is(command, &["CONFIG", "SET"])
                && (command.iter()).any(|it| it.to_ascii_lowercase().starts_with(start.as_bytes()))
        };
        self.may_evict |= sets("maxmemory");
        self.needs_replicas |= sets("min-");
        self.is_secretive |=
            sets("loglevel") || is(command, &["DEBUG", "DROP-CLUSTER-PACKET-FILTER"]);
    }

    /// Most lines are about replication and files. One about the table names a node, or has one of these words.
    pub(super) fn line(&mut self, message: &str) {
        const WORDS: [&str; 5] = ["cluster", "node", "slot", "epoch", "failover"];
        let text = message.to_ascii_lowercase();
        let mut numbers = text.split(|it: char| !it.is_ascii_hexdigit());
        let is_about_table =
            WORDS.iter().any(|it| text.contains(it)) || numbers.any(|it| it.len() == 40);
        self.add(match is_about_table {
            true => Need::Table,
            false => Need::Info,
        });
    }

    pub(super) const fn are_pending(&self) -> bool {
        !matches!(self.pending, Need::Nothing)
    }

    pub(super) const fn answered(&mut self, has_table: bool, now_us: u64) {
        self.pending = Need::Nothing;
        if has_table {
            self.table_us = Some(now_us);
        }
    }
}

impl Observer {
    pub(in crate::worlds::real) fn ask_soon(&mut self, need: Need) {
        self.signs.add(need);
    }

    /// Its first answer always has the table.
    pub(in crate::worlds::real) const fn has_answered(&self) -> bool {
        self.signs.table_us.is_some()
    }

    pub(in crate::worlds::real) const fn clock_has_jumped(&mut self) {
        self.signs.has_jumped = true;
    }

    /// What to ask for now; never [`Need::Pings`]. `has_run_timers`: its cron may have run.
    pub(in crate::worlds::real) fn need(&self, has_run_timers: bool, traffic: &Traffic) -> Need {
        let (Some(table), Some(table_us)) = (&self.table, self.signs.table_us) else {
            return Need::Table;
        };
        let of_timers = has_run_timers.then(|| self.need_after_timers(table, table_us, traffic));
        match self.signs.pending.max(of_timers.unwrap_or_default()) {
            Need::Pings if table.peers().all(|it| has_same_ping(it, table_us, traffic)) => {
                Need::Info
            }
            Need::Pings => Need::Table,
            need => need,
        }
    }

    fn need_after_timers(&self, table: &Table, table_us: u64, traffic: &Traffic) -> Need {
        let is_old = |since_us| self.now_us + 2_000 >= since_us + self.timeout_us;
        let heard_us = |id: NodeId| self.last_packets.get(&id).map_or(0, |it| it.1);
        // That needs a node-timeout since its last packet, and since a ping that it has not answered.
        let may_be_suspected = |peer: &SavedNode| {
            let pinged_us = match peer.ping_sent_ms {
                0 => table_us,
                ms => ms.saturating_sub(self.epoch_ms).max(0) as u64 * 1_000,
            };
            (self.signs.has_jumped || is_old(pinged_us) && is_old(heard_us(peer.id)))
                && !traffic.pings.is_answered(peer.id)
        };
        let mut trusted = table.peers().filter(|it| mark_of(it).is_none());
        let may_refuse = self.signs.needs_replicas && !table.myself().slots.is_empty();
        if self.signs.is_secretive
            || self.now_us >= table_us + SEEN_WITHIN_US
            || trusted.any(may_be_suspected)
        {
            Need::Table
        } else if may_refuse || self.signs.may_evict || table.has_handshake {
            // Redis gives up a handshake without a line in its log.
            Need::Info
        } else {
            Need::Nothing
        }
    }
}

/// Whether the table still shows since when the node waits for a pong of this peer, or that it does not wait.
fn has_same_ping(peer: &SavedNode, table_us: u64, traffic: &Traffic) -> bool {
    let is_answered = traffic.pings.is_answered(peer.id);
    match peer.ping_sent_ms {
        0 => is_answered,
        _ => !is_answered && traffic.pings.last_pong_us(peer.id) < Some(table_us),
    }
}
