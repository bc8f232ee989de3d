//! Ends a thread that never gives its turn back. The tracer cannot do that, because it waits for the thread.
//!
//! We count our checks and the thread's CPU time, not real time. So a busy or suspended machine does not make a thread look stuck.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{fs, io};

use redrill_process::system_call_name;

use super::sys::Thread;
use crate::{ProgramId, Stuck};

const LOOK_EVERY: Duration = Duration::from_millis(100);
const HANGS_AFTER_LOOKS: u32 = 30;

/// Ticks of 10 ms. A program may have much to compile.
const SPINS_AFTER_TICKS: u64 = 2_000;

pub(super) struct Watchdog {
    turn: Arc<Turn>,
    /// The name of the call in which a thread hung; `None` if it spun.
    verdicts: Receiver<Option<&'static str>>,
    /// Dropping it ends the watchdog.
    _alive: Sender<()>,
}

#[derive(Default)]
struct Turn {
    /// The real ids of the process and of the thread, 32 bits each.
    owner: AtomicU64,
    stops: AtomicU64,
}

impl Watchdog {
    pub(super) fn start() -> io::Result<Self> {
        let ((_alive, ends), (tell, verdicts)) = (mpsc::channel(), mpsc::channel());
        let turn = Arc::<Turn>::default();
        let watched = Arc::downgrade(&turn);
        std::thread::Builder::new().spawn(move || keep_watch(&watched, &ends, &tell))?;
        Ok(Self {
            turn,
            verdicts,
            _alive,
        })
    }

    pub(super) fn watch(&self, ids: Option<(Thread, Thread)>) {
        let owner = ids.map_or(0, |(process, it)| (process.0 as u64) << 32 | it.0 as u64);
        self.turn.owner.store(owner, Relaxed);
        self.note_progress();
    }

    pub(super) fn note_progress(&self) {
        self.turn.stops.fetch_add(1, Relaxed);
    }

    pub(super) fn verdict(&self, program: ProgramId) -> Result<(), Stuck> {
        match self.verdicts.try_recv() {
            Ok(Some(call)) => Err(Stuck::Hangs(program, call)),
            Ok(None) => Err(Stuck::Spins(program)),
            Err(_) => Ok(()),
        }
    }
}

fn keep_watch(turn: &Weak<Turn>, ends: &Receiver<()>, tell: &Sender<Option<&'static str>>) {
    let (mut last_stops, mut first_ticks, mut asleep) = (0, None, 0);
    while ends.recv_timeout(LOOK_EVERY) == Err(RecvTimeoutError::Timeout)
        && let Some(turn) = turn.upgrade()
    {
        let (owner, stops) = (turn.owner.load(Relaxed), turn.stops.load(Relaxed));
        if std::mem::replace(&mut last_stops, stops) != stops || owner == 0 {
            (first_ticks, asleep) = (None, 0);
            continue;
        }
        let (process, thread) = (Thread((owner >> 32) as i32), Thread(owner as i32));
        let Some((state, ticks)) = state_of(thread) else {
            continue;
        };
        asleep = if state == 'S' { asleep + 1 } else { 0 };
        if state == 'Z' {
            reap_other_threads(process);
        } else if asleep == HANGS_AFTER_LOOKS {
            let _ = tell.send(Some(call_of(thread).unwrap_or("a system call")));
            process.signal(None, libc::SIGKILL, None);
        } else if ticks.saturating_sub(*first_ticks.get_or_insert(ticks)) > SPINS_AFTER_TICKS {
            let _ = tell.send(None);
            process.signal(None, libc::SIGKILL, None);
        }
    }
}

/// The letter of a thread's state, and its ticks of the processor.
pub(super) fn state_of(thread: Thread) -> Option<(char, u64)> {
    let text = fs::read(format!("/proc/{0}/task/{0}/stat", thread.0)).ok()?;
    let text = String::from_utf8_lossy(&text);
    // The name in parentheses may contain anything.
    let mut fields = text.rsplit_once(") ")?.1.split(' ');
    let state = fields.next()?.chars().next()?;
    let ticks = fields
        .skip(10)
        .take(2)
        .filter_map(|it| it.parse::<u64>().ok());
    Some((state, ticks.sum()))
}

fn call_of(thread: Thread) -> Option<&'static str> {
    let text = fs::read_to_string(format!("/proc/{}/syscall", thread.0)).ok()?;
    system_call_name(text.split(' ').next()?.parse().ok()?)
}

/// If a process was killed while the tracer waits for its first thread, that wait ends only after this.
fn reap_other_threads(process: Thread) {
    let entries = fs::read_dir(format!("/proc/{}/task", process.0))
        .into_iter()
        .flatten();
    let threads = entries.filter_map(|it| it.ok()?.file_name().to_str()?.parse().ok().map(Thread));
    for thread in threads.filter(|it| *it != process && state_of(*it).is_some_and(|it| it.0 == 'Z'))
    {
        thread.try_wait();
    }
}
