//! The operating system process: its description for `INFO`, its limit of open files, its pid file.

use std::cell::Cell;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::{Result, anyhow};
use redrill_node::{Config, Fact, Host, LogLevel, Now};
use redrill_server::{Observer, os_error_text};

use crate::log::Log;

/// How many files a server opens in addition to client connections (`CONFIG_MIN_RESERVED_FDS`).
const RESERVED_FILES: u64 = 32;

/// Collects what the node reports about its process, for example in `INFO`.
pub(crate) fn host(config_file: Option<&Path>, run_id: &[u8; 20]) -> Host {
    let executable = std::env::current_exe().unwrap_or_default();
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.into());
    let text = |path: PathBuf| path.to_string_lossy().into_owned().into_boxed_str();
    Host {
        process_id: std::process::id(),
        run_id: run_id.iter().map(|byte| format!("{byte:02x}")).collect(),
        os: os(),
        executable: text(executable),
        config_file: config_file.map(|file| text(absolute(file))),
    }
}

fn os() -> Box<str> {
    let read = |name: &str| {
        let text = fs::read_to_string(format!("/proc/sys/kernel/{name}"));
        text.unwrap_or_default().trim().to_owned()
    };
    let (name, release) = (read("ostype"), read("osrelease"));
    let name = if name.is_empty() {
        std::env::consts::OS.to_owned()
    } else {
        name
    };
    let words = [name, release, std::env::consts::ARCH.to_owned()];
    let words: Vec<String> = words.into_iter().filter(|word| !word.is_empty()).collect();
    words.join(" ").into()
}

/// Raises the limit of open files to what `maxclients` needs. If the system does not allow that,
/// lowers `maxclients` (`adjustOpenFilesLimit`).
///
/// # Errors
/// If the limit is too low even for a server without clients.
pub(crate) fn adjust_open_files_limit(config: &mut Config, log: &Log) -> Result<()> {
    let wanted = u64::from(config.maxclients) + RESERVED_FILES;
    let Ok((allowed, hard_limit)) = rlimit::getrlimit(rlimit::Resource::NOFILE) else {
        log.line(
            LogLevel::Warning,
            "Unable to obtain the current NOFILE limit, assuming 1024 and setting the max clients \
             configuration accordingly.",
        );
        config.maxclients = 1024 - RESERVED_FILES as u32;
        return Ok(());
    };
    if allowed >= wanted {
        return Ok(());
    }
    // Raising the hard limit succeeds only if the process has administrator rights.
    let set = |limit| rlimit::setrlimit(rlimit::Resource::NOFILE, limit, hard_limit.max(limit));
    let Err(error) = set(wanted) else {
        let line = format!(
            "Increased maximum number of open files to {wanted} (it was originally set to \
             {allowed})."
        );
        log.line(LogLevel::Notice, &line);
        return Ok(());
    };
    let best = if hard_limit > allowed && set(hard_limit.min(wanted)).is_ok() {
        hard_limit.min(wanted)
    } else {
        allowed
    };
    if best <= RESERVED_FILES {
        return Err(anyhow!(
            "Your current 'ulimit -n' of {allowed} is not enough for the server to start. Please \
             increase your open file limit to at least {wanted}. Exiting.\n\
             help: raise it with `ulimit -n`, or lower maxclients"
        ));
    }
    let asked = config.maxclients;
    config.maxclients = u32::try_from(best - RESERVED_FILES).unwrap_or(u32::MAX);
    let lines = [
        format!(
            "You requested maxclients of {asked} requiring at least {wanted} max file descriptors."
        ),
        format!(
            "Server can't set maximum open files to {wanted} because of OS error: {}.",
            os_error_text(&error)
        ),
        format!(
            "Current maximum open files is {best}. maxclients has been reduced to {} to compensate \
             for low ulimit. If you need higher maxclients increase 'ulimit -n'.",
            config.maxclients
        ),
    ];
    for line in lines {
        log.line(LogLevel::Warning, &line);
    }
    Ok(())
}

/// The file that contains the process id (`pidfile`), if one is configured.
pub(crate) struct PidFile {
    path: Option<PathBuf>,
    is_written: Cell<bool>,
}

impl PidFile {
    pub(crate) fn new(path: Option<String>) -> Self {
        Self {
            path: path.map(PathBuf::from),
            is_written: Cell::new(false),
        }
    }

    /// Writes the file. If that fails, the server continues without it, as Redis does.
    fn write(&self, log: &Log) {
        let Some(path) = &self.path else { return };
        match fs::write(path, format!("{}\n", std::process::id())) {
            Ok(()) => self.is_written.set(true),
            Err(error) => {
                let path = path.display();
                let line = format!("The pid file {path} cannot be written: {error}");
                log.line(LogLevel::Warning, &line);
            }
        }
    }

    /// Removes the file. A file that another server wrote stays.
    pub(crate) fn remove(&self, log: &Log) {
        if let Some(path) = self.path.as_ref().filter(|_| self.is_written.get()) {
            log.line(LogLevel::Notice, "Removing the pid file.");
            // An error does not matter: the file may have been removed already.
            let _ = fs::remove_file(path);
        }
    }
}

/// Observes the server of this process: writes its log, and its pid file as soon as the server has its ports.
pub(crate) struct Process {
    pub(crate) log: Rc<Log>,
    pub(crate) pid_file: PidFile,
}

impl Observer for Process {
    fn fact(&self, at: Now, fact: Fact) {
        self.log.fact(at, fact);
    }

    fn log(&self, at: Now, level: LogLevel, line: &str) {
        self.log.log(at, level, line);
    }

    fn listening(&self, _: Now) {
        self.pid_file.write(&self.log);
    }
}
