//! The programs of a host, with their processes and threads.

mod call;
mod calls;
mod descriptors;
mod filter;
mod loader;
mod net;
mod schedule;
mod sys;
mod watchdog;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use litemap::LiteMap;
use redrill_process::{Ended, Launch};

use crate::{Host, Network, ProgramId, SocketId};
use call::{Call, Wait};
use calls::memory::Layout;
use calls::timers::Timers;
use descriptors::{Descriptor, Objects};
use sys::{Clock, Stop, Thread};
use watchdog::Watchdog;

type Errno = i32;

/// The id of a process or thread, as programs see it. Real ids differ between runs.
type Pid = i32;

const NEVER: i64 = i64::MAX;

/// It is above all real ids, so an id that a program has read in `/proc` can be used too.
const FIRST_PID: Pid = 5_000_000;

/// Dropping it kills all programs. It must stay on one thread.
pub struct Tracer {
    host: Host,
    clock: Clock,
    programs: LiteMap<ProgramId, Program>,
    processes: LiteMap<Pid, Process>,
    tasks: BTreeMap<Pid, Task>,
    ids: Ids,
    objects: Objects,
    sockets: net::Sockets,
    timers: Timers,
    schedule: schedule::Schedule,
    watchdog: Watchdog,
}

struct Program {
    first: Pid,
    /// How its first process has ended.
    ended: Option<Ended>,
    is_terminated: bool,
    /// How the first process has failed that lost its parent after `SIGTERM`. A start script dies of that signal, and
    /// cannot pass on the exit code of its service.
    failed_orphan: Option<Ended>,
    is_paused: bool,
    /// The file behind its standard output. It stays empty, because we take what is written.
    output_inode: u64,
    output: Vec<u8>,
    refused: Vec<String>,
    random: u64,
}

struct Process {
    real: Thread,
    program: ProgramId,
    parent: Pid,
    /// What we have found out about its descriptors.
    descriptors: BTreeMap<i32, Descriptor>,
    /// By `SIGSTOP`, which we never really send.
    is_stopped: bool,
    /// For each signal, who has sent it last. Really, we have.
    senders: LiteMap<i32, Pid>,
    busy_ns: i64,
    layout: Layout,
}

/// A thread.
struct Task {
    real: Thread,
    pid: Pid,
    /// The call that it is in, and what that waits for.
    call: Option<Call>,
    wait: Option<Wait>,
    is_woken: bool,
    may_have_signals: bool,
    /// The futex on which `pthread_join` waits for it.
    exit_futex: u64,
    /// How often in succession it has looked for work without finding any.
    idle_polls: u32,
}

struct Ids {
    last: Pid,
    real: LiteMap<Pid, Thread>,
    seen: LiteMap<Thread, Pid>,
}

impl Ids {
    fn add(&mut self, real: Thread) -> Pid {
        self.last += 1;
        self.real.insert(self.last, real);
        if let Some(earlier) = self.seen.insert(real, self.last) {
            self.real.remove(&earlier);
        }
        self.last
    }

    /// Processes outside of the run have the id 1.
    fn of(&self, real: i32) -> Pid {
        self.seen.get(&Thread(real)).copied().unwrap_or(1)
    }

    /// An id that a program has passed, and the real one.
    fn find(&self, id: i32) -> Result<(Pid, Thread), Errno> {
        let pid = if id >= FIRST_PID { id } else { self.of(id) };
        Ok((pid, *self.real.get(&pid).ok_or(libc::ESRCH)?))
    }
}

impl Process {
    fn new(real: Thread, program: ProgramId, parent: Pid) -> Self {
        Self {
            real,
            program,
            parent,
            descriptors: BTreeMap::new(),
            is_stopped: false,
            senders: LiteMap::new(),
            busy_ns: 0,
            layout: Layout::default(),
        }
    }
}

impl Task {
    const fn new(real: Thread, pid: Pid) -> Self {
        Self {
            real,
            pid,
            call: None,
            wait: None,
            is_woken: false,
            may_have_signals: false,
            exit_futex: 0,
            idle_polls: 0,
        }
    }
}

impl Tracer {
    /// # Errors
    /// If the folder cannot be written, or if we get no further descriptors or threads.
    pub fn new(host: Host) -> io::Result<Self> {
        sys::raise_limit_of_files();
        fs::create_dir(host.folder.join("tmp"))?;
        Ok(Self {
            clock: Clock::new(&host.folder.join(loader::CLOCK_FILE), host.epoch_ms)?,
            programs: LiteMap::new(),
            processes: LiteMap::new(),
            tasks: BTreeMap::new(),
            ids: Ids {
                last: FIRST_PID + (host.seed % 4_000) as Pid * 1_000,
                real: LiteMap::new(),
                seen: LiteMap::new(),
            },
            objects: Objects::new(&host.folder)?,
            sockets: net::Sockets::default(),
            timers: Timers::default(),
            schedule: schedule::Schedule::default(),
            watchdog: Watchdog::start()?,
            host,
        })
    }

    /// Starts a program, or starts it again after its end. `seed` is for its random numbers.
    ///
    /// # Errors
    /// If it cannot be started or traced.
    pub fn start(&mut self, program: ProgramId, launch: &Launch, seed: u64) -> io::Result<()> {
        let path = self.host.folder.join(format!("output-{program}"));
        let output = File::options().create(true).append(true).open(path)?;
        let output_inode = output.metadata()?.ino();
        let real = sys::spawn(self.command(launch, output)?).map_err(explain_refusal)?;
        let is_traced = real.wait() == Stop::Signal(libc::SIGTRAP) && real.trace_all();
        let first = self.ids.add(real);
        self.processes.insert(first, Process::new(real, program, 1));
        self.tasks.insert(first, Task::new(real, first));
        let started = Program {
            first,
            ended: None,
            is_terminated: false,
            failed_orphan: None,
            is_paused: false,
            output_inode,
            output: Vec::new(),
            refused: Vec::new(),
            random: seed,
        };
        self.programs.insert(program, started);
        self.schedule.next_ns = 0;
        if !is_traced || self.load(real, program, true).is_err() {
            self.kill_process(first);
            let why =
                "it cannot be traced. Is it a 64-bit program, and are ptrace and seccomp allowed?";
            return Err(io::Error::other(why));
        }
        Ok(())
    }

