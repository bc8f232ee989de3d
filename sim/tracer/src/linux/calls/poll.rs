//! `poll` and `select`. We know which of our objects are ready, and the thread asks Linux about the other descriptors.

use crate::Network;
use crate::linux::call::{Answer, Call, Event, OnSignal, returns, waits};
use crate::linux::descriptors::{Descriptor, ObjectId};
use crate::linux::loader::{SCRATCH, SCRATCH_BYTES};
use crate::linux::{Errno, Tracer};

const MOST_DESCRIPTORS: usize = SCRATCH_BYTES / 8;

/// A `pollfd`.
#[derive(Clone, Copy)]
struct Entry {
    fd: i32,
    wanted: i16,
    ready: i16,
}

fn decode(bytes: &[u8]) -> Vec<Entry> {
    let entry = |&[a, b, c, d, e, f, g, h]: &[u8; 8]| Entry {
        fd: i32::from_ne_bytes([a, b, c, d]),
        wanted: i16::from_ne_bytes([e, f]),
        ready: i16::from_ne_bytes([g, h]),
    };
    bytes.as_chunks().0.iter().map(entry).collect()
}

fn encode(entries: &[Entry]) -> Vec<u8> {
    let word = |it: &Entry| {
        u64::from(it.fd as u32)
            | u64::from(it.wanted as u16) << 32
            | u64::from(it.ready as u16) << 48
    };
    entries
        .iter()
        .map(word)
        .flat_map(u64::to_ne_bytes)
        .collect()
}

/// Asks Linux whether one descriptor is ready.
pub(super) fn is_ready(call: &mut Call, fd: i32, wanted: i16) -> Result<bool, Errno> {
    Ok(ask_linux(
        call,
        &[Entry {
            fd,
            wanted,
            ready: 0,
        }],
    )?[0]
        .ready
        != 0)
}

fn ask_linux(call: &mut Call, entries: &[Entry]) -> Result<Vec<Entry>, Errno> {
    call.put(SCRATCH, &encode(entries))?;
    match call.make(libc::SYS_poll, &[SCRATCH, entries.len() as u64, 0]) {
        Ok(0) | Err(libc::EINTR) => Ok(entries.to_vec()),
        result => result
            .and_then(|_| call.bytes(SCRATCH, entries.len() * 8))
            .map(|it| decode(&it)),
    }
}

/// The mask of signals is at this address, unless that is 0.
pub(super) const fn masked(address: u64) -> OnSignal {
    match address {
        0 => OnSignal::Fails,
        _ => OnSignal::FailsUnless(address),
    }
}

pub(super) fn timeout_of_ms(timeout_ms: i32) -> Option<i64> {
    (timeout_ms >= 0).then(|| i64::from(timeout_ms) * 1_000_000)
}

impl Tracer {
    /// The events of `poll`, which are also those of `epoll`.
    pub(super) fn events_of(&mut self, object: ObjectId, network: &dyn Network) -> i16 {
        match self.timers.unread(object) {
            Some(0) => 0,
            Some(_) => libc::POLLIN,
            None => self.events_of_socket(object, network),
        }
    }

    /// Returns what can change the result.
    fn fill_in(
        &mut self,
        call: &mut Call,
        entries: &mut [Entry],
        network: &dyn Network,
    ) -> Result<Event, Errno> {
        let mut of_linux = Vec::new();
        for (index, entry) in entries.iter_mut().enumerate() {
            let descriptor = (entry.fd >= 0).then(|| self.descriptor(call, entry.fd));
            let events = match &descriptor {
                None => 0,
                Some(Err(_)) => libc::POLLNVAL,
                Some(Ok(Descriptor::Own(object))) => self.events_of(*object, network),
                Some(Ok(other)) => {
                    of_linux.push(index);
                    let is_ready =
                        matches!(other, Descriptor::Epoll(it) if self.has_own_events(it, network));
                    if is_ready { libc::POLLIN } else { 0 }
                }
            };
            entry.ready = events & (entry.wanted | libc::POLLERR | libc::POLLHUP | libc::POLLNVAL);
        }
        if of_linux.is_empty() {
            return Ok(Event::Own);
        }
        if call.quiet_at != Some(self.schedule.local_changes) {
            let asked = Vec::from_iter(of_linux.iter().map(|it| Entry {
                ready: 0,
                ..entries[*it]
            }));
            for (index, answer) in of_linux.into_iter().zip(ask_linux(call, &asked)?) {
                entries[index].ready |= answer.ready;
            }
            call.quiet_at = Some(self.schedule.local_changes);
        }
        Ok(Event::Local)
    }

