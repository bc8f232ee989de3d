//! How `--zone` and `--host` name nodes: by network, host, port or name.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;

/// A `--zone` option, `NAME=PATTERN,...`: the nodes of a zone. A pattern is a host, `host:port`, a
/// port, a name in the drill, a network such as `10.1.0.0/16`, or the start of an address such as
/// `10.1.`. In a host, `*` matches any characters.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZoneRule {
    pub name: String,
    pub patterns: Vec<String>,
}

/// The text is not a valid `--zone` value.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected NAME=NODES, for example a=10.1.0.0/16 or a=10.0.0.1,10.0.0.2:7001; {0}")]
pub struct BadZoneRule(String);

impl std::str::FromStr for ZoneRule {
    type Err = BadZoneRule;

    fn from_str(text: &str) -> Result<Self, BadZoneRule> {
        let wrong = |why: &str| Err(BadZoneRule(why.to_owned()));
        let Some((name, list)) = text.split_once('=') else {
            return wrong("there is no `=`");
        };
        let name = name.trim();
        if name.is_empty() || name.contains([',', ':']) {
            return wrong("the name must not be empty or contain a comma or colon");
        }
        let patterns: Vec<String> = (list.split(','))
            .map(|pattern| pattern.trim().to_owned())
            .collect();
        if patterns.iter().any(String::is_empty) {
            return wrong("a pattern is empty");
        }
        let is_bad_network =
            |pattern: &&String| pattern.contains('/') && pattern.parse::<IpNet>().is_err();
        if let Some(pattern) = patterns.iter().find(is_bad_network) {
            return wrong(&format!("`{pattern}` is not a network"));
        }
        Ok(Self {
            name: name.to_owned(),
            patterns,
        })
    }
}

impl ZoneRule {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The nodes that it means, by their index.
    ///
    /// # Errors
    /// The first pattern without a node.
    pub fn find(&self, nodes: &[NodeNames<'_>]) -> Result<BTreeSet<usize>, &str> {
        let mut found = BTreeSet::new();
        for pattern in &self.patterns {
            let matching = (0..nodes.len()).filter(|node| nodes[*node].matches(pattern));
            let mut matching = matching.peekable();
            if matching.peek().is_none() {
                return Err(pattern);
            }
            found.extend(matching);
        }
        Ok(found)
    }
}

/// How people refer to a node.
#[derive(Clone, Copy)]
pub struct NodeNames<'a> {
    /// In the drill.
    pub name: &'a str,
    pub ip: Option<IpAddr>,
    pub port: u16,
    pub hostname: Option<&'a str>,
}

impl NodeNames<'_> {
    /// Whether a pattern of [`ZoneRule`] means this node.
    pub fn matches(self, pattern: &str) -> bool {
        if let Ok(network) = pattern.parse::<IpNet>() {
            return self.ip.is_some_and(|ip| network.contains(&ip));
        }
        let is_port = |port: &str| port.parse() == Ok(self.port);
        if pattern == self.name || self.is_on(pattern) {
            return true;
        }
        match pattern.rsplit_once(':') {
            Some(("", port)) => is_port(port),
            Some((host, port)) => self.is_on(host) && is_port(port),
            None => is_port(pattern),
        }
    }

    /// Whether a pattern is the address or the host name of a node, the start of its address, or one of these with a
    /// `*`.
    fn is_on(self, pattern: &str) -> bool {
        let ip = pattern.trim_matches(['[', ']']).parse::<IpAddr>().ok();
        if ip.is_some() {
            return ip == self.ip;
        }
        let address = self.ip.map(|ip| ip.to_string());
        if let Some((start, end)) = pattern.split_once('*') {
            let fits = |text: &str| {
                let rest = text.strip_prefix(start);
                rest.is_some_and(|rest| rest.ends_with(end))
            };
            return address.as_deref().is_some_and(fits) || self.hostname.is_some_and(fits);
        }
        // `10.1.` and `10.1` are the start of an address; `10.1` is not the start of `10.12.0.1`.
        let is_start = pattern.contains('.')
            && (pattern.bytes()).all(|byte| byte.is_ascii_digit() || byte == b'.');
        let start = format!("{}.", pattern.trim_end_matches('.'));
        let starts = is_start && address.is_some_and(|it| it.starts_with(&start));
        self.hostname == Some(pattern) || starts
    }
}
