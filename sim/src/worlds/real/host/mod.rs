//! The host of a node: its disk, clock and processor, and the servers that run on it one after the other.

mod records;
mod views;

use redrill_node::{Config, KeyspaceChange, SavedState};
use redrill_process::Launch;

use super::folder::{Folder, STATE_FILE};
use super::kernel::{Activity, Boot, Kernel, Outside};
use super::observer::{Need, Observer, Traffic};
use super::questions::{Connections, NoStatus, Questions};
use super::server_log::ServerLog;
use super::{Shared, config};
use crate::director::status::ServerStatus;
use crate::log::recorder::MIN_PAUSE_US;
use crate::log::trace::{NodeNumber, PauseKind};
use crate::machine::clock::HostClock;
use crate::machine::processor::Processor;
use crate::machine::tcp::NEVER;
use crate::scenario::CrashKind;
use crate::worlds::failure::EndlessLoop;

pub(super) struct Host {
    node: NodeNumber,
    pub(super) config: Config,
    pub(super) folder: Folder,
    pub(super) clock: HostClock,
    pub(super) processor: Processor,
    pub(super) server: Option<Running>,
    starts: u32,
    pub(super) endless_loop: Option<EndlessLoop>,
}

/// A process, and what we know about it.
pub(super) struct Running {
    pub(super) kernel: Kernel,
    pub(super) traffic: Traffic,
    pub(super) observer: Observer,
    connections: Connections,
    log: ServerLog,
    /// Its last answer.
    pub(super) status: Option<ServerStatus>,
    pub(super) is_frozen: bool,
    /// Since when its event loop has not waited for events, µs.
    busy_since_us: Option<u64>,
    /// Why it is paused, if we have recorded that.
    pub(super) pause: Option<PauseKind>,
    compared: views::Compared,
}

impl Running {
    /// Adds what we know, and what its answers do not say.
    pub(super) fn complete_status(&mut self) {
        if let Some(ServerStatus { info, .. }) = &mut self.status {
            info.is_out_of_memory = Some(self.observer.refusals.out_of_memory);
            info.lacks_replicas = Some(self.observer.refusals.too_few_replicas);
            info.is_busy = Some(self.pause == Some(PauseKind::Script));
            info.unfinished_copies = Some(self.observer.copies);
            info.is_refused = Some(self.observer.is_refused);
            info.has_evicted = self.observer.has_evicted.then_some(true);
            info.bus_bytes_sent = Some(self.traffic.bus_bytes);
        }
    }
}

impl Host {
    pub(super) fn new(node: NodeNumber, config: Config, folder: Folder, clock: HostClock) -> Self {
        let (processor, server, starts) = (Processor::default(), None, 0);
        Self {
            node,
            config,
            folder,
            clock,
            processor,
            server,
            starts,
            endless_loop: None,
        }
    }

    pub(super) fn start(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        let server = run
            .servers
            .of(self.config.engine)
            .ok_or("an engine has no server")?;
        let mut config = self.config.clone();
        config.set_engine(server.build.engine);
        let text = config::text(&config, self.node, run);
        let launch = Launch::server(&server.path, "-", &self.folder.path);
        let seed = run.plan.node_seed(self.node, self.starts).0;
        let boot = Boot {
            now_us: run.now_us,
            wall_ms: self.clock.at(0).wall.0,
            seed: xxhash_rust::xxh3::xxh3_64(&seed),
        };
        let kernel = Kernel::start(self.node, &launch, text.as_bytes(), boot);
        let kernel =
            kernel.map_err(|error| format!("cannot start {}: {error}", server.path.display()))?;
        let content = self.folder.disk.read(STATE_FILE);
        run.recorder
            .borrow_mut()
            .state_loaded(run.now_us, self.node, content);
        let state = content.and_then(|it| SavedState::parse(it).ok()?);
        self.starts += 1;
        self.server = Some(Running {
            kernel,
            traffic: Traffic::default(),
            observer: Observer::new(self.node, &config, boot.wall_ms, state),
            connections: Connections::default(),
            log: ServerLog::default(),
            status: None,
            is_frozen: false,
            busy_since_us: None,
            pause: None,
            compared: views::Compared::default(),
        });
        self.run(run)
    }

    /// When to call [`Self::run`].
    pub(super) fn next_us(&self, now_us: u64) -> u64 {
        let Some(server) = self.server.as_ref().filter(|it| !it.is_frozen) else {
            return NEVER;
        };
        let unrecorded = server.busy_since_us.filter(|_| server.pause.is_none());
        let next_us = unrecorded.map_or(NEVER, |since_us| since_us + MIN_PAUSE_US);
        match next_us.min(server.kernel.next_us()) {
            NEVER => NEVER,
            next_us => self.processor.after_work_us(next_us.max(now_us), 0),
        }
    }

    /// Lets the server run until it waits, and records what it has done.
    pub(super) fn run(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        if let Some(Err(turn)) = self.with_kernel(run, Kernel::run) {
            return Err(self.stuck(turn, run));
        }
        self.observe(Need::Nothing, run)
    }

