//! `redrill-server`: runs a redrill node on real TCP.

mod config_files;
mod log;
mod options;
mod process;

use std::io::{self, Write};
use std::path::Path;
use std::pin::pin;
use std::rc::Rc;

use anyhow::{Context, Result, anyhow};
use log::Log;
use options::Options;
use process::{PidFile, Process};
use redrill_node::{Engine, LogLevel, Seed};
use redrill_server::{
    Control, FileDisk, LoadError, ServeError, Server, TokioClock, TokioNetwork, os_error_text,
    serve,
};

fn main() -> Result<()> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    if let Some(text) = options::info_text(&words) {
        return match io::stdout().lock().write_all(text.as_bytes()) {
            Err(closed) if closed.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            written => Ok(written?),
        };
    }
    let is_configured = !words.is_empty();
    let options = Options::parse(words.into_iter())?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("could not create the async runtime")?;
    runtime.block_on(run(options, is_configured))
}

async fn run(options: Options, is_configured: bool) -> Result<()> {
    let mut seed = [0; 32];
    let mut run_id = [0; 20];
    for random in [&mut seed[..], &mut run_id] {
        getrandom::fill(random)
            .map_err(|error| anyhow!("could not get random numbers: {error}"))?;
    }
    let Options {
        mut config,
        bind,
        state_file,
        config_file,
        warnings,
    } = options;
    config.host = process::host(config_file.as_deref(), &run_id);
    let control = Control::new();
    // Relative paths are relative to `dir`. Redis changes its working directory to it.
    let in_dir = |file: &str| {
        let file = Path::new(&*config.dir).join(file);
        file.to_string_lossy().into_owned()
    };
    let log_file = match &*config.logfile {
        "" => String::new(),
        file => in_dir(file),
    };
    let pid_file = config.pidfile.as_deref().map(in_dir);
    let log = Log::open(&log_file, config.loglevel, control.clone());
    let log = Rc::new(log.map_err(|error| {
        anyhow!(
            "Can't open the log file: {log_file}: {error}\n\
             help: create its folder, or choose another file with --logfile"
        )
    })?);
    log.collect_events();
    log_startup(&log, is_configured);
    for warning in &warnings {
        log.line(LogLevel::Warning, warning);
    }
    process::adjust_open_files_limit(&mut config, &log)?;
    let running = format!("Running mode=cluster, port={}.", config.port);
    log.line(LogLevel::Notice, &running);
    log.line(LogLevel::Warning, "Server initialized");
    let process = Rc::new(Process {
        log: Rc::clone(&log),
        pid_file: PidFile::new(pid_file),
    });
    let (port, backlog) = (config.port, config.tcp_backlog);
    let server = Server {
        config,
        seed: Seed(seed),
        network: TokioNetwork::new(bind, backlog),
        clock: TokioClock::new(),
        disk: FileDisk::new(state_file.clone()),
        observer: Rc::clone(&process),
        control: control.clone(),
    };
    let mut serving = pin!(serve(server));
    // If the server cannot save its data, it ignores the signal and keeps running. We therefore wait
    // for further signals.
    let ended = loop {
        tokio::select! {
            ended = &mut serving => break ended,
            signal = shutdown_signal() => {
                let signal = signal.context("could not wait for signals")?;
                let line = format!("Received {signal} scheduling shutdown...");
                log.line(LogLevel::Warning, &line);
                control.stop();
            }
        }
    };
    process.pid_file.remove(&log);
    match ended {
        Ok(_) => {
            let bye = "Redrill is now ready to exit, bye bye...";
            log.line(LogLevel::Warning, bye);
            Ok(())
        }
        Err(error) => {
            log_error(&log, &error, port);
            let advice = advice(&error);
            let is_about_state = is_about_state_file(&error);
            let report = Err(anyhow::Error::from(error));
            match advice {
                Some(advice) => report.context(advice),
                None if is_about_state => {
                    report.with_context(|| format!("with the state file {}", state_file.display()))
                }
                None => report,
            }
        }
    }
}

/// Writes the first lines of the log.
fn log_startup(log: &Log, is_configured: bool) {
    let pid = std::process::id();
    let version = format!(
        "Redrill version={}, Redis version={}, bits={}, pid={pid}, just started",
        env!("CARGO_PKG_VERSION"),
        Engine::Redis70.version(),
        usize::BITS
    );
    log.starting(
        LogLevel::Warning,
        "oO0OoO0OoO0Oo Redrill is starting oO0OoO0OoO0Oo",
    );
    log.starting(LogLevel::Warning, &version);
    log.starting(
        LogLevel::Warning,
        if is_configured {
            "Configuration loaded"
        } else {
            "Warning: no config file specified, using the default config. In order to specify a \
             config file use redrill-server /path/to/redis.conf"
        },
    );
}

/// Logs why the server exits, with Redis's log lines.
fn log_error(log: &Log, error: &ServeError, client_port: u16) {
    match error {
        ServeError::Listen { port, source } => {
            let socket = os_error_text(source);
            let kind = if *port == client_port {
                "TCP"
            } else {
                "cluster"
            };
            let lines = [
                format!("Warning: Could not create server TCP listening socket {socket}"),
                format!("Failed listening on port {port} ({kind}), aborting."),
            ];
            for line in lines {
                log.line(LogLevel::Warning, &line);
            }
        }
        // These are already in the log.
        ServeError::Load(
            LoadError::Manifest { .. }
            | LoadError::AppendOnly { .. }
            | LoadError::UnknownCommand(_)
            | LoadError::NotLast(_),
        )
        | ServeError::Append(_) => {}
        ServeError::LoadState(_)
        | ServeError::Locked { .. }
        | ServeError::Load(LoadError::Io { .. } | LoadError::Rdb { .. })
        | ServeError::BadState(_)
        | ServeError::Config(_)
        | ServeError::SaveState(_) => log.line(LogLevel::Warning, &error.to_string()),
    }
}

/// Whether an error is about the state file. Other errors name their own file.
const fn is_about_state_file(error: &ServeError) -> bool {
    matches!(
        error,
        ServeError::LoadState(_)
            | ServeError::Locked { .. }
            | ServeError::BadState(_)
            | ServeError::SaveState(_)
    )
}

/// What the user can do about an error.
fn advice(error: &ServeError) -> Option<&'static str> {
    match error {
        ServeError::Listen { source, .. } if source.kind() == io::ErrorKind::AddrInUse => Some(
            "the port is in use: stop the other server, or choose other ports with --port and \
             --cluster-port",
        ),
        ServeError::Listen { source, .. } if source.kind() == io::ErrorKind::AddrNotAvailable => {
            Some("this host does not have the address: choose another one with --bind")
        }
        ServeError::Listen { .. } => Some("choose other ports with --port and --cluster-port"),
        ServeError::Locked { .. } => Some(
            "stop the other server, or choose another file with --cluster-config-file or --dir",
        ),
        ServeError::Append(_) => Some(
            "free some disk space. With `appendfsync everysec`, the server would reject writes and \
             keep running",
        ),
        ServeError::LoadState(_)
        | ServeError::Load(_)
        | ServeError::BadState(_)
        | ServeError::Config(_)
        | ServeError::SaveState(_) => None,
    }
}

/// Waits for SIGTERM or SIGINT and returns its name.
async fn shutdown_signal() -> io::Result<&'static str> {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            _received = terminate.recv() => Ok("SIGTERM"),
            interrupted = tokio::signal::ctrl_c() => interrupted.map(|()| "SIGINT"),
        }
    }
    #[cfg(not(unix))]
    tokio::signal::ctrl_c().await.map(|()| "SIGINT")
}
