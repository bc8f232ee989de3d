//! Ports for servers of the tests.

use std::net::{Ipv4Addr, TcpListener};
use std::sync::atomic::{AtomicU16, Ordering};

/// A free port for clients. The next port and the one 10000 higher, for the cluster bus, are free too. Each call returns
/// another one, because the server of another test may not have bound its port yet. All are below the range that the system
/// uses for outgoing connections.
pub(crate) fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let first = 5_000 + (std::process::id() % 500) as u16 * 10;
    let is_free = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    (0..50)
        .map(|_| first + 2 * NEXT.fetch_add(1, Ordering::Relaxed))
        .find(|&port| [port, port + 1, port + 10_000].into_iter().all(is_free))
        .unwrap()
}
