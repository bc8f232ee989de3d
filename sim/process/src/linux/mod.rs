//! A running process with its threads and children.

mod confine;
mod cores;
mod filter;
mod memory;
mod watch;

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::time::Duration;

pub use cores::OneCore;
use filter::Filter;
use memory::{Mapping, file_with};
use redrill_shim::{LIBRARY, SHARED_FD, SHIM_FD, Shared, TASKS};
use watch::Watch;

use crate::{Ended, Launch, Turn};

/// How often we look whether a process that has the turn still lives.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// How often we look for the end of one that has begun to exit.
const LOOK_FOR_END_EVERY: Duration = Duration::from_micros(50);

/// The most output that one call reads.
const MOST_OUTPUT: u64 = 4 << 20;

/// Dropping it kills the process and its children. So does the end of the thread that started it.
pub struct Process {
    child: Child,
    memory: Mapping,
    output: File,
    output_read: u64,
    ended: Option<Ended>,
}

/// Runs a confined program without the shim, for a few seconds at most, and returns what it printed.
///
/// # Errors
/// If it cannot be started or confined.
pub fn output_of(launch: &Launch) -> io::Result<Vec<u8>> {
    let mut process = Process::spawn(command(launch, &[])?, launch, Mapping::new()?, None)?;
    let mut watch = Watch::of(process.id());
    while watch.look().is_none() {
        std::thread::sleep(LOOK_EVERY);
    }
    let mut output = Vec::new();
    process.read_output(&mut output);
    Ok(output)
}

fn command(launch: &Launch, input: &[u8]) -> io::Result<Command> {
    let mut command = Command::new(&launch.program);
    if let Some((name, arguments)) = launch.arguments.split_first() {
        command.arg0(name).args(arguments);
    }
    command.env_clear().envs(launch.environment.iter().cloned());
    command.current_dir(&launch.folder);
    command.stdin(file_with(c"input", input)?);
    Ok(command)
}

impl Process {
    /// Starts a process whose main thread has the turn. `prepare` sets its clock and random numbers.
    ///
    /// # Errors
    /// If it cannot be started or confined.
    pub fn start(launch: &Launch, input: &[u8], prepare: impl FnOnce(&Shared)) -> io::Result<Self> {
        let (memory, shim) = (Mapping::new()?, file_with(c"redrill-shim", LIBRARY)?);
        prepare(memory.shared());
        Self::spawn(command(launch, input)?, launch, memory, Some(&shim))
    }

    fn spawn(
        mut command: Command,
        launch: &Launch,
        mut memory: Mapping,
        shim: Option<&File>,
    ) -> io::Result<Self> {
        let output = file_with(c"output", &[])?;
        command
            .stdout(output.try_clone()?)
            .stderr(output.try_clone()?);
        let (shared, mut inherited) = (memory.take_file(), Vec::new());
        if let Some((shim, shared)) = shim.zip(shared.as_ref()) {
            command.env("LD_PRELOAD", format!("/proc/self/fd/{SHIM_FD}"));
            inherited = vec![(shim.as_raw_fd(), SHIM_FD), (shared.as_raw_fd(), SHARED_FD)];
        }
        Ok(Self {
            child: confine::spawn(
                command,
                Filter::new(shim.is_some()),
                &launch.folder,
                inherited,
            )?,
            memory,
            output,
            output_read: 0,
            ended: None,
        })
    }

    /// The real id of the main process.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    #[must_use]
    pub fn shared(&self) -> &Shared {
        self.memory.shared()
    }

    pub fn give_turn(&self, task: usize) {
        let shared = self.shared();
        shared.running.store(task as u32, Relaxed);
        shared.turns[task % TASKS].store(1, Release);
        memory::wake(&shared.turns[task % TASKS]);
    }

    /// Waits until the task that has the turn gives it back, or has really ended. `pid` is the real id of its process.
    #[must_use]
    pub fn wait_for_turn(&self, pid: u32) -> Turn {
        let (shared, mut watch) = (self.shared(), Watch::of(pid));
        let (turn, task) = (
            &shared.simulator,
            shared.running.load(Relaxed) as usize % TASKS,
        );
        let mut waited = Duration::ZERO;
        while turn.swap(0, Acquire) == 0 {
            let exiting = shared.exiting[task].load(Acquire);
            let timeout = if exiting == 0 {
                LOOK_EVERY
            } else {
                LOOK_FOR_END_EVERY
            };
            if memory::wait(turn, timeout) {
                continue;
            }
            waited += timeout;
            let mut end = watch.end_of(exiting);
            if waited >= LOOK_EVERY {
                (waited, end) = (Duration::ZERO, end.or_else(|| watch.look()));
            }
            if let Some(end) = end.filter(|_| turn.load(Acquire) == 0) {
                return end;
            }
        }
        Turn::Called
    }

    /// Kills a child of the server, and waits for its end.
    pub fn kill_child(&self, pid: u32) {
        if self.signal(pid, pid, libc::SIGKILL) {
            watch::wait_for_end(pid);
        }
    }

    /// Sends a signal to a thread. The ids come from the process, so we refuse those that are not in its group.
    #[must_use]
    pub fn signal(&self, pid: u32, thread: u32, signal: i32) -> bool {
        // SAFETY: these calls use no memory.
        unsafe {
            (pid as i32 > 0 && libc::getpgid(pid as i32) == self.id() as i32)
                && libc::syscall(libc::SYS_tgkill, pid, thread, signal) == 0
        }
    }

    /// A symbolic link to the file that a process has open.
    #[must_use]
    pub fn file_of(&self, pid: u32, fd: i32) -> PathBuf {
        format!("/proc/{pid}/fd/{fd}").into()
    }

    /// Appends what the processes have printed since the last call.
    pub fn read_output(&mut self, to: &mut Vec<u8>) {
        let (mut chunk, until) = ([0; 4096], self.output_read + MOST_OUTPUT);
        while self.output_read < until
            && let Ok(count @ 1..) = self.output.read_at(&mut chunk, self.output_read)
        {
            to.extend_from_slice(&chunk[..count]);
            self.output_read += count as u64;
        }
    }

    /// Kills the process and its children, unless it has ended already.
    pub fn end(&mut self) -> Ended {
        *self.ended.get_or_insert_with(|| {
            // SAFETY: it uses no memory. We have not waited for the process yet, so the group is still its own.
            unsafe { libc::killpg(self.child.id() as i32, libc::SIGKILL) };
            let status = self.child.wait().unwrap_or_default();
            let signal = Ended::Signal(status.signal().unwrap_or(0));
            status.code().map_or(signal, Ended::Exit)
        })
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.end();
    }
}
