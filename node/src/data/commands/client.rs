//! `CLIENT`: lists, names, pauses and closes client connections (`networking.c`).

use std::borrow::Cow;
use std::net::SocketAddr;

use redrill_cluster::{ClientId, WallMillis};

use crate::word::Word;

use super::call::Call;
use super::connection::change_flags;
use super::error::{CommandError, Outcome, text};
use super::master_client;
use super::shapes::ANYTIME;
use super::spec::{Flags, Group, Spec, command, container, quiet_command};
use crate::config::ClientClass;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, Client, ClientFlags, PauseKind, PausePurpose};
use crate::data::replication;
use crate::formats::resp::string_to_i64;
use crate::node::Node;

const ANYONE: Flags = ANYTIME.union(Flags::NOSCRIPT);
const OPERATOR: Flags = ANYONE.union(Flags::ADMIN);

pub(super) const COMMANDS: &[Spec] = &[container("client", SUBCOMMANDS)
    .about("2.4.0", "Holds the commands about clients.")
    .group(Group::CONNECTION)];

const SUBCOMMANDS: &[Spec] = &Group::CONNECTION.of([
    command("client|help", 2, ANYTIME, help).about("5.0.0", "Lists the subcommands."),
    command("client|id", 2, ANYONE, id).about("5.0.0", "Tells the client's id."),
    command("client|info", 2, ANYONE, info)
        .about("6.2.0", "Describes the client.")
        .tips(&["nondeterministic_output"]),
    command("client|list", -2, OPERATOR, list)
        .about("2.4.0", "Describes clients.")
        .tips(&["nondeterministic_output"]),
    command("client|getname", 2, ANYONE, getname).about("2.6.9", "Tells the client's name."),
    command("client|setname", 3, ANYONE, setname).about("2.6.9", "Names the client."),
    command("client|setinfo", 4, ANYONE, setinfo).about("7.2.0", "Names the client's library."),
    command("client|getredir", 2, ANYONE, getredir).about("6.0.0", "Tells where invalidations go."),
    command("client|caching", 3, ANYONE, caching)
        .about("6.0.0", "Has the keys of the next command tracked or not."),
    command("client|tracking", -3, ANYONE, tracking)
        .about("6.0.0", "Tells the client of keys that change; not here."),
    command("client|trackinginfo", 2, ANYONE, trackinginfo)
        .about("6.2.0", "Tells what is tracked for the client."),
    command("client|no-evict", 3, OPERATOR, no_evict)
        .about("7.0.0", "Protects the client from eviction."),
    quiet_command("client|reply", 3, ANYONE, reply).about("3.2.0", "Turns replies on or off."),
    command("client|pause", -3, OPERATOR, pause).about("2.9.50", "Holds commands back for a time."),
    command("client|unpause", 2, OPERATOR, unpause).about("6.2.0", "Lets commands flow again."),
    command("client|unblock", -3, OPERATOR, unblock).about("5.0.0", "Ends a client's wait."),
    quiet_command("client|kill", -3, OPERATOR, kill).about("2.4.0", "Closes connections."),
]);

fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "GETNAME",
        "    Tell the name of this connection.",
        "GETREDIR",
        "    Tell which client gets this one's invalidation messages.",
        "ID",
        "    Tell the id of this connection.",
        "INFO",
        "    Describe this connection.",
        "KILL <ip:port> | <option> <value> [<option> <value> [...]]",
        "    Close connections: by ADDR, ID, TYPE, USER, all but this one unless SKIPME NO.",
        "LIST [TYPE (NORMAL|MASTER|REPLICA|PUBSUB) | ID <id> [<id> ...]]",
        "    Describe connections.",
        "NO-EVICT (ON|OFF)",
        "    Protect this connection from eviction.",
        "PAUSE <timeout> [WRITE|ALL]",
        "    Hold commands back for <timeout> milliseconds.",
        "REPLY (ON|OFF|SKIP)",
        "    Turn the replies to this connection on or off.",
        "SETINFO (LIB-NAME|LIB-VER) <value>",
        "    Name the library behind this connection.",
        "SETNAME <name>",
        "    Name this connection.",
        "UNBLOCK <id> [TIMEOUT|ERROR]",
        "    End a connection's wait.",
        "UNPAUSE",
        "    Let commands flow again.",
    ])
}

