//! Client commands: dispatch, the checks before a command runs, and the work after it. Each family
//! of commands has its own file.

mod acl;
mod bitfield;
mod bits;
mod blocking;
mod call;
mod client;
mod cluster;
mod cluster_slots;
mod cluster_text;
mod config;
mod config_apply;
mod connection;
mod debug;
mod digest;
mod error;
mod expiry;
mod functions;
mod geo;
mod glob;
mod hashes;
mod hyperloglog;
mod info;
mod introspection;
mod keyspace;
mod lcs;
mod lists;
mod master_client;
mod migrate;
mod missing;
mod notifications;
mod number;
mod objects;
mod pubsub;
mod read_back;
mod redirect;
mod sampling;
mod saving;
mod scanning;
mod scripts;
mod server;
mod sets;
mod shapes;
mod shutdown;
mod slot_handover;
mod slot_import;
mod sort;
mod sorted_set_algebra;
mod sorted_set_ranges;
mod sorted_sets;
mod spec;
mod streams;
mod strings;
mod syntax;
#[cfg(test)]
mod tests;
mod transaction;
mod transfer;
mod watching;

use std::net::SocketAddr;

use redrill_cluster::{ClientId, Engine, Quirk};

use crate::word::Word;

pub(crate) use self::blocking::{Awaited, serve_ready};
use self::call::{Done, Origin};
pub(crate) use self::client::description as describe_client;
pub(crate) use self::cluster::is_reset;
pub(crate) use self::config::rewritten as config_rewritten;
use self::error::CommandError;
pub(crate) use self::migrate::{Transfer, exchanged};
pub(crate) use self::missing::missing;
pub(crate) use self::notifications::publish as publish_key_event;
pub(crate) use self::read_back::{read_back, stored};
use self::redirect::Route;
pub(crate) use self::scripts::slow::SlowScript;
pub(crate) use self::shutdown::{Ending, Pending as PendingShutdown, end_process, terminate};
use self::spec::{Categories, Lookup, lookup, lookup_renamed};
pub(crate) use self::spec::{CommandNumber, Flags, Spec, own_name};
pub use self::spec::{key_of_command, keys_of_command};
pub(crate) use self::transfer::recreate;
use crate::config::{KeyEvents, quoted};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, ClientFlags, PauseKind};
use crate::data::eviction;
use crate::data::loading::{self, Visibility};
use crate::data::persistence;
use crate::data::replication::{self, LinkState};
use crate::data::slot_migration;
use crate::data::store::KeyIndex;
use crate::node::Node;

/// The commands of every family.
static FAMILIES: &[&[Spec]] = &[
    strings::COMMANDS,
    lists::COMMANDS,
    sets::COMMANDS,
    sorted_sets::COMMANDS,
    sorted_set_algebra::COMMANDS,
    hashes::COMMANDS,
    bits::COMMANDS,
    bitfield::COMMANDS,
    streams::COMMANDS,
    hyperloglog::COMMANDS,
    geo::COMMANDS,
    lcs::COMMANDS,
    sort::COMMANDS,
    objects::COMMANDS,
    keyspace::COMMANDS,
    transfer::COMMANDS,
    migrate::COMMANDS,
    expiry::COMMANDS,
    connection::COMMANDS,
    acl::COMMANDS,
    transaction::COMMANDS,
    pubsub::COMMANDS,
    client::COMMANDS,
    server::COMMANDS,
    scripts::COMMANDS,
    functions::COMMANDS,
    shutdown::COMMANDS,
    watching::COMMANDS,
    saving::COMMANDS,
    info::COMMANDS,
    config::COMMANDS,
    debug::COMMANDS,
    introspection::COMMANDS,
    cluster::COMMANDS,
];

/// Whether a name matches a glob pattern; upper and lower case differ.
pub(crate) fn glob_matches(pattern: &[u8], name: &[u8]) -> bool {
    glob::matches(pattern, name, false)
}

