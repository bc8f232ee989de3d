//! The sockets of the [`Kernel`] as tokio streams, for servers and for the programs of users.

use std::cell::RefCell;
use std::future::{Future, poll_fn};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use redrill_server::{Accepted, Listener, Network, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::kernel::{Descriptor, Kernel, Owner};
use crate::machine::addresses::Target;
use crate::machine::network::HostNumber;
use crate::machine::sockets::{SocketError, SocketId};
use crate::machine::tcp::ConnectionError;
use crate::worlds::program::host::{Opening, ProgramNetwork};

/// The default of `tcp-backlog`.
const BACKLOG: usize = 511;

/// The network as one host sees it.
#[derive(Clone)]
pub(super) struct HostNetwork {
    pub(super) kernel: Rc<RefCell<Kernel>>,
    pub(super) host: HostNumber,
}

#[derive(Debug)]
pub(super) struct Socket {
    network: HostNetwork,
    descriptor: Descriptor,
    id: SocketId,
}

pub(super) struct ListeningSocket {
    network: HostNetwork,
    descriptor: Descriptor,
    port: u16,
}

impl std::fmt::Debug for HostNetwork {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "the network of host {}", self.host)
    }
}

impl HostNetwork {
    /// Makes the socket for a connection that `open` begins or adopts.
    fn socket(&self, open: impl FnOnce(&mut Kernel, Owner) -> SocketId) -> Socket {
        let kernel = &mut *self.kernel.borrow_mut();
        let descriptor = kernel.new_descriptor();
        Socket {
            network: self.clone(),
            descriptor,
            id: open(kernel, Owner::Task(descriptor)),
        }
    }
}

impl Network for HostNetwork {
    type Stream = Socket;
    type Listener = ListeningSocket;

    async fn listen(&self, port: u16) -> io::Result<ListeningSocket> {
        let kernel = &mut *self.kernel.borrow_mut();
        let descriptor = kernel.new_descriptor();
        (kernel.net.sockets).listen(self.host, port, BACKLOG, Owner::Task(descriptor));
        Ok(ListeningSocket {
            network: self.clone(),
            descriptor,
            port,
        })
    }

    fn connect(&self, to: SocketAddr) -> impl Future<Output = io::Result<Socket>> + 'static {
        let socket = self.socket(|Kernel { net, .. }, owner| {
            let to = net.addresses.all.connect(self.host, to);
            let from = net.addresses.ip_of(self.host);
            net.sockets
                .connect(owner, to.route, (from, to.address), net.now_us)
        });
        async move {
            poll_fn(|context| socket.poll_connected(context)).await?;
            Ok(socket)
        }
    }
}

impl ProgramNetwork for HostNetwork {
    fn now_us(&self) -> u64 {
        self.kernel.borrow().net.now_us
    }

    fn open(&self, to: Target) -> Opening<'_> {
        Box::pin(async move {
            let mut socket = self.socket(|Kernel { net, .. }, owner| {
                let from = net.addresses.ip_of(self.host);
                (net.sockets).connect_with(
                    &Default::default(),
                    (owner, to.route),
                    (from, to.address),
                    net.now_us,
                )
            });
            poll_fn(|context| socket.poll_connected(context)).await?;
            socket.set_nodelay(true)?;
            Ok(Box::new(socket) as _)
        })
    }
}

impl Listener for ListeningSocket {
    type Stream = Socket;

    fn poll_accept(&mut self, context: &mut Context<'_>) -> Poll<io::Result<Accepted<Socket>>> {
        let mut kernel = self.network.kernel.borrow_mut();
        let waiting = kernel.waiting(self.descriptor);
        let Some(id) = waiting.backlog.pop_front() else {
            waiting.reader = Some(context.waker().clone());
            return Poll::Pending;
        };
        let socket = kernel.net.sockets.get(id);
        let (peer, local) = (socket.peer, socket.local);
        drop(kernel);
        let stream = self.network.socket(|kernel, owner| {
            kernel.net.sockets.accept(id);
            kernel.net.sockets.adopt(id, owner);
            id
        });
        Poll::Ready(Ok(Accepted {
            stream,
            peer,
            local,
        }))
    }
}

impl Drop for ListeningSocket {
    fn drop(&mut self) {
        let kernel = &mut *self.network.kernel.borrow_mut();
        (kernel.net.sockets).stop_listening(self.network.host, self.port);
        kernel.release(self.descriptor);
    }
}

impl Socket {
    /// Fails if the connection is broken. Bytes that were not read are lost then.
    fn check(&self, kernel: &Kernel) -> io::Result<()> {
        let kind = match kernel.net.sockets.get(self.id).error {
            None => return Ok(()),
            Some(SocketError::Refused) => io::ErrorKind::ConnectionRefused,
            Some(SocketError::Broken(ConnectionError::Reset)) => io::ErrorKind::ConnectionReset,
            Some(SocketError::Broken(ConnectionError::TimedOut)) => io::ErrorKind::TimedOut,
        };
        Err(kind.into())
    }

    fn poll_connected(&self, context: &Context<'_>) -> Poll<io::Result<()>> {
        let kernel = &mut *self.network.kernel.borrow_mut();
        if kernel.net.sockets.get(self.id).is_connected {
            return Poll::Ready(Ok(()));
        }
        self.check(kernel)?;
        kernel.waiting(self.descriptor).writer = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Stream for Socket {
    fn set_nodelay(&mut self, nodelay: bool) -> io::Result<()> {
        let net = &mut self.network.kernel.borrow_mut().net;
        net.sockets.set_nodelay(self.id, nodelay, net.now_us);
        Ok(())
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let kernel = &mut *self.network.kernel.borrow_mut();
        self.check(kernel)?;
        let socket = kernel.net.sockets.get(self.id);
        if socket.received.is_empty() && !socket.is_at_end {
            kernel.waiting(self.descriptor).reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        let count = socket.received.len().min(into.remaining());
        if count > 0 {
            into.put_slice(&socket.received[..count]);
            (kernel.net.sockets).consume(self.id, count, kernel.net.now_us);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let kernel = &mut *self.network.kernel.borrow_mut();
        self.check(kernel)?;
        let taken = kernel.net.sockets.write(self.id, bytes, kernel.net.now_us);
        if taken == 0 && !bytes.is_empty() {
            kernel.waiting(self.descriptor).writer = Some(context.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        let net = &mut self.network.kernel.borrow_mut().net;
        net.sockets.shut_down(self.id, net.now_us);
        Poll::Ready(Ok(()))
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        let kernel = &mut *self.network.kernel.borrow_mut();
        kernel.net.sockets.close(self.id, kernel.net.now_us);
        kernel.release(self.descriptor);
    }
}
