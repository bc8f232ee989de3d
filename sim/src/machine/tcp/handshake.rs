//! The three-way handshake that opens a connection.

use super::{NEVER, Side};
use crate::machine::network::{HostNumber, Network, Route, Transit};

/// The default of `tcp_syn_retries`.
const MAX_SYN_RETRIES: u8 = 6;

/// Time until the first retransmission of a SYN. It doubles each time.
const FIRST_SYN_TIMEOUT_US: u64 = 1_000_000;

/// The default of `tcp_syn_linear_timeouts`: since Linux 6.5, so many further retries come first, a second apart.
const LINEAR_RETRIES: u8 = 4;

/// `TCP_RTO_MAX`
const LONGEST_SYN_TIMEOUT_US: u64 = 120_000_000;

/// A connection that is being opened.
///
/// The world sends a SYN with [`Self::send_syn`]. If it arrives, the world gets the other host's
/// answer from [`Self::answer_syn`]. If no answer has come by [`Self::retry_at_us`], the world
/// sends the next SYN.
#[derive(Clone, Copy, Debug)]
pub struct Handshake {
    route: Route,
    sent: u8,
    linear_retries: u8,
    retries: u8,
    retry_at_us: u64,
}

/// The answer to a SYN, with the times at which it takes effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SynAnswer {
    /// The connection is established, first for the opener and then for the acceptor.
    Accepted {
        /// When the SYN-ACK arrives at the opener.
        opener_us: u64,
        /// When the last ACK arrives and the application can accept the connection.
        acceptor_us: u64,
    },
    /// No process listens. The opener gets `ECONNREFUSED` at this time.
    Refused(u64),
    /// The SYN-ACK or RST is lost.
    Lost,
}

impl Handshake {
    #[must_use]
    pub const fn new(route: Route) -> Self {
        Self {
            route,
            sent: 0,
            linear_retries: 0,
            retries: MAX_SYN_RETRIES,
            retry_at_us: NEVER,
        }
    }

    /// With the retries of current Linux. `retries` is `TCP_SYNCNT`.
    pub(crate) const fn linear(route: Route, retries: Option<u8>) -> Self {
        let retries = match retries {
            // Linux also gives up after the time that so many doubling retries would take: 3 s, and 7 s.
            Some(1) => 2,
            Some(2) => 5,
            Some(retries) => LINEAR_RETRIES + retries,
            None => LINEAR_RETRIES + MAX_SYN_RETRIES,
        };
        Self {
            linear_retries: LINEAR_RETRIES,
            retries,
            ..Self::new(route)
        }
    }

    #[must_use]
    pub const fn route(&self) -> Route {
        self.route
    }

    #[must_use]
    pub const fn host(&self, side: Side) -> HostNumber {
        match side {
            Side::Opener => self.route.opener,
            Side::Acceptor => self.route.acceptor,
        }
    }

    pub fn send_syn(&mut self, now_us: u64, network: &mut Network) -> Transit {
        let doublings = self.sent.saturating_sub(self.linear_retries).min(7);
        self.retry_at_us = now_us + (FIRST_SYN_TIMEOUT_US << doublings).min(LONGEST_SYN_TIMEOUT_US);
        self.sent += 1;
        network.send_on(now_us, self.route, true, 0, self.sent)
    }

    /// A SYN arrives at the other host. `listening` says whether a process listens there.
    pub fn answer_syn(&mut self, now_us: u64, listening: bool, network: &mut Network) -> SynAnswer {
        let answer = network.send_on(now_us, self.route, false, 0, self.sent);
        let Transit::Arrives(opener_us) = answer else {
            return SynAnswer::Lost;
        };
        if !listening {
            return SynAnswer::Refused(opener_us);
        }
        let acceptor_us = match network.send_on(opener_us, self.route, true, 0, self.sent) {
            Transit::Arrives(at_us) => at_us,
            // The acceptor retransmits the SYN-ACK after a second, and the opener acknowledges that
            // one.
            Transit::Lost => opener_us + FIRST_SYN_TIMEOUT_US,
        };
        SynAnswer::Accepted {
            opener_us,
            acceptor_us,
        }
    }

    /// When to send the next SYN if there was no answer. If [`Self::is_last`], the connection fails
    /// then with `ETIMEDOUT`.
    #[must_use]
    pub const fn retry_at_us(&self) -> u64 {
        self.retry_at_us
    }

    /// Whether all retries are used up.
    #[must_use]
    pub const fn is_last(&self) -> bool {
        self.sent > self.retries
    }
}
