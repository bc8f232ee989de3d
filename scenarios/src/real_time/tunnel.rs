//! Copies bytes between a real connection and a simulated one.
//!
//! This runs in the simulation, so all times are simulated. The thread with the real sockets only wakes it.
//!
//! A FIN from the client can mean that it has left, or that it has only finished writing, as `nc -N` does. The node gets
//! the FIN in both cases, and its last replies are passed on. Only a client that has left answers them with a RST. Then
//! they are no acknowledgements.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use redrill_sim::program::{ClientStream, connect};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest, ReadHalf, copy, split};
use tokio::net::TcpStream;
use tokio::net::tcp::WriteHalf;
use tokio::time::{sleep, timeout};

const BUFFER_BYTES: usize = 16 << 10;

/// A SYN is repeated after a second. If the first one has had no answer by now, the node is cut off.
const FIRST_SYN_WITHIN: Duration = Duration::from_millis(900);

/// How long we keep the socket of a client that may have left, if its node does not answer.
const LINGER: Duration = Duration::from_secs(5);

/// How long we wait for news from the client's kernel.
const MOMENT: Duration = Duration::from_millis(10);

/// A real connection that has to continue in the simulation.
#[derive(Debug)]
pub struct Tunnel {
    pub(super) client: TcpStream,
    pub(super) to: SocketAddr,
}

impl Tunnel {
    /// An error means that one side has gone. Dropping both connections then tells the other one.
    pub(super) async fn run(mut self) -> io::Result<()> {
        self.client.set_nodelay(true)?;
        let node = tokio::select! {
            biased;
            node = connect(self.to) => node?,
            () = gives_up_connecting(&self.client) => return Ok(()),
        };
        let replies = node.relay();
        let (mut from_node, mut to_node) = split(node);
        let (mut from_client, mut to_client) = self.client.split();
        let mut requests = pin!(async {
            // If the node has closed the connection, its last replies may still wait to be read.
            let _ = copy(&mut from_client, &mut to_node).await;
            to_node.shutdown().await
        });
        let mut bytes = Vec::with_capacity(BUFFER_BYTES);
        let mut is_open = true;
        while is_open {
            tokio::select! {
                biased;
                _ = &mut requests => is_open = false,
                read = from_node.read_buf(&mut bytes) => if read? == 0 { return Ok(()) },
            }
            // A client that writes a long pipeline reads only afterwards, so requests must go on meanwhile.
            if is_open {
                let mut sending = pin!(send(&mut to_client, &bytes));
                tokio::select! {
                    biased;
                    sent = &mut sending => sent?,
                    _ = &mut requests => {
                        is_open = false;
                        sending.await?;
                    }
                }
            }
            replies.delivered(&bytes);
            bytes.clear();
        }
        replies.delivered(&last_replies(&mut from_node, &mut to_client).await?);
        Ok(())
    }
}

/// Returns when the client has left while its node is cut off. A real connection would never have opened, so its
/// requests must not reach the node later.
async fn gives_up_connecting(client: &TcpStream) {
    sleep(FIRST_SYN_WITHIN).await;
    while (client.ready(Interest::READABLE).await).is_ok_and(|ready| !ready.is_read_closed()) {
        sleep(MOMENT).await;
    }
}

async fn send(client: &mut WriteHalf<'_>, bytes: &[u8]) -> io::Result<()> {
    client.write_all(bytes).await?;
    check_receiver(client)
}

/// Fails if the client had closed its socket before the last bytes arrived. A RST without an earlier FIN is another
/// error, and says nothing: Jedis ends each connection that way.
fn check_receiver(client: &WriteHalf<'_>) -> io::Result<()> {
    let error = client.as_ref().take_error()?;
    let refused = error.filter(|error| error.kind() == io::ErrorKind::BrokenPipe);
    refused.map_or(Ok(()), Err)
}

/// Passes on what the node sends after the client's FIN. Returns it, if the client has got it.
async fn last_replies(
    node: &mut ReadHalf<ClientStream>,
    client: &mut WriteHalf<'_>,
) -> io::Result<Vec<u8>> {
    let (mut bytes, mut sent) = (Vec::new(), 0);
    while let Ok(Ok(1..)) = timeout(LINGER, node.read_buf(&mut bytes)).await {
        send(client, &bytes[sent..]).await?;
        sent = bytes.len();
    }
    if sent > 0 {
        // On Linux the RST has arrived already.
        sleep(MOMENT).await;
        check_receiver(client)?;
    }
    Ok(bytes)
}
