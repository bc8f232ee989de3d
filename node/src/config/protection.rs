//! Lines of a configuration file that protect a server. If a redrill node cannot do what such a line
//! says, it does not start, because it would run without that protection.

use sha2::{Digest, Sha256};

use super::Config;
use crate::formats::hex;

/// Directives that protect a server. Other unknown directives only cause a warning, but a misspelled
/// one of these leaves the server open.
const PROTECTING: [&str; 12] = [
    "aclfile",
    "bind",
    "enable-debug-command",
    "enable-module-command",
    "enable-protected-configs",
    "masterauth",
    "masteruser",
    "protected-mode",
    "rename-command",
    "requirepass",
    "tls-port",
    "user",
];

/// Why a line is refused, and what to do instead.
pub(super) type Refusal = (&'static str, &'static str);

pub(super) const OTHER_USER: Refusal = (
    "redrill has no users but `default`",
    "remove the line and set the password of `default` with `requirepass`, or run this node with \
     redis-server",
);

pub(super) const ACL_FILE: Refusal = (
    "redrill reads no ACL files",
    "remove `aclfile` and set the password of the user `default` with `requirepass`, or run this \
     node with redis-server",
);

const LIMITED: Refusal = (
    "redrill cannot limit what the user `default` may do",
    "set its password with `requirepass`, or let it do everything: `user default on >password ~* &* \
     +@all`",
);

const ONE_PASSWORD: Refusal = (
    "redrill supports only one password",
    "remove the line and set the password with `requirepass`",
);

const ONLY_HASH: Refusal = (
    "redrill cannot use the hash of a password",
    "remove the line and set the password with `requirepass`",
);

const CONFLICT: Refusal = (
    "`requirepass` sets another password than this line",
    "remove one of them",
);

/// The protecting directive that is probably meant by a misspelled name.
pub(super) fn meant(name: &str) -> Option<&'static str> {
    super::suggest::nearest(name, PROTECTING.into_iter())
}

/// Applies the line `user default <rules>`, if it only sets a password (`ACLSetUser`).
pub(super) fn set_default_user(config: &mut Config, rules: &[String]) -> Result<(), Refusal> {
    let user = DefaultUser::new(rules);
    if !(user.is_on && user.keys && user.channels && user.commands) {
        return Err(LIMITED);
    }
    let set = config.requirepass.as_deref();
    match (user.passwords.as_slice(), set) {
        ([], None) if user.without_password => {}
        ([], Some(_)) if user.without_password => return Err(CONFLICT),
        ([(hash, _)], Some(set)) if *hash == hash_of(set) => {}
        ([_], Some(_)) => return Err(CONFLICT),
        ([(_, Some(password))], None) => config.requirepass = Some(password.as_str().into()),
        ([(_, None)], None) => return Err(ONLY_HASH),
        (_, _) => return Err(ONE_PASSWORD),
    }
    Ok(())
}

/// What the rules of a `user default` line allow. Without rules, that is nothing.
#[derive(Default)]
struct DefaultUser {
    is_on: bool,
    without_password: bool,
    /// The hash of each password, and its text if the line has it.
    passwords: Vec<(String, Option<String>)>,
    /// Whether it may use all keys, channels and commands.
    keys: bool,
    channels: bool,
    commands: bool,
}

impl DefaultUser {
    fn new(rules: &[String]) -> Self {
        let mut user = Self::default();
        for rule in rules {
            user.apply(rule);
        }
        user
    }

    /// Rules that allow a part of the keys, channels or commands make no difference, because only a
    /// user who may use all of them is accepted.
    fn apply(&mut self, rule: &str) {
        match rule.to_ascii_lowercase().as_str() {
            "on" => self.is_on = true,
            "off" => self.is_on = false,
            "nopass" | "resetpass" => {
                self.without_password = rule.eq_ignore_ascii_case("nopass");
                self.passwords.clear();
            }
            "~*" | "allkeys" => self.keys = true,
            "resetkeys" => self.keys = false,
            "&*" | "allchannels" => self.channels = true,
            "resetchannels" => self.channels = false,
            "+@all" | "allcommands" => self.commands = true,
            "nocommands" => self.commands = false,
            "reset" => *self = Self::default(),
            _ => match rule.split_at_checked(1) {
                Some((">", password)) => {
                    self.add(hash_of(password), Some(password.to_owned()));
                }
                Some(("#", hash)) => self.add(hash.to_owned(), None),
                Some(("<", password)) => self.remove(&hash_of(password)),
                Some(("!", hash)) => self.remove(hash),
                Some(("-", _)) => self.commands = false,
                Some(_) | None => {}
            },
        }
    }

    fn add(&mut self, hash: String, password: Option<String>) {
        self.without_password = false;
        self.remove(&hash);
        self.passwords.push((hash, password));
    }

    fn remove(&mut self, hash: &str) {
        self.passwords.retain(|(known, _)| known != hash);
    }
}

fn hash_of(password: &str) -> String {
    hex::encode(&Sha256::digest(password.as_bytes()))
}
