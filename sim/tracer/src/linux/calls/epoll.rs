//! An epoll has two halves. Linux watches its own descriptors, and we watch our objects in the same way: a change puts a
//! watch into a queue, and `epoll_wait` looks whether it is still ready.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::{Rc, Weak};

use litemap::LiteMap;
use rustc_hash::FxHashMap;

use super::poll::{masked, timeout_of_ms};
use crate::Network;
use crate::linux::call::{Answer, Call, Event, Outcome, returns, waits};
use crate::linux::descriptors::{Descriptor, ObjectId};
use crate::linux::{Errno, Tracer};

/// The size of an `epoll_event`.
const EVENT_BYTES: usize = 12;

const ALWAYS: u32 = (libc::EPOLLERR | libc::EPOLLHUP) as u32;

pub(in crate::linux) type WatchKey = (i32, ObjectId);

#[derive(Default)]
pub(in crate::linux) struct Epoll {
    watches: FxHashMap<WatchKey, Watch>,
    queued: VecDeque<WatchKey>,
    /// The epolls that this one watches, by descriptor, with the data of their event.
    inner: LiteMap<i32, (Weak<RefCell<Epoll>>, u64)>,
    /// The number of local changes at which Linux's half had no events.
    quiet_at: Option<u64>,
}

struct Watch {
    events: u32,
    data: u64,
    is_queued: bool,
}

impl Epoll {
    /// Returns whether it still has that watch.
    pub(in crate::linux) fn queue(&mut self, key: WatchKey) -> bool {
        let Some(watch) = self.watches.get_mut(&key) else {
            return false;
        };
        if !std::mem::replace(&mut watch.is_queued, true) {
            self.queued.push_back(key);
        }
        true
    }

    pub(in crate::linux) fn forget(&mut self, key: WatchKey) {
        if self.watches.remove(&key).is_some_and(|it| it.is_queued) {
            self.queued.retain(|it| *it != key);
        }
    }
}

impl Tracer {
    fn epoll_of(&mut self, call: &Call) -> Result<Rc<RefCell<Epoll>>, Errno> {
        match self.descriptor(call, call.int(0))? {
            Descriptor::Epoll(epoll) => Ok(epoll),
            _ => Err(libc::EINVAL),
        }
    }

    pub(super) fn epoll_control(&mut self, call: &mut Call) -> Answer {
        let (shared, operation, fd) = (self.epoll_of(call)?, call.int(1), call.int(2));
        let (events, data) = match operation {
            libc::EPOLL_CTL_DEL => (0, 0),
            _ => (
                call.int_at(call.arguments[3])? as u32,
                call.words::<1>(call.arguments[3] + 4)?[0],
            ),
        };
        let key = match self.descriptor(call, fd)? {
            Descriptor::Own(object) => (fd, object),
            other => {
                self.schedule.local_changes += 1;
                let Descriptor::Epoll(inner) = other else {
                    return Ok(Outcome::Passes);
                };
                call.make_own()?;
                shared.borrow_mut().inner.remove(&fd);
                let watch = (events & libc::EPOLLIN as u32 != 0)
                    .then(|| (fd, (Rc::downgrade(&inner), data)));
                shared.borrow_mut().inner.extend(watch);
                return returns(0);
            }
        };
        let mut epoll = shared.borrow_mut();
        match (operation, epoll.watches.contains_key(&key)) {
            (libc::EPOLL_CTL_ADD, true) => return Err(libc::EEXIST),
            (libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, false) => return Err(libc::ENOENT),
            (libc::EPOLL_CTL_ADD, false) => self.objects.watch(&shared, key),
            (libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, true) => epoll.forget(key),
            _ => return Err(libc::EINVAL),
        }
        if operation != libc::EPOLL_CTL_DEL {
            let (events, is_queued) = (events | ALWAYS, false);
            epoll.watches.insert(
                key,
                Watch {
                    events,
                    data,
                    is_queued,
                },
            );
            epoll.queue(key);
            self.objects.changes += 1;
        }
        returns(0)
    }

    pub(super) fn has_own_events(&mut self, epoll: &RefCell<Epoll>, network: &dyn Network) -> bool {
        let epoll = epoll.borrow();
        let wanted = |key| epoll.watches.get(key).map_or(0, |it| it.events);
        (epoll.queued.iter()).any(|key| self.events_of(key.1, network) as u32 & wanted(key) != 0)
            || (epoll.inner.values().filter_map(|it| it.0.upgrade()))
                .any(|it| self.has_own_events(&it, network))
    }

    fn take_own_events(
        &mut self,
        epoll: &mut Epoll,
        most: usize,
        network: &dyn Network,
    ) -> Vec<(u32, u64)> {
        let mut found = Vec::new();
        for _ in 0..epoll.queued.len() {
            let Some(key) = (found.len() < most)
                .then(|| epoll.queued.pop_front())
                .flatten()
            else {
                break;
            };
            let Some(watch) = epoll.watches.get_mut(&key) else {
                continue;
            };
            watch.is_queued = false;
            if let events @ 1.. = self.events_of(key.1, network) as u32 & watch.events {
                found.push((events, watch.data));
                if watch.events & libc::EPOLLONESHOT as u32 != 0 {
                    watch.events = 0;
                } else if watch.events & libc::EPOLLET as u32 == 0 {
                    epoll.queue(key);
                }
            }
        }
        for (inner, data) in epoll.inner.values() {
            if found.len() < most
                && inner
                    .upgrade()
                    .is_some_and(|it| self.has_own_events(&it, network))
            {
                found.push((libc::EPOLLIN as u32, *data));
            }
        }
        found
    }

    pub(super) fn epoll_wait(&mut self, call: &mut Call, network: &dyn Network) -> Answer {
        let (epoll, [fd, address, most, timeout, mask, _]) = (self.epoll_of(call)?, call.arguments);
        let most = usize::try_from(most as i32)
            .ok()
            .filter(|it| *it > 0)
            .ok_or(libc::EINVAL)?;
        let (timeout_ns, mask) = match call.number {
            libc::SYS_epoll_wait => (timeout_of_ms(timeout as i32), 0),
            libc::SYS_epoll_pwait => (timeout_of_ms(timeout as i32), mask),
            _ => (call.time_ns(timeout, 1)?, mask),
        };
        let (mut epoll, mut found) = (epoll.borrow_mut(), 0);
        if epoll.quiet_at != Some(self.schedule.local_changes) {
            found = call.make(libc::SYS_epoll_wait, &[fd, address, most as u64, 0])? as usize;
            epoll.quiet_at = (found == 0).then_some(self.schedule.local_changes);
        }
        let own = self.take_own_events(&mut epoll, most - found, network);
        let bytes = own
            .iter()
            .flat_map(|(events, data)| events.to_ne_bytes().into_iter().chain(data.to_ne_bytes()));
        if !own.is_empty() {
            call.put(
                address + (found * EVENT_BYTES) as u64,
                &Vec::from_iter(bytes),
            )?;
        }
        match self.waits_until(call, found + own.len(), timeout_ns) {
            Some(until_ns) => waits(Event::Local, until_ns, masked(mask)),
            None => returns(found + own.len()),
        }
    }
}
