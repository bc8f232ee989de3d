//! Clients whose code the user wrote.
//!
//! The code is an ordinary async function. It runs on a host of its own, in the turmoil world or beside real servers, and its connections
//! go through the simulated network: faults affect it like any other client. Everything that it does with tokio's
//! clock happens in simulated time.
//!
//! We observe its connections to know what it wrote, see [`crate::client`]. An audit cannot read its keys, because a
//! service overwrites, deletes and expires them. A write counts as lost if the final master never executed it.

mod client_stream;
pub(crate) mod host;
pub(crate) mod passwords;
pub(super) mod processes;
pub(crate) mod runtime;

use std::fmt;
use std::net::SocketAddr;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

pub use client_stream::{ClientStream, Replies};
pub use host::{connect, resolve};
pub use processes::{check_tracer, variables};
pub use redrill_process::Role;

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
#[derive(Clone)]
pub struct ClusterAccess {
    addresses: Arc<[SocketAddr]>,
    password: Option<Arc<str>>,
    /// Unix time at the start of the run, ms.
    epoch_ms: i64,
    /// The same moment on the clock of the program's host.
    began: Option<Instant>,
    seed: u64,
    pub(crate) is_baseline: bool,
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

impl fmt::Debug for ClusterAccess {
    /// Without the password, because the errors of programs go into the event log.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = formatter.debug_struct("ClusterAccess");
        fields.field("addresses", &self.addresses);
        fields.field("seed", &self.seed).finish_non_exhaustive()
    }
}

impl ClusterAccess {
    pub(crate) fn new(
        addresses: Vec<SocketAddr>,
        password: Option<&str>,
        epoch_ms: i64,
        seed: u64,
    ) -> Self {
        Self {
            addresses: addresses.into(),
            password: password.map(Arc::from),
            epoch_ms,
            began: None,
            seed,
            is_baseline: false,
            is_over: Arc::default(),
        }
    }

    /// The same for a program that starts again.
    pub(crate) fn renewed(&self) -> Self {
        Self {
            is_over: Arc::default(),
            ..self.clone()
        }
    }

    /// The same for a host whose clock showed `began` at the start of the run.
    pub(crate) fn on_host(&self, began: Instant) -> Self {
        Self {
            began: Some(began),
            ..self.clone()
        }
    }

    /// The `requirepass` of the drill.
    #[must_use]
    pub fn password(&self) -> Option<&str> {
        self.password.as_deref()
    }

    /// The date and time of the nodes, without the jumps of their clocks.
    #[must_use]
    pub fn now(&self) -> SystemTime {
        let elapsed = self.began.map_or(Duration::ZERO, |began| began.elapsed());
        SystemTime::UNIX_EPOCH + Duration::from_millis(self.epoch_ms.unsigned_abs()) + elapsed
    }

    /// The client addresses of the nodes when the drill began, or that of its Service.
    #[must_use]
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    #[must_use]
    pub const fn is_baseline(&self) -> bool {
        self.is_baseline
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
