//! `epoll` and `poll`. Three details of Linux decide elections, so we keep them:
//!
//! - `epoll_wait` reports descriptors in the order in which they became ready. After a pause, that is the order in which
//!   the node reads what its peers have sent.
//! - It fails with `EINTR` after `SIGSTOP` and `SIGCONT`. So a server runs its cron before it reads anything.
//! - Calls take time. While a server works through what has piled up, its peers' answers arrive and get in between.
//!   What it sends meanwhile must not leave early: see [`super::outbox`].

use std::collections::VecDeque;
use std::sync::atomic::Ordering::Relaxed;

use redrill_process::shim::NO_DEADLINE;
use rustc_hash::FxHashMap;

use super::errno::{EAGAIN, EBADF, EINTR};
use super::objects::{Object, PIPE_BYTES};
use super::tasks::MAIN;
use super::{AHEAD_NS, Kernel, ObjectId, Outside, ns};
use crate::director::plan::CRON_TAKES_US;
use crate::machine::network::Port;

const IN: u32 = 0x1;
const OUT: u32 = 0x4;
const ERROR: u32 = 0x8;
const HANGUP: u32 = 0x10;
const READ_HANGUP: u32 = 0x2000;
const ONE_SHOT: u32 = 1 << 30;
const EDGE_TRIGGERED: u32 = 1 << 31;

/// A timeout ends this much later. Then two runs of a server's cron are as far apart as on real hosts.
const LATE_NS: i64 = ns(CRON_TAKES_US as u64);

#[derive(Default)]
pub(super) struct Epoll {
    /// The events that are asked for, and the user data.
    watches: FxHashMap<ObjectId, (u32, i64)>,
    /// Those that may be ready.
    ready: VecDeque<ObjectId>,
}

#[derive(Default)]
pub(super) struct Waits {
    /// Whether a task may be able to continue before its deadline.
    pub(super) may_continue: bool,
    /// The clock when the main thread last got events. All timers up to then have run.
    pub(super) last_events_ns: i64,
    /// When the calls of the main thread are done. It reads nothing new before the other hosts have reached this time.
    pub(super) works_until_ns: i64,
    /// Whether events wait for that.
    pub(super) has_deferred: bool,
    /// The links that it has written meanwhile. In Linux they are part of its next events, and so go to the end of the queue.
    flushed: Vec<ObjectId>,
    was_continued: bool,
    has_run_timers: bool,
    /// How long the last `epoll_wait` without a timeout took.
    poll_ns: i64,
}

impl Waits {
    pub(super) fn of_new_process() -> Self {
        Self {
            may_continue: true,
            ..Self::default()
        }
    }
}

impl Kernel {
    /// The process got `SIGCONT`.
    pub(in crate::worlds::real) fn continued(&mut self) {
        self.waits.was_continued = self.can_be_asked();
        self.waits.may_continue = true;
    }

    /// Whether the event loop may have run a timer since the last call.
    pub(in crate::worlds::real) fn take_timers(&mut self) -> bool {
        std::mem::take(&mut self.waits.has_run_timers)
    }

    /// The main thread has made a call that takes some time.
    pub(super) fn spend(&mut self, work_ns: i64) {
        if work_ns > 0 && !self.is_asking {
            let before_ns = self.process.shared().now_ns.fetch_add(work_ns, Relaxed);
            self.waits.works_until_ns = before_ns + work_ns;
        }
    }

    pub(super) fn epoll(&mut self, pid: u32) -> i64 {
        let epoll = self.objects.insert(Object::Epoll(Epoll::default()));
        self.objects.epolls.extend(epoll);
        self.give(pid, epoll)
    }

    pub(super) fn watch(
        &mut self,
        epoll: ObjectId,
        object: ObjectId,
        events: Option<u32>,
        data: i64,
    ) {
        if self.objects.epolls.contains(&object) {
            self.ignore("an epoll instance within another one".to_owned());
        }
        if let Some(Object::Epoll(epoll)) = self.objects.get_mut(epoll) {
            match events {
                Some(events) => epoll.watches.insert(object, (events, data)),
                None => epoll.watches.remove(&object),
            };
            self.touch(object);
        }
    }