fn id(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Integer(call.client().map_or(0, |id| id.0 as i64)))
}

fn getname(call: &mut Call<'_>) -> Outcome {
    let name = sender(call).and_then(Client::name).cloned();
    Ok(name.map_or(Reply::Nil, Reply::Bulk))
}

fn sender<'a>(call: &'a Call<'_>) -> Option<&'a Client> {
    call.node.data.clients.get(call.client()?)
}

fn setname(call: &mut Call<'_>) -> Outcome {
    set_name(call, 2)?;
    Ok(Reply::OK)
}

/// Sets the client's name to the word at this index. An empty word removes the name
/// (`clientSetNameOrReply`).
pub(super) fn set_name(call: &mut Call<'_>, index: usize) -> Result<(), CommandError> {
    let name = call.word(index);
    if !name.iter().all(u8::is_ascii_graphic) {
        return Err(CommandError::fixed(
            "ERR Client names cannot contain spaces, newlines or special characters.",
        ));
    }
    change_flags(call, |client| {
        client.labels_mut().name = (!name.is_empty()).then(|| name.clone());
    })?;
    Ok(())
}

/// Redis has this command from 7.2 on. We accept it in every version, because client libraries send
/// it to any server and some of them do not handle an error well.
fn setinfo(call: &mut Call<'_>) -> Outcome {
    let (option, value) = (call.word(2), call.word(3));
    let is_name = call.says(2, "lib-name");
    if !is_name && !call.says(2, "lib-ver") {
        return Err(CommandError::err(format_args!(
            "Unrecognized option '{}'",
            text(option)
        )));
    }
    if !value.iter().all(u8::is_ascii_graphic) {
        return Err(CommandError::err(format_args!(
            "{} cannot contain spaces, newlines or special characters.",
            text(option)
        )));
    }
    let value = (!value.is_empty()).then(|| value.clone());
    change_flags(call, |client| {
        let labels = client.labels_mut();
        if is_name {
            labels.library_name = value;
        } else {
            labels.library_version = value;
        }
    })
}

/// Redirection of invalidations. There is none, because key tracking is not implemented.
fn getredir(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::Integer(-1))
}

fn caching(_: &mut Call<'_>) -> Outcome {
    Err(CommandError::fixed(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or \
         OPTOUT mode enabled",
    ))
}

/// Turning tracking on is an error: a client that caches keys would rely on invalidations that
/// never come, and use stale values.
fn tracking(call: &mut Call<'_>) -> Outcome {
    if call.says(2, "off") && call.words.len() == 3 {
        return Ok(Reply::OK);
    }
    if !call.says(2, "on") {
        return Err(CommandError::SYNTAX);
    }
    Err(CommandError::fixed(
        "ERR redrill does not track keys: turn client-side caching off, or use --server to run a real server",
    ))
}

fn trackinginfo(_: &mut Call<'_>) -> Outcome {
    let pairs = [
        ("flags", Reply::Set(vec![Reply::bulk("off")])),
        ("redirect", Reply::Integer(-1)),
        ("prefixes", Reply::Array(Vec::new())),
    ];
    Ok(Reply::fields(pairs))
}

fn no_evict(call: &mut Call<'_>) -> Outcome {
    let protect = if call.says(2, "on") {
        true
    } else if call.says(2, "off") {
        false
    } else {
        return Err(CommandError::SYNTAX);
    };
    change_flags(call, |client| {
        client.flags.set(ClientFlags::NO_EVICT, protect);
    })
}

