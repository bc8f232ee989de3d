//! `CONFIG` (`config.c`).

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::SocketAddr;

use redrill_cluster::{ClientId, LogLevel};

use super::call::Call;
use super::config_apply as apply;
use super::error::{CommandError, Outcome, text};
use super::glob;
use super::shapes::ANYTIME;
use super::spec::{Flags, Group, Spec, command, container, quiet_command};
use crate::config::{Config, Directive};
use crate::contract::action::Action;
use crate::contract::input::ConfigRewrite;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients;
use crate::data::eviction;
use crate::data::persistence;

const OPERATOR: Flags = ANYTIME.union(Flags::ADMIN).union(Flags::NOSCRIPT);

pub(super) const COMMANDS: &[Spec] = &[container("config", SUBCOMMANDS)
    .about("2.0.0", "Holds the commands about the configuration.")
    .group(Group::SERVER)];

const SUBCOMMANDS: &[Spec] = &Group::SERVER.of([
    command("config|get", -3, OPERATOR, get).about("2.0.0", "Tells parameters."),
    command("config|help", 2, ANYTIME, help).about("5.0.0", "Lists the subcommands."),
    command("config|resetstat", 2, OPERATOR, resetstat)
        .about("2.0.0", "Sets the counters of INFO to zero."),
    quiet_command("config|rewrite", 2, OPERATOR, rewrite)
        .about("2.8.0", "Writes the configuration file anew."),
    command("config|set", -4, OPERATOR, set)
        .about("2.0.0", "Changes parameters.")
        .tips(&["request_policy:all_nodes", "response_policy:all_succeeded"]),
]);

fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "GET <pattern> [<pattern> ...]",
        "    Tell the parameters whose names match.",
        "SET <directive> <value> [<directive> <value> ...]",
        "    Change parameters.",
        "RESETSTAT",
        "    Set the counters of INFO to zero.",
        "REWRITE",
        "    Write the configuration file anew.",
    ])
}

/// Replies with the parameters that match the given names and patterns, each of them once.
fn get(call: &mut Call<'_>) -> Outcome {
    let mut found: BTreeMap<Cow<'_, str>, String> = BTreeMap::new();
    let config = &call.node.data.config;
    for asked in &call.words[2..] {
        let is_pattern = asked.iter().any(|byte| b"[*?".contains(byte));
        if !is_pattern {
            // The reply repeats a name as the client spelled it.
            let name = text(asked);
            if let Some(value) = config.get(&name) {
                found.insert(name, value);
            }
            continue;
        }
        let known = Config::directives().iter();
        let names = known
            .filter(|directive| !directive.hidden && directive.is_in(config.engine))
            .flat_map(|directive| directive.names_in(config.engine));
        let matching = names.filter(|name| glob::matches(asked, name.as_bytes(), true));
        found.extend(matching.filter_map(|name| Some((name.into(), config.get(name)?))));
    }
    let pair = |(name, value): (Cow<'_, str>, String)| {
        (Reply::bulk(name.into_owned()), Reply::bulk(value))
    };
    Ok(Reply::Map(found.into_iter().map(pair).collect()))
}

/// Directives whose values `MONITOR` and the slow log do not show (`SENSITIVE_CONFIG`).
const SENSITIVE: [&str; 5] = [
    "masterauth",
    "masteruser",
    "requirepass",
    "tls-client-key-file-pass",
    "tls-key-file-pass",
];

/// Changes all given parameters, or none if one of them cannot be changed.
fn set(call: &mut Call<'_>) -> Outcome {
    if !call.words.len().is_multiple_of(2) {
        return Err(CommandError::SYNTAX);
    }
    for index in (2..call.words.len()).step_by(2) {
        let directive = call.node.data.config.find(&text(call.word(index)));
        if directive.is_some_and(|directive| SENSITIVE.contains(&directive.name)) {
            call.redact(index + 1);
        }
    }
    let pairs: Vec<[_; 2]> = call.words[2..]
        .as_chunks()
        .0
        .iter()
        .map(|[name, value]| [text(name), String::from_utf8_lossy(value)])
        .collect();
    let client = call.client();
    let client = client.and_then(|client| call.node.data.clients.get(client));
    let Some(peer) = client.map(|client| client.peer) else {
        return Ok(Reply::OK);
    };
    let mut directives: Vec<&'static Directive> = Vec::with_capacity(pairs.len());
    for [name, _] in &pairs {
        let directive = changeable(&call.node.data.config, name, peer)?;
        if directives.iter().any(|other| other.name == directive.name) {
            return Err(failed(name, "duplicate parameter"));
        }
        directives.push(directive);
    }
    let mut changed = call.node.data.config.clone();
    for (directive, [_, value]) in directives.iter().zip(&pairs) {
        changed
            .set(directive.name, value)
            .map_err(|error| CommandError::err(error.config_set_text()))?;
    }
    for (directive, [name, value]) in directives.iter().zip(&pairs) {
        if let Some(reason) = apply::refusal(&call.node.data.config, directive.name, value) {
            return Err(failed(name, reason));
        }
    }
    let appendonly = changed.appendonly;
    let before = std::mem::replace(call.node.config_mut(), changed);
    persistence::set_appendonly(&mut call.node.data, appendonly);
    apply::changes(call.node, &before);
    eviction::reconfigure(&mut call.node.data);
    Ok(Reply::OK)
}

/// The directive with this name, if a client at the address `peer` may change it.
fn changeable(
    config: &Config,
    name: &str,
    peer: SocketAddr,
) -> Result<&'static Directive, CommandError> {
    let known = config.find(name).filter(|it| it.is_in(config.engine));
    let directive = known.ok_or_else(|| {
        CommandError::err(format_args!(
            "Unknown option or number of arguments for CONFIG SET - '{name}'"
        ))
    })?;
    match config.check_change(directive, peer) {
        Ok(()) => Ok(directive),
        Err(reason) => Err(failed(name, reason)),
    }
}

fn failed(name: &str, reason: &str) -> CommandError {
    CommandError::err(format_args!(
        "CONFIG SET failed (possibly related to argument '{name}') - {reason}"
    ))
}

fn resetstat(call: &mut Call<'_>) -> Outcome {
    call.node.data.clients.stats.reset();
    Ok(Reply::OK)
}

/// The shell rewrites the file, because the node has no access to it. The result arrives as
/// [`crate::Input::ConfigRewritten`].
fn rewrite(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    if call.node.data.config.host.config_file.is_none() {
        return Err(CommandError::fixed(
            "ERR The server is running without a config file",
        ));
    }
    if let Some(client) = call.client() {
        call.node.data.immediate(Action::RewriteConfig { client });
    }
    Ok(None)
}

/// The shell has rewritten the configuration file, or failed to.
pub(crate) fn rewritten(data: &mut Data, client: ClientId, result: ConfigRewrite) {
    let reply = match result {
        ConfigRewrite::Done => {
            data.log(LogLevel::Warning, "CONFIG REWRITE executed with success.");
            Reply::OK
        }
        ConfigRewrite::Failed(why) => {
            data.log(LogLevel::Warning, format!("CONFIG REWRITE failed: {why}"));
            CommandError::err(format_args!("Rewriting config file: {why}")).into()
        }
    };
    clients::reply(data, client, reply);
}
