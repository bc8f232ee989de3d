//! What a descriptor leads to, and the objects that are ours: sockets of the internet, and timers.
//!
//! A program has each of our objects as a real Unix socket that never carries data. So Linux does all that `dup`, `fork`,
//! `exec` and `SCM_RIGHTS` do to descriptors. We have the other end, which hangs up when the last descriptor is closed.

use std::cell::RefCell;
use std::hash::{BuildHasher, RandomState};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::os::unix::net::{SocketAddr, UnixListener, UnixStream};
use std::path::Path;
use std::rc::{Rc, Weak};
use std::{fs, io};

use rustc_hash::FxHashMap;

use super::call::{Answer, Call, Outcome, returns};
use super::calls::epoll::{Epoll, WatchKey};
use super::loader::SCRATCH;
use super::sys::{Hangups, Thread, peer_of};
use super::{Errno, Tracer};
use crate::{Network, ProgramId};

/// Sockets use it as their [`crate::SocketId`].
pub(super) type ObjectId = u64;

#[derive(Clone)]
pub(super) enum Descriptor {
    Own(ObjectId),
    /// A real one, with what we watch in its place.
    Epoll(Rc<RefCell<Epoll>>),
    Output(ProgramId),
    Random,
    /// Calls on it never wait.
    File,
    /// A pipe, a Unix socket or the like.
    Local {
        is_socket: bool,
    },
}

pub(super) struct Objects {
    /// No other run uses this abstract name of a Unix socket, or one that begins with it.
    pub(super) name: String,
    listener: UnixListener,
    hangups: Hangups,
    placeholders: FxHashMap<ObjectId, Placeholder>,
    by_inode: FxHashMap<u64, ObjectId>,
    last: ObjectId,
    pub(super) changes: u64,
    /// Whether a descriptor was closed since we last looked for hangups.
    pub(super) may_be_unused: bool,
}

struct Placeholder {
    _our_end: UnixStream,
    inode: u64,
    is_nonblocking: bool,
    watches: Vec<(Weak<RefCell<Epoll>>, WatchKey)>,
}

impl Objects {
    /// In a test, the thread of a run has seeded random numbers. So only its `folder` tells it from a run with the same seed.
    pub(super) fn new(folder: &Path) -> io::Result<Self> {
        let name = format!(
            "redrill-{:016x}",
            RandomState::new().hash_one((std::process::id(), folder))
        );
        let listener = UnixListener::bind_addr(&SocketAddr::from_abstract_name(&name)?)?;
        listener.set_nonblocking(true)?;
        Ok(Self {
            name,
            listener,
            hangups: Hangups::new()?,
            placeholders: FxHashMap::default(),
            by_inode: FxHashMap::default(),
            last: 0,
            changes: 0,
            may_be_unused: false,
        })
    }

    pub(super) const fn new_id(&mut self) -> ObjectId {
        self.last += 1;
        self.last
    }

    /// The object may have become readable, writable or broken.
    pub(super) fn touch(&mut self, object: ObjectId) {
        self.changes += 1;
        if let Some(placeholder) = self.placeholders.get_mut(&object) {
            let queue = |(epoll, key): &(Weak<RefCell<Epoll>>, WatchKey)| {
                epoll
                    .upgrade()
                    .is_some_and(|it| it.borrow_mut().queue(*key))
            };
            placeholder.watches.retain(queue);
        }
    }

    pub(super) fn watch(&mut self, epoll: &Rc<RefCell<Epoll>>, key: WatchKey) {
        if let Some(watches) = self.placeholders.get_mut(&key.1).map(|it| &mut it.watches) {
            watches.retain(|it| it.1 != key || it.0.as_ptr() != Rc::as_ptr(epoll));
            watches.push((Rc::downgrade(epoll), key));
        }
    }

    pub(super) fn is_nonblocking(&self, object: ObjectId) -> bool {
        (self.placeholders.get(&object)).is_some_and(|it| it.is_nonblocking)
    }

    fn connect(
        &self,
        call: &mut Call,
        fd: u64,
        process: Thread,
    ) -> Result<(UnixStream, u64), Errno> {
        let address = [
            &(libc::AF_UNIX as u16).to_ne_bytes()[..],
            b"\0",
            self.name.as_bytes(),
        ]
        .concat();
        call.put(SCRATCH, &address)?;
        call.make(libc::SYS_connect, &[fd, SCRATCH, address.len() as u64])?;
        let file = fs::metadata(path_of(call, fd as i32)).map_err(|_| libc::EBADF)?;
        loop {
            let (end, _) = self.listener.accept().map_err(|_| libc::ENFILE)?;
            if peer_of(&end) == process.0 {
                return Ok((end, file.ino()));
            }
        }
    }
}

fn path_of(call: &Call, fd: i32) -> String {
    format!("/proc/{}/fd/{fd}", call.thread.0)
}

impl Tracer {
    /// Gives the thread a descriptor for an object. `flags` may have `O_NONBLOCK` and `O_CLOEXEC`.
    pub(super) fn give(
        &mut self,
        call: &mut Call,
        object: ObjectId,
        flags: i32,
    ) -> Result<u64, Errno> {
        let process = self.processes.get(&call.pid).ok_or(libc::ESRCH)?.real;
        let kind = libc::SOCK_STREAM | flags & (libc::O_NONBLOCK | libc::O_CLOEXEC);
        let fd = call.make(libc::SYS_socket, &[libc::AF_UNIX as u64, kind as u64, 0])?;
        let connected = self.objects.connect(call, fd, process);
        let (end, inode) = connected.inspect_err(|_| _ = call.make(libc::SYS_close, &[fd]))?;
        self.objects.hangups.watch(&end, object);
        let placeholder = Placeholder {
            _our_end: end,
            inode,
            is_nonblocking: flags & libc::O_NONBLOCK != 0,
            watches: Vec::new(),
        };
        self.objects.placeholders.insert(object, placeholder);
        self.objects.by_inode.insert(inode, object);
        self.remember(call, fd as i32, Descriptor::Own(object));
        Ok(fd)
    }

