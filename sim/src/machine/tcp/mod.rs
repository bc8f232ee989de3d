//! A model of Linux TCP, as far as its timing matters to a cluster, on top of [`crate::network`].
//!
//! A [`Connection`] is a pure state machine. It counts bytes and computes when they arrive; the
//! world that uses it keeps the bytes. Every method takes the present time and asks the [`Network`]
//! for latency and loss, so the same calls always have the same result.
//!
//! What the model includes:
//!
//! - Loss: bytes arrive in order and none is missing. A lost segment, or one sent into a partition,
//!   is retransmitted after 200 ms, then after 400 ms, 800 ms and so on. What was written meanwhile
//!   follows it. It fills the send buffer soon, because each small write needs 800 bytes more than it
//!   has.
//! - One-way partitions: a sender that gets no acknowledgement soon stops sending, so a partition
//!   in one direction stops both.
//! - Nagle's algorithm with Minshall's modification: without `TCP_NODELAY`, a small segment waits
//!   while an earlier small one is not acknowledged.
//! - Delayed acknowledgements: a receiver that usually answers (an interactive session) waits up to
//!   40 ms, rounded to the timer tick, for an answer that can carry the acknowledgement. It
//!   acknowledges at once for the first segments of a connection and after a pause, for more than
//!   one full segment, and when the application has read everything in a session that is not
//!   interactive.
//! - Flow control: if an application does not read, its receive buffer fills up, then the sender's
//!   send buffer.
//! - Autotuning: both buffers start small, and grow to megabytes on a connection that uses them.
//! - Close: the kernel sends what is written and a FIN, and retransmits for a while. If bytes were
//!   unread it sends a RST instead. A host without the connection answers with RST, a host without
//!   power not at all.
//! - The handshake ([`Handshake`]), with SYNs after 0, 1, 3, 7 s and so on, or as Linux 6.5 sends them.
//!
//! What it does not include: congestion windows (a loss costs its retransmission time and nothing
//! else) and fast retransmit. The timers of keep-alive belong to the sockets that ask for them.

mod delayed_ack;
mod flow;
mod handshake;
#[cfg(test)]
mod tests;

use flow::Flow;
pub use handshake::{Handshake, SynAnswer};

use crate::machine::network::{HostNumber, Network, Port, Route, Transit};

/// The time of an event that will not happen.
pub const NEVER: u64 = u64::MAX;

/// Size of the receive buffer of a new connection, and so its largest window.
pub const RECEIVE_BUFFER_BYTES: u64 = 128 << 10;

/// One end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Side {
    /// The end that sent the SYN.
    Opener,
    /// The end that was listening.
    Acceptor,
}

/// What has happened at one end since the last [`Connection::poll`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// New bytes in the receive buffer.
    pub arrived_bytes: u64,
    /// A FIN has arrived.
    pub eof: bool,
    /// A RST has arrived, or the kernel gave up after too many retransmits. Unread bytes are lost.
    pub error: Option<ConnectionError>,
    /// The send buffer has room again after it did not take a whole write.
    pub writable: bool,
}

/// Why a connection broke.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConnectionError {
    /// `ECONNRESET`
    Reset,
    /// `ETIMEDOUT`
    TimedOut,
}

/// An established connection between two hosts. Every array is indexed by [`Side`].
#[derive(Clone, Debug)]
#[repr(C)]
pub struct Connection {
    /// When the next event of each side is due: an arrival, an acknowledgement or a timer for what
    /// this side writes, or a RST that arrives at it. [`Self::update_deadlines`] keeps it up to
    /// date, so that most calls only compare these two times and see that nothing is due.
    due_us: [u64; 2],
    /// When [`Self::poll`] has to be called for each side; see [`Self::next_event_us`]. Zero if the
    /// side has news that were not reported yet.
    wake_us: [u64; 2],
    hosts: [HostNumber; 2],
    port: Port,
    ends: [EndState; 2],
    /// No host has the address of one end any more, so all segments are lost.
    is_severed: bool,
    /// When a RST arrives at each side. Boxed because nearly no connection has one.
    resets: Option<Box<[u64; 2]>>,
    /// What each side writes.
    flows: [Flow; 2],
}

