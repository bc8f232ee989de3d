//! How the opener of a connection notices a dead peer sooner than TCP does by default: keep-alive and `TCP_USER_TIMEOUT`.
//!
//! Only users' programs set these options, so they are not in [`Connection`], of which the event world has a million.

use redrill_tracer::TcpOptions;

use crate::machine::network::Network;
use crate::machine::tcp::{Connection, NEVER, Side};

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Liveness {
    pub(super) options: TcpOptions,
    /// When the last segment of the peer arrived, or arrives.
    heard_us: u64,
    /// The probes without an answer, and when the last one left.
    probes: (u8, u64),
    /// While bytes wait for their acknowledgement: how many were acknowledged before, and since when.
    waiting: Option<(u32, u64)>,
}

impl Liveness {
    pub(super) const fn hear(&mut self, at_us: u64) {
        (self.heard_us, self.probes) = (at_us, (0, 0));
    }

    /// When `TCP_USER_TIMEOUT` ends, if nothing arrives.
    pub(super) fn silence_ends_us(&self) -> Option<u64> {
        Some(self.heard_us + self.options.user_timeout_us?)
    }

    pub(super) fn next_us(&self) -> u64 {
        match (self.waiting, self.options.keepalive, self.probes) {
            (Some((_, since_us)), ..) => {
                (self.options.user_timeout_us).map_or(NEVER, |it| since_us + it)
            }
            (None, None, _) => NEVER,
            (None, Some(keepalive), (0, _)) => self.heard_us + keepalive.idle_us,
            (None, Some(keepalive), (_, probed_us)) => probed_us + keepalive.interval_us,
        }
    }

    /// As `tcp_keepalive_timer` and `tcp_write_timeout`.
    pub(super) fn watch(&mut self, tcp: &mut Connection, now_us: u64, network: &mut Network) {
        match (
            self.waiting,
            tcp.waits_behind(Side::Opener, now_us, network),
        ) {
            (Some(before), Some(acknowledged)) if before.0 == acknowledged => {}
            (_, Some(acknowledged)) => self.waiting = Some((acknowledged, now_us)),
            (Some((_, since_us)), None) => {
                self.waiting = None;
                self.hear(since_us.max(self.heard_us));
            }
            (None, None) => {}
        }
        if now_us < self.next_us() {
            return;
        }
        if self.waiting.is_some() || self.has_probed_enough(now_us) {
            tcp.time_out(Side::Opener, now_us, network);
            *self = Self::default();
        } else if let Some(answer_us) = tcp.probe(Side::Opener, now_us, network) {
            self.hear(answer_us);
        } else {
            self.probes = (self.probes.0.saturating_add(1), now_us);
        }
    }

    /// `TCP_USER_TIMEOUT` replaces the number of probes.
    fn has_probed_enough(&self, now_us: u64) -> bool {
        match self.silence_ends_us() {
            Some(limit_us) => self.probes.0 > 0 && now_us >= limit_us,
            None => (self.options.keepalive).is_some_and(|it| self.probes.0 >= it.probes),
        }
    }
}