    /// Destroys the objects whose last descriptor is closed.
    pub(super) fn close_unused(&mut self, network: &mut dyn Network) {
        if !std::mem::take(&mut self.objects.may_be_unused) {
            return;
        }
        for object in self.objects.hangups.take() {
            if let Some(placeholder) = self.objects.placeholders.remove(&object) {
                self.objects.by_inode.remove(&placeholder.inode);
                for (epoll, key) in placeholder.watches {
                    epoll.upgrade().inspect(|it| it.borrow_mut().forget(key));
                }
            }
            self.timers.close(object);
            self.close_socket(object, network);
        }
    }

    pub(super) fn descriptor(&mut self, call: &Call, fd: i32) -> Result<Descriptor, Errno> {
        if let Some(known) = self.known(call, fd) {
            return Ok(known.clone());
        }
        let descriptor = self.look_up(&path_of(call, fd)).ok_or(libc::EBADF)?;
        self.remember(call, fd, descriptor.clone());
        Ok(descriptor)
    }

    fn known(&self, call: &Call, fd: i32) -> Option<&Descriptor> {
        self.processes.get(&call.pid)?.descriptors.get(&fd)
    }

    fn remember(&mut self, call: &Call, fd: i32, descriptor: Descriptor) {
        if let Some(process) = self.processes.get_mut(&call.pid) {
            process.descriptors.insert(fd, descriptor);
        }
    }

    fn look_up(&self, path: &str) -> Option<Descriptor> {
        let target = fs::read_link(path).ok()?;
        let target = target.to_string_lossy();
        if let Some(inode) = target.strip_prefix("socket:[") {
            let own = self
                .objects
                .by_inode
                .get(&inode.trim_end_matches(']').parse().ok()?);
            return Some(own.map_or(Descriptor::Local { is_socket: true }, |it| {
                Descriptor::Own(*it)
            }));
        }
        let local = Descriptor::Local { is_socket: false };
        Some(match &*target {
            "anon_inode:[eventpoll]" => Descriptor::Epoll(Rc::default()),
            "/dev/random" | "/dev/urandom" => Descriptor::Random,
            "/dev/null" | "/dev/zero" | "/dev/full" => Descriptor::File,
            _ if !target.starts_with('/') => local,
            _ => {
                let file = fs::metadata(path).ok()?;
                let prints = |it: &(_, &super::Program)| it.1.output_inode == file.ino();
                match self.programs.iter().find(prints) {
                    Some((program, _)) if target.contains("/output-") => {
                        Descriptor::Output(*program)
                    }
                    _ if file.file_type().is_fifo() || file.file_type().is_char_device() => local,
                    _ => Descriptor::File,
                }
            }
        })
    }

    /// `close`, `close_range`, and the target of `dup2`.
    pub(super) fn forget_descriptors(&mut self, call: &Call, first: i32, last: i32) -> Answer {
        let kind = self.known(call, first).filter(|_| first == last);
        if !matches!(kind, Some(Descriptor::File | Descriptor::Random)) {
            self.objects.may_be_unused = true;
            let is_own =
                matches!(self.known(call, first), Some(Descriptor::Own(_))) && first == last;
            self.schedule.local_changes += u64::from(!is_own);
        }
        if let Some(process) = self.processes.get_mut(&call.pid).filter(|_| first <= last) {
            for fd in Vec::from_iter(process.descriptors.range(first..=last).map(|it| *it.0)) {
                process.descriptors.remove(&fd);
            }
        }
        Ok(Outcome::Passes)
    }

    /// After `exec`. We can find out everything again, except what we watch for an epoll.
    pub(super) fn forget_closed_descriptors(&mut self, call: &Call) {
        if let Some(process) = self.processes.get_mut(&call.pid) {
            (process.descriptors).retain(|fd, _| fs::read_link(path_of(call, *fd)).is_ok());
        }
        self.objects.may_be_unused = true;
        self.schedule.local_changes += 1;
    }

    /// All epolls look the same in `/proc`, so we must see which one is copied.
    pub(super) fn duplicate(&mut self, call: &mut Call, replaced: Option<i32>) -> Answer {
        let original = self.descriptor(call, call.int(0))?;
        let fd = call.make_own()?;
        if let Some(replaced) = replaced {
            self.forget_descriptors(call, replaced, replaced)?;
        }
        self.remember(call, fd as i32, original);
        returns(fd)
    }

    pub(super) fn set_nonblocking(&mut self, call: &Call, is_on: bool) -> Answer {
        if let Descriptor::Own(object) = self.descriptor(call, call.int(0))?
            && let Some(placeholder) = self.objects.placeholders.get_mut(&object)
        {
            placeholder.is_nonblocking = is_on;
        }
        Ok(Outcome::Passes)
    }
}

impl Descriptor {
    pub(super) const fn own(&self) -> Option<ObjectId> {
        match self {
            Self::Own(object) => Some(*object),
            _ => None,
        }
    }
}
