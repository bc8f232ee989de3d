//! The user's own clients: async code that runs next to a simulated cluster.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::time::SystemTime;

pub use redrill_sim::program::ClientStream;
use redrill_sim::program::{ClusterAccess, Program};
use redrill_sim::scenario::Scenario;

use crate::drill::program_spec;

pub(crate) mod inner_results;
pub(crate) mod real_sockets;
#[cfg(any(feature = "redis", feature = "redis-0-32"))]
mod redis;

#[cfg(feature = "redis-0-32")]
pub use self::redis::v0_32 as redis_0_32;
#[cfg(feature = "redis")]
pub use self::redis::v1::{RedisConnection, RedisStream};

/// The cluster of a run, as the code of a client sees it.
///
/// It can only be used by the client's own tasks, on the thread of the run. `tokio::spawn` is fine,
/// `std::thread::spawn` and `tokio::task::spawn_blocking` are not.
#[derive(Clone, Debug)]
pub struct Cluster(ClusterAccess);

/// What the code of a client may return: nothing, or a `Result`. An error fails the run.
#[diagnostic::on_unimplemented(
    message = "this code must return `()` or a `Result`, not `{Self}`",
    note = "in `Drill::program`, run async code on its runtime: `Runtime::new().unwrap().block_on(...)`"
)]
pub trait ClientResult {
    /// The error as text; `None` if there is none.
    fn into_error(self) -> Option<String>;
}

impl ClientResult for () {
    fn into_error(self) -> Option<String> {
        None
    }
}

/// Stable Rust can name the type of an endless loop only as what a function returns.
pub trait Returns {
    type Output;
}

impl<T> Returns for fn() -> T {
    type Output = T;
}

impl ClientResult for <fn() -> ! as Returns>::Output {
    fn into_error(self) -> Option<String> {
        self
    }
}

impl<T, E: Debug> ClientResult for Result<T, E> {
    fn into_error(self) -> Option<String> {
        match self {
            Ok(value) => inner_results::is_error(&value).then(|| inner_results::FAILED.to_owned()),
            Err(error) => Some(format!("{error:?}")),
        }
    }
}

impl Cluster {
    /// The addresses of the nodes when the drill began, or that of its Service.
    #[must_use]
    pub fn addresses(&self) -> &[SocketAddr] {
        self.0.addresses()
    }

    /// The `requirepass` of the drill. A connection of [`Self::connect`] has to send it with `AUTH`.
    #[must_use]
    pub fn password(&self) -> Option<&str> {
        self.0.password()
    }

    /// The date and time of the nodes, for commands such as `EXPIREAT`. It is simulated and depends on the seed, so it
    /// differs from [`SystemTime::now`] by years.
    #[must_use]
    pub fn now(&self) -> SystemTime {
        self.0.now()
    }

    /// Opens a simulated connection to a node, for clients that accept any stream. It has `TCP_NODELAY`.
    ///
    /// # Errors
    /// As on a real network: the connection is refused, reset or times out.
    pub async fn connect(&self, to: SocketAddr) -> io::Result<ClientStream> {
        redrill_sim::program::connect(to).await
    }

    /// Whether the drill is over. A client that works in a loop has to return then.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.0.is_over()
    }

    /// Whether this run is the baseline, which has no faults and comes before all seeds.
    #[must_use]
    pub const fn is_without_faults(&self) -> bool {
        self.0.is_baseline()
    }

    /// The seed of the run, for random decisions that have to be repeatable.
    #[must_use]
    pub const fn seed(&self) -> u64 {
        self.0.seed()
    }
}

/// The user's code in the form that the simulation needs.
pub(crate) fn program<F, R>(code: impl Fn(Cluster) -> F + Send + Sync + 'static) -> Program
where
    F: Future<Output = R> + 'static,
    R: ClientResult + 'static,
{
    Program::new(move |cluster| {
        let running = code(Cluster(cluster));
        Box::pin(async move { running.await.into_error().map_or(Ok(()), Err) })
    })
}

/// Makes the `[[program]]` with this name the last client of a scenario, or adds one there. The world starts the user's code
/// for it. `given` other programs have their code already.
pub(crate) fn add(scenario: &mut Scenario, name: &str, zone: Option<usize>, given: usize) {
    let clients = &mut scenario.workload.clients;
    let has_free = clients.iter().filter(|it| it.is_program).count() > given;
    let own = clients
        .iter()
        .position(|it| has_free && it.is_program && it.name == name);
    let mut spec = own.map_or_else(|| program_spec(name, 0), |index| clients.remove(index));
    spec.zone = zone.unwrap_or(spec.zone);
    clients.push(spec);
}
