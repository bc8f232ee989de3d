//! What a process asks of the simulator.
//!
//! Sockets, pipes and epoll instances are *objects* of a host, and threads and forked children are its *tasks*. Both have
//! numbers. A call returns a number or a negative `errno`, and perhaps bytes.

/// A deadline that never comes. Other deadlines are monotonic times in ns.
pub const NO_DEADLINE: i64 = i64::MAX;

/// The simulator wakes the tasks that wait for this address when a thread of their process has ended.
pub const THREAD_ENDS: i64 = 1;

/// The signal with which glibc cancels a thread. It makes a task look at the request, and is never raised.
pub const SIGCANCEL: u32 = 32;

macro_rules! calls {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// Each comment lists the arguments, and after `->` the result. A call without a result is only queued.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Call { $($(#[$doc])* $name,)* }

        const CALLS: &[Call] = &[$(Call::$name,)*];
    };
}

calls! {
    /// -> object
    Socket,
    /// object, `sockaddr`
    Bind,
    /// object, backlog -> 0
    Listen,
    /// object, whether it blocks -> object, `sockaddr` of the peer
    Accept,
    /// object, whether it blocks, `sockaddr` -> 0
    Connect,
    /// object, whether of the peer -> 0, `sockaddr`
    Address,
    /// object -> its pending error
    TakeError,
    /// object, whether `TCP_NODELAY` is on
    NoDelay,
    /// object, whether it can still read
    Shutdown,
    /// host name -> 0, the address as text
    Resolve,
    /// -> the reading object, with the writing one as bytes
    Pipe,
    /// value -> object (`eventfd`)
    Counter,
    /// object
    Close,
    /// object, whether it blocks, length, deadline -> length, bytes
    Read,
    /// The same, but the bytes stay.
    Peek,
    /// object, length: the process has read this much of a [`crate::Shortcut`]
    DidRead,
    /// object, whether it blocks, 0, deadline, bytes -> length
    Write,
    /// object, bytes: a [`crate::Shortcut`] allowed the process to write them
    DidWrite,
    /// object, bytes: the process has read them through TLS
    Decrypted,
    /// object, bytes: the process has written them through TLS
    Encrypted,
    /// -> object
    Epoll,
    /// epoll object, watched object, events or -1 for none, user data
    Watch,
    /// epoll object, deadline, most events, whether the timeout is 0 -> number of events, `epoll_event`s
    EpollWait,
    /// deadline, `pollfd`s with objects in place of descriptors -> number of ready ones, `pollfd`s
    Poll,
    /// deadline -> 0
    Sleep,
    /// -> 0: the task has computed for a while without a call
    Compute,
    /// address, deadline -> 0 after a [`Call::Wake`] of this address
    Wait,
    /// address, whether also in other processes
    Wake,
    /// deadline -> 0 after another task has run, which may have released a lock
    Contend,
    /// -> the task of a new thread
    Thread,
    /// task, whether its thread exists: it gets no turn again
    Remove,
    /// task, signal
    Signal,
    /// real id of the thread, signal -> 0: the simulator sends it, because the filter lets no child do that
    Raise,
    /// -> the task of a new child, with its simulated process id as bytes
    Fork,
    /// task, real process id, or a negative number if `fork` failed
    Forked,
    /// simulated process id or -1, whether it blocks -> simulated process id, with the real one as bytes; 0 if none ended
    WaitChild,
    /// simulated process id, signal -> 0
    Kill,
    /// real descriptor -> 0
    Sync,
    /// real descriptor -> 0 when no sync of this file is in progress
    AwaitSync,
    /// The process has closed its state file, or a temporary file for it.
    StateClosed,
    /// The process has written to its log.
    Logged,
    /// a [`Refusal`], and a name if there is one
    Refused,
    /// number of a system call, or -1 and the name of a function -> `ENOSYS`, but a server gets no turn again
    Unsupported,
    /// The name of a timer or of another feature that the process has asked for, and that has no effect.
    Ignored,
    /// object, level, name, value: a socket option has no effect. The object is -1 if the process has read the option, and got 0
    IgnoredOption,
}

/// What a process has tried, and cannot do in a simulation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    UnixSocket,
    OtherSocket,
    Program,
}

/// A call with its arguments.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    pub call: Call,
    pub numbers: [i64; 4],
    pub bytes: &'a [u8],
}

/// Length of a request without its bytes.
pub(crate) const HEAD: usize = 40;

impl Request<'_> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    pub(crate) fn head(&self) -> [u8; HEAD] {
        let mut head = [0; HEAD];
        let first = (self.bytes.len() as i64) << 8 | self.call as i64;
        let words = [first].into_iter().chain(self.numbers);
        for (to, word) in head.as_chunks_mut().0.iter_mut().zip(words) {
            *to = word.to_ne_bytes();
        }
        head
    }
}

/// Reads the requests of one turn. It ends early if a crashing process has damaged them.
pub struct Requests<'a>(pub &'a [u8]);

impl<'a> Iterator for Requests<'a> {
    type Item = Request<'a>;

    fn next(&mut self) -> Option<Request<'a>> {
        let (head, rest) = self.0.split_first_chunk::<HEAD>()?;
        let word = |index: usize| i64::from_ne_bytes(head.as_chunks().0[index]);
        let (bytes, rest) = rest.split_at_checked((word(0) >> 8) as usize)?;
        self.0 = rest;
        Some(Request {
            call: *CALLS.get(word(0) as u8 as usize)?,
            numbers: [word(1), word(2), word(3), word(4)],
            bytes,
        })
    }
}
