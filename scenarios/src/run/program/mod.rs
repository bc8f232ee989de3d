//! A function of a test that runs as a process, like the program of `--client`.
//!
//! 1. **Name.** `redrill_hooks` puts the address of the function into a variable. A process of the test program with that variable
//!    runs the function in place of `main`, so no line of the test runs twice.
//! 2. **Start.** The tracer starts that process for each seed. `child` turns an error or a panic into an exit code.
//! 3. **Or fall back.** Without a tracer, `real_time::stage` moves the nodes to real ports. An async client starts the process, and
//!    proxies its connections as in `redrill serve`.

mod child;
mod cluster;
pub(crate) mod values;

use std::ffi::OsString;
use std::fmt;
use std::panic::RefUnwindSafe;
use std::path::Path;
use std::sync::Arc;

use redrill_hooks::entry;
use redrill_sim::program::Role;
use redrill_sim::scenario::servers::Launch;
use redrill_sim::scenario::{Origin, Scenario};
use serde::de::DeserializeOwned;

pub(crate) use self::child::REDIRECTS;
pub use self::cluster::ProgramCluster;
use super::client::ClientResult;

/// Returns its error.
type Call = dyn Fn(ProgramCluster) -> Option<String> + Send + Sync + RefUnwindSafe;

#[derive(Clone)]
pub(crate) struct Function {
    pub(crate) launch: Launch,
    /// Runs it in this process, for a debugger.
    pub(crate) call: Arc<Call>,
}

/// Without the environment, which may have secrets.
impl fmt::Debug for Function {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Function")
    }
}

impl Function {
    pub(crate) fn new<R: ClientResult + 'static>(code: fn(ProgramCluster) -> R) -> Self {
        let main =
            |code: fn(ProgramCluster) -> R| child::main(&|cluster, _| code(cluster).into_error());
        Self {
            launch: launch(entry::address(main, code), ""),
            call: Arc::new(move |cluster| code(cluster).into_error()),
        }
    }

    /// `value` is JSON.
    pub(crate) fn with_value<V: DeserializeOwned + 'static, R: ClientResult + 'static>(
        value: String,
        code: fn(ProgramCluster, V) -> R,
    ) -> Self {
        let main = |code| child::main(&|cluster, value| call_with::<V, R>(code, cluster, value));
        Self {
            launch: launch(entry::address(main, code), &value),
            call: Arc::new(move |cluster| call_with(code, cluster, &value)),
        }
    }

    /// Lets the last client run it. That moves before the programs that are no processes, as the worlds expect.
    pub(crate) fn add_to(&self, scenario: &mut Scenario) {
        let clients = &mut scenario.workload.clients;
        clients.retain(|client| scenario.has_workload || client.is_program);
        if let Some(last) = clients.last_mut() {
            last.program.origin = Origin::Function;
        }
        let first_task = scenario.program_clients().nth(scenario.processes.len());
        if let Some(first) = first_task {
            scenario.workload.clients[first.into()..].rotate_right(1);
        }
        scenario.processes = scenario
            .processes
            .iter()
            .chain([&self.launch])
            .cloned()
            .collect();
        scenario.limit_only_programs();
    }
}

fn call_with<V: DeserializeOwned, R: ClientResult>(
    code: fn(ProgramCluster, V) -> R,
    cluster: ProgramCluster,
    value: &str,
) -> Option<String> {
    match serde_json::from_str(value) {
        Ok(value) => code(cluster, value).into_error(),
        Err(error) => Some(format!("its value cannot be read back from JSON: {error}")),
    }
}

fn launch(address: String, value: &str) -> Launch {
    // A backtrace in an error takes simulated time, so a seed would not repeat with another `RUST_BACKTRACE`.
    let added = [
        (entry::VARIABLE, &*address),
        (child::VALUE, value),
        ("RUST_LIB_BACKTRACE", "0"),
    ];
    let added = added.map(|(name, value)| (OsString::from(name), OsString::from(value)));
    let name = std::env::args_os().next().unwrap_or_default();
    Launch {
        program: entry::program().unwrap_or_else(|_| name.clone().into()),
        arguments: vec![name],
        environment: std::env::vars_os()
            .filter_map(without_folders_of_cargo)
            .chain(added)
            .collect(),
        folder: ".".into(),
        role: Role::Program,
    }
}

/// The search for a library takes simulated time too. cargo and nextest add different folders to it, which we drop unless the
/// test has loaded something from them.
fn without_folders_of_cargo((name, value): (OsString, OsString)) -> Option<(OsString, OsString)> {
    if name != "LD_LIBRARY_PATH" {
        return Some((name, value));
    }
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    let is_of_cargo = |folder: &Path| {
        folder.join("rustlib").is_dir()
            || folder
                .ancestors()
                .any(|above| above.ends_with("rustlib") || above.join(".cargo-lock").exists())
    };
    let is_used = |folder: &Path| maps.is_empty() || has_library_of(folder, &maps);
    let kept =
        std::env::split_paths(&value).filter(|folder| !is_of_cargo(folder) || is_used(folder));
    let value = std::env::join_paths(kept).unwrap_or(value);
    (!value.is_empty()).then_some((name, value))
}

fn has_library_of(folder: &Path, maps: &str) -> bool {
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut names = files.filter_map(|file| file.file_name().into_string().ok());
    names.any(|name| name.contains(".so") && maps.contains(&name))
}
