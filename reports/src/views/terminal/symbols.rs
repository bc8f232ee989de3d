//! The symbol and the colour of every node state and every event.

use crate::drawing::model::{EventKind, Problem, Role};

/// A symbol in the column of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Symbol {
    Master,
    Replica,
    EmptyMaster,
    Stalled,
    Crashed,
    Isolated,
    PartlyIsolated,
    Event(EventKind),
}

impl Symbol {
    pub(super) const fn of_role(role: Role) -> Self {
        match role {
            Role::Master => Self::Master,
            Role::Replica { .. } => Self::Replica,
            Role::EmptyMaster => Self::EmptyMaster,
        }
    }

    pub(super) const fn of_problem(problem: Problem) -> Self {
        match problem {
            Problem::Stalled(_) => Self::Stalled,
            Problem::Crashed(_) => Self::Crashed,
            Problem::Isolated => Self::Isolated,
            Problem::PartlyIsolated => Self::PartlyIsolated,
        }
    }

    pub(super) const fn character(self) -> char {
        self.look().0
    }

    pub(super) const fn words(self) -> &'static str {
        self.look().1
    }

    pub(super) const fn colour(self) -> &'static str {
        self.look().2
    }

    /// The character, its words in the legend, and its style, which is empty for the default colour.
    const fn look(self) -> (char, &'static str, &'static str) {
        match self {
            Self::Master => ('┃', "master", "blue.bold"),
            Self::Replica => ('│', "replica", "cyan"),
            Self::EmptyMaster => ('╎', "master without slots", "dim"),
            Self::Stalled => ('▒', "paused", "yellow"),
            Self::Crashed => ('·', "crashed", "dim"),
            Self::Isolated => ('╱', "isolated", "yellow"),
            Self::PartlyIsolated => ('┊', "partly isolated", "yellow"),
            Self::Event(kind) => match kind {
                EventKind::Pfail => ('?', "suspects a peer (PFAIL)", "yellow.bold"),
                EventKind::Fail => ('!', "FAIL", "red.bold"),
                EventKind::Recovered => ('+', "peer reachable again", "green"),
                EventKind::Crash => ('×', "crashes", "red.bold"),
                EventKind::Stall => ('‖', "pause starts", "red.bold"),
                EventKind::Start => ('▶', "starts or resumes", "green"),
                EventKind::Operator => ('»', "operator command", "blue.bold"),
                EventKind::ElectionScheduled => ('e', "election scheduled", "magenta.bold"),
                EventKind::Election => ('▲', "asks for votes", "magenta.bold"),
                EventKind::Vote => ('■', "grants vote", "magenta"),
                EventKind::VoteRefused => ('□', "refuses vote", "magenta"),
                EventKind::Won => ('★', "promoted", "green.bold"),
                EventKind::FailoverBlocked => ('~', "cannot fail over", "yellow"),
                EventKind::ManualFailover => ('m', "manual failover", "blue.bold"),
                EventKind::Role => ('◆', "changes role", "blue.bold"),
                EventKind::StateOk => ('✓', "state ok", "green"),
                EventKind::StateFail => ('✗', "state fail", "red.bold"),
                EventKind::Fault => ('*', "fault", "red.bold"),
                EventKind::FaultEnded => ('o', "fault ended", "green"),
                EventKind::StateFile | EventKind::InvalidMessage | EventKind::FaultMissed => {
                    ('#', "problem", "red.bold")
                }
                EventKind::Phase
                | EventKind::Report
                | EventKind::VoteReceived
                | EventKind::Epoch
                | EventKind::Slots
                | EventKind::Replication
                | EventKind::Membership
                | EventKind::Clients
                | EventKind::Remark => ('-', "other", ""),
            },
        }
    }
}
