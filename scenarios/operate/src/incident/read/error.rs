//! Why the input has nothing to explain.

use redrill_reports::diagnostics::Diagnostic;

/// Why there is nothing to explain.
#[derive(Debug, thiserror::Error)]
pub enum IncidentError {
    #[error("cannot read {file}: {error}")]
    Unreadable { file: String, error: std::io::Error },
    #[error(
        "these files contain no lines of a Redis or Valkey server. redrill reads the logs of servers, also as kubectl, \
         docker compose and journalctl print them, and as log services export them in JSON or CSV. Each line needs \
         its date and time"
    )]
    NoServer,
    #[error(
        "these are logs of Sentinel, not of a cluster. redrill explains failovers of Redis Cluster, where the nodes do that \
         themselves"
    )]
    Sentinel,
    #[error("these are logs of single servers, not of a cluster: they run with cluster-enabled no")]
    SingleServer,
    #[error(
        "{0:?} is no time. Write it as in the logs, for example \"24 Dec 2026 05:00\", or only 05:00:36"
    )]
    NoTime(String),
    /// No line can be attributed to a node. The diagnostic says what the lines do show, and the way out.
    #[error("{}", .0.paragraph().in_drill())]
    Unattributed(Box<Diagnostic>),
}