    fn command(&self, launch: &Launch, output: File) -> io::Result<Command> {
        let mut command = Command::new(&launch.program);
        if let Some((name, arguments)) = launch.arguments.split_first() {
            command.arg0(name).args(arguments);
        }
        command.env_clear().envs(launch.environment.iter().cloned());
        command.env("TMPDIR", self.host.folder.join("tmp"));
        command.current_dir(&launch.folder).stdin(Stdio::null());
        command.stdout(output.try_clone()?).stderr(output);
        Ok(command)
    }

    /// When to call [`Self::run`] next; `u64::MAX` if all threads wait for the network.
    #[must_use]
    pub const fn next_us(&self) -> u64 {
        match self.schedule.next_ns {
            NEVER => u64::MAX,
            next_ns => (next_ns as u64).div_ceil(1_000),
        }
    }

    /// A connection of the [`Network`] has changed.
    pub fn notice(&mut self, socket: SocketId) {
        self.objects.touch(socket);
        self.schedule.next_ns = 0;
    }

    /// None of its threads runs while it is paused.
    pub fn pause(&mut self, program: ProgramId, is_paused: bool) {
        if let Some(program) = self.programs.get_mut(&program) {
            program.is_paused = is_paused;
            self.schedule.next_ns = 0;
        }
    }

    /// Sends `SIGTERM` to its first process. The others get it when that one has ended.
    pub fn terminate(&mut self, program: ProgramId) {
        if let Some(program) = self.programs.get_mut(&program) {
            program.is_terminated = true;
            let first = program.first;
            self.send_signal(1, (first, None), libc::SIGTERM, None);
            self.schedule.next_ns = 0;
        }
    }

    pub fn kill(&mut self, program: ProgramId, network: &mut dyn Network) {
        self.kill_program(program);
        self.close_unused(network);
        self.schedule.next_ns = 0;
    }

    /// What it has printed since the last call.
    pub fn take_output(&mut self, program: ProgramId) -> Vec<u8> {
        let program = self.programs.get_mut(&program);
        program.map_or(Vec::new(), |it| std::mem::take(&mut it.output))
    }

    /// How its first process has ended, once all of them have. If that only followed `SIGTERM`, the failure of a child counts.
    #[must_use]
    pub fn ended(&self, program: ProgramId) -> Option<Ended> {
        let it = self.programs.get(&program)?;
        let ended = it.ended?;
        let ended = it
            .failed_orphan
            .filter(|_| follows_sigterm(ended))
            .unwrap_or(ended);
        self.processes_of(program).is_empty().then_some(ended)
    }

    /// Whether one of its processes has got `SIGSTOP`, and no `SIGCONT` since.
    #[must_use]
    pub fn is_stopped(&self, program: ProgramId) -> bool {
        (self.processes.values()).any(|it| it.program == program && it.is_stopped)
    }

    /// The first things that it could not do in a simulation. Each follows "it tried to".
    #[must_use]
    pub fn refused(&self, program: ProgramId) -> &[String] {
        self.programs.get(&program).map_or(&[], |it| &it.refused)
    }

    fn refuse(&mut self, program: ProgramId, what: String) {
        const MOST: usize = 5;
        if let Some(refused) = self.programs.get_mut(&program).map(|it| &mut it.refused)
            && refused.len() < MOST
            && !refused.contains(&what)
        {
            refused.push(what);
        }
    }

    fn processes_of(&self, program: ProgramId) -> Vec<Pid> {
        let own = self.processes.iter().filter(|it| it.1.program == program);
        own.map(|it| *it.0).collect()
    }

    fn kill_program(&mut self, program: ProgramId) {
        for pid in self.processes_of(program) {
            self.kill_process(pid);
        }
    }

    /// SplitMix64.
    fn random_bytes(&mut self, program: ProgramId, count: usize) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(count + 8);
        while let Some(program) = (self.programs.get_mut(&program)).filter(|_| bytes.len() < count)
        {
            program.random = program.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
            let mut word = program.random;
            word = (word ^ word >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            word = (word ^ word >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
            bytes.extend((word ^ word >> 31).to_le_bytes());
        }
        bytes.truncate(count);
        bytes
    }
}

/// Whether a process that was asked to end has simply done so.
fn follows_sigterm(ended: Ended) -> bool {
    let by_signal = |it| ended == Ended::Signal(it) || ended == Ended::Exit(128 + it);
    ended == Ended::Exit(0) || by_signal(libc::SIGTERM) || by_signal(libc::SIGPIPE)
}

fn explain_refusal(error: io::Error) -> io::Error {
    match error.raw_os_error() {
        Some(libc::EPERM | libc::ENOSYS) => io::Error::other(
            "this machine forbids ptrace, or a debugger already traces redrill and its children",
        ),
        Some(libc::ENOEXEC) => {
            io::Error::other("it is neither a program for Linux on x86-64 nor a script with `#!`")
        }
        _ => error,
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        for pid in Vec::from_iter(self.processes.keys().copied()) {
            self.kill_process(pid);
        }
    }
}