/// The first key of a command, if it has one.
pub(crate) fn first_key(command: &CommandLine) -> Option<&Word> {
    lookup(command).spec()?.keys_of(command).next()
}

/// Maximum number of keys that one expiry cycle removes. Upstream limits the time instead, to a
/// quarter of that between two crons (`ACTIVE_EXPIRE_CYCLE_SLOW_TIME_PERC`).
const EXPIRED_PER_CYCLE: usize = 16_384;

/// Runs a command of a client, or queues it while the client is blocked.
pub(crate) fn execute(node: &mut Node, client: ClientId, command: CommandLine, wire_len: usize) {
    if node.data.clients.ending.is_none()
        && let Some(command) = clients::take_command(&mut node.data, client, command, wire_len)
    {
        process(node, client, command);
    }
}

/// Runs a command of a client that is not blocked (`processCommand`).
pub(crate) fn process(node: &mut Node, client: ClientId, words: CommandLine) {
    let Some(name) = words.first() else {
        // A replica that is loading a snapshot sends empty lines.
        replication::is_alive(&mut node.data, client);
        return;
    };
    // This is an HTTP request. It may come from a browser that somebody abuses to attack this
    // server (`securityWarningCommand`).
    if name.eq_ignore_ascii_case(b"host:") || name.eq_ignore_ascii_case(b"post") {
        clients::close(&mut node.data, client);
        return;
    }
    let found = find(&node.data, &words);
    if let Some(sender) = node.data.clients.get_mut(client) {
        sender.last_command = found.spec();
    }
    let (number, spec) = match found {
        Lookup::Known(number, spec) => (number, spec),
        Lookup::UnknownSubcommand => {
            let error = CommandError::unknown_subcommand(&words[0], &words[1]);
            let error = missing::explain(node.data.config.engine, &words, error);
            refuse(&mut node.data, client, None, error.into());
            return;
        }
        Lookup::Unknown => {
            let error = CommandError::unknown_command(&words);
            let error = missing::explain(node.data.config.engine, &words, error);
            refuse(&mut node.data, client, None, error.into());
            return;
        }
    };
    match check(node, client, spec, &words) {
        Ok(Admission::Run) => run(node, client, number, spec, words),
        Ok(Admission::Postpone) => clients::postpone(&mut node.data, client, words),
        Ok(Admission::Queue) => {
            let queued = transaction::queue(&mut node.data, client, number, spec, words);
            finish(&mut node.data, client, Some(queued));
        }
        Err(refusal) => {
            node.data.clients.stats.of(number).rejected += 1;
            refuse(&mut node.data, client, Some(spec), refusal);
        }
    }
}

/// Looks a command up by the name that it has on this node.
#[inline]
fn find(data: &Data, words: &[Word]) -> Lookup {
    match data.config.renames.is_empty() {
        true => lookup(words),
        false => lookup_renamed(&data.config.renames, words),
    }
}

/// Refuses a command before it runs (`rejectCommand`).
fn refuse(data: &mut Data, client: ClientId, spec: Option<&Spec>, refusal: Refusal) {
    let error = transaction::refused(data, client, spec, refusal);
    finish(data, client, Some(error.into()));
}

/// What happens to a command that passed all checks.
enum Admission {
    /// It runs now.
    Run,
    /// It runs when the pause ends.
    Postpone,
    /// It is queued until `EXEC`.
    Queue,
}

/// Why a command does not run.
#[derive(Debug)]
struct Refusal {
    error: CommandError,
    /// Whether the reason is the slot or its owner, as in a MOVED error.
    redirects: bool,
}

impl From<CommandError> for Refusal {
    fn from(error: CommandError) -> Self {
        let redirects = false;
        Self { error, redirects }
    }
}

