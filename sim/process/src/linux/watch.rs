//! Tells a process that has died, spins or hangs from one that only waits for a busy machine.

use std::time::{Duration, Instant};

use crate::Turn;

/// A turn may use the processor for this many ticks of 10 ms.
const SPINS_AFTER_TICKS: u64 = 500;

/// A process hangs if all its threads sleep or are stopped at this many looks in succession, about 3 s. We count looks and not time, so
/// that a suspended redrill does not blame its servers.
const HANGS_AFTER_LOOKS: u32 = 150;

pub(super) struct Watch {
    pid: u32,
    first_ticks: Option<u64>,
    asleep: u32,
}

/// What `/proc` says about a process or a thread.
struct Stat {
    state: char,
    ticks: u64,
}

impl Stat {
    fn read(path: impl AsRef<std::path::Path>) -> Option<Self> {
        let text = std::fs::read(path).ok()?;
        let text = String::from_utf8_lossy(&text);
        // The name in parentheses may contain anything.
        let mut fields = text.rsplit_once(") ")?.1.split(' ');
        let state = fields.next()?.chars().next()?;
        let user_and_system = fields.skip(10).take(2);
        let ticks = user_and_system
            .filter_map(|it| it.parse::<u64>().ok())
            .sum();
        (!matches!(state, 'Z' | 'X')).then_some(Self { state, ticks })
    }
}

impl Watch {
    pub(super) const fn of(pid: u32) -> Self {
        Self {
            pid,
            first_ticks: None,
            asleep: 0,
        }
    }

    /// Whether a thread of the process has ended. 0 is no thread.
    pub(super) fn end_of(&self, thread: u32) -> Option<Turn> {
        (thread != 0 && has_ended(self.pid, thread)).then(|| match has_ended(self.pid, self.pid) {
            true => Turn::Died,
            false => Turn::ThreadEnded,
        })
    }

    /// Why we should not wait any longer.
    pub(super) fn look(&mut self) -> Option<Turn> {
        let Some(process) = Stat::read(format!("/proc/{}/stat", self.pid)) else {
            return Some(Turn::Died);
        };
        let first_ticks = *self.first_ticks.get_or_insert(process.ticks);
        if process.ticks.saturating_sub(first_ticks) > SPINS_AFTER_TICKS {
            return Some(Turn::Spins);
        }
        let threads = std::fs::read_dir(format!("/proc/{}/task", self.pid)).ok()?;
        let mut threads = threads.filter_map(|it| Stat::read(it.ok()?.path().join("stat")));
        self.asleep = match threads.all(|thread| matches!(thread.state, 'S' | 'T')) {
            true => self.asleep + 1,
            false => 0,
        };
        (self.asleep >= HANGS_AFTER_LOOKS).then_some(Turn::Hangs)
    }
}

fn has_ended(pid: u32, thread: u32) -> bool {
    Stat::read(format!("/proc/{pid}/task/{thread}/stat")).is_none()
}

pub(super) fn wait_for_end(pid: u32) {
    let began = Instant::now();
    while !has_ended(pid, pid) && began.elapsed() < Duration::from_secs(10) {
        std::thread::sleep(super::LOOK_FOR_END_EVERY);
    }
}
