//! Commands about the client's own connection, such as `PING`, `HELLO` and `READONLY`.

use redrill_cluster::ClientId;

use super::acl;
use super::call::Call;
use super::client::set_name;
use super::error::{CommandError, Outcome, text};
use super::follows_master;
use super::shapes::FAST_ANYTIME;
use super::spec::{Categories, Flags, Group, Spec, command, quiet_command};
use super::transaction;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, Client, ClientFlags};
use crate::formats::resp::string_to_i64;

const UNAUTHENTICATED: Flags = FAST_ANYTIME
    .union(Flags::NOSCRIPT)
    .union(Flags::NO_AUTH)
    .union(Flags::ALLOW_BUSY);

pub(super) const COMMANDS: &[Spec] = &Group::CONNECTION.of([
    command("ping", -1, Flags::FAST, ping)
        .about("1.0.0", "Answers.")
        .tips(&["request_policy:all_shards", "response_policy:all_succeeded"]),
    command("echo", 2, FAST_ANYTIME, echo).about("1.0.0", "Answers with what it was sent."),
    command("hello", -1, UNAUTHENTICATED, hello)
        .about("6.0.0", "Introduces the client and chooses the protocol."),
    command("auth", -2, UNAUTHENTICATED.union(Flags::FAST), auth)
        .about("1.0.0", "Authenticates the client."),
    command("select", 2, FAST_ANYTIME, select).about("1.0.0", "Chooses a database."),
    quiet_command("quit", -1, UNAUTHENTICATED, quit).about("1.0.0", "Closes the connection."),
    command("reset", 1, UNAUTHENTICATED, reset).about("6.2.0", "Makes the connection as new."),
    command("asking", 1, Flags::FAST, asking)
        .about(
            "3.0.0",
            "Lets the next command through to a slot that is being imported.",
        )
        .categories(Categories::CONNECTION)
        .group(Group::CLUSTER),
    command("readonly", 1, FAST_ANYTIME, readonly)
        .about("3.0.0", "Lets the client read from this replica.")
        .categories(Categories::CONNECTION)
        .group(Group::CLUSTER),
    command("readwrite", 1, FAST_ANYTIME, readwrite)
        .about("3.0.0", "Takes READONLY back.")
        .categories(Categories::CONNECTION)
        .group(Group::CLUSTER),
]);

fn ping(call: &mut Call<'_>) -> Outcome {
    let client = call.client();
    let client = client.and_then(|client| call.node.data.clients.get(client));
    if call.words.len() <= 2 && client.is_some_and(|client| !client.resp3 && client.is_subscribed())
    {
        let message = call.words.get(1).cloned().unwrap_or_default();
        return Ok(Reply::Array(vec![
            Reply::bulk("pong"),
            Reply::Bulk(message),
        ]));
    }
    match call.words {
        [_] => Ok(Reply::Simple("PONG".into())),
        [_, message] => Ok(Reply::Bulk(message.clone())),
        _ => Err(CommandError::arity(call.spec.name)),
    }
}

fn echo(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Bulk(call.word(1).clone()))
}

fn hello(call: &mut Call<'_>) -> Outcome {
    let version = call.words.get(1).map(|word| protocol(word)).transpose()?;
    let mut index = 2;
    while index < call.words.len() {
        let more = call.words.len() - index - 1;
        if call.says(index, "auth") && more >= 2 {
            call.redact(index + 1);
            call.redact(index + 2);
            let (user, password) = (call.word(index + 1), call.word(index + 2));
            acl::authenticate(call, user, password)?;
            index += 2;
        } else if call.says(index, "setname") && more >= 1 {
            set_name(call, index + 1)?;
            index += 1;
        } else {
            return Err(CommandError::err(format_args!(
                "Syntax error in HELLO option '{}'",
                text(call.word(index))
            )));
        }
        index += 1;
    }
    let Some(client) = call.client() else {
        return Ok(Reply::OK);
    };
    if !call.node.is_authenticated(client) {
        return Err(CommandError::fixed(
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the \
             HELLO AUTH <user> <pass> option can be used to authenticate the client and select \
             the RESP protocol version at the same time",
        ));
    }
    if let Some(resp3) = version {
        speak(&mut call.node.data, client, resp3);
    }
    Ok(introduction(&call.node.data, client))
}

