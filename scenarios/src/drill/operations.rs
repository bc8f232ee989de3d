//! `[operations]`: what advice for people must know about a real cluster. No run depends on it.

use std::collections::BTreeMap;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Operations {
    /// For each `redis-cli` that does not run in a pod, such as those for a user and for TLS.
    pub cli_options: Vec<String>,
    pub config_command: ConfigCommand,
    pub config_file: ConfigFile,
    pub runs_in: RunsIn,
    /// The directives on the command line of the servers. They override the file.
    pub arguments: Vec<String>,
    /// By node, if it is not the port plus 10,000.
    pub bus_ports: BTreeMap<String, u16>,
    /// The only source of the settings, if no node has confirmed them for itself.
    pub settings_from: Option<String>,
    /// Whether the real cluster has an outage that no run can have.
    pub is_down: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ConfigCommand {
    #[default]
    Available,
    /// The new name is a secret, so no drill has it.
    Renamed,
    Disabled,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ConfigFile {
    #[default]
    Writable,
    /// Also one that a tool writes again.
    ReadOnly,
    /// Several nodes read it.
    Shared,
    None,
    /// The nodes of one host may share it.
    Unknown,
}

impl ConfigFile {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Writable => "writable",
            Self::ReadOnly => "read-only",
            Self::Shared => "shared",
            Self::None => "none",
            Self::Unknown => "unknown",
        }
    }
}

/// Pods have `[supervisor]` instead.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum RunsIn {
    #[default]
    Host,
    Container,
}

impl Operations {
    pub fn has_config(&self) -> bool {
        self.config_command != ConfigCommand::Disabled
    }

    /// Whether the next start takes this directive from the command line.
    pub fn is_argument(&self, directive: &str) -> bool {
        self.config_file == ConfigFile::None || self.arguments.iter().any(|name| name == directive)
    }
}

/// How we have reached a real node, if that differs from its address in the cluster. No drill has this, because it holds
/// only on the machine that has asked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reached {
    pub host: String,
    pub port: u16,
    /// If the node has moved, so that the others must use this address too.
    pub new_ip: Option<std::net::IpAddr>,
}