/// The checks before a command runs, in the order of `processCommand`.
fn check(
    node: &mut Node,
    client: ClientId,
    spec: &'static Spec,
    words: &[Word],
) -> Result<Admission, Refusal> {
    if !spec.takes(words.len()) {
        return Err(CommandError::arity(spec.name).into());
    }
    let Some(sender) = node.data.clients.get(client) else {
        return Ok(Admission::Run);
    };
    if spec.flags.contains(Flags::PROTECTED) {
        debug::check_allowed(node.data.config.enable_debug_command, sender.peer)?;
    }
    if clients::needs_password(&node.data, sender) && !spec.flags.contains(Flags::NO_AUTH) {
        return Err(CommandError::NO_AUTH.into());
    }
    let transaction = sender.transaction();
    if transaction.is_some()
        && (spec.flags.contains(Flags::NO_MULTI) || transaction::answers_late(spec))
    {
        return Err(CommandError::fixed("ERR Command not allowed inside a transaction").into());
    }
    if sender.flags.contains(ClientFlags::SLOT_SOURCE) {
        return check_slot_source(node, spec);
    }
    let executes = transaction.filter(|_| spec.name == "exec");
    let route = match executes {
        Some(transaction) => redirect::route_all(node, sender.flags, transaction),
        None if spec.keys.is_empty() => Route::Here,
        None => redirect::route(node, sender.flags, spec, words),
    };
    if let Route::Away(redirection) = route {
        return Err(Refusal {
            error: redirection.into(),
            redirects: true,
        });
    }
    let own = scripts::flags_of(&node.data, spec, words);
    // A check that applies to one command of a transaction applies to its `EXEC`. An exemption
    // needs all of the commands to be exempt.
    let any = own
        | executes
            .and_then(|queued| queued.any)
            .unwrap_or(Flags::empty());
    let all = executes
        .and_then(|queued| queued.all)
        .unwrap_or(Flags::all())
        & own;
    let is_queued = transaction.is_some() && transaction::is_queued(spec);
    let writes = any.contains(Flags::WRITE);
    let grows = any.contains(Flags::DENYOOM) || is_queued;
    if node.data.config.maxmemory_bytes > 0 && node.data.scripts.slow.is_none() {
        let is_master = node.cluster.myself().is_master();
        node.data.clients.lacked_memory = !eviction::make_room(&mut node.data, is_master);
        if node.data.clients.lacked_memory && grows {
            return Err(CommandError::OUT_OF_MEMORY.into());
        }
    }
    if node.data.persistence.is_troubled()
        && (writes || spec.name == "ping")
        && let Some(refusal) = node.data.persistence.refusal(&node.data.config)
    {
        return Err(CommandError::coded(refusal).into());
    }
    if writes && !has_good_replicas(&node.data) {
        return Err(CommandError::NO_REPLICAS.into());
    }
    if writes && follows_master(&node.data) {
        return Err(CommandError::READONLY.into());
    }
    if let Some(sender) = node.data.clients.get(client)
        && !sender.resp3
        && sender.is_subscribed()
        && !SUBSCRIBERS_MAY.contains(&spec.name)
    {
        return Err(CommandError::subscribed(spec.name).into());
    }
    if !all.contains(Flags::STALE) && lost_its_master(&node.data) {
        return Err(CommandError::MASTER_DOWN.into());
    }
    let refuses = match loading::visibility(&node.data) {
        None => false,
        Some(Visibility::Blocks) => !all.contains(Flags::LOADING),
        Some(Visibility::Beside) => any.contains(Flags::NO_ASYNC_LOADING),
    };
    if refuses {
        return Err(CommandError::LOADING.into());
    }
    check_busy(&node.data, spec)?;
    let is_replica = node.data.replication.is_replica(client);
    if is_replica && spec.flags.intersects(Flags::WRITE | Flags::READONLY) {
        return Err(CommandError::REPLICA_TOUCHES_KEYS.into());
    }
    let held_back = match node.data.clients.paused() {
        None => false,
        Some(PauseKind::Writes) => {
            any.intersects(Flags::WRITE | Flags::MAY_REPLICATE)
                || cluster_slots::feeds(&node.data, spec)
        }
        Some(PauseKind::All) => true,
    };
    if held_back && !is_replica {
        return Ok(Admission::Postpone);
    }
    if is_queued {
        return Ok(Admission::Queue);
    }
    Ok(Admission::Run)
}

