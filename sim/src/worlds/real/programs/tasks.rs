//! The host of an async program beside real servers.
//!
//! Its tasks cannot borrow the sockets of the world. So each connection is a pipe in memory, and we move its bytes before and
//! after each tick.

use std::cell::{Cell, RefCell};
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::sync::oneshot;

use crate::log::trace::ProcessChange;
use crate::machine::addresses::Target;
use crate::machine::network::HostNumber;
use crate::machine::sockets::{SocketError, SocketId};
use crate::worlds::program::host::{Opening, ProgramHost, ProgramNetwork};
use crate::worlds::program::runtime::ProgramRuntime;
use crate::worlds::real::{Owner, PROGRAM_IP, Shared, TICK_US};

/// What a pipe holds, and so what a connection carries in a tick.
const PIPE_BYTES: usize = 256 << 10;

type Opened = oneshot::Sender<io::Result<DuplexStream>>;

pub(super) struct Tasks {
    pub(super) host: HostNumber,
    pub(super) runtime: ProgramRuntime,
    network: Rc<Network>,
    connections: Vec<Connection>,
    buffer: Vec<u8>,
    /// When the next tick is due.
    pub(super) tick_us: u64,
}

#[derive(Debug, Default)]
struct Network {
    now_us: Cell<u64>,
    wanted: RefCell<Vec<(Target, Opened)>>,
}

struct Connection {
    socket: SocketId,
    /// Our end of the pipe.
    pipe: DuplexStream,
    /// The other end, until the program gets it.
    opening: Option<(DuplexStream, Opened)>,
    has_sent_all: bool,
}

impl ProgramNetwork for Rc<Network> {
    fn now_us(&self) -> u64 {
        self.now_us.get()
    }

    fn open(&self, to: Target) -> Opening<'_> {
        let (opened, result) = oneshot::channel();
        self.wanted.borrow_mut().push((to, opened));
        Box::pin(async { Ok(Box::new(result.await.map_err(io::Error::other)??) as _) })
    }
}

impl Tasks {
    pub(super) fn start(
        program: &Rc<ProgramHost>,
        host: HostNumber,
        run: &Shared<'_>,
    ) -> io::Result<Self> {
        let network = Rc::<Network>::default();
        let (theirs, recorder) = (Box::new(Rc::clone(&network)), Rc::clone(&run.recorder));
        let mut runtime = ProgramRuntime::new(Rc::clone(program), theirs, recorder);
        runtime.change(ProcessChange::Started)?;
        Ok(Self {
            host,
            runtime,
            network,
            connections: Vec::new(),
            buffer: vec![0; PIPE_BYTES],
            tick_us: run.now_us,
        })
    }

    pub(super) fn tick(&mut self, run: &mut Shared<'_>) {
        self.network.now_us.set(run.now_us);
        self.tick_us += TICK_US;
        self.move_bytes(run);
        self.runtime.tick(TICK_US);
        for (to, opened) in self.network.wanted.take() {
            let (route, sockets) = (to.route, &mut run.net.sockets);
            let (options, ends) = (Default::default(), (PROGRAM_IP, to.address));
            let socket = sockets.connect_with(&options, (Owner::Task, route), ends, run.now_us);
            sockets.set_nodelay(socket, true, run.now_us);
            let (pipe, theirs) = tokio::io::duplex(PIPE_BYTES);
            let (opening, has_sent_all) = (Some((theirs, opened)), false);
            self.connections.push(Connection {
                socket,
                pipe,
                opening,
                has_sent_all,
            });
        }
        self.move_bytes(run);
    }

    fn move_bytes(&mut self, run: &mut Shared<'_>) {
        self.connections.retain_mut(|connection| {
            let lasts = match connection.opening {
                Some(_) => connection.continue_opening(run),
                None => connection.send(&mut self.buffer, run) && connection.receive(run),
            };
            if !lasts {
                run.net.sockets.close(connection.socket, run.now_us);
            }
            lasts
        });
    }
}

/// Each method returns whether the connection lasts.
impl Connection {
    fn continue_opening(&mut self, run: &Shared<'_>) -> bool {
        let socket = run.net.sockets.get(self.socket);
        let has_ended = |it: &mut (_, Opened)| {
            socket.is_connected || socket.error.is_some() || it.1.is_closed()
        };
        let Some((theirs, opened)) = self.opening.take_if(has_ended) else {
            return true;
        };
        let result = match socket.error {
            None => Ok(theirs),
            Some(SocketError::Refused) => Err(io::ErrorKind::ConnectionRefused.into()),
            Some(SocketError::Broken(_)) => Err(io::ErrorKind::TimedOut.into()),
        };
        opened.send(result).is_ok() && socket.error.is_none()
    }

    fn send(&mut self, buffer: &mut [u8], run: &mut Shared<'_>) -> bool {
        let (sockets, mut bytes) = (&mut run.net.sockets, ReadBuf::new(buffer));
        let context = &mut Context::from_waker(Waker::noop());
        while !self.has_sent_all
            && !sockets.get(self.socket).is_full
            && Pin::new(&mut self.pipe)
                .poll_read(context, &mut bytes)
                .is_ready()
        {
            self.has_sent_all = bytes.filled().is_empty();
            match self.has_sent_all {
                true => sockets.shut_down(self.socket, run.now_us),
                false => sockets.write_all(self.socket, bytes.filled(), run.now_us),
            }
            bytes.clear();
        }
        sockets.get(self.socket).error.is_none()
    }

    fn receive(&mut self, run: &mut Shared<'_>) -> bool {
        let socket = run.net.sockets.get(self.socket);
        let (has_ended, waiting) = (socket.is_at_end, socket.received.len());
        let context = &mut Context::from_waker(Waker::noop());
        match Pin::new(&mut self.pipe).poll_write(context, &socket.received) {
            Poll::Pending => true,
            // The program has dropped its end, but its last bytes may still have to leave.
            Poll::Ready(Err(_)) => !self.has_sent_all,
            Poll::Ready(Ok(0)) => !has_ended,
            Poll::Ready(Ok(count)) => {
                run.net.sockets.consume(self.socket, count, run.now_us);
                !has_ended || count < waiting
            }
        }
    }
}