    /// How long a call that has found this many events waits; `None` if it returns now.
    pub(super) fn waits_until(
        &mut self,
        call: &mut Call,
        found: usize,
        mut timeout_ns: Option<i64>,
    ) -> Option<i64> {
        if found > 0 || timeout_ns != Some(0) {
            self.note_work(call);
        } else if !call.has_waited {
            timeout_ns = Some(self.idle_pause_ns(call));
        }
        let until_ns = call.deadline_after(timeout_ns);
        if found == 0 && until_ns > self.clock.now_ns() {
            return Some(until_ns);
        }
        self.note_time_left(call, until_ns);
        None
    }

    pub(super) fn poll(&mut self, call: &mut Call, network: &dyn Network) -> Answer {
        let (address, count) = (call.arguments[0], call.arguments[1] as u32 as usize);
        if count > MOST_DESCRIPTORS {
            return Err(libc::EINVAL);
        }
        let (timeout_ns, mask) = match call.number {
            libc::SYS_poll => (timeout_of_ms(call.int(2)), 0),
            _ => (call.time_ns(call.arguments[2], 1)?, call.arguments[3]),
        };
        let mut entries = decode(&call.bytes(address, count * 8)?);
        let event = self.fill_in(call, &mut entries, network)?;
        let found = entries.iter().filter(|it| it.ready != 0).count();
        call.put(address, &encode(&entries))?;
        match self.waits_until(call, found, timeout_ns) {
            Some(until_ns) => waits(event, until_ns, masked(mask)),
            None => returns(found),
        }
    }

    pub(super) fn select(&mut self, call: &mut Call, network: &dyn Network) -> Answer {
        /// For each of the three sets: what it asks for, and what else puts a descriptor into it.
        const SETS: [(i16, i16); 3] = [
            (libc::POLLIN, libc::POLLHUP | libc::POLLERR),
            (libc::POLLOUT, libc::POLLERR),
            (libc::POLLPRI, 0),
        ];
        let count = usize::try_from(call.int(0))
            .map_err(|_| libc::EINVAL)?
            .min(MOST_DESCRIPTORS / 3);
        let (timeout_ns, mask) = match (call.number, call.arguments[5]) {
            (libc::SYS_select, _) => (call.time_ns(call.arguments[4], 1_000)?, 0),
            (_, 0) => (call.time_ns(call.arguments[4], 1)?, 0),
            (_, at) => (call.time_ns(call.arguments[4], 1)?, call.words::<1>(at)?[0]),
        };
        let sets = Vec::from_iter(
            call.arguments[1..]
                .iter()
                .copied()
                .zip(SETS)
                .filter(|it| it.0 != 0),
        );
        let (size, mut entries) = (count.div_ceil(64) * 8, Vec::new());
        for &(address, (wanted, _)) in &sets {
            let bits = call.bytes(address, size)?;
            let fds = (0..count).filter(|fd| bits[fd / 8] >> (fd % 8) & 1 != 0);
            entries.extend(fds.map(|fd| Entry {
                fd: fd as i32,
                wanted,
                ready: 0,
            }));
        }
        let event = self.fill_in(call, &mut entries, network)?;
        if entries.iter().any(|it| it.ready & libc::POLLNVAL != 0) {
            return Err(libc::EBADF);
        }
        entries.retain(|it| {
            SETS.iter()
                .any(|set| set.0 == it.wanted && it.ready & (set.0 | set.1) != 0)
        });
        if let Some(until_ns) = self.waits_until(call, entries.len(), timeout_ns) {
            return waits(event, until_ns, masked(mask));
        }
        for (address, (wanted, _)) in sets {
            let mut bits = vec![0; size];
            for fd in entries
                .iter()
                .filter(|it| it.wanted == wanted)
                .map(|it| it.fd as usize)
            {
                bits[fd / 8] |= 1 << (fd % 8);
            }
            call.put(address, &bits)?;
        }
        returns(entries.len())
    }
}
