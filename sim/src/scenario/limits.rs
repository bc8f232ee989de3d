//! What redrill supports. More is refused before any work starts, with the name of the limit and a way out.
//!
//! The limits are far above what people need. Up to them, `redrill check` takes about a second. The manual lists them,
//! and a test compares it with [`ALL`].

/// The most of something that redrill supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limit {
    /// What is limited, in the plural.
    pub what: &'static str,
    pub most: u64,
    /// What to do instead.
    pub way_out: &'static str,
}

/// More than redrill supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}, at most {} are supported: {}", self.problem(), limit.most, limit.way_out)]
pub struct TooMany {
    pub count: u64,
    pub limit: Limit,
}

impl Limit {
    /// # Errors
    /// [`TooMany`] if `count` is above the limit.
    pub const fn check(self, count: u64) -> Result<(), TooMany> {
        match count <= self.most {
            true => Ok(()),
            false => Err(TooMany { count, limit: self }),
        }
    }
}

impl TooMany {
    /// Without the way out.
    #[must_use]
    pub fn problem(&self) -> String {
        format!("{} {} are too many", self.count, self.limit.what)
    }
}

macro_rules! limits {
    ($($(#[$reason:meta])* $name:ident = $most:expr, $what:literal, $way_out:literal;)*) => {
        $($(#[$reason])* pub const $name: Limit = Limit { what: $what, most: $most, way_out: $way_out };)*

        /// All limits, in the order of the manual.
        pub const ALL: &[Limit] = &[$($name),*];
    };
}

limits! {
    /// Every node knows every other one, so memory grows with the square: 2000 nodes need 6.4 GB. Redis recommends at
    /// most 1000.
    NODES = 2000, "nodes", "Redis Cluster itself is meant for up to 1000 nodes";
    /// Each pair of zones has its own latency.
    ZONES = 100, "zones", "nodes with the same latency can share a zone";
    /// Clients and nodes are numbered together with 16 bits.
    CLIENTS = 16_384, "clients", "use fewer clients with a higher rate";
    /// Each takes 0.5 to 1 KB in the event log, in the checkers and in the nodes.
    OPERATIONS = 20_000_000, "operations of clients in a run",
        "use a lower rate or a shorter duration, and run more seeds";
    /// The event log numbers steps with 16 bits, and a timeline with more is unreadable.
    STEPS = 10_000, "steps", "use [weather] for random faults, or several drills";
    /// An entry can cause any number of faults.
    WEATHER_ENTRIES = 1000, "entries in [weather]", "combine entries of the same kind";
    /// What a person can read.
    EXPECTATIONS = 1000, "expectations", "keep the strictest of each measure";
    /// The name of a drill is part of the names of folders, which have at most 255 bytes.
    NAME_BYTES = 200, "bytes in a name", "use a shorter name";
    /// The summaries of all runs are kept in memory, with about 8 KB each.
    RUNS = 500_000, "runs of one command", "use fewer seeds, or give each of several commands a range of them";
    /// More threads than processors do not make anything faster.
    THREADS = 1024, "threads", "a higher --jobs counts as this; one per core is the fastest";
    /// A drill, a list of nodes to import, regressions, or measured trials. A thousand nodes need 200 KB.
    TEXT_MB = 10, "MB in a text file", "keep only the part that redrill needs";
    /// For a week of round-trip times, every second between three pairs of zones.
    RECORDING_MB = 100, "MB of recorded weather", "use a part of the recording";
    /// For the largest result and the largest event log that redrill writes.
    RESULT_MB = 4000, "MB in a saved result", "use fewer runs or operations";
    OVERRIDES = 1000, "overrides", "write the values into the drill";
}