    pub(super) fn forget_watches(&mut self, object: ObjectId) {
        self.for_each_epoll(|epoll| {
            epoll.watches.remove(&object);
            epoll.ready.retain(|other| *other != object);
        });
    }

    /// An object may have become ready.
    pub(super) fn touch(&mut self, object: ObjectId) {
        self.waits.may_continue |= !self.is_private(object);
        self.for_each_epoll(|epoll| {
            if epoll.watches.contains_key(&object) && !epoll.ready.contains(&object) {
                epoll.ready.push_back(object);
            }
        });
    }

    fn for_each_epoll(&mut self, mut change: impl FnMut(&mut Epoll)) {
        let epolls = std::mem::take(&mut self.objects.epolls);
        for epoll in &epolls {
            if let Some(Object::Epoll(epoll)) = self.objects.get_mut(*epoll) {
                change(epoll);
            }
        }
        self.objects.epolls = epolls;
    }

    /// A server that looks for events again and again without waiting does some work in between: it loads its data or runs
    /// a script. So each look takes longer than the last one, up to a limit.
    pub(super) fn deadline_of_epoll(&mut self, deadline_ns: i64, is_poll: bool) -> i64 {
        if self.is_asking {
            return deadline_ns;
        }
        self.waits.poll_ns = match is_poll {
            true => (2 * self.waits.poll_ns).clamp(1_000, AHEAD_NS),
            false => 0,
        };
        match deadline_ns {
            NO_DEADLINE => NO_DEADLINE,
            _ if is_poll => deadline_ns + self.waits.poll_ns,
            _ => deadline_ns + LATE_NS,
        }
    }

    pub(super) fn epoll_wait(&mut self, task: usize, is_due: bool, outside: &Outside<'_>) -> i64 {
        let [epoll, asked_ns, most, _] = self.tasks[task].numbers;
        let is_loop = task == MAIN && !self.is_asking;
        let result = match is_loop && std::mem::take(&mut self.waits.was_continued) {
            true => EINTR,
            false if is_loop && self.waits.works_until_ns > ns(outside.now_us) => {
                self.flush_only(most, outside)
            }
            false => {
                self.outbox.is_before_events &= !is_loop;
                self.take_events(epoll as ObjectId, most, outside)
            }
        };
        if result == 0 && (self.is_asking || !is_due) {
            return EAGAIN;
        }
        if is_loop {
            // The server has rounded its timeout up to a whole ms.
            self.waits.has_run_timers |= self.now_ns() >= asked_ns - 2_000_000;
            self.waits.last_events_ns = self.now_ns();
        }
        result
    }

    /// Puts `epoll_event`s into the reply. What was reported goes to the end of the queue, as in Linux.
    fn take_events(&mut self, id: ObjectId, most: i64, outside: &Outside<'_>) -> i64 {
        let Some(Object::Epoll(epoll)) = self.objects.get_mut(id) else {
            return EBADF;
        };
        let (mut epoll, mut again, mut reported) = (std::mem::take(epoll), Vec::new(), 0);
        epoll.ready.retain(|&object| {
            let Some(&(wanted, data)) = epoll.watches.get(&object) else {
                return false;
            };
            if reported >= most || !self.is_visible(object) {
                return true;
            }
            let events = self.events(object, outside) & (wanted | ERROR | HANGUP);
            if events != 0 {
                self.reply
                    .extend(events.to_ne_bytes().into_iter().chain(data.to_ne_bytes()));
                self.offer(object, outside);
                reported += 1;
            }
            if events != 0 && wanted & ONE_SHOT != 0 {
                epoll.watches.remove(&object);
            }
            let stays = events != 0 && wanted & EDGE_TRIGGERED == 0;
            again.extend((stays || self.waits.flushed.contains(&object)).then_some(object));
            false
        });
        epoll.ready.extend(again);
        if !self.is_asking {
            self.waits.flushed.clear();
        }
        if let Some(object) = self.objects.get_mut(id) {
            *object = Object::Epoll(epoll);
        }
        reported
    }

