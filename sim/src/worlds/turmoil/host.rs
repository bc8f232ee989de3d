//! A node's host: its clocks and disk, and the processes that run on it one after the other.

use std::cell::{Cell, RefCell};
use std::future::{Future, poll_fn};
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Poll, Waker};

use redrill_node::{Config, Fact, Mono, Now, SleepReason};
use redrill_server::{
    Clock, Control, Disk, Ended, FileSystem, MemoryFileSystem, Observer, Replace, Server, serve,
};
use tokio::task::LocalSet;

use super::socket::HostNetwork;
use super::time::{HostTime, TICK_US};
use crate::director::plan::Plan;
use crate::log::recorder::{MIN_PAUSE_US, Recorder};
use crate::log::trace::NodeNumber;
use crate::machine::clock::HostClock;
use crate::machine::disk::HostDisk;
use crate::machine::processor::Processor;

const STATE_FILE: &str = "nodes.conf";

/// A node's host, shared by the world and the tasks that run on it.
#[derive(Debug)]
pub(super) struct NodeHost {
    pub(super) node: NodeNumber,
    pub(super) config: RefCell<Config>,
    pub(super) clock: Cell<HostClock>,
    pub(super) disk: RefCell<HostDisk>,
    /// The append-only file and the RDB file.
    pub(super) data: MemoryFileSystem,
    pub(super) control: RefCell<Control>,
    /// Whether a process was started and has not ended.
    pub(super) runs: Cell<bool>,
    /// When a `DEBUG SLEEP` is over.
    pub(super) sleeps_until_us: Cell<Option<u64>>,
    /// When a wait in `MIGRATE` becomes long enough to be recorded.
    pub(super) waits_long_us: Cell<Option<u64>>,
    pub(super) processor: RefCell<Processor>,
    /// Whether the process is frozen only because it waits for the processor.
    pub(super) is_throttled: Cell<bool>,
    starts: Cell<u32>,
    start_wanted: Cell<bool>,
    waker: RefCell<Option<Waker>>,
}

impl NodeHost {
    pub(super) fn new(node: NodeNumber, config: Config, clock: HostClock, disk: HostDisk) -> Self {
        Self {
            node,
            config: RefCell::new(config),
            clock: Cell::new(clock),
            disk: RefCell::new(disk),
            data: MemoryFileSystem::new(),
            control: RefCell::default(),
            runs: Cell::new(false),
            sleeps_until_us: Cell::new(None),
            waits_long_us: Cell::new(None),
            processor: RefCell::default(),
            is_throttled: Cell::new(false),
            starts: Cell::new(0),
            start_wanted: Cell::new(false),
            waker: RefCell::new(None),
        }
    }

    /// Writes the state file with which the run begins.
    pub(super) fn install_state(&self, text: String) {
        let mut disk = self.disk.borrow_mut();
        disk.replace(STATE_FILE, text.into_bytes());
        disk.sync(STATE_FILE);
    }

    /// Starts a process as soon as the previous one has ended.
    pub(super) fn start(&self) {
        self.runs.set(true);
        self.start_wanted.set(true);
        if let Some(waker) = self.waker.borrow_mut().take() {
            waker.wake();
        }
    }

    /// Freezes the process while it does not have the processor. Work takes no time in this world.
    pub(super) fn throttle(&self, now_us: u64) {
        let must_wait = self.processor.borrow().after_work_us(now_us, 0) > now_us;
        let control = self.control.borrow();
        if must_wait && !control.is_frozen() {
            self.is_throttled.set(true);
            control.freeze();
        } else if !must_wait && self.is_throttled.take() {
            control.thaw();
        }
    }

    /// Notes that the process has ended.
    pub(super) fn end(&self) {
        self.runs.set(false);
        self.start_wanted.set(false);
        self.sleeps_until_us.set(None);
        self.waits_long_us.set(None);
    }

    async fn wait_for_start(&self) {
        poll_fn(|context| {
            if self.start_wanted.take() {
                return Poll::Ready(());
            }
            *self.waker.borrow_mut() = Some(context.waker().clone());
            Poll::Pending
        })
        .await;
    }
}

/// Runs a process whenever the world starts one. Never returns.
pub(super) async fn run_host(
    host: Rc<NodeHost>,
    network: HostNetwork,
    plan: Rc<Plan>,
    recorder: Rc<RefCell<Recorder>>,
) {
    let time = HostTime::at_beginning();
    loop {
        host.wait_for_start().await;
        let start = host.starts.replace(host.starts.get() + 1);
        let control = Control::new();
        host.control.replace(control.clone());
        let server = Server {
            config: host.config.borrow().clone(),
            seed: plan.node_seed(host.node, start),
            network: network.clone(),
            clock: ProcessClock {
                host: Rc::clone(&host),
                time,
            },
            disk: ProcessDisk {
                append_synced_us: Cell::new(0),
                host: Rc::clone(&host),
                time,
                recorder: Rc::clone(&recorder),
            },
            observer: NodeObserver {
                host: Rc::clone(&host),
                recorder: Rc::clone(&recorder),
            },
            control,
        };
        // All tasks that a process has spawned end with it.
        let process = LocalSet::new();
        let ended = process.run_until(serve(server)).await;
        drop(process);
        if !matches!(ended, Ok(Ended::Killed)) {
            let error = ended.err().map(|error| with_sources(&error));
            (recorder.borrow_mut()).exited(time.now_us(), host.node, error);
            host.end();
        }
    }
}

fn with_sources(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(error) = source {
        text.push_str(": ");
        text.push_str(&error.to_string());
        source = error.source();
    }
    text
}

struct ProcessClock {
    host: Rc<NodeHost>,
    time: HostTime,
}

