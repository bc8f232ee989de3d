//! Clients whose code the user wrote.
//!
//! The code is an ordinary async function. It runs in the turmoil world, on a host of its own, and its connections
//! go through the simulated network: faults affect it like any other client. Everything that it does with tokio's
//! clock happens in simulated time.
//!
//! We observe its connections to know what it wrote, see [`crate::client`]. An audit cannot read its keys, because a
//! service overwrites, deletes and expires them. A write counts as lost if the final master never executed it.

use std::fmt;
use std::net::SocketAddr;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

pub use crate::worlds::turmoil::{ClientStream, connect};

/// What a program returns: an error fails the run.
pub type ProgramFuture = Pin<Box<dyn Future<Output = Result<(), String>>>>;

/// The user's code. It is called once in every run, with access to that run's cluster.
#[derive(Clone)]
pub struct Program(Arc<dyn Fn(ClusterAccess) -> ProgramFuture + Send + Sync>);

// A run that panics leaves nothing half done that the next run uses, so tests may catch the panic.
impl UnwindSafe for Program {}
impl RefUnwindSafe for Program {}

/// How long a program may take to return after the load of the drill has ended, µs. With its default settings the
/// `redis` crate retries a command for up to 26 s.
pub const RETURNS_WITHIN_US: u64 = 30_000_000;

/// What a program knows about its cluster.
#[derive(Clone, Debug)]
pub struct ClusterAccess {
    addresses: Arc<[SocketAddr]>,
    seed: u64,
    is_over: Arc<AtomicBool>,
}

impl Program {
    pub fn new(start: impl Fn(ClusterAccess) -> ProgramFuture + Send + Sync + 'static) -> Self {
        Self(Arc::new(start))
    }

    pub(crate) fn start(&self, cluster: ClusterAccess) -> ProgramFuture {
        (self.0)(cluster)
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Program")
    }
}

impl ClusterAccess {
    pub(crate) fn new(addresses: Vec<SocketAddr>, seed: u64) -> Self {
        Self {
            addresses: addresses.into(),
            seed,
            is_over: Arc::default(),
        }
    }

    /// The client addresses of the nodes when the drill began.
    #[must_use]
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// The seed of the run.
    #[must_use]
    pub const fn seed(&self) -> u64 {
        self.seed
    }

    /// Whether the drill is over. Then the program has to return, within [`RETURNS_WITHIN_US`].
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }

    pub(crate) fn end(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }
}
