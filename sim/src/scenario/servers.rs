//! The real servers that run in place of the built-in nodes. They come from the command line or from a program, never
//! from a drill file.

use std::fmt;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use redrill_node::Engine;
pub use redrill_process::Launch;
use serde::{Deserialize, Serialize};

use super::{Scenario, StepAction, passwords};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Servers {
    /// The server for each engine of the drill.
    pub by_engine: Vec<(Engine, Server)>,
    /// Every server loads these.
    pub modules: Vec<Module>,
    /// What `[config]` has for them alone.
    pub lines: Vec<ConfigLine>,
    /// Replaces [`Scenario::processes`], unless it is empty. redrill itself leaves it empty.
    pub clients: Vec<Launch>,
    /// The password of redrill's own user, if strangers can reach the servers. Otherwise it is a fixed one, so that runs
    /// repeat.
    pub secret: Option<String>,
}

/// A line of `redis.conf` that the built-in nodes do not know.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigLine {
    /// The name of the node that has it; `None` for all.
    pub node: Option<String>,
    /// In lower case.
    pub name: String,
    /// At least one.
    pub values: Vec<String>,
}

impl ConfigLine {
    /// The directives about access. `redis.conf` can have many lines of each.
    pub const OF_ACCESS: [&str; 2] = ["user", "rename-command"];

    pub(crate) fn is_about_access(&self) -> bool {
        Self::OF_ACCESS.contains(&self.name.as_str())
    }

    pub(crate) fn passwords(&self) -> impl Iterator<Item = &str> {
        let is_secret = passwords::is_directive(&self.name);
        self.values.iter().filter_map(move |value| {
            let of_user = value
                .strip_prefix(passwords::RULES)
                .filter(|_| self.name == "user");
            of_user.or(is_secret.then_some(value))
        })
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Server {
    pub path: PathBuf,
    pub build: Build,
    /// Where a build with coverage has its counters.
    pub counters: Arc<[Range<u64>]>,
}

/// What results say about a server. It does not have the path, which differs between machines.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Build {
    /// Such as `redis-7.0.15`.
    pub name: String,
    /// The engine of this version, or the nearest one.
    pub engine: Engine,
    /// A digest of its file.
    pub digest: String,
}

impl Build {
    /// Whether its version is that of the branch `unstable`, which does not say how old it is.
    #[must_use]
    pub fn is_unreleased(&self) -> bool {
        self.name.ends_with("-255.255.255")
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Module {
    pub path: PathBuf,
    /// A digest of its file.
    pub digest: String,
}

/// The programs of a run, as its results name them. Runs with different ones must not be mixed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Builds {
    pub servers: Vec<Build>,
    /// The name and the digest of each file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub modules: Vec<(String, String)>,
}

impl Scenario {
    /// What results call its nodes: the engine, or the real servers with their builds.
    #[must_use]
    pub fn nodes_in_words(&self) -> String {
        self.builds()
            .map_or_else(|| self.engine.name().to_owned(), |it| it.to_string())
    }

    /// The processes of its first programs, with or without real servers.
    pub(crate) fn launches(&self) -> &[Launch] {
        let of_servers = self.servers.as_deref().filter(|it| !it.clients.is_empty());
        of_servers.map_or(&self.processes, |it| &it.clients)
    }

    /// The real servers that run it; `None` for the built-in nodes.
    #[must_use]
    pub fn builds(&self) -> Option<Builds> {
        self.servers.as_deref().map(Servers::builds)
    }
}

impl Servers {
    /// The server for an engine, or else for its release line.
    #[must_use]
    pub fn of(&self, engine: Engine) -> Option<&Server> {
        let find =
            |is_meant: &dyn Fn(Engine) -> bool| self.by_engine.iter().find(|it| is_meant(it.0));
        let found = find(&|it| it == engine).or_else(|| find(&|it| it.line() == engine.line()));
        found.map(|(_, server)| server)
    }

    fn builds(&self) -> Builds {
        let name = |module: &Module| {
            module
                .path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned()
        };
        Builds {
            servers: self.by_engine.iter().map(|it| it.1.build.clone()).collect(),
            modules: self
                .modules
                .iter()
                .map(|it| (name(it), it.digest.clone()))
                .collect(),
        }
    }

    /// # Errors
    /// Why real servers cannot run this scenario, and the way out.
    pub fn check(&self, scenario: &Scenario) -> Result<(), String> {
        let mut configs = (0..scenario.cluster.nodes.len()).map(|node| scenario.config_of(node));
        let encrypts_copies =
            (configs.clone()).any(|it| it.get("tls-replication").as_deref() == Some("yes"));
        let missing = scenario
            .engines()
            .into_iter()
            .find(|engine| self.of(*engine).is_none());
        if let Some(engine) = missing.map(Engine::name) {
            Err(format!(
                "the drill runs {engine}, which has no server. Add --server {engine}=PATH"
            ))
        } else if configs.any(|it| !it.bugs.is_empty() || !it.fixes.is_empty()) {
            Err("`bugs` and `fixes` change the code of the built-in nodes, and a real server has its own. Remove them, or give a patched server".to_owned())
        } else if scenario.cold_bytes > 0 {
            Err("[data] says how long built-in nodes take to save and load, and a real server computes in no simulated time. Remove it, or run without --server".to_owned())
        } else if encrypts_copies
            && scenario
                .actions()
                .any(|it| matches!(it, StepAction::Resync { .. }))
        {
            Err("`resync` changes what a replica says to its master, and `tls-replication` encrypts that. Remove one of them".to_owned())
        } else {
            Ok(())
        }
    }
}

impl fmt::Display for Builds {
    /// `redis-7.0.15 (build 1a2b3c4d) with rejson.so (build 5e6f7a8b)`.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = |name: &str, digest: &str| {
            format!("{name} (build {})", digest.get(..8).unwrap_or(digest))
        };
        let servers: Vec<String> = self
            .servers
            .iter()
            .map(|it| match it.is_unreleased() {
                true => format!(
                    "{} judged as {}",
                    named(&it.name, &it.digest),
                    it.engine.name()
                ),
                false => named(&it.name, &it.digest),
            })
            .collect();
        let modules: Vec<String> = self.modules.iter().map(|it| named(&it.0, &it.1)).collect();
        formatter.write_str(&super::words::list(&servers))?;
        match modules.is_empty() {
            true => Ok(()),
            false => write!(formatter, " with {}", super::words::list(&modules)),
        }
    }
}
