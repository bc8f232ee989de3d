//! Versions of real servers, also those that no engine has, and the engine that runs in their place.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Engine;

/// A release line or a release of Redis or Valkey, such as `redis-8.10` or `valkey-9.1.0`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ServerVersion {
    server: &'static str,
    line: (u16, u16),
    patch: Option<u16>,
}

impl ServerVersion {
    /// Reads what a server says about itself: `redis` or `valkey` in any case, and a version such as `8.10.1` or
    /// `9.2.0-rc1`. `None` for other servers, and if the version does not have two or three numbers.
    #[must_use]
    pub fn new(server: &str, version: &str) -> Option<Self> {
        let mut servers = Engine::ALL.iter().map(|engine| engine.server());
        let server = servers.find(|known| known.eq_ignore_ascii_case(server))?;
        let number = |text: &str| text.parse().ok().filter(|_| !text.starts_with('+'));
        let numbers = version.split('-').next()?.split('.').map(number);
        let (line, patch) = match numbers.collect::<Option<Vec<u16>>>()?[..] {
            [major, minor] => ((major, minor), None),
            [major, minor, patch] => ((major, minor), Some(patch)),
            _ => return None,
        };
        Some(Self {
            server,
            line,
            patch,
        })
    }

    /// Reads a name such as `redis-8.10`. All names of [`Engine::from_name`] are versions too.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        let (server, version) = name.split_once('-')?;
        Self::new(server, version).or_else(|| Engine::from_name(name).map(Self::from))
    }

    /// The engine of this version. For an unknown one, the newest engine before it, or else the oldest one.
    #[must_use]
    pub fn engine(self) -> Engine {
        let before = || self.lines().rfind(|it| Self::from(*it).line <= self.line);
        (Engine::from_name(&self.to_string()).or_else(before))
            .or_else(|| self.lines().next())
            .unwrap_or_default()
    }

    /// Whether [`Self::engine`] has the rules of exactly this version.
    #[must_use]
    pub fn is_known(self) -> bool {
        let engine = Self::from(self.engine());
        engine.line == self.line && self.patch.is_none_or(|it| Some(it) == engine.patch)
    }

    /// Whether its release line is older than all that redrill knows of this server.
    #[must_use]
    pub fn is_before_all_engines(self) -> bool {
        self.line < Self::from(self.engine()).line
    }

    /// What results must say about this version; `None` if it is known.
    #[must_use]
    pub fn unknown(self) -> Option<UnknownServer> {
        (!self.is_known()).then(|| UnknownServer {
            server: self.to_string(),
            engine: self.engine(),
        })
    }

    /// How an unknown version relates to the engines, as a sentence without its full stop.
    #[must_use]
    pub fn relation(self) -> String {
        let engine = self.engine();
        let (name, nearest) = (engine.name(), Self::from(engine));
        if self.line == nearest.line && self.patch > nearest.patch {
            format!(
                "{self} is newer than {nearest}, the last release of this line that redrill knows"
            )
        } else if self.line < nearest.line {
            format!("{self} is older than redrill's oldest engine, {name}")
        } else if self.lines().next_back() == Some(engine) {
            format!("{self} is newer than redrill's newest engine, {name}")
        } else {
            format!("redrill has no engine for {self}; the nearest one is {name}")
        }
    }

    fn lines(self) -> impl DoubleEndedIterator<Item = Engine> {
        let engines = Engine::ALL.iter().copied();
        engines.filter(move |engine| engine.server() == self.server)
    }
}

impl From<Engine> for ServerVersion {
    /// The release whose rules the engine has.
    fn from(engine: Engine) -> Self {
        let mut numbers = engine.version().split('.').flat_map(str::parse);
        let mut next = || numbers.next().unwrap_or(0);
        Self {
            server: engine.server(),
            line: (next(), next()),
            patch: Some(next()),
        }
    }
}

impl fmt::Display for ServerVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (major, minor) = self.line;
        write!(formatter, "{}-{major}.{minor}", self.server)?;
        (self.patch).map_or(Ok(()), |patch| write!(formatter, ".{patch}"))
    }
}

/// A server that a drill is about, but that redrill cannot simulate. It is displayed as the sentences that each result has.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UnknownServer {
    /// A version such as `redis-8.10`, or a product such as `Amazon MemoryDB`.
    pub server: String,
    /// What runs in its place.
    pub engine: Engine,
}

impl fmt::Display for UnknownServer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (server, engine) = (&self.server, self.engine.name());
        match ServerVersion::from_name(server) {
            Some(version) => write!(
                formatter,
                "{}. The nodes follow the rules of {engine}, so real servers can behave differently.",
                version.relation()
            ),
            None => write!(
                formatter,
                "{server} fails over in another way, which redrill does not simulate. The nodes follow the rules of \
                 {engine}, so real times and lost writes can be very different."
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(name: &str) -> ServerVersion {
        ServerVersion::from_name(name).unwrap()
    }

    #[test]
    fn the_name_of_an_engine_is_a_known_version() {
        let names = ["redis-7.0.11", "Redis-7.0.15", "valkey-7.2.5", "redis-8"];
        for name in Engine::NAMES.iter().chain(&names) {
            assert_eq!(Some(version(name).engine()), Engine::from_name(name));
            assert_eq!(version(name).unknown(), None, "{name}");
        }
    }

    #[test]
    fn an_unknown_version_runs_as_the_nearest_engine_and_says_so() {
        for (name, engine, said) in [
            ("redis-8.10", "redis-8.8", "newer than redrill's newest"),
            ("redis-255.255.255", "redis-8.8", "newer than redrill's"),
            ("valkey-9.2.0-rc1", "valkey-9.1", "valkey-9.2.0 is newer"),
            ("redis-7.2.99", "redis-7.2", "newer than redis-7.2.11"),
            ("redis-5.0.14", "redis-6.2", "older than redrill's oldest"),
            ("redis-7.1.0", "redis-7.0", "no engine for redis-7.1.0"),
            ("valkey-7.2.3", "valkey-7.2", "no engine for valkey-7.2.3"),
        ] {
            let unknown = version(name).unknown().unwrap();
            assert_eq!(unknown.engine.name(), engine, "{name}");
            assert!(unknown.to_string().contains(said), "{unknown}");
        }
    }

    #[test]
    fn other_words_are_no_version() {
        for name in ["redis", "redis-9", "keydb-6.3", "redis-7.0.", "redis-7.+1"] {
            assert_eq!(ServerVersion::from_name(name), None, "{name}");
        }
    }
}
