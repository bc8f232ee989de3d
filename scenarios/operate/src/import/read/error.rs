//! Why an import fails, and the way out.

use std::net::IpAddr;

use redrill_node::NodeId;
use redrill_node::nodes_conf::NodesConfError;

use redrill::drill::InvalidDrill;
use redrill::drill::deployment_file::DeploymentFile;

/// An error that prevents the import.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
pub enum ImportError {
    /// The text is not valid.
    #[error(transparent)]
    Unreadable(#[from] NodesConfError),
    /// The file is empty.
    #[error("the file is empty: give a nodes.conf, or all that CLUSTER NODES prints")]
    Empty,
    /// The text contains no nodes.
    #[error("this text does not list the nodes of a cluster")]
    NoList,
    /// A line of the list, or of another reply, has the marks of Markdown.
    #[error("line {line} has text in bold")]
    Bold { line: usize },
    /// The text is a `redis.conf`.
    #[error("this is the configuration of a server, not a list of nodes")]
    Configuration,
    /// The text contains only an error message of the server or of `redis-cli`.
    #[error("instead of the nodes, the text contains an error: {0}")]
    ServerError(String),
    /// No node can be imported.
    #[error("no node in the text has joined a cluster and has an address")]
    NoNodes,
    /// A replica's master is not among the nodes.
    #[error("the master {master} of {replica} is missing in the list of nodes")]
    MasterMissing {
        /// Address of the replica.
        replica: String,
        /// Id of its master.
        master: NodeId,
    },
    /// `redis-cli --cluster check` could not reach the nodes at these addresses, and masters are missing in its output.
    #[error("the list is not complete, because redis-cli could not reach {}", .0.join(", "))]
    Incomplete(Vec<String>),
    /// The text of `--config` has no settings.
    #[error("this text has no settings of a server")]
    NoSettings,
    /// A server would not start with this line of its configuration.
    #[error("line {line}, `{text}`: {problem}")]
    BadSetting {
        line: usize,
        text: String,
        problem: String,
    },
    /// Nodes that no `--zone` matches.
    #[error("no --zone matches {}", .0.join(", "))]
    NoZone(Vec<String>),
    /// A node that matches two zones.
    #[error("{node} matches two zones: {first} and {second}")]
    TwoZones {
        node: String,
        first: String,
        second: String,
    },
    /// A part of a `--zone` that matches no node.
    #[error("--zone {zone}: no node matches `{pattern}`")]
    NoSuchNode { zone: String, pattern: String },
}

redrill_sim::debug_as_display!(ImportError);

impl ImportError {
    /// The error with its position in `text`. `shown` is the name of the text in messages.
    #[must_use]
    pub fn explain(&self, shown: &str, text: &str) -> InvalidDrill {
        if let Some(file) = DeploymentFile::of(text) {
            return file.refusal(shown);
        }
        let names_file = matches!(
            self,
            Self::Bold { .. } | Self::Configuration | Self::NoSettings | Self::BadSetting { .. }
        );
        let message = match names_file {
            true => format!("{shown}: {self}"),
            false => self.to_string(),
        };
        let help = match self {
            Self::Unreadable(error) => {
                return InvalidDrill::in_text(
                    shown,
                    text,
                    error.span.clone(),
                    &error.problem,
                    error.field,
                    error.hint,
                );
            }
            Self::Empty | Self::NoNodes | Self::NoList => {
                "use the output of redis-cli CLUSTER NODES, CLUSTER SHARDS or --cluster check, or the address of a \
                 node: redrill import HOST:PORT"
            }
            Self::Configuration => {
                "import a list of nodes, and give this file to --config: redrill import nodes.txt --config redis.conf"
            }
            Self::Bold { .. } => "remove the `**` from all lines that a server has printed",
            Self::NoSettings => "use a redis.conf, or the output of CONFIG GET \"*\" or INFO",
            Self::BadSetting { .. } => "a server does not start with this line: correct it",
            Self::ServerError(_) => {
                "correct the address or the password, and run CLUSTER NODES again"
            }
            Self::MasterMissing { .. } => {
                unreachable_addresses(text).unwrap_or("use the complete output of CLUSTER NODES")
            }
            Self::Incomplete(_) => {
                "use the output of CLUSTER NODES, which also has the nodes that are down"
            }
            Self::NoZone(_) => {
                "add them to a --zone, by network (10.1.0.0/16), host, host:port, port, or name (m1)"
            }
            Self::TwoZones { .. } => "remove it from one of the zones",
            Self::NoSuchNode { .. } => "correct it or remove it",
        };
        InvalidDrill::with_help(message, help)
    }
}

/// The way out if several nodes are known by an address that only their own host can reach.
pub(crate) fn unreachable_addresses(text: &str) -> Option<&'static str> {
    let nodes = crate::import::read::lists::printed_nodes(text).ok()?;
    let addresses = nodes.iter().filter_map(|node| node.address.ip);
    let (own, others): (Vec<IpAddr>, Vec<IpAddr>) = addresses.partition(IpAddr::is_loopback);
    (own.len() > 1 && !others.is_empty()).then_some(
        "some nodes are known as 127.0.0.1, which other hosts cannot reach, because CLUSTER MEET was sent to \
         127.0.0.1. Send it again with the real addresses, and import the list when all nodes are in it",
    )
}
