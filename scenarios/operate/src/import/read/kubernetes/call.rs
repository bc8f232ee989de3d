//! One call of `redis-cli` in a probe or a hook.

use std::collections::BTreeMap;

use super::object::{Fields, named};
use super::pods::Pod;
use super::shell::{Command, base_name, variable_in};

const PROGRAMS: [&str; 2] = ["redis-cli", "valkey-cli"];

const SWITCHES: [&str; 6] = [
    "-c",
    "-e",
    "--raw",
    "--tls",
    "--insecure",
    "--no-auth-warning",
];

const WITH_VALUE: [&str; 13] = [
    "-h",
    "-p",
    "-s",
    "-a",
    "-n",
    "-t",
    "--pass",
    "--user",
    "--sni",
    "--cacert",
    "--cacertdir",
    "--cert",
    "--key",
];

const OWN_HOST: [&str; 7] = [
    "localhost",
    "127.0.0.1",
    "0.0.0.0",
    "::1",
    "$(hostname)",
    "$(hostname -i)",
    "$(hostname -f)",
];

pub(super) struct Call {
    pub(super) program: &'static str,
    /// The program and its options, as they are written.
    pub(super) head: Vec<String>,
    /// The value of a switch is empty.
    options: BTreeMap<String, String>,
    /// In lower case, such as `cluster info`.
    pub(super) request: String,
}

impl Call {
    /// `None` for another program, and for an option that we do not know.
    pub(super) fn read(command: &Command) -> Option<Self> {
        let words = command.texts();
        let words = match &words[..] {
            ["timeout", "-s", _, _, rest @ ..]
            | ["timeout", _, rest @ ..]
            | ["exec", rest @ ..] => rest,
            all => all,
        };
        let (path, mut rest) = words.split_first()?;
        let program = PROGRAMS.into_iter().find(|name| *name == base_name(path))?;
        let mut options = BTreeMap::new();
        loop {
            rest = match rest {
                [name, rest @ ..] if SWITCHES.contains(name) => {
                    options.insert((*name).to_owned(), String::new());
                    rest
                }
                [name, value, rest @ ..] if WITH_VALUE.contains(name) => {
                    options.insert((*name).to_owned(), (*value).to_owned());
                    rest
                }
                [other, ..] if other.starts_with(['-', '$']) => return None,
                _ => break,
            };
        }
        let head = &words[..words.len() - rest.len()];
        Some(Self {
            program,
            head: head.iter().map(|word| (*word).to_owned()).collect(),
            options,
            request: rest.join(" ").to_lowercase(),
        })
    }

    pub(super) fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(String::as_str)
    }

    /// Whether it certainly asks the server in its own pod.
    pub(super) fn is_local(&self, pod: &Pod<'_>) -> bool {
        let is_own = |name: &str| {
            let variable = named(pod.container.list("env"), name);
            let field = variable.map(|variable| variable.text("valueFrom.fieldRef.fieldPath"));
            name == "HOSTNAME" || matches!(field, Some("status.podIP" | "metadata.name"))
        };
        self.option("-h").is_none_or(|host| {
            OWN_HOST.contains(&pod.expanded(host).as_str()) || variable_in(host).is_some_and(is_own)
        })
    }
}