    pub(super) fn poll(&mut self, asked: &[u8], is_due: bool, outside: &Outside<'_>) -> i64 {
        let mut ready = 0;
        for &[a, b, c, d, low, high, _, _] in asked.as_chunks().0 {
            let object = i32::from_ne_bytes([a, b, c, d]) as ObjectId;
            let wanted = u32::from(u16::from_ne_bytes([low, high])) | ERROR | HANGUP;
            let events = (self.events(object, outside) & wanted) as u16;
            self.reply
                .extend([0; 6].into_iter().chain(events.to_ne_bytes()));
            ready += i64::from(events != 0);
        }
        if ready == 0 && !is_due { EAGAIN } else { ready }
    }

    /// A server that still works may only write its packets, because they belong to what it has just decided. All other
    /// events keep their place, and the packets leave only after those that are before them.
    fn flush_only(&mut self, most: i64, outside: &Outside<'_>) -> i64 {
        let links: Vec<_> = self.links_to_flush(outside).take(most as usize).collect();
        for (object, data) in &links {
            self.waits.flushed.push(*object);
            self.reply
                .extend(OUT.to_ne_bytes().into_iter().chain(data.to_ne_bytes()));
        }
        let first = self.pending_events(outside).next().map(|it| it.0);
        self.outbox.is_before_events |= links.first().is_some_and(|it| Some(it.0) != first);
        self.waits.has_deferred = first.is_some() || self.outbox.is_before_events;
        links.len() as i64
    }

    /// Whether the server is about to write packets to the cluster bus.
    pub(super) fn has_packets_to_write(&self, outside: &Outside<'_>) -> bool {
        self.links_to_flush(outside).next().is_some()
    }

    /// The links of the bus that the event loop can write to and wants to, with their user data.
    fn links_to_flush(&self, outside: &Outside<'_>) -> impl Iterator<Item = (ObjectId, i64)> {
        let is_bus = |object| matches!(self.objects.get(object), Some(Object::Stream(it)) if outside.sockets.route(*it).port == Port::Bus);
        self.pending_events(outside)
            .filter(move |&(object, events, _)| events & OUT != 0 && is_bus(object))
            .map(|(object, _, data)| (object, data))
    }

    /// What the event loop would get now: each object with its events and its user data.
    fn pending_events(&self, outside: &Outside<'_>) -> impl Iterator<Item = (ObjectId, u32, i64)> {
        let waiting = self.tasks.get(MAIN);
        let epoll = match waiting.and_then(|main| self.objects.get(main.numbers[0] as ObjectId)) {
            Some(Object::Epoll(epoll)) => Some(epoll),
            _ => None,
        };
        epoll.into_iter().flat_map(move |epoll| {
            epoll.ready.iter().filter_map(move |&object| {
                let &(wanted, data) = epoll.watches.get(&object)?;
                let events = self.events(object, outside) & (wanted | ERROR | HANGUP);
                (events != 0).then_some((object, events, data))
            })
        })
    }

    fn events(&self, object: ObjectId, outside: &Outside<'_>) -> u32 {
        let when = |is_true: bool, events: u32| if is_true { events } else { 0 };
        match self.objects.get(object) {
            Some(Object::Stream(socket)) => {
                let socket = outside.sockets.get(*socket);
                when(!socket.received.is_empty() || socket.is_at_end, IN)
                    | when(socket.is_at_end, READ_HANGUP)
                    | when(socket.is_connected && !socket.is_full, OUT)
                    | when(
                        socket.is_at_end && self.objects.shut.contains(&object),
                        HANGUP,
                    )
                    | when(socket.error.is_some(), IN | OUT | HANGUP | READ_HANGUP)
                    | when(self.pending_error(object, outside).is_some(), ERROR)
            }
            Some(Object::Pipe(end)) => {
                let other = end.other.and_then(|other| self.objects.get(other));
                let is_full = matches!(other, Some(Object::Pipe(it)) if !it.is_private && it.received.len() + 4096 > PIPE_BYTES);
                when(!end.received.is_empty(), IN)
                    | when(!is_full, OUT)
                    | when(other.is_none(), HANGUP | READ_HANGUP)
            }
            Some(Object::Listener { waiting, .. }) => when(!waiting.is_empty(), IN),
            Some(Object::Counter(value)) => when(*value > 0, IN) | OUT,
            Some(Object::Fresh { .. } | Object::Epoll(_)) | None => 0,
        }
    }
}
