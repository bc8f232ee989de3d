//! Finds the file of a server or of a client's program, and makes sure that it can be simulated.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use redrill_node::ServerVersion;
use redrill_process::{Launch, Role};
use xxhash_rust::xxh3::Xxh3;

use super::RunFolder;
use super::development::nearest_engine;
use super::{counters, folder_error};
use crate::scenario::servers::{Build, Module, Server};

/// The headers of a program are within this many bytes at its start.
const HEAD_BYTES: u64 = 16 << 10;

/// Why a file cannot be used as a server, as a module or as a client.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServerError {
    #[error(
        "real servers run only on Linux on x86-64, because redrill replaces parts of their C library. Without --server, the built-in nodes run everywhere"
    )]
    Unsupported,
    #[error(
        "there is no program {0} in PATH. Install it, or give the path of a redis-server or valkey-server"
    )]
    NotInPath(String),
    #[error("cannot read {path}: {why}")]
    Unreadable { path: String, why: String },
    #[error(
        "{0} is not a program for Linux on x86-64. Give the redis-server or valkey-server itself, not a script that starts it"
    )]
    NoProgram(String),
    #[error(
        "{0} is linked statically, so redrill cannot replace its clock and its sockets. Use a server that is linked dynamically, as `make` builds it"
    )]
    Static(String),
    #[error("{0}")]
    NoFolder(String),
    #[error("cannot start {path} in the simulation: {why}")]
    CannotStart { path: String, why: String },
    #[error(
        "{path} is no Redis or Valkey server: to --version it answers {answer:?}. Give the path of a redis-server or valkey-server"
    )]
    NoServer { path: String, answer: String },
    #[error("{0} is older than Redis 6.2, the oldest server that redrill can run")]
    TooOld(String),
    #[error("there is no program {0} in PATH. Install it, or give its path")]
    NoClient(String),
    #[error(
        "{name} cannot run in the simulation: {why}. `redrill serve` runs the cluster on real ports, for any program"
    )]
    ClientNotSimulated { name: String, why: String },
}

/// Finds a server by its path, or by its name in `PATH`, and asks it for its version.
///
/// # Errors
/// [`ServerError`] says why it cannot be simulated, and the way out.
pub fn find_server(name: &Path) -> Result<Server, ServerError> {
    if !redrill_process::is_supported() {
        return Err(ServerError::Unsupported);
    }
    let shown = name.display().to_string();
    let path = locate(name).ok_or_else(|| ServerError::NotInPath(shown.clone()))?;
    let (head, digest) = read(&path)?;
    match has_loader(&head) {
        None => return Err(ServerError::NoProgram(shown)),
        Some(false) => return Err(ServerError::Static(shown)),
        Some(true) => {}
    }
    let folder = RunFolder::new().map_err(|error| ServerError::NoFolder(folder_error(error)))?;
    let answer = version_line(&path, &folder).map_err(|error| ServerError::CannotStart {
        path: shown.clone(),
        why: error.to_string(),
    })?;
    let version = version_in(&answer).ok_or(ServerError::NoServer {
        path: shown,
        answer,
    })?;
    let (name, engine) = (version.to_string(), version.engine());
    if version.is_before_all_engines() {
        return Err(ServerError::TooOld(name));
    }
    let mut build = Build {
        name,
        engine,
        digest,
    };
    let program = std::fs::read(&path).map_err(|error| unreadable(&path, &error))?;
    let counters = counters::in_program(&program).unwrap_or_default().into();
    if build.is_unreleased() {
        build.engine = nearest_engine(&program, engine);
    }
    Ok(Server {
        path,
        build,
        counters,
    })
}

/// # Errors
/// [`ServerError::Unreadable`].
pub fn find_module(path: &Path) -> Result<Module, ServerError> {
    let (_, digest) = read(path)?;
    let path = std::path::absolute(path).map_err(|error| unreadable(path, &error))?;
    Ok(Module { path, digest })
}