/// What a host has for its end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum EndState {
    /// An application with an open socket.
    Open,
    /// The application closed the socket. The kernel still sends what was written.
    Closed,
    /// An application that has not closed its broken socket yet. Contains the error if it was not
    /// reported yet.
    Broken(Option<ConnectionError>),
    /// Nothing. Segments are answered with RST if the host has power.
    Gone,
}

impl Side {
    pub const BOTH: [Self; 2] = [Self::Opener, Self::Acceptor];

    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::Opener => Self::Acceptor,
            Self::Acceptor => Self::Opener,
        }
    }
}

impl Connection {
    /// A connection right after the handshake. `segment_bytes` is the largest payload of a segment.
    #[must_use]
    pub fn new(route: Route, segment_bytes: u32) -> Self {
        Self {
            due_us: [NEVER; 2],
            wake_us: [NEVER; 2],
            hosts: [route.opener, route.acceptor],
            port: route.port,
            ends: [EndState::Open; 2],
            is_severed: false,
            flows: [Flow::new(segment_bytes), Flow::new(segment_bytes)],
            resets: None,
        }
    }

    #[must_use]
    pub const fn host(&self, side: Side) -> HostNumber {
        self.hosts[side as usize]
    }

    /// Sets `TCP_NODELAY` for what a side writes. It is off by default.
    pub fn set_nodelay(&mut self, side: Side, nodelay: bool, now_us: u64, network: &mut Network) {
        self.advance(now_us, network);
        self.flows[side as usize].set_nodelay(nodelay);
        self.transmit(side, now_us, network);
    }

    /// Writes `bytes` and returns how many of them fit into the send buffer. If not all do,
    /// [`Progress::writable`] reports when there is room again.
    pub fn write(&mut self, side: Side, bytes: u64, now_us: u64, network: &mut Network) -> u64 {
        self.advance(now_us, network);
        if self.ends[side as usize] != EndState::Open {
            return 0;
        }
        let taken = self.flows[side as usize].write(bytes, now_us);
        self.transmit(side, now_us, network);
        taken
    }

    /// The application of a side reads bytes that have arrived.
    pub fn read(&mut self, side: Side, bytes: u64, now_us: u64, network: &mut Network) {
        self.advance(now_us, network);
        let other = side.other();
        let mut path = self.path(other, network);
        self.flows[other as usize].read(bytes, now_us, &mut path);
        self.update_deadlines(other);
    }

    /// The application of a side will write no more, but still reads (`shutdown(SHUT_WR)`).
    pub fn shut_down(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.advance(now_us, network);
        if self.is_open(side) {
            self.flows[side as usize].queue_fin();
            self.transmit(side, now_us, network);
        }
    }

    /// The application of a side closes its socket. The kernel still sends what was written, but it
    /// resets the connection if the application left bytes unread.
    pub fn close(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.advance(now_us, network);
        match self.ends[side as usize] {
            EndState::Open => (),
            EndState::Broken(_) => {
                self.ends[side as usize] = EndState::Gone;
                self.update_all_deadlines();
                return;
            }
            EndState::Closed | EndState::Gone => return,
        }
        if self.flows[side.other() as usize].unread_bytes() > 0 {
            self.abort(side, now_us, network);
        } else {
            self.ends[side as usize] = EndState::Closed;
            self.flows[side as usize].queue_fin();
            self.transmit(side, now_us, network);
        }
        self.update_all_deadlines();
    }

    /// A side forgets the connection and what it has not sent, and sends a RST.
    pub(crate) fn abort(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.advance(now_us, network);
        if self.is_open(side) {
            self.ends[side as usize] = EndState::Gone;
            self.flows[side as usize].stop();
            self.send_reset(side, now_us, network);
        }
    }

    /// The kernel of a side gives up before its retransmissions are used up.
    pub(crate) fn time_out(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.advance(now_us, network);
        self.break_connection(side, ConnectionError::TimedOut);
    }