/// The checks for the source of an atomic slot migration. It sends keys of slots that this node does not own
/// yet, so only a lack of memory stops it (`mustObeyClient`). It waits during any pause, or a manual failover would lose its keys.
fn check_slot_source(node: &mut Node, spec: &Spec) -> Result<Admission, Refusal> {
    check_busy(&node.data, spec)?;
    if node.data.config.maxmemory_bytes > 0
        && !eviction::make_room(&mut node.data, true)
        && spec.flags.contains(Flags::DENYOOM)
    {
        return Err(CommandError::OUT_OF_MEMORY.into());
    }
    if clients::writes_paused(&node.data) {
        return Ok(Admission::Postpone);
    }
    Ok(Admission::Run)
}

fn check_busy(data: &Data, spec: &Spec) -> Result<(), CommandError> {
    match &data.scripts.slow {
        Some(slow) if !spec.flags.contains(Flags::ALLOW_BUSY) => Err(slow.refusal()),
        Some(_) | None => Ok(()),
    }
}

/// The commands that a subscribed RESP2 client may send.
const SUBSCRIBERS_MAY: [&str; 9] = [
    "ping",
    "subscribe",
    "ssubscribe",
    "unsubscribe",
    "sunsubscribe",
    "psubscribe",
    "punsubscribe",
    "quit",
    "reset",
];

/// `checkGoodReplicasStatus`.
pub(crate) fn has_good_replicas(data: &Data) -> bool {
    let config = &data.config;
    config.min_replicas_to_write == 0
        || config.min_replicas_max_lag_s == 0
        || follows_master(data)
        || replication::good_replicas(data) >= config.min_replicas_to_write
}

/// Whether the node replicates from a master (`masterhost != NULL`). False for a replica that does
/// not know its master's address yet.
pub(crate) fn follows_master(data: &Data) -> bool {
    data.replication.link_state().is_some()
}

fn lost_its_master(data: &Data) -> bool {
    !data.config.replica_serve_stale_data
        && data
            .replication
            .link_state()
            .is_some_and(|state| state != LinkState::Connected)
}

/// The error for a write that needs more replicas than there are.
pub(crate) fn no_replicas() -> Reply {
    CommandError::NO_REPLICAS.into()
}

/// Runs a command for a client, and replies.
fn run(
    node: &mut Node,
    client: ClientId,
    number: CommandNumber,
    spec: &'static Spec,
    words: CommandLine,
) {
    if node.data.scripts.slow.is_some() {
        let answer = perform(node, Origin::Client(client), number, spec, words);
        return finish(&mut node.data, client, answer);
    }
    clients::began(&mut node.data, client, number, spec, &words);
    let answer = perform(node, Origin::Client(client), number, spec, words);
    conclude(node, client, answer);
}

/// Replies, and serves the clients that waited for keys of the command. A slow script does this at its end.
#[inline]
fn conclude(node: &mut Node, client: ClientId, answer: Option<Reply>) {
    if node.data.scripts.slow.is_some() {
        return;
    }
    finish(&mut node.data, client, answer);
    if node.data.store.has_ready_keys() {
        blocking::serve_ready(node);
    }
}

