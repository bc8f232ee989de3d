//! How the user's own clients get into the cluster of a drill.

use std::fmt::Display;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;

use super::Scenario;
use super::servers::{ConfigLine, Servers};

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Login {
    /// The first ACL user that is `on`; `None` for the default user.
    pub user: Option<String>,
    pub password: Option<String>,
    /// Whether the ports of the nodes take TLS.
    pub tls: bool,
}

impl Login {
    #[must_use]
    pub fn of(scenario: &Scenario) -> Self {
        let tls = scenario.config.get("tls-cluster").as_deref() == Some("yes");
        let first = scenario
            .servers
            .iter()
            .find_map(|it| Some((it, it.users().next()?)));
        let Some((servers, line)) = first else {
            let (user, password) = (None, scenario.config.requirepass.as_deref().map(Into::into));
            return Self {
                user,
                password,
                tls,
            };
        };
        let written = line.values[1..].iter().find_map(|it| it.strip_prefix('>'));
        Self {
            user: Some(line.values[0].clone()),
            password: Some(written.unwrap_or(servers.secret()).to_owned()),
            tls,
        }
    }

    /// `redis://user:password@address`.
    #[must_use]
    pub fn url(&self, address: impl Display) -> String {
        let encoded = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
        let user = encoded(self.user.as_deref().unwrap_or_default());
        let login = (self.password.as_deref()).map(|it| format!("{user}:{}@", encoded(it)));
        let scheme = if self.tls { "rediss" } else { "redis" };
        format!("{scheme}://{}{address}", login.unwrap_or_default())
    }
}

impl Scenario {
    /// Whether no node lets anybody in without a password.
    #[must_use]
    pub fn needs_password(&self) -> bool {
        let lines = || self.servers.iter().flat_map(|it| &it.lines);
        let is_default = |it: &ConfigLine| it.name == "user" && it.values[0] == "default";
        let mut configs = (0..self.cluster.nodes.len()).map(|node| self.config_of(node));
        let mut users = self.servers.iter().flat_map(|it| it.users());
        (lines().any(is_default) || configs.all(|it| it.requirepass.is_some()))
            && !users.any(|it| it.has_rule("nopass"))
    }
}

impl Servers {
    /// The lines of the ACL users that are `on`.
    pub(crate) fn users(&self) -> impl Iterator<Item = &ConfigLine> {
        (self.lines.iter()).filter(|it| it.name == "user" && it.has_rule("on"))
    }

    pub(crate) fn secret(&self) -> &str {
        self.secret.as_deref().unwrap_or("redrill")
    }
}

impl ConfigLine {
    pub(crate) fn has_rule(&self, rule: &str) -> bool {
        self.values[1..]
            .iter()
            .any(|it| it.eq_ignore_ascii_case(rule))
    }
}