impl Clock for ProcessClock {
    fn now(&self) -> Now {
        self.host.clock.get().at(self.time.now_us())
    }

    fn sleep_until(&self, at: Mono) -> impl Future<Output = ()> + 'static {
        self.time.until(at.0)
    }
}

struct ProcessDisk {
    /// When the last background sync of the append-only file ends.
    append_synced_us: Cell<u64>,
    host: Rc<NodeHost>,
    time: HostTime,
    recorder: Rc<RefCell<Recorder>>,
}

impl ProcessDisk {
    async fn sync(&self) {
        let now_us = self.time.now_us();
        let takes_us = self.host.disk.borrow().sync_time_us(now_us);
        self.wait(now_us, takes_us).await;
    }

    async fn wait(&self, now_us: u64, takes_us: u64) {
        let node = self.host.node;
        self.recorder
            .borrow_mut()
            .waits_for_disk(now_us, node, takes_us);
        // Round to the nearest tick. Most syncs are shorter than a tick.
        self.time
            .until_tick_of(now_us + takes_us + TICK_US / 2)
            .await;
        let now_us = self.time.now_us();
        self.recorder.borrow_mut().continues(now_us, node);
    }
}

impl Disk for ProcessDisk {
    async fn load(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.host.disk.borrow().read(STATE_FILE).map(<[u8]>::to_vec))
    }

    async fn save(&self, content: Vec<u8>, replace: Replace, sync: bool) -> io::Result<()> {
        if self.host.disk.borrow().is_full() {
            return Err(io::Error::new(
                io::ErrorKind::StorageFull,
                "No space left on device",
            ));
        }
        match replace {
            Replace::InPlace => self.host.disk.borrow_mut().overwrite(STATE_FILE, content),
            Replace::Atomic => {
                if sync {
                    self.sync().await;
                }
                self.host.disk.borrow_mut().replace(STATE_FILE, content);
                if sync {
                    self.host.disk.borrow_mut().sync(STATE_FILE);
                }
                return Ok(());
            }
        }
        if sync {
            self.sync().await;
            self.host.disk.borrow_mut().sync(STATE_FILE);
        }
        Ok(())
    }

    fn append_sync_begins(&self) {
        let now_us = self.time.now_us();
        let takes_us = self.host.disk.borrow().sync_time_us(now_us);
        self.append_synced_us.set(now_us + takes_us);
    }

    async fn ready_to_append(&self) {
        let now_us = self.time.now_us();
        let left_us = self.append_synced_us.get().saturating_sub(now_us);
        if left_us >= TICK_US {
            self.wait(now_us, left_us).await;
        }
    }

    /// The host keeps the settings themselves, and no text.
    fn edit_file(&self, _: &std::path::Path, _: &mut dyn FnMut(&str) -> String) -> io::Result<()> {
        let config = self
            .host
            .control
            .borrow()
            .with_node(|node| node.config().clone());
        self.host
            .config
            .replace(config.ok_or(io::ErrorKind::NotFound)?);
        Ok(())
    }

    fn files(&self) -> Arc<dyn FileSystem> {
        Arc::new(self.host.data.clone())
    }

    async fn run_blocking<T: 'static>(&self, work: impl FnOnce() -> T + 'static) -> T {
        self.sync().await;
        work()
    }

    fn run_in_background<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Option<T>> + 'static {
        let now_us = self.time.now_us();
        let takes_us = self.host.disk.borrow().sync_time_us(now_us);
        let done = self.time.until_tick_of(now_us + takes_us + TICK_US / 2);
        async move {
            done.await;
            Some(work())
        }
    }
}

struct NodeObserver {
    host: Rc<NodeHost>,
    recorder: Rc<RefCell<Recorder>>,
}

impl Observer for NodeObserver {
    fn fact(&self, at: Now, fact: Fact) {
        self.recorder
            .borrow_mut()
            .fact(at.mono.0, self.host.node, fact);
    }

    fn state_loaded(&self, at: Now, content: Option<&[u8]>) {
        self.recorder
            .borrow_mut()
            .state_loaded(at.mono.0, self.host.node, content);
    }

    fn state_saving(&self, _: Now, content: &[u8], _: bool) {
        let (current_epoch, last_vote_epoch) = epochs_in(content);
        let mut recorder = self.recorder.borrow_mut();
        recorder.state_saving(self.host.node, current_epoch, last_vote_epoch);
    }

    fn state_saved(&self, at: Now, sync: bool) {
        self.recorder
            .borrow_mut()
            .state_saved(at.mono.0, self.host.node, sync);
    }

    fn sleeping(&self, at: Now, until: Mono, why: SleepReason) {
        self.host.sleeps_until_us.set(Some(until.0));
        let (now_us, for_us) = (at.mono.0, until.0.saturating_sub(at.mono.0));
        let mut recorder = self.recorder.borrow_mut();
        recorder.sleeps(now_us, self.host.node, for_us, why);
    }

    fn waiting(&self, at: Now, is_waiting: bool) {
        let long_us = is_waiting.then_some(at.mono.0 + MIN_PAUSE_US);
        self.host.waits_long_us.set(long_us);
        if !is_waiting {
            let mut recorder = self.recorder.borrow_mut();
            recorder.continues(at.mono.0, self.host.node);
        }
    }
}

/// `currentEpoch` and `lastVoteEpoch` from the last line of a state file.
fn epochs_in(content: &[u8]) -> (u64, u64) {
    let text = String::from_utf8_lossy(content);
    let last = text.lines().next_back().unwrap_or_default();
    let mut words = last.split(' ').skip(1);
    let mut after = |name| {
        words.find(|&word| word == name)?;
        words.next()?.parse().ok()
    };
    (
        after("currentEpoch").unwrap_or(0),
        after("lastVoteEpoch").unwrap_or(0),
    )
}
