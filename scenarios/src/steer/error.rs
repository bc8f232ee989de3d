//! Why a call of a script has failed.

use std::fmt;
use std::panic::Location;

/// A step was invalid or had no effect, a command failed, or a wait timed out. The message names the line of the call.
#[derive(Clone)]
pub struct ScriptError {
    message: String,
    kind: Kind,
    place: &'static Location<'static>,
}

#[derive(Clone, Debug)]
pub(super) enum Kind {
    /// With the error of the server.
    Refused(String),
    TimedOut,
    Other,
}

impl ScriptError {
    #[track_caller]
    pub(super) fn new(kind: Kind, message: impl ToString) -> Self {
        Self {
            message: message.to_string().trim_end().to_owned(),
            kind,
            place: Location::caller(),
        }
    }

    pub(super) fn message(&self) -> &str {
        &self.message
    }

    /// The error reply, if a node has refused a command.
    ///
    /// ```
    /// # redrill::Drill::parse("")?.script(|cluster| {
    /// let refused = cluster.command("r1", "SET orders 1").unwrap_err();
    /// assert!(refused.server_error().is_some_and(|error| error.starts_with("MOVED")));
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn server_error(&self) -> Option<&str> {
        match &self.kind {
            Kind::Refused(error) => Some(error),
            Kind::TimedOut | Kind::Other => None,
        }
    }

    /// Whether a wait has reached its limit.
    ///
    /// ```
    /// # redrill::Drill::parse("")?.script(|cluster| {
    /// cluster.crash("r1")?;
    /// assert!(cluster.wait_for_failover().is_err_and(|error| error.is_timeout()));
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn is_timeout(&self) -> bool {
        matches!(self.kind, Kind::TimedOut)
    }
}

impl fmt::Display for ScriptError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}\nat {}", self.message, self.place)
    }
}

redrill_sim::debug_as_display!(ScriptError);

impl std::error::Error for ScriptError {}
