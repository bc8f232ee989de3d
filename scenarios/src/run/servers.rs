//! `--server`, `--load-module` and `--client`: real servers in place of the built-in nodes, and programs beside them.

use std::path::Path;
use std::sync::Arc;

use redrill_node::Engine;
use redrill_reports::summary::command_line;
use redrill_sim::scenario::servers::{Module, Server, Servers};
use redrill_sim::{WorldKind, find_module, find_server, ignored_settings};

use super::client_command::ClientCommand;
use crate::drill::assumed::with_caveats;
use crate::drill::{Diagnostic, DrillFile, InvalidDrill, Nodes, ParsedDrill, idle_directives};

/// The real servers that run a drill or a sweep. Without any, the built-in nodes run.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RealServers {
    /// It replaces the engine of the drill.
    main: Option<Server>,
    named: Vec<(Engine, Server)>,
    modules: Vec<Module>,
    clients: Vec<ClientCommand>,
    /// As on the command line, but without the commands of clients.
    arguments: Vec<String>,
}

impl RealServers {
    /// Adds a server: its path, or a name in `PATH`. With `ENGINE=PATH`, it runs where the drill names this engine. A
    /// build with the version 255.255.255 is then judged as this engine.
    ///
    /// # Errors
    /// [`InvalidDrill`] if the file is no server that can be simulated, or if it would replace an earlier one.
    pub fn server(mut self, server: impl AsRef<Path>) -> Result<Self, InvalidDrill> {
        let (server, text) = (server.as_ref(), server.as_ref().to_string_lossy());
        let named = text.split_once('=').filter(|_| !server.exists());
        let found = |path: &Path| find_server(path).map_err(|error| refused(&error.to_string()));
        let is_second = match named {
            None => self.main.replace(found(server)?).is_some(),
            Some((name, path)) => {
                let unknown = || {
                    refused(&format!(
                        "there is no engine `{name}`. `redrill upgrade --help` lists them"
                    ))
                };
                let engine = Engine::from_name(name).ok_or_else(unknown)?;
                let mut server = found(path.as_ref())?;
                if server.build.is_unreleased() {
                    server.build.engine = engine;
                }
                self.named.push((engine, server));
                self.named.iter().filter(|it| it.0 == engine).count() > 1
            }
        };
        if is_second {
            return Err(refused(
                "two servers are given for the same engine. Name the engine of each one, as in --server redis-7.2=PATH",
            ));
        }
        self.arguments
            .extend(["--server".to_owned(), text.into_owned()]);
        Ok(self)
    }

    /// Lets every server load a module.
    ///
    /// # Errors
    /// [`InvalidDrill`] if the file cannot be read.
    pub fn load_module(mut self, module: impl AsRef<Path>) -> Result<Self, InvalidDrill> {
        let module = module.as_ref();
        self.modules
            .push(find_module(module).map_err(|error| refused(&error.to_string()))?);
        self.arguments
            .extend(["--load-module".to_owned(), module.display().to_string()]);
        Ok(self)
    }

    pub(crate) const fn client_count(&self) -> usize {
        self.clients.len()
    }

    pub(crate) fn without_clients(&self) -> Self {
        let kept = self.arguments.chunks(2).filter(|it| it[0] != "--client");
        let (clients, arguments) = (Vec::new(), kept.flatten().cloned().collect());
        Self {
            clients,
            arguments,
            ..self.clone()
        }
    }

    /// For the first line of a saved drill, which cannot name servers by a key.
    pub(crate) fn how_to_run(&self, seed: u64) -> String {
        let options = [&["--seed".to_owned(), seed.to_string()], self.arguments()].concat();
        format!(
            "Run this drill with {}.",
            command_line(&options).replace(char::is_control, " ")
        )
    }

    /// Real servers have a world of their own, and programs need one with sockets.
    pub(crate) const fn world_instead_of(&self, chosen: WorldKind) -> WorldKind {
        match (self.has_servers(), self.is_empty()) {
            (true, _) => WorldKind::Real,
            (false, false) => WorldKind::Turmoil,
            (false, true) => chosen,
        }
    }

