//! The kernel of a host with a real server: it answers the calls of the shim.
//!
//! Each thread and each forked child is a task, which always waits for the result of one call. We try that call again
//! whenever something has changed, and give the task the turn as soon as it has a result. So the order in which tasks run
//! depends only on the simulation.

mod calls;
mod errno;
mod limits;
mod network;
mod objects;
mod outbox;
mod private;
mod readiness;
mod tasks;

use std::borrow::Cow;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;

use redrill_process::shim::{Call, NO_DEADLINE, Requests};
use redrill_process::{Ended, Launch, Process, Turn};
use slab::Slab;

use super::AddressBook;
use super::Owner;
use super::folder::Folder;
use crate::client::observed::ClosedBy;
use crate::machine::network::{HostNumber, Route};
use crate::machine::sockets::Sockets;
use crate::machine::tcp::NEVER;
pub(super) use objects::ObjectId;
use objects::Objects;
pub(super) use private::PrivateConnection;
use tasks::{MAIN, Member, Task};

/// A host's clock may run this far ahead of the others before they must catch up.
const AHEAD_NS: i64 = 1_000_000;

pub(super) struct Kernel {
    process: Process,
    host: HostNumber,
    tasks: Slab<Task>,
    /// The server and its children.
    members: Vec<Member>,
    objects: Objects,
    /// The task that ran last. It continues if it can, as on a real core.
    last: usize,
    /// Counts the turns after which a lock may be free.
    progress: u64,
    next_pid: u32,
    waits: readiness::Waits,
    outbox: outbox::Outbox,
    /// Whether we ask the server a question. Then only its main thread runs, and sees only our connections.
    is_asking: bool,
    /// Whether the main thread has been blocked since it last waited for events.
    was_blocked: bool,
    pub(super) has_logged: bool,
    pub(super) ended: Option<Ended>,
    pub(super) limits: limits::Limits,
    /// Buffers that each turn reuses.
    requests: Vec<u8>,
    reply: Vec<u8>,
}

/// The parts of the simulation that the calls of a process reach.
pub(super) struct Outside<'a> {
    pub(super) now_us: u64,
    pub(super) sockets: &'a mut Sockets<Owner>,
    pub(super) addresses: &'a AddressBook,
    pub(super) folder: &'a mut Folder,
    pub(super) traffic: &'a mut dyn Tap,
}

/// Hears what a process reads from the network and writes to it.
pub(super) trait Tap {
    fn opened(&mut self, object: ObjectId, route: Route, peer: SocketAddr, is_own: bool);
    fn read(&mut self, object: ObjectId, layer: Layer, bytes: &[u8], now_us: u64);
    fn wrote(&mut self, object: ObjectId, layer: Layer, bytes: &[u8]);
    fn closed(&mut self, object: ObjectId, by: ClosedBy);

    /// The bytes that are sent for those that the process writes. They have the same length.
    fn rewritten<'b>(&mut self, bytes: &'b [u8]) -> Cow<'b, [u8]> {
        Cow::Borrowed(bytes)
    }
}

/// Where we have heard some bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layer {
    Socket,
    /// Above OpenSSL.
    Tls,
}

/// What the main thread does while the host waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Activity {
    /// It waits for events, so it can answer a question.
    Waits,
    /// It only looks for events, and has more work to do.
    Polls,
    /// With the duration, µs.
    Sleeps(u64),
    Syncs(u64),
    /// It waits for another server.
    Exchanges,
    Computes,
}

/// The clocks and the random numbers with which a process starts.
#[derive(Clone, Copy)]
pub(super) struct Boot {
    pub(super) now_us: u64,
    pub(super) wall_ms: i64,
    pub(super) seed: u64,
}

impl Kernel {
    /// Starts a process, and lets it run until the shim has made its first call.
    pub(super) fn start(
        host: HostNumber,
        launch: &Launch,
        input: &[u8],
        boot: Boot,
    ) -> io::Result<Self> {
        let pid = 100 + (boot.seed % 30_000) as u32;
        let process = Process::start(launch, input, |shared| {
            shared.pid.store(pid, Relaxed);
            shared.random.store(boot.seed, Relaxed);
            shared.now_ns.store(ns(boot.now_us), Relaxed);
            shared.turn_ends_ns.store(NO_DEADLINE, Relaxed);
            shared
                .wall_ns
                .store(boot.wall_ms.saturating_mul(1_000_000), Relaxed);
        })?;
        Ok(Self {
            host,
            limits: limits::Limits::default(),
            tasks: Slab::from_iter([(MAIN, Task::running(pid))]),
            members: vec![Member::new(pid, process.id())],
            objects: Objects::default(),
            last: MAIN,
            progress: 0,
            next_pid: pid + 1,
            waits: readiness::Waits::of_new_process(),
            outbox: outbox::Outbox::default(),
            is_asking: false,
            was_blocked: false,
            has_logged: false,
            ended: None,
            requests: Vec::new(),
            reply: Vec::new(),
            process,
        })
    }

    /// Runs tasks until all of them wait. It also stops when the main thread looks for events after it was blocked, so that
    /// a server which is never idle can be asked.
    ///
    /// # Errors
    /// If a task spins or hangs, or if a server makes a call that we do not simulate.
    pub(super) fn run(&mut self, outside: &mut Outside<'_>) -> Result<(), Turn> {
        let (shared, now_ns) = (self.process.shared(), ns(outside.now_us));
        let is_full = outside.folder.disk.is_full();
        shared.disk_is_full.store(is_full.into(), Relaxed);
        if !self.is_asking {
            shared.now_ns.fetch_max(now_ns, Relaxed);
            shared.turn_ends_ns.store(now_ns + AHEAD_NS, Relaxed);
            self.outbox.release(now_ns, outside);
        }
        while self.ended.is_none() && (self.is_asking || self.now_ns() < now_ns + AHEAD_NS) {
            let Some(task) = self.resume_one(outside) else {
                break;
            };
            self.finish_turn(task, outside)?;
            if self.was_blocked && self.can_be_asked() && !self.has_packets_to_write(outside) {
                break;
            }
        }
        if !self.is_asking {
            self.was_blocked = !self.can_be_asked();
            self.outbox.end_run(self.now_ns());
        }
        Ok(())
    }

