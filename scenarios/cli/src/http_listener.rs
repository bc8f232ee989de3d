//! Accepts the connections of the lab and of the control port.

use std::net::SocketAddr;

use redrill::internal::gateway::cannot_accept;
use tokio::net::{TcpListener, TcpStream};

/// That of axum would try again without a word when too many files are open.
pub(crate) struct HttpListener(pub(crate) TcpListener);

impl axum::serve::Listener for HttpListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        loop {
            match self.0.accept().await {
                Ok((stream, peer)) => {
                    // Without it, a small reply after a large one waits for an acknowledgement.
                    let _ = stream.set_nodelay(true);
                    return (stream, peer);
                }
                Err(error) => cannot_accept(&error).await,
            }
        }
    }

    fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.0.local_addr()
    }
}
