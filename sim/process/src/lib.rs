//! Starts a server as a confined process with the shim, and takes turns with it.
//!
//! This crate has the unsafe code of the simulator's side, and knows nothing of Redis or of simulated time. On platforms
//! that the shim does not support, it has the same functions, and none of them starts a process.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
mod system_calls;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod unsupported;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::{OneCore, Process, output_of};
pub use redrill_shim as shim;
pub use system_calls::{system_call_name, system_calls_named};
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use unsupported::{OneCore, Process, output_of};

/// Whether this build can start processes.
#[must_use]
pub fn is_supported() -> bool {
    !shim::LIBRARY.is_empty()
}

/// What to start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Launch {
    pub program: PathBuf,
    /// The first one is the name of the program.
    pub arguments: Vec<OsString>,
    pub environment: Vec<(OsString, OsString)>,
    /// Its working directory.
    pub folder: PathBuf,
    /// Has no effect: servers get the shim and programs the tracer, whatever it says.
    pub role: Role,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// It obeys the commands of a drill file, so it may write only in its folder, and make only the system calls of a list.
    Server,
    /// It belongs to the user, and runs under the tracer.
    Program,
}

/// ASan must accept that the shim is loaded before it. Its search for leaks needs `ptrace`, and an external symbolizer is
/// another program; a server may use neither. UBSan must stop at its first report, and name the kind of error. We read the counters
/// of gcov from memory, so it gets no place for its files.
const SERVER_ENVIRONMENT: [(&str, &str); 6] = [
    ("TZ", "UTC0"),
    ("LC_ALL", "C"),
    ("GCOV_PREFIX", "/dev/null"),
    ("GCOV_ERROR_FILE", "/dev/null"),
    (
        "ASAN_OPTIONS",
        "verify_asan_link_order=0:detect_leaks=0:external_symbolizer_path=",
    ),
    (
        "UBSAN_OPTIONS",
        "halt_on_error=1:print_stacktrace=1:print_summary=1:report_error_type=1:external_symbolizer_path=",
    ),
];

impl Launch {
    /// It inherits no environment, which could differ between machines.
    #[must_use]
    pub fn server(program: &Path, argument: &str, folder: &Path) -> Self {
        Self {
            program: program.to_owned(),
            arguments: vec![program.into(), argument.into()],
            environment: Vec::from(
                SERVER_ENVIRONMENT.map(|(name, value)| (name.into(), value.into())),
            ),
            folder: folder.to_owned(),
            role: Role::Server,
        }
    }
}

/// How a turn ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Turn {
    /// The task made a call.
    Called,
    /// Its thread has ended.
    ThreadEnded,
    /// Its process has ended.
    Died,
    /// It made a call that cannot be simulated.
    Unsupported,
    /// It used the processor for seconds without a call.
    Spins,
    /// It waited for seconds in the real kernel.
    Hangs,
}

/// How a process ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ended {
    Exit(i32),
    Signal(i32),
}
