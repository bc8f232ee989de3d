//! Connects real clients with the simulated nodes.
//!
//! Each node has a real port. A connection to it continues as a simulated connection, so it is affected by all faults.
//! If the process of a node does not run, its port is closed, and clients are refused as in reality. But the kernel
//! accepts a connection to a node that is cut off: the client notices only that there is no reply.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use redrill::sim::program::{ClusterAccess, Program, connect};
use tokio::io::{DuplexStream, copy_bidirectional, duplex};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::status::Status;

/// Bytes that are buffered in each direction between the real and the simulated connection.
const BUFFER_BYTES: usize = 64 << 10;

/// How often the gateway looks whether the drill is over.
const CHECK_EVERY: Duration = Duration::from_millis(100);

/// A real connection that has to continue in the simulation.
#[derive(Debug)]
pub(super) struct Tunnel {
    to: SocketAddr,
    stream: DuplexStream,
}

pub(super) type Tunnels = mpsc::UnboundedSender<Tunnel>;

/// The program in the simulation that opens a connection for each tunnel.
pub(super) fn program() -> (Tunnels, Program) {
    let (tunnels, arriving) = mpsc::unbounded_channel();
    let arriving = Arc::new(Mutex::new(Some(arriving)));
    let program = Program::new(move |cluster| {
        let arriving = arriving
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        Box::pin(async move {
            if let Some(arriving) = arriving {
                accept(cluster, arriving).await;
            }
            Ok(())
        })
    });
    (tunnels, program)
}

async fn accept(cluster: ClusterAccess, mut arriving: mpsc::UnboundedReceiver<Tunnel>) {
    let mut tasks = tokio::task::JoinSet::new();
    while !cluster.is_over() {
        if let Ok(Some(Tunnel { to, mut stream })) = timeout(CHECK_EVERY, arriving.recv()).await {
            tasks.spawn(async move {
                // If either side ends, dropping both ends the other one.
                if let Ok(mut simulated) = connect(to).await {
                    let _ = copy_bidirectional(&mut simulated, &mut stream).await;
                }
            });
        }
        while tasks.try_join_next().is_some() {}
    }
}

/// Listens on the port of a node as long as its process runs.
pub(super) async fn run_port(
    node: usize,
    mut status: watch::Receiver<Status>,
    tunnels: Tunnels,
    bound: watch::Sender<usize>,
) {
    loop {
        let address = status.borrow_and_update().address(node);
        let Some(address) = address else {
            if status.changed().await.is_err() {
                return;
            }
            continue;
        };
        let Ok(listener) = TcpListener::bind(address).await else {
            // Another process may hold the port for a moment.
            tokio::time::sleep(CHECK_EVERY).await;
            continue;
        };
        bound.send_modify(|count| *count += 1);
        loop {
            tokio::select! {
                accepted = listener.accept() => {
                    if let Ok((client, _)) = accepted {
                        tokio::spawn(carry(client, address, tunnels.clone()));
                    }
                }
                changed = status.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    if status.borrow_and_update().address(node) != Some(address) {
                        break;
                    }
                }
            }
        }
    }
}

async fn carry(mut client: TcpStream, to: SocketAddr, tunnels: Tunnels) {
    let (mut outside, stream) = duplex(BUFFER_BYTES);
    let _ = client.set_nodelay(true);
    if tunnels.send(Tunnel { to, stream }).is_ok() {
        let _ = copy_bidirectional(&mut client, &mut outside).await;
    }
}