    /// Sends a probe of keep-alive, and returns when its acknowledgement arrives. A host without the connection answers
    /// with RST.
    pub(crate) fn probe(&mut self, side: Side, now_us: u64, network: &mut Network) -> Option<u64> {
        self.advance(now_us, network);
        let Transit::Arrives(at_us) = self.path(side, network).send_segment(now_us, 0, 0) else {
            return None;
        };
        if let EndState::Broken(_) | EndState::Gone = self.ends[side.other() as usize] {
            self.send_reset(side.other(), at_us, network);
            return None;
        }
        match self.path(side, network).send_ack(at_us) {
            Transit::Arrives(answer_us) => Some(answer_us),
            Transit::Lost => None,
        }
    }

    /// If bytes of a side wait for their acknowledgement: a number that changes with each acknowledgement.
    pub(crate) fn waits_behind(
        &mut self,
        side: Side,
        now_us: u64,
        network: &mut Network,
    ) -> Option<u32> {
        self.advance(now_us, network);
        self.flows[side as usize].waits_behind()
    }

    /// The host of a side loses power. This end is gone and sends nothing, not even a RST.
    pub fn lose_power(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.advance(now_us, network);
        self.ends[side as usize] = EndState::Gone;
        self.flows[side as usize].stop();
        self.forget_reset(side);
        self.update_all_deadlines();
    }

    /// A host has left its address, and no other has taken it. So nothing can answer with a RST.
    pub(crate) const fn sever(&mut self) {
        self.is_severed = true;
    }

    /// Processes everything that is due and returns what is new at each side.
    pub fn poll(&mut self, now_us: u64, network: &mut Network) -> [Progress; 2] {
        self.advance(now_us, network);
        if !Side::BOTH.into_iter().any(|side| self.has_news(side)) {
            return [Progress::default(); 2];
        }
        let progress = Side::BOTH.map(|side| self.take_progress(side));
        self.update_deadlines_with_news();
        progress
    }

    /// When to call [`Self::poll`] next if nothing else is called before; [`NEVER`] if there is no
    /// need. Acknowledgements do not count unless they let the sender continue: the next call
    /// processes them late, with the same result.
    #[must_use]
    pub const fn next_event_us(&self) -> u64 {
        let [opener, acceptor] = self.wake_us;
        if opener < acceptor { opener } else { acceptor }
    }

    /// Bytes that [`Progress::arrived_bytes`] has reported to a side and that it has not read.
    #[must_use]
    pub const fn readable_bytes(&self, side: Side) -> u64 {
        self.flows[side.other() as usize].readable_bytes()
    }

    /// Loads the connection into the processor's cache.
    pub fn prefetch(&self) {
        for flow in &self.flows {
            flow.prefetch();
        }
    }

    /// The side at which the next segment arrives.
    #[must_use]
    pub const fn next_receiver(&self) -> Side {
        let [opener_us, acceptor_us] = self.wake_us;
        if opener_us < acceptor_us {
            Side::Acceptor
        } else {
            Side::Opener
        }
    }

    /// Bytes that have arrived at a side and that it has not read.
    #[must_use]
    pub const fn unread_bytes(&self, side: Side) -> u64 {
        self.flows[side.other() as usize].unread_bytes()
    }

    /// Bytes that a side has written and that have not arrived.
    #[must_use]
    pub const fn undelivered_bytes(&self, side: Side) -> u64 {
        self.flows[side as usize].undelivered_bytes()
    }

    /// Whether the connection can be forgotten: both ends are closed or gone, and nothing is in
    /// flight.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        let silent = |side: Side| {
            self.ends[side as usize] == EndState::Gone
                || self.ends[side as usize] == EndState::Closed
                    && self.flows[side as usize].is_done()
        };
        silent(Side::Opener) && silent(Side::Acceptor)
    }
}

impl Connection {
    /// Processes everything that is due, in order of time.
    fn advance(&mut self, now_us: u64, network: &mut Network) {
        debug_assert!(
            self.deadlines_are_current(),
            "a change did not update the deadlines"
        );
        let [opener_us, acceptor_us] = self.due_us;
        if opener_us.min(acceptor_us) <= now_us {
            self.advance_due(now_us, network);
        }
    }

