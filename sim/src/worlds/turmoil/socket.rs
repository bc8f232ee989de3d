//! The network for one process: the traits of `redrill_server`, implemented with
//! [`TcpLayer`](super::tcp_layer::TcpLayer).

use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use redrill_server::{Accepted, Listener, Network, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::task::{JoinHandle, spawn_local};
use turmoil::net::tcp::OwnedReadHalf;
use turmoil::net::{TcpListener, TcpStream};

use super::tcp_layer::{
    AcceptQueue, ConnectionHandle, KernelIndex, PendingSocket, SharedAcceptQueue, SharedTcpLayer,
};
use super::time::HostTime;
use crate::log::trace::NodeNumber;
use crate::machine::network::{HostNumber, Port, Route, Transit};
use crate::machine::tcp::{Handshake, Side, SynAnswer};

/// The network as one host sees it.
#[derive(Clone, Debug)]
pub(super) struct HostNetwork {
    pub(super) tcp_layer: SharedTcpLayer,
    pub(super) address_book: Rc<AddressBook>,
    pub(super) host: HostNumber,
    pub(super) kernel: KernelIndex,
    pub(super) time: HostTime,
}

/// The addresses of the cluster and the hosts of turmoil that they belong to.
#[derive(Debug)]
pub(super) struct AddressBook {
    /// Client and bus address of each node, as they are now.
    pub(super) nodes: RefCell<Vec<[SocketAddr; 2]>>,
    /// The addresses that clients know by their index, see [`crate::client::Setup::addresses`].
    pub(super) of_clients: Vec<SocketAddr>,
    /// Address of each node's host in turmoil.
    pub(super) turmoil: Vec<IpAddr>,
    /// The address from which clients and the operator seem to connect.
    pub(super) outside: IpAddr,
}

#[derive(Debug)]
pub(super) struct Socket {
    tcp_layer: SharedTcpLayer,
    time: HostTime,
    handle: ConnectionHandle,
    side: Side,
    /// `None` only while it is dropped.
    input: Option<OwnedReadHalf>,
}

/// A listening socket. A task accepts connections from turmoil even while the event loop is
/// blocked, as a real kernel does.
#[derive(Debug)]
pub(super) struct ListeningSocket {
    tcp_layer: SharedTcpLayer,
    time: HostTime,
    kernel: KernelIndex,
    local: SocketAddr,
    accept_queue: SharedAcceptQueue,
    accepting: JoinHandle<()>,
}

impl AddressBook {
    fn find(&self, address: SocketAddr) -> Option<usize> {
        self.nodes
            .borrow()
            .iter()
            .position(|addresses| addresses.contains(&address))
    }

    /// The present client address of a node.
    pub(super) fn client_address(&self, node: NodeNumber) -> SocketAddr {
        self.nodes.borrow()[usize::from(node)][0]
    }

    /// The node that has an address now.
    pub(super) fn node_at(&self, address: SocketAddr) -> Option<NodeNumber> {
        self.find(address).map(|node| node as NodeNumber)
    }

    /// The address behind a client's index. A host name leads to the present address of its node.
    pub(super) fn of_client(&self, index: usize) -> SocketAddr {
        match index.checked_sub(self.of_clients.len()) {
            Some(node) => self.nodes.borrow()[node][0],
            None => self.of_clients[index],
        }
    }

    /// The address from which a host's connections seem to come.
    fn source_address(&self, kernel: KernelIndex, port: u16) -> SocketAddr {
        let ip = self
            .nodes
            .borrow()
            .get(kernel)
            .map_or(self.outside, |addresses| addresses[0].ip());
        SocketAddr::new(ip, port)
    }
}

impl Network for HostNetwork {
    type Stream = Socket;
    type Listener = ListeningSocket;

    async fn listen(&self, port: u16) -> io::Result<ListeningSocket> {
        let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).await?;
        self.tcp_layer.borrow_mut().listen(self.kernel, port);
        let accept_queue = SharedAcceptQueue::default();
        let (tcp_layer, waiting) = (Rc::clone(&self.tcp_layer), Rc::clone(&accept_queue));
        let accepting = spawn_local(async move {
            while let Ok((stream, from)) = listener.accept().await {
                tcp_layer
                    .borrow_mut()
                    .add_accepted_stream(from, stream, Rc::clone(&waiting));
            }
        });
        Ok(ListeningSocket {
            tcp_layer: Rc::clone(&self.tcp_layer),
            time: self.time,
            kernel: self.kernel,
            local: self.address_book.source_address(self.kernel, port),
            accept_queue,
            accepting,
        })
    }

    fn connect(&self, to: SocketAddr) -> impl Future<Output = io::Result<Socket>> + 'static {
        self.clone().connect_to(to)
    }
}

