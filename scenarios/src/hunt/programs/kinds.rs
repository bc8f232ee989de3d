//! The kinds of command at which a hunt aims its faults.

use std::fmt;

use redrill_sim::judge::programs::{Harm, Patterns};
use redrill_sim::log::attempt::Attempt;

/// Commands that probably come from the same line of a program. The riskiest kind is the least.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Kind {
    pub(super) family: Family,
    pattern: String,
}

/// The kinds that differ only after the first word of their keys.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Family {
    risk: Risk,
    command: Box<str>,
    first_word: String,
}

/// How likely a fault at a command does harm, the likeliest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Risk {
    /// Locks and leases are among these.
    Expires,
    NotIdempotent,
    Write,
    Read,
    /// A `SET` that was answered with nil, as for a lock that another one holds.
    Declined,
    Subscription,
}

impl Kind {
    pub(super) fn of(attempt: &Attempt, patterns: &Patterns) -> Self {
        let pattern = patterns.of(attempt);
        Self {
            family: Family {
                risk: Risk::of(attempt),
                command: attempt.command.clone(),
                first_word: pattern.family().to_string(),
            },
            pattern: pattern.to_string(),
        }
    }

    pub(super) fn is_subscription(&self) -> bool {
        self.family.risk == Risk::Subscription
    }
}

impl Risk {
    fn of(attempt: &Attempt) -> Self {
        let command = &*attempt.command;
        match attempt.write {
            None if attempt.is_subscription() => Self::Subscription,
            None => Self::Read,
            Some(_) if command == "SET" && attempt.reply.as_deref() == Some("nil") => {
                Self::Declined
            }
            Some(_) if attempt.expires_ms.is_some() => Self::Expires,
            Some(_) if Harm::of(attempt).is_some() => Self::NotIdempotent,
            Some(_) => Self::Write,
        }
    }
}

/// Results count pairs by this name, so each kind has another one.
impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.family.command)?;
        if !self.pattern.is_empty() {
            write!(formatter, " {}", self.pattern)?;
        }
        formatter.write_str(match self.family.risk {
            Risk::Expires => " (with expiry)",
            Risk::Declined => " (answered with nil)",
            Risk::NotIdempotent | Risk::Write | Risk::Read | Risk::Subscription => "",
        })
    }
}