fn reply(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    if call.says(2, "on") {
        return change_flags(call, |client| {
            client
                .flags
                .remove(ClientFlags::REPLY_OFF | ClientFlags::REPLY_SKIP);
        })
        .map(Some);
    }
    if call.says(2, "off") {
        change_flags(call, |client| client.flags.insert(ClientFlags::REPLY_OFF))?;
    } else if call.says(2, "skip") {
        change_flags(call, |client| {
            if !client.flags.contains(ClientFlags::REPLY_OFF) {
                client.flags.insert(ClientFlags::REPLY_SKIP_NEXT);
            }
        })?;
    } else {
        return Err(CommandError::SYNTAX);
    }
    Ok(None)
}

fn pause(call: &mut Call<'_>) -> Outcome {
    let kind = match call.words.len() {
        3 => PauseKind::All,
        4 if call.says(3, "write") => PauseKind::Writes,
        4 if call.says(3, "all") => PauseKind::All,
        4 => {
            return Err(CommandError::fixed(
                "ERR CLIENT PAUSE mode must be WRITE or ALL",
            ));
        }
        _ => return Err(call.subcommand_syntax()),
    };
    let until = timeout(call, 2)?.unwrap_or_default();
    clients::pause(&mut call.node.data, PausePurpose::Operator, kind, until);
    Ok(Reply::OK)
}

/// Parses a timeout in ms, and returns when it ends; `None` if it is 0, which means no timeout
/// (`getTimeoutFromObjectOrReply`).
pub(super) fn timeout(call: &Call<'_>, index: usize) -> Result<Option<WallMillis>, CommandError> {
    let timeout_ms = string_to_i64(call.word(index)).ok_or(CommandError::fixed(
        "ERR timeout is not an integer or out of range",
    ))?;
    if timeout_ms < 0 {
        return Err(CommandError::fixed("ERR timeout is negative"));
    }
    let now_ms = call.node.data.wall().0;
    Ok((timeout_ms > 0).then(|| WallMillis(now_ms.saturating_add(timeout_ms))))
}

fn unpause(call: &mut Call<'_>) -> Outcome {
    clients::resume(&mut call.node.data, PausePurpose::Operator);
    Ok(Reply::OK)
}

fn unblock(call: &mut Call<'_>) -> Outcome {
    let error = match call.words.len() {
        3 => false,
        4 if call.says(3, "timeout") => false,
        4 if call.says(3, "error") => true,
        4 => {
            return Err(CommandError::fixed(
                "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR",
            ));
        }
        _ => return Err(call.subcommand_syntax()),
    };
    let id = call.integer(2)?;
    let why = error.then(|| Reply::error("UNBLOCKED client unblocked via CLIENT UNBLOCK"));
    let unblocked = u64::try_from(id)
        .is_ok_and(|id| clients::unblock_waiting(&mut call.node.data, ClientId(id), why));
    Ok(Reply::Integer(i64::from(unblocked)))
}

/// Type of a client, as in `CLIENT LIST TYPE` (`getClientType`).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Normal,
    Replica,
    PubSub,
    /// The link to the master (see [`master_client`]).
    Master,
}

fn kind_named(name: &[u8]) -> Result<Kind, CommandError> {
    match name.to_ascii_lowercase().as_slice() {
        b"normal" => Ok(Kind::Normal),
        b"slave" | b"replica" => Ok(Kind::Replica),
        b"pubsub" => Ok(Kind::PubSub),
        b"master" => Ok(Kind::Master),
        _ => Err(CommandError::err(format_args!(
            "Unknown client type '{}'",
            text(name)
        ))),
    }
}

fn kind_of(node: &Node, client: ClientId) -> Kind {
    match node.client_class(client) {
        ClientClass::Replica => Kind::Replica,
        ClientClass::PubSub => Kind::PubSub,
        ClientClass::Normal => Kind::Normal,
    }
}

fn info(call: &mut Call<'_>) -> Outcome {
    let line = call
        .client()
        .and_then(|client| description(call.node, client));
    Ok(Reply::Verbatim(line.unwrap_or_default()))
}

