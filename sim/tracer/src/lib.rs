//! Runs unmodified Linux programs in simulated time: static binaries, scripts, and all the processes that they start.
//!
//! A preloaded library cannot do that, because Go, libuv and the C library itself call the kernel directly. So we stop
//! programs where they cannot go around us: at the system call, with seccomp and ptrace. Only one thread runs at a time.
//!
//! Linux keeps what is local to a host: memory, files, pipes, Unix sockets, signal handlers, `fork` and `exec`. We take over
//! time, scheduling, random numbers, process ids and the sockets of the internet. A call that is in neither group fails with
//! `ENOSYS`, and [`Tracer::refused`] names it.
//!
//! The trade-off: a stop costs several microseconds, ten times as much as a call of a preloaded library.
//!
//! This crate does not know Redis. The simulation gives it the time, and a [`Network`].

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod unsupported;

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::Tracer;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use unsupported::Tracer;

/// A command with all the processes that it starts. The caller chooses the number.
pub type ProgramId = u16;

/// Identifies a socket. It is not used for another one.
pub type SocketId = u64;

/// The host on which all programs of a [`Tracer`] run.
#[derive(Clone, Debug)]
pub struct Host {
    /// An empty folder. It gets `TMPDIR` and the files that replace those of the real host.
    pub folder: PathBuf,
    /// Unix time at time 0, ms.
    pub epoch_ms: i64,
    pub ip: IpAddr,
    pub seed: u64,
}

/// What lies beyond the host. When a connection changes, the network calls [`Tracer::notice`].
pub trait Network: Connections {
    /// Begins to connect, and returns the local address. `None` if the simulation has nothing at that address.
    fn connect(
        &mut self,
        program: ProgramId,
        socket: SocketId,
        to: SocketAddr,
        options: &TcpOptions,
    ) -> Option<SocketAddr>;

    fn set_options(&mut self, socket: SocketId, options: &TcpOptions);

    /// The host names that programs can look up.
    fn names(&self) -> Vec<(String, IpAddr)>;
}

/// TCP connections, from `connect` until `close`.
pub trait Connections {
    fn status(&self, socket: SocketId) -> Status<'_>;

    /// The program has read the first bytes of [`Status::received`].
    fn consume(&mut self, socket: SocketId, count: usize);

    /// Returns how many bytes the send buffer took. It is also called for a broken connection, which takes none.
    fn send(&mut self, socket: SocketId, bytes: &[u8]) -> usize;

    /// Sends a FIN.
    fn shut_down(&mut self, socket: SocketId);

    fn close(&mut self, socket: SocketId);
}

/// One end of a TCP connection.
#[derive(Clone, Copy, Debug, Default)]
pub struct Status<'a> {
    pub is_connected: bool,
    pub received: &'a [u8],
    /// Whether the peer has sent its FIN.
    pub is_at_end: bool,
    /// Whether the send buffer did not take the last write, and has no room yet.
    pub is_full: bool,
    pub error: Option<Broken>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Broken {
    Refused,
    Reset,
    TimedOut,
}

/// The socket options that change what TCP does.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TcpOptions {
    pub nodelay: bool,
    pub keepalive: Option<Keepalive>,
    pub user_timeout_us: Option<u64>,
    pub syn_retries: Option<u8>,
    /// `SO_LINGER` with a time of 0: `close` discards what is not delivered, and sends a RST.
    pub resets_on_close: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Keepalive {
    pub idle_us: u64,
    pub interval_us: u64,
    pub probes: u8,
}

/// A thread that did not give its turn back. We have killed its process.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stuck {
    /// It used the processor for many seconds without a system call.
    Spins(ProgramId),
    /// It waited for seconds in the real kernel, in the call with this name.
    Hangs(ProgramId, &'static str),
}
