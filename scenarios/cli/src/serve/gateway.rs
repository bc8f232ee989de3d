//! Connects real clients with the simulated nodes.
//!
//! Each node has a real port. A connection to it continues as a simulated connection, so it is affected by all faults.
//! If the process of a node does not run, its port is closed, and clients are refused as in reality. But the kernel
//! accepts a connection to a node that is cut off: the client notices only that there is no reply.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use redrill::sim::program::{ClusterAccess, Program};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::status::Status;
use super::tunnel::Tunnel;
use crate::output;

/// How often the gateway looks whether the drill is over.
const CHECK_EVERY: Duration = Duration::from_millis(100);

pub(super) type Tunnels = mpsc::UnboundedSender<Tunnel>;

/// Why the clients have failed, if the user says so at the end.
pub(super) type Failure = watch::Sender<Option<String>>;

/// The program in the simulation that opens a connection for each tunnel.
pub(super) fn program(failure: Failure) -> (Tunnels, Program) {
    let (tunnels, arriving) = mpsc::unbounded_channel();
    let arriving = Arc::new(Mutex::new(Some(arriving)));
    let program = Program::new(move |cluster| {
        let arriving = arriving
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        let failure = failure.subscribe();
        Box::pin(async move {
            if let Some(arriving) = arriving {
                accept(cluster, arriving).await;
            }
            failure.borrow().clone().map_or(Ok(()), Err)
        })
    });
    (tunnels, program)
}

async fn accept(cluster: ClusterAccess, mut arriving: mpsc::UnboundedReceiver<Tunnel>) {
    let mut tasks = tokio::task::JoinSet::new();
    while !cluster.is_over() {
        match timeout(CHECK_EVERY, arriving.recv()).await {
            Ok(Some(tunnel)) => drop(tasks.spawn(tunnel.run())),
            // The thread with the real sockets has given up. A closed channel never waits, so no time would pass.
            Ok(None) => return,
            Err(_) => {}
        }
        while tasks.try_join_next().is_some() {}
    }
}

/// Listens on the port of a node as long as its process runs. `ip` replaces that of the node.
pub(super) async fn run_port(
    node: usize,
    ip: Option<IpAddr>,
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
        let Ok(listener) = TcpListener::bind((ip.unwrap_or(address.ip()), address.port())).await
        else {
            // Another process may hold the port for a moment.
            tokio::time::sleep(CHECK_EVERY).await;
            continue;
        };
        bound.send_modify(|count| *count += 1);
        loop {
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((client, _)) => drop(tunnels.send(Tunnel { client, to: address })),
                    Err(error) => cannot_accept(&error).await,
                },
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

/// The usual cause is the limit of open files. The connection waits in the kernel until another one has ended.
pub(crate) async fn cannot_accept(error: &std::io::Error) {
    static WARNING: std::sync::Once = std::sync::Once::new();
    WARNING.call_once(|| {
        output::message(&format!(
            "warning: cannot accept a connection: {error}.\nClose connections, or raise `ulimit -Hn`"
        ));
    });
    tokio::time::sleep(CHECK_EVERY).await;
}
