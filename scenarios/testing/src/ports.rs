//! Ports for the servers of tests.
//!
//! Tests run in several processes, and a server binds its port only some time after its start. So a file lock reserves it.

use std::collections::VecDeque;
use std::fs::File;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

/// So many ports in a row are free.
pub const FREE_PORTS: u16 = 10;

/// With their bus ports, all stay below the range that Linux uses for outgoing connections.
const FIRST: u16 = 11_000;
const BLOCKS: u32 = 900;
const BUS_OFFSET: u16 = 10_000;

/// A process that runs all tests would run out of files. The servers of older locks have long bound their ports.
const MOST_LOCKS: usize = 100;

/// The first of [`FREE_PORTS`] free ports on 127.0.0.1, whose bus ports are free too. Each call returns another one.
pub fn free_port() -> u16 {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    let block = || (std::process::id() + TRIED.fetch_add(1, Ordering::Relaxed)) % BLOCKS;
    let mut ports = (0..BLOCKS).map(|_| FIRST + block() as u16 * FREE_PORTS);
    ports
        .find(|first| reserve(*first))
        .expect("no ports are free")
}

fn reserve(first: u16) -> bool {
    static LOCKS: Mutex<VecDeque<File>> = Mutex::new(VecDeque::new());
    let Ok(file) = File::create(std::env::temp_dir().join(format!("redrill-port-{first}"))) else {
        return false;
    };
    let is_free = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    let mut ports = first..first + FREE_PORTS;
    if file.try_lock().is_err() || !ports.all(|port| is_free(port) && is_free(port + BUS_OFFSET)) {
        return false;
    }
    let mut locks = LOCKS.lock().unwrap();
    locks.push_front(file);
    locks.truncate(MOST_LOCKS);
    true
}
