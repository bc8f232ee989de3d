//! `AUTH` and `ACL`: there is one user, `default`, and it may do everything (`acl.c`).

use sha2::{Digest, Sha256};

use super::call::Call;
use super::error::{CommandError, Outcome, text};
use super::shapes::ANYTIME;
use super::spec::{Flags, Group, Spec, command, container};
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::ClientFlags;
use crate::formats::hex;

const ANYONE: Flags = ANYTIME.union(Flags::NOSCRIPT);
const OPERATOR: Flags = ANYONE.union(Flags::ADMIN);

pub(super) const COMMANDS: &[Spec] = &[container("acl", SUBCOMMANDS)
    .about("6.0.0", "Holds the commands about users.")
    .group(Group::SERVER)];

const SUBCOMMANDS: &[Spec] = &Group::SERVER.of([
    command("acl|cat", -2, ANYONE, categories).about(
        "6.0.0",
        "Names the categories of commands, or the commands of one.",
    ),
    command("acl|deluser", -3, OPERATOR, one_user)
        .about("6.0.0", "Deletes users; the only one stays."),
    command("acl|getuser", 3, OPERATOR, getuser).about("6.0.0", "Describes a user."),
    command("acl|help", 2, ANYTIME, help).about("6.0.0", "Lists the subcommands."),
    command("acl|list", 2, OPERATOR, list).about("6.0.0", "Describes the users as a file does."),
    command("acl|log", -2, OPERATOR, log)
        .about("6.0.0", "Tells of refused commands; nobody is refused any."),
    command("acl|setuser", -3, OPERATOR, setuser).about(
        "6.0.0",
        "Changes users; the only one is changed by requirepass.",
    ),
    command("acl|users", 2, OPERATOR, users).about("6.0.0", "Names the users."),
    command("acl|whoami", 2, ANYONE, whoami).about("6.0.0", "Tells the client's user."),
]);

fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "CAT [<category>]",
        "    Name the categories, or the commands of one.",
        "GETUSER <username>",
        "    Describe a user.",
        "LIST",
        "    Describe the users as a file does.",
        "LOG [<count>|RESET]",
        "    Tell of refused commands.",
        "USERS",
        "    Name the users.",
        "WHOAMI",
        "    Tell this connection's user.",
    ])
}

/// Whether the user exists and the password is correct (`ACLCheckUserCredentials`).
pub(super) fn is_known(data: &Data, user: &[u8], password: &[u8]) -> bool {
    let is_right = match data.config.requirepass.as_deref() {
        None => true,
        Some(right) => same(right.as_bytes(), password),
    };
    user == b"default" && is_right
}

/// Compares two passwords in constant time, so that the duration does not reveal how much of a
/// guess is correct.
fn same(right: &[u8], given: &[u8]) -> bool {
    let (right, given) = (Sha256::digest(right), Sha256::digest(given));
    let pairs = right.iter().zip(given);
    pairs.fold(0, |differs, (a, b)| differs | (a ^ b)) == 0
}

/// Authenticates the client that sent the command.
pub(super) fn authenticate(
    call: &mut Call<'_>,
    user: &[u8],
    password: &[u8],
) -> Result<(), CommandError> {
    if !is_known(&call.node.data, user, password) {
        return Err(CommandError::WRONG_PASSWORD);
    }
    let client = call.client();
    if let Some(client) = client.and_then(|client| call.node.data.clients.get_mut(client)) {
        client.flags.remove(ClientFlags::UNAUTHENTICATED);
    }
    Ok(())
}

fn whoami(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::bulk("default"))
}

fn users(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::Array(vec![Reply::bulk("default")]))
}

/// The password's SHA-256 hash in hexadecimal, as `ACL LIST` shows it; `None` without one.
fn password_hash(data: &Data) -> Option<String> {
    let password = data.config.requirepass.as_deref()?;
    Some(hex::encode(&Sha256::digest(password.as_bytes())))
}

fn list(call: &mut Call<'_>) -> Outcome {
    let secret = match password_hash(&call.node.data) {
        Some(hash) => format!("#{hash}"),
        None => "nopass".to_owned(),
    };
    let line = format!("user default on {secret} ~* &* +@all");
    Ok(Reply::Array(vec![Reply::bulk(line)]))
}

fn getuser(call: &mut Call<'_>) -> Outcome {
    if call.word(2) != "default" {
        return Ok(Reply::Nil);
    }
    let hash = password_hash(&call.node.data);
    let mut flags = vec![Reply::bulk("on")];
    if hash.is_none() {
        flags.push(Reply::bulk("nopass"));
    }
    let pairs = [
        ("flags", Reply::Set(flags)),
        (
            "passwords",
            Reply::Array(hash.into_iter().map(Reply::bulk).collect()),
        ),
        ("commands", Reply::bulk("+@all")),
        ("keys", Reply::bulk("~*")),
        ("channels", Reply::bulk("&*")),
        ("selectors", Reply::Array(Vec::new())),
    ];
    Ok(Reply::fields(pairs))
}

fn log(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::Array(Vec::new()))
}

fn setuser(call: &mut Call<'_>) -> Outcome {
    for index in 2..call.words.len() {
        call.redact(index);
    }
    one_user(call)
}

fn one_user(_: &mut Call<'_>) -> Outcome {
    Err(CommandError::fixed(
        "ERR redrill has one user, default, who may do everything; its password is requirepass",
    ))
}

const CATEGORIES: [&str; 21] = [
    "keyspace",
    "read",
    "write",
    "set",
    "sortedset",
    "list",
    "hash",
    "string",
    "bitmap",
    "hyperloglog",
    "geo",
    "stream",
    "pubsub",
    "admin",
    "fast",
    "slow",
    "blocking",
    "dangerous",
    "connection",
    "transaction",
    "scripting",
];

fn categories(call: &mut Call<'_>) -> Outcome {
    let names: Vec<Reply> = match call.words {
        [_, _] => CATEGORIES.into_iter().map(Reply::bulk).collect(),
        [_, _, category] => {
            let category = text(category).to_ascii_lowercase();
            if !CATEGORIES.contains(&category.as_str()) {
                return Err(CommandError::err(format_args!(
                    "Unknown category '{category}'"
                )));
            }
            super::introspection::names_in(&category)
                .map(Reply::bulk)
                .collect()
        }
        _ => return Err(call.subcommand_syntax()),
    };
    Ok(Reply::Array(names))
}