    fn advance_due(&mut self, now_us: u64, network: &mut Network) {
        loop {
            let [opener_us, acceptor_us] = self.due_us;
            let side = match opener_us <= acceptor_us {
                true => Side::Opener,
                false => Side::Acceptor,
            };
            let at_us = self.due_us[side as usize];
            if at_us > now_us || at_us == NEVER {
                return;
            }
            if self.reset_us(side) == at_us {
                self.break_connection(side, ConnectionError::Reset);
            } else {
                self.process_event(side, at_us, network);
            }
        }
    }

    fn process_event(&mut self, side: Side, at_us: u64, network: &mut Network) {
        let [sender, receiver] = [side, side.other()].map(|side| self.ends[side as usize]);
        let mut path = self.path(side, network);
        let effects = self.flows[side as usize].process_event(at_us, receiver, sender, &mut path);
        if let Some(transit) = effects.sent {
            self.piggyback_ack(side, at_us, transit);
        }
        if let Some(refused_at_us) = effects.refused_at_us {
            self.refuse_segment(side, refused_at_us, network);
        }
        if effects.gave_up {
            self.break_connection(side, ConnectionError::TimedOut);
        }
        self.update_deadlines(side);
    }

    fn transmit(&mut self, side: Side, now_us: u64, network: &mut Network) {
        let mut path = self.path(side, network);
        if let Some(transit) = self.flows[side as usize].transmit(now_us, &mut path) {
            self.piggyback_ack(side, now_us, transit);
        }
        self.update_deadlines(side);
    }

    /// A segment of `side` carries an acknowledgement for the other direction.
    fn piggyback_ack(&mut self, side: Side, at_us: u64, transit: Transit) {
        self.flows[side.other() as usize].on_piggybacked_ack(at_us, transit);
        self.update_deadlines(side.other());
    }

    /// Computes `due_us` and `wake_us` again. Every change to a side has to end with this.
    fn update_deadlines(&mut self, side: Side) {
        let (due_us, wake_us) = self.deadlines_us(side);
        self.due_us[side as usize] = due_us;
        self.wake_us[side as usize] = wake_us;
    }

    /// The present values of `due_us` and `wake_us`.
    fn deadlines_us(&self, side: Side) -> (u64, u64) {
        let flow = &self.flows[side as usize];
        // While both ends are open there is no RST and no error to consider.
        if self.ends == [EndState::Open; 2] && flow.is_fast_path() {
            return flow.next_fast_path_us();
        }
        self.general_deadlines_us(side)
    }

    /// The same as [`Self::deadlines_us`] without the shortcut for the usual case.
    #[cold]
    fn general_deadlines_us(&self, side: Side) -> (u64, u64) {
        let flow = &self.flows[side as usize];
        let (due_us, wake_us) = flow.next_us();
        let reset_us = self.reset_us(side);
        let news = matches!(self.ends[side as usize], EndState::Broken(Some(_)))
            || flow.has_news_for_sender() && self.is_open(side)
            || flow.has_news_for_receiver() && self.is_open(side.other());
        let wake_us = if news { 0 } else { wake_us.min(reset_us) };
        (due_us.min(reset_us), wake_us)
    }

    /// Only for a debug assertion.
    fn deadlines_are_current(&self) -> bool {
        Side::BOTH.into_iter().all(|side| {
            let noted = (self.due_us[side as usize], self.wake_us[side as usize]);
            self.general_deadlines_us(side) == noted
        })
    }

    fn update_all_deadlines(&mut self) {
        for side in Side::BOTH {
            self.update_deadlines(side);
        }
    }

    /// Only for sides that had news, after these were reported.
    fn update_deadlines_with_news(&mut self) {
        for side in Side::BOTH {
            if self.has_news(side) {
                self.update_deadlines(side);
            }
        }
    }

    /// Whether something about what a side writes is not reported yet.
    const fn has_news(&self, side: Side) -> bool {
        self.wake_us[side as usize] == 0
    }