/// Runs a command for a client, and replicates its effect (`call`).
fn perform(
    node: &mut Node,
    origin: Origin,
    number: CommandNumber,
    spec: &'static Spec,
    words: CommandLine,
) -> Option<Reply> {
    let client = origin.client()?;
    let peer = node.data.clients.get(client).map(|client| client.peer);
    let offset_before = node.data.replication.own_offset();
    let Done {
        answer,
        effect,
        written,
        redacted,
        ..
    } = call::run(node, origin, spec, &words);
    if !redacted.is_empty() {
        clients::redact(&mut node.data, client, &redacted);
    }
    if node.data.clients.monitors > 0 && !spec.flags.intersects(Flags::SKIP_MONITOR | Flags::ADMIN)
    {
        let peer = peer.filter(|_| origin == Origin::Client(client));
        show_to_monitors(&mut node.data, peer, clients::without(&words, &redacted));
    }
    let stats = &mut node.data.clients.stats;
    stats.commands += 1;
    let counted = stats.of(number);
    counted.calls += 1;
    let answer = match answer {
        Ok(answer) => answer,
        Err(error) => {
            counted.failed += 1;
            Some(missing::explain(node.data.config.engine, &words, error).into())
        }
    };
    Done::propagate(effect, written, node, words);
    let has_written = node.data.replication.own_offset() != offset_before;
    if has_written || !node.data.has_quirk(Quirk::WaitsForOwnWrites) {
        clients::has_written(&mut node.data, client);
    }
    answer
}

fn show_to_monitors<'a>(
    data: &mut Data,
    peer: Option<SocketAddr>,
    words: impl Iterator<Item = &'a Word>,
) {
    if data.clients.monitors > 0 {
        let line: Vec<String> = words.map(quoted).collect();
        clients::show_to_monitors(data, peer, &line.join(" "));
    }
}

/// Whether the engine writes doubles with as few digits as needed.
fn has_short_doubles(data: &Data) -> bool {
    data.config
        .engine
        .has_reached(&[Engine::Redis72, Engine::Valkey72])
}

fn may_have_scores(data: &Data, client: ClientId) -> bool {
    const CATEGORIES: Categories = Categories::SORTED_SET
        .union(Categories::TRANSACTION)
        .union(Categories::SCRIPTING);
    let command = (data.clients.get(client)).and_then(|client| client.last_command);
    command.is_some_and(|command| command.categories.intersects(CATEGORIES))
}

/// Replies to a client, and prepares it for its next command.
fn finish(data: &mut Data, client: ClientId, answer: Option<Reply>) {
    if let Some(answer) = answer {
        if let Reply::Error(error) = &answer {
            slot_migration::command_failed(data, client, error);
        }
        let answer = match may_have_scores(data, client) && has_short_doubles(data) {
            true => answer.with_short_doubles(),
            false => answer,
        };
        clients::reply(data, client, answer);
    }
    if let Some(sender) = data.clients.get_mut(client)
        && !sender.is_blocked()
    {
        sender.reset();
        // Only the first command of a slot migration gets a reply.
        if sender.flags.contains(ClientFlags::SLOT_SOURCE) {
            sender.flags.insert(ClientFlags::REPLY_OFF);
        }
    }
}

/// Applies a command that this replica received from its master. There are no checks of slots,
/// roles or pauses, and there is no reply.
///
/// A master puts MULTI and EXEC around several commands that have one cause. We run these commands
/// one by one, and only write MULTI and EXEC to the append-only file.
///
/// Returns the command's entry in the table.
///
/// # Errors
/// The name of the command, if the modelled server has it and redrill does not.
pub(crate) fn apply_from_master(
    node: &mut Node,
    command: &CommandLine,
) -> Result<Option<&'static Spec>, String> {
    if let [mark] = &**command
        && [b"multi".as_slice(), b"exec"].contains(&&*mark.to_ascii_lowercase())
    {
        persistence::append(&mut node.data, command);
        return Ok(lookup(command).spec());
    }
    let found = find(&node.data, command);
    let known = found.spec();
    let error = match found {
        Lookup::Known(number, spec) if spec.takes(command.len()) => {
            let Done { answer, effect, .. } = call::run(node, Origin::Master, spec, command);
            effect.append(&mut node.data, command);
            let stats = &mut node.data.clients.stats;
            stats.commands += 1;
            stats.of(number).calls += 1;
            answer.err()
        }
        Lookup::Known(_, spec) => Some(CommandError::arity(spec.name)),
        Lookup::UnknownSubcommand => {
            Some(CommandError::unknown_subcommand(&command[0], &command[1]))
        }
        Lookup::Unknown => Some(CommandError::unknown_command(command)),
    };
    let Some(error) = error else {
        return Ok(known);
    };
    if let Some(missing) = missing(node.data.config.engine, command) {
        return Err(missing);
    }
    report_to_nobody(&mut node.data, known, &error);
    Ok(known)
}

