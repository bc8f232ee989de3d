//! The server's log in Redis's format, on standard output or in a file.

use std::cell::Cell;
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use redrill_node::{Fact, LogLevel, NodeId, Now};
use redrill_server::{Control, Observer};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::layer::{Context, SubscriberExt};

pub(crate) struct Log {
    output: Arc<Output>,
    /// The last known `loglevel`. Clients can change it with `CONFIG SET`.
    level: Cell<LogLevel>,
    control: Control,
}

/// Writes lines in Redis's format. Any thread may use it.
struct Output {
    /// `None` means standard output.
    file: Option<PathBuf>,
    /// The last known role and `loglevel`.
    known: Mutex<(Role, LogLevel)>,
}

/// Writes the events of the `tracing` crate to the log. The server reports errors with them that
/// it can continue after, such as a `bind` address that this host does not have.
struct Events(Arc<Output>);

/// The role that each line shows as a letter before the time.
#[derive(Clone, Copy)]
enum Role {
    Starting,
    Master,
    Replica,
}

impl Log {
    /// Logs to the file `path`, or to standard output if `path` is empty. The file is opened for
    /// every line, so that tools such as `logrotate` can move it away.
    ///
    /// # Errors
    /// If the file cannot be opened now. Later errors are ignored.
    pub(crate) fn open(path: &str, level: LogLevel, control: Control) -> io::Result<Self> {
        if !path.is_empty() {
            OpenOptions::new().append(true).create(true).open(path)?;
        }
        Ok(Self {
            output: Arc::new(Output {
                file: (!path.is_empty()).then(|| path.into()),
                known: Mutex::new((Role::Starting, level)),
            }),
            level: Cell::new(level),
            control,
        })
    }

    /// From now on, writes all events of the `tracing` crate to this log.
    pub(crate) fn collect_events(&self) {
        let events = Events(Arc::clone(&self.output));
        let subscriber = tracing_subscriber::registry().with(events);
        // This only fails if the process has a subscriber already. Then that one gets the events.
        let _ = tracing::subscriber::set_global_default(subscriber);
    }

    /// Logs a line of a server that is still starting.
    pub(crate) fn starting(&self, level: LogLevel, line: &str) {
        self.write(Role::Starting, level, line);
    }

    pub(crate) fn line(&self, level: LogLevel, line: &str) {
        self.write(self.role(), level, line);
    }

    fn role(&self) -> Role {
        let is_replica = (self.control)
            .with_node(|node| !node.view().is_master())
            .unwrap_or_default();
        if is_replica {
            Role::Replica
        } else {
            Role::Master
        }
    }

    fn write(&self, role: Role, level: LogLevel, line: &str) {
        if let Some(level) = (self.control).with_node(|node| node.config().loglevel) {
            self.level.set(level);
        }
        let known = (role, self.level.get());
        *self
            .output
            .known
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = known;
        self.output.write(level, line);
    }
}

impl Output {
    /// Ignores write errors: a full disk or a closed standard output must not stop the server.
    fn write(&self, level: LogLevel, line: &str) {
        let (role, least) = *self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if level < least {
            return;
        }
        let role = match role {
            Role::Starting => 'C',
            Role::Master => 'M',
            Role::Replica => 'S',
        };
        let (pid, symbol) = (std::process::id(), level.symbol());
        let time = jiff::ZonedDateTime::now().strftime("%d %b %Y %T%.3f");
        let text = format!("{pid}:{role} {time} {symbol} {line}\n");
        let _ = match &self.file {
            None => io::stdout().lock().write_all(text.as_bytes()),
            Some(path) => OpenOptions::new()
                .append(true)
                .create(true)
                .open(path)
                .and_then(|mut file| file.write_all(text.as_bytes())),
        };
    }
}

impl<S: Subscriber> Layer<S> for Events {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let metadata = event.metadata();
        if !metadata.target().starts_with("redrill") {
            return;
        }
        let level = match *metadata.level() {
            Level::ERROR | Level::WARN => LogLevel::Warning,
            Level::INFO => LogLevel::Notice,
            Level::DEBUG => LogLevel::Verbose,
            Level::TRACE => LogLevel::Debug,
        };
        let mut line = String::new();
        // Writing to a string cannot fail.
        let _ = DefaultFields::new().format_fields(Writer::new(&mut line), event);
        self.0.write(level, &line);
    }
}

impl Observer for Log {
    fn fact(&self, _: Now, fact: Fact) {
        let name = |node: NodeId| node.to_string();
        if fact.level() >= self.level.get() {
            self.line(fact.level(), &fact.log_line(&name));
        }
    }

    fn log(&self, _: Now, level: LogLevel, line: &str) {
        self.line(level, line);
    }
}