    /// A segment of `side` arrived at a host that no longer has the connection, or no reader for
    /// it.
    fn refuse_segment(&mut self, side: Side, at_us: u64, network: &mut Network) {
        let other = side.other();
        if self.ends[other as usize] == EndState::Closed {
            self.ends[other as usize] = EndState::Gone;
        }
        self.flows[other as usize].stop();
        match self.path(other, network).send_segment(at_us, 0, 0) {
            Transit::Arrives(at) => {
                let reset_us = at.min(self.reset_us(side));
                self.set_reset(side, reset_us);
            }
            Transit::Lost => self.flows[side as usize].on_answer_lost(at_us),
        }
        self.update_all_deadlines();
    }

    fn send_reset(&mut self, side: Side, now_us: u64, network: &mut Network) {
        if let Transit::Arrives(at_us) = self.path(side, network).send_segment(now_us, 0, 0) {
            let reset_us = self.flows[side as usize].after_in_flight(at_us);
            self.set_reset(side.other(), reset_us);
        }
        self.update_all_deadlines();
    }

    fn break_connection(&mut self, side: Side, why: ConnectionError) {
        self.forget_reset(side);
        self.ends[side as usize] = match self.ends[side as usize] {
            EndState::Open => EndState::Broken(Some(why)),
            broken @ EndState::Broken(_) => broken,
            EndState::Closed | EndState::Gone => EndState::Gone,
        };
        self.flows[side as usize].stop();
        self.update_all_deadlines();
    }

    fn reset_us(&self, side: Side) -> u64 {
        (self.resets.as_ref()).map_or(NEVER, |resets| resets[side as usize])
    }

    fn set_reset(&mut self, side: Side, at_us: u64) {
        let resets = self.resets.get_or_insert_with(|| Box::new([NEVER; 2]));
        resets[side as usize] = at_us;
    }

    fn forget_reset(&mut self, side: Side) {
        if let Some(resets) = &mut self.resets {
            resets[side as usize] = NEVER;
        }
    }

    /// The path of what a side writes.
    const fn path<'a>(&self, sender: Side, network: &'a mut Network) -> Path<'a> {
        let [opener, acceptor] = self.hosts;
        let port = self.port;
        let route = Route {
            opener,
            acceptor,
            port,
        };
        Path {
            network,
            route,
            sender,
            is_severed: self.is_severed,
        }
    }

    fn is_open(&self, side: Side) -> bool {
        self.ends[side as usize] == EndState::Open
    }

    fn take_progress(&mut self, side: Side) -> Progress {
        let other = side.other();
        let error = match &mut self.ends[side as usize] {
            EndState::Broken(error) => error.take(),
            EndState::Open | EndState::Closed | EndState::Gone => None,
        };
        if error.is_none() && !self.is_open(side) {
            return Progress::default();
        }
        let (arrived_bytes, eof) = self.flows[other as usize].report_arrived();
        Progress {
            arrived_bytes,
            eof,
            error,
            writable: self.flows[side as usize].take_writable(),
        }
    }
}

/// The path from sender to receiver, and back for the acknowledgements.
struct Path<'a> {
    network: &'a mut Network,
    route: Route,
    sender: Side,
    is_severed: bool,
}

impl Path<'_> {
    fn send_segment(&mut self, at_us: u64, bytes: u64, attempt: u8) -> Transit {
        if self.is_severed {
            return Transit::Lost;
        }
        let by_opener = self.sender == Side::Opener;
        (self.network).send_on(at_us, self.route, by_opener, bytes, attempt)
    }

    /// Then segments that leave at the same time also arrive at the same time.
    const fn has_unlimited_bandwidth(&self) -> bool {
        !self.network.has_bandwidth()
    }

    fn send_ack(&mut self, at_us: u64) -> Transit {
        if self.is_severed {
            return Transit::Lost;
        }
        let by_opener = self.sender == Side::Acceptor;
        self.network.send_on(at_us, self.route, by_opener, 0, 0)
    }
}