    /// When to call [`Self::run`] next, if nothing arrives before.
    pub(super) fn next_us(&self) -> u64 {
        let deadline_ns = match self.waits.may_continue {
            true => 0,
            false => self
                .tasks
                .iter()
                .map(|(_, task)| task.deadline_ns)
                .min()
                .unwrap_or(NO_DEADLINE),
        };
        let earliest_ns = (self.now_ns() - AHEAD_NS + 1).max(self.waits.works_until_ns);
        let of_tasks_us = match deadline_ns {
            NO_DEADLINE => NEVER,
            _ => (deadline_ns.max(earliest_ns) as u64).div_ceil(1_000),
        };
        of_tasks_us.min(self.outbox.next_us())
    }

    pub(super) fn activity(&self) -> Activity {
        let Some(main) = self.tasks.get(MAIN) else {
            return Activity::Computes;
        };
        let left_us = main.deadline_ns.saturating_sub(self.now_ns()).max(0) as u64 / 1_000;
        match main.call {
            Some(Call::EpollWait) if main.numbers[3] == 0 => Activity::Waits,
            Some(Call::EpollWait) => Activity::Polls,
            Some(Call::Sleep) => Activity::Sleeps(left_us),
            Some(Call::Sync | Call::AwaitSync) => Activity::Syncs(left_us),
            Some(Call::Poll | Call::Read | Call::Write | Call::Connect) => Activity::Exchanges,
            _ => Activity::Computes,
        }
    }

    pub(super) fn can_be_asked(&self) -> bool {
        self.ended.is_none() && matches!(self.activity(), Activity::Waits | Activity::Polls)
    }

    pub(super) fn pid(&self) -> u32 {
        self.process.id()
    }

    pub(super) fn jump_clock(&self, by_ms: i64) {
        let wall_ns = &self.process.shared().wall_ns;
        let jumped = wall_ns
            .load(Relaxed)
            .saturating_add(by_ms.saturating_mul(1_000_000));
        wall_ns.store(jumped, Relaxed);
    }

    pub(super) fn read_output(&mut self, to: &mut Vec<u8>) {
        self.has_logged = false;
        self.process.read_output(to);
    }

    fn now_ns(&self) -> i64 {
        self.process.shared().now_ns.load(Relaxed)
    }

    /// Gives the turn to the first task whose call has a result.
    fn resume_one(&mut self, outside: &mut Outside<'_>) -> Option<usize> {
        let (last, count) = (self.last, self.tasks.capacity());
        let (first, others) = match self.is_asking {
            true => (MAIN..MAIN + 1, 0..0),
            false => (last..last + 1, 0..count),
        };
        let mut tasks = first.clone().chain(others.filter(|it| !first.contains(it)));
        let resumed = tasks.find(|task| self.resume(*task, outside));
        if !self.is_asking {
            self.waits.may_continue =
                std::mem::take(&mut self.waits.has_deferred) || resumed.is_some();
        }
        resumed
    }

    fn resume(&mut self, task: usize, outside: &mut Outside<'_>) -> bool {
        let Some(waiting) = self.tasks.get(task) else {
            return false;
        };
        if waiting.is_running {
            return true;
        }
        self.reply.clear();
        let Some(result) = self.attempt(task, outside) else {
            return false;
        };
        self.tasks[task].call = None;
        let syncs = self
            .tasks
            .iter()
            .filter(|(_, it)| it.call == Some(Call::Sync));
        let (syncs, shared) = (syncs.count(), self.process.shared());
        let resumed = &mut self.tasks[task];
        shared.syncs.store(syncs as u32, Relaxed);
        shared.result.store(result, Relaxed);
        shared.pid.store(resumed.pid, Relaxed);
        if !self.is_asking {
            shared
                .signals
                .store(std::mem::take(&mut resumed.signals), Relaxed);
            self.last = task;
        }
        shared.reply.clear();
        shared.reply.push(&self.reply);
        self.process.give_turn(task);
        true
    }

    /// Waits for the end of a task's turn, and carries out what it has requested.
    fn finish_turn(&mut self, task: usize, outside: &mut Outside<'_>) -> Result<(), Turn> {
        let pid = self.tasks[task].pid;
        self.tasks[task].is_running = false;
        let turn = self.process.wait_for_turn(self.real_pid(pid));
        if matches!(turn, Turn::Spins | Turn::Hangs) {
            return Err(turn);
        }
        let mut requests = std::mem::take(&mut self.requests);
        let queued = &self.process.shared().requests;
        requests.resize(queued.length(), 0);
        queued.copy_to(0, &mut requests);
        queued.clear();
        self.withdraw_offers();
        for request in Requests(&requests) {
            self.carry_out(task, request, outside);
        }
        self.requests = requests;
        match turn {
            Turn::ThreadEnded => self.end_thread(task, pid),
            Turn::Died => self.end_member(pid, outside),
            _ => {}
        }
        self.limits
            .unsupported
            .as_ref()
            .map_or(Ok(()), |_| Err(Turn::Unsupported))
    }
}

const fn ns(us: u64) -> i64 {
    (us as i64).saturating_mul(1_000)
}
