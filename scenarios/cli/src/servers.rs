//! `--server` and `--load-module`, which several commands have.

use std::path::{Path, PathBuf};

use redrill::{InvalidDrill, RealServers};
use redrill_reports::summary::command_line;

use super::output::ClientOptions;
use super::{Exit, one_result, output};

#[derive(Debug, Default, clap::Args)]
pub(crate) struct ServerArguments {
    /// Run this redis-server or valkey-server in the simulation, in place of the built-in nodes: a path, or a name in PATH.
    /// If the drill has several engines, give ENGINE=PATH for each.
    #[arg(long, value_name = "[ENGINE=]PATH")]
    server: Vec<PathBuf>,
    /// Let every server load this module.
    #[arg(long, value_name = "FILE", requires = "server")]
    load_module: Vec<PathBuf>,
}

impl ServerArguments {
    /// Prints the error if a file cannot be used.
    pub(crate) fn find(&self) -> Result<RealServers, Exit> {
        self.find_with(&[])
    }

    /// The same with the commands of `--client`.
    pub(crate) fn find_with(&self, clients: &[String]) -> Result<RealServers, Exit> {
        let add = |servers| {
            clients
                .iter()
                .try_fold(servers, |it: RealServers, command| it.client(command))
        };
        let servers = self.try_find().and_then(add).map_err(|bad| {
            output::invalid_drill(&bad);
            Exit::Usage
        })?;
        servers.client_files().for_each(one_result::add_input);
        if !clients.is_empty() {
            output::show_on_terminal(client_options(&servers, clients));
        }
        Ok(servers)
    }

    /// Another server with the same modules.
    pub(crate) fn with_server(&self, server: &Path) -> Self {
        Self {
            server: vec![server.to_owned()],
            load_module: self.load_module.clone(),
        }
    }

    /// As they were given.
    pub(crate) fn options(&self) -> impl Iterator<Item = (&'static str, &PathBuf)> {
        let modules = self.load_module.iter().map(|path| ("--load-module", path));
        (self.server.iter().map(|path| ("--server", path))).chain(modules)
    }

    fn try_find(&self) -> Result<RealServers, InvalidDrill> {
        let servers = (self.server.iter()).try_fold(RealServers::default(), RealServers::server)?;
        (self.load_module.iter()).try_fold(servers, RealServers::load_module)
    }
}

fn client_options(servers: &RealServers, commands: &[String]) -> ClientOptions {
    let (options, _) = servers.arguments().as_chunks();
    let of_clients = options.iter().filter(|[name, _]| name == "--client");
    let hidden: Vec<String> = of_clients.flatten().cloned().collect();
    let whole: Vec<String> = commands
        .iter()
        .map(|command| format!("--client {}", command_line(std::slice::from_ref(command))))
        .collect();
    ClientOptions {
        hidden: command_line(&hidden),
        whole: whole.join(" "),
    }
}