fn list(call: &mut Call<'_>) -> Outcome {
    let node = &*call.node;
    let all = || node.data.clients.iter().map(|(client, _)| client);
    let master = || std::iter::once(master_client::ID);
    let listed: Vec<ClientId> = match call.words {
        [_, _] => all().chain(master()).collect(),
        [_, _, option, name] if option.eq_ignore_ascii_case(b"type") => {
            let kind = kind_named(name)?;
            if kind == Kind::Master {
                master().collect()
            } else {
                all()
                    .filter(|&client| kind_of(node, client) == kind)
                    .collect()
            }
        }
        [_, _, option, ids @ ..] if option.eq_ignore_ascii_case(b"id") && !ids.is_empty() => {
            ids.iter().map(client_id).collect::<Result<_, _>>()?
        }
        _ => return Err(CommandError::SYNTAX),
    };
    let lines = listed
        .into_iter()
        .filter_map(|client| description(node, client));
    Ok(Reply::Verbatim(lines.collect()))
}

fn client_id(word: &Word) -> Result<ClientId, CommandError> {
    // A negative id is not an error. It matches no client.
    string_to_i64(word)
        .map(|id| ClientId(id as u64))
        .ok_or(CommandError::fixed("ERR Invalid client ID"))
}

/// A line of `CLIENT LIST` (`catClientInfoString`). The shell has the buffers, so their sizes are 0
/// here.
pub(crate) fn description(node: &Node, id: ClientId) -> Option<String> {
    if id == master_client::ID {
        return master_client::description(node);
    }
    let client = node.data.clients.get(id)?;
    let now = node.data.wall();
    let seconds = |since: WallMillis| now.since_ms(since).max(0) / 1000;
    let labels = client.labels.as_deref();
    let session = client.session.as_deref();
    let (channels, patterns, shard_channels) = session.map_or((0, 0, 0), |session| {
        let (channels, patterns) = (session.channels.len(), session.patterns.len());
        (channels, patterns, session.shard_channels.len())
    });
    let queued = client
        .transaction()
        .map_or(-1, |transaction| transaction.commands.len() as i64);
    let label = |name: &str, value: Option<&Word>| {
        value.map_or(String::new(), |value| format!(" {name}={}", text(value)))
    };
    let library = label("lib-name", labels.and_then(|own| own.library_name.as_ref()));
    let version = label(
        "lib-ver",
        labels.and_then(|own| own.library_version.as_ref()),
    );
    let mut flags = String::new();
    for (set, letter) in [
        (client.flags.contains(ClientFlags::MONITOR), 'O'),
        (kind_of(node, id) == Kind::Replica, 'S'),
        (client.is_subscribed(), 'P'),
        (client.transaction().is_some(), 'x'),
        (client.is_blocked(), 'b'),
        (session.is_some_and(|session| session.is_stale), 'd'),
        (client.flags.contains(ClientFlags::READONLY), 'r'),
        (client.flags.contains(ClientFlags::NO_EVICT), 'e'),
    ] {
        if set {
            flags.push(letter);
        }
    }
    if flags.is_empty() {
        flags.push('N');
    }
    Some(format!(
        "id={} addr={} laddr={} fd=0 name={} age={} idle={} flags={flags} db=0 sub={channels} \
         psub={patterns} ssub={shard_channels} multi={queued} qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 \
         tot-mem=0 events=r cmd={} user=default redir=-1 resp={}{library}{version}\n",
        id.0,
        client.peer,
        local_address(&node.data, client),
        client.name().map_or(Cow::default(), |name| text(name)),
        seconds(client.created),
        seconds(client.last_interaction),
        client.last_command.map_or("NULL", |spec| spec.name),
        if client.resp3 { 3 } else { 2 },
    ))
}

/// The address of this node that the client connected to.
fn local_address(data: &Data, client: &Client) -> SocketAddr {
    SocketAddr::new(client.local, data.config.port)
}

