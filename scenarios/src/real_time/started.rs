//! A function that runs outside of the simulation: as a process, or on a thread for a debugger.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, PipeReader};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use redrill_hooks::signals::{self, SIGKILL, SIGTERM};
use redrill_reports::summary::SEED_VARIABLE;
use redrill_sim::log::messages::Messages;
use redrill_sim::log::output::{Excerpt, SEARCHED_LINES};
use redrill_sim::panics;

use crate::run::program::{Function, ProgramCluster};

/// A process that has left its group can keep the output open for ever.
const OUTPUT_ENDS_WITHIN: Duration = Duration::from_secs(5);

pub(super) type Variables = Vec<(&'static str, OsString)>;

/// With its error.
pub(super) struct End(pub(super) Option<String>);

/// Dropping it kills a process. Nothing can pause or kill a thread.
pub(super) enum Started {
    Process {
        child: Child,
        output: Receiver<Excerpt>,
        messages: Arc<Mutex<Messages>>,
        got_sigterm: bool,
    },
    Thread {
        cluster: ProgramCluster,
        error: Receiver<Option<String>>,
    },
}

impl Started {
    pub(super) fn process(
        Function { launch, .. }: &Function,
        variables: &Variables,
    ) -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        let (sender, output) = mpsc::channel();
        let messages = Arc::<Mutex<Messages>>::default();
        let told = Arc::clone(&messages);
        thread::Builder::new().spawn(move || sender.send(read_output(reader, &told)))?;
        let child = Command::new(&launch.program)
            .env_clear()
            .envs(launch.environment.clone())
            .envs(variables.clone())
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .process_group(0)
            .spawn()?;
        Ok(Self::Process {
            child,
            output,
            messages,
            got_sigterm: false,
        })
    }

    pub(super) fn thread(function: &Function, variables: &Variables) -> io::Result<Self> {
        let cluster = ProgramCluster::of_thread(&|wanted| {
            let found = variables.iter().filter(|(name, _)| *name == wanted);
            found.map(|(_, value)| value.to_string_lossy()).collect()
        });
        let (sender, error) = mpsc::channel();
        let call = function.call.clone();
        thread::Builder::new().spawn(move || {
            sender.send(
                panics::catch(|| call(cluster))
                    .unwrap_or_else(|panic| Some(format!("panic: {panic}"))),
            )
        })?;
        Ok(Self::Thread { cluster, error })
    }

    pub(super) fn signal(&self, signal: i32) {
        if let Self::Process { child, .. } = self {
            signals::send(child, signal);
        }
    }

    /// The last one that it has handed over.
    pub(super) fn value(&self) -> Option<String> {
        match self {
            Self::Process { messages, .. } => locked(messages).value.clone(),
            Self::Thread { cluster, .. } => cluster.value(),
        }
    }

    /// Tells it whether the drill is over. `None` while it runs.
    pub(super) fn poll(&mut self, is_over: bool, is_endless: bool) -> Option<End> {
        match self {
            Self::Thread { cluster, error } => {
                if is_over {
                    cluster.end();
                }
                // Nothing can end a thread, so we leave it running.
                let is_left = is_over && is_endless;
                error
                    .try_recv()
                    .ok()
                    .map(End)
                    .or(is_left.then_some(End(None)))
            }
            Self::Process {
                child,
                output,
                got_sigterm,
                ..
            } => {
                if is_over && !std::mem::replace(got_sigterm, true) {
                    signals::send(child, SIGTERM);
                }
                let status = child.try_wait().ok()??;
                signals::send(child, SIGKILL);
                let output = output.recv_timeout(OUTPUT_ENDS_WITHIN).unwrap_or_default();
                let was_told = is_over && is_endless && status.signal() == Some(SIGTERM);
                Some(End(if was_told {
                    None
                } else {
                    failure(status, output)
                }))
            }
        }
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        match self {
            Self::Thread { cluster, .. } => {
                cluster.end();
            }
            Self::Process { child, .. } => {
                if let Ok(None) = child.try_wait() {
                    signals::send(child, SIGKILL);
                    let _ = child.wait();
                }
            }
        }
    }
}

pub(super) fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

fn failure(status: ExitStatus, Excerpt { mut lines, .. }: Excerpt) -> Option<String> {
    lines.insert(
        0,
        match status.code() {
            Some(0) => return None,
            Some(code) => format!("it exited with code {code}"),
            None => format!("signal {} ended it", status.signal()?),
        },
    );
    Some(lines.join("\n"))
}

#[allow(
    clippy::print_stdout,
    reason = "a user who repeats a seed wants to see the output"
)]
fn read_output(reader: PipeReader, messages: &Mutex<Messages>) -> Excerpt {
    let is_shown = std::env::var_os(SEED_VARIABLE).is_some();
    let mut last = VecDeque::new();
    for line in BufReader::new(reader).split(b'\n').map_while(Result::ok) {
        let Some(line) = locked(messages).take(&line) else {
            continue;
        };
        let line = String::from_utf8_lossy(line).into_owned();
        if is_shown {
            println!("{line}");
        }
        last.extend((!line.is_empty()).then_some(line));
        last.drain(..last.len().saturating_sub(SEARCHED_LINES));
    }
    Excerpt::of(last.make_contiguous())
}