/// Finds the program of a client's command. It gets our environment and our working directory.
///
/// # Errors
/// [`ServerError`] says why it cannot be simulated, and the way out.
pub fn find_client(name: &str, arguments: &[String]) -> Result<Launch, ServerError> {
    if !redrill_process::is_supported() {
        let (name, why) = (name.to_owned(), "that needs Linux on x86-64".to_owned());
        return Err(ServerError::ClientNotSimulated { name, why });
    }
    let program = locate(name.as_ref()).ok_or_else(|| ServerError::NoClient(name.to_owned()))?;
    std::fs::metadata(&program).map_err(|error| unreadable(name.as_ref(), &error))?;
    let arguments = [name]
        .into_iter()
        .chain(arguments.iter().map(String::as_str));
    Ok(Launch {
        program,
        arguments: arguments.map(Into::into).collect(),
        environment: std::env::vars_os().collect(),
        folder: std::env::current_dir().map_err(|error| unreadable(".".as_ref(), &error))?,
        role: Role::Program,
    })
}

/// The absolute path of a program. We keep symbolic links: Debian's `redis-server` is one, and looks at its own name.
fn locate(name: &Path) -> Option<PathBuf> {
    if name.components().count() != 1 || name.is_absolute() {
        return std::path::absolute(name).ok();
    }
    let folders = std::env::var_os("PATH")?;
    let mut paths = std::env::split_paths(&folders).map(|it| it.join(name));
    std::path::absolute(paths.find(|it| it.is_file())?).ok()
}

fn unreadable(path: &Path, error: &io::Error) -> ServerError {
    let (path, why) = (path.display().to_string(), error.to_string());
    ServerError::Unreadable { path, why }
}

/// The start of a file, and a digest of all of it.
fn read(path: &Path) -> Result<(Vec<u8>, String), ServerError> {
    let read = || {
        if !std::fs::metadata(path)?.is_file() {
            return Err(io::Error::other("it is not a file"));
        }
        let (mut file, mut head, mut hash) = (File::open(path)?, Vec::new(), Xxh3::new());
        file.by_ref().take(HEAD_BYTES).read_to_end(&mut head)?;
        hash.update(&head);
        let mut chunk = vec![0; 1 << 20];
        while let count @ 1.. = file.read(&mut chunk)? {
            hash.update(&chunk[..count]);
        }
        Ok((head, format!("{:016x}", hash.digest())))
    };
    read().map_err(|error| unreadable(path, &error))
}

/// Whether an ELF file names a dynamic loader; `None` if it is no such file for x86-64.
fn has_loader(head: &[u8]) -> Option<bool> {
    const X86_64: u64 = 62;
    const INTERPRETER: u64 = 3;
    let number = |at: u64, length| number(head, at as usize, length);
    if !head.starts_with(b"\x7fELF\x02\x01") || number(18, 2)? != X86_64 {
        return None;
    }
    let (first, size, count) = (number(32, 4)?, number(54, 2)?, number(56, 2)?);
    Some((0..count).any(|index| number(first + index * size, 4) == Some(INTERPRETER)))
}

/// A field of an ELF file for x86-64.
pub(super) fn number(bytes: &[u8], at: usize, length: usize) -> Option<u64> {
    let bytes = bytes.get(at..)?.get(..length)?.iter().rev();
    Some(bytes.fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

fn version_line(program: &Path, folder: &RunFolder) -> io::Result<String> {
    let output = redrill_process::output_of(&Launch::server(program, "--version", folder.path()))?;
    // A build with coverage may complain first.
    let output = String::from_utf8_lossy(&output);
    let line = output.lines().find(|it| it.contains("erver v="));
    let line = line.or_else(|| output.lines().next()).unwrap_or_default();
    Ok(line.chars().take(200).collect())
}

/// `Redis server v=7.0.15 sha=...`. Valkey 7.2 says only `Server`.
fn version_in(line: &str) -> Option<ServerVersion> {
    let (name, rest) = line.split_once("erver v=")?;
    let server = if name == "Redis s" { "redis" } else { "valkey" };
    ["Redis s", "Valkey s", "S"].contains(&name).then_some(())?;
    ServerVersion::new(server, rest.split(' ').next()?)
}