/// The filters of `CLIENT KILL`. A client is closed if it matches all of them.
#[derive(Default)]
struct Victims {
    address: Option<Word>,
    id: Option<u64>,
    kind: Option<Kind>,
    local_address: Option<Word>,
    /// Whether `USER default` was given.
    of_default_user: bool,
    spare_self: bool,
}

fn kill(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    let single = call.words.len() == 3;
    let victims = if single {
        Victims {
            address: Some(call.word(2).clone()),
            ..Victims::default()
        }
    } else {
        victims(call)?
    };
    let own = call.client();
    let doomed: Vec<ClientId> = (call.node.data.clients.iter())
        .filter(|&(id, client)| victims.include(call.node, id, client))
        .map(|(id, _)| id)
        .filter(|&id| !(victims.spare_self && Some(id) == own))
        .collect();
    let ends_master_link = victims.include_master(call.node);
    if ends_master_link {
        replication::close_master_link(&mut call.node.data);
    }
    let answer = match (single, doomed.len() + usize::from(ends_master_link)) {
        (true, 0) => return Err(CommandError::fixed("ERR No such client")),
        (true, _) => Reply::OK,
        (false, count) => Reply::Integer(count as i64),
    };
    for &client in doomed.iter().filter(|&&id| Some(id) != own) {
        clients::close(&mut call.node.data, client);
    }
    match own.filter(|own| doomed.contains(own)) {
        Some(own) => {
            clients::reply(&mut call.node.data, own, answer);
            clients::close(&mut call.node.data, own);
            Ok(None)
        }
        None => Ok(Some(answer)),
    }
}

fn victims(call: &Call<'_>) -> Result<Victims, CommandError> {
    let mut victims = Victims {
        spare_self: true,
        ..Victims::default()
    };
    for (index, pair) in call.words[2..].chunks(2).enumerate() {
        let option = 2 + 2 * index;
        let [_, value] = pair else {
            return Err(CommandError::SYNTAX);
        };
        if call.says(option, "id") {
            let id = string_to_i64(value).and_then(|id| u64::try_from(id).ok());
            victims.id = Some(id.filter(|&id| id > 0).ok_or(CommandError::fixed(
                "ERR client-id should be greater than 0",
            ))?);
        } else if call.says(option, "type") {
            victims.kind = Some(kind_named(value)?);
        } else if call.says(option, "addr") {
            victims.address = Some(value.clone());
        } else if call.says(option, "laddr") {
            victims.local_address = Some(value.clone());
        } else if call.says(option, "user") {
            if value != "default" {
                return Err(CommandError::err(format_args!(
                    "No such user '{}'",
                    text(value)
                )));
            }
            victims.of_default_user = true;
        } else if call.says(option, "skipme") && value.eq_ignore_ascii_case(b"yes") {
            victims.spare_self = true;
        } else if call.says(option, "skipme") && value.eq_ignore_ascii_case(b"no") {
            victims.spare_self = false;
        } else {
            return Err(CommandError::SYNTAX);
        }
    }
    Ok(victims)
}

impl Victims {
    /// Whether the link to the master is up and matches. It belongs to no user.
    fn include_master(&self, node: &Node) -> bool {
        let Some(link) = node.data.replication.master_link() else {
            return false;
        };
        let address = self.address.as_ref();
        address.is_none_or(|address| *address == *link.address.to_string())
            && self.local_address.is_none()
            && !self.of_default_user
            && self.id.is_none_or(|id| id == master_client::ID.0)
            && self.kind.is_none_or(|kind| kind == Kind::Master)
    }

    fn include(&self, node: &Node, id: ClientId, client: &Client) -> bool {
        let address = self
            .address
            .as_ref()
            .is_none_or(|address| *address == *client.peer.to_string());
        let local = self
            .local_address
            .as_ref()
            .is_none_or(|address| *address == *local_address(&node.data, client).to_string());
        address
            && local
            && self.id.is_none_or(|wanted| wanted == id.0)
            && self.kind.is_none_or(|kind| kind == kind_of(node, id))
    }
}
