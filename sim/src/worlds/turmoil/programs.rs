//! Puts the programs of users on hosts of turmoil.

use std::net::SocketAddr;
use std::rc::Rc;

use redrill_server::{Network, Stream};
use tokio::task::spawn_local;

use super::host::{RunContext, run_kernel};
use super::socket::HostNetwork;
use super::tcp_layer::KernelIndex;
use super::time::HostTime;
use crate::machine::network::HostNumber;
use crate::worlds::program::host::{Opening, ProgramHost, ProgramNetwork};

/// Never returns.
pub(super) async fn run_host(
    program: Rc<ProgramHost>,
    (host, kernel): (HostNumber, KernelIndex),
    run: RunContext,
) {
    let time = HostTime::at_beginning();
    spawn_local(run_kernel(Rc::clone(&run.tcp_layer), kernel, time));
    let network = HostNetwork {
        tcp_layer: run.tcp_layer,
        address_book: run.address_book,
        host,
        kernel,
        time,
    };
    program.run(Box::new(network), run.recorder).await;
}

impl ProgramNetwork for HostNetwork {
    fn now_us(&self) -> u64 {
        self.time.now_us()
    }

    fn open(&self, to: SocketAddr) -> Opening<'_> {
        Box::pin(async move {
            let mut socket = self.connect(to).await?;
            socket.set_nodelay(true)?;
            Ok((Box::new(socket) as _, self.address_book.node_at(to)))
        })
    }
}
