//! What we keep of a password: enough to compare it with another one.

use sha2::Digest;
use sha2::Sha256;

/// The mark of a password that comes from a variable. It may equal any other.
pub(crate) const UNSEEN: &str = "unseen";

/// The mark of ACL rules that we do not read. It equals no password.
pub(crate) const UNREAD: &str = "unread";

/// Where the settings have the mark of the default user's password, if ACL rules set it.
pub(crate) const DEFAULT_USER: &str = "user default";

/// What we keep of a password: the start of its hash in an ACL. Sixteen bits do not reveal it.
pub(crate) fn mark(password: &str) -> String {
    match password {
        "" => String::new(),
        _ if password.starts_with('$') => UNSEEN.to_owned(),
        _ => {
            let hash = Sha256::digest(password);
            format!("{:02x}{:02x}", hash[0], hash[1])
        }
    }
}

/// We read only the rules that `CONFIG REWRITE` writes for `requirepass`: all rights, with one password or none.
pub(crate) fn mark_of_rules(rules: &str) -> String {
    const NEEDED: [&str; 2] = ["on", "+@all"];
    const USUAL: [&str; 4] = ["~*", "&*", "sanitize-payload", "alldbs"];
    let rules: Vec<&str> = rules.split_whitespace().collect();
    let mut others = rules.clone();
    others.retain(|rule| !NEEDED.contains(rule) && !USUAL.contains(rule));
    let has_rights = NEEDED.iter().all(|rule| rules.contains(rule));
    let read = match others[..] {
        ["nopass"] => Some(String::new()),
        [rule] if rule.starts_with('#') => rule.get(1..5).map(str::to_owned),
        [rule] => rule.strip_prefix('>').map(mark),
        _ => None,
    };
    read.filter(|_| has_rights)
        .unwrap_or_else(|| UNREAD.to_owned())
}

pub(crate) fn may_be_equal(one: &str, other: &str) -> bool {
    one == other || [one, other].contains(&UNSEEN) && ![one, other].contains(&"")
}
