//! How our clients, the operator and the questions get into a server that has ACL users and renamed commands.

use redrill_node::{CommandLine, Word};

use crate::client::Logins;
use crate::scenario::servers::{ConfigLine, Servers};

/// The user of the questions. It works whatever a drill does with the other users.
pub(super) const USER: &str = "redrill";

/// The commands without which we can neither watch a server nor stall it.
const NEEDED: [&str; 7] = [
    "AUTH", "CLIENT", "CLUSTER", "DEBUG", "GET", "INFO", "SETRANGE",
];

pub(super) struct Access {
    /// The `user` and `rename-command` lines for the servers.
    pub(super) lines: Vec<ConfigLine>,
    /// The password of [`USER`].
    pub(super) secret: String,
    pub(super) of_clients: Logins,
    pub(super) of_operator: Logins,
    /// The original name of each renamed command, and its present one.
    names: Vec<(String, String)>,
}

impl Access {
    /// `logins` are those of the default user. `hides_debug`: clients must not get to that command by its name.
    pub(super) fn new(servers: &Servers, logins: &Logins, hides_debug: bool) -> Self {
        let secret = servers.secret();
        let mut access = Self {
            lines: Vec::new(),
            secret: secret.to_owned(),
            of_clients: logins.clone(),
            of_operator: logins.clone(),
            names: Vec::new(),
        };
        for written in servers.lines.iter().filter(|it| it.is_about_access()) {
            let mut line = written.clone();
            if let ("rename-command", [old, new]) = (line.name.as_str(), &mut line.values[..]) {
                access.rename(old, new);
            } else if line.name == "user" {
                access.of_operator = Logins::of_user(USER, secret);
            }
            if servers.users().next() == Some(written) {
                access.of_clients = Logins::of_user(&line.values[0], secret);
                // The drill may have only the hash of the password, so the user gets one more.
                let password = (!line.has_rule("nopass")).then(|| format!(">{secret}"));
                line.values.extend(password);
            }
            access.lines.push(line);
        }
        if hides_debug && access.name_of(b"DEBUG") == b"DEBUG" {
            let (node, name, mut new) = (None, "rename-command".to_owned(), String::new());
            access.rename("DEBUG", &mut new);
            let values = vec!["DEBUG".to_owned(), new];
            access.lines.push(ConfigLine { node, name, values });
        }
        access
    }

    /// A command that we need is not disabled, but gets a name that no client knows.
    fn rename(&mut self, old: &str, new: &mut String) {
        let earlier = (self.names.iter()).position(|it| it.1.eq_ignore_ascii_case(old));
        let original = earlier.map_or(old.to_ascii_uppercase(), |it| self.names.remove(it).0);
        if new.is_empty() && NEEDED.contains(&original.as_str()) {
            *new = format!("{}-{original}", self.secret);
        }
        if !new.is_empty() {
            self.names.push((original, new.clone()));
        }
    }

    /// The name by which the servers know a command.
    pub(super) fn name_of<'a>(&'a self, command: &'a [u8]) -> &'a [u8] {
        let mut names = self.names.iter();
        let found = names.find(|it| it.0.as_bytes().eq_ignore_ascii_case(command));
        found.map_or(command, |it| it.1.as_bytes())
    }

    /// The words to send for a command.
    pub(super) fn renamed<'a>(&'a self, command: &'a [impl AsRef<[u8]>]) -> Vec<&'a [u8]> {
        let mut words: Vec<&[u8]> = command.iter().map(AsRef::as_ref).collect();
        if let Some(name) = words.first_mut() {
            *name = self.name_of(name);
        }
        words
    }

    /// A command that a server has read, under its original name.
    pub(super) fn original(&self, command: CommandLine) -> CommandLine {
        let is_meant =
            |new: &str| (command.first()).is_some_and(|it| it.eq_ignore_ascii_case(new.as_bytes()));
        let Some((original, _)) = self.names.iter().find(|it| is_meant(&it.1)) else {
            return command;
        };
        let name = Word::copy_from_slice(original.as_bytes());
        [name]
            .into_iter()
            .chain(command[1..].iter().cloned())
            .collect()
    }
}