impl HostNetwork {
    async fn connect_to(self, to: SocketAddr) -> io::Result<Socket> {
        let Some(node) = self.address_book.find(to) else {
            // No host has this address, so no answer ever comes.
            return std::future::pending().await;
        };
        let turmoil = SocketAddr::new(self.address_book.turmoil[node], to.port());
        let is_bus = self.address_book.nodes.borrow()[node][1] == to;
        let mut handshake = Handshake::new(Route {
            opener: self.host,
            acceptor: node as HostNumber,
            port: if is_bus { Port::Bus } else { Port::Client },
        });
        loop {
            let now_us = self.time.now_us();
            let transit = handshake.send_syn(now_us, &mut self.tcp_layer.borrow_mut().network);
            if let Transit::Arrives(at_us) = transit
                && let Some(result) = self.try_connect(&mut handshake, turmoil, at_us).await
            {
                return result;
            }
            self.time.until(handshake.retry_at_us()).await;
            if handshake.is_last() {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
    }

    /// Continues the handshake with a SYN that arrives at `at_us`. Returns `None` if the answer is
    /// lost.
    async fn try_connect(
        &self,
        handshake: &mut Handshake,
        turmoil: SocketAddr,
        at_us: u64,
    ) -> Option<io::Result<Socket>> {
        self.time.until_tick_of(at_us).await;
        let acceptor = KernelIndex::from(handshake.route().acceptor);
        let is_listening = (self.tcp_layer.borrow()).is_listening(acceptor, turmoil.port());
        let stream = match is_listening {
            true => TcpStream::connect(turmoil).await,
            // turmoil 0.7.2 never frees the port of a refused connection, and panics when there are none left.
            false => Err(io::ErrorKind::ConnectionRefused.into()),
        };
        let answer = {
            let mut tcp_layer = self.tcp_layer.borrow_mut();
            handshake.answer_syn(self.time.now_us(), stream.is_ok(), &mut tcp_layer.network)
        };
        match (stream, answer) {
            (_, SynAnswer::Lost) => None,
            (_, SynAnswer::Refused(at_us)) => {
                self.time.until_tick_of(at_us).await;
                Some(Err(io::ErrorKind::ConnectionRefused.into()))
            }
            (Ok(stream), SynAnswer::Accepted { opener_us, .. }) => {
                self.time.until_tick_of(opener_us).await;
                let port = stream.local_addr().map_or(0, |address| address.port());
                let peer = self.address_book.source_address(self.kernel, port);
                let mut tcp_layer = self.tcp_layer.borrow_mut();
                let established = tcp_layer.establish(stream, handshake.route(), self.kernel, peer);
                drop(tcp_layer);
                Some(match established {
                    Some((handle, input)) => Ok(self.socket(handle, Side::Opener, input)),
                    None => Err(io::ErrorKind::ConnectionReset.into()),
                })
            }
            (Err(error), SynAnswer::Accepted { .. }) => Some(Err(error)),
        }
    }

    fn socket(&self, handle: ConnectionHandle, side: Side, input: OwnedReadHalf) -> Socket {
        Socket {
            tcp_layer: Rc::clone(&self.tcp_layer),
            time: self.time,
            handle,
            side,
            input: Some(input),
        }
    }
}

impl Listener for ListeningSocket {
    type Stream = Socket;

    fn poll_accept(&mut self, context: &mut Context<'_>) -> Poll<io::Result<Accepted<Socket>>> {
        let mut waiting = self.accept_queue.borrow_mut();
        match waiting.sockets.pop_front() {
            Some(arrived) => Poll::Ready(Ok(Accepted {
                stream: Socket {
                    tcp_layer: Rc::clone(&self.tcp_layer),
                    time: self.time,
                    handle: arrived.handle,
                    side: Side::Acceptor,
                    input: Some(arrived.input),
                },
                peer: arrived.peer,
                local: self.local,
            })),
            None => {
                waiting.waker = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }
}

impl Drop for ListeningSocket {
    fn drop(&mut self) {
        self.accepting.abort();
        let port = self.local.port();
        self.tcp_layer
            .borrow_mut()
            .stop_listening(self.kernel, port);
        let AcceptQueue { sockets, .. } = self.accept_queue.replace(AcceptQueue {
            closed: true,
            ..AcceptQueue::default()
        });
        let now_us = self.time.now_us();
        for PendingSocket { handle, input, .. } in sockets {
            self.tcp_layer
                .borrow_mut()
                .close(handle, Side::Acceptor, input, now_us);
        }
    }
}

impl Stream for Socket {
    fn set_nodelay(&mut self, nodelay: bool) -> io::Result<()> {
        let now_us = self.time.now_us();
        self.tcp_layer
            .borrow_mut()
            .set_nodelay(self.handle, self.side, nodelay, now_us);
        Ok(())
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let (handle, side) = (self.handle, self.side);
        if let Some(error) = self.tcp_layer.borrow().error(handle, side) {
            return Poll::Ready(Err(error.into()));
        }
        let before = into.filled().len();
        let Some(input) = &mut self.input else {
            return Poll::Ready(Ok(()));
        };
        let Poll::Ready(result) = Pin::new(input).poll_read(context, into) else {
            self.tcp_layer
                .borrow_mut()
                .wake_on_error(handle, side, context.waker());
            return Poll::Pending;
        };
        let bytes = into.filled().len() - before;
        if bytes > 0 {
            let now_us = self.time.now_us();
            self.tcp_layer
                .borrow_mut()
                .read(handle, side, bytes, now_us);
        }
        Poll::Ready(result)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let now_us = self.time.now_us();
        let mut tcp_layer = self.tcp_layer.borrow_mut();
        if let Some(error) = tcp_layer.error(self.handle, self.side) {
            return Poll::Ready(Err(error.into()));
        }
        let taken = tcp_layer.write(self.handle, self.side, bytes, now_us, context.waker());
        if taken == 0 && !bytes.is_empty() {
            return Poll::Pending;
        }
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        let now_us = self.time.now_us();
        (self.tcp_layer.borrow_mut()).shut_down(self.handle, self.side, now_us);
        Poll::Ready(Ok(()))
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if let Some(input) = self.input.take() {
            let now_us = self.time.now_us();
            self.tcp_layer
                .borrow_mut()
                .close(self.handle, self.side, input, now_us);
        }
    }
}