/// A command of the master failed. The master does not read replies, so only the log and `INFO` show it
/// (`afterErrorReply`).
fn report_to_nobody(data: &mut Data, spec: Option<&Spec>, error: &CommandError) {
    let command = spec.map_or("<unknown>", |spec| spec.name);
    let (level, text) = (redrill_cluster::LogLevel::Warning, error.to_string());
    data.log(
        level,
        format!(
            "== CRITICAL == This replica is sending an error to its master: '{text}' after processing the command \
             '{command}'"
        ),
    );
    data.clients.stats.unexpected_errors += 1;
}

/// Runs a command from the append-only file, without checks, as if it came from a master. Returns
/// false if the command does not exist.
pub(crate) fn replay(node: &mut Node, command: &CommandLine) -> bool {
    let Lookup::Known(_, spec) = lookup(command) else {
        return false;
    };
    if spec.takes(command.len()) {
        call::run(node, Origin::Master, spec, command);
    }
    true
}

/// Replicates the deletion of a key that was not loaded at start because it had expired.
pub(crate) fn tell_expired(data: &mut Data, key: &Word) {
    replication::propagate(data, [call::fixed("DEL"), key.clone()], None);
}

/// The part of `serverCron` that concerns commands: pauses, idle and blocked clients, eviction,
/// expiry.
pub(crate) fn cron(node: &mut Node) {
    let now = node.data.wall();
    let stats = &mut node.data.clients.stats;
    stats.sample(now);
    stats.peak_bytes = stats.peak_bytes.max(node.data.store.used_bytes());
    clients::close_idle(&mut node.data);
    blocking::redirect_waiting(node);
    let is_master = node.cluster.myself().is_master();
    eviction::cron(&mut node.data, is_master);
    shutdown::cron(&mut node.data);
    if clients::check_pause(&mut node.data) || !is_master || node.data.clients.active_expiry_off {
        return;
    }
    for _ in 0..EXPIRED_PER_CYCLE {
        let Some(key) = node.data.store.first_expired(now) else {
            break;
        };
        if let Some(index) = node.data.store.find(&key) {
            expire(&mut node.data, index);
        }
    }
}

/// Whether a key has expired. If so, this removes it, except on a replica, which waits for its
/// master's DEL, and during a pause (`expireIfNeeded`).
///
/// The role decides, and not [`follows_master`]: a replica that has just started does not know its
/// master's address yet, but its keys already depend on that master.
fn expire_if_due(node: &mut Node, index: KeyIndex) -> bool {
    let is_master = node.cluster.myself().is_master();
    let data = &mut node.data;
    if !data.store.is_expired(index, data.now.wall) {
        return false;
    }
    if is_master && !clients::check_pause(data) {
        expire(data, index);
    }
    true
}

/// Removes an expired key and replicates that (`deleteExpiredKeyAndPropagate`).
fn expire(data: &mut Data, index: KeyIndex) {
    let key = data.store.key(index).clone();
    data.store.remove_at(index);
    clients::touch(data, &key);
    data.clients.stats.expired_keys += 1;
    publish_key_event(data, KeyEvents::EXPIRED, "expired", &key);
    replication::propagate(data, [call::fixed("DEL"), key], None);
}
