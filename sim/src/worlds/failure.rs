//! Why a run could not continue. Such a run has no event log, so the facts that a hunt needs travel with its error.

use super::run::RunError;
use crate::log::trace::NodeNumber;

#[derive(Debug)]
pub struct Failure<E = RunError> {
    pub error: E,
    /// `None` if no server is to blame, for example after a system call that we do not simulate.
    pub halt: Option<Box<Halt>>,
}

impl<E> From<E> for Failure<E> {
    fn from(error: E) -> Self {
        Self { error, halt: None }
    }
}

/// What a real server has done before its run failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Halt {
    Crash { node: NodeNumber, report: String },
    EndlessLoop(EndlessLoop),
}

impl Halt {
    /// What it quotes from the log of the server. That can have a password.
    pub(super) const fn server_text(&mut self) -> &mut String {
        match self {
            Self::Crash { report, .. } => report,
            Self::EndlessLoop(endless) => &mut endless.last_line,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndlessLoop {
    pub node: NodeNumber,
    /// Whether replicas follow each other in the last node table that we have read.
    pub has_circle: bool,
    /// Of its log.
    pub last_line: String,
}

impl EndlessLoop {
    /// What follows the name of the server in a sentence.
    #[must_use]
    pub fn words(&self) -> String {
        let spins = "computes for seconds without a look at the clock";
        if self.has_circle {
            format!("has replicas that follow each other in its table, and {spins}")
        } else {
            spins.to_owned()
        }
    }
}