/// Parses a protocol version: true for RESP3, false for RESP2.
fn protocol(word: &[u8]) -> Result<bool, CommandError> {
    match string_to_i64(word) {
        None => Err(CommandError::fixed(
            "ERR Protocol version is not an integer or out of range",
        )),
        Some(2) => Ok(false),
        Some(3) => Ok(true),
        Some(_) => Err(CommandError::fixed("NOPROTO unsupported protocol version")),
    }
}

fn speak(data: &mut Data, client: ClientId, resp3: bool) {
    if let Some(speaker) = data.clients.get_mut(client) {
        speaker.resp3 = resp3;
    }
}

fn introduction(data: &Data, client: ClientId) -> Reply {
    let resp3 = data.clients.get(client).is_some_and(|client| client.resp3);
    let role = if follows_master(data) {
        "replica"
    } else {
        "master"
    };
    let pairs = [
        ("server", Reply::bulk(data.config.engine.server())),
        ("version", Reply::bulk(data.config.engine.version())),
        ("proto", Reply::Integer(if resp3 { 3 } else { 2 })),
        ("id", Reply::Integer(client.0 as i64)),
        ("mode", Reply::bulk("cluster")),
        ("role", Reply::bulk(role)),
        ("modules", Reply::Array(Vec::new())),
    ];
    Reply::fields(pairs)
}

fn auth(call: &mut Call<'_>) -> Outcome {
    if call.words.len() > 3 {
        return Err(CommandError::SYNTAX);
    }
    for index in 1..call.words.len() {
        call.redact(index);
    }
    match call.words {
        [_, _] if call.node.data.config.requirepass.is_none() => Err(CommandError::fixed(
            "ERR AUTH <password> called without any password configured for the default user. \
             Are you sure your configuration is correct?",
        )),
        [_, password] => acl::authenticate(call, b"default", password).map(|()| Reply::OK),
        [_, user, password] => acl::authenticate(call, user, password).map(|()| Reply::OK),
        _ => Err(CommandError::SYNTAX),
    }
}

fn select(call: &mut Call<'_>) -> Outcome {
    match i32::try_from(call.integer(1)?) {
        Ok(0) => Ok(Reply::OK),
        Ok(_) => Err(CommandError::fixed(
            "ERR SELECT is not allowed in cluster mode",
        )),
        Err(_) => Err(CommandError::err(format_args!(
            "value is out of range, value must between {} and {}",
            i32::MIN,
            i32::MAX
        ))),
    }
}

fn quit(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    if let Some(client) = call.client() {
        clients::reply(&mut call.node.data, client, Reply::OK);
        clients::close(&mut call.node.data, client);
    }
    Ok(None)
}

fn reset(call: &mut Call<'_>) -> Outcome {
    let Some(client) = call.client() else {
        return Ok(Reply::OK);
    };
    if call.node.data.replication.is_replica(client) {
        return Err(CommandError::fixed(
            "ERR can only reset normal client connections",
        ));
    }
    transaction::end(&mut call.node.data, client);
    clients::forget_all(&mut call.node.data, client);
    speak(&mut call.node.data, client, false);
    let has_password = call.node.data.config.requirepass.is_some();
    let clients = &mut call.node.data.clients;
    if let Some(renewed) = clients.get_mut(client) {
        renewed.labels_mut().name = None;
        let was_monitor = renewed.flags.contains(ClientFlags::MONITOR);
        renewed.flags &= ClientFlags::NO_EVICT;
        let flags = &mut renewed.flags;
        flags.set(ClientFlags::UNAUTHENTICATED, has_password);
        clients.monitors -= usize::from(was_monitor);
    }
    Ok(Reply::Simple("RESET".into()))
}

fn asking(call: &mut Call<'_>) -> Outcome {
    change_flags(call, |client| client.flags.insert(ClientFlags::ASKING))
}

fn readonly(call: &mut Call<'_>) -> Outcome {
    change_flags(call, |client| client.flags.insert(ClientFlags::READONLY))
}

fn readwrite(call: &mut Call<'_>) -> Outcome {
    change_flags(call, |client| client.flags.remove(ClientFlags::READONLY))
}

pub(super) fn change_flags(call: &mut Call<'_>, change: impl FnOnce(&mut Client)) -> Outcome {
    if let Some(client) = call.client()
        && let Some(client) = call.node.data.clients.get_mut(client)
    {
        change(client);
    }
    Ok(Reply::OK)
}