    /// The engine that replaces that of the drill.
    fn engine(&self) -> Option<Engine> {
        match (&self.main, &self.named[..]) {
            (Some(server), _) => Some(server.build.engine),
            (None, [(engine, only)]) if only.build.is_unreleased() => Some(*engine),
            (None, _) => None,
        }
    }

    /// Parses a drill for these servers.
    pub(crate) fn parse(
        &self,
        file: &DrillFile,
        overrides: &[String],
    ) -> Result<ParsedDrill, InvalidDrill> {
        let parse = |nodes, overrides: &[String]| {
            let mut parsed = file.parse_for(nodes, self.clients.len(), overrides)?;
            let launches = self.clients.iter().map(|client| client.launch.clone());
            parsed.scenario.processes = launches.collect();
            Ok::<_, InvalidDrill>(parsed)
        };
        if !self.has_servers() {
            return parse(Nodes::BuiltIn, overrides);
        }
        let main = self.main.iter().map(|it| (it.build.engine, it.clone()));
        let engine = self.engine().map(|it| format!("engine={}", it.name()));
        let overrides = Vec::from_iter(engine.into_iter().chain(overrides.iter().cloned()));
        let mut parsed = parse(Nodes::Real, &overrides)?;
        let by_engine = main.chain(self.named.iter().cloned()).collect();
        let servers = Servers {
            by_engine,
            modules: self.modules.clone(),
            lines: std::mem::take(&mut parsed.server_lines),
            ..Servers::default()
        };
        servers
            .check(&parsed.scenario)
            .map_err(|why| refused(&why))?;
        parsed.scenario.servers = Some(Arc::new(servers));
        let ignored = ignored_settings(&parsed.scenario).into_iter();
        let warnings = ignored.map(|(name, why)| {
            Diagnostic::warning_without_position(
                idle_directives::bearing(name),
                format!("`{name}` is not passed to the server"),
                why,
            )
        });
        let warnings = warnings.collect();
        parsed
            .warnings
            .extend(with_caveats(&mut parsed.scenario, warnings));
        Ok(parsed)
    }
}

/// The first sentence of `why` is the problem, and the rest is the way out.
fn refused(why: &str) -> InvalidDrill {
    let (problem, way_out) = why.rsplit_once(". ").unwrap_or((why, "check the path"));
    InvalidDrill::one(Diagnostic::without_position(problem.to_owned(), way_out))
}

/// For the command. Any release may change these.
#[doc(hidden)]
impl RealServers {
    /// Adds an unmodified program as a client, in simulated time. It finds the cluster in `REDRILL_URL`, and gets `SIGTERM`
    /// when the drill is over. The command is split into words as by a shell, but no shell runs it.
    ///
    /// # Errors
    /// [`InvalidDrill`] if there is no such program, or if it cannot be simulated.
    pub fn client(mut self, command: &str) -> Result<Self, InvalidDrill> {
        let client = ClientCommand::parse(command, self.clients.len() + 1)
            .map_err(|error| refused(&error.to_string()))?;
        self.arguments
            .extend(["--client".to_owned(), format!("{} ...", client.name)]);
        self.clients.push(client);
        Ok(self)
    }

    /// For each [client](Self::client), a hash of its command and of the files that this names.
    pub fn client_hashes(&self) -> Vec<String> {
        self.clients.iter().map(ClientCommand::hash).collect()
    }

    /// The files that the commands of the clients name.
    pub fn client_files(&self) -> impl Iterator<Item = &Path> {
        self.clients.iter().flat_map(ClientCommand::files)
    }

    pub const fn is_empty(&self) -> bool {
        self.arguments.is_empty()
    }

    /// The arguments of the command that choose these servers. The command of a client can contain secrets, so it is
    /// shortened to `NAME ...`, with the name of its program.
    pub fn arguments(&self) -> &[String] {
        &self.arguments
    }

    /// Whether it has more than clients.
    pub const fn has_servers(&self) -> bool {
        self.arguments.len() > 2 * self.clients.len()
    }
}
