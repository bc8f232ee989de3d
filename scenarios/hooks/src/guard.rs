//! Keeps a thread, and those that it starts, away from some real ports. Other tests of the same process can still use them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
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
        });
        bans.by_mark.insert(free, Arc::clone(&ban));
        bans.last_mark = free;
        mark::set(free);
        Some(Self(ban))
    }

    /// The first address.
    #[must_use]
    pub fn refused(&self) -> Option<SocketAddr> {
        self.0.refused.get().copied()
    }
}

pub(crate) fn refuses(to: SocketAddr) -> bool {
    let own = Some(mark::get()).filter(|mark| *mark != 0);
    let ban = own.and_then(|mark| bans().by_mark.get(&mark).cloned());
    let Some(ban) = ban.filter(|ban| ban.ports.contains(&to.port())) else {
        return false;
    };
    ban.refused.get_or_init(|| to);
    (ban.on_refusal)(to);
    true
}
