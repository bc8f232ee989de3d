//! The file that `redrill record` writes on a host, and that `[weather] records` reads.

use std::fmt;

/// The first line of a record.
pub const HEADER: &str = "unix_s,event,ms,name";

/// What a line of a record says.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Event {
    /// The recorder started on the host with this name. It did not run since the line before.
    Start,
    /// The name is an IP address of the host.
    Address,
    /// The recorder still ran. Without these lines, a calm host would look like one that was not observed.
    Alive,
    /// The recorder got no processor.
    Pause,
    /// A slow fsync.
    Fsync,
    /// The median of the next fsyncs.
    UsualFsync,
    /// A slow round trip to the peer with this IP address.
    Rtt,
    /// The median of the next round trips to the peer.
    UsualRtt,
    /// The peer did not answer.
    Lost,
}

impl Event {
    pub const ALL: [Self; 9] = [
        Self::Start,
        Self::Address,
        Self::Alive,
        Self::Pause,
        Self::Fsync,
        Self::UsualFsync,
        Self::Rtt,
        Self::UsualRtt,
        Self::Lost,
    ];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Address => "address",
            Self::Alive => "alive",
            Self::Pause => "pause",
            Self::Fsync => "fsync",
            Self::UsualFsync => "usual-fsync",
            Self::Rtt => "rtt",
            Self::UsualRtt => "usual-rtt",
            Self::Lost => "lost",
        }
    }
}

/// The time between two fsyncs, and between two round trips to a peer.
pub const PROBE_EVERY_US: u64 = 1_000_000;

/// A line of a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// When the event began, since 1970.
    pub at_us: u64,
    pub event: Event,
    pub lasts_us: u64,
    /// A host or an IP address; empty if the event needs none.
    pub name: String,
}

impl Entry {
    #[must_use]
    pub fn new(at_us: u64, event: Event, lasts_us: u64, name: &str) -> Self {
        Self {
            at_us,
            event,
            lasts_us,
            name: name.to_owned(),
        }
    }

    #[must_use]
    pub const fn end_us(&self) -> u64 {
        self.at_us + self.lasts_us
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (unix_s, ms) = (self.at_us as f64 / 1e6, self.lasts_us as f64 / 1e3);
        write!(
            formatter,
            "{unix_s:.3},{},{ms},{}",
            self.event.name(),
            self.name
        )
    }
}