    /// Records what has changed. `wanted`: this much of the status must be that of this moment.
    pub(super) fn observe(&mut self, wanted: Need, run: &mut Shared<'_>) -> Result<(), String> {
        let Some(server) = &mut self.server else {
            return Ok(());
        };
        server.observer.ask_soon(wanted.max(run.least_need));
        if !self.folder.saves.is_empty() {
            server.observer.ask_soon(Need::Table);
        }
        if server.connections.take_news(&mut server.kernel) {
            server.observer.ask_soon(Need::Info);
        }
        server
            .observer
            .listen(&mut server.traffic, &run.access, run.now_us);
        // As a shared library, jemalloc starts them past the shim. They never get a turn, and the server waits for them:
        // mostly at once, but sometimes after another answer.
        let waits_at_once = server.observer.starts_allocator_threads()
            && matches!(server.kernel.activity(), Activity::Computes);
        if waits_at_once
            || server.observer.has_allocator_threads && server.pause == Some(PauseKind::Script)
        {
            let what = "waits for a thread of jemalloc, which redrill cannot simulate";
            return Err(self.problem(what, "Leave `CONFIG SET jemalloc-bg-thread` out.", run));
        }
        server.observer.rewrites.save(&mut self.config);
        run.history.misses_writes |= server.traffic.has_encrypted_program;
        self.record_log(run);
        let need = self.need();
        let last = self.server.as_ref().filter(|_| need == Need::Info);
        let last = last.and_then(|it| it.status.clone());
        let answer = self.ask(run, |questions, observer, history| {
            // Newer servers show their table while they load their files, but their data are not whole yet.
            let answer = (need > Need::Nothing).then(|| {
                match !observer.has_answered() && questions.persistence_has("loading:1") {
                    true => Err(NoStatus::Loading),
                    false => questions.status(last.as_ref()),
                }
            });
            match &answer {
                Some(Ok((status, has_table))) => {
                    observer.conclude_from((status, *has_table), history, questions);
                }
                Some(Err(_)) | None => observer.conclude(history, questions),
            }
            answer
        })?;
        let answer = answer.flatten();
        let has_table = matches!(answer, Some(Ok((_, true))));
        let no_status = self.keep_status(answer.map(|it| it.map(|(status, _)| status)));
        if let Some(NoStatus::Unreadable(why)) = &no_status {
            return Err(self.problem(
                &format!("gives an answer that redrill cannot read: {why}"),
                "",
                run,
            ));
        }
        self.record_pause(no_status, run);
        self.record(run);
        if has_table {
            self.compare_views(false, run)?;
        }
        self.record_limits(run);
        self.check_space(run)?;
        self.check_life(run)
    }

    /// What to ask the server for now.
    fn need(&mut self) -> Need {
        let server = self.server.as_mut().filter(|it| it.kernel.can_be_asked());
        server.map_or(Need::Nothing, |it| {
            it.observer.need(it.kernel.take_timers(), &it.traffic)
        })
    }

    fn keep_status(&mut self, answer: Option<Result<ServerStatus, NoStatus>>) -> Option<NoStatus> {
        let server = self.server.as_mut()?;
        let mut status = match answer? {
            Ok(status) => status,
            Err(why) => return Some(why),
        };
        // The digest takes long, and the keys change only with the offset.
        let position = |it: &ServerStatus| {
            (
                it.info.replication_id,
                it.info.replication_offset,
                it.info.keys,
            )
        };
        let unchanged = server
            .status
            .take()
            .filter(|old| position(old) == position(&status));
        status.keyspace_digest = unchanged.and_then(|old| old.keyspace_digest);
        server.status = Some(status);
        None
    }

    pub(super) fn add_digest(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        let is_missing = |it: &Running| {
            it.status
                .as_ref()
                .is_some_and(|it| it.keyspace_digest.is_none())
        };
        if self.server.as_ref().is_some_and(is_missing) {
            let digest = self.ask(run, |questions, _, _| questions.keyspace_digest())?;
            if let Some(status) = self.server.as_mut().and_then(|it| it.status.as_mut()) {
                status.keyspace_digest = digest.flatten();
            }
        }
        Ok(())
    }

    /// Ends the process from outside.
    pub(super) fn kill(&mut self, how: CrashKind, run: &mut Shared<'_>) -> Result<(), String> {
        self.record_last_data(run)?;
        self.with_kernel(run, Kernel::kill);
        self.folder.read_state();
        self.record(run);
        self.server = None;
        match how {
            CrashKind::PowerOff => self
                .folder
                .lose_power(run.now_us)
                .map_err(super::folder_error),
            CrashKind::Kill | CrashKind::Shutdown => Ok(()),
        }
    }

    /// The log has the writes of a master, but not how far a replica has come.
    pub(super) fn record_last_data(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        self.ask(run, |questions, observer, history| {
            observer.look_for_evictions(history, questions);
            if observer.is_replica() {
                observer.record_version(KeyspaceChange::Ended, history, questions);
            }
        })?;
        self.record(run);
        Ok(())
    }

    pub(super) fn with_kernel<T>(
        &mut self,
        run: &mut Shared<'_>,
        work: impl FnOnce(&mut Kernel, &mut Outside<'_>) -> T,
    ) -> Option<T> {
        let server = self.server.as_mut()?;
        let mut outside = run
            .net
            .outside(run.now_us, &mut self.folder, &mut server.traffic);
        Some(work(&mut server.kernel, &mut outside))
    }

    pub(super) fn ask<T>(
        &mut self,
        run: &mut Shared<'_>,
        work: impl FnOnce(&mut Questions<'_, '_>, &mut Observer, &mut super::History) -> T,
    ) -> Result<Option<T>, String> {
        let Some(server) = &mut self.server else {
            return Ok(None);
        };
        let port = run.net.addresses.plain_port(self.node);
        let mut questions = Questions {
            kernel: &mut server.kernel,
            outside: &mut run
                .net
                .outside(run.now_us, &mut self.folder, &mut server.traffic),
            connections: &mut server.connections,
            access: &run.access,
            port,
            failure: None,
        };
        let result = work(&mut questions, &mut server.observer, &mut run.history);
        match questions.failure {
            Some(turn) => Err(self.stuck(turn, run)),
            None => Ok(Some(result)),
        }
    }
}
