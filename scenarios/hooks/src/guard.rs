//! Keeps a thread, and those that it starts, away from some real ports. The other threads of the process can still use them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use crate::mark;

static BANS: Mutex<Bans> = Mutex::new(Bans {
    by_mark: BTreeMap::new(),
    last_mark: 0,
});

/// A ban stays after its guard, because a thread can outlive that.
struct Bans {
    by_mark: BTreeMap<usize, Arc<Ban>>,
    last_mark: usize,
}

struct Ban {
    ports: BTreeSet<u16>,
    on_refusal: fn(SocketAddr),
    refused: OnceLock<SocketAddr>,
    is_confined: AtomicBool,
}

pub struct Guard(Arc<Ban>);

fn bans() -> MutexGuard<'static, Bans> {
    BANS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Guard {
    /// From now on, `connect` fails with `EACCES` for these ports of any host. `None` if too many guards exist.
    pub fn this_thread(ports: BTreeSet<u16>, on_refusal: fn(SocketAddr)) -> Option<Self> {
        let mut bans = bans();
        let mut marks = (bans.last_mark + 1..=mark::HIGHEST).chain(1..=bans.last_mark);
        let free = marks.find(|mark| {
            bans.by_mark
                .get(mark)
                .is_none_or(|ban| Arc::strong_count(ban) == 1)
        })?;
        let ban = Arc::new(Ban {
            ports,
            on_refusal,
            refused: OnceLock::new(),
            is_confined: AtomicBool::new(false),
        });
        bans.by_mark.insert(free, Arc::clone(&ban));
        bans.last_mark = free;
        mark::set(free);
        Some(Self(ban))
    }

    /// Also refuses all other hosts. That is not reported.
    pub fn confine(&self) {
        self.0.is_confined.store(true, Ordering::Relaxed);
    }

    /// The first address.
    #[must_use]
    pub fn refused(&self) -> Option<SocketAddr> {
        self.0.refused.get().copied()
    }
}

pub(crate) fn refuses(to: SocketAddr) -> bool {
    let own = Some(mark::get()).filter(|mark| *mark != 0);
    let Some(ban) = own.and_then(|mark| bans().by_mark.get(&mark).cloned()) else {
        return false;
    };
    if !ban.ports.contains(&to.port()) {
        return ban.is_confined.load(Ordering::Relaxed) && !is_local(to);
    }
    ban.refused.get_or_init(|| to);
    (ban.on_refusal)(to);
    true
}

pub(crate) const fn is_local(to: SocketAddr) -> bool {
    to.ip().to_canonical().is_loopback() || to.ip().is_unspecified()
}
